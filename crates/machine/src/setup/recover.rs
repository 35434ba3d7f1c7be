//! Runs `cluster recover`: stops the node of this machine, lets it continue as the only member, and starts it again.

mod report;

use super::machine::{Machine, refused};
use super::{Options, running};
use crate::User;
use crate::system::{Service, vote_folders, with_node_error};
use client::signals::Interrupt;
use hosts::Revision;
use hosts::error_chain::with_causes;
use membership::recovery::recover::{Loss, RecoverError, Refusal, Survivor};
use node_config::Environment;
use node_config::config::Config;
use node_config::data_dir::is_in_use;
use report::Recovered;
use reports::failure::{Failure, chain, reasons};
use reports::status::{Role, Status, Verdict};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep};

/// How long a running node has for its status.
const STATUS_TIME: Duration = Duration::from_secs(5);

/// How long a node may take to start.
const START_TIME: Duration = Duration::from_secs(30);

/// Pause before a look at the lock of a node that starts.
const LOCK_PAUSE: Duration = Duration::from_secs(2);

/// Pause between two looks at the node.
const PAUSE: Duration = Duration::from_millis(100);

/// Makes the node the only member of its cluster, and reports that.
pub async fn recover(arguments: &Options, user: &impl User) -> Result<(), Failure> {
    let machine = Machine::of(arguments)?;
    if matches!(machine.config.try_exists(), Ok(false)) {
        let message = format!(
            "this machine is no node, because {} does not exist",
            machine.config.display()
        );
        return Err(Failure::of(reasons::SETUP, message).hint(
            "run the command on a machine that is left, or name its directory with --dir; if none is left, restore a backup \
             with `router-hosts init --restore FILE`",
        ));
    }
    let mut config = Config::load(&machine.config).map_err(refused)?;
    // Root deletes a file in that folder, and the node has written its path.
    if machine.is_system && is_of_other_user(&config.data_dir) {
        let allowed = vote_folders::read()?;
        config
            .vote_folder
            .take_if(|folder| !allowed.contains(folder));
    }
    let service = machine.service.filter(|service| service.is_installed());
    let was_running = is_running(&config)?;
    // A cluster that works is not disturbed. The full check follows after the stop.
    let status = match was_running {
        true => own_status(&machine, &config).await,
        false => None,
    };
    if status.as_ref().is_some_and(accepts_changes) {
        let message = format!(
            "{} needs no recovery: its cluster accepts changes",
            config.name
        );
        return Err(Failure::of(reasons::MAJORITY_EXISTS, message));
    }
    // From here on, neither Ctrl-C nor a lost terminal may leave the service stopped. A lost terminal answers no.
    let _hangup =
        signal(SignalKind::hangup()).map_err(|cause| Failure::of(reasons::RECOVERY, cause))?;
    let mut interrupt = Interrupt::watch();
    let stopped = service.filter(|_| was_running);
    // The node answers DNS queries, so the question comes before its stop.
    let mut agreed = None;
    if stopped.is_some() && !arguments.yes {
        agreed = status.and_then(|status| expected_loss(&config, &status));
        let loss = agreed.as_ref().map_or_else(
            || "What may be lost shows only after a stop.".to_owned(),
            facts_of,
        );
        let facts = format!(
            "{loss} If you continue, the node stops, and answers no DNS query until it runs again."
        );
        ask(&facts, &config.name, &mut interrupt, user).await?;
    }
    if stopped.is_some() {
        progress("stopping the node", user);
        // The stop blocks this thread, and the node waits 5 s for open connections. So this command's connection closes first.
        sleep(PAUSE).await;
    }
    let result = match stop(stopped, &config).await {
        Ok(()) => {
            continue_alone(
                &machine,
                &config,
                arguments.yes,
                agreed,
                &mut interrupt,
                user,
            )
            .await
        }
        Err(failure) => Err(failure),
    };
    drop(interrupt);
    let to_start = if result.is_ok() { service } else { stopped };
    let started = to_start.map_or(Ok(()), Service::restart);
    if let (Err(_), Err(failure)) = (&result, &started) {
        user.warn(&failure.message);
    }
    let mut report = result?;
    let started = match started {
        Ok(()) if service.is_some() => until_running(&machine, &config).await,
        started => started,
    };
    report.is_running = service.is_some() && started.is_ok();
    // An invitation would add an authority to a cluster whose certificates are made by hand.
    if report.is_running && config.stage.is_some() {
        report.next = running::next_invitation(&machine.client, &config, user).await;
    }
    user.report(&report)?;
    if report.is_running
        && let Some(problem) = running::schedule_problem(&machine.client, Vec::new()).await
    {
        user.warn(&problem);
    }
    started
}

fn is_of_other_user(directory: &Path) -> bool {
    let own = rustix::process::geteuid().as_raw();
    directory.metadata().is_ok_and(|found| found.uid() != own)
}

/// The loss by the status of the running node; `None` if the status shows no silent node.
fn expected_loss(config: &Config, status: &Status) -> Option<Loss> {
    let own = status
        .nodes
        .iter()
        .find(|member| member.id == config.id && member.role != Role::Learner)?;
    let others = status.nodes.iter().filter(|it| it.id != own.id);
    let silent: Vec<_> = others
        .clone()
        .filter(|it| !it.reachable)
        .map(|it| it.name.clone())
        .collect();
    // A silent node may vote.
    let voters = others
        .clone()
        .filter(|member| member.role != Role::Learner)
        .count();
    let is_complete = voters <= 1 && status.third_vote.is_none();
    let removed = others.map(|it| it.name.clone()).collect();
    let (hosts, revision) = (
        usize::try_from(own.hosts).ok()?,
        Revision::new(own.revision),
    );
    (!silent.is_empty()).then(|| {
        Loss::expected(
            own.name.clone(),
            removed,
            silent,
            is_complete,
            hosts,
            revision,
        )
    })
}

/// What a user must know before the question. Only a node of a pair can have all changes without a quorum.
fn facts_of(loss: &Loss) -> String {
    if !loss.is_complete {
        return loss.to_string();
    }
    format!(
        "A pair needs no recovery: `router-hosts cluster continue` lets this node accept changes, and the other one can \
         return.\n{loss}"
    )
}

/// Asks whether the node `name` continues alone despite these `facts`. Fails unless the user agrees.
async fn ask(
    facts: &str,
    name: &str,
    interrupt: &mut Interrupt,
    user: &impl User,
) -> Result<(), Failure> {
    user.must_confirm(false).map_err(|_| {
        Failure::of(reasons::NO_TERMINAL, facts.replace('\n', " ")).hint(format!(
            "nothing was changed: add --yes to continue with {name} alone"
        ))
    })?;
    let question = format!("{facts} Continue with {name} alone?");
    match user.affirms(&question, interrupt).await? {
        true => Ok(()),
        false => Err(Failure::of(reasons::DECLINED, UNCHANGED)),
    }
}

const UNCHANGED: &str = "the cluster is not recovered";

/// Examines the stopped node, and recovers it. Without `yes`, asks if it loses more than the user has `agreed` to.
async fn continue_alone(
    machine: &Machine,
    config: &Config,
    yes: bool,
    agreed: Option<Loss>,
    interrupt: &mut Interrupt,
    user: &impl User,
) -> Result<Recovered, Failure> {
    let environment = Environment::real();
    progress("reading the log, and asking the other nodes", user);
    let survivor = tokio::select! {
        biased;
        () = interrupt.comes() => return Err(Failure::of(reasons::INTERRUPTED, UNCHANGED)),
        survivor = Survivor::examine(config, &environment) => survivor.map_err(|error| failure(&error, machine))?,
    };
    let name = config.name.clone();
    if yes || agreed.is_some_and(|agreed| survivor.loss.is_within(&agreed)) {
        user.note(&survivor.loss.to_string());
    } else {
        ask(&facts_of(&survivor.loss), &name, interrupt, user).await?;
    }
    let (removed, complete) = (survivor.loss.removed.clone(), survivor.loss.is_complete);
    let recovered = survivor.recover().await;
    let recovered = recovered.map_err(|error| failure(&error, machine))?;
    if let Some(why) = recovered.vote_file_problem {
        user.warn(&format!("the tiebreaker file stays: {why}"));
    }
    Ok(Recovered {
        identity: format!("node:{}", config.id),
        name,
        address: config.peer_address().to_owned(),
        config: machine.config.clone(),
        client: Some(machine.client.config()).filter(|path| path.exists()),
        revision: recovered.revision.get(),
        removed,
        complete,
        next: None,
        is_running: false,
        finds_client: machine.is_system,
    })
}

/// Waits until the node of the service accepts changes. A node that was set up by hand has no client, so its lock
/// is the only evidence.
async fn until_running(machine: &Machine, config: &Config) -> Result<(), Failure> {
    let deadline = Instant::now() + START_TIME;
    while Instant::now() < deadline {
        // A look at the lock takes it for a moment, in which the node could not start.
        let runs = match config.stage {
            Some(_) => own_status(machine, config)
                .await
                .as_ref()
                .is_some_and(accepts_changes),
            None => {
                sleep(LOCK_PAUSE).await;
                is_running(config)?
            }
        };
        if runs {
            return Ok(());
        }
        sleep(PAUSE).await;
    }
    let (name, seconds) = (&config.name, START_TIME.as_secs());
    let message = format!("{name} is recovered, but its node has not come up in {seconds} s");
    Err(with_node_error(Failure::of(reasons::SERVICE, message))
        .hint("see the log of its service, and start that again"))
}

/// The status that the node of this machine gives its own client, if it answers.
async fn own_status(machine: &Machine, config: &Config) -> Option<Status> {
    let own = vec![config.peer_address().to_owned()];
    machine.client.status(own, Some(STATUS_TIME)).await.ok()
}

fn accepts_changes(status: &Status) -> bool {
    [Verdict::Healthy, Verdict::Degraded].contains(&status.verdict)
}

/// Names a step that takes seconds, if a user waits for it.
fn progress(step: &str, user: &impl User) {
    if user.is_present() {
        user.note(step);
    }
}

/// Stops the service, if there is one, and checks that no node runs on the data directory then.
async fn stop(service: Option<Service>, config: &Config) -> Result<(), Failure> {
    let deadline = Instant::now() + service.map_or(Duration::ZERO, |_| running::STOP_TIME);
    service.map_or(Ok(()), Service::stop)?;
    running::until_stopped(config, deadline, || is_running(config)).await
}

fn is_running(config: &Config) -> Result<bool, Failure> {
    is_in_use(&config.data_dir).map_err(|error| Failure::of(reasons::RECOVERY, chain(&error)))
}

fn failure(error: &RecoverError, machine: &Machine) -> Failure {
    let row = match error {
        RecoverError::Refused(Refusal::Majority { .. }) => reasons::MAJORITY_EXISTS,
        RecoverError::Refused(Refusal::Newer { .. }) => reasons::NEWER_SURVIVOR,
        RecoverError::Refused(
            Refusal::Learner { .. } | Refusal::NoKey { .. } | Refusal::Excluded { .. },
        ) => reasons::CANNOT_SURVIVE,
        RecoverError::Formation(error) if error.is_final() => reasons::CANNOT_SURVIVE,
        _ => reasons::RECOVERY,
    };
    Failure::of(row, with_causes(error.message(&machine.flags()), error))
}

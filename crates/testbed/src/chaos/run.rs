//! Runs a schedule of faults: starts each, checks that it took effect, and heals it.

use super::plan::{self, Fault, Step};
use super::probe::Probe;
use super::send;
use crate::assertions::{self, Assertion};
use crate::dev::control::{FaultReply, Request};
use crate::dev::node_selector::NodeAction;
use crate::output::{ChaosFault, ChaosRun, FaultReport};
use client::output::Output;
use client::settings::Settings;
use client::signals::Interrupt;
use reports::failure::{Exit, Failure, reasons};
use std::fs::{File, TryLockError};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};

/// Results collected during a run.
#[derive(Default)]
struct Findings {
    faults: Vec<ChaosFault>,
    problems: Vec<String>,
}

/// Runs the schedule of this seed and length on the `dev` cluster in `dir`. All faults are healed at the end, unless a
/// second signal interrupts that. `limit` applies to each call of the probe.
///
/// # Errors
/// The run cannot start or was interrupted. Problems that a complete run found are part of its report.
pub(crate) async fn run(
    dir: &Path,
    settings: &Settings,
    plan: (u64, Duration),
    limit: Option<Duration>,
    output: &Output,
) -> Result<ChaosRun, Failure> {
    let _lock = {
        let mut interrupt = Interrupt::watch();
        tokio::select! {
            ready = check_ready(dir) => ready?,
            () = interrupt.comes() => {
                let message = "the run was interrupted before it began";
                return Err(Failure::of(reasons::INTERRUPTED, message));
            }
        }
    };
    let (seed, length) = plan;
    output.note(&format!(
        "chaos: to repeat this schedule, use --seed {seed}"
    ));
    let mut probe = Probe::begin(settings, limit).await?;
    let mut found = Findings::default();
    match run_schedule(dir, settings, plan, &mut probe, &mut found, output).await {
        Ok(converged_ms) => Ok(ChaosRun {
            seed,
            for_ms: millis(length),
            passed: found.problems.is_empty(),
            faults: found.faults,
            writes: probe.writes,
            converged_ms,
            problems: found.problems,
        }),
        Err(failure) => {
            let ended = probe.end().await;
            found.problems.extend(probe.lost.take());
            if let Err(left) = ended {
                let (name, why) = (probe.name(), left.message);
                let left = format!("cannot delete the host {name} of this run: {why}");
                found.problems.push(left);
            }
            for problem in found.problems {
                output.note(&format!("chaos: {problem}"));
            }
            Err(failure)
        }
    }
}

/// Runs the schedule, heals all faults, and checks the cluster. Returns how long the nodes took to converge, in
/// milliseconds; `None` if they did not.
async fn run_schedule(
    dir: &Path,
    settings: &Settings,
    (seed, length): (u64, Duration),
    probe: &mut Probe,
    found: &mut Findings,
    output: &Output,
) -> Result<Option<u64>, Failure> {
    let mut interrupt = Interrupt::watch();
    let ran = {
        let steps = async {
            let began = Instant::now();
            for step in plan::draw(seed, length) {
                sleep_until(began + step.at).await;
                let (fault, healed) = inject(dir, &step, began, output).await?;
                // Recorded before a failed `heal` returns: this fault may be its cause.
                found.faults.push(fault);
                found.problems.extend(crashes(&healed?));
            }
            sleep_until(began + length).await;
            Ok(())
        };
        tokio::select! {
            ran = steps => ran,
            failure = probe.run() => Err(failure),
            () = interrupt.comes() => Err(Failure::of(
                reasons::INTERRUPTED,
                "the run was interrupted",
            ).hint(format!("all faults are healed; repeat the run with --seed {seed}"))),
        }
    };
    probe.note_gap();
    let heal = Request::of(NodeAction::Heal, Vec::new());
    let healed = tokio::select! {
        healed = send(dir, &heal) => healed,
        () = interrupt.comes() => Err(Failure::of(
            reasons::INTERRUPTED,
            "the run was interrupted before all faults were healed",
        ).hint("run `router-hosts chaos heal` to end the active faults")),
    };
    match (ran, healed) {
        (Err(stopped), healed) if stopped.exit == Exit::Interrupted => {
            return Err(match healed {
                Ok(healed) => {
                    found.problems.extend(crashes(&healed));
                    stopped
                }
                Err(failure) => failure,
            });
        }
        (_, Err(failure)) if failure.exit != Exit::Failed => return Err(failure),
        // A cluster that cannot recover is a result of the run, not an error.
        (ran, healed) => {
            found.note(ran);
            let healed = healed.map(|healed| found.problems.extend(crashes(&healed)));
            found.note(healed);
        }
    }
    let (took, mut differences) = wait_converged(dir, settings).await?;
    let ended = probe.end().await;
    found.problems.extend(probe.lost.take());
    match ended {
        Err(failure) if failure.exit == Exit::Interrupted || interrupt.has_come() => {
            let again = format!("repeat the run with --seed {seed}");
            let message = format!("the run was interrupted at its end: {}", failure.message);
            return Err(Failure::of(reasons::INTERRUPTED, message).hint(again));
        }
        Err(Failure { message, .. }) => {
            let unknown = format!("cannot verify its writes: {message}");
            found.problems.push(unknown);
        }
        Ok(()) => {}
    }
    if took.is_some() {
        // Waits until the deleted host has left every file, before files are compared.
        (_, differences) = wait_converged(dir, settings).await?;
    }
    let missing = found.faults.iter().filter_map(missing_evidence);
    found.problems.extend(missing);
    found.problems.extend(differences.iter().map(|problem| {
        let seconds = CONVERGED_LIMIT.as_secs();
        format!("not converged {seconds} s after the last fault: {problem}")
    }));
    // The first write added the host, before any fault.
    if probe.writes.acknowledged <= 1 {
        let nothing = "no write was acknowledged during the run: it proves nothing";
        found.problems.push(nothing.to_owned());
    }
    Ok(took)
}

impl Findings {
    /// Records a failure, once.
    fn note(&mut self, done: Result<(), Failure>) {
        if let Err(Failure { message, .. }) = done
            && !self.problems.contains(&message)
        {
            self.problems.push(message);
        }
    }
}

/// Waits until the nodes converge. Returns the time in milliseconds, or the differences that remain.
async fn wait_converged(
    dir: &Path,
    settings: &Settings,
) -> Result<(Option<u64>, Vec<String>), Failure> {
    let wanted = Assertion::Converged;
    match assertions::check(&wanted, CONVERGED_LIMIT, Some(dir), Ok(settings), None).await {
        Ok(found) => Ok((found.holds.then_some(found.took_ms), found.problems)),
        Err(failure) if failure.exit == Exit::Interrupted => Err(failure),
        Err(failure) => Ok((None, vec![failure.message])),
    }
}

/// Checks that a run can start: on a cluster of three or more nodes with `--chaos`, all running and without active
/// faults. The returned lock excludes other runs until it is dropped.
async fn check_ready(dir: &Path) -> Result<File, Failure> {
    let FaultReply {
        nodes,
        faults,
        chaos,
        ..
    } = send(dir, &Request::of(NodeAction::Status, Vec::new())).await?;
    if !chaos {
        let message = "this `dev` was started without --chaos";
        return Err(Failure::of(reasons::NO_CHAOS, message));
    }
    if nodes.len() < NODES_MIN {
        let count = nodes.len();
        let message =
            format!("a run needs at least {NODES_MIN} nodes, but the cluster has {count}");
        return Err(Failure::usage(message));
    }
    // Before the check of active faults: they may belong to the other run, and must not be healed then.
    let lock = lock(dir)?;
    let down = nodes.iter().find(|node| node.state != "running");
    match (faults.first(), down) {
        (Some(fault), None) => {
            let (description, location) = (fault.description(), fault.location());
            Err(Failure::of(
                reasons::CHAOS_IN_FORCE,
                format!("{description} at {location} is still active"),
            ))
        }
        (_, Some(node)) => {
            let (name, state) = (&node.name, &node.state);
            Err(Failure::of(
                reasons::CHAOS_IN_FORCE,
                format!("{name} does not run: it is {state}"),
            ))
        }
        (None, None) => Ok(lock),
    }
}

/// Locks the cluster for one run. Two runs would heal each other's faults, or stop a majority together.
fn lock(dir: &Path) -> Result<File, Failure> {
    let path = dir.join("chaos.lock");
    let unusable = |cause| {
        let message = format!("cannot use {}: {cause}", path.display());
        Failure::of(reasons::CONTROL, message)
    };
    let file = File::options()
        .write(true)
        .create(true)
        .truncate(true)
        // Another user who can open the file could lock it.
        .mode(0o600)
        .open(&path)
        .map_err(unusable)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => {
            let message = format!("another `chaos run` is active in {}", dir.display());
            Err(Failure::of(reasons::CHAOS_IN_FORCE, message).hint("wait until it ends"))
        }
        Err(TryLockError::Error(cause)) => Err(unusable(cause)),
    }
}

/// Nodes that exited without a fault, from the reply to `heal`.
fn crashes(healed: &FaultReply) -> impl Iterator<Item = String> {
    let ended = healed.faults.iter().filter(|fault| fault.fault == "ended");
    ended.map(|FaultReport { node, seen, .. }| {
        let how = seen.as_deref().unwrap_or("unknown exit status");
        format!("{node} exited by itself ({how}): see its log")
    })
}

/// Starts one fault, waits for its time, checks that it took effect, and heals it.
async fn inject(
    dir: &Path,
    step: &Step,
    began: Instant,
    output: &Output,
) -> Result<(ChaosFault, Result<FaultReply, Failure>), Failure> {
    let before = send(dir, &Request::of(NodeAction::Status, Vec::new())).await?;
    let at = began.elapsed();
    let done = send(dir, &step.request()).await?;
    let since = Instant::now();
    let names: Vec<String> = done.nodes.iter().map(|node| node.name.clone()).collect();
    let (name, detail) = (step.fault.name(), step.fault.detail());
    output.note(&format!(
        "chaos: {:.1} s: {name}{} on {} ({})",
        at.as_secs_f64(),
        detail
            .as_ref()
            .map_or_else(String::new, |detail| format!(" {detail}")),
        names.join(", "),
        step.on,
    ));
    let seen = match step.fault {
        Fault::Restart => restarted(&before, &done),
        fault => {
            sleep_until(since + step.lasts).await;
            wait_for_evidence(dir, fault).await?
        }
    };
    let lasted = since.elapsed();
    let healed = send(dir, &Request::of(NodeAction::Heal, Vec::new())).await;
    let fault = ChaosFault {
        at_ms: millis(at),
        lasted_ms: millis(lasted),
        fault: name.to_owned(),
        detail,
        on: step.on.to_owned(),
        nodes: names,
        seen,
    };
    Ok((fault, healed))
}

/// Waits for evidence that an active fault took effect, which can be late on a busy machine.
async fn wait_for_evidence(dir: &Path, fault: Fault) -> Result<Option<String>, Failure> {
    let poll = async {
        loop {
            let now = send(dir, &Request::of(NodeAction::Status, Vec::new())).await?;
            if let Some(seen) = evidence(fault, &now.faults) {
                return Ok(seen);
            }
            tokio::time::sleep(INTERVAL).await;
        }
    };
    match timeout(EVIDENCE_LIMIT, poll).await {
        Ok(seen) => seen.map(Some),
        Err(_) => Ok(None),
    }
}

/// The evidence for a fault. A partition must show on every link; one report is enough for the others, because random
/// faults may spare a link. Reports of other faults are ignored.
fn evidence(fault: Fault, reports: &[FaultReport]) -> Option<String> {
    let reports = || reports.iter().filter(|report| report.fault == fault.name());
    let found = reports().filter_map(|report| {
        let seen = report.seen.as_ref()?;
        Some(match report.to {
            Some(_) => format!("{}: {seen}", report.location()),
            None => seen.clone(),
        })
    });
    let found: Vec<_> = found.collect();
    let needed = match fault {
        Fault::Partition(_) => reports().count().max(1),
        _ => 1,
    };
    (found.len() >= needed).then(|| found.join("; "))
}

/// The old and the new process of each restarted node; `None` if a process is still the same.
fn restarted(before: &FaultReply, after: &FaultReply) -> Option<String> {
    let pairs = after.nodes.iter().map(|node| {
        let old = before.nodes.iter().find(|old| old.id == node.id)?.pid?;
        let new = node.pid?;
        (old != new).then(|| format!("process {old} is gone, process {new} serves"))
    });
    let pairs: Option<Vec<_>> = pairs.collect();
    pairs
        .filter(|pairs| !pairs.is_empty())
        .map(|pairs| pairs.join("; "))
}

fn missing_evidence(fault: &ChaosFault) -> Option<String> {
    let ChaosFault {
        at_ms,
        fault: name,
        nodes,
        seen,
        ..
    } = fault;
    seen.is_none().then(|| {
        let nodes = nodes.join(", ");
        format!("the {name} of {nodes} at {at_ms} ms had no visible effect, so it proves nothing")
    })
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// A leader, and enough followers for a majority without it.
const NODES_MIN: usize = 3;

/// For evidence, after the time of the fault.
const EVIDENCE_LIMIT: Duration = Duration::from_secs(5);
const INTERVAL: Duration = Duration::from_millis(200);

/// For all nodes to converge, after the last fault.
const CONVERGED_LIMIT: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dev::control::Direction;
    use crate::output::NodeReport;

    fn report(seen: Option<&str>) -> FaultReport {
        FaultReport {
            fault: "partition".to_owned(),
            node: "n1".to_owned(),
            to: Some("n2".to_owned()),
            detail: None,
            for_ms: 1,
            seen: seen.map(str::to_owned),
        }
    }

    #[test]
    fn a_partition_needs_evidence_on_every_link_and_loss_on_one() {
        let reports = [report(Some("1 piece held back")), report(None)];
        assert_eq!(evidence(Fault::Partition(Direction::Both), &reports), None);
        assert_eq!(evidence(Fault::Partition(Direction::Both), &[]), None);
        let lossy = Fault::Drop { thousandths: 50 };
        assert_eq!(evidence(lossy, &reports), None, "of another fault");
        let reports = reports.map(|report| FaultReport {
            fault: "drop".to_owned(),
            ..report
        });
        let expected = "n1 -> n2: 1 piece held back";
        assert_eq!(evidence(lossy, &reports).as_deref(), Some(expected));
        assert_eq!(evidence(lossy, &reports[1..]), None);
    }

    #[test]
    fn a_crashed_node_is_a_problem_of_the_run() {
        let ended = FaultReport {
            fault: "ended".to_owned(),
            to: None,
            ..report(Some("exit status: 1"))
        };
        let healed = FaultReply {
            faults: vec![report(None), ended],
            ..FaultReply::default()
        };
        let expected = "n1 exited by itself (exit status: 1): see its log";
        assert_eq!(crashes(&healed).collect::<Vec<_>>(), [expected]);
    }

    #[test]
    fn a_second_run_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let first = lock(dir.path()).unwrap();
        assert_eq!(lock(dir.path()).unwrap_err().exit, Exit::Conflict);
        drop(first);
        lock(dir.path()).unwrap();
    }

    #[test]
    fn a_restarted_node_has_a_new_process_id() {
        let reply = |pid| FaultReply {
            nodes: vec![NodeReport {
                id: 1,
                name: "n1".to_owned(),
                address: String::new(),
                state: "running".to_owned(),
                role: None,
                pid,
            }],
            ..FaultReply::default()
        };
        let expected = "process 4 is gone, process 5 serves";
        assert_eq!(
            restarted(&reply(Some(4)), &reply(Some(5))).as_deref(),
            Some(expected)
        );
        assert_eq!(restarted(&reply(Some(4)), &reply(Some(4))), None);
        assert_eq!(restarted(&reply(None), &reply(Some(4))), None);
    }
}

//! Starts a node that has its files, and performs the further steps of a setup.
//!
//! ```text
//! service ──► connect ──► follow ──► virtual IP ──► tiebreaker ──► report
//!                     └─► ask the LAN ───────────────────────────┘
//! ```
//!
//! Each step begins with the present state, so a repeated command finishes a setup. The report comes also after a step has failed.

use super::gateway::{self, Gateway};
use super::machine::Machine;
use super::own_node::foreign_address;
use super::take_over::Choice;
use super::{Options, dns_steps, entries, running, virtual_ip};
use crate::User;
use crate::following::{self, Edits, has_entries_here};
use crate::lan::EarlyProbe;
use crate::resolver::offer::Offered;
use crate::resolver::{comparison, pinning};
use crate::system::ports::is_open;
use crate::system::service::last_error::check_start;
use crate::system::{load_without_data, own_node::config_path, readers};
use client::client_files::ClientFiles;
use client::doctor;
use client::joined::{Joined, Restored, nodes_usual};
use client::output::shell_word;
use client::signals::Interrupt;
use node_config::config::Config;
use proto::concurrent::join_all;
use reports::existing::WithChanged;
use reports::failure::{Exit, Failure};
use std::time::Duration;

/// How the machine has become a node.
#[derive(Default)]
pub(super) struct Origin {
    /// The name that this machine wanted, if another node has it.
    pub(super) taken: Option<String>,
    pub(super) restored: Option<Restored>,
    pub(super) choice: Choice,
    /// Whether an earlier command has created the node.
    pub(super) is_repeated: bool,
}

/// What the command still has to do after the report.
#[derive(Debug)]
pub struct Started {
    /// The router that the user wants to add.
    pub router: Option<Gateway>,
    /// The access of this machine to the cluster.
    pub client: ClientFiles,
}

/// Starts the service, if there is one, and goes on with [`finish`].
pub(super) async fn start(
    machine: &Machine,
    setup: &Options,
    config: &Config,
    origin: Origin,
    user: &impl User,
) -> Result<Started, Failure> {
    if let Some(service) = machine.service {
        let _spinner = user.spinner("starting the node");
        service.start()?;
        check_start(async || is_open(&config.listen).await).await?;
    }
    Box::pin(finish(machine, setup, config, origin, user)).await
}

/// Performs the steps after the start, and reports what to do next.
pub(super) async fn finish(
    machine: &Machine,
    setup: &Options,
    config: &Config,
    origin: Origin,
    user: &impl User,
) -> Result<Started, Failure> {
    let client = &machine.client;
    let mut report = describe(machine, config, &origin);
    let mut lacks_vote = report.has_vote_folder && !report.is_in_memory;
    if origin.is_repeated
        && let Ok(status) = client.status(Vec::new(), None).await
    {
        report.nodes = status.nodes.len();
        lacks_vote &= status.third_vote.is_none();
    }
    let is_first = report.nodes == 1 && origin.restored.is_none();
    warn_of_machine(machine, config, user);
    // The hosts of a replaced machine would contradict the line that connecting writes into /etc/hosts.
    if report.is_running && !is_first {
        crate::machine_names::update_addresses(config, user).await;
    }
    let schedule = match origin.restored {
        _ if origin.choice.has_backup() => None,
        Some(_) => Some(NO_SCHEDULE.to_owned()),
        None => running::ended_schedule(client, config).await,
    };

    let mut probe = EarlyProbe::default();
    let (offered, mut failures) =
        set_up_dns(machine, setup, config, origin, &mut probe, user).await?;
    for detail in &offered.details {
        tracing::info!("{detail}");
    }
    // A resolver that refuses devices does not count as connected, and may yet be followed.
    let is_followed = || load_without_data(&machine.config).is_ok_and(|now| now.follow.resolver);
    report.has_entries = (offered.connected.is_some() || is_followed()) && has_entries_here();
    report.resolver = offered.connected;
    report.details = offered.details;

    if report.is_running && report.nodes == 2 && lacks_vote {
        match running::add_third_vote(client, user).await {
            Ok(test) => report.third_vote = Some(test),
            Err(failure) => failures.insert(0, failure),
        }
    }
    if report.nodes == 3 && !report.is_in_memory {
        warn_of_absent_node(client, config, user).await;
    }
    if let Some(problem) = schedule {
        user.warn(&problem);
    }

    let mut router = None;
    if report.is_running {
        report.virtual_ips = virtual_ip::present(machine)?;
        report.dhcp_steps = crate::vip::openwrt_steps(&machine.config.with_file_name(vip::FILE))?;
        // With a virtual IP, `vip add` has added the names.
        if (report.resolver.is_some() || report.is_repeated)
            && report.nodes > 1
            && report.virtual_ips.is_empty()
            && failures.is_empty()
            && dns_steps::has_resolver(machine)?
        {
            crate::machine_names::share_in_site(config, user).await;
        }
        if is_first
            && setup.has_user
            && setup.connect != Some(false)
            && !report.is_repeated
            && failures.is_empty()
            && !dns_steps::has_resolver(machine)?
        {
            router = ask_about_router(user).await?;
        }
        if is_first && router.is_none() {
            report.router = gateway::address();
        }
        add_next_steps(&mut report, machine, setup, config, probe, user).await;
    }
    user.report(&WithChanged::created(report))?;
    first_failure(failures, user)?;
    Ok(Started {
        router,
        client: client.clone(),
    })
}

/// The report, as far as the files of the node determine it.
fn describe(machine: &Machine, config: &Config, origin: &Origin) -> Joined {
    let is_in_image = node_config::image::is_image() && machine.config == config_path();
    Joined {
        address: Some(config.peer_address().to_owned()),
        identity: format!("node:{}", config.id),
        name: config.name.clone(),
        taken: origin.taken.clone(),
        config: Some(machine.config.clone()),
        client: machine.client.config(),
        finds_client: machine.is_system || is_in_image,
        is_in_image,
        is_running: machine.service.is_some(),
        is_repeated: origin.is_repeated,
        has_page: config.web.is_some(),
        hosts: (!config.is_witness).then(|| config.hosts_path.clone()),
        nodes: config.initial.len(),
        has_vote_folder: config.vote_folder.is_some(),
        is_in_memory: config.data_is_in_memory(),
        restored: origin.restored,
        ..Joined::default()
    }
}

/// Says so if the third node must wait for its vote, because one of the other two continues alone.
async fn warn_of_absent_node(client: &ClientFiles, config: &Config, user: &impl User) {
    // This node may not run yet, and one of the others may be the absent one.
    let others = config.initial.iter().filter(|node| node.id != config.id);
    let calls = others.map(|node| client.status(vec![node.address.clone()], Some(STATUS_TIME)));
    let mut answers = join_all(calls).await.into_iter().flatten();
    // Without an answer, `status` says it later.
    let absent = answers.find_map(|status| status.absent_of_pair().map(str::to_owned));
    if let Some(absent) = absent {
        user.warn(&format!(
            "{} is no full member until {absent} is back; if {absent} is lost, run `router-hosts cluster remove {}`",
            config.name,
            shell_word(&absent)
        ));
    }
}

/// How long each other node has for its status, which waits for the silent ones.
const STATUS_TIME: Duration = Duration::from_secs(3);

fn warn_of_machine(machine: &Machine, config: &Config, user: &impl User) {
    for warning in machine.warnings(config) {
        user.warn(&warning);
    }
    if config.data_is_in_memory() && !config.has_ticket {
        user.warn(IN_MEMORY);
    }
    if let Some(warning) = foreign_address(config, &machine.config) {
        user.warn(&warning);
    }
    if !config.is_witness
        && let Some(warning) = readers::warning(&config.hosts_path)
    {
        user.note(&warning);
    }
}

/// Returns the resolver, and the failures of the steps. A resolver that lacks names, or whose queries loop, gets no virtual IP.
async fn set_up_dns(
    machine: &Machine,
    setup: &Options,
    config: &Config,
    origin: Origin,
    probe: &mut EarlyProbe,
    user: &impl User,
) -> Result<(Offered, Vec<Failure>), Failure> {
    let Origin {
        choice, restored, ..
    } = origin;
    let mut offered = Offered::default();
    let prepare_resolver = async {
        let resolver = dns_steps::connect_new_node(machine, setup, config, &choice, user).await?;
        offered = resolver.offered;
        if offered.connected.is_some() {
            virtual_ip::renew_probe(machine, probe);
        }
        let has_resolver = dns_steps::has_resolver(machine)?;
        if has_resolver {
            entries::take(setup, resolver.connected, resolver.unconnected, user).await?;
            if offered.connected.is_some() {
                Box::pin(comparison::with_first(user)).await;
            }
        } else {
            dns_steps::warn_of_local_entries(machine, setup, user)?;
        }
        Ok::<_, Failure>(has_resolver)
    };
    let mut failures = Vec::new();
    let has_resolver = match prepare_resolver.await {
        Ok(has_resolver) => has_resolver,
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        Err(failure) => {
            failures.push(failure);
            false
        }
    };

    let may_ask = setup.has_user
        && setup.connect != Some(false)
        && restored.is_none()
        && !choice.has_offered_address();
    if has_resolver && choice.has_address() {
        pinning::pin_if_at_risk(user).await;
        failures.extend(pinning::refuse_loop("add the virtual IP").await.err());
    }
    let is_unfit = !failures.is_empty();
    match Box::pin(choice.succession.finish(machine, setup, user)).await {
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        finished => failures.extend(finished.err()),
    }
    if choice.has_address() && !is_unfit {
        virtual_ip::renew_probe(machine, probe);
    }
    failures.extend(choice.apply(machine, is_unfit, user).await.err());
    if has_resolver && !is_unfit {
        failures.extend(
            virtual_ip::set_up(machine, setup, may_ask, probe, user)
                .await
                .err(),
        );
    }
    // The report advises a change of DHCP. With a virtual IP, the upstream servers are fixed by now.
    if has_resolver {
        pinning::warn(user);
    }
    Ok((offered, failures))
}

async fn ask_about_router(user: &impl User) -> Result<Option<Gateway>, Failure> {
    let Some(router) = gateway::with_ssh().await else {
        return Ok(None);
    };
    let Gateway { address, kind } = router;
    let question = format!(
        "If the router {address} runs {kind}, it can take a copy of the names.\n{}\nLog in with SSH, and follow its entries?",
        following::consequence("the router", Edits::Allow)
    );
    let is_wanted = user.affirms(&question, &mut Interrupt::watch()).await?;
    Ok(is_wanted.then_some(router))
}

/// These come after all questions, because the link and the invitation expire.
async fn add_next_steps(
    report: &mut Joined,
    machine: &Machine,
    setup: &Options,
    config: &Config,
    probe: EarlyProbe,
    user: &impl User,
) {
    let client = &machine.client;
    if !report.virtual_ips.is_empty()
        && let Ok(status) = client.status(Vec::new(), None).await
    {
        report.find_dhcp_nodes(&status.answer.nodes);
    }
    let has_vip = !report.virtual_ips.is_empty();
    if has_vip || report.resolver.is_some() {
        // Devices should get a virtual IP from DHCP only when a second machine has it.
        let describe = if has_vip && report.nodes == 1 {
            doctor::ipv6_warning
        } else {
            doctor::probe_result
        };
        let probe = crate::lan::described(client, None, probe, describe, user).await;
        report.announced_dns = probe.sentences;
        crate::vip::name_dhcp_servers(report, &probe.dhcp_servers);
    }
    // For a person, a pair is complete. A program may read the invitation.
    let is_complete = setup.has_user && report.nodes > 1;
    if !is_complete && report.nodes < nodes_usual(report.has_vote_folder) {
        report.next = running::next_invitation(client, config, user).await;
    }
    if setup.wants_link && report.has_page {
        report.link = running::link(client, user).await;
    }
}

/// Returns the first failure, and shows the others as warnings.
fn first_failure(failures: Vec<Failure>, user: &impl User) -> Result<(), Failure> {
    let mut failures = failures.into_iter();
    let first = failures.next();
    for Failure { message, hint, .. } in failures {
        match hint {
            Some(hint) => user.warn(&format!("{message}: {hint}")),
            None => user.warn(&message),
        }
    }
    first.map_or(Ok(()), Err)
}

/// The warning about a data directory that does not survive a reboot.
pub const IN_MEMORY: &str = "the data directory is in memory (tmpfs, or an overlay on it): after a reboot, this node \
     loses its data and cannot start; use a directory on a disk or flash storage";

const NO_SCHEDULE: &str = "the restored cluster has no daily backup: run `router-hosts backup schedule DIR` on one of its machines";

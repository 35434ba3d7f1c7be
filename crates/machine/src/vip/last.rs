//! Keeps the last machine of a virtual address from giving it up unnoticed.

use super::lease_wait::{Dhcp, LeaseWait};
use super::users_keepalived::{has_returned, return_command};
use super::{Settings, is_own_node, state_on};
use crate::{User, system::Service};
use client::client_files::unusable;
use diagnosis::dns::Evidence;
use findings::{Code, Doubt, Obstacle};
use identity::clock::{Clock as _, SystemClock};
use reports::failure::{Failure, reasons};
use reports::status::{NodeStatus, VipState};
use std::fs::File;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use vip::{Interfaces, Vip};

/// The lock on the settings. Until it is dropped, the node reports that it leaves, and no other machine relies on this one.
pub(crate) type Leaving = Option<File>;

/// Fails if the machine with the files in `directory` is the last one of an address.
pub(crate) async fn refuse_last(
    directory: &Path,
    service: Option<Service>,
) -> Result<Leaving, Failure> {
    let settings = Settings::read(directory, service)?;
    let all = Vec::from_iter(settings.all.iter().map(|it| it.address));
    begin_leaving(&settings, &all).await
}

/// The same by the present reports alone, before a question. They may be outdated, so [`refuse_last`] must follow.
pub(crate) async fn refuse_known_last(
    directory: &Path,
    service: Option<Service>,
) -> Result<(), Failure> {
    let settings = Settings::read(directory, service)?;
    for vip in &settings.all {
        if !has_returned(vip.address.into()) {
            check_successor(&settings, vip.address).await?;
        }
    }
    Ok(())
}

/// [`refuse_last`] as a warning, for a step that must not fail.
pub(crate) async fn warn_of_last(directory: &Path, user: &impl User) {
    if let Err(failure) = refuse_last(directory, None).await {
        user.warn(&failure.message);
    }
}

/// Fails unless another machine can take `vip`, or no DHCP lease names it any more.
pub(super) async fn refuse_in_use(settings: &Settings, vip: &Vip) -> Result<Leaving, Failure> {
    let no_successor = match begin_leaving(settings, &[vip.address]).await {
        Err(failure) if failure.reason == reasons::LAST_ADDRESS.reason() => failure.message,
        other => return other,
    };
    let dhcp = Dhcp::observe(settings, vip).await?;
    if let Err(mut failure) =
        LeaseWait::of(settings, vip.address).check(vip, &dhcp, SystemClock.now())
    {
        failure.message = format!("{no_successor}; {}", failure.message);
        return Err(with_way_back(failure, vip.address));
    }
    Ok(None)
}

/// Adds the step that lets the last machine give `address` back to the user's keepalived.
fn with_way_back(failure: Failure, address: Ipv4Addr) -> Failure {
    let Some(command) = return_command(address) else {
        return failure;
    };
    let back = format!("to go back to your keepalived, run `{command}`, and this command again");
    let hint = match &failure.hint {
        Some(other) => format!("{back}. Otherwise: {other}"),
        None => back,
    };
    failure.hint(hint)
}

/// Warns unless another machine can take `address`: a change of the DHCP settings does not reach running leases.
pub(super) async fn warn_of_leases(settings: &Settings, address: Ipv4Addr, user: &impl User) {
    if has_returned(address.into()) {
        return;
    }
    if !matches!(after_leaving(settings, address).await, Some(Evidence::Seen)) {
        user.warn(&format!(
            "no other node is known to take {address}, and devices that got it by DHCP keep asking it until they renew their \
             leases, which can take hours: set another DNS server in the DHCP settings, and reconnect those devices"
        ));
    }
}

pub(crate) fn holds_one(directory: &Path) -> Result<bool, Failure> {
    let (all, interfaces) = (Settings::read(directory, None)?.all, Interfaces::list());
    Ok(all.iter().any(|it| interfaces.have(it.address.into())))
}

/// Fails unless other machines can take `addresses`. The first reports may be older than the command, so the nodes are asked
/// again, after this one has reported that it leaves. Of two machines that leave at once, at least one so sees the other.
async fn begin_leaving(settings: &Settings, addresses: &[Ipv4Addr]) -> Result<Leaving, Failure> {
    let (returned, addresses): (Vec<Ipv4Addr>, Vec<Ipv4Addr>) = addresses
        .iter()
        .partition(|address| has_returned((**address).into()));
    for address in returned {
        until_added_again(address).await;
    }
    if addresses.is_empty() {
        return Ok(None);
    }
    for &address in &addresses {
        check_successor(settings, address).await?;
    }
    let lock = File::open(&settings.path).and_then(|it| it.lock_shared().map(|()| it));
    let lock = lock.map_err(|cause| unusable(&settings.path, &cause))?;
    sleep(REPORT_TIME).await;
    for address in addresses {
        if !until_none(settings, address, is_relied_on).await {
            let message = format!(
                "the node of this machine does not report that it gives up {address}, and nothing was changed"
            );
            return Err(Failure::of(reasons::VIP, message).hint(RESTART));
        }
        check_successor(settings, address).await?;
    }
    Ok(Some(lock))
}

/// Gives the user's keepalived, which may have just started, the time to add `address` beside that of the service. That shows
/// only if it has another prefix length.
async fn until_added_again(address: Ipv4Addr) {
    let end = Instant::now() + ELECTION_TIME;
    let count = || {
        let interfaces = Interfaces::list();
        interfaces.all().filter(|(ip, _)| *ip == address).count()
    };
    while count() < 2 && Instant::now() < end {
        sleep(REPORT_TIME / 25).await;
    }
}

/// Fails unless tests have shown that devices get answers at `address` without this machine.
async fn check_successor(settings: &Settings, address: Ipv4Addr) -> Result<(), Failure> {
    let end = Instant::now() + PROOF_TIME;
    let doubt = loop {
        match after_leaving(settings, address).await {
            Some(Evidence::Seen) => return Ok(()),
            Some(Evidence::Unknown(doubt)) if may_pass(&doubt) && Instant::now() < end => {}
            other => break other.and_then(|evidence| evidence.doubt().cloned()),
        }
        sleep(REPORT_TIME / 5).await;
    };
    let why = match doubt {
        None | Some(Doubt::NoMachine) => String::new(),
        Some(Doubt::NoResolver(node) | Doubt::WrongAnswers(node)) => {
            format!("; {}", unconfirmed(&node, address))
        }
        Some(doubt) => format!("; {doubt}"),
    };
    let message =
        format!("no other node is known to take {address}, so devices would get no answers{why}");
    let hint = format!(
        "to end the virtual IP, first run `{}`, which checks that DHCP leases no longer name it",
        settings.removal(address)
    );
    let failure = Failure::of(reasons::LAST_ADDRESS, message).hint(hint);
    Err(with_way_back(failure, address))
}

/// `None` if no node answers.
async fn after_leaving(settings: &Settings, address: Ipv4Addr) -> Option<Evidence> {
    let (_, status) = settings.status().await?;
    let interfaces = Interfaces::list();
    let own = status
        .nodes
        .iter()
        .find(|node| is_own_node(node, &interfaces));
    Some(
        status
            .judgement()
            .after_leaving(&address.to_string(), own.map(|node| node.id)),
    )
}

/// Whether the missing evidence may come within seconds, as after `vip add` on the other machine.
const fn may_pass(doubt: &Doubt) -> bool {
    matches!(
        doubt,
        Doubt::Starting(_)
            | Doubt::Unheard(_)
            | Doubt::Unasked(_)
            | Doubt::Unchecked(_)
            | Doubt::HolderUnknown
            | Doubt::SeveralHolders(_)
            | Doubt::PublicAnswersUnknown(_)
            | Doubt::Unproven(_, Obstacle::Lapsed)
    )
}

/// Whether the report of `node` may let the guard of another machine pass.
fn is_relied_on(node: &NodeStatus, address: Ipv4Addr) -> bool {
    let is_leaving = node
        .vips
        .iter()
        .any(|it| it.code.as_deref() == Some(Code::VipLeaving.as_str()));
    matches!(
        state_on(node, address),
        Some(VipState::Holds | VipState::Standby)
    ) && !is_leaving
}

/// The words for a machine of `address` whose resolver has passed no check.
pub(super) fn unconfirmed(node: &str, address: Ipv4Addr) -> String {
    format!(
        "it is not confirmed that {node} would answer the names at {address}: run `router-hosts dns connect --apply` there"
    )
}

/// Waits until the own node has noticed the removal, so that no other machine relies on this one.
pub(super) async fn until_unreported(
    settings: &Settings,
    address: Ipv4Addr,
) -> Result<(), Failure> {
    if until_none(settings, address, |_, _| true).await {
        return Ok(());
    }
    let message = format!("{address} is removed, but the node of this machine still reports it");
    Err(Failure::of(reasons::VIP, message).hint(RESTART))
}

/// Waits until the own node has no report on `address` that passes `test`. Returns false after 15 s.
async fn until_none(
    settings: &Settings,
    address: Ipv4Addr,
    test: fn(&NodeStatus, Ipv4Addr) -> bool,
) -> bool {
    for _ in 0..60 {
        let nodes = settings.cluster().await.unzip().1.unwrap_or_default();
        let interfaces = Interfaces::list();
        let mut own = nodes.iter().filter(|node| is_own_node(node, &interfaces));
        if !own.any(|node| state_on(node, address).is_some() && test(node, address)) {
            return true;
        }
        sleep(REPORT_TIME / 10).await;
    }
    false
}

const RESTART: &str = "restart the router-hosts service";

/// A node looks at its addresses every 2 s.
const REPORT_TIME: Duration = Duration::from_millis(2500);

/// With its default interval, keepalived takes a free address within 4 s.
const ELECTION_TIME: Duration = Duration::from_secs(5);

/// How long a machine that has just started needs for its proof.
const PROOF_TIME: Duration = Duration::from_secs(15);

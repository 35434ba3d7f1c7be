//! The danger of a home that had a DHCP server and has none, as after the replacement of that machine.
//!
//! No row says which machine has served DHCP. The signs are static leases without a server, and a probe without an answer
//! after a machine has left.

use super::dhcp_servers::DhcpServers;
use crate::{Client, View};
use hosts::counted;
use proto::convert::{Consistency, ListChanges};
use reports::doctor::{Advice, Doctor, Level};
use reports::failure::{Exit, Failure};
use reports::status::Status;

/// Adds the danger to `doctor`, if the cluster has it.
///
/// # Errors
/// The user has interrupted the call.
pub async fn find_lost_dhcp(
    client: &mut Client,
    status: &Status,
    doctor: &mut Doctor,
) -> Result<(), Failure> {
    let signs = async {
        let static_leases = unserved_static_leases(client, status).await?;
        Ok::<_, Failure>((static_leases, has_lost_machine(client, status).await?))
    };
    match signs.await {
        Ok((static_leases, has_lost_machine)) => {
            doctor
                .todo
                .extend(advice(status, static_leases, has_lost_machine))
        }
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        Err(failure) => {
            let text = format!(
                "It is unknown whether the home has lost its DHCP server: {}",
                failure.message
            );
            doctor.todo.push(Advice::new(Level::Suggestion, text, None));
        }
    }
    hosts::sort::by_key(&mut doctor.todo, |item| item.level as u8);
    Ok(())
}

/// The number of enabled hosts with a MAC; 0 if anything may serve DHCP.
///
/// # Errors
/// The node does not list its hosts.
pub async fn unserved_static_leases(
    client: &mut Client,
    status: &Status,
) -> Result<usize, Failure> {
    if !lacks_server(status) {
        return Ok(0);
    }
    let view = View {
        consistency: Consistency::Local,
        at: None,
    };
    // Each MAC has a colon.
    let hosts = client.search_hosts("mac:: is:enabled", view).await?.value;
    Ok(hosts.iter().filter(|host| host.mac.is_some()).count())
}

/// Whether a machine has left or was replaced, as far as the history reaches. Only a probe without an answer needs that.
async fn has_lost_machine(client: &mut Client, status: &Status) -> Result<bool, Failure> {
    if !lacks_server(status) || !is_probed(status) {
        return Ok(false);
    }
    if status.machines.iter().any(|machine| machine.vacant) {
        return Ok(true);
    }
    let changes = client.list_changes(&RECENT_CHANGES).await?.value;
    Ok(changes.iter().any(|change| change.action == FORGET_MACHINE))
}

pub(super) fn advice(
    status: &Status,
    static_leases: usize,
    has_lost_machine: bool,
) -> Option<Advice> {
    if !lacks_server(status) {
        return None;
    }
    let fact = if static_leases > 0 {
        let leases = counted(static_leases, "static lease");
        format!("The cluster has {leases}, but none of its machines serves DHCP")
    } else if has_lost_machine {
        "A machine has left the cluster, and no DHCP server answers".to_owned()
    } else {
        return None;
    };
    let text = format!(
        "{fact}. Without another DHCP server, devices get no address. Set one up: docs/high-availability/dhcp.md"
    );
    Some(Advice::new(Level::Risk, text, None))
}

/// Whether the cluster knows of no DHCP server. Any router may be one, unless a probe has had no answer.
fn lacks_server(status: &Status) -> bool {
    let mut probes = status.answer.announced_dns.iter();
    let mut nodes = status.answer.nodes.iter();
    nodes.any(|node| node.resolver.is_some())
        && DhcpServers::of(status).are_absent()
        && !probes.any(|probe| probe.is_ipv4_known)
        && (status.routers.is_empty() || is_probed(status))
}

fn is_probed(status: &Status) -> bool {
    !status.answer.announced_dns.is_empty()
}

/// The action with which the row of a machine ends, also when a successor has taken it over.
const FORGET_MACHINE: &str = "forget machine";

const RECENT_CHANGES: ListChanges = ListChanges {
    limit: Some(1000),
    consistency: Consistency::Local,
    records: false,
    ..ListChanges::ALL
};

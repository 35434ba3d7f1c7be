//! The task that keeps the rows of machines equal to the reports of the members, while this node leads (ADR 54).
//! It also notes their domain rules (ADR 82).

use super::core::Core;
use cluster::Handles;
use cluster::tasks::Tasks;
use hosts::trust::{Machine, Setting, SettingChange, TrustCommand};
use hosts::{Command, Revision};
use monitoring::cluster_status::StatusCollector;
use node_config::Environment;
use probes::own_changes::{OwnChanges, while_leading};
use proto::cluster::NodeStatus;
use proto::convert::reported_machine;
use publish::tick;
use std::collections::BTreeMap;
use std::mem;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a change is due before it is made: a setup takes several steps, and a new leader applies its log first.
const SETTLE_TIME: Duration = Duration::from_secs(10);

const INTERVAL: Duration = Duration::from_secs(2);

/// How many vacant rows are kept.
const VACANT_MAX: usize = 16;

/// Starts the task, unless the machine is simulated: such a node reports no row.
pub(super) fn spawn(
    tasks: &mut Tasks,
    core: &Core,
    environment: &Environment,
    status: Arc<StatusCollector>,
) {
    let (changes, handles) = (core.own_changes(environment), core.handles.clone());
    if environment.kernel_files.is_some() {
        tasks.until_stop("machines", async move {
            while_leading(&handles.raft, || follow(&handles, &status, &changes)).await;
        });
    }
}

async fn follow(handles: &Handles, status: &StatusCollector, changes: &OwnChanges) {
    let mut waiting: Vec<(SettingChange, Instant)> = Vec::new();
    loop {
        tokio::select! {
            biased;
            () = tick(handles.work, INTERVAL) => {}
            () = status.until_other_vips() => {}
        }
        let before = mem::take(&mut waiting);
        let nodes = status.polled();
        status.note_domain_rules(&nodes, &addresses_of(&nodes));
        let (all, applied) = due_now(handles, &nodes);
        for (change, is_urgent) in all {
            let known = before.iter().find(|(old, _)| *old == change);
            let since = known.map_or_else(Instant::now, |(_, since)| *since);
            if since.elapsed() < SETTLE_TIME && !is_urgent {
                waiting.push((change, since));
                continue;
            }
            let command = Command::Trust(TrustCommand::Configure(change));
            // After a failure, the change waits again.
            if let Err(cause) = changes.submit("machine", command, applied).await {
                tracing::info!(%cause, "the row of a machine is not committed");
            }
        }
    }
}

/// Whether the change gives a member a virtual address, or takes one from it. `vip add` and `vip remove` wait for that, so
/// that the next backup or recovery has it.
fn changes_addresses(
    change: &SettingChange,
    rows: &[&Machine],
    members: &BTreeMap<u64, Option<Machine>>,
) -> bool {
    members.values().flatten().any(|report| {
        let row = rows.iter().find(|row| row.node == report.node);
        let is_about_member = match change {
            SettingChange::Put(Setting::Machine(new)) => new.node == report.node,
            _ => row.is_some_and(|row| row.removal() == *change),
        };
        let stored = row
            .iter()
            .flat_map(|row| &row.addresses)
            .map(|vip| vip.address);
        is_about_member && stored.ne(report.addresses.iter().map(|vip| vip.address))
    })
}

/// The changes that the last poll asks for, each with whether it is urgent, and the log index of the state that they are for.
fn due_now(handles: &Handles, nodes: &[NodeStatus]) -> (Vec<(SettingChange, bool)>, Revision) {
    let state = Arc::clone(&handles.applied.borrow());
    let (hosts, applied) = (&state.projection, Revision::new(state.index().unwrap_or(0)));
    let now = handles.clock.now();
    let open = hosts.invitations().filter(|it| it.is_open(now));
    let awaited = Vec::from_iter(open.filter_map(|it| it.replaces));
    let rows = Vec::from_iter(hosts.machines().into_iter().map(|row| &**row));
    let own_addresses = addresses_of(nodes);
    let reports = nodes.iter().map(|node| {
        let mut report = reported_machine(node);
        if let Some(report) = &mut report {
            keep_outside_upstream(report, &rows, &own_addresses);
        }
        (node.id, report)
    });
    let members = reports.collect();
    let changes = due(&rows, &members, &awaited).into_iter().map(|change| {
        let is_urgent = changes_addresses(&change, &rows, &members);
        (change, is_urgent)
    });
    (changes.collect(), applied)
}

/// The addresses of the members, and their virtual ones.
fn addresses_of(nodes: &[NodeStatus]) -> Vec<IpAddr> {
    let own = nodes
        .iter()
        .filter_map(|node| node.address.parse::<SocketAddr>().ok());
    let vips = nodes.iter().flat_map(|node| &node.vips);
    let vips = vips
        .flat_map(|vip| [&vip.address, &vip.ipv6])
        .filter_map(|ip| ip.parse().ok());
    own.map(|address| address.ip()).chain(vips).collect()
}

/// Leaves `report` only the upstream servers that a successor could use. Without any, as while its dnsmasq is stopped or
/// forwards in a loop, the servers of its row stay.
fn keep_outside_upstream(report: &mut Machine, rows: &[&Machine], own_addresses: &[IpAddr]) {
    report
        .upstream
        .retain(|ip| !ip.is_loopback() && !own_addresses.contains(ip));
    if report.upstream.is_empty()
        && let Some(row) = rows.iter().find(|row| row.node == report.node)
    {
        report.upstream.clone_from(&row.upstream);
    }
}

/// The changes of `rows`, which are sorted by node id. `members` has the report of each member that gives one. `awaited`
/// are the nodes that an open invitation replaces.
fn due(
    rows: &[&Machine],
    members: &BTreeMap<u64, Option<Machine>>,
    awaited: &[u64],
) -> Vec<SettingChange> {
    let reports = || members.values().flatten();
    let new = reports().filter(|it| !it.is_empty() && !rows.contains(it));
    let (present, vacant): (Vec<&Machine>, Vec<_>) =
        rows.iter().partition(|row| members.contains_key(&row.node));
    let outdated = present.iter().filter(|row| {
        reports().any(|it| it.node == row.node && (it.is_empty() || it.name != row.name))
    });
    // A member without a report may be a new one, which is about to take a row over.
    let all_report = members.values().all(Option::is_some);
    // The row of a member follows its report late, so only what both have counts.
    let current = Vec::from_iter(reports().filter(|it| present.contains(it)));
    let is_over = |row: &Machine| {
        let mut addresses = row.addresses.iter();
        // The next resolver of its site needs the domain rules of the row.
        let mut of_site = current
            .iter()
            .filter(|other| row.site.is_none() || other.site == row.site);
        all_report
            && !awaited.contains(&row.node)
            && addresses.all(|it| current.iter().any(|other| other.has(it.address)))
            && (row.site.is_none() || current.iter().any(|other| other.site == row.site))
            && (!row.checks_resolver || of_site.any(|other| other.checks_resolver))
    };
    let (over, kept): (Vec<_>, Vec<_>) = vacant.into_iter().partition(|row| is_over(row));
    let oldest = kept.iter().rev().skip(VACANT_MAX);
    let removed = outdated.chain(&over).chain(oldest).map(|row| row.removal());
    let put = |row: &Machine| SettingChange::Put(Setting::Machine(Arc::new(row.clone())));
    removed.chain(new.map(put)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::failover::Site;
    use hosts::trust::MachineAddress;

    /// A row with a site, unless that is empty, and with the addresses that end in these bytes.
    fn row(node: u64, site: &str, ends: &[u8]) -> Machine {
        let address = |end: &u8| MachineAddress {
            address: [10, 0, 0, *end].into(),
            router_id: (*end).try_into().unwrap(),
            prefer: node == 1,
            ipv6: None,
            no_upstream_check: false,
        };
        Machine {
            node,
            name: format!("n{node}"),
            site: Site::parse_optional(site).unwrap(),
            checks_resolver: false,
            addresses: ends.iter().map(address).collect(),
            upstream: Vec::new(),
        }
    }

    #[test]
    fn a_row_keeps_its_upstream_servers_while_the_machine_has_none_outside_the_cluster() {
        let with = |servers: &[[u8; 4]]| Machine {
            upstream: servers.iter().map(|&ip| ip.into()).collect(),
            ..row(1, "", &[53])
        };
        let (shared, loopback, old, new) = (
            [10, 0, 0, 53],
            [127, 0, 0, 53],
            [10, 0, 0, 1],
            [10, 0, 0, 2],
        );
        for (reported, stored) in [
            (&[][..], old),
            (&[shared, loopback], old),
            (&[shared, new], new),
        ] {
            let mut report = with(reported);
            keep_outside_upstream(&mut report, &[&with(&[old])], &[shared.into()]);
            assert_eq!(report, with(&[stored]));
        }
    }

    #[test]
    fn a_row_follows_the_report_of_its_member_and_stays_without_one() {
        let (old, new) = (row(1, "rome", &[53]), row(1, "rome", &[]));
        let after = |rows: &[&Machine], report| due(rows, &[(1, report)].into(), &[]);
        let put = [SettingChange::Put(Setting::Machine(new.clone().into()))];
        assert_eq!(after(&[], Some(new.clone())), put);
        assert_eq!(after(&[&old], Some(new)), put);
        assert_eq!(after(&[&old], Some(old.clone())), []);
        assert_eq!(after(&[&old], None), []);
        assert_eq!(after(&[&old], Some(row(1, "", &[]))), [old.removal()]);
        assert_eq!(after(&[], Some(row(1, "", &[]))), []);
    }

    #[test]
    fn a_vacant_row_goes_when_members_have_all_of_it_and_no_successor_is_on_its_way() {
        let (gone, own) = (row(1, "rome", &[53]), row(2, "rome", &[53, 54]));
        let after = |own: &Machine, awaited: &[u64], new: Option<(u64, Option<Machine>)>| {
            let members = [(2, Some(own.clone()))].into_iter().chain(new);
            due(&[&gone, own], &members.collect(), awaited)
        };
        assert_eq!(after(&own, &[], None), [gone.removal()]);
        assert_eq!(after(&own, &[1], None), []);
        assert_eq!(after(&own, &[], Some((3, None))), []);
        assert_eq!(after(&row(2, "rome", &[54]), &[], None), []);
        assert_eq!(after(&row(2, "oslo", &[53]), &[], None), []);
        let changes = due(
            &[&gone, &own],
            &[(2, Some(row(2, "rome", &[])))].into(),
            &[],
        );
        assert!(!changes.contains(&gone.removal()), "{changes:?}");
    }

    #[test]
    fn only_an_added_or_removed_address_of_a_member_is_stored_at_once() {
        let old = row(1, "rome", &[53]);
        for (report, expected) in [
            (row(1, "rome", &[53, 54]), true),
            (row(1, "rome", &[]), true),
            (row(1, "", &[]), true),
            (row(1, "oslo", &[53]), false),
        ] {
            let members = [(1, Some(report))].into();
            let change = due(&[&old], &members, &[]).remove(0);
            assert_eq!(
                changes_addresses(&change, &[&old], &members),
                expected,
                "{change:?}"
            );
        }
        let successor = [(2, Some(row(2, "rome", &[53])))].into();
        assert!(!changes_addresses(&old.removal(), &[&old], &successor));
    }

    #[test]
    fn a_vacant_row_waits_for_a_resolver_of_its_own_site() {
        let resolver = |node, site| Machine {
            checks_resolver: true,
            ..row(node, site, &[])
        };
        let gone = resolver(1, "rome");
        let far = resolver(2, "oslo");
        for new in [row(3, "rome", &[]), resolver(3, "rome")] {
            let members = [(2, Some(far.clone())), (3, Some(new.clone()))].into();
            let changes = due(&[&gone, &far, &new], &members, &[]);
            assert_eq!(changes.contains(&gone.removal()), new.checks_resolver);
        }
    }

    #[test]
    fn the_oldest_vacant_rows_go_beyond_the_limit() {
        let rows = Vec::from_iter((1..=17).map(|node| row(node, "rome", &[])));
        let rows = Vec::from_iter(&rows);
        assert_eq!(due(&rows, &[].into(), &[]), [rows[0].removal()]);
        assert_eq!(due(&rows[1..], &[].into(), &[]), []);
    }
}

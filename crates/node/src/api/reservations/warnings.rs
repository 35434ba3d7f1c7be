//! The warnings about the reservations that a change makes or ends, and about the leases that it renames.

use super::{AtServer, NO_DEVICE, Servers, rival};
use hosts::{
    Address, Consequences, Data, Difference, FollowedFrom, Host, Hostname, Projection, WarningCode,
    counted,
};
use leases::{Grant, Names, Outcome, Row, Source, Unused, quoted, until};
use monitoring::dhcp_servers::DhcpServer;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

/// Adds the warnings about `changed`, as far as `after` still has its results.
pub(in crate::api) fn warn(
    found: &mut Consequences,
    after: &Projection,
    changed: &[Difference],
    leases: &Names,
    reports: &dyn Fn() -> Vec<DhcpServer>,
) {
    for Difference { before, after: new } in changed {
        let address = |it: &Arc<Host>| it.address().filter(|_| it.enabled);
        let (old, now) = (
            before.as_ref(),
            new.as_ref().and_then(|it| after.host(it.id)),
        );
        if let Some(old) = old.filter(|it| address(it).is_some()) {
            warn_of_names(found, old, after, leases);
        }
        if let Some(host) = now.filter(|it| it.enabled && address(it) != old.and_then(address)) {
            warn_of_renaming(found, host, after, leases);
        }
    }
    let has_mac = |it: &Difference| it.before.iter().chain(&it.after).any(|it| it.mac.is_some());
    if !changed.iter().any(has_mac) {
        return;
    }
    let reports = reports();
    let servers = Servers::new(&reports, leases);
    warn_of_old_files(found, changed, &servers);
    // The machine of a node needs its address before the cluster runs, so the server's own entry for it must stay.
    let is_of_node = |host: &Host| {
        host.address()
            .is_some_and(|it| reports.iter().any(|server| server.is_node_at(it.ip())))
    };
    let (mut unserved, mut repeated) = (Vec::new(), Vec::new());
    let arrived = arrived_names(changed);
    let mut outdated = BTreeMap::new();
    for Difference { before, after: new } in changed.iter().filter(|it| has_mac(it)) {
        if let Some(old) = before.as_ref().filter(|it| it.reservation().is_some()) {
            let now = after.host(old.id).and_then(|host| host.reservation());
            if is_of_node(old) {
                if now != old.reservation() {
                    warn_of_node(found, old, &servers.outcomes(old), &reports);
                }
            } else if now.map(|(mac, _)| mac) != old.mac {
                let mut all = servers.outcomes(old);
                all.retain(|at| !disables_entry(at, old));
                warn_of_end(found, old, &all);
            }
        }
        let Some(host) = new.as_ref().filter(|it| it.reservation().is_some()) else {
            continue;
        };
        let same =
            |it: &Arc<Host>| it.reservation() == host.reservation() && it.site() == host.site();
        if before.as_ref().is_some_and(same) || !after.host(host.id).is_some_and(same) {
            continue;
        }
        let all = servers.outcomes(host);
        warn_of_address(
            found,
            before.as_deref(),
            host,
            &all,
            &reports,
            leases,
            after,
        );
        warn_of_servers(found, before.as_deref(), host, &all);
        let mut connected = all.iter().filter(|it| it.report.may_get_reservations());
        if let Some(lag) = connected.find_map(|it| it.lag(host)) {
            found.add(
                WarningCode::ReservationLags,
                host,
                format!("{}: {}", lag.fact(), lag.remedy()),
            );
        }
        if let Some(old) = before {
            warn_of_left_names(found, old, host, after, &arrived);
        }
        for at in all.iter().filter(|it| it.report.needs_restart()) {
            outdated.entry(&at.report.name).or_insert(host);
        }
        let is_needless = |at: &&AtServer<'_>| {
            matches!(at.outcome, Outcome::Own(_))
                && !is_of_node(host)
                && !at.server.settings.is_beside_odhcpd()
        };
        repeated.extend(all.iter().find(is_needless).map(|it| (host, it.report)));
        let lacking = all
            .iter()
            .find(|it| it.report.is_unconnected() && it.outcome == Outcome::Written);
        match all.iter().any(|it| it.report.may_get_reservations()) {
            true => unserved.extend(lacking.map(|it| (host, Some(it.report)))),
            false => unserved.push((host, None)),
        }
    }
    for (server, host) in outdated {
        let message = format!(
            "dnsmasq on {server} has not read its changed settings, and may give {} another address: restart it; a reload \
             is not enough",
            host.hostname
        );
        found.add(WarningCode::DhcpNotRestarted, host, message);
    }
    let and_more = |host: &Host, count: usize| match count - 1 {
        0 => host.hostname.to_string(),
        more => format!("{} and of {}", host.hostname, counted(more, "more host")),
    };
    if let Some((host, server)) = unserved.first() {
        let hosts = and_more(host, unserved.len());
        let message = match server {
            Some(it) => format!(
                "the DHCP server of {} does not get the reservation of {hosts}: {}",
                it.name,
                it.connection()
            ),
            None => format!(
                "no DHCP server gets the reservation of {hosts}: run `router-hosts dns connect --apply` where dnsmasq or \
                 Pi-hole serves DHCP, or `router-hosts router add` for such a router; other servers need it in their own settings"
            ),
        };
        found.add(WarningCode::NoDhcpServer, host, message);
    }
    if let Some((host, server)) = repeated.first() {
        let message = format!(
            "{} has the reservation of {} in its own settings, too, which would defeat a later change: delete it there and \
             restart dnsmasq, unless it has further MACs, tags or a lease time that you need",
            server.name,
            and_more(host, repeated.len())
        );
        found.add(WarningCode::OwnEntry, host, message);
    }
}

/// One of several servers keeps its old reservations. Each such server gets one warning.
fn warn_of_old_files(found: &mut Consequences, changed: &[Difference], servers: &Servers<'_>) {
    if !servers.0.iter().any(|(report, _)| report.misses_changes()) {
        return;
    }
    let mut behind = BTreeMap::new();
    for Difference { before, after } in changed {
        if let (Some(old), Some(new)) = (before, after)
            && old.reservation() == new.reservation()
            && old.site() == new.site()
        {
            continue;
        }
        for host in before.iter().chain(after) {
            let mut all = servers.outcomes(host);
            all.retain(|at| {
                at.report.may_get_reservations() && at.outcome != Outcome::OtherNetwork
            });
            if all.len() < 2 || !all.iter().any(|at| at.server.settings.serves()) {
                continue;
            }
            for at in all.iter().filter(|at| at.report.misses_changes()) {
                behind.entry(&at.report.name).or_insert(host);
            }
        }
    }
    for (server, host) in behind {
        let message = format!(
            "{server} cannot update the reservation of {} now. If it still serves DHCP, two devices can get one address: stop \
             its DHCP server, or solve its problem in `router-hosts status`",
            host.hostname
        );
        found.add(WarningCode::NoDhcpServer, host, message);
    }
}

/// The address is that of another device or of a machine of the cluster.
fn warn_of_address(
    found: &mut Consequences,
    old: Option<&Host>,
    host: &Arc<Host>,
    all: &[AtServer<'_>],
    machines: &[DhcpServer],
    leases: &Names,
    after: &Projection,
) {
    let (Some((mac, address)), name) = (host.reservation(), &host.hostname) else {
        return;
    };
    if let Some((grant, server)) = rival(all) {
        let (taken, remedy) = (grant.taken_from(name, true), server.remedy(grant));
        let message =
            format!("{taken}, so {name} does not get it while that lease lasts: {remedy}");
        found.add(WarningCode::AddressLeased, host, message);
    }
    let has_it = |it: &&DhcpServer| it.is_for(host) && it.addresses.contains(&IpAddr::V4(address));
    let owner = machines.iter().find(has_it);
    if owner.is_some() && after.machines().iter().any(|it| it.has(address)) {
        let message = format!(
            "{address} is the virtual IP at which devices ask for names: if {mac} gets it, their lookups fail; choose a \
             free address for {name}"
        );
        found.add(WarningCode::AddressOfMachine, host, message);
    } else if let Some(DhcpServer { name: machine, .. }) = owner
        && !leases.grants_of(address).iter().any(|it| it.mac == mac)
        && !follows_machine(old, host, machine)
    {
        let message = format!(
            "{address} is an address of {machine}: unless {mac} is the MAC of that machine, another device gets it and cuts \
             {machine} off; in that case, choose a free address for {name}"
        );
        found.add(WarningCode::AddressOfMachine, host, message);
    }
}

/// Whether the host of `machine` itself gets the machine's new address, as `config set address` advises.
fn follows_machine(old: Option<&Host>, host: &Host, machine: &str) -> bool {
    old.is_some_and(|old| old.mac == host.mac)
        && host.hostname.as_str().split('.').next() == Some(machine)
}

/// The addresses that the change has given to names.
fn arrived_names(changed: &[Difference]) -> BTreeSet<(&Data, &Hostname)> {
    let mut arrived = BTreeSet::new();
    for new in changed.iter().filter_map(|change| change.after.as_ref()) {
        arrived.extend(new.names().map(|name| (&new.data, name)));
    }
    for old in changed.iter().filter_map(|change| change.before.as_ref()) {
        if old.enabled {
            for name in old.names() {
                arrived.remove(&(&old.data, name));
            }
        }
    }
    arrived
}

/// The device moves, and its other names stay at the old address. A name that has `arrived` there is of another device.
fn warn_of_left_names(
    found: &mut Consequences,
    old: &Host,
    host: &Arc<Host>,
    after: &Projection,
    arrived: &BTreeSet<(&Data, &Hostname)>,
) {
    let (Some(from), Some(to)) = (old.address(), host.address()) else {
        return;
    };
    if from == to || old.mac != host.mac {
        return;
    }
    let mut names = after.enabled_names_at(from);
    if let Some(left) = names.find(|name| !arrived.contains(&(&old.data, *name))) {
        let message = format!(
            "{left} stays at {from}, which the device leaves: if that is a name of the same device, run `router-hosts host update \
             {left} --ip {to}`"
        );
        found.add(WarningCode::NameStays, host, message);
    }
}

/// Whether the server itself disables its entry for `old`, which the change has moved to the cluster (ADR 86).
fn disables_entry(at: &AtServer<'_>, old: &Host) -> bool {
    match old.followed_from() {
        Some(FollowedFrom::Node(name) | FollowedFrom::Router(name)) => {
            old.is_movable() && name == at.report.name
        }
        None => false,
    }
}

/// Servers that will not give the address.
fn warn_of_servers(
    found: &mut Consequences,
    old: Option<&Host>,
    host: &Arc<Host>,
    all: &[AtServer<'_>],
) {
    let (Some((_, address)), name) = (host.reservation(), &host.hostname) else {
        return;
    };
    for at in all {
        if let Outcome::Overridden(entry) = at.outcome
            && !old.is_some_and(|old| disables_entry(at, old))
        {
            let action = if at.server.settings.is_beside_odhcpd() {
                "change"
            } else {
                "delete or change"
            };
            let message = format!(
                "{} does not give {address} to {name}, because its own entry {} wins: {action} that entry, and \
                 restart dnsmasq",
                at.report.name,
                quoted(entry)
            );
            found.add(WarningCode::OwnEntry, host, message);
        }
    }
    let why = if all.iter().any(|it| it.outcome == Outcome::NoDevice) {
        NO_DEVICE
    } else if !all.is_empty() && all.iter().all(|it| it.outcome == Outcome::OtherNetwork) {
        "it is outside the networks of their `dhcp-range`"
    } else {
        return;
    };
    let message =
        format!("the DHCP servers do not give {address} to {name}: {why}; correct the address");
    found.add(WarningCode::AddressNotServed, host, message);
}

/// The reservation of a node's machine has ended, and no server has an entry of its own in its place.
fn warn_of_node(
    found: &mut Consequences,
    old: &Arc<Host>,
    all: &[AtServer<'_>],
    machines: &[DhcpServer],
) {
    let Some((_, address)) = old.reservation() else {
        return;
    };
    if all.iter().any(|at| matches!(at.outcome, Outcome::Own(_))) {
        return;
    }
    if let Some(DhcpServer { name, .. }) = machines
        .iter()
        .find(|machine| machine.is_node_at(address.into()))
    {
        let message = format!(
            "this ends the reservation of {address} for the node {name}, whose machine can now get another address and lose \
             its cluster: reserve {address} in the DHCP server's own settings, or set it on the machine"
        );
        found.add(WarningCode::NodeReservationEnds, old, message);
    }
}

/// Servers that keep a reservation which has ended.
fn warn_of_end(found: &mut Consequences, old: &Arc<Host>, all: &[AtServer<'_>]) {
    for at in all {
        if let Some(entry) = old
            .reservation()
            .and_then(|(mac, ip)| at.server.settings.same_entry(mac, ip))
        {
            let message = format!(
                "{} keeps the earlier reservation of {} through its own entry {}: delete that entry, and restart dnsmasq",
                at.report.name,
                old.hostname,
                quoted(entry)
            );
            found.add(WarningCode::OwnEntry, old, message);
        }
    }
}

/// dnsmasq names a lease after the host with its address, and that name outlasts the host.
fn warn_of_names(found: &mut Consequences, old: &Arc<Host>, after: &Projection, leases: &Names) {
    let (name, rows) = (&old.hostname, leases.rows());
    let rows = rows.iter().skip(rows.partition_point(|it| it.name < *name));
    let is_renamed = |row: &Row| {
        let mut names = after.enabled_names_at(Address::new(row.address.into()));
        names.any(|it| takes_name(row, it))
    };
    let mut rows = rows
        .take_while(|it| it.name == *name)
        .filter(|it| !is_renamed(it));
    let row = rows.find(|it| {
        matches!(
            it.unused,
            None | Some(Unused::Kept { .. } | Unused::Record { .. })
        )
    });
    if let Some(row) = row.filter(|_| !after.named(name).iter().any(|it| it.enabled)) {
        let message = format!(
            "{name} still resolves, to {}: {} has a lease with this name, {}",
            row.address,
            row.node,
            until(row.ends)
        );
        found.add(WarningCode::LeaseKeepsName, old, message);
    }
}

/// The device that has leased the address of `host` loses its own name.
fn warn_of_renaming(
    found: &mut Consequences,
    host: &Arc<Host>,
    after: &Projection,
    leases: &Names,
) {
    let (Some(IpAddr::V4(address)), name) = (host.address().map(Address::ip), &host.hostname)
    else {
        return;
    };
    let is_other = |it: &Grant| host.reservation().is_none_or(|(mac, _)| mac != it.mac);
    if !leases.grants_of(address).iter().any(is_other) {
        return;
    }
    let mut rows = leases
        .rows()
        .iter()
        .filter(|it| it.address == address && it.is_used());
    if let Some(Row {
        name: lost, node, ..
    }) = rows.find(|it| takes_name(it, name))
        && lost.as_str().split('.').next() != Some(name.as_str())
        && !after.named(lost).iter().any(|it| it.enabled)
    {
        let message = format!(
            "{lost} can stop resolving: {node} has leased {address} to it, and dnsmasq renames that lease after {name}; \
             choose a free address, or keep the name with `router-hosts host add {lost} {address}`"
        );
        found.add(WarningCode::LeaseRenamed, host, message);
    }
}

/// Whether dnsmasq names the lease after a host with its address and this name.
fn takes_name(row: &Row, name: &Hostname) -> bool {
    let [of_host, of_lease] =
        [name, &row.name].map(|it| it.as_str().split_once('.').map(|it| it.1));
    matches!(row.source, Source::Dnsmasq | Source::PiHole)
        && !row.remembered
        && !name.as_str().starts_with('*')
        && (of_host.is_none() || of_host == of_lease)
}

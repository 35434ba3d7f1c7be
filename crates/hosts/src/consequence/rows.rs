//! The consequences of the names and addresses that rows have got.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use super::{Consequences, Enabled, Step, WarningCode};
use crate::host::Host;
use crate::projection::Projection;
use crate::projection::line_order::{first_line, has_reverse_name, place};
use crate::record::{Record, RecordName};
use crate::value::{Address, Hostname};

pub(super) fn find(step: Step<'_>, found: &mut Consequences) {
    let (mut doubled, mut addresses) = (BTreeSet::new(), BTreeSet::new());
    for [old, new] in step.rows() {
        let Some(row) = new else { continue };
        let is_new = |name: &&Hostname| old.is_none_or(|old| old.names().all(|it| it != *name));
        let has_arrived = old.is_none_or(|old| old.data != row.data);
        for name in row.names().filter(|name| has_arrived || is_new(name)) {
            // Once for each name, which may have thousands of addresses.
            let key = (name, row.data.is_wildcard(), row.data.kind());
            if !doubled.contains(&key) && second_address(step, row, name, found).is_some() {
                doubled.insert(key);
            }
        }
        for name in row.names().filter(is_new) {
            if unusable_name(row, name, found) {
                break;
            }
        }
        if let Some(mac) = row
            .mac
            .filter(|it| it.is_random() && old.is_none_or(|old| old.mac != row.mac))
        {
            let message = format_args!(
                "{mac} may be a random address, which {} can change: if the device has the setting \"private address\" \
                 for this network, make it fixed or turn it off",
                row.hostname
            );
            found.add(WarningCode::RandomMac, row, message);
        }
        if let Some(ip) = ip(row).filter(|_| has_arrived) {
            unusable_address(row, ip, found);
            if !is_last_line(step.after, old, row) && addresses.insert(&row.data) {
                reverse_name(step, row, found);
            }
        }
    }
}

/// Resolvers answer with all addresses of a name, which is a mistake if a device has moved. Among the hosts of a name
/// with a policy, the nodes select.
fn second_address(
    step: Step<'_>,
    row: &Arc<Host>,
    hostname: &Hostname,
    found: &mut Consequences,
) -> Option<()> {
    let new = ip(row).filter(|_| row.is_record() || !step.after.has_policy(hostname))?;
    let name = RecordName {
        hostname: hostname.clone(),
        wildcard: row.data.is_wildcard(),
    };
    let others = step.after.rows_at(&name);
    let others = others.filter(|it| it.enabled && it.policy.is_none());
    let others = others.filter_map(|it| ip(it));
    let mut others = others.filter(|it| *it != new && it.is_ipv4() == new.is_ipv4());
    let other = others.next()?;
    // Another row of the change may have had this name and address.
    let had = |hosts: &Projection| Some(hosts.host(hosts.owner_of(&row.data, hostname)?)?.enabled);
    if step.changed.len() > 1 && had(step.before) == Some(true) {
        return None;
    }
    let family = if new.is_ipv4() { "IPv4" } else { "IPv6" };
    let (total, more) = match others.count() {
        0 => (2, String::new()),
        more => (2 + more, format!(", and {more} more")),
    };
    let message =
        format_args!("{name} has {total} {family} addresses now: {new} and {other}{more}");
    found.add(WarningCode::SecondAddress, row, message);
    Some(())
}

/// Returns whether it has found something.
fn unusable_name(row: &Arc<Host>, name: &Hostname, found: &mut Consequences) -> bool {
    let (text, is_wildcard) = (name.as_str(), row.data.is_wildcard());
    let star = if is_wildcard { "*." } else { "" };
    // RFC 6762, section 3.
    if text.ends_with(".local") || (is_wildcard && text == "local") {
        let message = format_args!(
            "many devices do not ask the resolver for {star}{name}: .local is reserved for multicast DNS; use a \
             domain such as .home.arpa or .lan"
        );
        found.add(WarningCode::MulticastName, row, message);
    } else if is_wildcard && row.data.kind().gives_address() && SEARCH_DOMAINS.contains(&text) {
        let message = format_args!(
            "devices with the search domain {name} get the address of *.{name} for wpad.{name}, for mistyped names, \
             and in containers even for public names: use a wildcard such as *.apps.{name}"
        );
        found.add(WarningCode::CoversSearchDomain, row, message);
    } else {
        return false;
    }
    true
}

fn unusable_address(row: &Arc<Host>, ip: IpAddr, found: &mut Consequences) {
    let link_local = (WarningCode::LinkLocal, "is link-local");
    let (reason, fault) = match ip {
        IpAddr::V4(ip) if ip.is_link_local() => link_local,
        IpAddr::V6(ip) if ip.is_unicast_link_local() => link_local,
        // `::` and `::1` are addresses of block lists.
        IpAddr::V6(ip) if (2..1 << 64).contains(&ip.to_bits()) => {
            (WarningCode::NoPrefix, "is a suffix without a prefix")
        }
        _ => return,
    };
    let message = format_args!(
        "{ip} {fault}, so most devices cannot reach {} there: use an address of your network",
        row.name()
    );
    found.add(reason, row, message);
}

/// Whether the change has created `row` behind all lines of its address. A restored row is older than its last change.
fn is_last_line(hosts: &Projection, old: Enabled<'_>, row: &Host) -> bool {
    old.is_none() && row.created == row.updated && place(hosts, row).0.is_some()
}

/// Reports the first line of the address of `row` if it has displaced a host that is still there.
fn reverse_name(step: Step<'_>, row: &Host, found: &mut Consequences) -> Option<()> {
    let address = row.address().filter(|it| has_reverse_name(*it))?;
    let first = first_line(step.after, address)?;
    let former = step.after.host(first_line(step.before, address)?.id)?;
    if former.enabled && former.data == first.data && former.id != first.id {
        let (name, other) = (&first.hostname, &former.hostname);
        let message = format_args!(
            "the reverse name of {address} is {name} now, and no longer {other}: the oldest host of an address gives \
             it. To keep {other}, make {name} an alias of that host"
        );
        found.add(WarningCode::ReverseName, first, message);
    }
    Some(())
}

/// The address of a host or of a wildcard.
fn ip(row: &Host) -> Option<IpAddr> {
    let of_host = row.address().map(Address::ip);
    of_host.or_else(|| row.record().and_then(Record::ip))
}

/// Local domains that routers give to devices as their search domain.
const SEARCH_DOMAINS: [&str; 9] = [
    "lan",
    "home",
    "home.arpa",
    "internal",
    "localdomain",
    "corp",
    "private",
    "intranet",
    "fritz.box",
];

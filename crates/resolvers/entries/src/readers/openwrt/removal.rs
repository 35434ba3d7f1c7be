//! The commands that delete imported entries from the configuration of OpenWrt.

use std::collections::{BTreeMap, BTreeSet};

use ::dnsmasq::fallback::AddressLine;
use hosts::shell::word;

use super::enables_odhcpd;
use super::uci::{self, Section};
use crate::readers::fates::Lines;
use crate::readers::records::Records;
use crate::readers::{Existing, Take, dnsmasq};

/// The options that tell a section from its neighbours.
const KEYS: [&str; 8] = [
    "name", "ip", "cname", "srv", "domain", "rrname", "target", "relay",
];

/// An edit that LuCI has saved identifies its section by the position.
const WAIT_FOR_LUCI: &str = "while grep -qs . /var/run/rpcd/*/dhcp; do echo 'Apply or revert the unsaved changes in LuCI'; sleep 5; done";

/// The commands for the sections whose lines are whole, and with `takes_addresses` for the values of `address`. Only the
/// lines of these sections remain in `lines`. Static leases that odhcpd reads stay: their hosts would end with them.
pub fn commands(text: &str, lines: &mut Lines, takes_addresses: bool) -> Vec<String> {
    let has_odhcpd = uci::sections(text)
        .flatten()
        .any(|section| enables_odhcpd(&section));
    let sections = uci::sections(text).filter_map(Result::ok);
    let mut sections = sections.filter(|section| !section.is_foreign).peekable();
    let (mut counts, mut commands, mut deleted) =
        (BTreeMap::<_, usize>::new(), Vec::new(), BTreeSet::new());
    while let Some(section) = sections.next() {
        let count = counts.entry(section.kind.clone()).or_default();
        let path = match section.name() {
            Some(name) => format!("dhcp.{name}"),
            None => format!("dhcp.@{}[{count}]", section.kind),
        };
        *count += 1;
        if section.kind == "dnsmasq" {
            let addresses = section
                .all("address")
                .filter(|value| takes_addresses && can_go(value));
            commands.extend(
                addresses.map(|value| {
                    format!("uci del_list {}", word(&format!("{path}.address={value}")))
                }),
            );
            continue;
        }
        if has_odhcpd && section.kind == "host" {
            continue;
        }
        // A statement that cannot be read has its own line.
        let end = sections
            .peek()
            .map_or(u32::MAX, |next| next.line.max(section.line));
        if lines.whole.contains(&section.line)
            && lines.partial.range(section.line..end).next().is_none()
        {
            commands.push(deletion(&section, &path));
            deleted.insert(section.line);
        }
    }
    // A deletion moves the sections after it.
    commands.reverse();
    if !deleted.is_empty() {
        commands.insert(0, WAIT_FOR_LUCI.to_owned());
    }
    lines.whole = deleted;
    if !commands.is_empty() {
        commands.push("uci commit dhcp && /etc/init.d/dnsmasq reload".to_owned());
    }
    commands
}

/// Deletes the section at `path` only if that is still this one.
fn deletion(section: &Section, path: &str) -> String {
    let values = KEYS.into_iter().filter(|key| section.get(key).is_some());
    let guards = values.take(2).map(|key| {
        let value = Vec::from_iter(section.all(key)).join(" ");
        format!(
            "[ \"$(uci -q get {})\" = {} ] && ",
            word(&format!("{path}.{key}")),
            word(&value)
        )
    });
    format!("{}uci delete {}", String::from_iter(guards), word(path))
}

/// Whether an import takes all of this value of `address`, and it is no fallback. The values of a section share one line.
fn can_go(value: &str) -> bool {
    let line = format!("address={value}");
    if AddressLine::parse(&line).is_some() {
        return false;
    }
    let records = dnsmasq::add(Records::default(), [(1, line.as_str())].into_iter());
    records
        .finish(Existing::default(), Take::All)
        .is_ok_and(|mut read| {
            read.take_records().is_ok_and(|records| !records.is_empty()) && read.left_out_total == 0
        })
}

//! Writes the names of a former cluster into /etc/config/dhcp of OpenWrt, where LuCI shows them.

use std::collections::BTreeSet;

use super::uci_sections::{entry, with_entry};
use crate::openwrt::uci;

/// The settings of dnsmasq and odhcpd on OpenWrt.
pub const UCI_FILE: &str = "/etc/config/dhcp";

/// Moves lines of a hosts file and directives of dnsmasq into the `text` of [`UCI_FILE`], and returns the new text. The
/// lines that `uci` cannot express stay in their lists. An entry that the text has is not repeated.
pub fn move_to_uci(text: &str, hosts: &mut Vec<String>, directives: &mut Vec<String>) -> String {
    let sections = || uci::sections(text).filter_map(Result::ok);
    let mut present: BTreeSet<_> = sections()
        .filter_map(|section| Some(entry(&section)?.1))
        .collect();
    let mut result = text.to_owned();
    if !sections().any(|section| section.kind == "dnsmasq") {
        return result;
    }

    let mut take = |line: &str| {
        let words = line
            .split_whitespace()
            .take_while(|word| !word.starts_with('#'));
        let line = Vec::from_iter(words).join(" ");
        if present.contains(&line) {
            return true;
        }
        if line.contains('\'') {
            return false;
        }
        if let Some(section) = section_of(&line) {
            result += &section;
        } else if let Ok(longer) = with_entry(&result, &line) {
            result = longer;
        } else {
            return false;
        }
        present.insert(line);
        true
    };
    if hosts.len() <= HOSTS_MAX {
        hosts.retain(|line| !take(line));
    }
    // A switch has no value, and would pass for a line of a hosts file.
    directives.retain(|line| !(line.contains('=') && take(line)));
    result
}

/// The section for a static lease or a record, after an empty line.
fn section_of(directive: &str) -> Option<String> {
    let (name, value) = directive.split_once('=')?;
    let (kind, keys): (_, &[&str]) = match name {
        "dhcp-host" => ("host", &["mac", "ip"]),
        "cname" => ("cname", &["cname", "target"]),
        "mx-host" => ("mxhost", &["domain", "relay", "pref"]),
        "srv-host" => ("srvhost", &["srv", "target", "port", "class", "weight"]),
        _ => return None,
    };
    let values = Vec::from_iter(value.split(','));
    if values.len() != keys.len() {
        return None;
    }
    let mut section = format!("\nconfig {kind}\n");
    for (key, value) in keys.iter().zip(values) {
        section += &format!("\toption {key} '{value}'\n");
    }
    Some(section)
}

/// More hosts get no sections: a shell script reads each section at each start of dnsmasq.
const HOSTS_MAX: usize = 1000;

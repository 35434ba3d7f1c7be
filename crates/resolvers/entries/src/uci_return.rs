//! Writes the names of a former cluster into /etc/config/dhcp of OpenWrt, where LuCI shows them, and deletes them again.

use std::collections::BTreeSet;

use super::uci_leases::{device_names, take_names};
use super::uci_sections::{address, entry, sections, text_of, with_entry};
use crate::readers::openwrt::uci::{self, Section};

/// The settings of dnsmasq and odhcpd on OpenWrt.
pub const UCI_FILE: &str = "/etc/config/dhcp";

/// Moves directives of dnsmasq into the `text` of [`UCI_FILE`], and the names of static leases out of `hosts` into these.
/// Returns the new text. The lines that `uci` cannot express stay in their lists. An entry that the text has is not repeated.
pub fn move_directives_to_uci(
    text: &str,
    hosts: &mut Vec<String>,
    directives: &mut Vec<String>,
) -> String {
    let Some(server) = server_of(text) else {
        return text.to_owned();
    };
    let device_names = device_names(&server, hosts);
    let with_name = |directive: &str| {
        let (mac, address) = directive.strip_prefix("dhcp-host=")?.split_once(',')?;
        let name = device_names.get(address)?;
        Some(format!("dhcp-host={mac},{name},{address}"))
    };

    let mut file = GrowingFile::of(text);
    // A switch has no value, and would pass for a line of a hosts file.
    directives.retain(|line| {
        let is_moved = file.present.contains(line)
            || (line.contains('=') && file.add(with_name(line).as_ref().unwrap_or(line)));
        !is_moved
    });
    take_names(&file.text, &server, hosts)
}

/// As [`move_directives_to_uci`], for lines of a hosts file with one name each. LuCI accepts no row with more.
pub fn move_hosts_to_uci(text: &str, hosts: &mut Vec<String>) -> String {
    let mut file = GrowingFile::of(text);
    if server_of(text).is_some() && hosts.len() <= HOSTS_MAX {
        hosts.retain(|line| !file.add(line));
    }
    file.text
}

/// Identifies each section and each `address` rule in the `text` of [`UCI_FILE`], whatever its layout is.
pub fn uci_entries(text: &str) -> BTreeSet<String> {
    let sections = uci::sections(text).flatten();
    let mut entries = BTreeSet::from_iter(sections.filter_map(|section| identity(&section)));
    entries.extend(text.lines().filter_map(address));
    entries
}

/// The `text` of [`UCI_FILE`] without these [`uci_entries`].
pub fn without_uci_entries(text: &str, entries: &BTreeSet<String>) -> String {
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    let mut deleted = BTreeSet::new();
    for (section, span) in sections(text) {
        let is_alone = uci::sections(&text_of(&lines, &span)).count() == 1;
        if is_alone && identity(&section).is_some_and(|entry| entries.contains(&entry)) {
            deleted.extend(span);
        }
    }

    let mut rest = String::new();
    for (number, line) in (1..).zip(lines) {
        let is_rule = address(line).is_some_and(|rule| entries.contains(&rule));
        if !is_rule && !deleted.contains(&number) {
            rest.push_str(line);
        }
    }
    // Each added section has had an empty line before it.
    if rest != text {
        rest = format!("{}\n", rest.trim_end());
    }
    rest
}

/// `None` for a section without names. A lease of the user stays the same when it gets `option dns`.
fn identity(section: &Section) -> Option<String> {
    entry(section)?;
    let keys = BTreeSet::from_iter(section.keys().filter(|key| *key != "dns"));
    let mut identity = section.kind.clone();
    for key in keys {
        identity += &format!(" {key}={}", Vec::from_iter(section.all(key)).join(","));
    }
    Some(identity)
}

fn server_of(text: &str) -> Option<Section> {
    let mut sections = uci::sections(text).flatten();
    sections.find(|section| section.kind == "dnsmasq")
}

/// The text of [`UCI_FILE`], and the lines that OpenWrt generates from its sections.
struct GrowingFile {
    text: String,
    present: BTreeSet<String>,
}

impl GrowingFile {
    fn of(text: &str) -> Self {
        let sections = uci::sections(text).flatten();
        Self {
            text: text.to_owned(),
            present: sections
                .filter_map(|section| Some(entry(&section)?.1))
                .collect(),
        }
    }

    /// Returns whether the text has the entry afterwards.
    fn add(&mut self, line: &str) -> bool {
        if self.present.contains(line) {
            return true;
        }
        if line.contains('\'') {
            return false;
        }
        if let Some(section) = section_of(line) {
            self.text += &section;
        } else if let Ok(longer) = with_entry(&self.text, line) {
            self.text = longer;
        } else {
            return false;
        }
        self.present.insert(line.to_owned());
        true
    }
}

/// The section for a static lease or a record, after an empty line.
fn section_of(directive: &str) -> Option<String> {
    let (name, value) = directive.split_once('=')?;
    let values = Vec::from_iter(value.split(','));
    let (kind, keys): (_, &[&str]) = match name {
        "dhcp-host" if values.len() == 3 => ("host", &["mac", "name", "ip"]),
        "dhcp-host" => ("host", &["mac", "ip"]),
        "cname" => ("cname", &["cname", "target"]),
        "mx-host" => ("mxhost", &["domain", "relay", "pref"]),
        "srv-host" => ("srvhost", &["srv", "target", "port", "class", "weight"]),
        _ => return None,
    };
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

//! Puts the kept name of a device into its static lease in /etc/config/dhcp of OpenWrt.
//!
//! A `domain` section beside the lease would keep the old address when the user edits the lease. With `option dns`, the
//! lease gives its full name an answer while the device is offline, too.

use std::collections::{BTreeMap, BTreeSet};

use super::commenting::is_statement;
use super::uci_sections::{sections, text_of};
use crate::readers::openwrt::uci::{self, Section};
use crate::readers::records::completed;

/// The names that new static leases can have, by address: the first name in `hosts`, if it is in the domain of `server`.
pub(super) fn device_names(server: &Section, hosts: &[String]) -> BTreeMap<String, String> {
    let mut first_names = BTreeMap::new();
    for line in hosts {
        if let [address, name, ..] = words(line)[..] {
            first_names.entry(address).or_insert(name);
        }
    }

    let mut names = BTreeMap::new();
    for (address, name) in first_names {
        let label = name.split('.').next().unwrap_or_default();
        // dnsmasq would take these for a lease time, or deny the lease.
        let is_keyword =
            label.starts_with(char::is_numeric) || ["ignore", "infinite"].contains(&label);
        if !is_keyword && name.eq_ignore_ascii_case(&completed(label, server.get("domain"))) {
            names.insert(address.to_owned(), label.to_owned());
        }
    }
    names
}

/// Takes the names of the static leases of `server` out of `hosts`. Returns the `text` with `option dns` in those leases.
pub(super) fn take_names(text: &str, server: &Section, hosts: &mut Vec<String>) -> String {
    let sections = sections(text);
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    let servers = sections
        .iter()
        .filter(|(section, _)| section.kind == "dnsmasq");
    let has_one_server = servers.count() == 1;
    let full_name = |name: &str| completed(name, server.get("domain")).to_ascii_lowercase();

    let mut leases = BTreeMap::new();
    for (section, span) in &sections {
        let instance = section.get("instance");
        let is_read = has_one_server || instance.is_none() || instance == server.name();
        if section.kind == "host"
            && section.is("enable", true)
            && is_read
            && let (Some(address), Some(name)) = (section.get("ip"), section.get("name"))
            // OpenWrt appends the domain even to a name with a dot.
            && !name.contains('.')
            && uci::sections(&text_of(&lines, span)).count() == 1
        {
            leases.insert((address.to_owned(), full_name(name)), (section, span));
        }
    }

    // The numbers of the lines that the option follows.
    let mut last_lines = BTreeSet::new();
    let has_statement = |number: &u32| is_statement(&text_of(&lines, &(*number..=*number)));
    hosts.retain_mut(|line| {
        let mut rest = words(line);
        let address = rest.first().copied().unwrap_or_default();
        rest.retain(|name| {
            let Some(&(lease, span)) = leases.get(&(address.to_owned(), full_name(name))) else {
                return true;
            };
            if !lease.is("dns", false) {
                last_lines.extend(span.clone().rfind(has_statement));
            }
            false
        });
        let has_names = rest.len() > 1;
        if rest != words(line) {
            *line = rest.join(" ");
        }
        has_names
    });

    let mut result = String::new();
    for (number, line) in (1..).zip(&lines) {
        if last_lines.contains(&number) {
            result.extend([line.trim_end(), "\n\toption dns '1'\n"]);
        } else {
            result.push_str(line);
        }
    }
    result
}

/// The words of a line, without its comment.
fn words(line: &str) -> Vec<&str> {
    let words = line.split_whitespace();
    words.take_while(|word| !word.starts_with('#')).collect()
}

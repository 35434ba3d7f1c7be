//! The notes after the import of a plain hosts file, which a resolver may still read.

use hosts::Hostname;
use hosts_formats::block;
use std::net::IpAddr;
use std::path::Path;

const WHY_DELETE: &str = "after a change, a resolver would answer with the old address, too";

const NO_NAMES: &str = "note: the file has no names. A dnsmasq may have its names in /etc/hosts, or in the files in \
    /etc/dnsmasq.d: `router-hosts dns follow` finds them all";

/// What to do with the imported lines. `None` unless `path` is that of a resolver's file, with hosts outside the block
/// of the node. Any other file may be the user's source of names.
pub(super) fn note_on_old_lines(
    path: &Path,
    file: &[u8],
    obstacle: Option<&str>,
) -> Option<String> {
    let name = if path.ends_with("etc/hosts") {
        "/etc/hosts"
    } else if path.ends_with("custom.list") {
        "the local DNS records of Pi-hole"
    } else {
        return None;
    };
    let advice = match obstacle {
        Some(obstacle) => {
            format!("note: delete nothing from {name} yet: {obstacle}, and import the file again")
        }
        None => {
            format!("note: delete the imported lines from {name} on each machine: {WHY_DELETE}")
        }
    };
    // The node reports markers that form no block.
    let Ok(Some(found)) = block::find(file) else {
        return Some(advice);
    };
    let has_hosts = |part| {
        names_of_devices(&String::from_utf8_lossy(part))
            .next()
            .is_some()
    };
    let keep = format!("Keep the lines from `{}` to `{}`", block::BEGIN, block::END);
    (has_hosts(found.before) || has_hosts(found.after)).then(|| format!("{advice}. {keep}"))
}

/// The note for a file without names, or with names that lack a domain. `rows` is the number of its imported rows.
pub(super) fn note_on_names(file: &[u8], rows: i32) -> Option<String> {
    if rows == 0 {
        return Some(NO_NAMES.to_owned());
    }
    let text = String::from_utf8_lossy(file);
    let lacks_domain = |names: &&str| !names.contains('.');
    let short = names_of_devices(&text).find(lacks_domain);
    // An invalid name was skipped, and must not reach a printed command.
    let short = short.and_then(|names| Hostname::parse(names.split_whitespace().next()?).ok());
    short.map(|name| {
        format!(
            "note: names such as {name} have no domain. If the old resolver appends one, as dnsmasq does with \
             `expand-hosts`, the nodes lack the full names. Add each as in \
             `router-hosts host update {name} --hostname {name}.DOMAIN --add-alias {name}`"
        )
    })
}

/// The names of each line whose address can be that of a device.
fn names_of_devices(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter_map(|line| {
        let entry = line.split('#').next()?.trim();
        let (address, names) = entry.split_once(char::is_whitespace)?;
        let address: IpAddr = address.parse().ok()?;
        let is_of_machine = address.is_loopback() || names.trim_start().starts_with("ip6-");
        (!is_of_machine).then_some(names)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_gets_a_note_if_it_is_empty_or_has_a_name_without_a_domain() {
        let system = "127.0.1.1 gate\nff02::1 ip6-allnodes\n10.0.0.5 nas nas.lan\n";
        assert_eq!(note_on_names(b"# port=53\n", 0).unwrap(), NO_NAMES);
        assert_eq!(note_on_names(system.as_bytes(), 1), None);
        let note = note_on_names(format!("{system}10.0.0.7 tv # v1.2\n").as_bytes(), 2).unwrap();
        let command = "host update tv --hostname tv.DOMAIN --add-alias tv";
        assert!(note.contains(command), "{note}");
        assert_eq!(note_on_names(b"10.0.0.8 a;b\n", 1), None);
    }
}

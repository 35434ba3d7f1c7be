//! The notes after the import of a plain hosts file, which a resolver may still read.

use hosts::Hostname;
use hosts_formats::block;
use std::net::IpAddr;

const WHY_DELETE: &str = "after a change, a resolver would answer with the old address, too";

const NO_NAMES: &str = "note: the file has no names. A dnsmasq may have its names in /etc/hosts, or in the files in \
    /etc/dnsmasq.d: import each of those files";

/// The note for the /etc/hosts of this machine; `None` if only the block of the node has hosts.
pub(super) fn note_on_system_file(file: &[u8]) -> Option<String> {
    let advice =
        format!("note: delete the imported lines from /etc/hosts on each machine: {WHY_DELETE}");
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

/// The notes for another hosts file, such as that of a router. `rows` is the number of its imported rows.
pub(super) fn notes_on_other_file(file: &[u8], rows: i32) -> Vec<String> {
    if rows == 0 {
        return vec![NO_NAMES.to_owned()];
    }
    let text = String::from_utf8_lossy(file);
    let lacks_domain = |names: &&str| !names.contains('.');
    let short = names_of_devices(&text).find(lacks_domain);
    // An invalid name was skipped, and must not reach a printed command.
    let short = short.and_then(|names| Hostname::parse(names.split_whitespace().next()?).ok());
    let on_domain = short.map(|name| {
        format!(
            "note: names such as {name} have no domain. If the old resolver appends one, as dnsmasq does with \
             `expand-hosts`, the nodes lack the full names. Add each as in \
             `router-hosts host update {name} --hostname {name}.DOMAIN --add-alias {name}`"
        )
    });
    let on_old_lines = format!(
        "note: if a resolver reads this file, delete the imported lines there: {WHY_DELETE}"
    );
    on_domain.into_iter().chain([on_old_lines]).collect()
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
        assert_eq!(notes_on_other_file(b"# port=53\n", 0), [NO_NAMES]);
        assert_eq!(notes_on_other_file(system.as_bytes(), 1).len(), 1);
        let notes = notes_on_other_file(format!("{system}10.0.0.7 tv # v1.2\n").as_bytes(), 2);
        let command = "host update tv --hostname tv.DOMAIN --add-alias tv";
        assert!(notes[0].contains(command), "{notes:?}");
        assert_eq!(notes_on_other_file(b"10.0.0.8 a;b\n", 1).len(), 1);
    }
}

//! Finds the running `udhcpc` clients. Unlike other DHCP clients, they set addresses without a lifetime, which look static.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// The interfaces of this network namespace for which a visible `udhcpc` runs.
pub(crate) fn interfaces() -> BTreeSet<String> {
    let own_namespace = namespace(Path::new("/proc/self"));
    let mut interfaces = BTreeSet::new();
    // A process can end at any time, and not each entry is one.
    for process in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let path = process.path();
        if let Ok(command_line) = fs::read_to_string(path.join("cmdline"))
            && let Some(interface) = interface(&command_line)
            && namespace(&path) == own_namespace
        {
            interfaces.insert(interface.to_owned());
        }
    }
    interfaces
}

/// Identifies the network namespace of a process. Unlike `ns/net`, this needs no permission to trace the process.
fn namespace(process: &Path) -> Option<u64> {
    Some(fs::metadata(process.join("net/dev")).ok()?.ino())
}

/// The interface in the NUL-separated command line of `udhcpc`; `None` for another program.
fn interface(command_line: &str) -> Option<&str> {
    let mut words = command_line
        .split('\0')
        .skip_while(|word| Path::new(word).ends_with("busybox"));
    if !Path::new(words.next()?).ends_with("udhcpc") {
        return None;
    }
    while let Some(word) = words.next() {
        let Some(option) = word.strip_prefix('-') else {
            continue;
        };
        let short = option.trim_start_matches(SWITCHES).strip_prefix('i');
        match short.or_else(|| option.strip_prefix("-interface")) {
            Some("") => return words.next(),
            Some(name) => return Some(name.trim_start_matches('=')),
            None => {}
        }
    }
    Some(DEFAULT_INTERFACE)
}

/// The options without a value, which can precede `i` in one word.
const SWITCHES: [char; 10] = ['b', 'B', 'C', 'f', 'n', 'o', 'q', 'R', 'S', 'v'];

const DEFAULT_INTERFACE: &str = "eth0";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_the_option_names_the_interface() {
        for (command, expected) in [
            ("/sbin/udhcpc -p /run/pid -f -i br-lan -C", Some("br-lan")),
            ("/bin/busybox udhcpc -bieth1", Some("eth1")),
            ("udhcpc --interface=wlan0", Some("wlan0")),
            ("udhcpc -Fpi", Some("eth0")),
            ("udhcpc6 -i eth0", None),
            ("grep udhcpc", None),
        ] {
            assert_eq!(
                interface(&command.replace(' ', "\0")),
                expected,
                "{command}"
            );
        }
    }
}

//! The settings with which Unbound gets local data and zones from the node (unbound.conf(5)), as Debian installs it.

use crate::system::files;
use crate::system::{in_sbin, run};
use dns::Zone;
use reports::failure::{Failure, reasons};
use reports::router::setup::unbound_clauses;
use resolving::lan::interface_addresses;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) use publish::unbound::settings::{CONNECT_FILE as FILE, MAIN_FILE as CONFIG};

/// The directory in which the node writes the local data. AppArmor lets Unbound read below /etc/unbound.
pub(crate) const DIRECTORY: &str = "/etc/unbound/router-hosts";

/// Unbound does not start if the directory of a pattern is missing, unless that is a pattern, too.
pub(crate) const INCLUDE: &str = "include-toplevel: \"/etc/unbound/router-host[s]/*.conf\"";

/// The control socket that Debian enables.
pub(crate) const SOCKET: &str = "/run/unbound.ctl";

/// How the node can give commands to Unbound.
#[derive(Default)]
pub(crate) enum Control {
    Socket(PathBuf),
    #[default]
    Off,
    /// Unbound takes commands over TCP. It cannot serve a socket beside that, because one setting decides about TLS.
    Tcp,
}

/// Unbound keeps a copy of each zone there, and answers from it after a boot until the node runs.
pub(crate) const COPIES: &str = "/var/lib/unbound";
const COPY_PREFIX: &str = "router-hosts-";

/// The line for a main file that does not include [`FILE`]. It names no other file of that directory, because those could
/// contradict the user's settings. With the pattern, Unbound starts without the file, too.
pub(crate) const MAIN_INCLUDE: &str =
    "include-toplevel: \"/etc/unbound/unbound.conf.[d]/router-hosts-connect.conf\"";

/// The comment above a line that includes our file. It has its own line, because earlier versions compare whole lines.
/// `dist/purge.sh` knows its beginning.
pub(crate) const INCLUDE_COMMENT: &str =
    "# Added by router-hosts. Keep the next line, or Unbound loses the names of the cluster.";

/// Whether the text of a main file has a line of the user that includes [`FILE`].
pub(crate) fn includes_our_file(main: &str) -> bool {
    let mut includes = main
        .lines()
        .filter(|line| line.trim_start().starts_with("include"));
    includes.any(|line| line.contains("unbound.conf.d/*") || line.contains(FILE))
}

/// Whether the main file has [`MAIN_INCLUDE`].
pub(crate) fn has_main_include() -> bool {
    fs::read_to_string(CONFIG)
        .is_ok_and(|main| main.lines().any(|line| line.trim() == MAIN_INCLUDE))
}

/// Adds or removes that line, and returns whether the file has changed.
pub(crate) fn set_main_include(is_present: bool) -> Result<bool, Failure> {
    if has_main_include() == is_present {
        return Ok(false);
    }
    let old = files::read(Path::new(CONFIG))?.unwrap_or_default();
    files::write(
        Path::new(CONFIG),
        Some(&with_line(&old, INCLUDE_COMMENT, MAIN_INCLUDE, is_present)),
    )
}

/// The text with `comment` and `wanted` as its last lines, or without these lines.
pub(crate) fn with_line(old: &str, comment: &str, wanted: &str, is_present: bool) -> String {
    let mut new: String = old
        .split_inclusive('\n')
        .filter(|line| line.trim() != wanted && line.trim() != comment)
        .collect();
    if is_present {
        let gap = if new.ends_with('\n') { "" } else { "\n" };
        new += &format!("{gap}{comment}\n{wanted}\n");
    }
    new
}

/// An address at which Unbound answers its own machine.
pub(crate) fn address(option: impl Fn(&str) -> Vec<String>) -> SocketAddr {
    let port = option("port")
        .first()
        .and_then(|port| port.parse().ok())
        .unwrap_or(53);
    let own = interface_addresses();
    let mut listed = Vec::new();
    for interface in option("interface") {
        let (place, own_port) = interface.split_once('@').unwrap_or((&interface, ""));
        let with_port = |ip: IpAddr| SocketAddr::new(ip, own_port.parse().unwrap_or(port));
        match place.parse() {
            Ok(IpAddr::V4(Ipv4Addr::UNSPECIFIED)) => {
                listed.push(with_port(Ipv4Addr::LOCALHOST.into()))
            }
            Ok(IpAddr::V6(Ipv6Addr::UNSPECIFIED)) => {
                listed.push(with_port(Ipv6Addr::LOCALHOST.into()))
            }
            Ok(ip) => listed.push(with_port(ip)),
            // The name of an interface stands for all its addresses.
            Err(_) => {
                let named = own.iter().filter(|address| address.interface == place);
                listed.extend(named.map(|address| with_port(address.ip)));
            }
        }
    }
    let best = listed.into_iter().min_by_key(|address| {
        (
            address.port() != port,
            address.is_ipv6(),
            !address.ip().is_loopback(),
        )
    });
    best.unwrap_or((Ipv4Addr::LOCALHOST, port).into())
}

/// Whether Unbound would reply to a query at a virtual IP from another address, and `interface-automatic` cures that
/// without harm. That option replaces all `interface` lines, and also opens the port for IPv6 (unbound.conf(5)).
pub(crate) fn lacks_interface_automatic(
    option: impl Fn(&str) -> Vec<String>,
    is_ipv6_port_free: bool,
) -> bool {
    let interfaces = option("interface");
    let mut listed = Vec::new();
    for interface in &interfaces {
        match interface.trim_end_matches("@53").parse::<IpAddr>() {
            Ok(ip) if ip.is_unspecified() => listed.push(ip),
            _ => return false,
        }
    }
    let has = |name: &str, value: &str| option(name).last().is_some_and(|last| last == value);
    if !listed.iter().any(IpAddr::is_ipv4)
        || !has("interface-automatic", "no")
        || !has("port", "53")
    {
        return false;
    }
    let related = [
        "interface-automatic-ports",
        "interface-action",
        "interface-view",
        "interface-tag",
    ];
    if related.into_iter().any(|name| !option(name).is_empty()) {
        return false;
    }

    if listed.iter().any(IpAddr::is_ipv6) || has("do-ip6", "no") {
        return true;
    }
    let is_ipv6_network =
        |word: &String| word.contains(':') && !["::1", "::1/128"].contains(&word.as_str());
    is_ipv6_port_free && !option("access-control").iter().any(is_ipv6_network)
}

/// What the settings say about the control interface.
pub(crate) fn control(option: impl Fn(&str) -> Vec<String>) -> Control {
    let interfaces = option("control-interface");
    let is_enabled = option("control-enable")
        .last()
        .is_some_and(|value| value == "yes");
    match interfaces.first() {
        Some(first) if interfaces.iter().all(|it| it.starts_with('/')) && is_enabled => {
            Control::Socket(first.into())
        }
        _ if interfaces.iter().any(|it| !it.starts_with('/')) => Control::Tcp,
        // Without an interface, Unbound listens on loopback.
        _ if is_enabled => Control::Tcp,
        _ => Control::Off,
    }
}

/// The values of an option; none if `unbound-checkconf` prints none.
pub(crate) fn option(name: &str) -> Vec<String> {
    words(Command::new(checker()).args(["-o", name]))
}

fn words(command: &mut Command) -> Vec<String> {
    let printed = command.output().map(|it| it.stdout).unwrap_or_default();
    String::from_utf8_lossy(&printed)
        .split_whitespace()
        .map(str::to_owned)
        .collect()
}

/// Has Unbound check its files.
pub(crate) fn test() -> Result<(), Failure> {
    run(&[checker()])
}

fn checker() -> &'static str {
    in_sbin("/usr/sbin/unbound-checkconf")
}

/// Whether the text of [`FILE`] has this zone.
pub(crate) fn has_zone(text: &str, zone: &Zone) -> bool {
    text.contains(&format!("name: \"{}.\"", zone.as_str()))
}

/// The clauses for a zone that the node at `primary` serves to the Unbound at `secondary`.
pub(crate) fn clauses(
    zone: &Zone,
    primary: SocketAddr,
    secondary: IpAddr,
    copies: &Path,
) -> String {
    let (zone, primaries) = (zone.as_str(), [(primary.ip().to_string(), primary.port())]);
    let copy = format!("{}/{COPY_PREFIX}{zone}.zone", copies.display());
    let mut clauses = format!("\n{}", unbound_clauses(zone, &primaries, &copy));
    // NOTIFY cannot come from a primary of the other address family, and comes from Unbound's own address instead.
    if secondary.is_ipv4() != primary.is_ipv4() {
        clauses += &format!("    allow-notify: {secondary}\n");
    }
    clauses
}

/// The clauses that send the queries for a zone to other servers. Without its final dot, the name is none for [`has_zone`].
pub(crate) fn forwarding_clauses(zone: &str, servers: &[SocketAddr]) -> String {
    let mut text = format!(
        "\nserver:\n    local-zone: \"{zone}.\" transparent\n    domain-insecure: \"{zone}.\"\n{FORWARD_ZONE}{zone}\"\n"
    );
    for server in servers {
        text += &format!("    forward-addr: {}@{}\n", server.ip(), server.port());
    }
    text
}

/// The zones of the [`forwarding_clauses`] in the text of [`FILE`].
pub(crate) fn forwarded_zones(text: &str) -> Vec<String> {
    let clauses = text.split(FORWARD_ZONE).skip(1);
    clauses
        .filter_map(|clause| Some(clause.split_once('"')?.0.to_owned()))
        .collect()
}

/// Removes the [`forwarding_clauses`] of a zone from the text of [`FILE`], and returns them.
pub(crate) fn take_forwarding(text: &mut String, zone: &str) -> Option<String> {
    let mut clauses = forwarding_clauses(zone, &[]);
    let (_, rest) = text.split_once(&clauses)?;
    clauses.extend(
        rest.split_inclusive('\n')
            .take_while(|line| line.starts_with(' ')),
    );
    *text = text.replacen(&clauses, "", 1);
    Some(clauses)
}

/// The line that the main file needs for a file beside [`FILE`], unless it includes their whole directory.
pub(crate) fn missing_include(main: &str, file: &Path) -> Option<String> {
    let has_directory = main
        .lines()
        .any(|line| line.trim_start().starts_with("include") && line.contains("unbound.conf.d/*"));
    (!has_directory).then(|| format!("include-toplevel: \"{}\"", file.display()))
}

/// The beginning of the comment for a zone that stands for a domain rule of the first resolver.
pub(crate) const LOCAL_DOMAIN: &str = "# Local domain of the site: ";

const FORWARD_ZONE: &str = "forward-zone:\n    name: \"";

/// Removes the copies of the zones, once Unbound has no settings for them.
pub(crate) fn remove_copies() -> Result<(), Failure> {
    for entry in fs::read_dir(COPIES).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with(COPY_PREFIX) && name.ends_with(".zone") {
            fs::remove_file(entry.path()).map_err(|cause| {
                let message = format!("cannot remove {COPIES}/{name}: {cause}");
                Failure::of(reasons::RESOLVER_SETUP, message)
            })?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interface_automatic_is_added_only_where_it_admits_and_loses_no_client() {
        for (settings, is_ipv6_port_free, expected) in [
            ("interface=0.0.0.0 access-control=10.0.0.0/8", true, true),
            (
                "interface=0.0.0.0@53 interface=::0 access-control=::/0",
                false,
                true,
            ),
            (
                "interface=0.0.0.0 do-ip6=no access-control=::/0",
                false,
                true,
            ),
            ("interface=0.0.0.0 access-control=::/0", true, false),
            ("interface=0.0.0.0", false, false),
            ("interface=0.0.0.0 interface=0.0.0.0@853", true, false),
            ("interface=0.0.0.0 interface=fd00::1", true, false),
            ("interface=0.0.0.0 interface-action=0.0.0.0", true, false),
            ("interface=0.0.0.0 interface-automatic=yes", true, false),
            ("interface=0.0.0.0 port=5335", true, false),
            ("interface=eth0", true, false),
            ("", true, false),
        ] {
            let all = format!("port=53 interface-automatic=no {settings}");
            let option = |name: &str| {
                let pairs = all.split(' ').filter_map(|pair| pair.split_once('='));
                let named = pairs.filter(|(key, _)| *key == name);
                named.map(|(_, value)| value.to_owned()).collect()
            };
            let found = lacks_interface_automatic(option, is_ipv6_port_free);
            assert_eq!(found, expected, "{settings}");
        }
    }

    #[test]
    fn a_line_comes_and_goes_with_its_comment_whatever_an_earlier_version_has_left() {
        for old in [
            "own\n",
            "own\nline\n",
            "own\n# why\n",
            "# why\r\nline\r\nown\n",
        ] {
            assert_eq!(with_line(old, "# why", "line", true), "own\n# why\nline\n");
            assert_eq!(with_line(old, "# why", "line", false), "own\n");
        }
    }
}

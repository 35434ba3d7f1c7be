//! Adds lines for dnsmasq to the settings of OpenWrt and Pi-hole, and removes them, with the programs of these.

use super::{read, unusable};
use crate::commands::dns_connect::resolver::Kind;
use crate::commands::dns_connect::settings::PIHOLE_TOML;
use crate::commands::machine::service::run;
use reports::failure::Failure;
use reports::json_line;
use std::path::Path;
use std::process::Command;

/// Makes these lines present or absent, and returns whether that has changed anything.
pub(super) fn set(kind: Kind, lines: &[&str], is_present: bool) -> Result<bool, Failure> {
    match kind {
        _ if lines.is_empty() => Ok(false),
        Kind::OpenWrt => set_in_uci(lines, is_present),
        _ => set_in_pihole(lines, is_present),
    }
}

/// The options of `uci` for those of dnsmasq, and whether each is a list. `local` has one value there; the list `server`
/// has many, and means the same to dnsmasq.
const UCI_OPTIONS: [(&str, &str, bool); 4] = [
    ("local=", "server", true),
    ("server=", "server", true),
    ("rebind-domain-ok=", "rebind_domain", true),
    ("servers-file=", "serversfile", false),
];

fn set_in_uci(lines: &[&str], is_present: bool) -> Result<bool, Failure> {
    let mut is_changed = false;
    for (prefix, option, is_list) in UCI_OPTIONS {
        let option = format!("dhcp.@dnsmasq[0].{option}");
        for value in lines.iter().filter_map(|line| line.strip_prefix(prefix)) {
            // It fails if there is no value.
            let listed = Command::new("uci").args(["-q", "get", &option]).output();
            let listed = listed.map_err(|cause| unusable(Path::new("/etc/config/dhcp"), cause))?;
            let listed = String::from_utf8_lossy(&listed.stdout);
            let setting = format!("{option}={value}");
            match (is_present, is_list) {
                _ if listed.split_whitespace().any(|other| other == value) == is_present => {
                    continue;
                }
                // Another program has taken the option since.
                (true, false) if !listed.trim().is_empty() => continue,
                (true, true) => run(&["uci", "add_list", &setting]),
                (false, true) => run(&["uci", "del_list", &setting]),
                (true, false) => run(&["uci", "set", &setting]),
                (false, false) => run(&["uci", "delete", &option]),
            }?;
            is_changed = true;
        }
    }
    if is_changed {
        run(&["uci", "commit", "dhcp"])?;
    }
    Ok(is_changed)
}

/// `pihole-FTL` tests the lines before it stores them. It prints a list without quotes, so its file is read instead.
fn set_in_pihole(lines: &[&str], is_present: bool) -> Result<bool, Failure> {
    let path = Path::new(PIHOLE_TOML);
    // Without the file, Pi-hole was removed.
    let Some(text) = read(path)? else {
        return Ok(false);
    };
    let settings: PiHole =
        toml::from_str(&text).map_err(|cause| unusable(path, cause.message()))?;
    let old = settings.misc.dnsmasq_lines;
    let mut new: Vec<_> = old.iter().map(String::as_str).collect();
    match is_present {
        true => new.extend(
            lines
                .iter()
                .filter(|line| !old.iter().any(|other| other == *line)),
        ),
        false => new.retain(|line| !lines.contains(line)),
    }
    if new == old {
        return Ok(false);
    }
    run(&[
        "pihole-FTL",
        "--config",
        "misc.dnsmasq_lines",
        json_line(&new).trim_end(),
    ])?;
    Ok(true)
}

#[derive(serde::Deserialize)]
struct PiHole {
    misc: Misc,
}

#[derive(serde::Deserialize)]
struct Misc {
    #[serde(default)]
    dnsmasq_lines: Vec<String>,
}

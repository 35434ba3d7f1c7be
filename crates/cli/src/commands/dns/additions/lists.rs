//! Adds lines for dnsmasq to the settings of OpenWrt and Pi-hole, and removes them, with the programs of these.

use super::{read, unusable};
use crate::commands::dns::resolver::Kind;
use crate::commands::dns::settings::PIHOLE_TOML;
use crate::commands::service::run;
use client::failure::Failure;
use client::output::json_line;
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

/// The option `local` has one value. The list `server` has many, and means the same to dnsmasq.
const SERVERS: &str = "dhcp.@dnsmasq[0].server";

fn set_in_uci(lines: &[&str], is_present: bool) -> Result<bool, Failure> {
    // It fails if the list is empty.
    let listed = Command::new("uci").args(["-q", "get", SERVERS]).output();
    let listed = listed.map_err(|cause| unusable(Path::new("/etc/config/dhcp"), cause))?;
    let listed = String::from_utf8_lossy(&listed.stdout);
    let verb = if is_present { "add_list" } else { "del_list" };
    let mut is_changed = false;
    for value in lines.iter().filter_map(|line| line.strip_prefix("local=")) {
        if listed.split_whitespace().any(|other| other == value) != is_present {
            run(&["uci", verb, &format!("{SERVERS}={value}")])?;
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

//! Adds lines for dnsmasq to the settings of OpenWrt and Pi-hole, and removes them, with the programs of these.

use super::{read, unusable};
use crate::commands::dns_connect::resolver::Kind;
use crate::commands::dns_connect::settings::{PIHOLE_TOML, of_pihole};
use crate::commands::machine::service::run;
use publish::hooks::reload::PIHOLE;
use reports::failure::Failure;
use reports::json_line;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};
use std::{fs, thread};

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
const UCI_OPTIONS: [(&str, &str, bool); 5] = [
    ("local=", "server", true),
    ("server=", "server", true),
    ("rebind-domain-ok=", "rebind_domain", true),
    ("servers-file=", "serversfile", false),
    ("domain=", "domain", false),
];

/// Whether `uci` has an option for this line.
pub(in crate::commands::dns_connect) fn is_in_uci(line: &str) -> bool {
    UCI_OPTIONS
        .iter()
        .any(|(prefix, ..)| line.starts_with(prefix))
}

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
/// Returns when the lines are in effect.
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
    let started = pihole_start();
    run(&[
        "pihole-FTL",
        "--config",
        "misc.dnsmasq_lines",
        json_line(&new).trim_end(),
    ])?;
    // Pi-hole now restarts itself. It would lose the SIGTERM of another restart, and systemd would wait for a minute.
    let deadline = Instant::now() + RESTART_TIME;
    let address = of_pihole().address();
    let is_open = || address.is_none_or(|at| TcpStream::connect_timeout(&at, PAUSE).is_ok());
    while started.is_some()
        && !(pihole_start().is_some_and(|now| Some(now) != started) && is_open())
    {
        if Instant::now() >= deadline {
            run(&["systemctl", "restart", "pihole-FTL"])?;
            break;
        }
        thread::sleep(PAUSE);
    }
    Ok(true)
}

/// When the running Pi-hole has written its process id, which it keeps at a restart.
fn pihole_start() -> Option<SystemTime> {
    let written = fs::metadata(PIHOLE.pid_file).and_then(|file| file.modified());
    written.ok().filter(|_| Kind::PiHole.runs())
}

/// How long Pi-hole may take to restart itself; it usually takes 2 s.
const RESTART_TIME: Duration = Duration::from_secs(30);

const PAUSE: Duration = Duration::from_millis(100);

#[derive(serde::Deserialize)]
struct PiHole {
    misc: Misc,
}

#[derive(serde::Deserialize)]
struct Misc {
    #[serde(default)]
    dnsmasq_lines: Vec<String>,
}

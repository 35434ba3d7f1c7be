//! Pi-hole: `pihole.toml` of version 6, `custom.list` and `05-pihole-custom-cname.conf` of version 5, and the
//! Teleporter archives of both.
//!
//! Pi-hole is dnsmasq with another configuration: a hosts file, and settings of dnsmasq.

use std::collections::{BTreeMap, BTreeSet};

use ::dnsmasq::{Key, Switch};
use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts_formats::{ParseFault, TomlCharacter};
use pihole::rows::{MARKER_NAME, is_marker};
use pihole::{
    CNAME_RECORDS, ComposeVariable, DHCP_HOSTS, DNSMASQ_LINES, Document, HOST_RECORD, Invalid,
    Shape,
};

use crate::archive::Member;
use entries::readers::dnsmasq;
use entries::readers::known::Known;
use entries::readers::lines::Lines;
use entries::readers::records::{Records, WhyLeftOut, completed};
use entries::readers::text::check_config_size;
use entries::readers::unreadable;

/// Tables and keys that no other program has.
const KEYS: [(&str, &str); 9] = [
    ("dns", "hosts"),
    ("dns", "cnameRecords"),
    ("dns", "expandHosts"),
    ("dns", "hostRecord"),
    ("dns", "listeningMode"),
    ("dns", "revServers"),
    ("dns", "upstreams"),
    ("misc", "dnsmasq_lines"),
    ("misc", "etc_dnsmasq_d"),
];

/// Whether a file is the `custom.list` of a shared list.
pub(crate) fn is_shared_list(file: &[u8]) -> bool {
    str::from_utf8(file).is_ok_and(|text| {
        text.contains(MARKER_NAME)
            && text
                .lines()
                .any(|line| line.starts_with("0.0.0.0") && is_marker(line))
    })
}

/// Whether a text is a `pihole.toml`. The files of version 5 are a hosts file and a configuration of dnsmasq.
pub(crate) fn recognises(text: &str) -> bool {
    // Other files are not split into lines.
    if !KEYS.iter().any(|(_, key)| text.contains(*key)) {
        return false;
    }
    let mut table = "";
    text.lines().map(str::trim).any(|line| {
        if let Some(header) = line.strip_prefix('[') {
            table = header.split(']').next().unwrap_or_default().trim();
        }
        let Some((key, _)) = line.split_once('=') else {
            return false;
        };
        let key = key.trim();
        KEYS.contains(&key.split_once('.').unwrap_or((table, key)))
    })
}

/// Reads one file, of either version.
pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    if recognises(text) {
        return toml_records(text, None);
    }
    let is_setting = |(_, line): &(u32, &str)| {
        let text = line.split('#').next();
        text.is_some_and(|text| text.contains('='))
    };
    let lines = (1..).zip(text.lines());
    let mut records = Records::default();
    for (number, line) in lines.clone().filter(|line| !is_setting(line)) {
        add_host(&mut records, number, line, None);
    }
    Ok(dnsmasq::add(records, lines.filter(is_setting)))
}

/// Parses a `pihole.toml`. An error names a character that the user may not see.
fn parse<'a>(text: &'a str, lines: &Lines<'_>) -> Result<Document<'a>, (u32, ParseFault)> {
    Document::parse(text).map_err(|mut invalid| {
        let offset = match &mut invalid {
            Invalid::TooManyKeys { offset } | Invalid::TooManyTokens { offset } => *offset,
            Invalid::Syntax { offset, message } => {
                if let Some(character) = TomlCharacter::at(text, *offset) {
                    *message = character.to_string();
                }
                *offset
            }
        };
        unreadable(lines.at(offset), &invalid.to_string())
    })
}

/// Reads a `pihole.toml`. `archive` has the files beside it, if it is from an archive.
fn toml_records(text: &str, archive: Option<&[Member]>) -> Result<Records, (u32, ParseFault)> {
    check_config_size(text.len())?;
    let lines = Lines::of(text);
    let document = parse(text, &lines)?;
    let items = |key| {
        let elements = document.elements(key).into_iter();
        elements.map(|(offset, item)| (lines.at(offset), item))
    };
    let domain = document.domain();

    let mut records = Records::default();
    list_unread(&mut records, &document, &lines);
    for (line, host) in items(pihole::HOSTS) {
        let domain = domain.filter(|_| document.is_on("dns.expandHosts"));
        add_host(&mut records, line, host, domain);
    }
    for (line, forwarder) in items("dns.revServers") {
        records.leave_out(line, forwarder, WhyLeftOut::Forwarder);
    }
    let setting = |name| move |(line, value)| (line, format!("{name}={value}"));
    let record = items(HOST_RECORD).map(setting("host-record"));
    let aliases = items(CNAME_RECORDS).map(setting("cname"));
    let mut own: Vec<_> = record.chain(aliases).collect();
    if document.is_on("dhcp.active") {
        own.extend(items(DHCP_HOSTS).map(setting("dhcp-host")));
    } else {
        for (line, host) in items(DHCP_HOSTS) {
            records.leave_out(line, host, WhyLeftOut::Disabled);
        }
    }
    let mut files: Vec<&Member> = Vec::new();
    if document.is_on("misc.etc_dnsmasq_d") {
        files.extend(archive.into_iter().flatten());
        files.retain(|file| file.path.starts_with(DNSMASQ_OF_6));
        if archive.is_none() {
            let switch = document.offset("misc.etc_dnsmasq_d");
            let line = switch.map_or(1, |offset| lines.at(offset));
            let record = "etc_dnsmasq_d = true, for /etc/dnsmasq.d";
            records.leave_out(line, record, WhyLeftOut::OtherFile);
        }
    }
    let others: Vec<_> = items(DNSMASQ_LINES).collect();
    let settings = own.iter().map(|(line, text)| (*line, text.as_str()));
    let settings = settings.chain(others.iter().copied());
    let settings = settings.chain(files.iter().flat_map(|file| (1..).zip(file.text.lines())));
    // Only the names of devices are always completed with the domain.
    let is_of_devices = |(_, text): &(u32, &str)| text.trim_start().starts_with("dhcp-");
    records.domain = domain.map(str::to_owned);
    let records = dnsmasq::add(records, settings.clone().filter(|one| !is_of_devices(one)));
    let domain = domain.map(|domain| format!("domain={domain}"));
    let domain = domain.iter().map(|domain| (1, domain.as_str()));
    let is_domain = |(_, text): &(u32, &str)| dnsmasq::sets(text, Key::Domain);
    let devices = settings.filter(|one| is_of_devices(one) || is_domain(one));
    Ok(dnsmasq::add(records, domain.chain(devices)))
}

/// The commands that write the lists of a `pihole.toml` without the entries on the `whole` lines. Only the lines of such
/// entries remain in `whole`.
pub(crate) fn removal(text: &str, whole: &mut BTreeSet<u32>) -> Vec<String> {
    let Ok(document) = Document::parse(text) else {
        whole.clear();
        return Vec::new();
    };
    let lines = Lines::of(text);
    let (mut commands, mut deleted) = (Vec::new(), BTreeSet::new());
    // The forwarders are never imported.
    for path in LISTS.into_iter().filter(|path| *path != "dns.revServers") {
        if document.check_list(path).is_err() {
            continue;
        }
        let elements = document.elements(path).into_iter();
        let items = Vec::from_iter(elements.map(|(offset, item)| (lines.at(offset), item)));
        // A line may have entries and other settings of dnsmasq.
        let mut counts = BTreeMap::<u32, usize>::new();
        if path == DNSMASQ_LINES {
            for (line, _) in &items {
                *counts.entry(*line).or_default() += 1;
            }
        }
        let can_go = |(line, _): &(u32, &str)| {
            whole.contains(line) && counts.get(line).is_none_or(|count| *count == 1)
        };
        let (gone, kept): (Vec<_>, Vec<_>) = items.into_iter().partition(can_go);
        if !gone.is_empty() {
            deleted.extend(gone.into_iter().map(|(line, _)| line));
            let kept = Vec::from_iter(kept.into_iter().map(|(_, item)| item));
            commands.extend(assignment(path, &kept, document.is_from_variable(path)));
        }
    }
    *whole = deleted;
    commands
}

/// The lines for a shell that give the list `path` these `items`. Pi-hole refuses the command for a list that a variable
/// sets, so the lines for such a list are comments.
fn assignment(path: &str, items: &[&str], is_from_variable: bool) -> Vec<String> {
    if !is_from_variable {
        let list = pihole::rendered(path, items);
        let list = hosts::shell::word(&list);
        return vec![format!("sudo pihole-FTL --config {path} {list}")];
    }
    let variable = ComposeVariable::new(path, items);
    vec![
        format!(
            "# A variable sets {path}. Write the next line into the compose file, without `#`, and run `docker compose up -d`:"
        ),
        format!("# {}", variable.in_mapping()),
        format!("# If `environment:` is a list: {}", variable.in_list()),
    ]
}

/// Lists unknown keys, and lists of names that have another type.
fn list_unread(records: &mut Records, document: &Document<'_>, lines: &Lines<'_>) {
    for table in document.top_level() {
        let settings = match (table.name, table.shape) {
            ("database" | "debug" | "files" | "ntp" | "resolver" | "webserver", _) => continue,
            ("dns" | "dhcp" | "misc", Shape::Table) => document.settings_in(table.name),
            _ => {
                records.unknown(lines.at(table.offset), table.name);
                continue;
            }
        };
        for setting in settings {
            let path = format!("{}.{}", table.name, setting.name);
            let line = lines.at(setting.offset);
            let is_list = LISTS.contains(&path.as_str());
            if is_list && setting.shape != Shape::ListOfTexts {
                records.leave_out(line, &path, WhyLeftOut::Syntax("it is not a list of texts"));
            } else if !is_list && !SETTINGS.has(&path) {
                records.unknown_with(line, &path, setting.shape != Shape::NumberOrSwitch);
            }
        }
    }
}

/// The keys whose lists are read.
const LISTS: [&str; 5] = [
    DHCP_HOSTS,
    CNAME_RECORDS,
    pihole::HOSTS,
    "dns.revServers",
    DNSMASQ_LINES,
];

/// Adds a line of a hosts file. Names without a dot also get the `domain`.
fn add_host(records: &mut Records, line: u32, host: &str, domain: Option<&str>) {
    if records.is_rejected() || is_marker(host) {
        return;
    }
    if host.len() > FILE_LINE_BYTES_MAX {
        return records.leave_out(line, host, ParseFault::LineTooLong.into());
    }
    let (words, comment) = host.split_once('#').unwrap_or((host, ""));
    let mut words = words.split_whitespace();
    let Some(address) = words.next() else {
        return;
    };
    let names = words.flat_map(|name| [completed(name, domain), name.to_owned()]);
    let mut names: Vec<_> = names.collect();
    // An invalid name would be listed twice.
    names.dedup();
    let names: Vec<_> = names.iter().map(String::as_str).collect();
    records.host(line, address, &names, Some(comment));
}

/// Whether a file of an archive defines names.
pub(crate) fn needs(path: &str) -> bool {
    let name = path
        .strip_prefix(DNSMASQ)
        .or(path.strip_prefix(DNSMASQ_OF_6));
    // dnsmasq skips the files that editors leave.
    let is_read = |name: &str| !name.starts_with(['.', '#']) && !name.ends_with('~');
    matches!(path, TOML | "custom.list" | HOSTS) || name.is_some_and(is_read)
}

const TOML: &str = "etc/pihole/pihole.toml";
/// The hosts file of the machine.
const HOSTS: &str = "etc/hosts";
/// Version 5 has its settings there.
const DNSMASQ: &str = "dnsmasq.d/";
/// The same directory in archives of version 6, which reads it only with `misc.etc_dnsmasq_d`.
const DNSMASQ_OF_6: &str = "etc/dnsmasq.d/";

/// Reads the files of an archive. The line numbers are those in each file.
pub(crate) fn archive_records(members: &[Member]) -> Result<Records, (u32, ParseFault)> {
    let toml = members.iter().find(|member| member.path == TOML);
    let mut records = match toml {
        Some(toml) => toml_records(&toml.text, Some(members))?,
        None => Records::default(),
    };
    // Without a `pihole.toml`, nothing switches the directory off.
    let is_read =
        |path: &str| path.starts_with(DNSMASQ) || toml.is_none() && path.starts_with(DNSMASQ_OF_6);
    let settings = members.iter().filter(|member| is_read(&member.path));
    let settings = settings.flat_map(|member| {
        // Pi-hole writes these files itself.
        let is_generated = ["/01-pihole.conf", "/06-rfc6761.conf"]
            .iter()
            .any(|name| member.path.ends_with(name));
        (1..)
            .zip(member.text.lines())
            .map(move |(line, text)| (line, text.trim(), is_generated))
    });
    let domain = settings
        .clone()
        .find_map(|(_, text, _)| dnsmasq::domain_of(text));
    let expands = settings
        .clone()
        .any(|(_, text, _)| dnsmasq::sets(text, Key::Switch(Switch::ExpandHosts)));
    // Version 5 keeps the file with the reservations while its DHCP server is off.
    let has_range = |(_, text, _): (u32, &str, bool)| dnsmasq::sets(text, Key::DhcpRange);
    records.reservations.is_off = !settings.clone().any(has_range);
    let domain = if expands { domain.as_deref() } else { None };
    for member in members
        .iter()
        .filter(|member| matches!(member.path.as_str(), "custom.list" | HOSTS))
    {
        for (line, host) in (1..).zip(member.text.lines()) {
            if member.path != HOSTS || !is_local(host) {
                add_host(&mut records, line, host, domain);
            }
        }
    }
    let settings = settings
        .filter(|(_, text, is_generated)| !is_generated || dnsmasq::sets(text, Key::Domain));
    Ok(dnsmasq::add(
        records,
        settings.map(|(line, text, _)| (line, text)),
    ))
}

/// Whether a line of the hosts file is about the machine itself.
fn is_local(line: &str) -> bool {
    let addresses = ["127.", "::1", "fe00::", "ff00::", "ff02::"];
    addresses
        .iter()
        .any(|address| line.trim_start().starts_with(address))
}

/// The other keys of these tables in `src/config/config.h` of Pi-hole's FTL.
static SETTINGS: Known = Known::new(
    "dhcp.active dhcp.end dhcp.ignoreUnknownClients dhcp.ipv6 dhcp.leaseTime dhcp.logging dhcp.multiDNS dhcp.netmask
    dhcp.rapidCommit dhcp.router dhcp.start dns.analyzeOnlyAandAAAA dns.blockESNI dns.blocking dns.blockTTL
    dns.bogusPriv dns.cache dns.CNAMEdeepInspect dns.dnssec dns.doh dns.dohReverseProxy dns.domain dns.domainNeeded
    dns.dot dns.EDNS0ECS dns.expandHosts dns.hostRecord dns.ignoreLocalhost dns.interface dns.listeningMode dns.localise
    dns.piholePTR dns.port dns.queryLogging dns.rateLimit dns.reply dns.replyWhenBusy dns.showDNSSEC dns.specialDomains
    dns.upstreamCA dns.upstreams misc.addr2line misc.check misc.delay_startup misc.etc_dnsmasq_d misc.extraLogging
    misc.hide_* misc.nice misc.normalizeCPU misc.privacylevel misc.readOnly",
);

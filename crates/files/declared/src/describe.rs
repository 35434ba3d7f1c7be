//! The fields of a row with the keys and the YAML values of the file, for exports and for the lines of a plan.

use std::fmt::Display;
use std::time::Duration;

use hosts::failover::{Failover, Mode};
use hosts::limits::CHECK_INTERVAL;
use hosts::{HostFields, Tag, breaks_a_line, is_invisible};

/// Keys with their values as YAML.
pub(crate) type Fields = Vec<(&'static str, String)>;

/// All fields of `row` that do not have their default, except for its name, its data and the state of a failover.
pub fn describe(row: &HostFields) -> Vec<(&'static str, String)> {
    let mut fields = own_fields(row);
    if let Some(failover) = row.failover() {
        let places = row.priorities().filter_map(|place| {
            Some(match place.site {
                Some(site) => format!("{} in {site}", place.number?),
                None => place.number?.to_string(),
            })
        });
        fields.push(("priority", one_or_list(places.collect())));
        fields.extend(list_fields(failover));
    }
    fields.extend(row.expires.map(|time| ("expires", time.to_string())));
    let owners = row.tags.iter().filter_map(Tag::owner);
    if row.applied_by().is_some() {
        fields.push(("owner", one_or_list(owners.map(scalar).collect())));
    }
    fields
}

/// The fields that a file has beside an address or the data of a record.
pub(crate) fn own_fields(row: &HostFields) -> Fields {
    let mut fields = Vec::new();
    if !row.aliases.is_empty() {
        fields.push(("aliases", list(row.aliases.iter().map(scalar).collect())));
    }
    fields.extend(row.mac.map(|mac| ("mac", scalar(mac))));
    if row.failover().is_none() {
        fields.extend(row.site().map(|site| ("site", scalar(site))));
    }
    fields.extend(row.ttl.map(|ttl| ("ttl", ttl.to_string())));
    let tags = row.tags.iter().filter(|tag| tag.owner().is_none());
    let tags: Vec<_> = tags.map(scalar).collect();
    if !tags.is_empty() {
        fields.push(("tags", list(tags)));
    }
    fields.extend(row.comment.as_ref().map(|text| ("comment", scalar(text))));
    if !row.enabled {
        fields.push(("disabled", "true".to_owned()));
    }
    fields
}

/// The check and the mode, which a file has once for each list of a failover name.
pub(crate) fn list_fields(failover: &Failover) -> Fields {
    let mut fields = Vec::new();
    if let Some(check) = &failover.check {
        fields.push(("check", scalar(check.probe.request())));
        for (key, time, default) in [
            ("interval", check.timing.interval(), CHECK_INTERVAL),
            ("timeout", check.timing.timeout(), check.timing.interval()),
            ("down-after", check.timing.down_after(), Duration::ZERO),
        ] {
            if time != default {
                fields.push((key, humantime::format_duration(time).to_string()));
            }
        }
        for (key, text) in ["status", "contains", "host", "send"]
            .into_iter()
            .zip(check.probe.option_texts())
        {
            if !text.is_empty() {
                fields.push((key, scalar(text)));
            }
        }
    }
    if failover.mode != Mode::Failback {
        fields.push((failover.mode.as_str(), "true".to_owned()));
    }
    fields
}

pub(crate) fn list(items: Vec<String>) -> String {
    format!("[{}]", items.join(", "))
}

pub(crate) fn one_or_list(items: Vec<String>) -> String {
    match <[String; 1]>::try_from(items) {
        Ok([only]) => only,
        Err(items) => list(items),
    }
}

/// A text as YAML. It has quotes unless every reader, also one of YAML 1.1, takes it for this text.
pub(crate) fn scalar(value: impl Display) -> String {
    let text = value.to_string();
    let is_word = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "._-/".contains(c))
        && !KEYWORDS.iter().any(|word| word.eq_ignore_ascii_case(&text));
    if is_word || text.parse::<std::net::Ipv4Addr>().is_ok() {
        return text;
    }
    let mut quoted = String::from('"');
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            _ if breaks_a_line(c) || is_invisible(c) || !is_printable(c) => {
                quoted.push_str(&format!("\\U{:08x}", u32::from(c)));
            }
            _ => quoted.push(c),
        }
    }
    quoted + "\""
}

/// Whether YAML allows a character as it is (YAML 1.2, section 5.1).
fn is_printable(c: char) -> bool {
    !c.is_control() && !matches!(c, '\u{fffe}' | '\u{ffff}')
}

const KEYWORDS: [&str; 9] = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"];

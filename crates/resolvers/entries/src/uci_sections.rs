//! The entries in /etc/config/dhcp of OpenWrt: whole sections, and the values of `address`.
//!
//! Only the first instance of dnsmasq counts, because only that one is connected and compared.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use hosts_formats::mark;

use super::commenting::{self, Mark};
use super::item::{Form, Item};
use super::marks::{UCI_SECTION, with_uci_mark, without_uci_mark};
use super::{Edit, SettingsFile, shown};
use crate::readers::openwrt::uci::{self, Section};
use crate::readers::openwrt::{NAME_OPTIONS, settings};
use crate::readers::records::one_line;

/// The entries, and the options that OpenWrt generates from the settings that affect them.
pub(super) fn items(file: &SettingsFile) -> Vec<Item<'_>> {
    let lines: Vec<_> = file.text.split_inclusive('\n').collect();
    let sections = sections(&file.text);
    let of_kind = |kind: &'static str| {
        sections
            .iter()
            .filter(move |(section, _)| section.kind == kind)
    };
    let mut items = Vec::new();
    let mut instance = None;
    if let Some((server, span)) = of_kind("dnsmasq").next() {
        instance = server.name();
        items.extend(
            server_options(server)
                .iter()
                .map(|text| Item::new(file, server.line, Form::Option, text)),
        );
        for number in span.clone() {
            if let Some(value) = address(&text_of(&lines, &(number..=number)))
                && dnsmasq::fallback::AddedLine::of_value(&value).is_none()
            {
                items.push(Item::new(
                    file,
                    number,
                    Form::Option,
                    &format!("address={value}"),
                ));
            }
        }
    }
    if has_dhcp_pool(&file.text) {
        items.push(Item::new(file, 1, Form::Option, "dhcp-range"));
    }

    let has_several_instances = of_kind("dnsmasq").count() > 1;
    for (section, span) in &sections {
        let bound_to = section.get("instance");
        if has_several_instances && bound_to.is_some() && bound_to != instance {
            continue;
        }
        let Some((form, text)) = entry(section) else {
            continue;
        };
        let mut item = Item::new(file, section.line, form, &text);
        item.lines = span.clone();
        item.comment = section
            .get("comment")
            .or(section.get("description"))
            .and_then(one_line);
        if has_several_instances && bound_to.is_none() {
            item.pinned = Some("other instances of dnsmasq read it, too");
        } else if section
            .keys()
            .any(|key| !NAME_OPTIONS.has(key) || key.starts_with("dhcp_option"))
        {
            item.pinned = Some("it has options that the cluster cannot store");
        } else if span.is_empty() || uci::sections(&text_of(&lines, span)).take(2).count() != 1 {
            item.pinned = Some("its lines have other statements, too");
        }
        items.push(item);
    }
    items
}

/// Whether the `text` of /etc/config/dhcp turns DHCP on in a network.
pub fn has_dhcp_pool(text: &str) -> bool {
    let mut sections = uci::sections(text).flatten();
    sections.any(|section| section.kind == "dhcp" && !section.is("ignore", false))
}

/// The `text` with these lines as comments, and with their mark in our section.
pub(super) fn disabled(text: &str, numbers: &BTreeSet<u32>, new_mark: Mark) -> String {
    let edited = commenting::disabled(text, numbers, new_mark);
    match new_mark {
        Mark::Number(number) if edited != text => with_uci_mark(&edited, number),
        Mark::Number(_) | Mark::Old => edited,
    }
}

/// Enables the entries that `edit` has disabled. `uci commit` drops comments, so an entry that is gone is added again.
pub(super) fn restored(edit: &Edit, current: &str) -> Result<String, String> {
    let before: Vec<_> = edit.before.split_inclusive('\n').collect();
    let after: Vec<_> = edit.after.split_inclusive('\n').collect();
    let present = sections(current);
    let mut text = match Mark::of(edit) {
        Mark::Number(number) => without_uci_mark(current, number),
        Mark::Old => current.to_owned(),
    };
    for (section, span) in sections(&edit.before) {
        let original = text_of(&before, &span);
        let disabled = text_of(&after, &span);
        if original.trim_end() == disabled.trim_end() || section.kind == UCI_SECTION {
            continue;
        }
        if section.kind == "dnsmasq" {
            for (line, _) in original
                .lines()
                .zip(disabled.lines())
                .filter(|(old, new)| old != new)
            {
                text = with_address(&text, line)?;
            }
            continue;
        }
        let wanted = entry(&section);
        if present.iter().any(|(other, _)| entry(other) == wanted) {
            continue;
        }
        if let Some(name) = section.name()
            && present.iter().any(|(other, _)| other.name() == Some(name))
        {
            return Err(format!("another section has the name `{name}` now"));
        }
        if text.contains(disabled.trim_end()) {
            text = text.replacen(disabled.trim_end(), original.trim_end(), 1);
        } else {
            text = format!("{}\n\n{}\n", text.trim_end(), original.trim_end());
        }
    }
    Ok(text)
}

/// Disables the entries that `edit` has disabled, also after `uci` has rewritten them.
pub(super) fn disabled_again(edit: &Edit, current: &str) -> String {
    let entries = |text: &str| {
        let file = edit.file_with(text);
        let movable = items(&file)
            .into_iter()
            .filter(|item| item.kind.is_some() && item.pinned.is_none());
        Vec::from_iter(movable.map(|item| (item.text, item.lines)))
    };
    let texts = |text: &str| BTreeSet::from_iter(entries(text).into_iter().map(|(entry, _)| entry));
    let moved = &texts(&edit.before) - &texts(&edit.after);
    let found = entries(current)
        .into_iter()
        .filter(|(entry, _)| moved.contains(entry));
    let numbers = found.flat_map(|(_, lines)| lines).collect();
    disabled(current, &numbers, Mark::of(edit))
}

/// The text with a further entry, which has the syntax of an item.
pub(super) fn with_entry(text: &str, entry: &str) -> Result<String, String> {
    let (kind, value) = match entry.split_once('=') {
        None => ("domain", entry),
        Some(("host-record", value)) => ("hostrecord", value),
        Some(("address", value)) => {
            return with_address(text, &format!("\tlist address '{value}'"));
        }
        Some(_) => return Err(format!("no section can have only `{}`", shown(entry))),
    };
    let (addresses, names): (Vec<_>, Vec<_>) = value
        .split([' ', ','])
        .partition(|word| dnsmasq::is_address(word));
    Ok(format!(
        "{}\n\nconfig {kind}\n\toption name '{}'\n\toption ip '{}'\n",
        text.trim_end(),
        names.join(" "),
        addresses.join(" ")
    ))
}

/// The text with this `list address` line in the first instance.
fn with_address(text: &str, line: &str) -> Result<String, String> {
    let server = sections(text)
        .into_iter()
        .find(|(section, _)| section.kind == "dnsmasq");
    let (server, span) = server.ok_or("it has no `dnsmasq` section any more")?;
    if address(line).is_some_and(|wanted| server.all("address").any(|value| value == wanted)) {
        return Ok(text.to_owned());
    }
    let is_disabled = |other: &&str| mark::disabled_text(other) == Some(mark::strip(line));
    if let Some(disabled) = text.lines().find(is_disabled) {
        return Ok(text.replacen(disabled, line, 1));
    }
    let lines: Vec<_> = text.split_inclusive('\n').collect();
    let head = text_of(&lines, &(1..=*span.end()));
    let (head, tail) = text.split_at(head.trim_end().len());
    Ok(format!("{head}\n{line}{tail}"))
}

/// Each section with its lines, up to the next section.
pub(super) fn sections(text: &str) -> Vec<(Section, RangeInclusive<u32>)> {
    let last_line = u32::try_from(text.lines().count()).unwrap_or(u32::MAX);
    let mut parsed = uci::sections(text).filter_map(Result::ok).peekable();
    let mut sections = Vec::new();
    while let Some(section) = parsed.next() {
        let span = section.line..=parsed.peek().map_or(last_line, |next| next.line - 1);
        sections.push((section, span));
    }
    sections
}

pub(super) fn text_of(lines: &[&str], span: &RangeInclusive<u32>) -> String {
    let indexes = *span.start() as usize - 1..*span.end() as usize;
    lines.get(indexes).unwrap_or_default().concat()
}

fn server_options(server: &Section) -> Vec<String> {
    let mut options = Vec::from_iter(
        server
            .get("domain")
            .map(|domain| format!("domain={domain}")),
    );
    for (key, option) in [("expandhosts", "expand-hosts"), ("fqdn", "dhcp-fqdn")] {
        if server.is(key, false) {
            options.push(option.to_owned());
        }
    }
    options
}

/// The value of a line that has only a `list address`.
pub(super) fn address(line: &str) -> Option<String> {
    if !line.trim_start().starts_with("list") || line.contains(';') {
        return None;
    }
    let section = uci::sections(&format!("config dnsmasq\n{line}"))
        .next()?
        .ok()?;
    section.get("address").map(str::to_owned)
}

/// The line that OpenWrt generates from a section with names.
pub(super) fn entry(section: &Section) -> Option<(Form, String)> {
    match section.kind.as_str() {
        "dnsmasq" | "dhcp" => None,
        "domain" => {
            let words: Vec<_> = section.all("ip").chain(section.all("name")).collect();
            Some((Form::GeneratedHostsLine, words.join(" ")))
        }
        _ => {
            let setting = settings(section, None).pop()?;
            Some((Form::Option, format!("{}={}", setting.name, setting.value)))
        }
    }
}

//! The entries in pihole.toml. They are removed from their lists, because Pi-hole rewrites the file without comments.

use std::collections::BTreeMap;

use hosts::sort;
use pihole::{
    CNAME_RECORDS, ComposeVariable, DHCP_HOSTS, DNSMASQ_LINES, Document, HOST_RECORD, HOSTS, Lock,
    Variables,
};

use super::commenting::is_statement;
use super::item::{Form, Item};
use super::{Edit, SettingsFile, Syntax, Unreadable, shown};
use crate::readers::lines::Lines;
use crate::readers::text::check_config_size;

/// The entries, and the options that Pi-hole generates from the settings that affect them.
pub(super) fn items(file: &SettingsFile) -> Result<Vec<Item<'_>>, String> {
    let document = parse(&file.text)?;
    let lines = Lines::of(&file.text);
    let option = |text: &str| Item::new(file, 1, Form::Option, text);

    let domain = document.domain().unwrap_or("lan");
    let mut items = vec![option(&format!("domain={domain}"))];
    if document.is_on("dns.expandHosts") {
        items.push(option("expand-hosts"));
    }
    if document.is_on("dhcp.active") {
        items.push(option("dhcp-range"));
    }

    for (key, form, prefix) in LISTS {
        if key == DHCP_HOSTS && !document.is_on("dhcp.active") {
            continue;
        }
        for (index, (offset, value)) in document.elements(key).into_iter().enumerate() {
            if is_statement(value) && !value.trim().contains('\n') {
                items.push(Item {
                    element: Some((key, index)),
                    ..Item::new(file, lines.at(offset), form, &format!("{prefix}{value}"))
                });
            }
        }
    }
    Ok(items)
}

/// The text without these entries. A list that only the user can change stays as it is.
pub(super) fn without(file: &SettingsFile, entries: &[&Item<'_>]) -> Result<String, String> {
    let document = parse(&file.text)?;
    let removed = sort::set(entries.iter().filter_map(|entry| entry.element));
    let mut changes = Vec::new();
    for (key, ..) in LISTS {
        let old = document.list(key);
        let numbered = old.iter().copied().enumerate();
        let kept = numbered.filter(|(index, _)| !removed.contains(&(key, *index)));
        let kept: Vec<_> = kept.map(|(_, value)| value).collect();
        if kept != old && document.lock(key, &Variables::default()).is_none() {
            changes.push((key, kept));
        }
    }
    edited(&document, &changes)
}

/// The lists of the pihole.toml among `files` that only the user can change, each with the reason.
pub(super) fn locks(files: &[SettingsFile]) -> Result<BTreeMap<&'static str, String>, Unreadable> {
    let mut locks = BTreeMap::new();
    for file in files.iter().filter(|file| file.syntax == Syntax::PiHole) {
        let document = parse(&file.text).map_err(|why| Unreadable::new(&file.path, why))?;
        for (key, ..) in LISTS {
            let why = match document.lock(key, &Variables::default()) {
                Some(Lock::Variable) => {
                    format!("the variable {} sets it", ComposeVariable::name_of(key))
                }
                Some(Lock::ReadOnly) => "Pi-hole has misc.readOnly".to_owned(),
                None => continue,
            };
            locks.insert(key, why);
        }
    }
    Ok(locks)
}

/// The text of a pihole.toml with nothing but these entries of `file`, and that text without them.
pub(super) fn excerpt(
    file: &SettingsFile,
    entries: &[&Item<'_>],
) -> Result<(String, String), String> {
    let document = parse(&file.text)?;
    let elements = sort::set(entries.iter().filter_map(|entry| entry.element));
    let lists = LISTS.map(|(key, ..)| {
        let numbered = document.list(key).into_iter().enumerate();
        let own = numbered.filter(|(index, _)| elements.contains(&(key, *index)));
        (key, own.map(|(_, value)| value).collect())
    });
    Ok((edited(&parse(BLANK)?, &lists)?, BLANK.to_owned()))
}

/// Puts the entries that `edit` has removed back at their positions.
pub(super) fn restored(edit: &Edit, current: &str) -> Result<String, String> {
    let before = parse(&edit.before)?;
    let after = parse(&edit.after)?;
    let document = parse(current)?;
    let mut changes = Vec::new();
    for (key, ..) in LISTS {
        let mut values = document.list(key);
        let not_missing = sort::set(values.iter().copied().chain(after.list(key)));
        for (index, value) in before.list(key).into_iter().enumerate() {
            if not_missing.contains(value) {
                continue;
            }
            if document.is_from_variable(key) || (key == HOST_RECORD && !values.is_empty()) {
                return Err(format!(
                    "{key} was set anew, and cannot take `{}` back",
                    shown(value)
                ));
            }
            values.insert(index.min(values.len()), value);
        }
        changes.push((key, values));
    }
    edited(&document, &changes)
}

/// Removes the entries that `edit` has removed, wherever they are in their lists now.
pub(super) fn disabled_again(edit: &Edit, current: &str) -> Result<String, String> {
    let before = parse(&edit.before)?;
    let after = parse(&edit.after)?;
    let document = parse(current)?;
    let mut changes = Vec::new();
    for (key, ..) in LISTS {
        let moved = &sort::set(before.list(key)) - &sort::set(after.list(key));
        let mut values = document.list(key);
        values.retain(|value| !moved.contains(value));
        if !document.is_from_variable(key) {
            changes.push((key, values));
        }
    }
    edited(&document, &changes)
}

fn parse(text: &str) -> Result<Document<'_>, String> {
    check_config_size(text.len()).map_err(|(_, fault)| fault.to_string())?;
    Document::parse(text).map_err(|cause| cause.to_string())
}

fn edited(document: &Document<'_>, lists: &[(&str, Vec<&str>)]) -> Result<String, String> {
    document
        .with_lists(lists)
        .map_err(|cause| cause.to_string())
}

/// A file whose lists all count, and are empty.
const BLANK: &str = "[dns]\n[dhcp]\nactive = true\n[misc]\n";

/// The settings with entries, and what Pi-hole writes before each for its dnsmasq.
const LISTS: [(&str, Form, &str); 5] = [
    (HOSTS, Form::GeneratedHostsLine, ""),
    (HOST_RECORD, Form::Option, "host-record="),
    (DHCP_HOSTS, Form::Option, "dhcp-host="),
    (CNAME_RECORDS, Form::Option, "cname="),
    (DNSMASQ_LINES, Form::Option, ""),
];

//! The entries in pihole.toml. They are removed from their lists, because Pi-hole rewrites the file without comments.

use std::ops::Range;

use hosts::sort;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::commenting::is_statement;
use super::item::{Form, Item};
use super::newer_entries::Superseded;
use super::{Edit, SettingsFile, shown};
use crate::compose_variable::ComposeVariable;
use crate::lines::Lines;
use crate::pihole::check_tokens;
use crate::text::check_config_size;

/// Whether Pi-hole restarts itself when its pihole.toml changes in this way. It ignores an invalid file.
pub fn restarts_pihole(before: &str, after: &str) -> bool {
    let (Ok(before), Ok(after)) = (Document::parse(before), Document::parse(after)) else {
        return false;
    };
    LISTS
        .iter()
        .any(|(key, form, _)| *form == Form::Option && before.values(key) != after.values(key))
}

/// The entries, and the options that Pi-hole generates from the settings that affect them.
pub(super) fn items(file: &SettingsFile) -> Result<Vec<Item<'_>>, String> {
    let document = Document::parse(&file.text)?;
    let lines = Lines::of(&file.text);
    let option = |text: &str| Item::new(file, 1, Form::Option, text);

    // The domain is a table since version 6.3.
    let domain = document
        .get("dns.domain.name")
        .or(document.get("dns.domain"));
    let domain = domain
        .and_then(|value| value.get_ref().as_str())
        .unwrap_or("lan");
    let mut items = vec![option(&format!("domain={domain}"))];
    if document.is_on("dns.expandHosts") {
        items.push(option("expand-hosts"));
    }
    if document.is_on("dhcp.active") {
        items.push(option("dhcp-range"));
    }

    for (key, form, prefix) in LISTS {
        if key == "dhcp.hosts" && !document.is_on("dhcp.active") {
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

/// The text without these entries. `manual` gets an order for each list that only the user can change.
pub(super) fn without(
    file: &SettingsFile,
    entries: &[&Item<'_>],
    manual: &mut Vec<String>,
) -> Result<String, String> {
    let document = Document::parse(&file.text)?;
    let removed = sort::set(entries.iter().filter_map(|entry| entry.element));
    let mut changes = Vec::new();
    for (key, ..) in LISTS {
        let old = document.values(key);
        let numbered = old.iter().copied().enumerate();
        let kept = numbered.filter(|(index, _)| !removed.contains(&(key, *index)));
        let kept: Vec<_> = kept.map(|(_, value)| value).collect();
        if kept == old {
            continue;
        }
        if document.is_from_variable(key) {
            let variable = ComposeVariable::new(key, &kept);
            manual.push(format!(
                "write `{}` into the compose file (if `environment:` is a list: `{}`), and run `docker compose up -d`",
                variable.in_mapping(),
                variable.in_list()
            ));
        } else if !file.is_writable || document.is_on("misc.readOnly") {
            manual.push(format!(
                "set {key} to {} in {}, which is read-only",
                rendered(key, &kept),
                file.path
            ));
        } else {
            changes.push((document.span(key)?, rendered(key, &kept)));
        }
    }
    Ok(replaced(&file.text, changes))
}

/// Puts the entries that `edit` has removed back at their positions.
pub(super) fn restored(edit: &Edit, current: &str) -> Result<String, String> {
    let before = Document::parse(&edit.before)?;
    let after = Document::parse(&edit.after)?;
    let document = Document::parse(current)?;
    let mut changes = Vec::new();
    for (key, ..) in LISTS {
        let present = document.values(key);
        let not_missing = sort::set(present.iter().copied().chain(after.values(key)));
        let mut values = present.clone();
        for (index, value) in before.values(key).into_iter().enumerate() {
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
        if values != present {
            changes.push((document.span(key)?, rendered(key, &values)));
        }
    }
    Ok(replaced(current, changes))
}

/// The text with only the remainders of these entries, which are in the order of their lists.
/// Those that do not fit into the single host record of the `current` text become lines for dnsmasq.
pub(super) fn with_remainders(
    text: &str,
    entries: &[Superseded<'_>],
    current: &str,
) -> Result<String, String> {
    let has_host_record = !Document::parse(current)?.values(HOST_RECORD).is_empty();
    let mut further_lines = Vec::new();
    let document = Document::parse(text)?;
    let mut changes = Vec::new();
    for (key, _, prefix) in LISTS {
        let mut values = document.values(key);
        for entry in entries.iter().rev() {
            if let Some((list, index)) = entry.item.element
                && list == key
            {
                values.remove(index);
                for remainder in entry.remainders.iter().rev() {
                    if key == HOST_RECORD && (has_host_record || !values.is_empty()) {
                        further_lines.push(remainder.as_str());
                    } else {
                        values.insert(index, remainder.strip_prefix(prefix).unwrap_or(remainder));
                    }
                }
            }
        }
        if key == DNSMASQ_LINES {
            values.append(&mut further_lines);
        }
        if values != document.values(key) {
            changes.push((document.span(key)?, rendered(key, &values)));
        }
    }
    Ok(replaced(text, changes))
}

/// Removes the entries that `edit` has removed, wherever they are in their lists now.
pub(super) fn disabled_again(edit: &Edit, current: &str) -> Result<String, String> {
    let before = Document::parse(&edit.before)?;
    let after = Document::parse(&edit.after)?;
    let document = Document::parse(current)?;
    let mut changes = Vec::new();
    for (key, ..) in LISTS {
        let moved = &sort::set(before.values(key)) - &sort::set(after.values(key));
        let mut values = document.values(key);
        values.retain(|value| !moved.contains(value));
        if values != document.values(key) && !document.is_from_variable(key) {
            changes.push((document.span(key)?, rendered(key, &values)));
        }
    }
    Ok(replaced(current, changes))
}

/// A parsed pihole.toml. Keys are written with dots.
struct Document<'a> {
    text: &'a str,
    table: DeTable<'a>,
}

impl<'a> Document<'a> {
    fn parse(text: &'a str) -> Result<Self, String> {
        check_config_size(text.len())
            .and_then(|()| check_tokens(text, &Lines::of(text)))
            .map_err(|(_, fault)| fault.to_string())?;
        let table = DeTable::parse(text)
            .map_err(|error| format!("it is not valid TOML: {}", error.message()))?;
        Ok(Self {
            text,
            table: table.into_inner(),
        })
    }

    fn get(&self, key: &str) -> Option<&Spanned<DeValue<'a>>> {
        let mut parts = key.split('.');
        let mut value = self.table.get(parts.next()?)?;
        for part in parts {
            value = value.get_ref().as_table()?.get(part)?;
        }
        Some(value)
    }

    fn span(&self, key: &str) -> Result<Range<usize>, String> {
        let value = self
            .get(key)
            .filter(|value| value.get_ref().is_array() || value.get_ref().is_str());
        value
            .map(Spanned::span)
            .ok_or_else(|| format!("it lacks the setting {key}"))
    }

    fn is_on(&self, key: &str) -> bool {
        self.get(key).and_then(|value| value.get_ref().as_bool()) == Some(true)
    }

    /// Pi-hole says so in a comment after the value.
    fn is_from_variable(&self, key: &str) -> bool {
        let rest = self
            .get(key)
            .and_then(|value| self.text.get(value.span().end..)?.lines().next());
        rest.is_some_and(|comment| comment.contains("### CHANGED (env)"))
    }

    /// The texts of a list, or a single text, each after its offset in the file.
    fn elements(&self, key: &str) -> Vec<(usize, &str)> {
        let Some(value) = self.get(key) else {
            return Vec::new();
        };
        let elements = match value.get_ref().as_array() {
            Some(array) => array.iter().collect(),
            None => vec![value],
        };
        let texts = elements
            .into_iter()
            .filter_map(|element| Some((element.span().start, element.get_ref().as_str()?)));
        texts.filter(|(_, text)| !text.is_empty()).collect()
    }

    fn values(&self, key: &str) -> Vec<&str> {
        self.elements(key)
            .into_iter()
            .map(|(_, value)| value)
            .collect()
    }
}

/// The value of a setting. TOML reads the strings of JSON, but needs an escape for DEL.
fn rendered(key: &str, values: &[&str]) -> String {
    let value = if key == HOST_RECORD {
        serde_json::Value::from(values.concat())
    } else {
        serde_json::Value::from(values)
    };
    value.to_string().replace('\u{7f}', "\\u007f")
}

fn replaced(text: &str, mut changes: Vec<(Range<usize>, String)>) -> String {
    sort::by_key(&mut changes, |(span, _)| span.start);
    let mut text = text.to_owned();
    for (span, value) in changes.into_iter().rev() {
        text.replace_range(span, &value);
    }
    text
}

/// The only setting with one entry instead of a list.
const HOST_RECORD: &str = "dns.hostRecord";

const DNSMASQ_LINES: &str = "misc.dnsmasq_lines";

/// The settings with entries, and what Pi-hole writes before each for its dnsmasq.
const LISTS: [(&str, Form, &str); 5] = [
    ("dns.hosts", Form::GeneratedHostsLine, ""),
    (HOST_RECORD, Form::Option, "host-record="),
    ("dhcp.hosts", Form::Option, "dhcp-host="),
    ("dns.cnameRecords", Form::Option, "cname="),
    (DNSMASQ_LINES, Form::Option, ""),
];

//! Finds the rules that only keep the other types of one entry local, such as those of an export.
//!
//! Such a rule is disabled together with its entry: dnsmasq would prefer it to the rule that leads to the node.

use std::collections::BTreeSet;

use hosts::HostFields;

use super::item::{Form, Item, Items};

/// The numbers of the rules for exactly the name or the wildcard of one of the `records` whose entry is `disabled`.
pub(super) fn of_moved_records(
    items: &Items<'_>,
    records: &[(u32, HostFields)],
    disabled: &BTreeSet<u32>,
) -> Vec<u32> {
    let mut moved = BTreeSet::new();
    let mut staying = BTreeSet::new();
    for (number, record) in records {
        if disabled.contains(number) {
            moved.insert(record.name().to_string());
        } else {
            staying.insert(record.name().to_string());
        }
    }
    let rules = Vec::from_iter(
        items
            .numbered()
            .filter_map(|(number, item)| Some((number, rule(item)?))),
    );
    // The rule of a plain name also covers the names below it, unless these have their own.
    let with_rule_below = BTreeSet::from_iter(
        rules
            .iter()
            .filter_map(|(_, (pattern, _))| pattern.strip_prefix("*.")),
    );

    let mut numbers = Vec::new();
    for &(number, (pattern, server)) in &rules {
        let is_exact = pattern.starts_with("*.") || with_rule_below.contains(pattern);
        if server.is_empty() && is_exact && moved.contains(pattern) && !staying.contains(pattern) {
            numbers.push(number);
        }
    }
    numbers
}

/// The first pattern of a `server` or `local` option, and the text after it.
fn rule<'a>(item: &'a Item<'_>) -> Option<(&'a str, &'a str)> {
    match item.text.split_once("=/")? {
        ("server" | "local", value) if item.form == Form::Option => value.split_once('/'),
        _ => None,
    }
}

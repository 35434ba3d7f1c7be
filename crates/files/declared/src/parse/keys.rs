//! Mappings with known keys, and the fields that hosts, records and failover names share.

use std::collections::BTreeMap;
use std::error::Error;

use hosts::{Aliases, Comment, HostFields, Hostname, InvalidTtl, Mac, Tag, Tags, Ttl, shorten};

use super::domain::Domain;
use crate::yaml::{LineError, Node};

pub(crate) const FILE: &[&str] = &["owner", "domain", "hosts", "records", "failover"];
pub(crate) const HOST: &[&str] = &[
    "ip", "aliases", "mac", "site", "ttl", "tags", "comment", "disabled",
];
pub(crate) const RECORD: &[&str] = &["data", "ttl", "tags", "comment", "disabled"];
/// One address of a failover name.
pub(crate) const TARGET: &[&str] = &["ip", "aliases", "mac", "ttl", "tags", "comment", "disabled"];
pub(crate) const FAILOVER: &[&str] = &[
    "to",
    "check",
    "interval",
    "timeout",
    "status",
    "send",
    "contains",
    "host",
    "down-after",
    "stay",
    "elected",
    "autonomous",
    "site",
    "aliases",
    "ttl",
    "tags",
    "comment",
];

/// A mapping in which each key is known, and occurs once. Keys that begin with `x-` are ignored.
pub(super) struct Keys<'a> {
    node: &'a Node,
    values: BTreeMap<&'a str, &'a Node>,
}

impl<'a> Keys<'a> {
    pub(super) fn of(node: &'a Node, known: &[&str]) -> Result<Self, LineError> {
        let mut values = BTreeMap::new();
        let mut seen = Seen::default();
        for [key, value] in node.pairs()? {
            let name = key.text()?;
            if name.starts_with("x-") {
                continue;
            }
            if !known.contains(&name) {
                return Err(key.error(unknown(name, known)));
            }
            seen.add(name.to_owned(), key)?;
            values.insert(name, value);
        }
        Ok(Self { node, values })
    }

    /// As [`Self::of`]; a single value stands for a mapping with only the key `main`.
    pub(super) fn or_value(
        node: &'a Node,
        main: &'a str,
        known: &[&str],
    ) -> Result<Self, LineError> {
        if node.is_mapping() {
            return Self::of(node, known);
        }
        node.text()?;
        let values = BTreeMap::from([(main, node)]);
        Ok(Self { node, values })
    }

    pub(super) fn get(&self, key: &str) -> Option<&'a Node> {
        self.values.get(key).copied()
    }

    pub(super) fn required(&self, key: &str) -> Result<&'a Node, LineError> {
        let missing = || self.node.error(format!("the key `{key}` is missing"));
        self.get(key).ok_or_else(missing)
    }

    pub(super) fn parse<T, E: Error>(
        &self,
        key: &str,
        parse: impl FnOnce(&str) -> Result<T, E>,
    ) -> Result<Option<T>, LineError> {
        self.get(key).map(|node| node.parse(parse)).transpose()
    }

    pub(super) fn flag(&self, key: &str) -> Result<bool, LineError> {
        let Some(node) = self.get(key) else {
            return Ok(false);
        };
        match node.text()?.to_ascii_lowercase().as_str() {
            "true" | "yes" => Ok(true),
            "false" | "no" => Ok(false),
            _ => Err(node.error(format!("`{key}` must be true or false"))),
        }
    }

    /// Sets those fields of `row` that the mapping has.
    pub(super) fn fill(
        &self,
        mut row: HostFields,
        domain: &Domain,
    ) -> Result<HostFields, LineError> {
        if let Some(node) = self.get("aliases") {
            let full_name = |name: &str| Hostname::parse(&domain.complete(name));
            let names = node.items().iter().map(|item| item.parse(full_name));
            let aliases = Aliases::new(names.collect::<Result<_, _>>()?);
            let aliases = aliases.map_err(|error| node.invalid(&error))?;
            row.aliases = aliases.without(&row.hostname);
        }
        if let Some(node) = self.get("tags") {
            let tags = node.items().iter().map(|item| item.parse(Tag::parse));
            let tags = Tags::new(tags.collect::<Result<_, _>>()?);
            row.tags = tags.map_err(|error| node.invalid(&error))?;
            if row.applied_by().is_some() {
                return Err(node.error("remove the `applied-by:` tag: the key `owner` sets it"));
            }
        }
        // An editor that saves `é` as two characters must not cause drift.
        if let Some(comment) = self.parse("comment", |text| {
            Comment::parse_optional(&hosts::composed(text))
        })? {
            row.comment = comment;
        }
        row.mac = self.parse("mac", str::parse::<Mac>)?.or(row.mac);
        row.ttl = self.parse("ttl", ttl)?.or(row.ttl);
        row.enabled &= !self.flag("disabled")?;
        Ok(row)
    }
}

/// The keys of a mapping in their canonical spelling, each with its line.
#[derive(Default)]
pub(super) struct Seen(BTreeMap<String, u32>);

impl Seen {
    pub(super) fn add(&mut self, canonical: String, key: &Node) -> Result<(), LineError> {
        if let Some(first) = self.0.get(&canonical) {
            return Err(key.error(format!(
                "duplicate key `{canonical}`: it is already on line {first}"
            )));
        }
        self.0.insert(canonical, key.line);
        Ok(())
    }
}

fn unknown(key: &str, known: &[&str]) -> String {
    let key = shorten(key);
    let distance = |other: &str| strsim::osa_distance(&key.to_lowercase(), other);
    match known.iter().min_by_key(|other| distance(other)) {
        Some(nearest) if distance(nearest) <= (key.len() / 2).min(2) => {
            format!("unknown key `{key}`: did you mean `{nearest}`?")
        }
        _ => format!("unknown key `{key}`: use {}", known.join(", ")),
    }
}

/// Accepts the units of zone files, and those of other times, as `--ttl` does.
fn ttl(text: &str) -> Result<Ttl, InvalidTtl> {
    match (text.parse(), humantime::parse_duration(text)) {
        (Err(_), Ok(time)) if time.subsec_nanos() == 0 => time.as_secs().to_string().parse(),
        (parsed, _) => parsed,
    }
}

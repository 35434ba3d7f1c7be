//! What a migration imports of DNS rewrites. All functions are pure.

use crate::sharing::adguard::rows::names_of;
use dns::ShortNames;
use dns_compare::Source;
use hosts::{Host, HostFields, RecordType, Removed};
use migrate::entries::{DeletedName, Plan, Remark};
use resolving::adguard::{Row, rows::shareable};
use std::net::IpAddr;

/// The import of the rewrites that the node would share. The node alone would drop a name that an undo has deleted.
pub(super) fn plan(
    list: &[Row],
    cluster: &[Host],
    removed: &Removed,
    short_names: &ShortNames,
) -> Plan {
    let mut plan = Plan::default();
    let shared = shareable(
        &without_removed(list, removed),
        &Vec::from_iter(cluster.iter().map(|row| row.fields.clone())),
    );
    for (line, row) in (1..).zip(list) {
        if !row.enabled || row.marker().is_some() {
            continue;
        }
        let Some(fields) = fields_of(row) else {
            plan.kept
                .push(remark(line, row, "only AdGuard Home has such rules"));
            continue;
        };

        let rivals = Vec::from_iter(cluster.iter().filter(|other| are_rivals(other, &fields)));
        if let Some(same) = rivals
            .iter()
            .find(|other| other.enabled && other.data == fields.data)
            .copied()
            .or_else(|| {
                cluster
                    .iter()
                    .find(|other| completes_to(other, &fields, short_names))
            })
        {
            plan.shared.insert(same.id);
        } else if removed.has_row(&fields) {
            plan.outdated.push(remark(
                line,
                row,
                "it was deleted or changed in the cluster",
            ));
            if let Ok(address) = row.answer.parse() {
                let name = fields.name();
                plan.deleted_names.push(DeletedName { name, address });
            }
            continue;
        } else if let Some(other) = rivals.first() {
            // A list has the CNAMEs of the cluster as addresses. The comparison finds a wrong one.
            if !is_cname(other) || is_cname(&fields) {
                let state = if other.enabled { "" } else { ", disabled" };
                plan.conflicts.push(remark(
                    line,
                    row,
                    format!("the cluster has {}{state}", other.data),
                ));
            }
            continue;
        } else if !shared.contains(&fields) {
            let why = if is_cname(&fields) {
                "a migration takes a CNAME only to a name of the cluster, and without other rules for that name"
            } else {
                "other resolvers could not combine it with its exception or CNAME"
            };
            plan.kept.push(remark(line, row, why));
            continue;
        } else if plan.rows.iter().all(|(_, other)| *other != fields) {
            plan.rows.push((None, fields.clone()));
        }

        if fields.data.is_wildcard() {
            plan.counts.wildcards += 1;
        } else if fields.is_record() {
            plan.counts.cnames += 1;
        } else {
            plan.counts.hosts += 1;
        }
    }
    plan
}

pub(super) fn without_removed(list: &[Row], removed: &Removed) -> Vec<Row> {
    let mut list = list.to_vec();
    list.retain(|row| fields_of(row).is_none_or(|fields| !removed.has_row(&fields)));
    list
}

/// The list in the syntax from which the comparison takes its questions.
pub(super) fn source(list: &[Row]) -> Source {
    let mut text = String::new();
    for row in list.iter().filter(|row| row.marker().is_none()) {
        text += &if row.answer.parse::<IpAddr>().is_ok() {
            format!("{} {}\n", row.answer, row.domain)
        } else if row.is_exception() {
            format!("name: {}\n", row.domain)
        } else {
            format!("cname: {} {}\n", row.domain, row.answer)
        };
    }
    Source {
        file: LIST.to_owned(),
        text,
    }
}

pub(super) fn fields_of(row: &Row) -> Option<HostFields> {
    let entry = row.entry()?;
    let kind = match entry.value.parse() {
        Ok(IpAddr::V4(_)) => "A",
        Ok(IpAddr::V6(_)) => "AAAA",
        Err(_) => "CNAME",
    };
    HostFields::parse_record(&entry.name, kind, &entry.value).ok()
}

/// Whether a row of the cluster answers the same question as a rewrite.
fn are_rivals(row: &HostFields, rewrite: &HostFields) -> bool {
    row.names().any(|name| *name == rewrite.hostname)
        && row.data.is_wildcard() == rewrite.data.is_wildcard()
        && (row.data.kind() == rewrite.data.kind() || is_cname(row) || is_cname(rewrite))
}

/// Whether a rewrite is the completed form of a row of the cluster. The comparison finds a wrong address of a CNAME.
fn completes_to(row: &HostFields, rewrite: &HostFields, short_names: &ShortNames) -> bool {
    let (short, domain) = rewrite
        .hostname
        .as_str()
        .split_once('.')
        .unwrap_or_default();
    let added = rewrite
        .address()
        .and_then(|address| short_names.domain(address));
    added.is_some_and(|added| added.as_str() == domain)
        && row.enabled
        && (row.data == rewrite.data || is_cname(row))
        && names_of(row).iter().any(|name| name == short)
}

fn is_cname(row: &HostFields) -> bool {
    row.data.kind() == RecordType::CNAME
}

fn remark(line: u32, row: &Row, why: impl Into<String>) -> Remark {
    Remark {
        path: LIST.to_owned(),
        line,
        text: format!("{} {}", row.domain, row.answer),
        why: why.into(),
    }
}

const LIST: &str = "DNS rewrites";

#[cfg(test)]
mod tests {
    use super::*;

    fn list(text: &str) -> Vec<Row> {
        let pairs = text.split(", ").filter_map(|row| row.split_once(' '));
        pairs
            .map(|(domain, answer)| Row {
                domain: domain.to_owned(),
                answer: answer.to_owned(),
                enabled: true,
            })
            .collect()
    }

    #[test]
    fn a_rewrite_is_imported_only_if_other_resolvers_can_answer_it() {
        let plan = plan(
            &list(
                "files.lan nas.lan, nas.lan 10.0.0.8, nas.lan 10.0.0.8, *.apps.lan files.lan, _acme.apps.lan A, \
                 out.lan example.org, a.lan b.lan, b.lan a.lan, *.example.com 10.0.0.9, www.example.com A",
            ),
            &[],
            &Removed::default(),
            &ShortNames::default(),
        );
        let imported = Vec::from_iter(plan.rows.iter().flat_map(|(_, row)| names_of(row)));
        assert_eq!(imported, ["files.lan", "nas.lan", "*.apps.lan"]);
        assert_eq!(plan.kept.len(), 6);
    }

    #[test]
    fn a_completed_name_has_the_domain_of_the_site_and_the_address_of_its_host() {
        let short_names = ShortNames::of_options(&["lan".into()]).unwrap();
        let host = HostFields::parse_record("tv", "A", "10.0.0.1").unwrap();
        let rows = list("tv.lan 10.0.0.1, tv.lan 10.0.0.2, tv.home 10.0.0.1, *.tv.lan 10.0.0.1");
        let found = rows
            .iter()
            .map(|row| completes_to(&host, &fields_of(row).unwrap(), &short_names));
        assert_eq!(Vec::from_iter(found), [true, false, false, false]);
    }
}

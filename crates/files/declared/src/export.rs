//! Writes the rows of a cluster as a first file.

mod order;

use std::collections::{BTreeMap, BTreeSet};

use hosts::failover::Site;
use hosts::limits::TAGS_MAX;
use hosts::{Data, Host, Owner, RecordName, RecordSet, sort};

use self::order::FirstHosts;
use crate::describe::{list, list_fields, one_or_list, own_fields, scalar};
use crate::plan::{has_tag, owner_tag};

/// A file, and what it lacks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Export {
    pub text: String,
    /// Names that expire, belong to a machine of the cluster or to another owner, or have no room for the tag of this one.
    pub left_out: BTreeSet<RecordName>,
}

/// Writes the rows that `owner` has or can adopt.
///
/// A list of a failover name gets the check of its first host, and priorities without gaps.
pub fn export(owner: &Owner, rows: &[Host]) -> Export {
    let foreign = foreign_sets(owner, rows);
    let tag = owner.tag();
    let mut left_out = BTreeSet::new();
    let mut sections = [Names::new(), Names::new(), Names::new()];
    let [hosts, records, failover] = &mut sections;
    for row in rows {
        if !has_tag(row, &tag) && row.record_sets().any(|set| foreign.contains(&set)) {
            left_out.insert(row.name());
        } else if row.is_record() {
            records.entry(row.name()).or_default().push(row);
        } else if row.failover().is_some() {
            failover.entry(row.name()).or_default().push(row);
        } else {
            hosts.entry(row.name()).or_default().push(row);
        }
    }

    let mut text = format!("owner: {}\n", scalar(owner));
    if hosts.is_empty() {
        text += "hosts: {}\n";
    }
    let first = FirstHosts::among(hosts.values().chain(failover.values()).flatten().copied());
    let mut texts = [
        section("hosts", first.order(hosts), |rows| {
            entries("ip", rows, "    ")
        }),
        section("records", records.iter().collect(), record_types),
        section("failover", first.order(failover), failover_lists),
    ];
    if first.count_behind_other_section(hosts) > first.count_behind_other_section(failover) {
        texts.rotate_right(1);
    }
    text.extend(texts);
    Export { text, left_out }
}

type Names<'a> = BTreeMap<RecordName, Vec<&'a Host>>;

/// The sets that the file must not declare, because its apply would change a row that it cannot have.
fn foreign_sets(owner: &Owner, rows: &[Host]) -> BTreeSet<RecordSet> {
    let tag = owner.tag();
    let mut adoptable = BTreeMap::<RecordSet, Vec<&Host>>::new();
    let mut pending = Vec::new();
    for row in rows.iter().filter(|row| !has_tag(row, &tag)) {
        if owner_tag(row).is_some()
            || row.is_of_node()
            || row.expires.is_some()
            || row.tags.len() == TAGS_MAX
        {
            pending.push(row);
            continue;
        }
        for set in row.record_sets() {
            adoptable.entry(set).or_default().push(row);
        }
    }

    // A row that shares a set with one that is left out is left out, too, with all its sets.
    let mut foreign = BTreeSet::new();
    while let Some(row) = pending.pop() {
        for set in row.record_sets() {
            pending.extend(adoptable.remove(&set).unwrap_or_default());
            foreign.insert(set);
        }
    }
    foreign
}

/// `value` returns what follows the colon of a name, with its line ends.
fn section(
    title: &str,
    names: Vec<(&RecordName, &Vec<&Host>)>,
    value: fn(&[&Host]) -> String,
) -> String {
    if names.is_empty() {
        return String::new();
    }
    let mut text = format!("{title}:\n");
    for (name, rows) in names {
        text += &format!("  {}:{}", scalar(name), value(rows));
    }
    text
}

/// One entry on the line of its key, or several on a line each.
fn entries(key: &str, rows: &[&Host], indent: &str) -> String {
    if let [only] = rows {
        return format!(" {}\n", entry(key, only));
    }
    let mut text = String::from("\n");
    for row in rows {
        text += &format!("{indent}- {}\n", entry(key, row));
    }
    text
}

fn entry(key: &str, row: &Host) -> String {
    let data = scalar(data_text(&row.data));
    let fields = own_fields(row);
    if fields.is_empty() {
        return data;
    }
    let mut text = format!("{{{key}: {data}");
    for (key, value) in fields {
        text += &format!(", {key}: {value}");
    }
    text + "}"
}

/// The data, without the quotes of a zone file if it needs none.
fn data_text(data: &Data) -> String {
    let text = data.notation();
    let bare = text.trim_matches('"');
    if Data::parse(data.kind(), data.is_wildcard(), bare).is_ok_and(|again| again == *data) {
        return bare.to_owned();
    }
    text
}

fn record_types(rows: &[&Host]) -> String {
    let mut text = String::from("\n");
    for kind in sort::set(rows.iter().map(|row| row.data.kind())) {
        let mut of_kind = rows.to_vec();
        of_kind.retain(|row| row.data.kind() == kind);
        text += &format!("    {kind}:{}", entries("data", &of_kind, "      "));
    }
    text
}

fn failover_lists(rows: &[&Host]) -> String {
    let mut lists = BTreeMap::<Option<Site>, BTreeMap<Option<u8>, Vec<&Host>>>::new();
    for row in rows {
        for priority in row.priorities() {
            let pools = lists.entry(priority.site).or_default();
            pools.entry(priority.number).or_default().push(row);
        }
    }

    let mut text = String::from("\n");
    for (site, pools) in &lists {
        let pool =
            |rows: &Vec<&Host>| one_or_list(rows.iter().map(|row| entry("ip", row)).collect());
        let mut fields = vec![("to", list(pools.values().map(pool).collect()))];
        fields.extend(site.as_ref().map(|site| ("site", scalar(site))));
        let first = pools.values().flatten().find_map(|row| row.failover());
        fields.extend(first.into_iter().flat_map(list_fields));
        for (index, (key, value)) in fields.iter().enumerate() {
            let start = match (lists.len(), index) {
                (1, _) => "",
                (_, 0) => "- ",
                _ => "  ",
            };
            text += &format!("    {start}{key}: {value}\n");
        }
    }
    text
}

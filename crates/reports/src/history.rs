//! Reports of changes: a table for `log`, or a line for each change for `watch`.

use crate::failover::{MoveView, VerdictView};
use crate::failure::escaped;
use crate::host::{HostView, shown_tags};
use crate::snapshot::{DifferenceView, Differences, Kind};
use crate::status::some;
use crate::table::{Table, or, with_header};
use crate::{Page, Report, escape_controls};
use hosts::Difference;
use hosts::trust::Machine;
use proto::convert::ReceivedChange;
use serde::Serialize;
use std::num::NonZeroU32;

/// A change, with the field names of the API.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct ChangeView {
    /// The revision of the change.
    pub revision: u64,
    /// The revision of the change before it.
    pub previous: u64,
    /// Its time, RFC 3339.
    pub changed_at: String,
    /// The identity of the caller.
    pub changed_by: String,
    /// The caller for people: `root on attic`, `node attic`, or the identity.
    pub changed_by_name: String,
    /// The IP address of the client.
    pub changed_from: Option<String>,
    /// The id of the request.
    pub request_id: String,
    /// The kind of change, one word.
    pub action: String,
    /// What a change of access, a setting or a snapshot concerns, for people: `account alice (editor)`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
    /// The name of the machine whose settings it has saved or deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The addresses that it drained, if it did nothing else.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub drained: Vec<String>,
    /// The addresses that it resumed, if it did nothing else.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub resumed: Vec<String>,
    /// Number of changed hosts. For thousands of them, the cluster does not keep the differences.
    pub hosts: u32,
    /// Number of changed DNS records.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<u32>)]
    pub records: Option<NonZeroU32>,
    /// Each host and record before and after the change.
    pub differences: Differences,
    /// The verdicts that it changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub verdicts: Vec<VerdictView>,
    /// The answers of names with a policy that it changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<MoveView>,
    /// For the action `rejoin`: how long a node has decided alone, as a sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rejoined: Option<String>,
    /// Whether an undo can reverse it, unless later changes are in the way.
    pub undoable: bool,
}

impl From<&ReceivedChange> for ChangeView {
    fn from(change: &ReceivedChange) -> Self {
        Self {
            revision: change.revision.get(),
            previous: change.previous.get(),
            changed_at: change.at.to_string(),
            changed_by: change.by.to_string(),
            changed_by_name: some(escape_controls(&change.by_name))
                .unwrap_or_else(|| change.by.label()),
            object: some(escape_controls(&change.object)),
            machine: Machine::name_in_key(&change.object).map(escape_controls),
            drained: drains(&change.differences, true).unwrap_or_default(),
            resumed: drains(&change.differences, false).unwrap_or_default(),
            changed_from: change.from.map(|ip| ip.to_string()),
            request_id: change.request.to_string(),
            action: escaped(&change.action),
            hosts: change.hosts,
            records: NonZeroU32::new(change.records),
            differences: Differences::of(&change.differences),
            verdicts: change.verdicts.iter().map(VerdictView::from).collect(),
            moves: change.moves.iter().map(MoveView::from).collect(),
            rejoined: some(escaped(&change.rejoined)),
            undoable: change.undoable,
        }
    }
}

/// The addresses whose drain begins or ends; `None` if a difference is another one.
fn drains(differences: &[Difference], begins: bool) -> Option<Vec<String>> {
    let mut addresses = Vec::new();
    for Difference { before, after } in differences {
        let (before, after) = (before.as_ref()?, after.as_ref()?);
        let (old, new) = (before.failover()?, after.failover()?);
        let is_same =
            (&before.data, old.priority, &old.check) == (&after.data, new.priority, &new.check);
        if !is_same || (old.drained, new.drained) != (!begins, begins) {
            return None;
        }
        let address = after.data.to_string();
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }
    Some(addresses)
}

/// Maximum number of hosts, of verdicts and of moves that one line describes.
const NAMED_MAX: usize = 3;

impl ChangeView {
    /// The columns of [`Self::csv_row`].
    pub const CSV_HEADER: [&'static str; 9] = [
        "revision",
        "previous",
        "changed_at",
        "changed_by",
        "request_id",
        "action",
        "hosts",
        "what",
        "changed_from",
    ];

    /// The change as a row of CSV.
    pub fn csv_row(&self) -> Vec<String> {
        vec![
            self.revision.to_string(),
            self.previous.to_string(),
            self.changed_at.clone(),
            self.changed_by.clone(),
            self.request_id.clone(),
            self.action.clone(),
            self.hosts.to_string(),
            self.what(),
            self.changed_from.clone().unwrap_or_default(),
        ]
    }

    /// The change as a line for `--follow` and `watch`.
    pub fn line(&self) -> String {
        let revision = self.revision.to_string();
        let (action, what) = self.for_people();
        let words = [
            &revision,
            &self.changed_at,
            &self.changed_by_name,
            &action,
            &what,
        ];
        words.map(String::as_str).join("  ").trim_end().to_owned()
    }

    /// The action and [`Self::what`] for people. JSON and CSV keep the released words.
    fn for_people(&self) -> (String, String) {
        let what = self.what();
        let action = match &*self.action {
            "remember machine" => "save settings",
            "forget machine" => "delete settings",
            "judge" => return ("health check".to_owned(), what),
            other => return (other.to_owned(), what),
        };
        let machine = self.machine.as_ref().unwrap_or(&what);
        (action.to_owned(), format!("of machine {machine}"))
    }

    /// The object, the first verdicts, moves and changes of hosts, and the numbers of the others.
    fn what(&self) -> String {
        let drained = self.drained.iter().map(|it| format!("drained {it}"));
        let resumed = self.resumed.iter().map(|it| format!("resumed {it}"));
        let timeline = [
            self.object
                .iter()
                .cloned()
                .chain(drained)
                .chain(resumed)
                .collect(),
            first(&self.verdicts, "verdicts"),
            first(&self.moves, "moves"),
            self.rejoined.iter().cloned().collect(),
        ];
        let named = self.differences.0.iter().take(NAMED_MAX);
        let mut parts: Vec<String> = named.map(describe).collect();
        let all = self
            .hosts
            .saturating_add(self.records.map_or(0, NonZeroU32::get));
        match (parts.len(), all as usize) {
            (0, 0) => {}
            (0, all) => parts.push(format!("{all} hosts")),
            (named, all) if named < all => parts.push(format!("{} more", all - named)),
            _ => {}
        }
        [timeline.concat(), parts].concat().join("; ")
    }
}

fn first(items: &[impl ToString], plural: &str) -> Vec<String> {
    let named = items.iter().take(NAMED_MAX).map(ToString::to_string);
    let more = (items.len() > NAMED_MAX).then(|| format!("{} {plural} in all", items.len()));
    named.chain(more).collect()
}

/// The change of a host: `nas.lan: 10.0.0.7 → 10.0.0.8`.
fn describe(difference: &DifferenceView) -> String {
    let (before, after) = (&difference.before, &difference.after);
    let (Some(before), Some(after)) = (before, after) else {
        let sign = if difference.change == Kind::Added {
            "+"
        } else {
            "-"
        };
        let host = before.iter().chain(after).next();
        let host = host.map(|host| match host.kind {
            Some(_) => format!("{sign} {} {}", host.hostname, host.value()),
            None => format!("{sign} {} {}", host.ip_address, host.hostname),
        });
        return host.unwrap_or_default();
    };
    let text = |comment: &Option<String>| comment.clone().unwrap_or_default();
    let tags = |host: &HostView| shown_tags(&host.tags).join(" ");
    let fields = [
        ("", before.value(), after.value()),
        ("", before.hostname.clone(), after.hostname.clone()),
        (
            "aliases ",
            before.aliases.join(" "),
            after.aliases.join(" "),
        ),
        ("tags ", tags(before), tags(after)),
        (
            "lives in ",
            before.home().to_owned(),
            after.home().to_owned(),
        ),
        ("comment ", text(&before.comment), text(&after.comment)),
        ("", before.state().to_owned(), after.state().to_owned()),
        ("policy ", before.policy_summary(), after.policy_summary()),
        ("TTL ", before.ttl_text(), after.ttl_text()),
        ("end ", text(&before.expires_at), text(&after.expires_at)),
        ("MAC ", text(&before.mac), text(&after.mac)),
    ];
    let changed = fields.into_iter().filter(|(_, old, new)| old != new);
    let some = |text: String| match text.is_empty() {
        true => "none".to_owned(),
        false => text,
    };
    let changed = changed.map(|(field, old, new)| format!("{field}{} → {}", some(old), some(new)));
    match changed.collect::<Vec<_>>().join(", ") {
        // The time of `--stay`, which `failover return` sets, is not shown; nor is whether a row is movable.
        fields if fields.is_empty() => format!("{}: {} updated", after.hostname, after.ip_address),
        fields => format!("{}: {fields}", before.hostname),
    }
}

/// Report of `log` and `host history`, the oldest change first.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
#[serde(transparent)]
pub struct Changes(pub Vec<ChangeView>);

impl Report for Changes {
    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no changes\n".to_owned();
        }
        let table = Table::of(&self.0)
            .fixed("REVISION", |change| change.revision)
            .fixed("TIME", |change| &change.changed_at)
            .flowing("BY", |change| &change.changed_by_name)
            .flowing("ACTION", |change| change.for_people().0)
            .flowing("WHAT", |change| page.letters(&change.for_people().1))
            .spare("FROM", |change| or(change.changed_from.as_ref(), ""));
        match page.width {
            Some(_) => table.text(page),
            None => table.fixed("REQUEST", |it| &it.request_id).text(page),
        }
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let rows = self.0.iter().map(ChangeView::csv_row);
        with_header(&ChangeView::CSV_HEADER, rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_row_of_a_machine_has_plain_words_except_in_csv() {
        let change = ChangeView {
            revision: 7,
            previous: 6,
            changed_at: "noon".into(),
            changed_by: "node:11".into(),
            changed_by_name: "node attic".into(),
            changed_from: None,
            request_id: String::new(),
            action: "remember machine".into(),
            object: Some("machine attic (node 11)".into()),
            machine: Machine::name_in_key("machine attic (node 11)").map(str::to_owned),
            drained: Vec::new(),
            resumed: Vec::new(),
            hosts: 0,
            records: None,
            differences: Differences(Vec::new()),
            verdicts: Vec::new(),
            moves: Vec::new(),
            rejoined: None,
            undoable: false,
        };
        let line = "7  noon  node attic  save settings  of machine attic";
        assert_eq!(change.line(), line);
        assert_eq!(change.csv_row()[5], "remember machine");
        let action = "judge".into();
        assert!(
            ChangeView { action, ..change }
                .line()
                .contains("health check")
        );
    }
}

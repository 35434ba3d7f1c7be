//! The report of `migrate`.

use super::Migrate;
use super::sharing::Terms;
use crate::sharing::pihole::rows::removes_rows;
use dns_compare::{Comparison, Difference, Effect};
use migrate::entries::{Counts, Plan, Remark};
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::fmt::Display;

/// What a run has found and done.
#[derive(Serialize, Default)]
pub(super) struct MigrationReport {
    pub(super) state: Outcome,
    resolver: String,
    dry_run: bool,
    /// Whether an earlier run has begun this work.
    pub(super) resumed: bool,
    /// Whether this migration begins to share the resolver's list.
    pub(super) starts_sharing: bool,
    /// That list, if it is the only source of the resolver.
    #[serde(skip)]
    pub(super) complete_list: Option<&'static Terms>,
    /// The limits of that list that apply here.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) limits: Vec<String>,
    #[serde(skip)]
    empties_list: bool,
    #[serde(skip)]
    pub(super) has_ended_sharing: bool,
    /// The entries to disable, at the start of this run.
    entries: Counts,
    /// How many entries stay, although their names are imported.
    copied: usize,
    /// The names with records that resolve only while the node runs, once they are migrated.
    need_node: Vec<String>,
    /// Which public records the migrated wildcards hide.
    #[serde(skip_serializing_if = "Option::is_none")]
    hidden_challenges: Option<String>,
    /// The `address=` lines that stay, and answer while the node is stopped.
    fallbacks: Vec<Remark>,
    /// The `address=` lines that are disabled without an import.
    outdated: Vec<Remark>,
    /// The names of the records that repeat a wildcard below a host.
    repeated_wildcards: Vec<String>,
    /// The hosts of the earlier server whose zone lines are disabled.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ended_zones: Vec<String>,
    /// What the import changes in the hosts of that server.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    import_warnings: Vec<String>,
    /// How many hosts and records the cluster lacked then.
    new_rows: usize,
    /// The revision of the cluster after the import, or after its undo.
    pub(super) revision: Option<u64>,
    /// The files in which entries are disabled or restored.
    pub(super) files: Vec<String>,
    /// What the user has to remove.
    pub(super) manual: Vec<String>,
    /// The entries that contradict the cluster.
    conflicts: Vec<Remark>,
    /// The entries that stay because of a difference in a first try.
    held: Vec<Remark>,
    /// The differences for which this run has made a second try.
    pub(super) first_try_differences: Vec<Difference>,
    /// The other entries that stay.
    kept: Vec<Remark>,
    #[serde(flatten)]
    pub(super) comparison: Comparison,
    pub(super) after_rollback: Option<Comparison>,
    pub(super) notes: Vec<String>,
    #[serde(skip)]
    pub(super) has_shown_differences: bool,
    #[serde(skip)]
    command: String,
    /// The command that takes the connection back.
    #[serde(skip)]
    disconnection: String,
}

#[derive(Serialize, Clone, Copy, Default)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    #[default]
    NothingToDo,
    Planned,
    Migrated,
    /// The user has to remove entries, or to restart a container.
    Waiting,
    RolledBack,
    /// Neither completed nor rolled back.
    Unfinished,
    NothingToUndo,
    UndoPlanned,
    Undone,
    NotShared,
    Unshared,
}

impl MigrationReport {
    pub(super) fn new(resolver: String, arguments: &Migrate) -> Self {
        let disconnection = match &arguments.router {
            Some(name) => format!("router-hosts router remove {}", hosts::shell::word(name)),
            None => "router-hosts dns connect --undo".to_owned(),
        };
        Self {
            disconnection: reports::user_command::spelled(&disconnection),
            resolver,
            dry_run: arguments.dry_run,
            command: arguments.command(),
            ..Self::default()
        }
    }

    pub(super) fn describe(&mut self, plan: &Plan, forwards_records: bool) {
        if forwards_records {
            self.need_node = plan.record_names.iter().cloned().collect();
        }
        self.hidden_challenges = dns::routes::hidden_challenges(&plan.wildcard_domains);
        self.repeated_wildcards.clone_from(&plan.repeated_wildcards);
        self.ended_zones = plan.ended_zones.names();
        self.import_warnings.clone_from(&plan.warnings);
        self.empties_list = removes_rows(plan);
        self.fallbacks.clone_from(&plan.fallbacks);
        self.outdated.clone_from(&plan.outdated);
        self.copied = plan.copied;
        self.entries.clone_from(&plan.counts);
        self.new_rows = plan.rows.len();
        self.files = plan.edits.iter().map(|edit| edit.path.clone()).collect();
        self.manual.clone_from(&plan.manual);
        self.conflicts.clone_from(&plan.conflicts);
        self.held.clone_from(&plan.held);
        self.kept.clone_from(&plan.kept);
    }

    /// The text for a setup, which lists harmless changes only with `-v`.
    pub(super) fn brief(&mut self) -> String {
        if !tracing::enabled!(tracing::Level::INFO) {
            self.comparison.harmless_changes.clear();
            self.comparison.offline_leases.clear();
        }
        self.table(Page {
            width: None,
            color: false,
        })
    }

    /// Whether the resolver has replied to none of the compared questions.
    pub(super) fn is_silent(&self) -> bool {
        let differences = self.comparison.differences.iter();
        let missing = differences
            .filter(|difference| matches!(difference.effect, Effect::NoReply))
            .count();
        missing > 0 && missing >= self.comparison.compared
    }

    /// The lines that the user reads before anything changes.
    pub(super) fn inventory(&self) -> String {
        let mut text = self.staying();
        text.extend(self.limits.iter().flat_map(|limit| [limit.as_str(), "\n"]));
        text += &list(
            "These lines are outdated, and are not imported again:",
            &self.outdated,
            usize::MAX,
        );
        text += &list(
            "The import changes these entries of the earlier server:",
            &self.import_warnings,
            usize::MAX,
        );
        if self.is_only_outdated() {
            return text + &self.without_node();
        }
        if self.may_replace_rows() {
            text +=
                "In the shared list, the cluster's hosts replace the rows that contradict them.\n";
        }
        if self.only_shares() && self.entries.total() + self.new_rows == 0 {
            return text;
        }
        if self.entries.total() == 0 {
            text += &format!("{} has names that the cluster lacks.\n", self.resolver);
            return text + &self.without_node();
        }
        text += &format!("{} has {}.\n", self.resolver, self.entries);
        if self.empties_list {
            text += WITHOUT_SHARING;
        }
        if self.new_rows == 0 && !self.starts_sharing {
            text += if self.entries.total() == 1 {
                "The cluster has it, so it is only disabled.\n"
            } else {
                "The cluster has all of them, so they are only disabled.\n"
            };
        }
        if !self.ended_zones.is_empty() {
            text += &format!(
                "The earlier server's lines also answer for all names below {}. That ends, and is not compared. If you use such \
                 names, add a wildcard (docs/guides/earlier-server.md).\n",
                first_names(&self.ended_zones)
            );
        }
        if let Some(limit) = &self.hidden_challenges {
            text += &format!("Afterwards, {limit}.\n");
        }
        if !self.repeated_wildcards.is_empty() {
            text += &format!(
                "A wildcard does not cover the names below a host, so it is repeated as {}. Update such a record with the wildcard, \
                 and delete it with the host.\n",
                first_names(&self.repeated_wildcards)
            );
        }
        text + &self.without_node()
    }

    /// Which migrated names resolve while the node is stopped.
    fn without_node(&self) -> String {
        let mut text = list(
            "These lines stay. Change their names only with router-hosts:",
            &self.fallbacks,
            KEPT_SHOWN_MAX,
        );
        if !self.need_node.is_empty() {
            text += &format!(
                "Hosts resolve even while the router-hosts service is stopped. These records will resolve only while it runs: {}.\n",
                first_names(&self.need_node)
            );
        }
        text
    }

    /// Whether the list is shared, and no entry is disabled.
    pub(super) const fn only_shares(&self) -> bool {
        self.starts_sharing && self.files.is_empty() && self.manual.is_empty()
    }

    /// Whether the node may replace contradicting rows, which a second try cannot prevent.
    pub(super) fn may_replace_rows(&self) -> bool {
        let mut conflicts = self.conflicts.iter();
        self.starts_sharing
            && conflicts
                .any(|entry| self.complete_list.is_some() || entry.path.ends_with("pihole.toml"))
    }

    /// Whether the run only disables outdated lines.
    pub(super) const fn is_only_outdated(&self) -> bool {
        !self.outdated.is_empty() && self.entries.total() == 0 && self.new_rows == 0
    }

    /// The verb of the question: if all entries stay, their names are only copied.
    pub(super) const fn verb(&self) -> &'static str {
        if self.entries.total() == 0 || self.only_shares() {
            "Copy"
        } else {
            "Move"
        }
    }

    /// The pronoun for the entries.
    pub(super) const fn pronoun(&self) -> &'static str {
        if self.entries.total() == 1 {
            "it"
        } else {
            "them"
        }
    }

    /// Notes the imported names that an undo leaves in the cluster, if there are any.
    pub(super) fn note_staying(&mut self, reason: &str, names: &[String]) {
        if names.is_empty() {
            return;
        }
        let shown = first_names(names);
        self.notes
            .push(format!("The cluster keeps {shown} {reason}."));
    }

    /// The result of the comparison, with both answers and the line of each difference.
    pub(super) fn differences(&self) -> String {
        if self.has_shown_differences || self.comparison.compared == 0 {
            return String::new();
        }
        let mut summary = self.comparison.clone();
        if matches!(self.state, Outcome::Undone) {
            // Those names resolve because their devices have got a lease since the migration.
            summary.offline_leases.clear();
        }
        format!(
            "{summary}\n{}{}",
            items(&self.comparison.differences, DIFFERENCES_SHOWN_MAX),
            self.earlier_differences(&self.comparison)
        )
    }

    /// The differences that are not from the migration, each kind with its cause and its remedy.
    fn earlier_differences(&self, comparison: &Comparison) -> String {
        // A migrated resolver needs its connection.
        let undo = match self.state {
            Outcome::RolledBack | Outcome::Undone => String::new(),
            _ => format!("`{} --undo` and then ", self.command),
        };
        let by_connection = format!(
            "Connecting {} has changed these answers. To reverse that, run {undo}`{}`:",
            self.resolver, self.disconnection
        );
        let by_cluster = format!(
            "The cluster already had other data for these names. If that is wrong, correct it with `{}` or `{}`:",
            reports::user_command::spelled("router-hosts host update"),
            reports::user_command::spelled("router-hosts record update")
        );
        list(
            &by_connection,
            &comparison.connection_differences,
            DIFFERENCES_SHOWN_MAX,
        ) + &list(
            &by_cluster,
            &comparison.cluster_differences,
            DIFFERENCES_SHOWN_MAX,
        )
    }

    /// Whether a static lease stays in the resolver, as for odhcpd. The user keeps editing it there.
    pub(super) fn keeps_static_leases(&self) -> bool {
        let mut entries = self.kept.iter();
        entries.any(|entry| dnsmasq::HostEntry(&entry.text).is_option())
    }

    fn staying(&self) -> String {
        let heading = match self.copied {
            0 => "These entries stay where they are:".to_owned(),
            count => format!(
                "These entries stay where they are; the cluster copies the names of {count} of them. Hosts follow your \
                 edits of static leases; change other entries in both places:"
            ),
        };
        list(&heading, &self.kept, KEPT_SHOWN_MAX)
            + &self.held_entries()
            + &list(
                "These entries contradict the cluster, and are not moved:",
                &self.conflicts,
                usize::MAX,
            )
    }

    fn held_entries(&self) -> String {
        let heading = format!(
            "These entries stay, so that no answer changes. `{} --accept-differences` moves them, too:",
            self.command
        );
        let places = self
            .held
            .iter()
            .map(|entry| format!("{}:{}: {}", entry.path, entry.line, entry.text));
        list(&heading, &Vec::from_iter(places), DIFFERENCES_SHOWN_MAX)
    }

    /// The lines that the user reads before a second try.
    pub(super) fn second_try(&self) -> String {
        let heading = "The first try is rolled back, because it changed these answers:";
        list(heading, &self.first_try_differences, KEPT_SHOWN_MAX)
            + &self.held_entries()
            + "Trying again with the other entries."
    }

    fn manual_steps(&self) -> String {
        list(
            "The command cannot write these settings:",
            &self.manual,
            usize::MAX,
        )
    }

    fn rollback(&self) -> String {
        match &self.after_rollback {
            Some(after) if after.compared == 0 => format!("Rolled back. {NOT_COMPARED}\n"),
            Some(after) if after.difference_count() == 0 && after.harmless == 0 => {
                format!("Rolled back: {} answers as before.\n", self.resolver)
            }
            Some(after) => format!(
                "Rolled back. {after}\n{}{}",
                items(&after.differences, DIFFERENCES_SHOWN_MAX),
                self.earlier_differences(after)
            ),
            None => String::new(),
        }
    }

    /// The text for the outcomes in which a complete list takes the place of entries.
    fn of_complete_list(&self) -> Option<String> {
        let Terms {
            name, consequences, ..
        } = self.complete_list?;
        let Self {
            resolver, command, ..
        } = self;
        match self.state {
            Outcome::NothingToDo => Some(format!("The {name} of {resolver} are shared already.\n")),
            Outcome::Planned if !self.resumed => {
                Some(format!("{}{consequences}\n", self.inventory()))
            }
            Outcome::Migrated => Some(format!(
                "{}The {name} of {resolver} are shared, and list the cluster's names.\nTo go back: {command} --undo\n",
                self.differences()
            )),
            _ => None,
        }
    }
}

impl Report for MigrationReport {
    const CSV: Csv = Csv::Keys(&["state", "resolver", "new_rows", "revision", "compared"]);

    fn table(&self, _: Page) -> String {
        let Self {
            resolver, command, ..
        } = self;
        let files = |heading| list(heading, &self.files, usize::MAX);
        let mut text = self.of_complete_list().unwrap_or_else(|| match self.state {
            Outcome::NothingToDo if !self.conflicts.is_empty() || !self.held.is_empty() => {
                format!(
                    "{}{resolver} has no other entries to move.\n",
                    self.staying()
                )
            }
            Outcome::NothingToDo => {
                format!("{}{resolver} has no entries to move.\n", self.staying())
            }
            Outcome::Planned if self.resumed => {
                format!(
                    "{}A migration has begun; `{command}` continues it.\n",
                    self.manual_steps()
                )
            }
            Outcome::Planned => {
                self.inventory() + &files("Entries would be disabled in:") + &self.manual_steps()
            }
            Outcome::NotShared => "This machine shares no list: nothing was changed.\n".to_owned(),
            Outcome::Unshared => String::new(),
            Outcome::Migrated if self.starts_sharing => format!(
                "{}Pi-hole's Local DNS Records are shared, and list the cluster's hosts.\nTo go back: {command} --undo\n",
                self.differences()
            ),
            Outcome::Migrated => format!("{}To go back: {command} --undo\n", self.differences()),
            Outcome::Waiting => self.differences() + &self.manual_steps(),
            Outcome::RolledBack | Outcome::Unfinished => self.differences() + &self.rollback(),
            Outcome::NothingToUndo => {
                format!("No migration of {resolver} is recorded here: nothing to undo.\n")
            }
            Outcome::UndoPlanned => format!(
                "The migration can be undone.\n{}",
                files("Entries would be restored in:")
            ),
            Outcome::Undone if self.has_ended_sharing => format!(
                "{resolver} no longer shares its list. It has the entries from before the sharing, with the later edits.\n{}",
                self.differences()
            ),
            Outcome::Undone => format!(
                "{resolver} has its own entries again.\n{}",
                self.differences()
            ),
        });
        text.extend(
            self.notes
                .iter()
                .map(|note| reports::user_command::in_message(format!("{note}\n"))),
        );
        if self.dry_run {
            text += "Dry run: nothing was changed.\n";
        }
        escape_controls(&text)
    }
}

/// The first names, and the number of the others.
pub(crate) fn first_names(names: &[String]) -> String {
    let first = names.iter().take(KEPT_SHOWN_MAX).map(String::as_str);
    let mut shown = Vec::from_iter(first).join(", ");
    if names.len() > KEPT_SHOWN_MAX {
        shown += &format!(" and {} more", names.len() - KEPT_SHOWN_MAX);
    }
    shown
}

/// A heading with its items; empty without items.
fn list(heading: &str, all: &[impl Display], shown_max: usize) -> String {
    if all.is_empty() {
        return String::new();
    }
    format!("{heading}\n{}", items(all, shown_max))
}

fn items(all: &[impl Display], shown_max: usize) -> String {
    let mut text = String::from_iter(all.iter().take(shown_max).map(|item| format!("  {item}\n")));
    if all.len() > shown_max {
        text += &format!(
            "  and {} more, which `--format json` lists\n",
            all.len() - shown_max
        );
    }
    text
}

pub(crate) const NOT_COMPARED: &str = "The answers are not compared, because this machine cannot query the resolver. Test a name from another device.";

const WITHOUT_SHARING: &str = "\
Without --share, the names leave Pi-hole's Local DNS Records, and so its Teleporter backups.
If you sync Pi-holes, a replica without a node loses them (docs/guides/sync-tools.md).
";

const KEPT_SHOWN_MAX: usize = 5;
const DIFFERENCES_SHOWN_MAX: usize = 40;

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Host, HostFields, Revision, Timestamp};
    use migrate::entries::{Cluster, SettingsFile, Syntax, plan};

    #[test]
    fn an_undo_does_not_promise_the_names_of_offline_devices() {
        for (state, is_promised) in [(Outcome::Migrated, true), (Outcome::Undone, false)] {
            let report = MigrationReport {
                state,
                comparison: Comparison {
                    compared: 1,
                    harmless: 1,
                    offline_leases: ["tv".to_owned()].into(),
                    ..Comparison::default()
                },
                ..MigrationReport::default()
            };
            let text = report.differences();
            assert_eq!(text.contains("offline"), is_promised, "{text}");
        }
    }

    #[test]
    fn the_inventory_of_a_second_resolver_lists_contradictions_and_imports_no_equal_entry() {
        let rows = &[Host {
            id: "01JD8Q0000000000000000000B".parse().unwrap(),
            fields: HostFields::parse_record("tv.lan", "A", "10.0.0.7").unwrap(),
            version: Revision::default(),
            created: Timestamp::default(),
            updated: Timestamp::default(),
        }];
        let cluster = Cluster {
            rows,
            ..Cluster::default()
        };
        for (address, words) in [
            ("10.0.0.7", "The cluster has it, so it is only disabled."),
            (
                "10.0.0.70",
                "contradict the cluster, and are not moved:\n  /etc/dnsmasq.conf:1: host-record=tv.lan",
            ),
        ] {
            let file = SettingsFile {
                path: "/etc/dnsmasq.conf".into(),
                syntax: Syntax::Dnsmasq,
                text: format!("host-record=tv.lan,{address}\n"),
                is_writable: true,
            };
            let mut report = MigrationReport::default();
            report.describe(&plan(&[file], cluster).unwrap(), true);
            assert_eq!(report.new_rows, 0);
            assert!(report.inventory().contains(words), "{}", report.inventory());
        }
    }
}

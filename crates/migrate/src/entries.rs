//! Plans a migration from the whole settings of a resolver: the rows to import, and the edits that disable their entries.
//!
//! ```text
//! files ──► item (one list for all files) ──► reading (the importers) ──► rows (against the cluster) ──► edits
//! ```
//!
//! An entry is disabled only if the cluster then has all that it says. A plan for the edited files and the imported rows
//! is empty.

mod below_hosts;
mod commenting;
mod counts;
mod definition;
mod device_names;
mod disabling;
mod fallbacks;
mod generated;
mod groups;
mod holding;
mod item;
mod local_rules;
mod loopback;
mod newer_entries;
mod own_rows;
mod pihole_lists;
mod reading;
mod repeated;
mod rows;
mod suspects;
mod uci_leases;
mod uci_return;
mod uci_sections;
mod unread;

use std::collections::{BTreeMap, BTreeSet};

use derive_more::Display;
use dnsmasq::files;
use hosts::{Address, Comment, Host, HostFields, HostId, Hostname, Removed, Ttl};
use hosts_formats::FileFormat;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::content::json_object;
use crate::limits::RECORD_CHARS_MAX;
use crate::{Content, ContentError, ImportFormat, Options, Take};
pub(crate) use commenting::{MARK, is_statement};
pub use counts::Counts;
pub use disabling::{DisabledGroup, Disabling, EntryGroups};
pub use fallbacks::DeletedName;
pub use generated::EndedZones;
use item::{Item, Items};
pub use loopback::loopback_entries;
pub use newer_entries::{NewerEntries, Returned};
pub use own_rows::{OwnRow, OwnRows, own_rows};
use reading::Reading;
pub use suspects::{ChangedAnswer, suspects};
pub use uci_return::{
    UCI_FILE, move_directives_to_uci, move_hosts_to_uci, uci_entries, without_uci_entries,
};
pub use uci_sections::has_dhcp_pool;
pub use unread::unread_sources;

/// The format of a file of a resolver.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Syntax {
    /// Options of dnsmasq.
    Dnsmasq,
    /// A hosts file.
    Hosts,
    /// A file for `dhcp-hostsfile`.
    DhcpHosts,
    /// /etc/ethers.
    Ethers,
    /// pihole.toml.
    PiHole,
    /// /etc/config/dhcp of OpenWrt.
    Uci,
    /// unbound.conf, or a file that it includes.
    Unbound,
}

impl Syntax {
    /// The format of a file of dnsmasq; `None` for a servers file, which has no entries.
    pub const fn of_dnsmasq(content: files::Content) -> Option<Self> {
        match content {
            files::Content::Options => Some(Self::Dnsmasq),
            files::Content::Servers => None,
            files::Content::Hosts => Some(Self::Hosts),
            files::Content::DhcpHosts => Some(Self::DhcpHosts),
            files::Content::Ethers => Some(Self::Ethers),
        }
    }
}

/// A file that a resolver reads, and that no program generates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SettingsFile {
    pub path: String,
    pub syntax: Syntax,
    pub text: String,
    /// If not, its entries are imported, and the user must remove them.
    pub is_writable: bool,
}

/// The cluster that takes the entries.
#[derive(Copy, Clone, Debug, Default)]
pub struct Cluster<'a> {
    /// Its hosts and records.
    pub rows: &'a [Host],
    /// The machines of the nodes need their static leases before the cluster runs.
    pub node_addresses: &'a [Address],
    /// Whether static leases stay in the resolver, because it gets none from the cluster.
    pub keeps_leases: bool,
    /// The same for wildcards and other records.
    pub keeps_records: bool,
    /// Whether the routes of a node win over `address=` lines, so that those can stay as fallbacks.
    pub covers_address_lines: bool,
    /// Whether the resolver also gets the fallback lines of `dns connect`, which then replace those of the user.
    pub adds_fallbacks: bool,
    /// Whether it takes nothing new, so that only the entries that repeat its followed rows are disabled.
    pub only_repeated: bool,
    /// The addresses that its names have lost.
    pub removed: Option<&'a Removed>,
    /// The [`suspects`] of an earlier try, which are neither imported nor disabled.
    pub held: &'a [String],
}

/// What a migration changes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Plan {
    /// The hosts and records that the cluster lacks. A row with an id extends that host.
    pub rows: Vec<(Option<HostId>, HostFields)>,
    /// The rows of the cluster that already have data of the entries.
    pub shared: BTreeSet<HostId>,
    /// The entries that the cluster replaces.
    pub counts: Counts,
    /// How many entries stay, although their names are imported.
    pub copied: usize,
    /// The names of the replaced wildcards and other records that neither a hosts file nor a fallback answers.
    pub record_names: BTreeSet<String>,
    /// The domains of the replaced wildcards.
    pub wildcard_domains: BTreeSet<Hostname>,
    /// The `address=` lines that the cluster replaces, and that stay because no added line can replace them.
    pub fallbacks: Vec<Remark>,
    /// The `address=` lines that are disabled without an import, because their names have changed in the cluster.
    pub outdated: Vec<Remark>,
    /// The names whose answers end with those lines.
    pub deleted_names: Vec<DeletedName>,
    /// The names of the records that repeat a wildcard below a host.
    pub repeated_wildcards: Vec<String>,
    /// The zones of the earlier server that are disabled with their hosts.
    pub ended_zones: EndedZones,
    /// What the import changes in the hosts of that server, as sentences.
    pub warnings: Vec<String>,
    /// One edit for each file. That of pihole.toml is the last, because Pi-hole restarts when it is written.
    pub edits: Vec<Edit>,
    /// The entries in the other files, which [`NewerEntries`] must not take for newer ones.
    pub unedited_entries: Vec<String>,
    /// Orders for the entries that only the user can remove.
    pub manual: Vec<String>,
    /// How many further orders it would take to remove the fallbacks, too, as version 0.7 did.
    pub fallback_orders: usize,
    /// The entries that contradict the cluster. They are neither imported nor disabled.
    pub conflicts: Vec<Remark>,
    /// The entries that stay because of [`Cluster::held`].
    pub held: Vec<Remark>,
    /// The other entries that stay, apart from block lists and lines about the machine itself; and the [`unread_sources`].
    pub kept: Vec<Remark>,
}

/// The text of a file before and after its entries are disabled.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Edit {
    pub path: String,
    pub syntax: Syntax,
    pub before: String,
    pub after: String,
}

/// An entry that stays, and the reason.
#[derive(Clone, PartialEq, Eq, Debug, Display, Serialize)]
#[display("{path}:{line}: {text}: {why}")]
pub struct Remark {
    pub path: String,
    pub line: u32,
    pub text: String,
    pub why: String,
}

/// Why the entries of a file cannot be read or restored.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{path}: {why}")]
pub struct Unreadable {
    pub path: String,
    pub why: String,
}

/// Plans the migration of `files`, which are in the order in which the resolver reads them.
///
/// # Errors
/// A file is invalid as a whole, or the entries exceed the limits of an import.
pub fn plan(files: &[SettingsFile], cluster: Cluster<'_>) -> Result<Plan, Unreadable> {
    if cluster.only_repeated {
        return repeated::plan(files, cluster);
    }
    let items = Items::of(files)?;
    let mut plan = Plan::default();
    let held = holding::suspected(&items, cluster.held);
    plan.held = remarks(&items, &held);

    // Leaving an entry out changes what others mean, such as an alias of its name. So the rest is read again.
    let mut excluded = BTreeSet::from_iter(held.into_keys());
    let outdated = plan.add_outdated(&items, &excluded, cluster);
    excluded.extend(&outdated);
    let mut rounds = 0;
    let (reading, missing) = loop {
        let reading = Reading::of(&items, &excluded, cluster)?;
        let mut missing = rows::missing(&reading, &items, cluster);
        missing
            .conflicts
            .retain(|number, _| excluded.insert(*number));
        let conflicts = remarks(&items, &missing.conflicts);
        let Some(first) = conflicts.first() else {
            break (reading, missing);
        };
        rounds += 1;
        if rounds == ROUNDS_MAX {
            let why = format!(
                "too many entries contradict the cluster, such as line {}: {}",
                first.line, first.why
            );
            return Err(Unreadable::new(&first.path, why));
        }
        plan.conflicts.extend(conflicts);
    };

    plan.copied = missing.sources.difference(&reading.whole).count();
    plan.record_names.extend(reading.record_names());
    plan.wildcard_domains.extend(reading.wildcard_domains());
    plan.repeated_wildcards = reading.repeated_wildcards.iter().cloned().collect();
    plan.rows = missing.rows;
    plan.shared = missing.shared;
    plan.kept = remarks(&items, &reading.kept);
    plan.kept.extend(unread_sources(files));
    plan.add_warnings(&items, &missing.sources);
    let fallbacks = plan.add_fallbacks(files, &items, &reading, cluster)?;
    let imported_earlier = &fallbacks - &missing.sources;
    plan.counts = Counts::of(&items, &reading, &imported_earlier);

    let mut replaced = &reading.whole - &fallbacks;
    replaced.extend(outdated);
    replaced.extend(plan.end_zones(&items, &reading.whole));
    replaced.extend(local_rules::of_moved_records(
        &items,
        &reading.records,
        &reading.whole,
    ));
    plan.disable_all(files, &items, &replaced)?;
    if !fallbacks.is_empty() {
        let mut complete = Plan::default();
        complete.disable_all(files, &items, &(&replaced | &fallbacks))?;
        plan.fallback_orders = complete.manual.len().saturating_sub(plan.manual.len());
    }
    let edited = hosts::sort::set(plan.edits.iter().map(|edit| edit.path.as_str()));
    for (_, item) in items.numbered() {
        if item.kind.is_some() && !edited.contains(item.file.path.as_str()) {
            plan.unedited_entries.push(item.identity());
        }
    }
    plan.edits.sort_by_key(|edit| edit.syntax == Syntax::PiHole);
    Ok(plan)
}

/// The `current` text of a file with the entries of `edit` enabled again. Later changes stay, also if Pi-hole or `uci`
/// has rewritten the file. Entries that are enabled already are not repeated.
///
/// # Errors
/// A later change is in conflict with an entry.
pub fn restored(syntax: Syntax, edit: &Edit, current: &str) -> Result<String, Unreadable> {
    if current == edit.after || current == edit.before {
        return Ok(edit.before.clone());
    }
    let text = match syntax {
        Syntax::PiHole => pihole_lists::restored(edit, current),
        Syntax::Uci => uci_sections::restored(edit, current),
        Syntax::Dnsmasq | Syntax::Hosts | Syntax::DhcpHosts | Syntax::Ethers | Syntax::Unbound => {
            commenting::restored(edit, current)
        }
    };
    text.map_err(|why| Unreadable::new(&edit.path, why))
}

/// The reverse of [`restored`]. An entry that was changed in between stays enabled.
///
/// # Errors
/// The file is invalid as a whole.
pub fn disabled_again(edit: &Edit, current: &str) -> Result<String, Unreadable> {
    match edit.syntax {
        Syntax::PiHole => pihole_lists::disabled_again(edit, current)
            .map_err(|why| Unreadable::new(&edit.path, why)),
        Syntax::Uci => Ok(uci_sections::disabled_again(edit, current)),
        Syntax::Dnsmasq | Syntax::Hosts | Syntax::DhcpHosts | Syntax::Ethers | Syntax::Unbound => {
            Ok(commenting::disabled_again(edit, current))
        }
    }
}

/// The text of `file` with the [`Returned::remainders`] disabled.
///
/// # Errors
/// The file is invalid as a whole.
pub fn without_remainders(
    file: &SettingsFile,
    remainders: &[String],
) -> Result<String, Unreadable> {
    if remainders.is_empty() {
        return Ok(file.text.clone());
    }
    let items = Items::of(std::slice::from_ref(file))?;
    let mut entries = Vec::from_iter(items.numbered().map(|(_, item)| item));
    entries.retain(|item| item.pinned.is_none() && remainders.contains(&item.identity()));
    let mut plan = Plan::default();
    plan.disable(file, &entries)?;
    Ok(plan
        .edits
        .pop()
        .map_or_else(|| file.text.clone(), |edit| edit.after))
}

impl Plan {
    /// Whether there is nothing to import, to disable or to decide.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
            && self.edits.is_empty()
            && self.manual.is_empty()
            && self.conflicts.is_empty()
    }

    /// The rows as one import with `ConflictMode::Skip`; `None` without rows.
    ///
    /// # Errors
    /// They exceed the limits of an import.
    pub fn content(&self) -> Result<Option<Content>, ContentError> {
        if self.rows.is_empty() {
            return Ok(None);
        }
        let mut text = String::new();
        for (id, row) in &self.rows {
            let object = if row.is_record() {
                serde_json::json!({
                    "name": row.name().to_string(),
                    "type": row.data.kind().to_string(),
                    "data": row.data.to_string(),
                    "ttl": row.ttl.map(Ttl::seconds),
                    "comment": row.comment.as_ref().map(Comment::as_str),
                })
            } else {
                json_object(*id, row, row.mac)
            };
            text += &format!("{object}\n");
        }
        let options = Options {
            from: Some(ImportFormat::File(FileFormat::Json)),
            take: Take::All,
            ..Options::default()
        };
        Content::read("", text.into_bytes(), options).map(Some)
    }

    fn disable_all(
        &mut self,
        files: &[SettingsFile],
        items: &Items<'_>,
        numbers: &BTreeSet<u32>,
    ) -> Result<(), Unreadable> {
        for file in files {
            let whole = numbers.iter().filter_map(|number| items.get(*number));
            let entries: Vec<_> = whole.filter(|item| item.file.path == file.path).collect();
            self.disable(file, &entries)?;
        }
        Ok(())
    }

    fn disable(&mut self, file: &SettingsFile, entries: &[&Item<'_>]) -> Result<(), Unreadable> {
        if entries.is_empty() {
            return Ok(());
        }
        let after = if file.syntax == Syntax::PiHole {
            pihole_lists::without(file, entries, &mut self.manual)
                .map_err(|why| Unreadable::new(&file.path, why))?
        } else if file.is_writable {
            let lines = entries.iter().flat_map(|entry| entry.lines.clone());
            commenting::disabled(&file.text, &lines.collect())
        } else {
            let order =
                |entry: &&Item<'_>| format!("remove `{}` from {}", shown(&entry.text), file.path);
            self.manual.extend(entries.iter().map(order));
            return Ok(());
        };
        if after != file.text {
            self.edits.push(Edit {
                path: file.path.clone(),
                syntax: file.syntax,
                before: file.text.clone(),
                after,
            });
        }
        Ok(())
    }
}

impl Edit {
    /// The edited file with this text.
    pub fn file_with(&self, text: &str) -> SettingsFile {
        SettingsFile {
            path: self.path.clone(),
            syntax: self.syntax,
            text: text.to_owned(),
            is_writable: true,
        }
    }
}

impl SettingsFile {
    /// The options among `settings` that complete short names, if there are any. They decide what the user's entries
    /// mean even if a program has generated them.
    pub fn of_naming_options(settings: &dnsmasq::Settings) -> Option<Self> {
        let lines = settings.directives().map(|option| format!("{option}\n"));
        let is_naming = |line: &String| line.starts_with("domain=") || line == "expand-hosts\n";
        let text: String = lines.filter(is_naming).collect();
        (!text.is_empty()).then(|| Self {
            path: "the generated settings of dnsmasq".to_owned(),
            syntax: Syntax::Dnsmasq,
            text,
            is_writable: false,
        })
    }

    /// Makes the static leases count in the generated files of an OpenWrt that [has a pool](has_dhcp_pool). Those files lack
    /// the range at a boot, while the interface is down, and beside another DHCP server.
    pub fn of_dhcp_pool() -> Self {
        Self {
            path: UCI_FILE.to_owned(),
            syntax: Syntax::Dnsmasq,
            text: "dhcp-range\n".to_owned(),
            is_writable: false,
        }
    }

    /// Whether router-hosts writes the whole file.
    pub fn is_ours(&self) -> bool {
        // The files of the earlier server often have similar paths.
        if hosts_formats::earlier_server::has_header(self.text.as_bytes()) {
            return false;
        }
        crate::left_out::is_of_node(&self.path)
            || self.path.ends_with("/router-hosts-connect.conf")
            || self.path.ends_with("/lines.router-hosts")
            || self.text.starts_with("# Written by router-hosts")
            || hosts_formats::render::header(self.text.as_bytes()).is_some()
    }
}

impl Unreadable {
    fn new(path: &str, why: String) -> Self {
        Self {
            path: path.to_owned(),
            why,
        }
    }
}

fn remarks(items: &Items<'_>, reasons: &BTreeMap<u32, String>) -> Vec<Remark> {
    let remark = |(number, why): (&u32, &String)| {
        let item = items.get(*number)?;
        Some(Remark {
            path: item.file.path.clone(),
            line: *item.lines.start(),
            text: shown(&item.text),
            why: why.clone(),
        })
    };
    reasons.iter().filter_map(remark).collect()
}

/// An entry for a terminal: shortened, and without control characters.
fn shown(text: &str) -> String {
    let text = text.trim().replace(char::is_control, " ");
    if text.chars().count() <= RECORD_CHARS_MAX {
        return text;
    }
    text.chars()
        .take(RECORD_CHARS_MAX - 1)
        .chain(['…'])
        .collect()
}

/// The most readings of the settings. Each one finds all conflicts but those that other conflicts hide.
const ROUNDS_MAX: usize = 16;

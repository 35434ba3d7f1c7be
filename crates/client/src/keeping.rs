//! Plans how a resolver keeps the current names as its own entries. Each way out uses it: `cluster leave`,
//! `router remove` and the removal of the package (ADR 53).
//!
//! ```text
//! disabling (the outdated entries) ──► missing_entries (as an export) ──► dnsmasq_edits or appending
//! ```
//!
//! No entry is enabled, and a name that has its entry gets no second one.

use crate::Observer;
use crate::export::{Names, note_losses};
use dns::ShortNames;
use dnsmasq::{SYSTEM_HOSTS, Settings};
use entries::{
    self, Cluster, EntryGroups, SettingsFile, UCI_FILE, Unreadable, move_directives_to_uci,
    move_hosts_to_uci, own_rows,
};
use following::keys;
use hosts::{FollowedEntries, HostFields, Owner, ResolverEntries, Tags, WaitingEdits};
use reports::failure::{Failure, reasons};
use resolver_control::{Edit, Target};
use resolver_export::kept::{self, DnsmasqNames};
use resolver_export::{Loss, Resolver};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What a resolver has by itself. Entries are identified by their [`keys`].
pub struct OwnSettings<'a> {
    /// The owner of its followed rows.
    pub owner: Owner,
    /// The user's files, in the order in which it reads them.
    pub files: &'a [SettingsFile],
    /// The rules of a dnsmasq for domains.
    pub rules: &'a Settings,
    /// The entries that an edit elsewhere has replaced.
    pub outdated: &'a BTreeSet<String>,
    /// The entries that its follower has read last, if they are known. Any other entry is the last edit of its name.
    pub followed: Option<&'a BTreeSet<String>>,
}

/// Where a dnsmasq gets its entries.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DnsmasqLayout {
    /// This settings file, and a new hosts file.
    Files(&'static str),
    /// The sections that LuCI shows. OpenWrt gets no new file, which its jail and a firmware upgrade would leave out.
    OpenWrt,
}

/// The edits that disable the `outdated` entries in `files`, as far as a program can.
pub fn disabling(
    files: &[SettingsFile],
    outdated: &BTreeSet<String>,
) -> Result<Vec<entries::Edit>, Failure> {
    let keys_of = |row: &HostFields| Vec::from_iter(keys(row));
    let why_read_only = |file: &SettingsFile| format!("{} is read-only", file.path);
    let groups =
        EntryGroups::of(files, Cluster::default(), keys_of, why_read_only).map_err(unreadable)?;
    Ok(groups.disable(outdated).map_err(unreadable)?.edits)
}

/// An export of the `names` that have no entry in the `own` settings. It warns of outdated entries that these still have.
pub fn missing_entries(
    mut names: Names,
    format: Resolver,
    own: &OwnSettings<'_>,
    observer: &impl Observer,
) -> Result<String, Failure> {
    let is_outdated = |row: &HostFields| keys(row).any(|key| own.outdated.contains(&key));
    let enabled = names.rows.iter().filter(|row| row.enabled);
    let current = BTreeSet::from_iter(enabled.flat_map(|row| keys(row)));
    let mut entries = Vec::new();
    let mut named_lines = BTreeSet::new();
    for row in own_rows(own.files).map_err(unreadable)?.rows {
        // One outdated entry marks its whole group, whose other entries may be right.
        if !is_outdated(&row.fields) || keys(&row.fields).all(|key| current.contains(&key)) {
            entries.push(row.fields);
            continue;
        }
        let place = format!("{}:{}", row.path, row.line);
        if named_lines.insert(place.clone()) {
            observer.note(&format!(
                "warning: cannot disable the outdated entry for {} ({place}): correct or delete it, and restart the resolver",
                row.fields.name()
            ));
        }
    }

    // Entries are disabled in groups, and the follower may not have released the other rows of a group yet.
    for row in &mut names.rows {
        if row.is_owned_by(&own.owner) && is_outdated(row) {
            row.fields.tags = Tags::default();
        }
    }

    let own_entries = ResolverEntries {
        waiting: Arc::new(WaitingEdits {
            deleted: replaced_rows(&names, &entries, own.followed),
            added: Vec::new(),
        }),
        followed: Some(Arc::new(FollowedEntries {
            owner: own.owner.clone(),
            rows: Some(entries),
            edited: BTreeSet::new(),
        })),
    };
    let mut export = names.render_beside(format, own.rules, &own_entries)?;
    // A hosts file completes short names as before, and the comparison shows any exception.
    export.losses.remove(Loss::ShortName);
    note_losses(&export, observer);
    Ok(export.text)
}

/// The names of rows that need no entry, each as a row: those with an equal entry, or with one that the follower has not read.
fn replaced_rows(
    names: &Names,
    entries: &[HostFields],
    followed: Option<&BTreeSet<String>>,
) -> Vec<HostFields> {
    // The name of a static lease has no answer while its device is away.
    let mut replaced = entries.to_vec();
    replaced.retain(|entry| entry.mac.is_none());

    let mut typed = BTreeSet::new();
    for entry in entries {
        for (set, key) in entry.record_sets().zip(keys(entry)) {
            if followed.is_some_and(|followed| !followed.contains(&key)) {
                typed.insert(set);
            }
        }
    }
    for row in &names.rows {
        for set in row.record_sets().filter(|set| typed.contains(set)) {
            replaced.push(HostFields {
                hostname: set.name.hostname,
                aliases: hosts::Aliases::default(),
                ..row.fields.clone()
            });
        }
    }
    replaced
}

/// The edits that give these `names` to a dnsmasq with these `settings`. The file with the aliases is the last.
pub async fn dnsmasq_edits(
    mut names: DnsmasqNames,
    layout: DnsmasqLayout,
    settings: &Settings,
    target: &impl Target,
) -> Result<Vec<Edit>, Failure> {
    let short_names = ShortNames::of(settings);
    if let DnsmasqLayout::Files(file) = layout {
        names.leave_out_completed(&short_names);
        return appending(names.in_own_files(file), target).await;
    }

    let mut uci_edit = None;
    if let Some(before) = target.read(Path::new(UCI_FILE)).await? {
        let text = move_directives_to_uci(&before, &mut names.hosts, &mut names.directives);
        names.leave_out_completed(&short_names);
        uci_edit = Some(Edit {
            path: UCI_FILE.into(),
            before: Some(before),
            after: Some(move_hosts_to_uci(&text, &mut names.hosts)),
        });
    }
    let additions = if settings.reads(Path::new(SYSTEM_HOSTS)) {
        names.in_system_files()
    } else {
        vec![(kept::MAIN_FILE, names.into_directives())]
    };
    let mut edits = appending(additions, target).await?;
    edits.extend(uci_edit);
    Ok(edits)
}

/// The edits that append to each file those of its lines that it lacks.
pub async fn appending(
    additions: Vec<(impl Into<PathBuf>, Vec<String>)>,
    target: &impl Target,
) -> Result<Vec<Edit>, Failure> {
    let mut edits = Vec::new();
    for (path, lines) in additions {
        if lines.is_empty() {
            continue;
        }
        let path = path.into();
        let before = target.read(&path).await?;
        let after = kept::appended(before.as_deref().unwrap_or_default(), &lines);
        edits.push(Edit {
            path,
            before,
            after: Some(after),
        });
    }
    Ok(edits)
}

/// An edit of entries, for a transaction.
pub fn file_edit(edit: entries::Edit) -> Edit {
    Edit {
        path: edit.path.into(),
        before: Some(edit.before),
        after: Some(edit.after),
    }
}

fn unreadable(cause: Unreadable) -> Failure {
    Failure::of(reasons::RESOLVER_SETUP, cause)
}

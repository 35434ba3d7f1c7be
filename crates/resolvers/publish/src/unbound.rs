//! Gives Unbound the names of the cluster as local data (ADR 79).
//!
//! The file serves the next start of Unbound. The running process gets each change through its control socket, so that it
//! keeps its cache and reads no block list again; only a version before 1.21 may need a reload.
//! The file is written first, and notes the names of which that process may
//! have old data, so that a node which restarts in between still removes them. All calls block.
//!
//! The writer keeps no records: it asks the old and the new [`Source`] for those of the changed names.

mod batch;
mod control;
mod coverage;
mod data_file;
mod edited;
mod inherited;
mod pending;
mod redirects;
mod runtime_names;
pub mod settings;

pub use control::{Command, perform};
pub use edited::EditedNames;
pub use runtime_names::names_beside_cluster;

use crate::Files;
use batch::{Batch, Update};
use control::Version;
use data_file::DataFile;
use dns::local_data::{LocalData, Source, Wildcard, zone_type};
use dns::local_domain::is_private;
use dns::name_set::NameSet;
use dns::own_lines::OwnLine;
use findings::faults::resolver::Difference;
use hosts::Hostname;
use inherited::Inherited;
use pending::Pending;
use redirects::{REDIRECT, Redirects, declared_type};
use settings::{MountedPaths, Settings, domains_of, own_path};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io::BufReader;
use std::mem;
use std::path::PathBuf;

/// Where a node reaches Unbound.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Places {
    /// The file with the local data, which the settings include.
    pub file: PathBuf,
    /// The Unix socket of `unbound-control`.
    pub control: PathBuf,
    /// The main file of the settings.
    pub settings: PathBuf,
    /// Empty unless Unbound runs in a container.
    pub mounts: MountedPaths,
    /// How the local data complete short names.
    pub short_names: dns::ShortNames,
}

/// What the file has, and what the running Unbound may lack of that.
#[derive(Debug)]
pub struct Writer<S = LocalData> {
    places: Places,
    /// `None` before the first [`Self::set`].
    data: Option<S>,
    /// The file of an earlier process, until then.
    inherited: Inherited,
    file: DataFile,
    /// The user's lines about the names in the other fields.
    settings: Settings,
    redirects: Redirects,
    /// The names for which Unbound may differ from the file.
    pending: Pending,
    /// Whether a new name among those has the right answers only with its zone.
    lacks_zone: bool,
    /// Names that this process has removed. An Unbound in a chroot gets them back when it reloads its old copy of the file.
    deleted: BTreeSet<String>,
}

/// The most deleted names that the writer remembers.
const DELETED_MAX: usize = 10_000;

/// The names in one command. Unbound answers no query in the thread that performs a command.
const NAMES_AT_ONCE: usize = 200;

/// The most removed names below which other names are searched one by one, and not in one pass over all names.
const SEARCHES_MAX: usize = 100;

impl<S: Source> Writer<S> {
    /// Continues with the file of an earlier process.
    ///
    /// # Errors
    /// The file exists, and cannot be read.
    pub fn open(files: &dyn Files, places: &Places) -> Result<Self, Difference> {
        let read = files.open(&places.file).and_then(|file| match file {
            Some(file) => Inherited::read(BufReader::new(file)),
            None => Ok(Inherited::default()),
        });
        let inherited = read.map_err(|cause| {
            let fact = format!("the node cannot read {}: {cause}", places.file.display());
            Difference::by_hand(fact, "let the user of the node read that file")
        })?;
        Ok(Self {
            places: places.clone(),
            data: None,
            inherited,
            file: DataFile::default(),
            settings: Settings::default(),
            redirects: Redirects::default(),
            pending: Pending::default(),
            lacks_zone: false,
            deleted: BTreeSet::new(),
        })
    }

    /// Takes the present `data`, and finds the user's lines about these names and about the `others` of the cluster.
    pub fn set(&mut self, data: S, others: &BTreeSet<Hostname>) {
        let wildcards = data.wildcards();
        let mut wanted = NameSet::from_iter(others.iter().map(Hostname::as_str));
        wanted.extend(wildcards.keys().chain(self.redirects.names()));
        wanted.extend(wildcards.values().flat_map(|wildcard| &wildcard.exceptions));

        let removed = match self.data.take() {
            Some(before) => self.schedule_changes(&before, &data, wildcards, &wanted),
            None => self.schedule_all(&data, wildcards, &wanted),
        };
        self.schedule_below(&removed, &data);
        // A repair would remove the local zone that lets queries through to a transferred zone.
        let deleted = removed.iter().filter(|name| !data.is_transferred(name));
        self.deleted
            .extend(deleted.take(DELETED_MAX).map(str::to_owned));
        while self.deleted.len() > DELETED_MAX {
            self.deleted.pop_first();
        }
        self.data = Some(data);
    }

    /// Compares the first data with the inherited file. Returns the removed names.
    fn schedule_all(
        &mut self,
        data: &S,
        wildcards: BTreeMap<String, Wildcard>,
        others: &NameSet,
    ) -> NameSet {
        let inherited = mem::take(&mut self.inherited);
        let mut names = data.names_within("");
        names.extend(inherited.names.iter());
        names.extend(inherited.redirects.names());
        self.settings = self.read_settings(&names, others);
        self.redirects = Redirects::new(wildcards, &self.settings);

        self.pending.schedule(&names, |name| {
            let records = self.redirects.records(name, data, &self.settings);
            if inherited.has_exactly(name, &records) {
                return Some(Update::Add);
            }
            if inherited.names.contains(name) {
                return Some(Update::Replace);
            }
            if records.is_empty() {
                return self
                    .redirects
                    .exceptions
                    .contains(name)
                    .then_some(Update::Add);
            }
            self.lacks_zone |=
                self.settings.depends_on_zone(name) || self.redirects.covers(name, &self.settings);
            self.lacks_zone |= zone_type(name, &records) != zone_type(name, &[]);
            Some(Update::Add)
        });
        self.schedule_redirects(&inherited.redirects, data);

        let replaced = self.pending.replaced.iter();
        replaced
            .filter(|name| {
                self.redirects
                    .records(name, data, &self.settings)
                    .is_empty()
            })
            .collect()
    }

    /// Compares the names that may have changed. Returns the removed names.
    fn schedule_changes(
        &mut self,
        before: &S,
        data: &S,
        wildcards: BTreeMap<String, Wildcard>,
        others: &NameSet,
    ) -> NameSet {
        let mut names = data.changed_since(before);
        let replaced_settings = self.refresh_settings(data, &mut names, others);
        let settings = &self.settings;
        let old_settings = replaced_settings.as_ref().unwrap_or(settings);
        let old_redirects = mem::replace(&mut self.redirects, Redirects::new(wildcards, settings));
        let redirects = &self.redirects;
        names.extend(old_redirects.domains.keys().chain(redirects.domains.keys()));

        let mut is_changed = Vec::with_capacity(names.len());
        self.pending.schedule(&names, |name| {
            let old = old_redirects.records(name, before, old_settings);
            let new = redirects.records(name, data, settings);
            // Unbound may have read the new settings together with the old file.
            let has_other_zone = !old.is_empty()
                && redirects.needs_zone(name, settings)
                    != old_redirects.needs_zone(name, old_settings);
            is_changed.push(old != new || has_other_zone);
            if old == new && !has_other_zone {
                return None;
            }
            self.lacks_zone |= !new.is_empty() && zone_type(name, &new) != zone_type(name, &old);
            if old.is_empty() {
                self.lacks_zone |=
                    settings.depends_on_zone(name) || redirects.covers(name, settings);
                self.deleted.remove(name);
                return Some(Update::Add);
            }
            let update = Update::between(&old, &new);
            // An old record of the cluster may be one of the user, too.
            let may_remove_too_much = update.removes() && settings.has_records_at(name);
            if new.is_empty() || has_other_zone || may_remove_too_much {
                return Some(Update::Replace);
            }
            Some(update)
        });

        let changed = names
            .iter()
            .zip(&is_changed)
            .filter_map(|(name, is_changed)| is_changed.then_some(name));
        self.file.changed.extend(changed.clone());
        let replaced = changed.filter(|name| self.pending.replaced.contains(name));
        let removed = replaced
            .filter(|name| redirects.records(name, data, settings).is_empty())
            .collect();
        self.schedule_redirects(&old_redirects, data);
        removed
    }

    /// Schedules the names whose zone changes because a wildcard or an exception begins or ends.
    fn schedule_redirects(&mut self, old: &Redirects, data: &S) {
        let settings = &self.settings;
        let new = &self.redirects;
        let earlier = old.domains.keys().chain(&old.ended);
        let ended: BTreeSet<_> = earlier.filter(|domain| !new.has(domain)).cloned().collect();
        let is_new = |domain: &&String| !old.has(domain) || old.begun.contains(*domain);
        let begun: BTreeSet<_> = new.domains.keys().filter(is_new).cloned().collect();

        let keeps_zone = |domain: &String| match declared_type(domain, data, settings) {
            Some(kind) => kind != REDIRECT,
            None if new.records(domain, data, settings).is_empty() => false,
            None => settings.depends_on_zone(domain) || new.covers(domain, settings),
        };
        self.lacks_zone |= !begun.is_empty()
            || !new.exceptions.is_subset(&old.exceptions)
            || ended.iter().any(keeps_zone);

        let mut names = NameSet::from_iter(new.exceptions.symmetric_difference(&old.exceptions));
        for domain in ended
            .difference(&old.ended)
            .chain(begun.difference(&old.begun))
        {
            let below = data.names_within(domain);
            let in_file = below
                .iter()
                .filter(|name| !new.records(name, data, settings).is_empty());
            // A removed zone can uncover old records.
            let deleted = self
                .deleted
                .iter()
                .filter(|name| dns::is_within(name, domain));
            names.extend(in_file.chain(deleted.chain([domain]).map(String::as_str)));
        }
        self.pending.replaced.extend(names.iter());
        self.file.changed.extend(names.iter());
        self.redirects.begun = begun;
        self.redirects.ended = ended;
    }

    /// Reads the user's settings if they have changed, or may have lines about a new name. It then returns the old
    /// settings, and adds the names that the new ones affect to `changed`.
    fn refresh_settings(
        &mut self,
        data: &S,
        changed: &mut NameSet,
        others: &NameSet,
    ) -> Option<Settings> {
        let is_covered = changed
            .iter()
            .chain(others.iter())
            .all(|name| self.settings.covers(name));
        if is_covered && self.settings.problem.is_none() && !self.settings.is_changed() {
            return None;
        }

        let mut names = data.names_within("");
        names.extend(changed.iter().chain(self.pending.names()));
        names.extend(&self.deleted);
        let new = self.read_settings(&names, others);
        let old = &self.settings;
        if !new.has_same_effect(old) {
            changed.extend(names.iter().filter(|name| {
                self.redirects.needs_zone(name, &new) != self.redirects.needs_zone(name, old)
                    || new.has_alias(name) != old.has_alias(name)
            }));
        }
        Some(mem::replace(&mut self.settings, new))
    }

    fn read_settings(&self, names: &NameSet, others: &NameSet) -> Settings {
        let wanted: HashSet<_> = names.iter().chain(others.iter()).collect();
        Settings::read_mounted(&self.places.settings, &self.places.mounts, Some(&wanted))
    }

    /// Schedules the names that the zones of the `removed` ones can have.
    fn schedule_below(&mut self, removed: &NameSet, data: &S) {
        if removed.is_empty() {
            return;
        }
        // A zone can hide records from a time when the names below it had no zones. Its removal would uncover them.
        let is_below = |name: &str| domains_of(name).any(|domain| removed.contains(domain));
        self.pending
            .replaced
            .extend(self.deleted.iter().filter(|name| is_below(name)));

        // In an old Unbound, the zone also has the records of the names that were added below it.
        let domains = if removed.len() > SEARCHES_MAX {
            vec![""]
        } else {
            removed.iter().collect()
        };
        for domain in domains {
            let names = data.names_within(domain);
            let unscheduled = names
                .iter()
                .filter(|name| is_below(name) && self.pending.get(name).is_none());
            let kept: NameSet = unscheduled
                .filter(|name| {
                    !self
                        .redirects
                        .records(name, data, &self.settings)
                        .is_empty()
                })
                .collect();
            self.pending
                .schedule(&kept, |_| Some(Update::Amend(Vec::new())));
        }
    }

    /// Whether the file has data for `name`.
    pub fn has(&self, name: &str) -> bool {
        !self.records(name).is_empty()
    }

    fn records(&self, name: &str) -> Vec<String> {
        match &self.data {
            Some(data) => self.redirects.records(name, data, &self.settings),
            None => Vec::new(),
        }
    }

    /// Makes the next [`Self::deliver`] replace whatever Unbound has for a name in the file.
    pub fn send_again(&mut self, name: &str) {
        if self.has(name) {
            self.pending.replaced.extend([name]);
        }
    }

    /// As [`Self::send_again`], for all names in the file and the deleted ones.
    pub fn send_all_again(&mut self) {
        let Some(data) = &self.data else {
            self.pending.replaced.extend(self.inherited.names.iter());
            return;
        };
        let names = data.names_within("");
        self.pending.replaced.extend(self.redirects.names());
        let in_file = names.iter().filter(|name| {
            !self
                .redirects
                .records(name, data, &self.settings)
                .is_empty()
        });
        self.pending
            .replaced
            .extend(in_file.chain(self.deleted.iter().map(String::as_str)));
    }

    /// Writes the file if it has another text, and sends the changes to Unbound.
    ///
    /// # Errors
    /// The first cause why Unbound may lack changes. The next call repeats what has failed.
    pub fn deliver(&mut self, files: &dyn Files) -> Result<(), Difference> {
        // Without the file, a change would last only until the next start of Unbound, and the check would miss that.
        self.write(files)?;
        let result = self.send_pending();
        // The delivered names are no longer outdated.
        self.redirects
            .begun
            .retain(|domain| self.pending.removes(domain));
        let ended = mem::take(&mut self.redirects.ended).into_iter();
        let (unsent, sent): (BTreeSet<_>, _) =
            ended.partition(|domain| self.pending.removes(domain));
        self.redirects.ended = unsent;
        self.file.changed.extend(sent);
        self.write(files)?;
        result.map_err(|error| error.difference(&self.places.control))
    }

    /// Whether a file of the user's settings has changed since [`Self::set`].
    pub fn are_settings_changed(&self) -> bool {
        self.settings.is_changed()
    }

    /// Whether Unbound has all changes.
    pub fn is_delivered(&self) -> bool {
        self.pending.is_empty()
    }

    /// The user's lines about the names of the cluster.
    pub fn own_lines(&self) -> &[OwnLine] {
        &self.settings.lines
    }

    /// The user's static zones above the names of the cluster.
    pub fn static_zones(&self) -> impl Iterator<Item = &str> {
        self.settings.static_zones()
    }

    /// Why those lines and zones may be incomplete.
    pub fn settings_problem(&self) -> Option<String> {
        self.settings.problem.clone()
    }

    fn write(&mut self, files: &dyn Files) -> Result<(), Difference> {
        let Some(data) = &self.data else {
            return Ok(());
        };
        let lines = |name: &str| self.redirects.lines(name, data, &self.settings);
        let all_names = || {
            let mut names = data.names_within("");
            names.extend(self.redirects.names());
            names
        };
        self.file
            .write(files, &self.places, &self.pending, &all_names, &lines)
    }

    fn send_pending(&mut self) -> Result<(), control::Error> {
        if self.pending.is_empty() || self.data.is_none() {
            return Ok(());
        }
        let socket = &self.places.control;
        let version = Version::ask(socket)?;

        let needs_reload = mem::take(&mut self.lacks_zone) && !version.adds_zones_safely();
        if needs_reload && self.may_reload()? && control::reload(socket)? {
            self.pending = Pending::default();
            return Ok(());
        }

        // A name precedes those below it, whose records must not get into a zone that a later batch removes.
        let mut names = Vec::from_iter(self.pending.names());
        names.sort_unstable_by_key(|name| (name.len(), *name));
        let mut result = Ok(());
        let mut unsent = Vec::<&str>::new();
        let mut batches = names.chunks(NAMES_AT_ONCE);
        while let Some(batch) = batches.next() {
            match self.send(batch, version) {
                Ok(()) => {}
                Err(error @ control::Error::Rejected(_)) => {
                    unsent.extend(batch);
                    result = result.and(Err(error));
                }
                Err(error) => {
                    unsent.extend(batch.iter().chain(batches.by_ref().flatten()));
                    result = Err(error);
                }
            }
        }

        if needs_reload && result.is_ok() {
            result = self.relink_wildcards(&names, version);
        }

        let mut rest = Pending::default();
        rest.schedule(&NameSet::from_iter(unsent), |name| self.pending.get(name));
        self.pending = rest;
        result
    }

    /// Whether a reload gives Unbound the present files, and cannot end it.
    fn may_reload(&self) -> Result<bool, control::Error> {
        // Settings with a mistake would end Unbound, so they must be those with which it has made its socket.
        let socket = &self.places.control;
        if !self.settings.is_older_than(socket) {
            return Ok(false);
        }
        let Some(chroot) = control::chroot(socket)? else {
            return Ok(true);
        };

        // Of a file outside its chroot, Unbound has an old copy or nothing.
        let Some(chroot) = own_path(&chroot, &self.places.mounts) else {
            return Ok(false);
        };
        let mut paths = self.settings.paths().chain([self.places.file.as_path()]);
        Ok(paths.all(|path| path.starts_with(&chroot)))
    }

    /// Makes the wildcard above each of the `names` again, which links an old Unbound's new zones to it. That would cut
    /// other links below another zone, and a private domain may have a built-in one.
    fn relink_wildcards(&self, names: &[&str], version: Version) -> Result<(), control::Error> {
        let mut outermost = BTreeSet::new();
        for name in names {
            let above = domains_of(name).skip(1);
            let zones = above.filter(|domain| self.has(domain) || self.settings.has_zone(domain));
            outermost.extend(zones.last());
        }
        for domain in outermost {
            if self.redirects.has(domain) && !is_private(domain) {
                let mut batch = self.batch(&[(domain, Update::Replace)], version);
                batch.end_redirect(domain, None);
                batch.send(&self.places.control)?;
            }
        }
        Ok(())
    }

    fn send(&self, names: &[&str], version: Version) -> Result<(), control::Error> {
        let mut updates = Vec::from_iter(
            names
                .iter()
                .filter_map(|name| Some((*name, self.pending.get(name)?))),
        );
        let result = self.batch(&updates, version).send(&self.places.control);
        let Err(control::Error::Rejected(_)) = result else {
            return result;
        };
        // Unbound rejects the removal of a single record that it lacks, as after a restart.
        for (_, update) in &mut updates {
            if update.removes() {
                *update = Update::Replace;
            }
        }
        self.batch(&updates, version).send(&self.places.control)
    }

    fn batch(&self, updates: &[(&str, Update)], version: Version) -> Batch {
        let mut batch = Batch::default();
        for (name, update) in updates {
            batch.add(
                name,
                update,
                &self.records(name),
                &self.settings,
                &self.redirects,
                version,
            );
            let Some(data) = &self.data else {
                continue;
            };
            if self.redirects.ended.contains(*name) {
                batch.end_redirect(name, declared_type(name, data, &self.settings));
            } else if data.is_transferred(name) || self.settings.has_connected_zone(name) {
                batch.keep_zone(name);
            } else if !self.redirects.has(name) {
                batch.restore_zone(name, &self.settings);
            }
        }
        batch
    }
}

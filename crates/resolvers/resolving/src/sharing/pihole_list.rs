//! Reads and writes `dns.hosts` in the pihole.toml of a running Pi-hole. All calls block.
//!
//! Pi-hole looks at the file once a second, and an edit in that second overwrites it. So a list counts only when the
//! hosts file that Pi-hole generates from its memory has the same rows.

use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::time::Duration;

use findings::ListFault;
use hosts::{Address, Projection};
use hosts_formats::is_local_name;
use pihole::{Lock, rows};
use shared_list::{ENTRIES_MAX, Entries, Entry, List, Marker, Reading};
use tokio::time::Instant;

use super::adapter::ListAdapter;
use super::pihole_files::{self, Generated, SETTINGS, Settings, locking_setting};
use super::store::unusable;

/// The list of one Pi-hole.
pub(super) struct PiholeList {
    directory: PathBuf,
    cluster: String,
    settings: Settings,
    generated: Generated,
    /// Whether `generated` has the rows of `settings`.
    is_loaded: bool,

    /// The rows of the last write, until Pi-hole has loaded or overwritten them.
    written: Option<Vec<String>>,
    /// When the last write was first seen loaded. The hooks signal Pi-hole then.
    loaded_at: Option<Instant>,
    /// When another program has last changed the settings.
    edited_at: Option<Instant>,
    /// Since when the list is not loaded, and how often it was written again.
    unloaded: Option<(Instant, u32)>,
    /// The writes since Pi-hole last had a row. An empty variable reverts each, and leaves no note in the file.
    futile_writes: u32,
}

impl ListAdapter for PiholeList {
    const PROGRAM: &'static str = "Pi-hole";
    const AUTHOR: &'static str = "pihole";
    const IS_COMPLETE: bool = false;

    fn listed(&self, hosts: &Projection, _: &Entries) -> Entries {
        let can_list = |entry: &Entry| {
            let address = entry.value.parse();
            address.is_ok_and(|address| rows::can_list(address, &entry.name))
        };
        shared_list::listed(hosts)
            .filter(can_list)
            .take(ENTRIES_MAX + 1)
            .collect()
    }

    fn read(&mut self, now: Instant) -> Result<Option<Reading>, ListFault> {
        let is_changed = self.refresh(now).inspect_err(|_| self.forget())?;
        if !self.is_loaded {
            self.write_again(now)?;
            return Ok(None);
        }
        if self.written.take().is_some() {
            self.loaded_at = Some(now);
        }
        self.unloaded = None;
        if !self.settings.rows.is_empty() {
            self.futile_writes = 0;
        }
        Ok(is_changed.then(|| self.reading()))
    }

    fn forget(&mut self) {
        self.settings.version = None;
        self.is_loaded = false;
    }

    fn is_quiet(&self, now: Instant) -> bool {
        self.is_loaded
            && self.edited_at.is_none_or(|edited| now >= edited + QUIET)
            && self
                .loaded_at
                .is_none_or(|loaded| now >= loaded + SIGNAL_TIME)
    }

    /// A signal would make its DNS thread load the file, too: queries wait meanwhile, and two loads at once can crash it.
    fn is_loading(&self) -> bool {
        self.written.is_some()
    }

    fn write(&mut self, list: &List, hosts: &Projection, _: Instant) -> Result<(), ListFault> {
        if self.futile_writes == FUTILE_WRITES_MAX {
            let setting = locking_setting(Lock::Variable);
            return Err(ListFault::Locked { setting });
        }
        let pair = |entry: &Entry| Some((entry.value.parse().ok()?, entry.name.clone()));
        let mut new = rows::spelled(
            &self.settings.rows,
            &list.entries.iter().filter_map(pair).collect(),
        );
        // Without the node's hosts file, as after a restore, the first row of an address gives its reverse name.
        new.sort_by_cached_key(|row| has_other_reverse_name(row, hosts));
        for Marker { cluster, token } in &list.markers {
            new.push(rows::marker_row(cluster, token));
        }
        let result = pihole_files::write(&self.directory, &self.settings.digest, &new);
        if self.note_write(result)? {
            self.written = Some(new);
            self.futile_writes += 1;
        }
        Ok(())
    }
}

impl PiholeList {
    pub(super) fn new(directory: PathBuf, cluster: String) -> Self {
        Self {
            directory,
            cluster,
            settings: Settings::default(),
            generated: Generated::default(),

            is_loaded: false,
            written: None,
            loaded_at: None,
            edited_at: None,
            unloaded: None,
            futile_writes: 0,
        }
    }

    /// Reads the files that have changed, and returns whether there was one.
    fn refresh(&mut self, now: Instant) -> Result<bool, ListFault> {
        // Pi-hole writes this file last.
        let generated = pihole_files::generated(&self.directory, self.generated.version);
        let settings = pihole_files::settings(&self.directory, self.settings.version);
        let settings = settings.map_err(|cause| self.failed("read", cause))?;
        let generated = match generated {
            Err(cause) if cause.kind() == ErrorKind::NotFound => None,
            read => {
                read.map_err(|cause| unusable("read", &self.directory.join(GENERATED), cause))?
            }
        };
        if settings.is_none() && generated.is_none() {
            return Ok(false);
        }

        if let Some(generated) = generated {
            self.generated = generated;
        }
        let mut is_edited = false;
        if let Some(settings) = settings {
            is_edited = settings.digest != self.settings.digest;
            self.settings = settings;
        }
        if let Some(setting) = self.settings.lock.clone() {
            return Err(ListFault::Locked { setting });
        }

        self.is_loaded = rows::are_loaded(&self.settings.rows, &self.generated.text);
        let is_own = self.written.as_ref() == Some(&self.settings.rows);
        if is_edited && !is_own {
            self.edited_at = Some(now);
            self.unloaded = None;
        }
        Ok(true)
    }

    fn reading(&self) -> Reading {
        let mut reading = Reading {
            other_entries: self.settings.other_entries.clone(),
            ..Reading::default()
        };
        for row in &self.settings.rows {
            if let Some(marker) = marker_in(row) {
                // Pi-hole appends, so a node has already seen the rows above its marker. It has taken all but the local ones.
                if marker.cluster == self.cluster {
                    reading.maybe_new.retain(|entry| is_local_name(&entry.name));
                }
                reading.list.markers.insert(marker);
            }
            let mut first_name = None;
            for (address, name) in rows::pairs(row) {
                let first = first_name.get_or_insert_with(|| name.clone());
                let value = address.to_string();
                let entry = Entry { name, value };
                if *first != entry.name {
                    reading.first_names.insert(entry.clone(), first.clone());
                }
                let position = reading.positions.len();
                reading.positions.entry(entry.clone()).or_insert(position);
                reading.maybe_new.insert(entry.clone());
                reading.list.entries.insert(entry);
            }
        }
        reading
    }

    /// A starting Pi-hole misses a write after it has read the file and before it watches it.
    fn write_again(&mut self, now: Instant) -> Result<(), ListFault> {
        let (since, repeats) = *self.unloaded.get_or_insert((now, 0));
        if now < since + QUIET * (1 << repeats) {
            return Ok(());
        }
        if repeats == REPEATS_MAX {
            let why = format!("Pi-hole has not loaded its {SETTINGS}, and may be stopped");
            return Err(ListFault::Unusable { why });
        }
        let result = pihole_files::touch(&self.directory, &self.settings.digest);
        self.note_write(result)?;
        self.written = Some(self.settings.rows.clone());
        self.unloaded = Some((since, repeats + 1));
        Ok(())
    }

    fn note_write(&mut self, result: io::Result<bool>) -> Result<bool, ListFault> {
        self.forget();
        result.map_err(|cause| self.failed("write", cause))
    }

    fn failed(&self, verb: &str, cause: impl std::fmt::Display) -> ListFault {
        unusable(verb, &self.directory.join(SETTINGS), cause)
    }
}

/// The marker that a row of the list is.
pub(super) fn marker_in(row: &str) -> Option<Marker> {
    let (cluster, token) = rows::marker(row)?;
    Some(Marker {
        cluster: cluster.to_owned(),
        token: token.to_owned(),
    })
}

fn has_other_reverse_name(row: &str, hosts: &Projection) -> bool {
    let Some((ip, name)) = rows::pairs(row).into_iter().next() else {
        return false;
    };
    let reverse = hosts.reverse(Address::new(ip));
    reverse.is_some_and(|reverse| reverse.as_str() != name)
}

pub(super) const GENERATED: &str = "hosts/custom.list";

/// Pi-hole can drop an edit that arrives while it loads our write, and tools send their edits in bursts.
const QUIET: Duration = Duration::from_secs(2);

/// The pause between two writes in which the hooks can signal Pi-hole.
const SIGNAL_TIME: Duration = Duration::from_millis(500);

/// After 2, 4, 8 and 16 s. A Pi-hole that starts later reads the file anyway.
const REPEATS_MAX: u32 = 4;

const FUTILE_WRITES_MAX: u32 = 3;

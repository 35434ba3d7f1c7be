//! Reads and writes `dns.hosts` in the pihole.toml of a running Pi-hole. All calls block, and follow no link.
//!
//! Pi-hole looks at the file once a second, and an edit in that second overwrites it. So a list counts only when the
//! hosts file that Pi-hole generates from its memory has the same rows.

use std::fs::{File, Metadata};
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::time::Duration;

use findings::ListFault;
use hosts::{Address, Projection, hex, sha256};
use hosts_formats::is_local_name;
use pihole::{
    CNAME_RECORDS, ComposeVariable, DHCP_HOSTS, DNSMASQ_LINES, Document, HOSTS, Lock, Variables,
    rows,
};
use publish::container::Directory;
use shared_list::{ENTRIES_MAX, Entries, Entry, List, Marker, Reading};
use tokio::time::Instant;

use super::adapter::ListAdapter;
use super::store::unusable;

/// The list of one Pi-hole.
pub(super) struct PiholeList {
    directory: PathBuf,
    cluster: String,
    settings: WatchedFile,
    generated: WatchedFile,
    /// The rows in `settings`.
    rows: Vec<String>,
    /// Whether `generated` has these rows, too.
    is_loaded: bool,
    /// The [`Reading::other_entries`] in `settings`.
    other_entries: String,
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
        if !self.rows.is_empty() {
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
            return Err(locked(Lock::Variable));
        }
        let pair = |entry: &Entry| Some((entry.value.parse().ok()?, entry.name.clone()));
        let mut new = rows::spelled(&self.rows, &list.entries.iter().filter_map(pair).collect());
        // Without the node's hosts file, as after a restore, the first row of an address gives its reverse name.
        new.sort_by_cached_key(|row| has_other_reverse_name(row, hosts));
        for Marker { cluster, token } in &list.markers {
            new.push(rows::marker_row(cluster, token));
        }
        let text = self.document()?.with_rows(&new);
        let text = text.map_err(|cause| self.failed("write", cause))?;
        if self.replace(&text)? {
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
            settings: WatchedFile::default(),
            generated: WatchedFile::default(),
            rows: Vec::new(),
            other_entries: String::new(),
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
        let directory =
            Directory::open(&self.directory).map_err(|cause| self.failed("read", cause))?;
        // Pi-hole writes this file last.
        let generated = open_generated(&directory);
        let is_generated = match generated.and_then(|file| self.generated.update(file)) {
            Ok(former) => former.is_some(),
            Err(cause) if cause.kind() == ErrorKind::NotFound => false,
            Err(cause) => return Err(unusable("read", &self.directory.join(GENERATED), cause)),
        };
        let former = directory
            .file(SETTINGS)
            .and_then(|file| self.settings.update(file));
        let former = former.map_err(|cause| self.failed("read", cause))?;
        if former.is_none() && !is_generated {
            return Ok(false);
        }

        let document = self.document()?;
        let rows = self.unlocked_rows(&document)?;
        let other_entries = digest_of_entries(&document);
        drop(document);
        self.rows = rows;
        self.other_entries = other_entries;
        self.is_loaded = rows::are_loaded(&self.rows, &self.generated.text);
        let is_own = self.written.as_ref() == Some(&self.rows);
        if !is_own && former.is_some_and(|text| text != self.settings.text) {
            self.edited_at = Some(now);
            self.unloaded = None;
        }
        Ok(true)
    }

    fn unlocked_rows(&self, document: &Document<'_>) -> Result<Vec<String>, ListFault> {
        document
            .check_list(HOSTS)
            .map_err(|cause| self.failed("read", cause))?;
        if let Some(lock) = document.lock(HOSTS, &Variables::default()) {
            return Err(locked(lock));
        }
        Ok(document
            .list(HOSTS)
            .into_iter()
            .map(str::to_owned)
            .collect())
    }

    fn reading(&self) -> Reading {
        let mut reading = Reading {
            other_entries: self.other_entries.clone(),
            ..Reading::default()
        };
        for row in &self.rows {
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
        // Pi-hole ignores a file with the checksum that it has noted last.
        self.replace(&format!("{}\n", self.settings.text))?;
        self.written = Some(self.rows.clone());
        self.unloaded = Some((since, repeats + 1));
        Ok(())
    }

    fn replace(&mut self, text: &str) -> Result<bool, ListFault> {
        self.forget();
        Directory::open(&self.directory)
            .and_then(|directory| directory.edit_if(SETTINGS, &self.settings.text, text))
            .map_err(|cause| self.failed("write", cause))
    }

    fn document(&self) -> Result<Document<'_>, ListFault> {
        Document::parse(&self.settings.text).map_err(|cause| self.failed("read", cause))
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

/// Opens the hosts file that Pi-hole generates from its list.
pub(super) fn open_generated(pihole: &Directory) -> io::Result<(File, Metadata)> {
    pihole.existing("hosts")?.file("custom.list")
}

/// The digest of the settings with entries that a follower reads; empty without any.
fn digest_of_entries(document: &Document<'_>) -> String {
    let lists = [CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES].map(|key| document.list(key).join("\n"));
    if lists.iter().all(String::is_empty) {
        return String::new();
    }
    hex(&sha256(lists.join("\0").as_bytes()))
}

fn has_other_reverse_name(row: &str, hosts: &Projection) -> bool {
    let Some((ip, name)) = rows::pairs(row).into_iter().next() else {
        return false;
    };
    let reverse = hosts.reverse(Address::new(ip));
    reverse.is_some_and(|reverse| reverse.as_str() != name)
}

fn locked(lock: Lock) -> ListFault {
    let setting = match lock {
        Lock::Variable => ComposeVariable::name_of(HOSTS),
        Lock::ReadOnly => "misc.readOnly".to_owned(),
    };
    ListFault::Locked { setting }
}

/// A file that is read again when its metadata changes.
#[derive(Default)]
pub(super) struct WatchedFile {
    /// Inode, size and time of modification.
    version: Option<(u64, u64, i64, i64)>,
    pub(super) text: String,
}

impl WatchedFile {
    /// Returns the former text if it has read the file.
    pub(super) fn update(&mut self, (file, found): (File, Metadata)) -> io::Result<Option<String>> {
        let version = Some((found.ino(), found.len(), found.mtime(), found.mtime_nsec()));
        if version == self.version {
            return Ok(None);
        }
        if found.len() > BYTES_MAX {
            return Err(io::Error::other(format!(
                "it has more than {BYTES_MAX} bytes"
            )));
        }
        let text = io::read_to_string(file.take(BYTES_MAX))?;
        self.version = version;
        Ok(Some(std::mem::replace(&mut self.text, text)))
    }
}

pub(super) const SETTINGS: &str = "pihole.toml";
pub(super) const GENERATED: &str = "hosts/custom.list";

/// Pi-hole can drop an edit that arrives while it loads our write, and tools send their edits in bursts.
const QUIET: Duration = Duration::from_secs(2);

/// The pause between two writes in which the hooks can signal Pi-hole.
const SIGNAL_TIME: Duration = Duration::from_millis(500);

/// After 2, 4, 8 and 16 s. A Pi-hole that starts later reads the file anyway.
const REPEATS_MAX: u32 = 4;

const FUTILE_WRITES_MAX: u32 = 3;

/// pihole.toml has 70 KB without rows.
const BYTES_MAX: u64 = 1 << 20;

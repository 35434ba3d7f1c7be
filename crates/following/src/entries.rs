//! The entries of a resolver as rows, each with its place.

use std::collections::BTreeSet;

use dnsmasq::{SYSTEM_HOSTS, Settings};
use findings::faults::following::{SkipReason, SkippedEntry};
use hosts::{HostFields, Hostname, Tags};
use migrate::entries::{SettingsFile, Syntax, Unreadable, loopback_entries, own_rows};

/// The most rows that follow one resolver.
pub const ROWS_MAX: usize = 1000;

/// What the files of a resolver say, without blocking entries and the names of its machine.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Entries {
    pub rows: Vec<Entry>,
    /// The entries that the cluster cannot have.
    pub local: Vec<SkippedEntry>,
    /// The domains in which dnsmasq answers the names of its leases, in lower case.
    pub lease_domains: BTreeSet<String>,
    /// The rows that the next boot removes from the files.
    pub transient: Transient,
}

/// Rows that only a generated /etc/hosts has, and not its template (ADR 89), each as `NAME TYPE`.
pub type Transient = BTreeSet<String>;

/// A row without tags and comment, which are not followed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub fields: HostFields,
    /// Its file and line. No row stores them: one new line would change all rows.
    pub place: String,
}

impl Entries {
    /// Converts the `files` of the resolver on the machine with the host name `machine`.
    ///
    /// # Errors
    /// A file is invalid as a whole, or the files have more than [`ROWS_MAX`] rows.
    pub fn of(files: &[SettingsFile], machine: &str) -> Result<Self, Unreadable> {
        let own = own_rows(files)?;
        if let Some(row) = own.rows.get(ROWS_MAX) {
            return Err(Unreadable {
                path: row.path.clone(),
                why: format!("the resolver has more than {ROWS_MAX} entries"),
            });
        }

        let mut entries = Self::default();
        let mut records = BTreeSet::new();
        for row in own.rows {
            let is_host = !row.fields.is_record();
            // The importers merge equal hosts, but repeat equal records.
            if !is_host && !records.insert((row.fields.name(), row.fields.data.clone())) {
                continue;
            }
            let is_skipped = |name: &Hostname| is_host && is_of_machine(name, machine);
            let Some(fields) = row.fields.without_names(&is_skipped) else {
                continue;
            };
            entries.rows.push(Entry {
                fields: HostFields {
                    tags: Tags::default(),
                    comment: None,
                    ..fields
                },
                place: place(&row.path, row.line),
            });
        }

        let mut local = own.local;
        for file in files {
            local.extend(loopback_entries(file, &|name| is_of_machine(name, machine)));
        }
        for remark in local {
            entries.local.push(SkippedEntry {
                name: format!("`{}`", remark.text),
                place: place(&remark.path, remark.line),
                reason: SkipReason::Unsupported(remark.why),
            });
        }
        for file in files.iter().filter(|file| file.syntax == Syntax::Dnsmasq) {
            let settings = Settings::of_file(&file.text);
            let domains = settings.domains().map(str::to_ascii_lowercase);
            entries.lease_domains.extend(domains);
        }
        Ok(entries)
    }

    /// As [`Self::of`], for a machine that generates /etc/hosts from `template` at each boot.
    ///
    /// # Errors
    /// As [`Self::of`].
    pub fn of_generated(
        files: &[SettingsFile],
        machine: &str,
        template: &str,
    ) -> Result<Self, Unreadable> {
        let template = BTreeSet::from_iter(template.lines().map(words));
        let mut next_files = files.to_vec();
        for file in &mut next_files {
            if file.path == SYSTEM_HOSTS {
                let lines = file.text.split_inclusive('\n');
                file.text = lines
                    .filter(|line| template.contains(&words(line)))
                    .collect();
            }
        }

        let mut entries = Self::of(files, machine)?;
        let lasting = Self::of(&next_files, machine)?.keys();
        entries.transient = &entries.keys() - &lasting;
        Ok(entries)
    }

    /// All rows, in the form of [`Transient`].
    pub fn keys(&self) -> BTreeSet<String> {
        self.rows.iter().map(|entry| key(&entry.fields)).collect()
    }
}

/// The element of [`Transient`] for a row.
pub(crate) fn key(row: &HostFields) -> String {
    format!("{} {}", row.name(), row.data.kind())
}

/// The address and the names in a line of a hosts file.
fn words(line: &str) -> Vec<&str> {
    let entry = line.split('#').next().unwrap_or_default();
    entry.split_whitespace().collect()
}

impl Entry {
    pub(crate) fn skipped(&self, name: String, reason: SkipReason) -> SkippedEntry {
        SkippedEntry {
            name,
            place: self.place.clone(),
            reason,
        }
    }
}

/// A list that is no file, such as the options of a router, has no lines that the user could find.
fn place(path: &str, line: u32) -> String {
    if path.starts_with('/') {
        format!("{path}:{line}")
    } else {
        path.to_owned()
    }
}

/// Such a name can stand for another address on each machine.
fn is_of_machine(name: &Hostname, machine: &str) -> bool {
    let label = machine.split('.').next().unwrap_or_default();
    name.first_label().eq_ignore_ascii_case(label) || name.as_str() == "pi.hole"
}

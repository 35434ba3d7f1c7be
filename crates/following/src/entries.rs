//! The entries of a resolver as rows, each with its place.

use std::collections::BTreeSet;

use dnsmasq::{SYSTEM_HOSTS, Settings};
use findings::faults::following::{SkipReason, SkippedEntry};
use hosts::{HostFields, Tags};
use migrate::entries::{SettingsFile, Syntax, Unreadable, loopback_entries, own_rows};

/// The most rows that follow one resolver.
pub const ROWS_MAX: usize = 1000;

/// What the files of a resolver say, without blocking entries.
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
    /// Converts the `files` of a resolver.
    ///
    /// # Errors
    /// A file is invalid as a whole, or the files have more than [`ROWS_MAX`] rows.
    pub fn of(files: &[SettingsFile]) -> Result<Self, Unreadable> {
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
            entries.rows.push(Entry {
                fields: HostFields {
                    tags: Tags::default(),
                    comment: None,
                    ..row.fields
                },
                place: place(&row.path, row.line),
            });
        }

        let mut local = own.local;
        local.extend(files.iter().flat_map(loopback_entries));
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
    pub fn of_generated(files: &[SettingsFile], template: &str) -> Result<Self, Unreadable> {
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

        let mut entries = Self::of(files)?;
        let lasting = Self::of(&next_files)?.keys();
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_decides_whether_a_name_of_the_machine_is_followed() {
        let text = "127.0.0.1 localhost attic\n127.0.1.1 attic.lan attic\n0.0.0.0 pi.hole\n\
            10.0.0.20 attic.example.com\nfd00::2 attic.lan\n10.0.0.21 pi.hole\n";
        let file = SettingsFile {
            path: SYSTEM_HOSTS.to_owned(),
            syntax: Syntax::Hosts,
            text: text.to_owned(),
            is_writable: false,
        };
        let entries = Entries::of(&[file]).unwrap();
        let expected = ["attic.example.com A", "attic.lan AAAA", "pi.hole A"];
        assert_eq!(Vec::from_iter(entries.keys()), expected);
        assert_eq!(entries.local, []);
    }
}

//! The reads and writes of a shared list in the directory of a Pi-hole. All calls block, and follow no link.
//!
//! A node with a root service has that service make each call. So it never sees the passwords in pihole.toml, and can change
//! only `dns.hosts`.

use std::collections::BTreeSet;
use std::fs::{File, Metadata};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use hosts::{hex, sha256};
use pihole::{
    CNAME_RECORDS, ComposeVariable, DHCP_HOSTS, DNSMASQ_LINES, Document, HOSTS, Lock, Variables,
    rows,
};
use publish::container::Directory;
use publish::outputs::is_localhost;
use publish::root::{self, PiholeRequest, PiholeVersion, Request};
use serde::{Deserialize, Serialize};

use super::pihole_list::GENERATED;

/// What the node needs of pihole.toml.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Settings {
    /// `None` makes the next call read the file.
    pub(super) version: Option<PiholeVersion>,
    /// Of the whole text.
    pub(super) digest: String,
    /// The items of `dns.hosts`.
    pub(super) rows: Vec<String>,
    /// The setting that locks them.
    pub(super) lock: Option<String>,
    /// The digest of the settings with entries that a follower reads; empty without any.
    pub(super) other_entries: String,
}

/// The hosts file that Pi-hole generates from its list.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Generated {
    pub(super) version: Option<PiholeVersion>,
    pub(super) text: String,
}

/// The files that [`settings`] and [`generated`] read.
pub(super) fn paths(directory: &Path) -> Vec<PathBuf> {
    vec![directory.join(SETTINGS), directory.join(GENERATED)]
}

/// Reads the settings in `directory`; `None` if they still have the `known` version.
///
/// # Errors
/// The file is unreadable, or has no valid list.
pub fn settings(directory: &Path, known: Option<PiholeVersion>) -> io::Result<Option<Settings>> {
    if let Some(service) = root::service() {
        return service.ask(&Request::Pihole(PiholeRequest::Settings(known)));
    }
    let file = Directory::open(directory)?.file(SETTINGS)?;
    let Some((version, text)) = read_if_changed(file, known)? else {
        return Ok(None);
    };
    let document = parse(&text)?;
    let lock = document.lock(HOSTS, &Variables::default());
    Ok(Some(Settings {
        version: Some(version),
        digest: digest(&text),
        rows: document
            .list(HOSTS)
            .into_iter()
            .map(str::to_owned)
            .collect(),
        lock: lock.map(locking_setting),
        other_entries: digest_of_entries(&document),
    }))
}

/// As [`settings`], for the generated file.
///
/// # Errors
/// The file is missing or unreadable.
pub fn generated(directory: &Path, known: Option<PiholeVersion>) -> io::Result<Option<Generated>> {
    if let Some(service) = root::service() {
        return service.ask(&Request::Pihole(PiholeRequest::Generated(known)));
    }
    let hosts = Directory::open(directory)?.existing("hosts")?;
    let read = read_if_changed(hosts.file("custom.list")?, known)?;
    Ok(read.map(|(version, text)| Generated {
        version: Some(version),
        text,
    }))
}

/// Gives the list these `rows` if the settings still have this `digest`, and returns whether it did.
///
/// # Errors
/// A row is of another kind, or the file cannot be written.
pub fn write(directory: &Path, digest: &str, rows: &[String]) -> io::Result<bool> {
    if let Some(service) = root::service() {
        let request = Request::Pihole(PiholeRequest::Write(digest.to_owned()));
        return service.ask_with(&request, &|out| Ok(serde_json::to_writer(out, rows)?));
    }
    edit(directory, digest, |text| with_rows(text, rows))
}

/// As [`write`], with the same list. Pi-hole ignores a file with the checksum that it has noted last.
///
/// # Errors
/// The file cannot be written.
pub fn touch(directory: &Path, digest: &str) -> io::Result<bool> {
    if let Some(service) = root::service() {
        return service.ask(&Request::Pihole(PiholeRequest::Touch(digest.to_owned())));
    }
    edit(directory, digest, |text| Ok(format!("{text}\n")))
}

/// The `text` of pihole.toml with the `new` rows. Each is in the list already, is a marker, or is one address with one name.
///
/// # Errors
/// Another row, or a list that is invalid or locked.
pub fn with_rows(text: &str, new: &[String]) -> io::Result<String> {
    let document = parse(text)?;
    if let Some(lock) = document.lock(HOSTS, &Variables::default()) {
        return Err(io::Error::other(format!(
            "{} locks it",
            locking_setting(lock)
        )));
    }
    let present = BTreeSet::from_iter(document.list(HOSTS));
    let is_listed = |pair: &rows::Pair| present.iter().any(|row| rows::pairs(row).contains(pair));
    let is_permitted = |row: &str| {
        if let Some((cluster, token)) = rows::marker(row) {
            return row == rows::marker_row(cluster, token) && !row.contains(char::is_control);
        }
        let pairs = rows::pairs(row);
        let [pair @ (address, name)] = pairs.as_slice() else {
            return false;
        };
        row == format!("{address} {name}") && (!is_localhost(name) || is_listed(pair))
    };
    let mut numbered = (1_usize..).zip(new);
    let refused = numbered.find(|(_, row)| !present.contains(row.as_str()) && !is_permitted(row));
    if let Some((number, _)) = refused {
        let text = format!("row {number} of the new list is not permitted");
        return Err(io::Error::other(text));
    }
    document.with_rows(new).map_err(io::Error::other)
}

/// The name of the setting that is such a lock.
pub(super) fn locking_setting(lock: Lock) -> String {
    match lock {
        Lock::Variable => ComposeVariable::name_of(HOSTS),
        Lock::ReadOnly => "misc.readOnly".to_owned(),
    }
}

fn edit(
    directory: &Path,
    expected: &str,
    change: impl FnOnce(&str) -> io::Result<String>,
) -> io::Result<bool> {
    let directory = Directory::open(directory)?;
    let (file, found) = directory.file(SETTINGS)?;
    let old = read(file, &found)?;
    if digest(&old) != expected {
        return Ok(false);
    }
    let new = change(&old)?;
    if new.len() as u64 > BYTES_MAX {
        return Err(io::Error::other(format!(
            "it would have more than {BYTES_MAX} bytes"
        )));
    }
    directory.edit_if(SETTINGS, &old, &new)
}

fn read_if_changed(
    (file, found): (File, Metadata),
    known: Option<PiholeVersion>,
) -> io::Result<Option<(PiholeVersion, String)>> {
    let version = (found.ino(), found.len(), found.mtime(), found.mtime_nsec());
    if known == Some(version) {
        return Ok(None);
    }
    Ok(Some((version, read(file, &found)?)))
}

fn read(file: File, found: &Metadata) -> io::Result<String> {
    if found.len() > BYTES_MAX {
        return Err(io::Error::other(format!(
            "it has more than {BYTES_MAX} bytes"
        )));
    }
    io::read_to_string(file.take(BYTES_MAX))
}

fn parse(text: &str) -> io::Result<Document<'_>> {
    let document = Document::parse(text).map_err(io::Error::other)?;
    document.check_list(HOSTS).map_err(io::Error::other)?;
    Ok(document)
}

fn digest_of_entries(document: &Document<'_>) -> String {
    let lists = [CNAME_RECORDS, DHCP_HOSTS, DNSMASQ_LINES].map(|key| document.list(key).join("\n"));
    if lists.iter().all(String::is_empty) {
        return String::new();
    }
    digest(&lists.join("\0"))
}

fn digest(text: &str) -> String {
    hex(&sha256(text.as_bytes()))
}

pub(super) const SETTINGS: &str = "pihole.toml";

/// The largest file. pihole.toml has 70 KB without rows.
pub const BYTES_MAX: u64 = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "[dns]\n  hosts = [\"0.0.0.0  ads.example # mine\"]\n[webserver.api]\n  pwhash = \"hunter2\"\n";

    #[test]
    fn the_node_gets_the_rows_and_no_password() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join(SETTINGS), TEXT).unwrap();
        let found = settings(directory.path(), None).unwrap().unwrap();
        assert_eq!(found.rows, ["0.0.0.0  ads.example # mine"]);
        assert!(!serde_json::to_string(&found).unwrap().contains("hunter2"));
    }

    #[test]
    fn a_new_row_is_a_marker_or_one_address_with_one_name() {
        let own = [
            "0.0.0.0  ads.example # mine",
            "10.0.0.7 nas.lan",
            &rows::marker_row("C", "1"),
        ];
        assert!(with_rows(TEXT, &own.map(str::to_owned)).is_ok());
        for row in [
            "10.0.0.7 localhost",
            "10.0.0.7 nas.lan\n10.0.0.8 localhost",
            "10.0.0.7 nas.lan # text",
            "dhcp-script=/tmp/x",
            &rows::marker_row("C", "1\n10.0.0.8 localhost"),
        ] {
            assert!(with_rows(TEXT, &[row.to_owned()]).is_err(), "{row}");
        }
    }
}

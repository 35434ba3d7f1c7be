//! Records the entries that a resolver gets at the removal of the package, and deletes them at the next installation.
//!
//! Beside a running node, they would contradict each later change. An entry that the user has edited meanwhile stays.

use super::pihole;
use crate::resolver::local::LocalResolver;
use crate::system::files::{read, unusable, write};
use entries::{UCI_FILE, uci_entries, without_uci_entries};
use node_config::image::system_directory;
use reports::failure::Failure;
use resolver_control::{Edit, Target as _, Transaction};
use resolver_export::kept::content;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The added entries of each file.
type Added = BTreeMap<PathBuf, BTreeSet<String>>;

/// Starts the record, unless an earlier run of the removal has done so.
pub(crate) fn begin() -> Result<(), Failure> {
    save(&load()?.unwrap_or_default())
}

/// Adds the new entries of `edits` to the record, if there is one. Call it before they are written.
pub(super) fn note(edits: &[Edit]) -> Result<(), Failure> {
    let Some(mut added) = load()? else {
        return Ok(());
    };
    for Edit {
        path,
        before,
        after,
    } in edits
    {
        let before = entries(path, before.as_deref().unwrap_or_default())?;
        let after = entries(path, after.as_deref().unwrap_or_default())?;
        let of_file = added.entry(path.clone()).or_default();
        of_file.extend(&after - &before);
    }
    save(&added)
}

/// Deletes the recorded entries, and restarts the resolver. Returns the files that have lost any.
pub(crate) async fn take_back() -> Result<Vec<String>, Failure> {
    let added = load()?.unwrap_or_default();
    if added.is_empty() {
        return Ok(Vec::new());
    }
    let mut place = LocalResolver::find_during_removal()?;
    place.control.leave_stopped();
    let mut texts = BTreeMap::new();
    for path in added.keys() {
        if let Some(text) = place.control.read(path).await? {
            texts.insert(path.clone(), text);
        }
    }

    let transaction = Transaction::new(removal(&added, texts)?);
    let paths = transaction.paths();
    if !transaction.is_empty() {
        place.control.refuse_pending_edits(&paths).await?;
        transaction.apply(&place.control).await?;
    }
    Ok(paths)
}

/// Deletes the record. Entries that the resolver still has are the user's.
pub(crate) fn discard() -> Result<(), Failure> {
    write(&record_path(), None).map(drop)
}

/// The edits that take the `added` entries out of the files with these `texts`.
fn removal(added: &Added, texts: BTreeMap<PathBuf, String>) -> Result<Vec<Edit>, Failure> {
    // The lines that the user has typed into one of the new files.
    let mut typed = Vec::new();
    for (path, entries) in added {
        if let Some(text) = texts.get(path)
            && is_new_file(path)
        {
            typed.extend(content(text).filter(|line| !entries.contains(*line)));
        }
    }

    let mut edits = Vec::new();
    for (path, entries) in added {
        let Some(text) = texts.get(path) else {
            continue;
        };
        let rest = if path == Path::new(UCI_FILE) {
            without_uci_entries(text, entries)
        } else if is_of_pihole(path) {
            pihole::without_entries(text, entries)?
        } else {
            let stays = |line: &&str| !entries.contains(line.trim()) || is_needed(line, &typed);
            text.split_inclusive('\n').filter(stays).collect()
        };
        let is_deleted = rest.is_empty() && is_new_file(path);
        edits.push(Edit {
            path: path.clone(),
            before: Some(text.clone()),
            after: (!is_deleted).then_some(rest),
        });
    }
    Ok(edits)
}

/// Whether the `typed` lines depend on an added `line`: it includes their file, or begins their clause or their zone.
fn is_needed(line: &str, typed: &[&str]) -> bool {
    if let Some(zone) = line.strip_prefix("local-zone: ") {
        let name = zone.split(' ').next().unwrap_or_default();
        let owner = format!("{} ", name.trim_end_matches('"'));
        return typed.iter().any(|other| other.contains(&owner));
    }
    let frames = ["addn-hosts=", "include", "server:"];
    !typed.is_empty() && frames.iter().any(|start| line.starts_with(start))
}

fn entries(path: &Path, text: &str) -> Result<BTreeSet<String>, Failure> {
    if path == Path::new(UCI_FILE) {
        return Ok(uci_entries(text));
    }
    if is_of_pihole(path) {
        return pihole::entries(text);
    }
    Ok(text.lines().map(|line| line.trim().to_owned()).collect())
}

fn is_of_pihole(path: &Path) -> bool {
    path.ends_with("pihole.toml")
}

/// Whether the file exists only for the kept names.
fn is_new_file(path: &Path) -> bool {
    path.ends_with(super::FILE_NAME) || path == Path::new(resolver_export::kept::HOSTS_FILE)
}

fn load() -> Result<Option<Added>, Failure> {
    let Some(text) = read(&record_path())? else {
        return Ok(None);
    };
    serde_json::from_str(&text).map_err(|cause| unusable(&record_path(), cause))
}

fn save(added: &Added) -> Result<(), Failure> {
    write(&record_path(), Some(&reports::json_line(added))).map(drop)
}

/// dist/withdraw.sh looks for it.
fn record_path() -> PathBuf {
    system_directory().join("kept-entries.json")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edited_wildcard_of_unbound_keeps_its_zone_and_an_unchanged_file_is_deleted() {
        let path = PathBuf::from("/etc/unbound/unbound.conf.d/local-names.conf");
        let wildcard = "server:\nlocal-zone: \"apps.lan.\" redirect\nlocal-data: \"apps.lan. 60 IN A 10.0.0.9\"\n";
        let kept = format!(
            "{wildcard}local-zone: \"tv.lan.\" transparent\nlocal-data: \"tv.lan. 60 IN A 10.0.0.7\"\n"
        );
        let added = Added::from([(path.clone(), entries(&path, &kept).unwrap())]);
        let rest = |text: String| {
            let texts = BTreeMap::from([(path.clone(), text)]);
            removal(&added, texts).unwrap().remove(0).after
        };

        assert_eq!(rest(kept.clone()), None);
        let edited = |text: &str| text.replace("0.0.9", "0.0.19");
        assert_eq!(rest(edited(&kept)), Some(edited(wildcard)));
    }
}

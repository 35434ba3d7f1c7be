//! Report of `cluster leave`.

use super::names::export_note;
use crate::resolver::keep::KeptNames;
use client::output::shell_word;
use dns_compare::Difference;
use node_config::data_dir::{SAVED_BASE, saved_beside};
use reports::user_command;
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::path::PathBuf;

/// A node that is deleted from this machine.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct Left {
    pub(crate) name: String,
    /// Whether other nodes may still count it.
    pub(crate) is_still_member: bool,
    /// Whether this machine was a copy of a node that runs elsewhere, and stays a member.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_copy: bool,
    /// The hosts file from which its names were removed.
    pub(crate) hosts: Option<PathBuf>,
    /// The new path of its configuration.
    pub(crate) config: PathBuf,
    /// The names that the resolver has got as its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) kept: Option<KeptNames>,
    /// The file with all names, if no resolver has got them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) export: Option<PathBuf>,
    /// The changes that only this node had.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) saved: Option<SavedChanges>,
}

/// The files with the changes of a node that has continued alone.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct SavedChanges {
    file: PathBuf,
    /// The hosts before these changes, if they are known.
    base: Option<PathBuf>,
}

impl SavedChanges {
    pub(super) fn in_file(file: PathBuf) -> Self {
        let base = saved_beside(&file, SAVED_BASE);
        let base = base.exists().then_some(base);
        Self { file, base }
    }

    fn advice(&self) -> String {
        let file = shell_word(&self.file.to_string_lossy()).to_string();
        let (aim, arguments) = match &self.base {
            Some(base) => (
                "add",
                format!("{file} --base {}", shell_word(&base.to_string_lossy())),
            ),
            None => ("compare", format!("--dry-run {file}")),
        };
        let import = user_command::spelled("router-hosts import");
        format!(
            "\nIt had changes that the other node may lack, and they are saved. To {aim} them, join again, or copy the files \
             saved-* to a node, and run:\n  {import} {arguments}\n"
        )
    }
}

impl Report for Left {
    const CSV: Csv = Csv::Keys(&["name", "is_still_member", "hosts", "config"]);

    fn done(&self) -> Option<String> {
        let copy = if self.is_copy { "the copy of " } else { "" };
        Some(format!("{copy}{} is deleted", self.name))
    }

    fn table(&self, _: Page) -> String {
        let name = &self.name;
        let mut text = match self.is_copy {
            true => format!(
                "This machine was a copy: only its data and keys are deleted. {name} runs on another machine, and stays a member.\n"
            ),
            false => format!(
                "This machine is no node any more: the data and keys of {name} are deleted.\n"
            ),
        };
        if let Some(hosts) = &self.hosts {
            text += &format!("Its lines are removed from {}.\n", hosts.display());
        }
        text += &format!("Its settings are kept in {}.\n", self.config.display());
        if let Some(KeptNames { files, comparison }) = &self.kept {
            let files: Vec<_> = files.iter().map(|file| file.to_string_lossy()).collect();
            if !files.is_empty() {
                text += &format!("The resolver keeps the names in {}.\n", files.join(" and "));
            }
            if comparison.compared == 0 {
                text += "The answers are not compared. Test a name from another device.\n";
            } else {
                text += &format!("{comparison}\n");
            }
            for alike in comparison.differences.chunk_by(has_same_failure) {
                if let [first, others @ ..] = alike {
                    text += &format!("  {first}\n");
                    if !others.is_empty() {
                        text += &format!("  and {} more with the same answers\n", others.len());
                    }
                }
            }
        }
        if let Some(export) = &self.export {
            text += &format!("{}\n", export_note(export));
        }
        if let Some(saved) = &self.saved {
            text += &saved.advice();
        }
        if self.is_still_member {
            text += "\nThe other nodes were not told. If they still count it, and this machine was no copy, run this on one of them:\n";
            let remove = user_command::spelled("router-hosts cluster remove");
            text += &format!("  {remove} {}\n", shell_word(name));
        }
        escape_controls(&text)
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

/// Whether two questions had no records, and now fail in the same way: as all do that reach no upstream server.
fn has_same_failure(one: &Difference, next: &Difference) -> bool {
    let is_new_failure = !one.before.has_records() && one.after.is_failure();
    is_new_failure && one.before == next.before && one.after == next.after
}

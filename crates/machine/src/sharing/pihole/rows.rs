//! Keeps the rows of a shared list out of the reading and the edits of pihole.toml. All functions are pure.

use entries::{Edit, SettingsFile, Syntax};
use hosts::HostFields;
use pihole::rows::{Pair, pairs};
use pihole::{Document, HOSTS};
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;

pub(crate) fn pairs_of_hosts(hosts: &[HostFields]) -> BTreeSet<Pair> {
    let mut all = BTreeSet::new();
    for host in hosts {
        for name in host.names() {
            all.extend(pairs(&format!("{} {}", host.data, name.as_str())));
        }
    }
    all
}

/// Empties the list if `file` has one, and returns the earlier text. All lines keep their numbers.
pub(crate) fn hide_list(file: &mut SettingsFile) -> Option<String> {
    let document = document_of(file)?;
    let mut text = document.with_lists(&[(HOSTS, Vec::new())]).ok()?;
    let lost_lines = file.text.lines().count() - text.lines().count();
    text.insert_str(document.offset(HOSTS)? + 1, &"\n".repeat(lost_lines));
    Some(std::mem::replace(&mut file.text, text))
}

/// Makes the `edits` leave the list as it is: a sync could copy an emptied one. `unhidden` is the result of [`hide_list`].
pub(crate) fn spare_list(edits: &mut Vec<Edit>, unhidden: Option<String>) -> Result<(), Failure> {
    let Some(edit) = edits.iter_mut().find(|edit| edit.syntax == Syntax::PiHole) else {
        return Ok(());
    };
    if let Some(text) = unhidden {
        edit.before = text;
    }
    let before = Document::parse(&edit.before).map_err(invalid)?;
    let after = Document::parse(&edit.after).map_err(invalid)?;
    let other_lists = OTHER_LISTS.map(|key| (key, after.list(key)));
    edit.after = before.with_lists(&other_lists).map_err(invalid)?;

    edits.retain(|edit| edit.before != edit.after);
    Ok(())
}

pub(super) fn owned(rows: &[&str]) -> Vec<String> {
    rows.iter().map(|row| (*row).to_owned()).collect()
}

/// `None` unless it is a valid pihole.toml. The planner reports an invalid one.
fn document_of(file: &SettingsFile) -> Option<Document<'_>> {
    if file.syntax != Syntax::PiHole {
        return None;
    }
    Document::parse(&file.text).ok()
}

fn invalid(cause: impl std::fmt::Display) -> Failure {
    Failure::of(reasons::RESOLVER_SETUP, format!("pihole.toml: {cause}"))
}

const OTHER_LISTS: [&str; 4] = [
    pihole::HOST_RECORD,
    pihole::CNAME_RECORDS,
    pihole::DHCP_HOSTS,
    pihole::DNSMASQ_LINES,
];

#[cfg(test)]
mod tests {
    use super::*;

    const MARKER: &str = "0.0.0.0 shared-by.router-hosts.invalid # 1 2";

    fn settings(lines: &str) -> SettingsFile {
        SettingsFile {
            path: "pihole.toml".to_owned(),
            syntax: Syntax::PiHole,
            text: format!(
                "[dns]\nhosts = [\n'10.0.0.8 nas.lan',\n'{MARKER}'\n]\n[misc]\ndnsmasq_lines = [{lines}]\n"
            ),
            is_writable: true,
        }
    }

    #[test]
    fn an_edit_of_another_entry_leaves_the_hidden_list() {
        let original = settings("'host-record=tv.lan,10.0.0.7'");
        let mut file = original.clone();
        let unhidden = hide_list(&mut file);
        assert_eq!(file.text.lines().count(), original.text.lines().count());
        assert!(!file.text.contains("nas.lan"));

        let mut edits = vec![Edit {
            path: file.path,
            syntax: file.syntax,
            after: file.text.replace("'host-record=tv.lan,10.0.0.7'", ""),
            before: file.text,
        }];
        spare_list(&mut edits, unhidden).unwrap();
        assert_eq!(edits[0].before, original.text);
        assert_eq!(edits[0].after, settings("").text);
    }
}

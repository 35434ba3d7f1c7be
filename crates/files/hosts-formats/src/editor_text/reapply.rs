//! Reapplies edits to hosts that others changed.

use std::collections::BTreeMap;

use super::commands::patch;
use super::{Edit, EditableText, NOTE, line};

/// Returns the text of the current hosts with `edits` applied again. A host that others have changed, too, gets a note
/// with their version.
pub fn reapply(edits: &[Edit], now: &EditableText) -> Vec<u8> {
    let mut by_host = BTreeMap::new();
    let mut lines = Vec::new();
    for edit in edits {
        match edit {
            Edit::Add(host) => lines.push((edit.place(), line(host))),
            Edit::Update { old, .. } | Edit::Delete(old) => {
                by_host.insert(old.id, edit);
            }
        }
    }
    for host in &now.hosts {
        let theirs = line(&host.fields);
        let place = (host.data.clone(), host.hostname.clone());
        match by_host.remove(&host.id) {
            None => lines.push((place, theirs)),
            Some(Edit::Update { old, new }) => {
                let mine = patch(&old.fields, new).applied_to(host);
                let mine = line(&mine);
                lines.push(match old.version == host.version {
                    true => (place, mine),
                    false => {
                        let note = format!("{NOTE} others have changed it meanwhile: {theirs}\n");
                        (place, note + &mine)
                    }
                });
            }
            Some(Edit::Delete(old)) if old.version == host.version => {}
            Some(_) => {
                let note = "you have deleted it, and others have changed it meanwhile";
                lines.push((place, format!("{NOTE} {note}\n{theirs}")));
            }
        }
    }
    for edit in by_host.into_values() {
        if let Edit::Update { new, .. } = edit {
            let note = "others have deleted it meanwhile";
            lines.push((edit.place(), format!("{NOTE} {note}\n{}", line(new))));
        }
    }
    hosts::sort::ascending(&mut lines);
    // Another user may have added the same host, or an earlier attempt whose answer was lost.
    lines.dedup();
    let text: String = lines.into_iter().map(|(_, text)| text + "\n").collect();
    let text = text.into_bytes();
    match now.read(&text) {
        Ok(_) => text,
        // An edit gives a name to a host that another host has by now.
        Err(errors) => errors.marked(&text),
    }
}

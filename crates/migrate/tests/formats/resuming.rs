//! Plans for the states that an interrupted migration leaves.

use migrate::entries::{NewerEntries, Syntax};

use crate::entries::{files, migrated, planned};

const TEXTS: [(Syntax, &str); 3] = [
    (
        Syntax::Dnsmasq,
        "local=/lan/\nhost-record=nas.lan,10.0.0.8\ntxt-record=note.lan,hello\n",
    ),
    (
        Syntax::Dnsmasq,
        "host-record=tv.lan,10.0.0.7\ncname=files.lan,nas.lan\n",
    ),
    (Syntax::Hosts, "10.0.0.6 printer.lan\n"),
];

#[test]
fn after_any_part_of_the_edits_the_rest_is_planned_and_every_byte_can_return() {
    let mut cluster = Vec::new();
    let first = migrated(&TEXTS, &mut cluster);
    assert_eq!(first.edits.len(), TEXTS.len());

    // Each bit stands for a file that is written.
    for written in 0..1 << TEXTS.len() {
        let mut present = files(&TEXTS);
        let mut missing = Vec::new();
        for (number, (file, edit)) in present.iter_mut().zip(&first.edits).enumerate() {
            if written & (1 << number) == 0 {
                missing.push(edit.clone());
            } else {
                file.text.clone_from(&edit.after);
            }
        }

        let resumed = planned(&present, &cluster);
        assert_eq!(resumed.rows, [], "{written:03b}");
        assert_eq!(resumed.conflicts, [], "{written:03b}");
        assert_eq!(resumed.edits, missing, "{written:03b}");

        let newer = NewerEntries::find(&present, &first.edits, &first.unedited_entries).unwrap();
        for (file, edit) in present.iter().zip(&first.edits) {
            let returned = newer.restored(edit, &file.text).unwrap();
            assert_eq!(returned.text, edit.before, "{written:03b}");
        }
    }
}

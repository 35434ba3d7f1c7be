//! Older lists: those of the same node, and all others.

use super::*;

const MOVED: &str = "10.0.0.9 tv.lan";
const NEW: &str = "10.0.0.3 new.lan";

#[test]
fn an_own_backup_brings_back_its_names_and_addresses_and_newer_names_stay() {
    let mut home = Home::with(&[NAS, TV]);
    let backup = home.rows();
    home.edit(|rows| drop(rows.splice(..2, [NEW.into(), MOVED.into()])));
    home.pause();
    home.restart();

    home.edit(|rows| *rows = backup);
    assert_eq!(home.settle(), []);
    assert_eq!(home.names(), [NAS, TV, NEW]);
    assert_eq!(home.shown(), home.names());

    home.undo();
    assert_eq!(home.names(), [NEW, MOVED]);
}

#[test]
fn a_backup_with_the_present_marker_is_an_edit() {
    let mut home = Home::with(&[NAS, TV]);
    let backup = home.rows();
    home.edit(|rows| rows[0] = NEW.into());
    home.settle();
    home.edit(|rows| *rows = backup);
    assert_eq!(home.settle(), []);
    assert_eq!(home.names(), [NAS, TV]);
}

#[test]
fn a_write_that_a_slow_reload_installs_late_is_no_restore() {
    let mut home = Home::with(&[TV]);
    let loaded = home.rows();
    home.as_admin(&Command::AddHost(host("nas.lan")));
    home.round();
    let late = home.rows();

    // The user deletes a row while Pi-hole loads that write, and the node writes again.
    home.edit(|rows| *rows = loaded[1..].into());
    for _ in 0..4 {
        home.round();
    }
    assert_eq!(home.shown(), [NAS]);
    home.edit(|rows| *rows = late);
    home.settle();
    assert_eq!(home.names(), [NAS]);
}

#[test]
fn the_state_and_the_marker_of_version_0_8_begin_a_series() {
    let mut home = Home::with(&[NAS]);
    let backup = vec![NAS.to_owned(), rows::marker_row("C", "00c0ffee00c0ffee")];
    let list = r#"{"entries":[{"name":"nas.lan","value":"10.0.0.1"}],
        "markers":[{"cluster":"C","token":"00c0ffee00c0ffee"}]}"#;
    let merge =
        format!(r#"{{"seen":{list},"is_copy":false,"sent":{list},"queue":[],"request":null}}"#);
    let state = format!(r#"{{"cluster":"C","revision":1,"merge":{merge},"own_cnames":[]}}"#);
    fs::write(home.path(SHARED_LIST), state).unwrap();
    home.edit(|rows| rows.clone_from(&backup));
    home.restart();
    home.pause();
    assert_eq!(home.rows(), backup);

    home.edit(|rows| drop(rows.remove(0)));
    home.pause();
    assert!(home.names().is_empty());
    home.edit(|rows| *rows = backup);
    assert_eq!(home.settle(), []);
    assert_eq!(home.names(), [NAS]);
}

#[test]
fn another_copy_names_its_rows_and_the_undo_which_ends_the_warning() {
    let mut home = Home::with(&[NAS, TV]);
    home.edit(|rows| drop(rows.remove(0)));
    home.settle();
    let deletion = home.hosts.revision();
    home.edit(|rows| rows[0] = MOVED.into());
    home.settle();
    let change = home.hosts.revision();

    let (rows, command) = not_taken(&mut home, &[NAS, TV]);
    assert_eq!(
        rows,
        format!("{NAS} (removed at revision {deletion}) and {TV} (removed at revision {change})")
    );
    assert_eq!(
        command,
        format!("router-hosts undo {change} && router-hosts undo {deletion}")
    );

    for (revision, codes) in [(change, vec![Code::ListRowsReplaced]), (deletion, vec![])] {
        let partial = false;
        home.as_admin(&Command::Undo { revision, partial });
        assert_eq!(home.settle(), codes);
    }
    assert_eq!(home.names(), [NAS, TV]);
    assert!(!home.path(REPLACED_ROWS).exists());
}

#[test]
fn no_undo_is_advised_that_would_delete_another_name_or_fail() {
    let with_another_name: &[&str] = &[NEW];
    let changed_twice: &[&str] = &["10.0.0.8 tv.lan", MOVED];
    for replacements in [with_another_name, changed_twice] {
        // Its alias makes the host keep its id.
        let mut home = Home::with(&["10.0.0.2 tv.lan films.lan"]);
        for row in replacements {
            home.edit(|rows| {
                rows.retain(|row| rows::is_marker(row));
                rows.push((*row).into());
            });
            home.settle();
        }
        assert_eq!(not_taken(&mut home, &[TV]), (TV.into(), String::new()));

        home.edit(|rows| rows.push(TV.into()));
        assert_eq!(home.settle(), []);
    }
}

/// The rows and the command in the status, after a sync of this `copy`.
fn not_taken(home: &mut Home<PiholeList>, copy: &[&str]) -> (String, String) {
    home.edit(|rows| {
        *rows = copy.iter().map(|row| (*row).to_owned()).collect();
        rows.push(rows::marker_row("C", "primary"));
    });
    home.settle();
    match list_faults(&home.round()).as_slice() {
        [ListFault::RowsReplaced { rows, command, .. }] => (rows.clone(), command.clone()),
        other => panic!("{other:?}"),
    }
}

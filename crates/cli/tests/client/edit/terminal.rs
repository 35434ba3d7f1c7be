//! Tests of `edit` on a terminal, where it asks for confirmation and opens the editor again.

use super::Desk;
use crate::fake_server::Behavior;
use serde_json::json;
use std::fs;

#[test]
fn on_a_terminal_the_deletion_of_all_hosts_is_a_second_question() {
    let desk = Desk::new();
    let delete = "sed -i '/^[0-9]/d' \"$1\"";
    for (words, answers, questions) in [
        ("", "y\nn\n", 2),
        ("", "n\n", 1),
        ("--yes", "n\n", 1),
        // With --yes, the editor runs only once.
        ("--yes", "e\nn\n", 2),
    ] {
        let seen = desk.ask_with(words, delete, answers);
        let asked = seen.matches("[y]es").count();
        assert_eq!(asked, questions, "{words} {answers}: {seen}");
        assert!(seen.contains("status 130"), "{seen}");
        assert_eq!((desk.hosts().len(), desk.called("StartEdit")), (3, 0));
    }
    let seen = desk.ask_with("", delete, "y\ny\n");
    assert!(seen.contains("This deletes all 3 hosts"), "{seen}");
    assert!(
        seen.contains("edited: 0 created, 0 updated, 3 deleted"),
        "{seen}"
    );
    for (words, answers) in [
        ("--yes", "y\n"),
        ("--delete-all", "y\n"),
        ("--yes --delete-all", ""),
    ] {
        let desk = Desk::new();
        let seen = desk.ask_with(words, delete, answers);
        assert!(seen.contains("3 deleted"), "{words}: {seen}");
    }
}

#[test]
fn on_a_terminal_edit_asks_for_confirmation() {
    let desk = Desk::new();
    let editor = "if grep -q new.lan \"$1\"; then sed -i s/new.lan/newer.lan/ \"$1\"\n\
                  else echo 10.0.0.10 new.lan >>\"$1\"; fi";
    let left = desk.ask(editor, "n\n");
    assert!(
        left.contains("new.lan") && left.contains("status 130"),
        "{left}"
    );
    assert_eq!((desk.hosts().len(), desk.kept().len()), (3, 1), "{left}");
    let done = desk.ask(editor, "what\ne\ny\n");
    assert!(
        done.contains("edited: 1 created") && done.contains("status 0"),
        "{done}"
    );
    assert_eq!(desk.names()[3], "10.0.0.10 newer.lan");
    assert_eq!(desk.kept().len(), 1);
}

#[test]
fn an_invalid_line_is_marked_and_edited_again() {
    let desk = Desk::new();
    let editor = "if grep -A1 '^##! .*10.0.0.300' \"$1\" | grep -q '^10.0.0.300 new.lan'; then\n\
                  sed -i 's/^10.0.0.300/10.0.0.30/' \"$1\"\n\
                  else echo '10.0.0.300 new.lan' >>\"$1\"; fi";
    let seen = desk.ask(editor, "y\n");
    assert!(seen.contains("edited: 1 created"), "{seen}");
    assert_eq!(desk.names()[3], "10.0.0.30 new.lan");
}

#[test]
fn an_emptied_text_keeps_the_text_of_the_previous_round() {
    let desk = Desk::new();
    let editor = "if grep -q '^##!' \"$1\"; then truncate -s 0 \"$1\"\n\
                  else echo '10.0.0.300 new.lan' >>\"$1\"; fi";
    let seen = desk.ask(editor, "");
    assert!(seen.contains("your text is kept in"), "{seen}");
    assert!(seen.contains("status 2"), "{seen}");
    assert!(desk.kept_text().contains("10.0.0.300 new.lan"));
}

#[test]
fn a_conflict_is_edited_again_together_with_the_users_changes() {
    let desk = Desk::new();
    let program = env!("CARGO_BIN_EXE_router-hosts");
    let editor = format!(
        "if grep -q '^## others' \"$1\"; then cp \"$1\" \"$TMPDIR/../seen\"; exit; fi\n\
         {program} host update nas.lan --ip 10.0.1.7 >/dev/null\n\
         {program} host add --ip 10.0.0.20 --hostname theirs.lan >/dev/null\n\
         sed -i 's/tag:lab/tag:mine/; s/tv.lan/telly.lan/' \"$1\""
    );
    let seen = desk.ask(&editor, "y\ny\n");
    assert!(
        seen.contains("others changed these hosts meanwhile"),
        "{seen}"
    );
    assert!(seen.contains("edited: 0 created, 2 updated"), "{seen}");
    let text = fs::read_to_string(desk.bench.place.path("seen")).unwrap();
    let note = "## others have changed it meanwhile: 10.0.1.7        nas.lan files.lan tag:lab\n\
                10.0.1.7        nas.lan files.lan tag:mine\n";
    assert!(text.contains(note), "{text}");
    let names = [
        "10.0.0.8 telly.lan",
        "10.0.0.9 old.lan",
        "10.0.0.20 theirs.lan",
        "10.0.1.7 nas.lan",
    ];
    assert_eq!(desk.names(), names);
    assert_eq!(desk.hosts()[3]["tags"], json!(["mine"]));
    // The session with the conflict is closed.
    assert_eq!(desk.bench.run("session list").json(), json!([]));
}

#[test]
fn after_a_late_conflict_the_own_session_does_not_block_the_next_attempt() {
    let desk = Desk::new();
    desk.bench.node.behave(Behavior::Overtaken);
    let editor = "if grep -q '^##!' \"$1\"; then sed -i '/# mine/d' \"$1\"\n\
                  else printf '%s\\n' '192.168.0.1 busy.lan # mine' '10.0.0.20 new.lan' >>\"$1\"; fi";
    let seen = desk.ask(editor, "y\ny\n");
    assert!(seen.contains("edited: 1 created"), "{seen}");
    assert_eq!((desk.finished(), desk.hosts().len()), (2, 5));
    assert_eq!(desk.bench.run("session list").json(), json!([]));
}

#[test]
fn an_edit_with_an_unknown_outcome_is_not_offered_again() {
    let desk = Desk::new();
    desk.bench.node.behave(Behavior::UnsureOfSessions);
    let seen = desk.ask("echo 10.0.0.10 new.lan >>\"$1\"", "y\nn\n");
    assert_eq!(seen.matches("Commit this?").count(), 1, "{seen}");
    assert!(seen.contains("status 7"), "{seen}");
    assert!(!seen.contains("nothing was changed"), "{seen}");
    assert_eq!((desk.hosts().len(), desk.kept().len()), (4, 1));
}

#[test]
fn a_session_whose_token_was_lost_is_found_again() {
    let desk = Desk::new();
    desk.bench.node.behave(Behavior::LosesTokens);
    let seen = desk.ask("echo 10.0.0.10 new.lan >>\"$1\"", "y\ny\n");
    assert!(seen.contains("nothing was changed"), "{seen}");
    assert!(seen.contains("edited: 1 created"), "{seen}");
    assert_eq!((desk.called("StartEdit"), desk.finished()), (3, 1));
}

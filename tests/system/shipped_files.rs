//! Completion scripts, manual pages and alert rules, checked by the programs that read them.

use std::fs;
use std::process::Command;

use test_support::needs;

use crate::support::{CommandOutput, LIMIT, binary, output_within};

/// Runs a command, which must succeed without a warning, and returns its output.
#[track_caller]
fn output(command: &mut Command) -> String {
    let ended = CommandOutput::of(output_within(command, LIMIT));
    assert_eq!((ended.status, &*ended.stderr), (0, ""), "{}", ended.stdout);
    ended.stdout
}

#[test]
fn completion_scripts_are_valid_in_their_shells() {
    let dir = tempfile::tempdir().unwrap();
    for (shell, check) in [("bash", "-n"), ("zsh", "-n"), ("fish", "--no-execute")] {
        let path = dir.path().join(shell);
        fs::write(&path, output(&mut binary(["completion", shell]))).unwrap();
        output(Command::new(needs::path_of(shell)).arg(check).arg(&path));
    }
    let ask = "source ./bash && COMP_WORDS=(router-hosts host im) COMP_CWORD=2 && _router__hosts router-hosts im host && \
               echo ${COMPREPLY[@]}";
    let completed = output(Command::new("bash").args(["-c", ask]).current_dir(&dir));
    assert_eq!(completed, "import\n");
}

#[test]
fn manual_pages_have_no_warnings() {
    let dir = tempfile::tempdir().unwrap();
    output(binary(["man"]).arg(dir.path()));
    // One process formats all pages, as `man --warnings` does with each.
    let mut groff = Command::new(needs::path_of("groff"));
    groff.args(["-K", "utf8", "-t", "-man", "-wmac", "-Tutf8", "-Z"]);
    groff.args(fs::read_dir(&dir).unwrap().map(|page| page.unwrap().path()));
    assert!(output(&mut groff).contains("router"));
}

#[test]
fn the_alert_rules_fire_as_documented() {
    let mut promtool = Command::new(needs::path_of("promtool"));
    promtool.args(["test", "rules", "alerts.test.yml"]);
    promtool.current_dir(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../deploy/prometheus"
    ));
    assert!(output(&mut promtool).contains("SUCCESS"));
}

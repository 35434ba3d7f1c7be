//! `dev --system-dns`, its example, and the jobs in the manual.
//!
//! Each test is a function of `system_dns/cases.sh`. It runs on a machine of namespaces, with only loopback and a copy of
//! /etc, so no query and no change reaches the real one.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::time::Duration;

use test_support::needs;

use crate::support::{ClusterPermit, CommandOutput, chosen_program, output_within};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Runs a case in a directory with these files.
#[track_caller]
fn run(case: &str, files: &[(&str, String)]) {
    needs::namespaces(&["--mount", "--net", "--user"]);
    needs::programs(&["curl", "musl-gcc", "node", "python3", "sudo"]);
    let _permit = ClusterPermit::take();
    let dir = tempfile::tempdir().unwrap();
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o777)).unwrap();
    for (name, text) in files {
        fs::write(dir.path().join(name), text).unwrap();
    }
    let mut machine = Command::new("unshare");
    machine
        .args([
            "--mount",
            "--net",
            "--pid",
            "--kill-child",
            "--mount-proc",
            "sh",
        ])
        .arg(format!("{REPOSITORY}/tests/system/system_dns/cases.sh"))
        .arg(case)
        .arg(chosen_program())
        .current_dir(dir.path())
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap());
    let output = CommandOutput::of(output_within(&mut machine, Duration::from_secs(120)));
    assert_eq!(output.status, 0, "{}\n{}", output.stdout, output.stderr);
}

#[test]
fn unchanged_programs_meet_the_names_and_faults_of_three_runs_at_once() {
    run("three_runs_at_once", &[]);
}

#[test]
fn status_input_and_signals_pass_through() {
    run("pass_through", &[]);
}

#[test]
fn nothing_stays_after_sigkill() {
    run("sigkill", &[]);
}

#[test]
fn other_resolvers_of_the_machine_get_no_lookup() {
    run("other_resolvers", &[]);
}

#[test]
fn a_run_that_cannot_work_fails_before_a_node_starts() {
    run("refusals", &[]);
}

#[test]
fn curl_meets_each_fault_in_the_example() {
    let script = fs::read_to_string(format!("{REPOSITORY}/examples/system-dns.sh")).unwrap();
    run("example", &[("system-dns.sh", script)]);
}

#[test]
fn the_shell_lines_of_the_jobs_in_the_manual_work() {
    let manual = fs::read_to_string(format!("{REPOSITORY}/docs/guides/ci.md")).unwrap();
    let block = |first_line: &str| {
        let (_, rest) = manual.split_once(first_line).unwrap();
        rest.split_once("```").unwrap().0.to_owned()
    };
    let shell_lines = |first_line: &str, mark: &str| {
        let job = block(first_line);
        let lines = job
            .lines()
            .filter_map(|line| line.trim().strip_prefix(mark));
        lines.collect::<Vec<_>>().join("\n")
    };
    let files = [
        ("dns-test.sh", block("# dns-test.sh\n")),
        (
            "github.sh",
            shell_lines("# .github/workflows/dns.yml\n", "- run: "),
        ),
        ("gitlab.sh", shell_lines("# .gitlab-ci.yml\n", "- ")),
    ];
    run("jobs_of_the_manual", &files);
}

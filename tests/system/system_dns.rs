//! `dev --system-dns` and `dev --test`, their examples, and the jobs in the manual.
//!
//! Each test is a function of `system_dns/cases.sh` or `judging.sh`. It runs on a machine of namespaces, with only loopback
//! and a copy of /etc, so no query and no change reaches the real one.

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
    needs::programs(&["cc", "curl", "jq", "musl-gcc", "node", "python3", "sudo"]);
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
    let output = CommandOutput::of(output_within(&mut machine, Duration::from_secs(240)));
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
fn no_daemon_outlives_a_run_without_namespaces() {
    run("daemons_without_namespaces", &[]);
}

#[test]
fn without_root_a_server_sees_its_clients_at_localhost() {
    run("client_address", &[]);
}

#[test]
fn a_script_with_assertions_fails_without_a_retry() {
    run("own_test", &[]);
}

#[test]
fn a_weak_fault_that_fails_a_lookup_passes_require_faults() {
    run("weak_faults", &[]);
}

#[test]
fn a_fault_that_the_c_library_absorbs_gives_a_warning_or_a_failure() {
    run("absorbed_faults", &[]);
}

#[test]
fn a_sound_program_passes_and_three_usual_bugs_fail_their_scenarios() {
    run("sound_program_and_usual_bugs", &[]);
}

#[test]
fn the_other_bugs_of_the_example_fail_their_scenarios() {
    run("other_bugs", &[]);
}

#[test]
fn sound_programs_in_go_node_and_java_pass() {
    needs::programs(&["go", "java", "javac"]);
    run("other_languages", &[]);
}

#[test]
fn nginx_passes_only_with_its_resolver() {
    needs::programs(&["nginx"]);
    run("nginx_as_a_proxy", &[]);
}

#[test]
fn the_backend_of_a_test_can_have_a_name_ipv6_or_tls() {
    needs::programs(&["openssl"]);
    run("ways_to_the_backend", &[]);
}

#[test]
fn a_run_that_can_test_nothing_names_the_cause_and_does_not_pass() {
    run("nothing_to_test", &[]);
}

#[test]
fn the_children_of_a_tested_program_end_after_each_scenario_and_at_ctrl_c() {
    run("children_end", &[]);
}

#[test]
fn pytest_uses_the_cluster_around_it_and_fails_without_a_retry() {
    needs::python("python3", "pytest, dns.resolver");
    run("retry_with_pytest", &[]);
}

/// The rest of the guide's code block with this line.
fn block(first_line: &str) -> String {
    let manual = fs::read_to_string(format!("{REPOSITORY}/docs/guides/ci.md")).unwrap();
    let (_, rest) = manual.split_once(first_line).unwrap();
    rest.split_once("```").unwrap().0.to_owned()
}

#[test]
fn the_shell_lines_of_the_jobs_in_the_manual_work() {
    let shell_lines = |first_line: &str, mark: &str| {
        let job = block(first_line);
        let lines = job
            .lines()
            .filter_map(|line| line.trim().strip_prefix(mark));
        lines.collect::<Vec<_>>().join("\n")
    };
    let files = [
        (
            "github.sh",
            shell_lines("# .github/workflows/dns.yml\n", "- run: "),
        ),
        ("gitlab.sh", shell_lines("# .gitlab-ci.yml\n", "- ")),
    ];
    run("jobs_of_the_manual", &files);
}

//! examples/grpc_client.py: one channel to several nodes, and a repeated request.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use test_support::needs;

use crate::support::{Cluster, ClusterPermit, CommandOutput, output_within};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The nodes in the example.
const NODES: &str = "192.168.1.11:50051,192.168.1.12:50051,192.168.1.13:50051";

fn example() -> String {
    fs::read_to_string(Path::new(REPOSITORY).join("examples/grpc_client.py")).unwrap()
}

#[test]
fn the_python_example_adds_one_host_through_the_nodes_that_run() {
    needs::python("python3", "grpc, grpc_tools");
    let cluster = Cluster::of(3);
    cluster.until_healthy();
    let folder = cluster.scratch("python");
    fs::create_dir(&folder).unwrap();
    symlink(Path::new(REPOSITORY).join("proto"), folder.join("proto")).unwrap();
    symlink(cluster.dir().join("ca/ca.pem"), folder.join("ca.pem")).unwrap();
    for name in ["cert.pem", "key.pem"] {
        symlink(cluster.dir().join("client").join(name), folder.join(name)).unwrap();
    }
    let names = cluster.names();
    let nodes = names.iter().map(|name| cluster.address(name));
    let program = example().replace(NODES, &nodes.collect::<Vec<_>>().join(","));
    assert!(!program.contains("192.168"), "{program}");
    cluster.kill(&names[..1]);

    let mut python = Command::new("python3");
    python.args(["-c", &program]).current_dir(&folder);
    let output = CommandOutput::of(output_within(&mut python, Duration::from_secs(90)));
    assert_eq!(output.status, 0, "{output:?}");
    let client = cluster.via(&names[1]);
    let host = client.get("nas.lan").json();
    let id = host["id"].as_str().unwrap();
    assert_eq!(output.stdout, format!("{id} {id}\n"));
    let log = client.run(&["log"]).json();
    assert_eq!(log.as_array().unwrap().len(), 1, "{log}");
}

fn pytest(folder: &Path, options: &[&str]) -> CommandOutput {
    needs::python("python3", "pytest, dns.resolver");
    let _slot = ClusterPermit::take();
    let mut command = Command::new("python3");
    command
        .args(["-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"])
        .args(options)
        .env("ROUTER_HOSTS_PROGRAM", env!("CARGO_BIN_EXE_router-hosts"))
        .current_dir(folder);
    CommandOutput::of(output_within(&mut command, Duration::from_secs(120)))
}

#[test]
fn pytest_fails_each_test_with_an_unmet_fault() {
    let folder = tempfile::tempdir().unwrap();
    let fixture = Path::new(REPOSITORY).join("examples/pytest/conftest.py");
    fs::copy(fixture, folder.path().join("conftest.py")).unwrap();
    let tests = r#"
def test_optional(cluster):
    cluster.require_faults = False
    cluster.break_dns("*", "servfail")

def test_typo(cluster):
    cluster.break_dns("bd.lan", "servfail")

def test_replaced(cluster):
    cluster.add("db.lan", "127.0.0.9")
    cluster.break_dns("db.lan", "refused")
    cluster.break_dns("db.lan", "timeout")

def test_hook(cluster):
    cluster.run("chaos", "hook-fail", "all")
    cluster.add("db.lan", "127.0.0.9")

def test_nothing(cluster):
    assert "failed" not in str(cluster.run("status")["explanation"])
    cluster.assert_queried("*", at_most=0, answered=False)
"#;
    fs::write(folder.path().join("test_it.py"), tests).unwrap();
    let output = pytest(folder.path(), &["--junit-xml=report.xml"]);
    for text in [
        "UserWarning: without this fault, nothing answers bd.lan",
        "UserWarning: no query has met the fault bd.lan servfail",
        "UserWarning: no query has met the fault db.lan refused",
        "UserWarning: no query has met the fault db.lan timeout",
        "2 failed, 3 passed, 5 warnings in",
    ] {
        assert!(output.stdout.contains(text), "{text}: {output:?}");
    }
    let report = fs::read_to_string(folder.path().join("report.xml")).unwrap();
    let failure = "<failure message=\"Failed: no query has met the fault";
    assert_eq!(report.matches(failure).count(), 2, "{report}");
}

#[test]
fn the_example_for_pytest_passes() {
    let output = pytest(&Path::new(REPOSITORY).join("examples/pytest"), &[]);
    assert!(
        output.status == 0 && output.stdout.contains("7 passed, 1 skipped in"),
        "{output:?}"
    );
}

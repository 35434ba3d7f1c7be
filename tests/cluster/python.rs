//! examples/grpc_client.py: one channel to several nodes, and a repeated request.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use test_support::needs;
use test_support::process::succeeds;

use crate::support::{Cluster, CommandOutput, output_within};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// If 1, the test fails without Python and its package `grpcio-tools`.
const REQUIRED: &str = "ROUTER_HOSTS_REQUIRE_PYTHON_TESTS";

/// The nodes in the example.
const NODES: &str = "192.168.1.11:50051,192.168.1.12:50051,192.168.1.13:50051";

fn example() -> String {
    fs::read_to_string(Path::new(REPOSITORY).join("examples/grpc_client.py")).unwrap()
}

/// Whether Python has these modules. If not, prints `not run`, or fails if [`REQUIRED`] is set.
pub(crate) fn can_run(modules: &str) -> bool {
    let has_them = succeeds(&["python3", "-c", &format!("import {modules}")]);
    needs::met_if_required(REQUIRED, has_them, &format!("python3 with {modules}"))
}

#[test]
fn the_python_example_adds_one_host_through_the_nodes_that_run() {
    if !can_run("grpc, grpc_tools") {
        return;
    }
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

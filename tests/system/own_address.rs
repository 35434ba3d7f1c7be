//! `cluster init` on a machine with known addresses.

use std::path::Path;
use std::process::Command;

use test_support::needs;

use crate::support::{CommandOutput, LIMIT, output_within};

/// Runs a script in `home`, in a network of its own that has only loopback.
fn in_own_network(home: &Path, script: &str) -> CommandOutput {
    needs::namespaces(&["-rn"]);
    let mut command = Command::new("unshare");
    command.args(["-rn", "sh", "-ec", &format!("ip link set lo up\n{script}")]);
    command
        .env("rh", env!("CARGO_BIN_EXE_router-hosts"))
        .current_dir(home);
    CommandOutput::of(output_within(&mut command, LIMIT))
}

#[test]
fn init_names_its_address_and_takes_no_bridge_of_docker() {
    let home = tempfile::tempdir().unwrap();
    let script = "ip address add 203.0.113.7/32 dev lo
        ip address add 172.17.0.1/32 dev lo label docker0
        $rh cluster init --dir a --no-service -f table
        $rh cluster init --dir b --no-service -f table --address 127.0.0.1/8";
    let CommandOutput { stdout, stderr, .. } = in_own_network(home.path(), script);
    for address in ["203.0.113.7", "127.0.0.1"] {
        assert!(
            stdout.contains(&format!("Its address is {address}:50051.")),
            "{stdout}{stderr}"
        );
    }
    assert!(!stderr.contains("does not have"), "{stderr}");
}

#[test]
fn an_address_that_the_machine_does_not_have_is_noticed() {
    let home = tempfile::tempdir().unwrap();
    for (command, status) in [
        ("cluster init --dir a --no-service --address 192.0.2.77", 0),
        ("config check --config a/client.toml", 0),
        ("host list --config a/client.toml", 5),
    ] {
        let ended = in_own_network(home.path(), &format!("$rh {command}"));
        assert_eq!(ended.status, status, "{}", ended.stderr);
        assert!(
            ended.stderr.contains("does not have 192.0.2.77")
                && ended.stderr.contains("config set address IP --dir"),
            "{command}: {}",
            ended.stderr
        );
    }
}

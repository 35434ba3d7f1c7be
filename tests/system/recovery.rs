//! A recovery and a restore beside a service manager and a secondary.

use std::fs;

use hickory_proto::rr::{RData, RecordType};
use serde_json::Value;

use crate::dns_port::unbound::Unbound;
use crate::support::installed::first_node;
use crate::support::installed::{Machine, directory, until_voters};
use crate::support::namespaces;
use crate::support::{Cli, ClusterPermit, wire};

/// Runs a command whose arguments have no spaces, which must succeed.
#[track_caller]
fn run(client: &Cli, line: &str) -> Value {
    client.line(line).json()
}

#[test]
fn a_secondary_follows_a_restore_that_lowers_the_serial() {
    let unbound = Unbound::new();
    let _permit = ClusterPermit::take();
    let home = directory();
    let backup = |machine: &mut Machine, name: &str| {
        let file = home.path().join(name).to_str().unwrap().to_owned();
        run(&machine.client(), &format!("backup create {file}"));
        machine.kill();
        file
    };
    let restore = |name: &str, file: &str, tables: &str| {
        let mut machine = Machine::new(&home, name);
        machine.set_up(&["init", "--restore", file]).json();
        let settings = machine.dir.join("node.toml");
        let text = fs::read_to_string(&settings).unwrap();
        fs::write(settings, text.replace(":8053\"", ":0\"") + tables).unwrap();
        machine.serve();
        until_voters(&[&machine]);
        machine
    };
    let serial = || match &wire::ask(unbound.address, "lan", RecordType::SOA).answers[0].data {
        RData::SOA(soa) => soa.serial,
        other => panic!("{other:?}"),
    };
    // Each restore raises the serial of its backup by the same step.
    let first = backup(&mut first_node(&home), "first.backup");
    let second = backup(&mut restore("shed", &first, ""), "second.backup");
    let mut barn = restore("barn", &second, &unbound.table());
    let _daemon = unbound.start(home.path());
    run(
        &barn.client(),
        "host update nas.lan --ip 10.0.0.8 --wait=answering",
    );
    let high = serial();
    barn.kill();

    let cellar = restore("cellar", &first, &unbound.table());
    run(
        &cellar.client(),
        "host add tv.lan 10.0.0.9 --wait=answering",
    );
    assert!(serial() < high);
    let answers = wire::ask(unbound.address, "nas.lan", RecordType::A).answers;
    assert_eq!(wire::lines(&answers), ["nas.lan. 60 A 10.0.0.7"]);
}

#[test]
fn the_service_stops_only_after_a_yes_and_runs_again_after_the_recovery() {
    let machine = namespaces::Machine::boot();
    // The directory of the system is in memory here, and such a node gets no vote.
    machine.run(
        "mkdir /run/disk/attic /var/lib/router-hosts; mount --bind /run/disk/attic /var/lib/router-hosts",
    );
    let first = machine.json("router-hosts cluster init --name attic --address 127.0.0.1:50051");
    let token = first["next"]["token"].as_str().unwrap();
    machine.run(&format!(
        "cd /run/disk; router-hosts cluster join {token} --name cellar --address 127.0.0.2:50052 --dir cellar --no-service
        setsid router-hosts serve --config cellar/node.toml >log 2>&1 </dev/null & echo $! >pid"
    ));
    machine.until("router-hosts cluster status | grep '\"voter\"'");
    machine.run("router-hosts host add tv.lan 192.168.1.7");
    machine.restarts();
    machine.fails("router-hosts cluster recover --yes", &["needs no recovery"]);
    assert_eq!(machine.restarts(), "");

    machine.run("kill -9 $(cat /run/disk/pid)");
    machine.until("router-hosts cluster status | grep 'no quorum'");
    machine.fails(
        "router-hosts cluster recover",
        &["cellar does not answer", "attic has 1 host", "add --yes"],
    );
    let shown =
        machine.run("echo n | script -qec 'router-hosts cluster recover' /dev/null || true");
    for words in [
        "router-hosts cluster continue",
        "No acknowledged change is lost, unless an admin has let",
        "Continue with attic alone? [y/N]",
        "the cluster is not recovered",
    ] {
        assert!(shown.contains(words), "{shown}");
    }
    assert_eq!(machine.restarts(), "");
    machine.until("router-hosts cluster status | grep 'no quorum'");

    let shown =
        machine.run("echo y | script -qec 'router-hosts cluster recover -f json' /dev/null");
    assert_eq!(shown.matches("[y/N]").count(), 1, "{shown}");
    assert!(shown.contains("\"rh1-"), "{shown}");
    assert_eq!(machine.restarts(), "router-hosts");
    assert_eq!(
        machine.run("stat -c %U /var/lib/router-hosts/FORMER"),
        "router-hosts\n"
    );
    machine.run("router-hosts host add nas.lan 192.168.1.8 --wait; grep tv.lan /etc/hosts");
}

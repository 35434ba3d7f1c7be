//! The machine with shared lists, which `shared.sh` has made.

use std::fs;

use test_support::wait_for;

use crate::copy::{Copy, releases_with};
use crate::{Cluster, free_address, run};

#[test]
fn a_node_of_a_release_continues_with_its_shared_list_and_its_notes() {
    for release in releases_with("shared") {
        let copy = Copy::of(&release.join("shared"));
        let backup = copy.path("cluster.backup");
        let key = copy.path("key.json");
        run(&["backup", "verify", &backup, "--recovery-key-file", &key]).unwrap();

        copy.replace("/var/lib/router-hosts", "/attic/data");
        copy.replace("/etc/router-hosts", "/attic");
        copy.replace("\"/etc/", "\"/");
        copy.take_as_root();
        copy.replace("127.0.0.1:50051", &free_address());
        let config = copy.path("attic/node.toml");
        run(&["config", "check", "--node", &config]).unwrap();

        // The other tables name ports and programs that this machine lacks.
        let mut tables: toml::Table = fs::read_to_string(&config).unwrap().parse().unwrap();
        tables.retain(|name, _| matches!(name, "node" | "hosts" | "shared_list"));
        fs::write(&config, tables.to_string()).unwrap();

        // Without the stored state, the list would count as a copy, and this edit would be discarded.
        for file in ["pihole/pihole.toml", "pihole/hosts/custom.list"] {
            let text = fs::read_to_string(copy.path(file)).unwrap();
            let edited = text.replace("192.168.7.30 tv.lan", "192.168.7.31 tv.lan");
            fs::write(copy.path(file), edited).unwrap();
        }
        let node = Cluster::of_node("attic", &copy);
        wait_for("the cluster has the edit", || {
            node.ask(&["host", "get", "tv.lan@192.168.7.31"])
        });

        // Whether the status names the certificate depends on the date. An unreadable file would be logged with its path.
        let log = fs::read_to_string(&node.log).unwrap();
        assert!(!log.contains("data/CLIENTS"), "{log}");
    }
}

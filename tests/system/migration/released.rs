//! Migrations that version 0.7.0 has begun.
//!
//! Each archive has the journal and the settings that `migrate --yes` of that release has left in [`home`]. The interrupted run
//! was killed between its edits of the two files of dnsmasq. The archives never change.

use super::{MIGRATE, STATE, UNDO, assert_as_before, assert_migrated, home, report};
use crate::support::namespaces::Machine;
use std::fs;

const COMPLETED: &[u8] = include_bytes!("0.7.0-completed.tar.gz");
const INTERRUPTED: &[u8] = include_bytes!("0.7.0-interrupted.tar.gz");

/// The archives have no cluster, so this repeats the import, and puts the present cluster and revision into the journal.
fn unpack(machine: &Machine, archive: &[u8]) {
    let path = format!("/proc/{}/root/tmp/archive", machine.process());
    fs::write(path, archive).unwrap();
    machine.run(
        "router-hosts host add nas.lan 192.168.1.8; router-hosts host add tv.lan 192.168.1.7
        router-hosts record add note.lan TXT hello",
    );
    let status = machine.json("router-hosts cluster status");
    let cluster = &status["cluster_id"];
    let revision = &status["nodes"][0]["revision"];
    machine.run(&format!(
        r#"tar -xzf /tmp/archive -C /
        sed -i 's/"cluster":"[^"]*"/"cluster":{cluster}/; s/"revision":[0-9]*/"revision":{revision}/' /etc/router-hosts/migration/resolver.json
        systemctl restart dnsmasq; systemctl restart router-hosts"#
    ));
    machine.until("router-hosts host list");
}

#[test]
fn a_journal_of_the_release_is_resumed_and_undone() {
    let machine = home();
    let before = machine.run(STATE);
    for (archive, resumes) in [
        (COMPLETED, false),
        (INTERRUPTED, false),
        (INTERRUPTED, true),
    ] {
        unpack(&machine, archive);
        if resumes {
            assert_eq!(report(&machine, MIGRATE, 0)["resumed"], true);
            assert_migrated(&machine);
        }
        assert_eq!(report(&machine, UNDO, 0)["state"], "undone");
        assert_as_before(&machine, &before);
    }
}

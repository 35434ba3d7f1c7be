//! A machine on which version 0.10.0 has moved a name, as `tests/released/moved.sh` has left it.

use super::{deploy, machine, until_addresses};
use crate::support::Switch;
use std::fs;

const ARCHIVE: &[u8] = include_bytes!("../../released/0.10.0-format-17.tar.gz");

#[test]
fn a_name_that_a_release_has_moved_stays_moved_and_a_removal_keeps_it() {
    let switch = Switch::boot();
    let attic = machine(&switch, "attic", 11);
    let path = format!("/proc/{}/root/tmp/archive", attic.process());
    fs::write(path, ARCHIVE).unwrap();
    attic.run(
        "cd /tmp; tar -xzf archive ./moved; find moved -name .empty -delete; chmod -R go= moved/attic
        cp -R moved/etc/. /etc; mv moved/attic/data /var/lib/router-hosts; mv moved/attic /etc/router-hosts
        systemctl restart dnsmasq; ls /etc/systemd/system/router-hosts-edits.service /etc/systemd/system/router-hosts.service.d/*",
    );
    attic.restarts();
    attic.run("router-hosts config install-service; cd /etc/systemd/system; test ! -e router-hosts-edits.service -a ! -e router-hosts.service.d");
    assert_eq!(attic.restarts(), "router-hosts");
    attic.denies_node("write:/etc/dnsmasq.d/home.conf signal:dnsmasq");
    let names = "nas.lan files.lan tv.lan";
    let moved = "10.0.0.17 10.0.0.17 10.0.0.8";
    until_addresses(&attic, names, moved);
    attic.until("router-hosts explain nas.lan -f table | grep 'disabled.*10.0.0.7'");

    attic.run("systemctl stop router-hosts; router-hosts dns withdraw");
    until_addresses(&attic, names, moved);
    attic.run("router-hosts dns withdraw --undo; systemctl restart router-hosts");
    until_addresses(&attic, names, moved);

    // The old entry is no edit, and the one that is still followed is.
    let entries = "host-record=nas.lan,10.0.0.7 host-record=tv.lan,10.0.0.18";
    deploy(&attic, entries);
    attic.until("router-hosts host get tv.lan | grep 10.0.0.18");
    until_addresses(&attic, names, "10.0.0.17 10.0.0.17 10.0.0.18");
}

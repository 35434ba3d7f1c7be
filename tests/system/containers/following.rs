//! A node follows the own entries of a Pi-hole in a container, and has them disabled.

use super::host::{Host, PROJECT};
use super::{
    DHCP, IN_IMAGE, NODE_COMPOSE, OWN_LINE, answers, lan, own_compose, pihole_toml,
    reads_all_files, with_pihole,
};
use crate::support::Switch;

#[test]
fn the_lines_and_hosts_of_a_pi_hole_in_a_container_are_followed() {
    let switch = lan();
    let lease = "dhcp-host=02:00:00:00:00:21,192.168.1.20,printer";
    let host = with_pihole(
        &switch,
        11,
        "attic",
        &[OWN_LINE, DHCP, lease, "cname=files.lan,old.lan"],
    );
    host.close_project();
    host.run(
        "router-hosts cluster init --no-connect; router-hosts dns connect --apply --entries leave
        sed -i '1i follow.resolver = true' /etc/router-hosts/node.toml; systemctl restart router-hosts",
    );
    let followed = |pattern: &str| {
        host.until(&format!(
            "router-hosts export -f json | tr -d ' \n' | tee /dev/stderr | grep '{pattern}'"
        ));
    };
    for pattern in [
        "old.lan",
        "files.lan",
        "\\*.home.example.org",
        "02:00:00:00:00:21",
    ] {
        followed(pattern);
    }
    host.denies_node(&format!("read:{PROJECT}/etc-pihole/router-hosts/leases"));
    reads_all_files(&host);

    host.in_project("sed -i 's/192.168.1.9/192.168.1.19/; s/192.168.1.5 old/192.168.1.15 old/' etc-pihole/pihole.toml");
    for address in ["192.168.1.19", "192.168.1.15"] {
        followed(address);
    }
    answers(&switch, &host.address, "a.home.example.org", "192.168.1.19");
    answers(&switch, &host.address, "old.lan", "192.168.1.15");

    host.in_project("sed -i 's/cname=files.lan/cname=media.lan/' etc-pihole/pihole.toml");
    followed("media.lan");
    let rows = host.run("router-hosts export -f json");
    assert!(!rows.contains("files.lan"), "{rows}");
}

#[test]
fn the_job_restarts_the_container_for_an_entry_in_an_included_file() {
    let switch = lan();
    let host = with_included_file(&switch);
    host.close_project();
    host.run("router-hosts cluster init --entries follow");
    host.until("router-hosts host get tv.lan -f json | grep resolver:movable");

    host.run("router-hosts host update tv.lan --ip 192.168.1.17 --move");
    host.until("router-hosts explain tv.lan -f table | grep 'disabled.*own.conf'");
    answers(&switch, &host.address, "tv.lan", "192.168.1.17");
}

#[test]
fn the_image_moves_the_lines_of_pi_hole_but_none_that_needs_a_new_container() {
    let switch = lan();
    let host = with_included_file(&switch);
    host.write("router-hosts/compose.yaml", NODE_COMPOSE);
    host.in_project(&format!(
        "(cd router-hosts; docker compose up -d); {IN_IMAGE} cluster init --entries follow"
    ));
    host.until(&format!(
        "{IN_IMAGE} host get home.example.org -f json | grep resolver:movable"
    ));
    host.fails(
        &format!("{IN_IMAGE} host update tv.lan --ip 192.168.1.17"),
        &["cannot be disabled", "its container needs a restart"],
    );

    host.run(&format!(
        "{IN_IMAGE} host update home.example.org --ip 192.168.1.19 --move
        {IN_IMAGE} host update old.lan --ip 192.168.1.15 --move"
    ));
    // old.lan is in the shared list, so its row changes in place.
    host.until(&format!(
        "{IN_IMAGE} explain home.example.org -f table | grep 'disabled.*pihole.toml'"
    ));
    answers(&switch, &host.address, "a.home.example.org", "192.168.1.19");
    answers(&switch, &host.address, "old.lan", "192.168.1.15");
}

#[test]
fn a_pi_hole_in_a_container_loads_the_line_of_a_new_wildcard_also_without_an_engine() {
    let switch = lan();
    let [with_package, with_image] = [(11, "attic"), (12, "cellar")]
        .map(|(number, name)| with_pihole(&switch, number, name, &[]));
    with_image.write("router-hosts/compose.yaml", NODE_COMPOSE);
    with_image.in_project("cd router-hosts; docker compose up -d");
    for (host, program, stop) in [
        (&with_package, "router-hosts", "systemctl stop router-hosts"),
        (
            &with_image,
            IN_IMAGE,
            "cd router-hosts; docker compose stop",
        ),
    ] {
        host.run(&format!(
            "{program} cluster init --entries follow; {program} record add '*.apps.lan' A 10.0.0.9"
        ));
        host.until(&format!(
            "grep 'apps.lan/fallback' {PROJECT}/etc-pihole/lines.router-hosts"
        ));
        // The job has this lock until Pi-hole has loaded the line.
        host.in_project("for directory in /etc/router-hosts router-hosts/data; do [ ! -d $directory ] || flock -s $directory true; done");
        host.in_project(stop);
        answers(&switch, &host.address, "other.apps.lan", "10.0.0.9");
    }
}

/// A Pi-hole with a wildcard among its lines, and tv.lan in a file that they include.
fn with_included_file(switch: &Switch) -> Host {
    let host = Host::boot(switch, 11, "attic");
    let lines = [OWN_LINE, "conf-file=/etc/pihole/own.conf"];
    host.write("etc-pihole/pihole.toml", &pihole_toml(&lines));
    host.write("etc-pihole/own.conf", "host-record=tv.lan,192.168.1.7");
    host.up(own_compose());
    answers(switch, &host.address, "tv.lan", "192.168.1.7");
    host
}

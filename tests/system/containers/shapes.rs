//! Other compose files than that of the guide.

use std::slice::from_ref;
use test_support::script;

use super::host::{Host, PROJECT};
use super::{
    IN_IMAGE, NODE_COMPOSE, OWN_LINE, VIP, answers, follows_changes, is_as_before, is_healthy, lan,
    own_compose, pihole_toml, with_pihole,
};
use crate::support::Switch;

const INIT: &str =
    "router-hosts cluster init --no-connect; router-hosts host add tv.lan 192.168.1.7 --wait
    router-hosts record add '*.apps.lan' A 10.0.0.9 2>/dev/null";
const APPLY: &str = "router-hosts dns connect --apply --entries leave -f table";
const UNDO: &str = "router-hosts dns connect --undo -f table";
const VARIABLE: &str = "FTLCONF_misc_dnsmasq_lines: ";

/// Runs a command that may fail, and returns the line for the compose file that it has printed.
#[track_caller]
fn printed_variable(host: &Host, command: &str) -> String {
    let printed = host.run(&format!("{command} 2>&1 || true"));
    let line = printed
        .lines()
        .map(str::trim)
        .find(|line| line.starts_with(VARIABLE));
    line.unwrap_or_else(|| panic!("{printed}")).to_owned()
}

#[track_caller]
fn has_names(switch: &Switch, host: &Host) {
    answers(switch, &host.address, "tv.lan", "192.168.1.7");
    answers(switch, &host.address, "wiki.apps.lan", "10.0.0.9");
}

#[test]
fn each_obstacle_of_pi_hole_has_a_remedy_that_works() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[OWN_LINE]);
    host.run(INIT);
    for (old, new, words) in [
        (
            "\"53:53",
            "\"127.0.0.1:53:53",
            "publish its port as `53:53/tcp`",
        ),
        ("Mode: ALL", "Mode: LOCAL", "FTLCONF_dns_listeningMode: ALL"),
    ] {
        host.up(&own_compose().replace(old, new));
        host.until("pidof pihole-FTL");
        host.fails(APPLY, &[words]);
    }

    host.up(&own_compose().replace("\"53:53", "\"192.168.1.11:53:53"));
    answers(&switch, &host.address, "old.lan", "192.168.1.5");
    host.run(APPLY);
    has_names(&switch, &host);
    is_healthy(&host, "router-hosts");
    host.fails(
        &format!("router-hosts vip add {VIP}"),
        &["publish its port as `53:53/tcp`"],
    );
    host.run(UNDO);
    is_as_before(&switch, &host, &[OWN_LINE]);

    let with = |line: &str| {
        own_compose().replace("environment:\n", &format!("environment:\n      {line}\n"))
    };
    let own = format!("{VARIABLE}'{OWN_LINE}'");
    host.up(&with(&own));
    answers(&switch, &host.address, "old.lan", "192.168.1.5");
    host.up(&with(&printed_variable(&host, APPLY)));
    has_names(&switch, &host);
    answers(&switch, &host.address, "a.home.example.org", "192.168.1.9");
    let said = host.run(APPLY);
    assert!(said.contains("No step is missing."), "{said}");

    // A further line needs no new value of the variable.
    host.run(&format!("{APPLY} --local own.example.com"));
    switch.machine.run(&format!(
        "dig @{} own.example.com | grep NXDOMAIN",
        host.address
    ));
    assert_eq!(printed_variable(&host, UNDO), own);

    // A fixed upstream server needs the present value.
    switch.machine.run("ip address add 192.168.1.2/24 dev eth0");
    host.run(&format!("{APPLY} --upstream 192.168.1.2"));
    let undone = host.run(&format!("{UNDO} 2>&1"));
    assert!(!undone.contains(VARIABLE), "{undone}");
    assert_eq!(
        host.run(&format!(
            "grep -h ^server {PROJECT}/etc-pihole/*.router-hosts"
        )),
        "server=192.168.1.2\n"
    );
}

#[test]
fn a_pi_hole_that_runs_without_answering_is_restarted_with_its_container() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[OWN_LINE]);
    host.run(INIT);
    host.run(APPLY);
    host.run("kill -STOP $(pidof pihole-FTL); router-hosts host add late.lan 192.168.1.77");
    host.until("router-hosts status -f table | grep -o 'docker restart [0-9a-f]*' >/run/remedy");
    host.run("sh -e /run/remedy");
    answers(&switch, &host.address, "late.lan", "192.168.1.77");
    is_healthy(&host, "router-hosts");
}

#[test]
fn the_status_names_the_setting_of_pi_hole_that_causes_a_problem() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[]);
    host.run(INIT);
    host.run(APPLY);
    host.run("router-hosts host add old.lan 192.168.1.6");
    host.until("router-hosts status | grep 'Local DNS Records'");

    host.up(&own_compose().replace("Mode: ALL", "Mode: LOCAL"));
    host.until("router-hosts status -f table | grep FTLCONF_dns_listeningMode");
    host.up(own_compose());
    has_names(&switch, &host);
}

/// Docker copies /etc/hosts into such a container at each start.
#[test]
fn a_container_with_the_network_of_the_machine_keeps_no_old_address() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[OWN_LINE]);
    host.run(INIT);
    host.in_project(
        "docker compose down
        docker run -d --name pihole --network host -e FTLCONF_dns_listeningMode=ALL -v $PWD/etc-pihole:/etc/pihole pihole/pihole",
    );
    answers(&switch, &host.address, "old.lan", "192.168.1.5");
    host.run(APPLY);
    for (address, then) in [
        ("192.168.1.77", "docker restart pihole"),
        ("192.168.1.78", UNDO),
    ] {
        host.run(&format!("router-hosts host update tv.lan --ip {address}"));
        switch.machine.until(&format!(
            "test \"$(dig @{} +short tv.lan)\" = {address}",
            host.address
        ));
        host.run(then);
    }
    host.until("grep tv.lan /etc/hosts");
}

#[test]
fn a_pi_hole_with_another_host_name_gives_devices_the_address_of_its_machine() {
    let switch = lan();
    let host = Host::boot(&switch, 11, "attic");
    host.write("etc-pihole/pihole.toml", &pihole_toml(&[]));
    host.in_project(
        "docker run -d --network host --hostname pihole -e FTLCONF_dns_listeningMode=ALL -v $PWD/etc-pihole:/etc/pihole pihole/pihole",
    );
    answers(&switch, &host.address, "attic", "127.0.1.1");

    host.run("router-hosts cluster init --connect --entries leave");
    let answer = switch.machine.run("dig @192.168.1.11 +short attic");
    assert_eq!(answer, "192.168.1.11\n");
}

#[test]
fn a_macvlan_container_gets_hosts_and_is_not_called_right() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[OWN_LINE]);
    host.in_project(
        "docker compose down; docker network create -d macvlan --subnet 192.168.1.0/24 -o parent=eth0 lan
        docker run -d --network lan --ip 192.168.1.60 -v $PWD/etc-pihole:/etc/pihole pihole/pihole",
    );
    answers(&switch, "192.168.1.60", "old.lan", "192.168.1.5");
    host.run(INIT);
    let printed = host.run(APPLY);
    assert!(
        printed.contains("cannot reach the container, so its answers are unknown"),
        "{printed}"
    );
    host.run("router-hosts host add nas.lan 192.168.1.8");
    answers(&switch, "192.168.1.60", "nas.lan", "192.168.1.8");
    host.run(&script::lacks(
        "router-hosts status -f table",
        "'DNS works'",
    ));

    let printed = host.run("router-hosts host add old.lan 192.168.1.88 -f table");
    assert!(
        printed.contains("old.lan has another answer") && printed.contains("Local DNS Records"),
        "{printed}"
    );
    let printed = host.run("router-hosts host update old.lan --ip 192.168.1.5 -f table");
    assert!(!printed.contains("another answer"), "{printed}");
    let printed = host.run("router-hosts host delete old.lan -f table");
    assert!(printed.contains("old.lan has another answer"), "{printed}");
    let printed = host.run(
        "printf 'owner: git\\nhosts:\\n  old.lan: 192.168.1.88\\n' | router-hosts apply - --dry-run -f table",
    );
    assert!(printed.contains("old.lan has another answer"), "{printed}");

    for option in ["--entries read-only", "--entries follow"] {
        let printed = host.run(&format!(
            "router-hosts init --if-not-exists {option} -f table"
        ));
        assert!(
            printed.contains("entries are not followed or shared"),
            "{printed}"
        );
    }
    let printed = host.run("router-hosts cluster leave --keep-names --yes -f table");
    assert!(printed.contains("answers are not compared"), "{printed}");
    answers(&switch, "192.168.1.60", "old.lan", "192.168.1.5");
    answers(&switch, "192.168.1.60", "nas.lan", "192.168.1.8");
}

/// Starts a resolver as the only container.
fn replace_container(switch: &Switch, host: &Host, options: &str, command: &str) {
    host.in_project(&format!(
        "docker ps -aq | xargs -r docker rm -f; docker run -d -p 53:53 -p 53:53/udp {options} busybox {command} -k -8 -"
    ));
    answers(switch, &host.address, "example.com", "198.18.0.1");
}

#[test]
fn the_container_of_a_unit_is_never_restarted() {
    let switch = lan();
    let host = Host::boot(&switch, 11, "attic");
    host.run(INIT);
    host.write("dnsmasq.d/own.conf", OWN_LINE);

    // As a unit of systemd runs it.
    replace_container(
        &switch,
        &host,
        "--rm -v $PWD/dnsmasq.d:/etc/dnsmasq.d:ro",
        "dnsmasq",
    );
    let started = "docker inspect -f '{{.State.StartedAt}}' $(docker ps -q)";
    let before = host.run(started);
    host.fails(APPLY, &["Restart the container"]);
    host.run(UNDO);
    assert_eq!(host.run(started), before);

    // As units without `--rm` run it: when the client ends, their stop command removes the container.
    let options =
        "--name dns -p 53:53 -p 53:53/udp -v $PWD/dnsmasq.d:/etc/dnsmasq.d busybox dnsmasq -k";
    host.write(
        "compose.yaml",
        "services: {dns: {image: busybox, container_name: dns, command: dnsmasq -k, ports: ['53:53', '53:53/udp'], \
         volumes: ['./dnsmasq.d:/etc/dnsmasq.d']}}",
    );
    host.run("docker rm -f $(docker ps -q)");
    for client in [
        format!("docker create {options}; docker start -a dns"),
        "docker compose up".to_owned(),
    ] {
        host.in_project(&format!("setsid sh -c '{client}; docker rm -f dns; touch /run/ended' >/dev/null 2>&1 </dev/null &\ntrue"));
        answers(&switch, &host.address, "example.com", "198.18.0.1");
        host.until(started);
        let before = host.run(started);
        host.fails(APPLY, &["restart that unit"]);
        host.run(UNDO);
        assert_eq!(host.run(started), before, "{client}");
        host.run("docker kill dns");
        host.until("rm /run/ended");
    }
}

#[test]
fn dnsmasq_and_a_forwarder_are_connected_and_checked() {
    let switch = lan();
    let host = Host::boot(&switch, 11, "attic");
    host.run(INIT);
    let start = |options, command| replace_container(&switch, &host, options, command);
    host.write("dnsmasq.d/own.conf", OWN_LINE);
    start(
        "-v $PWD/dnsmasq.d/own.conf:/etc/dnsmasq.d/own.conf",
        "dnsmasq",
    );
    host.fails(
        APPLY,
        &["mount a directory such as `./dnsmasq.d:/etc/dnsmasq.d`"],
    );
    start("-v $PWD/dnsmasq.d:/etc/dnsmasq.d:ro", "dnsmasq");
    assert!(
        host.run(APPLY)
            .contains("Restarted the container and router-hosts.")
    );
    has_names(&switch, &host);
    follows_changes(&switch, from_ref(&host), "router-hosts", 1);
    is_healthy(&host, "router-hosts");
    host.run(UNDO);
    assert_eq!(host.in_project("ls -A dnsmasq.d"), "own.conf\n");

    host.run("docker rm -f $(docker ps -q)");

    start("", "AdGuardHome");
    let printed = host.run(APPLY);
    assert!(
        printed.contains("`[/lan/]192.168.1.11:5300`") && printed.contains("do not resolve yet"),
        "{printed}"
    );
    assert!(
        printed.contains("That rule hides") && printed.contains("Reverse names do not"),
        "{printed}"
    );
    host.until("router-hosts status -f table | grep ^degraded");
    start("", "AdGuardHome '--server=/lan/192.168.1.11#5300'");
    has_names(&switch, &host);
    is_healthy(&host, "router-hosts");
    host.run(&script::lacks("router-hosts status", "127.0.1.1"));
    host.run(
        "router-hosts cluster leave --yes 2>&1 | grep 'a rule that forwards to 192.168.1.11:5300'",
    );
}

/// The node of that compose file sees neither Pi-hole nor its settings, and Pi-hole reads only the hosts file.
#[test]
fn the_remedy_gives_a_setup_of_version_0_5_all_names() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[]);
    let released = include_str!("../../released/pi-hole-0.5.0.yaml");
    // The stand-in has no bash for the loop.
    let (before, rest) = released.split_once("    entrypoint:").unwrap();
    let old = format!("{before}{}", rest.split_once("exec start.sh\n").unwrap().1);
    let old = old.replace(
        "    pull_policy: never\n",
        "    container_name: router-hosts\n",
    );
    host.in_project("docker compose down");
    host.write("compose.yaml", &old);
    host.in_project(
        r#"install -d -o 65532 -g 65532 data hosts
        docker compose run -T --rm node cluster init --dir /data --hosts /hosts/hosts --no-service --address 192.168.1.11
        printf '[resolver]\naddress = "127.0.0.1:53"\n' >>data/node.toml
        echo '0 02:00:00:00:00:20 192.168.1.120 laptop *' >data/dhcp.leases
        docker compose up -d"#,
    );
    host.until(&format!("{IN_IMAGE} host add tv.lan 192.168.1.7 --wait"));
    host.run(&format!("{IN_IMAGE} record add '*.apps.lan' A 10.0.0.9"));
    host.until(&format!(
        "{IN_IMAGE} status | grep '\"command\": \"router-hosts dns connect --apply\"'"
    ));
    let apply = format!("docker exec router-hosts {APPLY}");
    host.fails(&apply, &["`pid: host`"]);

    // The steps of CHANGELOG.md for an upgrade from version 0.5.
    let is_needed = |line: &&str| {
        ["pid:", "user:", "cap_"]
            .iter()
            .any(|key| line.trim().starts_with(key))
    };
    let lines = String::from_iter(NODE_COMPOSE.split_inclusive('\n').filter(is_needed));
    let new = old.replace(
        "    volumes:\n      - ./data",
        &format!("{lines}    volumes:\n      - ./etc-pihole:/etc/pihole\n      - ./data"),
    );
    host.up(&new);
    host.until(&format!("{IN_IMAGE} host get tv.lan && pidof pihole-FTL"));
    let own = old
        .lines()
        .map(str::trim)
        .find(|line| line.starts_with(VARIABLE))
        .unwrap();
    host.up(&new.replace(own, &printed_variable(&host, &apply)));
    has_names(&switch, &host);
    follows_changes(&switch, from_ref(&host), IN_IMAGE, 1);
    host.until(&format!(
        "grep -x addn-hosts=/etc/pihole/router-hosts/leases {PROJECT}/etc-pihole/lines.router-hosts"
    ));
    is_healthy(&host, IN_IMAGE);
}

#[test]
fn a_forwarder_without_its_rule_is_a_problem_and_a_change_outlasts_its_cache() {
    let switch = lan();
    let host = Host::boot(&switch, 11, "attic");
    let start = |rule: &str| {
        host.in_project(&format!(
            "docker ps -aq | xargs -r docker rm -f; docker run -d -p 53:53 -p 53:53/udp busybox AdGuardHome {rule} -k -8 -"
        ));
        answers(&switch, &host.address, "example.com", "198.18.0.1");
    };
    start("");
    host.run(&format!("router-hosts init; {APPLY}"));
    host.until("router-hosts status -f table | tee /dev/stderr | grep ^degraded");
    host.run(&script::lacks(
        "router-hosts status -f table",
        "'DNS works at'",
    ));

    start("'--server=/lan/192.168.1.11#5300'");
    host.until("router-hosts status -f table | grep 'DNS works at'");
    host.run("router-hosts host add nas.lan 192.168.1.8 --wait=answering");
    host.run("router-hosts host update nas.lan --ip 192.168.1.9 --wait=answering");
    answers(&switch, &host.address, "nas.lan", "192.168.1.9");
    // Without a reason, the node compares the names only every 30 s.
    host.run("timeout 15 sh -c 'until router-hosts status -f table | grep \"DNS works at\"; do sleep 0.5; done'");

    let said = host.run("router-hosts host add cloud.example.com 192.168.1.9 -f table 2>&1");
    assert!(said.contains("--zone cloud.example.com`"), "{said}");
    host.run(
        "docker ps -q | xargs docker rm -f; docker run -d -p 5353:53 busybox AdGuardHome -k -8 -",
    );
    host.until("router-hosts status | grep 'if it listens at another address'");
}

//! `doctor` and `config set` on machines with services.

use crate::support::Switch;
use crate::support::namespaces::Machine;

/// A machine with dnsmasq, whose node begins a cluster or joins that of `first`.
fn node(switch: &Switch, number: u8, first: Option<&Machine>) -> Machine {
    let machine = switch.add_machine(number);
    let command = first.map_or("init".to_owned(), |first| {
        format!("join {}", first.json("router-hosts invite")["token"])
    });
    machine.run(&format!(
        "echo n{number} >/proc/sys/kernel/hostname
        systemctl restart dnsmasq
        router-hosts {command} --no-connect"
    ));
    machine
}

/// Waits until the table of `doctor` has a line that matches.
#[track_caller]
fn until_line(machine: &Machine, pattern: &str) {
    machine.until(&format!(
        "router-hosts doctor -f table | tee /dev/stderr | grep -E '{pattern}'"
    ));
}

/// The only advice with these words in its command, ready to run.
#[track_caller]
fn command(machine: &Machine, words: &str) -> String {
    let report = machine.json("router-hosts doctor || true");
    let all = report["todo"].as_array().unwrap().iter();
    let mut matching = all.filter(|it| it.to_string().contains(words));
    let command = matching.next().unwrap()["command"].as_str().unwrap();
    assert_eq!(matching.next(), None);
    command.trim_start_matches("sudo ").to_owned()
}

#[test]
fn the_printed_commands_end_the_risks() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let first = node(&switch, 11, None);
    first.fails(
        "router-hosts doctor -f json",
        &["AT_RISK", "changes end if n11 fails"],
    );
    first.run(&command(&first, "dns connect"));
    first
        .run("router-hosts vip add 192.168.1.53 --router-id 7 --ipv6 fd00::53 --no-upstream-check");
    let [second, third] = [12, 13].map(|number| node(&switch, number, Some(&first)));
    until_line(&first, "no connected resolver. On n12, n13:");
    second.run(&command(&first, "dns connect"));
    until_line(&first, "^n11 +continue +ends$");
    until_line(&first, "Only n11 can hold 192.168.1.53. On n12:");
    let options = "--ipv6 fd00::53 --router-id 7 --no-upstream-check";
    until_line(&first, &format!("vip add 192.168.1.53 {options}$"));
    first.until("router-hosts status | grep 'only n11 can take'");
    let add = command(&first, "vip add");
    let at_once = second.run(&format!("{add} >&2; router-hosts doctor -f table || true"));
    let survives_first = at_once
        .lines()
        .any(|line| line.starts_with("n11 ") && line.ends_with("stays"));
    let is_explained = survives_first || at_once.contains("n12 is starting");
    assert!(is_explained && !at_once.contains("Only n11"), "{at_once}");
    first.until("router-hosts doctor");

    for machine in [&second, &third] {
        machine.run("systemctl stop router-hosts");
    }
    until_line(&first, r"^n12 \(down\) +end +stays$");
    first.fails("router-hosts doctor", &["changes have ended already"]);
}

/// Runs a command in a terminal, and types the value of its placeholder. Returns what the terminal shows.
#[track_caller]
fn paste(machine: &Machine, command: &str, value: &str) -> String {
    let (shown, has_succeeded) = machine.type_keys(command, &format!("{value}\n"));
    assert!(has_succeeded, "{command}: {shown}");
    shown
}

#[test]
fn a_pasted_command_asks_for_its_placeholder() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived", "bindfs"]);
    let upstream = switch.add_machine(2);
    upstream
        .run("dnsmasq --user=nobody --no-resolv --no-hosts --local=/#/ --address=/#/198.18.0.1");
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let share = format!("/run/shared/{}", dir.path().file_name().unwrap().display());
    let first = node(&switch, 11, None);
    let second = node(&switch, 12, Some(&first));
    let both = [&first, &second];
    for machine in both {
        machine.run(&format!(
            "mkdir /run/nas; bindfs -o attr_timeout=0,entry_timeout=0 {share} /run/nas"
        ));
        paste(
            machine,
            "router-hosts dns connect --apply --upstream IP",
            "192.168.1.2",
        );
        machine.until("dig @127.0.0.1 +short www.example.com | grep -x 198.18.0.1");
    }

    first.run("mkdir \"/run/nas/Ann's backups\"");
    // Only failover names make a tiebreaker a step of `doctor`.
    first.run("router-hosts failover set db.lan --to 127.0.0.7 --to 127.0.0.8 --check tcp:9");
    for (words, machines, value) in [
        ("vip add IP", &both[..], "192.168.1.53"),
        ("vote allow FOLDER", &both[..], "/run/nas"),
        ("vote add FOLDER", &both[..1], "/run/nas"),
        ("schedule DIR", &both[..1], "/run/nas/Ann's backups"),
    ] {
        first.until(r#"router-hosts status | grep '"verdict": *"healthy"'"#);
        first.until(&format!("router-hosts doctor -f json | grep -F '{words}'"));
        let printed = command(&first, words);
        for machine in machines {
            paste(machine, &printed, value);
        }
    }
    first.run("router-hosts failover delete db.lan");
    until_line(&first, "DNS AT 192.168.1.53 +BACKUPS");
    until_line(&first, "^n11 +continue +stays +end$");

    // These are in the remedies of problems.
    paste(&first, "router-hosts backup create FILE", "/run/a.backup");
    first.run("test -s /run/a.backup; echo 192.168.1.8 nas.lan >/run/saved.hosts");
    let compared = paste(
        &first,
        "router-hosts import --dry-run FILE",
        "/run/saved.hosts",
    );
    assert!(compared.contains("nas.lan"), "{compared}");
    first.run("router-hosts host add tv.lan 192.168.1.30 --wait=answering");
    let explained = paste(&first, "router-hosts explain NAME", "tv.lan");
    assert!(explained.contains("192.168.1.30"), "{explained}");
    paste(&second, "router-hosts vip remove IP", "192.168.1.53");

    let set_site = "router-hosts config set site SITE --no-service";
    let (shown, has_succeeded) = second.type_keys(set_site, "\n");
    assert!(
        !has_succeeded && shown.contains("SITE needs a value"),
        "{shown}"
    );
    paste(&second, set_site, "paris");
    second.run(r#"grep -x 'site = "paris"' /etc/router-hosts/node.toml"#);
}

#[test]
fn a_setting_restarts_the_node_and_a_failed_start_restores_the_file() {
    const FILE: &str = "/etc/router-hosts/node.toml";
    let switch = Switch::boot();
    let first = node(&switch, 11, None);
    let second = node(&switch, 12, Some(&first));
    let text = || second.run(&format!("cat {FILE}"));
    let until_status = |words: &str| {
        first.until(&format!(
            "router-hosts status | tee /dev/stderr | grep -c '{words}'"
        ));
    };
    // A node announces a new address only once it has the log. In a cluster without hosts, `join` does not wait for that.
    test_support::wait_for("the second node has the log", || {
        let status = first.json("router-hosts status");
        let [leader, own] = [0, 1].map(|it| &status["nodes"][it]["applied"]);
        (leader == own).then_some(()).ok_or(status.to_string())
    });
    let before = text();
    second.run("router-hosts config set site paris");
    let in_paris = before.replace("[node]\n", "[node]\nsite = \"paris\"\n");
    assert_eq!(text(), in_paris);
    until_status(r#""site": *"paris""#);

    second.run("echo rome >/run/router-hosts-rejects");
    second.fails(
        "router-hosts config set site rome",
        &["setting is restored"],
    );
    for (words, refusal) in [
        ("site 'a b'", "site"),
        ("address 192.168.1.22", "does not have 192.168.1.22"),
        ("address 127.0.0.1", "do not reach"),
        ("address 0.0.0.0", "cannot connect"),
    ] {
        second.fails(&format!("router-hosts config set {words}"), &[refusal]);
    }
    assert_eq!(text(), in_paris);

    second.restarts();
    second.run("router-hosts config set site oslo --no-service 2>&1 | grep 'hosts of paris'");
    second.run("router-hosts config unset site --no-service 2>&1 | grep 'hosts of oslo'");
    second.run("router-hosts config set address 192.168.1.99 --forwarded --dir /etc/router-hosts");
    assert!(text().contains("advertise = \"192.168.1.99:50051\""));
    assert_eq!(second.restarts(), "");
    second.run(
        "ip address del 192.168.1.12/24 dev eth0; ip address add 192.168.1.22/24 dev eth0
        router-hosts config set address 192.168.1.22",
    );
    until_status(r#""address": *"192.168.1.22:50051""#);
    first.until(r#"router-hosts status | grep '"verdict": *"healthy"'"#);
    let status = second.json("router-hosts status");
    assert!(status["nodes"][1]["site"].is_null(), "{status}");
}

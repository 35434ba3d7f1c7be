//! Setup commands that run twice: `--if-not-exists`, and settings that stay the same.

use crate::support::Switch;
use crate::support::namespaces::Machine;

#[test]
fn a_second_creation_changes_nothing_and_other_values_are_a_conflict() {
    let switch = Switch::boot();
    let machine = switch.add_machine(11);
    machine.run("router-hosts init --no-connect; mkdir /run/disk/backups");
    for (command, same, other) in [
        (
            "host add nas.lan",
            "10.0.0.7 --alias nas",
            "10.0.0.8 --alias nas",
        ),
        ("host add nas.lan fd00::7", "--tag b --tag a", "--tag a"),
        ("host add tv.lan 10.0.0.9", "--expires 1d", ""),
        ("record add '*.apps.lan' A", "10.0.0.9", "10.0.0.10"),
        ("record add nas.lan TXT one", "--ttl 60", "--ttl 61"),
        (
            "record add nas.lan TXT two",
            "--ttl 60",
            "--ttl 60 --comment new",
        ),
        ("snapshot create --name first", "", "--trigger nightly"),
        ("user add Ann", "--role editor", "--role admin"),
        ("token create ci --role editor", "--domain ci.lan", ""),
        (
            "router add 192.168.1.1 --no-wait",
            "--kind other --domain lan",
            "--kind unifi",
        ),
        (
            "backup schedule /run/disk/backups --no-service",
            "--keep 3",
            "--keep 4",
        ),
    ] {
        assert_changes_once(&machine, &format!("{command} {same}"));
        assert_conflict(&machine, &format!("{command} {other}"));
    }
    assert_changes_once(&machine, "dns key create k8s.lan");
    assert_changes_once(&machine, "backup create /run/disk/home.backup");

    // An alias and a failover address are not the wanted host.
    assert_conflict(&machine, "host add nas 10.0.0.8");
    machine.run("router-hosts failover set db.lan --to 10.0.0.21 --to 10.0.0.22");
    assert_conflict(&machine, "host add db.lan 10.0.0.21");

    // A kept host outlasts its lease.
    assert!(!changes(&machine, "lease keep nas.lan"));
    assert_conflict(&machine, "lease keep nas.lan --ip 10.0.0.8");

    // The destination is stored although nothing listens there.
    let alarm = "alarm add http://192.168.1.11:9/secret";
    machine.fails(
        &format!("router-hosts {alarm} --if-not-exists -f json"),
        &["NOT_DELIVERED"],
    );
    assert!(!changes(&machine, alarm));
    assert_conflict(&machine, &format!("{alarm}2"));
    assert_conflict(&machine, &format!("{alarm} --summary"));

    let session = &machine.json("router-hosts session start")["edit_token"];
    assert_changes_once(
        &machine,
        &format!("session add pc.lan 10.0.0.5 --session {session}"),
    );
}

#[test]
fn a_machine_is_set_up_once_and_restarts_only_for_a_change() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let [first, second, foreign] = [11, 12, 13].map(|number| switch.add_machine(number));
    first.run("systemctl restart dnsmasq");
    assert_changes_once(&first, "init --name attic --no-connect");
    assert_conflict(&first, "init --name cellar");
    assert_conflict(&first, "init --site paris");
    assert_changes_once(&first, "init --connect");
    first.run("systemctl stop router-hosts");
    assert_changes_once(&first, "init");

    let sets =
        |setting: &str| first.json(&format!("router-hosts config {setting}"))["changed"].clone();
    assert_eq!(sets("unset site"), false);
    assert_eq!(sets("set address 192.168.1.11"), false);
    assert_eq!(sets("set site berlin --no-service"), true);
    assert_eq!(first.restarts(), "");
    // Only the file has the site so far.
    assert_eq!(sets("set site berlin"), true);
    assert_eq!(first.restarts(), "router-hosts");
    assert_eq!(sets("set site berlin"), false);
    assert_eq!(first.restarts(), "");

    // A failed status call is no reason to restart a running node.
    first.run("cd /etc/router-hosts; mv client.toml saved; echo broken >client.toml");
    first.fails(
        "router-hosts config set site berlin",
        &["cannot tell whether"],
    );
    first.run("cd /etc/router-hosts; mv saved client.toml");
    assert_eq!(first.restarts(), "");

    let join = |inviter: &Machine, options: &str| {
        format!(
            "join {}",
            inviter.json(&format!("router-hosts invite {options}"))["token"]
        )
    };
    foreign.run("router-hosts init");
    second.run("systemctl restart dnsmasq");
    for (role, options) in [
        ("--role viewer", "--dir /tmp/client"),
        ("", "--site paris --connect"),
    ] {
        assert_changes_once(&second, &format!("{} {options}", join(&first, role)));
        assert_conflict(&second, &format!("{} {options}", join(&foreign, role)));
    }

    // The second machine is in another site, so it is not asked to share the address.
    let added = first.json("router-hosts vip add 192.168.1.53 --if-not-exists");
    assert_eq!(added["missing_on"], serde_json::json!([]));
    assert!(!changes(&first, "vip add 192.168.1.53"));
    assert_conflict(&first, "vip add 192.168.1.53 --prefer");

    // Without the flag, it restarts only a service that does not work or has other settings.
    first.until(
        r#": >/var/lib/restarts; router-hosts vip add 192.168.1.53 | grep '"changed": false'"#,
    );
    assert_eq!(first.restarts(), "");
    first.run("sed -i 's/^router_id = 53/router_id = 54/' /etc/router-hosts/vip.toml");
    first.run("router-hosts vip add 192.168.1.53 --router-id 54");
    assert_eq!(first.restarts(), "router-hosts-vip");
}

#[test]
fn a_script_gets_the_home_that_enter_gives() {
    let by_enter = home(|machine, command, _| {
        let (shown, succeeded) = machine.type_in(command);
        assert!(succeeded, "{shown}");
    });
    let by_script = home(|machine, command, option| {
        machine.run(&format!("{command} {option}"));
    });
    assert_eq!(by_script, by_enter);
    for words in [
        "allow_edits = true",
        "server=192.168.1.254",
        "address-of-node:cellar",
        "applied-by:resolver=attic",
        "host-record=nas.lan",
    ] {
        assert!(by_script.contains(words), "{words}: {by_script}");
    }
}

/// The hosts and settings after the quick start. `set_up` gets each command, and the option that a script adds to it.
fn home(set_up: impl Fn(&Machine, &str, &str)) -> String {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    switch.machine.run(
        "ip address add 192.168.1.254/24 dev eth0
        dnsmasq -C /dev/null -x /run/upstream.pid -u nobody -Rh '--local=/#/' --address=/example.com/198.18.0.1",
    );
    let [attic, cellar] = [("attic", 11), ("cellar", 12)].map(|(name, number)| {
        let machine = switch.add_machine(number);
        machine.run(&format!(
            r"hostname {name}; echo 127.0.1.1 {name} >>/etc/hosts
            printf '# Generated by dhcpcd\nnameserver 192.168.1.254\n' >/etc/resolv.conf; systemctl restart dnsmasq"
        ));
        machine
    });
    attic.run(
        "echo host-record=nas.lan,192.168.1.8 >/etc/dnsmasq.d/home.conf; systemctl restart dnsmasq",
    );

    set_up(&attic, "router-hosts init --vip 192.168.1.53", "");
    let token = attic.json("router-hosts invite")["token"].take();
    set_up(&cellar, &format!("router-hosts join {token}"), "--connect");

    let hosts = attic.json("router-hosts host list");
    let mut lines = Vec::new();
    for host in hosts.as_array().unwrap() {
        let fields = ["hostname", "ip_address", "aliases", "tags"];
        lines.push(fields.map(|field| host[field].to_string()).join(" "));
    }
    lines.sort();
    for machine in [&attic, &cellar] {
        lines.push(machine.run(
            r"cd /etc; sed -n '/^\[follow/,/^$/p' router-hosts/node.toml; cat router-hosts/vip.toml dnsmasq.d/*.conf",
        ));
    }
    lines.join("\n")
}

#[test]
fn only_a_first_connection_or_the_option_permits_anything() {
    let switch = Switch::boot();
    let machine = switch.add_machine(11);
    machine.run("echo host-record=nas.lan,10.0.0.7 >/etc/dnsmasq.conf; systemctl restart dnsmasq");
    let connect = "dns connect --apply";
    let repeat = format!(
        "{connect}; router-hosts init --connect; router-hosts init --connect --if-not-exists"
    );
    let edits = "resolver = true allow_edits = true";
    for (commands, permitted) in [
        ("init", ""),
        (connect, edits),
        ("init --entries read-only", "resolver = true"),
        (&repeat, "resolver = true"),
        ("dns follow --off", ""),
        (&repeat, ""),
        ("dns connect --apply --entries follow", edits),
        ("dns connect --apply --entries leave", edits),
    ] {
        let printed = machine.run(&format!("router-hosts {commands}"));
        let table = machine.run(
            "sed -n '/^resolver = /p; /^allow_edits = /p' /etc/router-hosts/node.toml | xargs",
        );
        assert_eq!(table.trim(), permitted, "{commands}: {printed}");
    }
}

#[test]
fn init_checks_an_existing_witness_and_creates_none() {
    let switch = Switch::boot();
    let [first, witness] = [11, 12].map(|number| switch.add_machine(number));
    first.fails("router-hosts init --witness", &["the first node cannot"]);
    let token = first.json("router-hosts init")["next"]["token"].take();
    assert_conflict(&first, "init --witness");
    assert_changes_once(&witness, &format!("join {token} --no-connect --witness"));
    assert!(!changes(&witness, "init --no-connect --witness"));
}

#[test]
fn a_preference_outlasts_a_repetition_and_a_second_address_needs_yes() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let machine = switch.add_machine(11);
    machine.run("echo host-record=nas.lan,10.0.0.7 >/etc/dnsmasq.conf; systemctl restart dnsmasq; router-hosts init --connect");
    // The machine has no upstream server. The preference adds 4 to its rank.
    for (option, stored, rank) in [
        ("", "", 160),
        ("--prefer", "prefer = true\n", 160),
        ("--if-not-exists", "prefer = true\n", 160),
        ("--no-prefer", "no_prefer = true\n", 156),
        ("", "no_prefer = true\n", 156),
    ] {
        machine.run(&format!("router-hosts vip add 192.168.1.53 {option}"));
        let found = machine.run("sed -n '/prefer = true/p' /etc/router-hosts/vip.toml");
        assert_eq!(found, stored, "{option}");
        machine.until(&format!(
            "grep -x 'rank = {rank}' /run/router-hosts-vip/findings.toml"
        ));
    }

    machine.until("router-hosts vip list -f table | grep 192.168.1.53");
    let second = "router-hosts vip add 192.168.1.54";
    machine.fails(second, &["nothing was changed", "--yes"]);
    machine.run(&format!("{second} --yes"));
}

#[track_caller]
fn assert_changes_once(machine: &Machine, command: &str) {
    assert!(changes(machine, command), "{command}");
    machine.restarts();
    assert!(!changes(machine, command), "{command}");
    assert_eq!(machine.restarts(), "", "{command}");
}

#[track_caller]
fn changes(machine: &Machine, command: &str) -> bool {
    let report = machine.json(&format!("router-hosts {command} --if-not-exists"));
    report["changed"].as_bool().expect(command)
}

#[track_caller]
fn assert_conflict(machine: &Machine, command: &str) {
    let said = machine.run(&format!(
        "router-hosts {command} --if-not-exists -f json || echo status $?"
    ));
    assert!(
        said.starts_with("status 3") && said.contains("ALREADY_EXISTS"),
        "{command}: {said}"
    );
}

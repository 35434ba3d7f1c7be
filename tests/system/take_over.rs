//! New boxes take over the site, the virtual address and the daily backup of lost ones, with real keepalived and dnsmasq.

use serde_json::Value;
use tempfile::TempDir;

use crate::support::Switch;
use crate::support::namespaces::Machine;

const ADDRESS: &str = "192.168.1.53";

/// Two boxes in Berlin that share the address. The first makes the daily backup, and has stored one with both rows.
struct Home {
    boxes: Vec<Machine>,
    device: Machine,
    switch: Switch,
    /// The shared directory, as the machines see it. It has `backups`, `home.backup` and `key`.
    nas: String,
    _nas: TempDir,
}

impl Home {
    fn boot() -> Self {
        let switch = Switch::boot();
        switch.machine.needs(&["keepalived"]);
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let nas = format!("/run/shared/{}", dir.path().file_name().unwrap().display());
        let [first, second] = [11, 12].map(|number| new_box(&switch, number));
        first.run(&format!(
            "(echo domain=lan; echo expand-hosts) >>/etc/dnsmasq.conf; systemctl restart dnsmasq
            router-hosts init --connect --site berlin
            router-hosts host add xbox 10.0.0.7
            router-hosts host add nas.lan 10.0.0.5 --site berlin
            router-hosts record add '*.apps.lan' A 10.0.0.6
            router-hosts dns connect --apply
            router-hosts vip add {ADDRESS} --router-id 7 --no-upstream-check
            router-hosts host add dns.lan {ADDRESS}
            mkdir {nas}/backups
            router-hosts backup schedule {nas}/backups --keep 90
            router-hosts backup key -f json >{nas}/key"
        ));
        until_rows(&first, "n11 berlin 7");
        // A further box is offered the address, and the default answer is yes.
        let join = format!("router-hosts join {} -f table", invitation(&first, ""));
        let asked = second.run(&format!("echo | script -qec '{join}' /dev/null"));
        assert!(
            asked.contains("the same as n11, which loses nothing"),
            "{asked}"
        );
        until_rows(&first, "n11 berlin 7,n12 berlin 7");
        first.run(&format!("router-hosts backup create {nas}/home.backup"));
        Self {
            boxes: vec![first, second],
            device: switch.add_machine(99),
            switch,
            nas,
            _nas: dir,
        }
    }

    /// Waits until a device that knows only the address gets a host of the site, a wildcard and a completed name.
    #[track_caller]
    fn until_device_has_names(&self) {
        for (name, ip) in [
            ("nas.lan", "10.0.0.5"),
            ("a.apps.lan", "10.0.0.6"),
            ("xbox.lan", "10.0.0.7"),
        ] {
            let dig = format!("dig +short +time=1 +tries=1 @{ADDRESS} {name}");
            self.device.until(&format!("[ \"$({dig})\" = {ip} ]"));
        }
    }
}

fn new_box(switch: &Switch, number: u8) -> Machine {
    let machine = switch.add_machine(number);
    machine.run(&format!(
        "echo n{number} >/proc/sys/kernel/hostname; mkdir /var/lib/misc
        echo no-resolv >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    machine
}

fn invitation(machine: &Machine, options: &str) -> Value {
    machine.json(&format!("router-hosts invite {options}"))["token"].take()
}

/// Waits until the rows are these, each with its name, its site, its ids of VRRP, and `vacant` if it is.
#[track_caller]
fn until_rows(machine: &Machine, rows: &str) {
    machine.until(&format!(
        r#"router-hosts status -f json | python3 -c '
import json, sys
words = lambda it: [it["name"], it["site"], *(str(vip["router_id"]) for vip in it["addresses"])] + it["vacant"] * ["vacant"]
found = ",".join(" ".join(words(it)) for it in json.load(sys.stdin).get("machines", []))
sys.exit(0 if found == "{rows}" else found)'"#
    ));
}

/// What `doctor` has to do, once both boxes vote and have the address.
#[track_caller]
fn settled_todo(machine: &Machine) -> Vec<Value> {
    machine
        .until("router-hosts status -f table | tee /dev/stderr | grep 'holds it; .* stands by$'");
    machine.until("router-hosts status -f json | tee /dev/stderr | grep -E '\"explanation\": ?\"both nodes answer\"'");
    let report = machine.json("router-hosts doctor || true");
    let todo = report["todo"].as_array().unwrap().iter();
    todo.map(|it| it["command"].clone()).collect()
}

#[track_caller]
fn assert_daily_backup(machine: &Machine, node: &str) {
    let backups = machine.json("router-hosts backup schedule");
    let schedule = &backups["schedule"];
    let is_right = schedule["node"] == node && schedule["keep"] == 90;
    assert!(is_right && backups["problem"].is_null(), "{backups}");
    machine.run("test -e /etc/systemd/system/router-hosts-backup.timer");
}

#[test]
fn one_command_on_each_new_box_brings_back_a_lost_home() {
    let mut home = Home::boot();
    let before = settled_todo(&home.boxes[0]);
    home.boxes.clear();
    let [first, second] = [21, 22].map(|number| new_box(&home.switch, number));
    let restore = format!(
        "router-hosts init --restore {0}/home.backup --recovery-key-file {0}/key",
        home.nas
    );
    first.fails(
        &format!("{restore} --take-over=shed"),
        &["no removed machine shed"],
    );
    let restored = first.json(&format!("{restore} --take-over"));
    home.until_device_has_names();
    // With `--connect`, a script takes over what Enter does.
    second.run(&format!(
        "router-hosts join {} --connect",
        restored["next"]["token"]
    ));
    until_rows(&first, "n21 berlin 7,n22 berlin 7");
    assert_daily_backup(&first, "n21");
    assert_eq!(settled_todo(&first), before);
    first.run("ip link set eth0 down");
    home.until_device_has_names();
}

#[test]
fn a_connection_after_a_restore_names_the_rules_of_the_lost_resolver() {
    let switch = Switch::boot();
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let nas = format!("/run/shared/{}", dir.path().file_name().unwrap().display());
    let [old, new] = [11, 21].map(|number| new_box(&switch, number));
    let rule = "server=/fritz.box/192.168.1.2";
    old.run(&format!(
        "echo {rule} >>/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts init --connect"
    ));
    // The cluster records the rules some seconds after the connection.
    old.until(&format!(
        "rm -f {nas}/home.backup; router-hosts backup create {nas}/home.backup; grep -a fritz.box {nas}/home.backup"
    ));
    drop(old);

    new.run(&format!(
        "echo host-record=tv.lan,10.0.0.8 >>/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts init --restore {nas}/home.backup --no-connect"
    ));
    let printed = new.run("router-hosts dns connect --apply 2>&1");
    assert!(printed.contains(rule), "{printed}");
}

#[test]
fn an_invitation_and_a_join_replace_a_box() {
    let mut home = Home::boot();
    let before = settled_todo(&home.boxes[0]);
    let (old, staying) = (home.boxes.remove(0), home.boxes.remove(0));
    // Changes need both nodes, so the box fails only in its DNS.
    old.run("systemctl stop router-hosts-vip; systemctl stop dnsmasq");
    let new = new_box(&home.switch, 21);
    let token = invitation(&staying, "--replaces n11");
    let joined = new.run(&format!("router-hosts join {token} --take-over"));
    assert!(joined.contains("what the old machine n11 had"), "{joined}");
    let purged = old.run(include_str!("../../dist/purge.sh"));
    assert!(
        purged.contains("`router-hosts cluster remove n11`"),
        "{purged}"
    );
    drop(old);
    until_rows(&staying, "n12 berlin 7,n21 berlin 7");
    assert_daily_backup(&new, "n21");
    assert_eq!(settled_todo(&staying), before);
    staying.run("ip link set eth0 down");
    home.until_device_has_names();
}

#[test]
fn a_missing_keepalived_is_named_before_the_question_and_in_the_only_hint() {
    let home = Home::boot();
    let new = new_box(&home.switch, 21);
    new.run("mount --bind /dev/null /usr/sbin/keepalived");
    let join = format!(
        "router-hosts join {} -f table",
        invitation(&home.boxes[0], "")
    );
    let text = new.run(&format!(
        "echo | script -qec '{join}' /dev/null || echo status $?"
    ));
    let (before, after) = text.split_once("Set these up here?").unwrap();
    assert!(before.contains("needs keepalived"), "{text}");
    assert!(after.contains("status 2"), "{text}");
    let add = format!("router-hosts vip add {ADDRESS} --router-id 7 --no-upstream-check");
    assert!(
        after.contains(&format!("install keepalived` and `{add}`")),
        "{text}"
    );
    assert!(!after.contains("this command again"), "{text}");
    new.run(&format!("umount /usr/sbin/keepalived; {add}"));
    until_rows(&new, "n11 berlin 7,n12 berlin 7,n21 berlin 7");
}

#[test]
fn a_practice_restore_disturbs_nothing() {
    let home = Home::boot();
    let live = &home.boxes[0];
    let revision = || live.json("router-hosts status")["nodes"][0]["revision"].take();
    let before = revision();
    let restore = format!(
        "router-hosts init --restore {}/home.backup --no-connect",
        home.nas
    );
    let [asked, ordered, script] = [21, 22, 23].map(|number| new_box(&home.switch, number));

    // The first line is no recovery key, and the second one the default answer.
    let lines =
        r"{ echo; until grep -qs 'these up here' /tmp/typescript; do sleep 0.1; done; echo; }";
    let text = asked.run(&format!(
        "{lines} | script -qefc '{restore} -f table' /tmp/typescript"
    ));
    assert!(text.contains("Set these up here? [y/N]"), "{text}");
    until_rows(&asked, "n11 berlin 7 vacant,n12 berlin 7 vacant");
    let status = asked.json("router-hosts status");
    let explanation = status["explanation"].as_str().unwrap();
    for words in [
        "no machine has 192.168.1.53, which n11 and n12 had",
        "the site berlin with its 1 host",
    ] {
        assert!(
            status["verdict"] == "degraded" && explanation.contains(words),
            "{explanation}"
        );
    }
    asked.run("router-hosts cluster remove n11; router-hosts cluster remove n12");
    assert_eq!(asked.json("router-hosts status")["verdict"], "healthy");
    for change in [
        "router-hosts host add tv.lan 10.0.0.7 --site berlni",
        "router-hosts failover set db.lan --to 10.0.0.8 --to 10.0.0.9 --site berlni",
        "printf 'hostname,ip_address,policy_site\\nnas2.lan,10.0.0.10,berlni\\n' | router-hosts host import -",
    ] {
        let typo = asked.run(change);
        assert!(typo.contains("no node has the site berlni"), "{typo}");
    }

    let printed = script.run(&restore);
    let add = format!("router-hosts vip add {ADDRESS} --router-id 7 --no-upstream-check");
    assert!(printed.contains(&add), "{printed}");
    ordered.fails(&format!("{restore} --take-over"), &["is in use", &add]);
    ordered.until("grep nas.lan /etc/hosts");

    for machine in [asked, ordered, script] {
        machine.run("test ! -e /etc/router-hosts/vip.toml");
    }
    home.until_device_has_names();
    assert_daily_backup(live, "n11");
    assert_eq!(revision(), before);
}

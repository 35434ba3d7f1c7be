//! A node follows the own entries of a router that has a copy.

use super::{Router, dig, first_node, machine, until_answers};
use crate::following::{commits, until_no_problem, until_problem};
use crate::support::Switch;
use crate::support::small_router::TYPING;

#[test]
fn the_entries_of_a_router_are_followed_and_a_reset_deletes_none() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    let deploy = |options: &str| {
        router.run(&format!(
            "printf '%s\n' {options} >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart"
        ));
    };
    router.run(&format!(
        "{SECTIONS}; printf '%s\n' 'config domain' 'option ip 10.0.0.30' 'option name radio.lan' >>/etc/config/dhcp"
    ));
    deploy("host-record=tv.lan,10.0.0.7 cname=files.lan,nas.lan address=/apps.lan/10.0.0.9");
    router.add(&node);
    node.run(
        r#"sed -i '1i follow.routers = ["192.168.1.2"]' /etc/router-hosts/node.toml; systemctl restart router-hosts"#,
    );
    let names = "tv.lan wiki.apps.lan radio.lan";
    for number in [11, 2] {
        until_answers(&node, number, names, "10.0.0.7 10.0.0.9 10.0.0.30");
    }
    assert!(dig(&node, 11, "files.lan").ends_with("192.168.1.8"));
    assert_eq!(commits(&node, "router.192.168.1.2"), 1);

    // A block list in the same file hides no entry.
    deploy(
        "$(seq 300 | sed 's|.*|address=/ad&.test/0.0.0.0|') host-record=tv.lan,10.0.0.8 address=/apps.lan/10.0.0.10",
    );
    for number in [11, 2] {
        until_answers(&node, number, names, "10.0.0.8 10.0.0.10 10.0.0.30");
    }
    until_answers(&node, 11, "files.lan", "");
    deploy("addn-hosts=/etc/more");
    until_problem(&node, "FOLLOW_INCOMPLETE", "/etc/more: it is missing");

    router.reset();
    router.run(&format!("{SECTIONS}; /etc/init.d/dnsmasq restart"));
    router.add(&node);
    node.until("router-hosts host update tv.lan --ip 10.0.0.18");
    until_answers(&node, 2, "tv.lan radio.lan", "10.0.0.18 10.0.0.30");
    assert_eq!(dig(&node, 11, "wiki.apps.lan"), "10.0.0.10");
}

#[test]
fn the_backup_of_a_router_deletes_no_later_name() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    let enter = |router: &Router, name: &str, address: &str| {
        router.run(&format!(
            "printf '%s\n' 'config domain' 'option ip {address}' 'option name {name}' >>/etc/config/dhcp
            /etc/init.d/dnsmasq reload"
        ));
        until_answers(&node, 11, name, address);
    };
    let until_released = |name: &str| {
        node.until(&format!(
            "router-hosts host get {name} | grep -c applied-by: | grep -x 0"
        ));
    };
    router.run(&format!("{SECTIONS}; /etc/init.d/dnsmasq restart"));
    router.add(&node);
    node.run("router-hosts dns follow --router 192.168.1.2 --entries read-only");
    enter(&router, "tv.lan", "10.0.0.7");
    router.run("tar -czf /root/backup.tgz -C / etc/config etc/dropbear etc/router-hosts-copy");
    let restore = "tar -xzf /root/backup.tgz -C /";

    // `sysupgrade -r` reloads nothing.
    enter(&router, "radio.lan", "10.0.0.8");
    // BusyBox shows the times of files in whole seconds, so the restore must not be in that of the reload.
    let is_later = "[ $(date +%s) -gt $(($(date -r /var/etc/dnsmasq.conf.main +%s) + 1)) ]";
    router.run(&format!("until {is_later}; do sleep 1; done; {restore}"));
    until_problem(&node, "FOLLOW_NOT_LOADED", "192.168.1.2");
    router.run("/etc/init.d/dnsmasq reload");
    until_released("radio.lan");

    // LuCI reboots.
    enter(&router, "cam.lan", "10.0.0.9");
    router.run(restore);
    router.reboot();
    until_released("cam.lan");
    let names = "tv.lan radio.lan cam.lan";
    for number in [11, 2] {
        until_answers(&node, number, names, "10.0.0.7 10.0.0.8 10.0.0.9");
    }

    // A boot alone is no restore.
    router.run(SECTIONS);
    router.reboot();
    until_answers(&node, 11, names, "10.0.0.8 10.0.0.9");
}

#[test]
fn another_node_follows_the_router_while_its_own_is_off() {
    let switch = Switch::boot();
    let first = first_node(&switch);
    let second = machine(&switch, 12);
    let invited = first.json("router-hosts cluster invite -f json");
    let token = invited["token"].as_str().unwrap();
    second.run(&format!(
        "router-hosts cluster join {token} --name cellar --address 192.168.1.12 --connect --entries leave"
    ));
    let router = Router::boot(&switch, 2);
    let deploy = |options: &str| {
        router.run(&format!(
            "{SECTIONS}; printf '%s\n' {options} >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart"
        ));
    };
    deploy("host-record=tv.lan,10.0.0.7 host-record=radio.lan,10.0.0.9");
    router.add(&first);
    first.run("router-hosts dns follow --router 192.168.1.2 --entries read-only");
    until_answers(&second, 12, "tv.lan radio.lan", "10.0.0.7 10.0.0.9");
    until_no_problem(&second, "LEARNER");

    // The second node polls the first every 2 s, and shows nothing of that.
    first.run("sleep 3; systemctl stop router-hosts");
    second.until("test -e /var/lib/router-hosts/FOLLOWING/resolver=router.192.168.1.2.json");
    deploy("host-record=tv.lan,10.0.0.8");
    until_problem(&second, "FOLLOW_WAITING", "192.168.1.2");
    until_answers(&second, 2, "tv.lan radio.lan", "10.0.0.8");
    second.run("router-hosts cluster continue --yes");
    until_answers(&second, 12, "tv.lan radio.lan", "10.0.0.8");

    first.run("systemctl restart router-hosts");
    deploy("host-record=tv.lan,10.0.0.10");
    for number in [11, 12, 2] {
        until_answers(&second, number, "tv.lan radio.lan", "10.0.0.10");
    }
}

#[test]
fn a_router_whose_hosts_are_all_followed_from_it_is_confirmed() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(&format!(
        "{SECTIONS}; printf '%s
' 'config domain' 'option ip 192.168.1.8' 'option name nas.lan' >>/etc/config/dhcp
        /etc/init.d/dnsmasq restart"
    ));
    router.add(&node);
    until_problem(&node, "FOLLOW_REPEATED", "nas.lan (LuCI");

    node.run("router-hosts dns follow --router 192.168.1.2 --entries read-only");
    node.until("router-hosts host get nas.lan | grep resolver=router");
    // A new check has asked for no host of the copy.
    node.run("systemctl restart router-hosts");
    node.until("router-hosts router list -f json | grep 'answered_host.*nas.lan'");
}

#[test]
fn a_script_follows_a_new_router_and_a_second_run_permits_nothing() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(&format!(
        "{SECTIONS}; echo host-record=tv.lan,10.0.0.7 >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart"
    ));
    router.trust_at(&node);
    let allowance = "/etc/router-hosts-copy/allow-edits";
    node.run(&router.add_command());
    node.run("router-hosts host get tv.lan | grep applied-by:resolver=router");
    router.run(&format!("test -e {allowance}"));

    node.run(&format!("{} --entries read-only", router.add_command()));
    node.run(&router.add_command());
    router.run(&format!("test ! -e {allowance}"));
}

#[test]
fn a_blank_router_is_followed_also_after_its_reset_and_by_the_successor_of_its_node() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    let deploy = |router: &Router, options: &str| {
        router.run(&format!(
            "{SECTIONS}; printf '%s\n' {options} >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart"
        ));
    };
    deploy(&router, "");
    router.trust_at(&node);
    let (shown, succeeded) = node.type_in(&router.add_command());
    assert!(
        succeeded && !shown.contains("[Y/") && !shown.contains("first name"),
        "{shown}"
    );
    deploy(&router, "host-record=tv.lan,10.0.0.7");
    until_answers(&node, 11, "tv.lan", "10.0.0.7");

    // The terminal has allowed edits, which ends with following.
    let follow = |flags: &str| {
        node.json(&format!(
            "HOME=/root {TYPING} router-hosts dns follow --router 192.168.1.2 {flags}"
        ))
    };
    assert_eq!(follow("--if-not-exists")["allows_edits"], true);
    follow("--off");
    assert_eq!(follow("--entries read-only")["allows_edits"], false);
    assert_eq!(follow("--entries follow")["allows_edits"], true);
    assert_eq!(follow("--entries read-only")["allows_edits"], false);
    follow("--off");
    assert_eq!(follow("")["allows_edits"], true);

    router.reset();
    deploy(&router, "");
    router.trust_at(&node);
    let (shown, succeeded) = node.type_in(&router.add_command());
    assert!(succeeded && shown.contains("restore its backup"), "{shown}");
    assert_eq!(follow("--if-not-exists")["allows_edits"], true);

    deploy(&router, "host-record=tv.lan,10.0.0.7");
    node.until("router-hosts host get tv.lan | grep applied-by:resolver=router");
    node.run(
        "router-hosts backup create /tmp/home.backup; router-hosts backup key -f json >/tmp/key",
    );
    node.run("systemctl stop router-hosts; rm -r /etc/router-hosts /var/lib/router-hosts");
    let restore =
        "router-hosts init --restore /tmp/home.backup --recovery-key-file /tmp/key --no-connect";
    let printed = node.run(&format!("{restore} -f table 2>&1"));
    assert!(
        printed.contains("router-hosts dns follow --router 192.168.1.2\n"),
        "{printed}"
    );
}

const SECTIONS: &str = "mkdir -p /etc/config; echo config dnsmasq >/etc/config/dhcp";

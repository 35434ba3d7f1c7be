//! The scripts of the packages around a removal, and the hook of OpenWrt beside a dnsmasq that is starting.

use super::moving_in;
use super::{ADD, APPLY, FILES, INIT, LEASE, Machine, OPENWRT, has, serves_leases};

/// The upstream server of the resolver has an address for every name.
const UPSTREAM: &str = "
dnsmasq -C /dev/null -x /run/upstream.pid -u nobody -zRh -a 127.0.0.2 --address=/#/8.0.0.1
printf '%s\n' bind-interfaces listen-address=127.0.0.1 server=127.0.0.2 >/etc/dnsmasq.conf";

const NAMES: &str = "router-hosts host add cloud.example.com 192.168.1.8
router-hosts record add '*.apps.example.com' 192.168.1.9 --wait";

const ASK: &str = "for name in cloud.example.com w.apps.example.com tv.internal; do
    dig @127.0.0.1 +short +tries=1 $name; done | xargs";

const OWN: &str = "192.168.1.8 192.168.1.9 192.168.1.7";

const WITHDRAW: &str = include_str!("../../../dist/withdraw.sh");

/// Runs a script of a package as `dist/pack.sh` joins it. `command` has its variables and arguments around `$script`.
#[track_caller]
fn run_script(machine: &Machine, parts: &[&str], command: &str) -> String {
    let text = format!("{WITHDRAW}{}", parts.concat());
    let text = text.replace("/usr/bin/router-hosts", "router-hosts");
    machine.run(&format!(
        "script=/run/script; cat >$script <<'SCRIPT'\n{text}SCRIPT\n{command}"
    ))
}

/// Runs `prerm` or `postinst` of the .deb with this argument.
#[track_caller]
pub(super) fn debian(machine: &Machine, action: &str) {
    let script = match action {
        "configure" => include_str!("../../../dist/debian/postinst"),
        _ => include_str!("../../../dist/debian/prerm"),
    };
    let command = format!(
        "cd /run/tools; ln -sf systemctl deb-systemd-invoke; ln -sf /bin/true systemd-sysusers
        ln -sf /bin/true systemd-tmpfiles; sh $script {action}"
    );
    let printed = run_script(machine, &[script], &command);
    assert!(!printed.contains("warning"), "{printed}");
}

/// Connects a new node that has a host and a wildcard in a public domain, and a host in a private one.
fn connect(machine: &Machine, flags: &str) {
    machine.run(&format!(
        "{LEASE}\n{INIT}; {ADD}; router-hosts host add tv.internal 192.168.1.7; {NAMES}; {APPLY} --local internal {flags}"
    ));
    answers(machine, OWN);
}

#[track_caller]
fn answers(machine: &Machine, addresses: &str) {
    machine.until(&format!("{ASK} | tee /dev/stderr | grep -x '{addresses}'"));
}

#[test]
fn a_removed_deb_leaves_the_names_and_the_next_installation_takes_them_over() {
    let machine = Machine::boot();
    machine.run(&format!("{UPSTREAM}; systemctl restart dnsmasq"));
    connect(&machine, "--local lan");
    serves_leases(&machine, "lan");
    let connected = machine.run(FILES);
    machine.fails("router-hosts dns withdraw", &["the node still runs"]);
    debian(&machine, "upgrade");
    assert_eq!(machine.run(ASK).trim(), OWN);

    // dpkg repeats the script after a failed removal.
    for _ in 0..2 {
        debian(&machine, "remove");
        assert_eq!(machine.run(ASK).trim(), OWN);
    }
    assert_eq!(
        machine.run("dig @127.0.0.1 +short laptop.lan; cat /etc/hosts"),
        "127.0.0.1 localhost\n"
    );
    debian(&machine, "configure");
    answers(&machine, OWN);
    serves_leases(&machine, "lan");
    assert_eq!(machine.run(FILES), connected);
    machine.run("test ! -e /etc/hosts.local-names; router-hosts host update cloud.example.com --ip 192.168.1.18");
    moving_in::answers(&machine, "cloud.example.com", "192.168.1.18");
}

const PURGE: &str = include_str!("../../../dist/purge.sh");

/// A followed dnsmasq with three hosts. Its job is paused after the first edit, so the other two entries are only outdated.
fn with_edited_entries() -> Machine {
    let machine = moving_in::with_dnsmasq(
        "local=/lan/ host-record=nas.lan,10.0.0.8 host-record=pc.lan,10.0.0.5 host-record=old.lan,10.0.0.4 host-record=own.lan,10.0.0.3",
    );
    // A node with its data in memory is not healthy.
    machine.run(&format!(
        "mount --bind /run/disk /var/lib; {INIT} --connect"
    ));
    machine.until("router-hosts host get nas.lan -f json | grep resolver:movable");
    machine.run("router-hosts host update nas.lan --ip 10.0.0.28 --move");
    machine.until("grep '^#.*nas.lan' /etc/dnsmasq.conf");
    machine.pause_job();
    machine.run(
        "router-hosts host update pc.lan --ip 10.0.0.25 --move; router-hosts host delete old.lan --move
        router-hosts host add tv.lan 10.0.0.7; router-hosts record add memo.lan TXT x
        router-hosts record add '*.apps.lan' A 10.0.0.9",
    );
    machine.until("router-hosts status -f json | grep 'FOLLOW_OUTDATED\\|old.lan'");
    machine
}

#[test]
fn a_purge_keeps_the_current_names_and_brings_no_old_address_back() {
    let machine = with_edited_entries();
    debian(&machine, "remove");
    machine.run(PURGE);
    machine.run("systemctl restart dnsmasq");
    for (query, answer) in [
        ("nas.lan", "10.0.0.28"),
        ("pc.lan", "10.0.0.25"),
        ("old.lan", "NXDOMAIN"),
        ("tv.lan", "10.0.0.7"),
        ("memo.lan TXT", "x"),
        ("wiki.apps.lan", "10.0.0.9"),
    ] {
        moving_in::answers(&machine, query, answer);
    }

    // A name with its own entry has got no second one.
    machine.run("sed -i s/10.0.0.3/10.0.0.33/ /etc/dnsmasq.conf; systemctl restart dnsmasq");
    moving_in::answers(&machine, "own.lan", "10.0.0.33");
}

#[test]
fn what_is_edited_while_the_package_is_removed_counts_after_the_next_installation() {
    let machine = with_edited_entries();
    debian(&machine, "remove");
    machine.resume_job();
    machine.run("sed -i s/10.0.0.7/10.0.0.17/ /etc/hosts.local-names");
    debian(&machine, "configure");
    machine.until("router-hosts host get tv.lan | grep 10.0.0.17");
    moving_in::answers(&machine, "tv.lan", "10.0.0.17");
    moving_in::answers(&machine, "nas.lan", "10.0.0.28");
    assert_eq!(
        machine.run("cat /etc/hosts.local-names"),
        "10.0.0.17 tv.lan\n"
    );
    machine.until("router-hosts status -f table | tee /dev/stderr | grep ^healthy");
}

#[test]
fn without_a_resolver_the_last_node_leaves_an_export_that_a_purge_keeps() {
    let machine = Machine::boot();
    let export = "/etc/router-hosts-names.json";
    machine.run(&format!(
        "{INIT}; {ADD}; router-hosts record add memo.lan TXT x"
    ));
    has(
        &machine.run("router-hosts cluster leave --yes -f table"),
        &[export],
    );

    machine.run(&format!(
        "{INIT}; router-hosts import {export}; rm {export}"
    ));
    debian(&machine, "remove");
    machine.run(PURGE);
    has(
        &machine.run(&format!("cat {export}")),
        &["tv.lan", "memo.lan"],
    );
}

/// The functions of OpenWrt for packages, on a further overlay.
const FUNCTIONS: &str = r#"mkdir /run/functions
echo 'default_prerm() { /etc/init.d/router-hosts stop; }; default_postinst() { /etc/init.d/router-hosts restart; }' >/run/functions/functions.sh
mount -t overlay overlay -o "lowerdir=/run/functions:$(readlink -f /lib)" "$(readlink -f /lib)""#;

#[test]
fn a_removed_ipk_leaves_the_names_and_an_upgrade_keeps_all() {
    let machine = Machine::boot();
    machine.run(&format!("{UPSTREAM}\n{OPENWRT}\n{FUNCTIONS}"));
    connect(&machine, "");
    let settings = "cat /run/committed /etc/router-hosts/node.toml";
    let connected = machine.run(settings);
    let prerm = [include_str!("../../../dist/openwrt/prerm")];
    let postinst = [include_str!("../../../dist/openwrt/postinst")];

    run_script(&machine, &prerm, "PKG_UPGRADE=1 sh $script upgrade 9.0");
    assert_eq!(machine.run(settings), connected);
    machine.run("dig @127.0.0.1 +short cloud.example.com | grep -x 192.168.1.8");

    let printed = run_script(&machine, &prerm, "PKG_UPGRADE=0 sh $script remove");
    has(&printed, &["Restarted dnsmasq."]);
    assert_eq!(machine.run(ASK).trim(), OWN);
    assert_eq!(machine.run("ls /tmp/hosts"), "dhcp.cfg01411c\n");
    run_script(&machine, &postinst, "PKG_UPGRADE=0 sh $script configure");
    answers(&machine, OWN);
    assert_eq!(machine.run(settings), connected);
}

/// The jail of procd has the name of its service, and a dnsmasq has no handler in its first moments.
#[test]
fn the_hook_of_openwrt_signals_only_a_dnsmasq_that_handles_the_signal() {
    let machine = Machine::boot();
    let example = include_str!("../../../deploy/openwrt/node.toml");
    let hook = example.split("'''").nth(1).unwrap();
    machine.fails(&format!("exec >&2{hook}"), &["dnsmasq is stopped"]);
    machine.run(
        r#"mkdir /run/jail /run/early; cp /bin/sleep /run/early/dnsmasq; ln -s /bin/sh /run/jail/dnsmasq
        /run/early/dnsmasq 1000 >/dev/null 2>&1 & echo $! >/run/starting
        /run/jail/dnsmasq -c 'trap exit HUP; touch /run/trapped; sleep 1000 & wait' >/dev/null 2>&1 & echo $! >>/run/starting
        systemctl restart dnsmasq"#,
    );
    machine.until("test -e /run/trapped; dig @127.0.0.1 +short localhost | grep 127");
    machine.run(&format!("echo 192.168.1.7 tv.lan >>/etc/hosts{hook}"));
    machine.until("dig @127.0.0.1 +short tv.lan | grep -x 192.168.1.7");
    machine.run("for pid in $(cat /run/starting); do readlink /proc/$pid/exe; done");
}

#[test]
fn data_on_another_disk_stay_there_after_a_new_setup_and_end_with_a_purge() {
    let machine = Machine::boot();
    machine.run("cd /etc/systemd/system; mkdir router-hosts.service.d; echo ReadWritePaths=/var/lib/usb >router-hosts.service.d/data.conf");
    machine.fails(INIT, &["data.conf names the data directory /var/lib/usb"]);
    machine.run(&format!(
        "mkdir /var/lib/usb; {INIT}; router-hosts cluster leave --yes; {INIT}"
    ));
    machine.run("systemctl stop router-hosts; ls /var/lib/usb/pki; touch /var/lib/usb/photo");
    let purged = machine.run(PURGE);
    assert!(
        purged.contains("/var/lib/usb stays") && !purged.contains("NAME"),
        "{purged}"
    );
    assert_eq!(machine.run("ls /var/lib/usb"), "photo\n");
}

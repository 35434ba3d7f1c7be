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
const PUBLIC: &str = "8.0.0.1 8.0.0.1 8.0.0.1";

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
fn a_removed_deb_changes_no_answer_until_it_is_installed_again() {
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
        assert_eq!(machine.run(ASK).trim(), PUBLIC);
    }
    assert_eq!(
        machine.run("dig @127.0.0.1 +short laptop.lan; cat /etc/hosts"),
        "8.0.0.1\n127.0.0.1 localhost\n"
    );
    debian(&machine, "configure");
    answers(&machine, OWN);
    serves_leases(&machine, "lan");
    assert_eq!(machine.run(FILES), connected);
}

const PURGE: &str = include_str!("../../../dist/purge.sh");

/// A machine that has migrated one host from each of two files.
fn migrated() -> Machine {
    let machine = moving_in::with_dnsmasq("host-record=nas.lan,10.0.0.7");
    machine.run(&format!(
        "echo 10.0.0.6 tv.lan >>/etc/hosts; systemctl restart dnsmasq; {INIT} --connect --entries leave; router-hosts migrate --yes"
    ));
    machine
}

#[test]
fn migrated_entries_are_back_while_the_package_is_removed_and_after_a_purge() {
    let machine = migrated();
    machine.run("router-hosts host update nas.lan --ip 10.0.0.8 --wait");
    debian(&machine, "remove");
    moving_in::answers(&machine, "nas.lan", "10.0.0.7");
    debian(&machine, "configure");
    moving_in::answers(&machine, "nas.lan", "10.0.0.8");

    debian(&machine, "remove");
    assert!(!machine.run(PURGE).contains("are saved in"));
    machine.run("systemctl restart dnsmasq");
    moving_in::answers(&machine, "nas.lan", "10.0.0.7");
    moving_in::answers(&machine, "tv.lan", "10.0.0.6");
}

#[test]
fn no_old_address_returns_beside_an_installed_export() {
    let machine = migrated();
    machine.run(
        "router-hosts host update tv.lan --ip 10.0.0.66; router-hosts host delete nas.lan --wait
        router-hosts export --to dnsmasq >/etc/dnsmasq.d/names.conf",
    );
    has(
        &machine.run("router-hosts cluster leave --yes -f table"),
        &["/etc/hosts: `10.0.0.6 tv.lan` does not return"],
    );
    machine.run("grep -x '10.0.0.6 tv.lan' /etc/entries-before-router-hosts.txt");
    assert_eq!(
        machine.run("dig @127.0.0.1 +short tv.lan nas.lan"),
        "10.0.0.66\n10.0.0.7\n"
    );
}

#[test]
fn the_last_node_saves_the_migrated_entries_of_a_router_when_it_leaves() {
    let machine = migrated();
    machine.run("cd /etc/router-hosts/migration; mv resolver.json router-gate.json");
    let saved = "/etc/entries-before-router-hosts.txt";
    has(
        &machine.run("router-hosts cluster leave --yes -f table"),
        &["from the router gate", saved],
    );
    machine.run(&format!("grep -x host-record=nas.lan,10.0.0.7 {saved}"));
}

#[test]
fn migrated_entries_that_cannot_return_are_saved() {
    let machine = migrated();
    machine.run("sed -i /nas.lan/d /etc/dnsmasq.conf; cp -a /etc/router-hosts/migration /run");
    let saved = "/etc/entries-before-router-hosts";
    has(
        &machine.run("router-hosts cluster leave --yes -f table"),
        &["are back in /etc/hosts", saved],
    );
    moving_in::answers(&machine, "tv.lan", "10.0.0.6");
    machine.run(&format!("grep -x host-record=nas.lan,10.0.0.7 {saved}.txt"));

    // A purge finds such a journal after `dns withdraw` has failed.
    machine.run(
        "cp -a /run/migration /etc/router-hosts; cd /etc/router-hosts/migration
        mkdir adguard-1; echo rewrite.lan >adguard-1/resolver.json",
    );
    has(&machine.run(PURGE), &[saved]);
    machine.run(&format!("grep -q host-record=nas.lan {saved}.resolver.*"));
    machine.run(&format!("grep -q rewrite.lan {saved}.resolver.*"));
}

/// The functions of OpenWrt for packages, on a further overlay.
const FUNCTIONS: &str = r#"mkdir /run/functions
echo 'default_prerm() { /etc/init.d/router-hosts stop; }; default_postinst() { /etc/init.d/router-hosts restart; }' >/run/functions/functions.sh
mount -t overlay overlay -o "lowerdir=/run/functions:$(readlink -f /lib)" "$(readlink -f /lib)""#;

#[test]
fn a_removed_ipk_changes_no_answer_and_an_upgrade_keeps_all() {
    let machine = Machine::boot();
    machine.run(&format!("{UPSTREAM}\n{OPENWRT}\n{FUNCTIONS}"));
    connect(&machine, "");
    let settings = "cat /run/committed /etc/router-hosts/node.toml";
    let connected = machine.run(settings);
    let prerm = [include_str!("../../../dist/openwrt/prerm")];
    let postinst = [
        include_str!("../../../dist/openwrt/old-hook.sh"),
        include_str!("../../../dist/openwrt/postinst"),
    ];

    run_script(&machine, &prerm, "PKG_UPGRADE=1 sh $script upgrade 9.0");
    assert_eq!(machine.run(settings), connected);
    machine.run("dig @127.0.0.1 +short cloud.example.com | grep -x 192.168.1.8");

    let printed = run_script(&machine, &prerm, "PKG_UPGRADE=0 sh $script remove");
    has(&printed, &["Restarted dnsmasq."]);
    assert_eq!(machine.run(ASK).trim(), PUBLIC);
    assert_eq!(
        machine.run("cat /run/committed; ls /tmp/hosts"),
        "/corp/127.0.0.9\ndhcp.cfg01411c\n"
    );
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

//! The steps that `init` and `join` offer in a terminal. The gateway is a machine of the test's own LAN.

use super::{lan, machine};
use crate::support::Switch;
use crate::support::namespaces::Machine;
use crate::support::small_router::{SmallRouter, TYPING};

const FOLLOWING: &str = "Follow its entries?";
const GATEWAY: &str = "If the router 192.168.1.1 runs openwrt";
const VIP: &str = "Virtual IP for failover";
const INIT: &str = "router-hosts cluster init";

const UNBOUND: &str = r#"rm -rf /etc/unbound; mkdir -p /etc/unbound/unbound.conf.d /var/lib/unbound; chown unbound /var/lib/unbound
printf '%s\n' 'include-toplevel: "/etc/unbound/unbound.conf.d/*.conf"' server: 'interface: 0.0.0.0' 'module-config: iterator' \
    'access-control: 192.168.1.0/24 allow' forward-zone: 'name: .' 'forward-addr: 192.168.1.254' >/etc/unbound/unbound.conf
systemctl restart unbound"#;

/// A machine whose dnsmasq has an entry for `NAME-tv.lan`.
fn with_entry(switch: &Switch, name: &str, number: u8) -> Machine {
    let machine = machine(switch, name, number);
    machine.run(&format!(
        "echo host-record={name}-tv.lan,192.168.1.1{number} >/etc/dnsmasq.d/home.conf; systemctl restart dnsmasq"
    ));
    machine
}

fn has_entry(machine: &Machine) -> bool {
    machine
        .run("cat /etc/dnsmasq.d/home.conf")
        .starts_with("host-record")
}

#[track_caller]
fn typed(machine: &Machine, script: &str, keys: &str) -> String {
    let (shown, succeeded) = machine.type_keys(script, keys);
    assert!(succeeded, "{shown}");
    shown
}

#[test]
fn enter_follows_the_entries_and_a_second_run_finishes_the_setup() {
    let switch = lan();
    let attic = with_entry(&switch, "attic", 11);
    let shown = typed(&attic, INIT, "\n\n\n\n");
    assert!(
        shown.contains("and follow its entries?")
            && !shown.contains(FOLLOWING)
            && !shown.contains(GATEWAY),
        "{shown}"
    );
    assert!(has_entry(&attic), "{shown}");

    let cellar = with_entry(&switch, "cellar", 12);
    let invitation = shown
        .split_whitespace()
        .find(|word| word.starts_with("rh1-"))
        .unwrap();
    let shown = typed(
        &cellar,
        &format!("router-hosts cluster join {invitation} -v"),
        "\n\n\n\n",
    );
    assert!(has_entry(&cellar) && !shown.contains(GATEWAY), "{shown}");
    assert!(!shown.contains("has changed an answer"), "{shown}");
    attic.until("dig @127.0.0.1 +short cellar-tv.lan | grep -x 192.168.1.112");

    // The first answer is no address, and the second one is in another network.
    let shown = typed(&attic, INIT, "yes\n10.9.9.9\n192.168.1.53\n");
    assert!(
        shown.contains("is a node already") && shown.contains("vip add 192.168.1.53"),
        "{shown}"
    );
    cellar.run("echo host-record=radio.lan,192.168.1.9 >>/etc/dnsmasq.d/home.conf; systemctl restart dnsmasq");
    let script = format!("router-hosts join {invitation} --if-not-exists --vip 192.168.1.53");
    assert_eq!(cellar.json(&script)["virtual_ips"][0], "192.168.1.53");
    assert_eq!(cellar.json(&script)["changed"], false);
    attic.run("router-hosts host get radio.lan");
}

#[test]
fn without_a_virtual_ip_a_setup_adds_the_names_of_the_machines() {
    let switch = lan();
    let [attic, cellar] = [("attic", 11), ("cellar", 12)].map(|(name, number)| {
        let machine = machine(&switch, name, number);
        machine.run(&format!(
            "echo 127.0.1.1 {name} >>/etc/hosts; printf 'domain=lan\\nexpand-hosts\\n' >>/etc/dnsmasq.conf
            systemctl restart dnsmasq"
        ));
        machine
    });
    let token = attic.json(&format!("{INIT} --connect"))["next"]["token"].take();
    let shown = cellar.run(&format!(
        "router-hosts join {token} --connect -f table 2>&1"
    ));
    assert!(!shown.contains("192.168.1.11 at attic"), "{shown}");
    attic.until("dig @127.0.0.1 +short cellar.lan | grep -x 192.168.1.12");
    cellar.until("dig @127.0.0.1 +short attic.lan | grep -x 192.168.1.11");
}

#[test]
fn the_entries_stay_unless_the_user_agrees() {
    let switch = lan();
    for (number, flags, keys, questions) in [
        (11, "--connect", "n\n\n", [true, true]),
        (12, "", "n\n\n\n", [false, false]),
        (13, "--no-connect", "\n\n", [false, false]),
        (
            14,
            "--connect --entries leave -f json",
            "\n\n",
            [false, false],
        ),
        (15, "</dev/null", "\n\n", [false, false]),
        (16, "--dir /tmp/node --no-service", "\n\n", [false, false]),
    ] {
        let attic = with_entry(&switch, "attic", number);
        let shown = typed(&attic, &format!("{INIT} {flags}"), keys);
        let asked = [FOLLOWING, VIP].map(|question| shown.contains(question));
        assert_eq!(asked, questions, "{flags}: {shown}");
        assert!(has_entry(&attic), "{flags}: {shown}");
        attic.run("! grep -s '^.follow' /etc/router-hosts/node.toml || exit 1");
    }
}

#[test]
fn only_a_gateway_with_ssh_is_offered_a_copy() {
    let switch = lan();
    let network = switch.add_machine(1);
    let init = format!("export {TYPING} ROUTER_HOSTS_NO_LAN_PROBE=; {INIT}");

    // The gateway has no SSH server yet.
    let cellar = machine(&switch, "cellar", 12);
    let shown = typed(&cellar, &init, "y\n");
    assert!(!shown.contains(GATEWAY), "{shown}");

    let router = SmallRouter::boot(format!("/proc/{}/ns/net", network.process()));
    router.run("echo 192.168.1.5 proxmox.lan >>/etc/hosts; /etc/init.d/dnsmasq restart");

    // The machines of the tests have the probes switched off.
    let shown = typed(&machine(&switch, "porch", 19), INIT, "\n");
    assert!(!shown.contains(GATEWAY), "{shown}");

    // A failed login leaves the node set up.
    let shed = machine(&switch, "shed", 13);
    shed.run("mount --bind /bin/false /usr/bin/ssh");
    let shown = typed(&shed, &init, "y\n");
    assert!(
        shown.contains("run `router-hosts router add 192.168.1.1 --kind openwrt`"),
        "{shown}"
    );
    shed.run("router-hosts host add nas.lan 192.168.1.8");

    let attic = machine(&switch, "attic", 11);
    let shown = typed(&attic, &init, "y\n\n");
    assert!(
        shown.contains(GATEWAY) && shown.contains("Added 192.168.1.1"),
        "{shown}"
    );
    assert!(
        shown.contains("The cluster follows the router 192.168.1.1"),
        "{shown}"
    );
    assert_eq!(
        router.run("grep -c 'Password auth succeeded' /tmp/log"),
        "1\n"
    );
    attic.run("router-hosts host get proxmox.lan; router-hosts host add nas.lan 192.168.1.8");
    attic.until("dig @192.168.1.1 +short nas.lan | grep -x 192.168.1.8");
}

#[test]
fn an_unusable_virtual_ip_is_refused_before_the_first_change() {
    let switch = lan();
    let attic = with_entry(&switch, "attic", 11);
    let cellar = with_entry(&switch, "cellar", 12);
    let refuses = |machine: &Machine, command: &str, address: &str, cause: &str| {
        machine.fails(&format!("{command} --vip {address}"), &[cause]);
        machine.run("test ! -e /etc/router-hosts/node.toml");
    };
    let set = |lines: &str| {
        attic.run(&format!(
            "printf '%s\\n' {lines} >/etc/dnsmasq.d/home.conf; systemctl restart dnsmasq"
        ));
    };

    refuses(&attic, INIT, "10.9.9.9", "no address of a device");
    refuses(&attic, INIT, "192.168.1.11", "which has 192.168.1.11 ");
    refuses(&attic, INIT, "192.168.1.254", "a device answers for it");
    set("bind-interfaces dhcp-range=192.168.1.100,192.168.1.150 dhcp-leasefile=/run/leases");
    refuses(&attic, INIT, "192.168.1.120", "DHCP server of this machine");
    refuses(&attic, INIT, "192.168.1.53", "by `bind-dynamic`");

    set("bind-dynamic");
    let token = attic.json(&format!("{INIT} --vip 192.168.1.53"))["next"]["token"].take();
    let join = format!("router-hosts join {token}");
    refuses(&cellar, INIT, "192.168.1.53", "192.168.1.11 holds it");
    refuses(&cellar, &join, "192.168.1.254", "a device answers for it");

    // The Unbound of many guides would reply from the main address of its machine.
    cellar.needs(&["unbound"]);
    cellar.run(&format!("systemctl stop dnsmasq; {UNBOUND}"));
    cellar.run(&format!("{join} --vip 192.168.1.53"));
}

#[test]
fn the_offer_of_a_virtual_ip_names_a_setting_that_prevents_it() {
    let switch = lan();
    let attic = with_entry(&switch, "attic", 11);
    let token = attic.json(&format!("{INIT} --vip 192.168.1.53"))["next"]["token"].take();
    let cellar = machine(&switch, "cellar", 12);
    cellar.run("echo bind-interfaces >/etc/dnsmasq.d/home.conf; systemctl restart dnsmasq");
    let shown = typed(&cellar, &format!("router-hosts join {token}"), "n\nn\n");
    let (before_question, _) = shown.split_once("[Y/n]").unwrap();
    assert!(before_question.contains("by `bind-dynamic`"), "{shown}");
}

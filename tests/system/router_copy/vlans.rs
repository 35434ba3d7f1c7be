//! A VLAN has a domain of its own, and a short name gets the domain of its network.

use test_support::script::lacks;

use super::{Router, first_node, machine, until_answers, until_no_problem};
use crate::support::Switch;

const VLAN: &str = "domain=iot.home,192.168.20.0/24";

#[test]
fn a_router_with_a_vlan_and_hostsdir_shares_each_name_in_the_domain_of_its_network() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    // OpenWrt's main branch writes `hostsdir`.
    router.run(&format!(
        "sed -i 's/addn-hosts=/hostsdir=/; s/domain=lan/domain=home/' /etc/init.d/dnsmasq
        printf '%s\n' {VLAN} dhcp-range=192.168.1.100,192.168.1.199 >/etc/dnsmasq.conf
        printf '%s\n' '192.168.1.30 radio' '192.168.20.7 cam' >/etc/hosts
        echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/tmp/dhcp.leases
        /etc/init.d/dnsmasq restart"
    ));
    router.add(&node);
    until_answers(&node, 2, "nas.lan", "192.168.1.8");
    until_answers(&node, 11, "phone.home", "192.168.1.120");
    node.until("router-hosts status -f json | grep '(cam, cam.iot.home, radio and radio.home)'");

    node.run(
        "router-hosts host add radio.home 192.168.1.30 --alias radio
        router-hosts host add cam.iot.home 192.168.20.7 --alias cam",
    );
    node.until(&lacks("router-hosts status -f json", "NAMES_UNSHARED"));
    router.run("rm /etc/hosts; /etc/init.d/dnsmasq restart");
    node.run("router-hosts host delete nas.lan");
    until_answers(&node, 2, "nas.lan cam.iot.home", "192.168.20.7");
    until_no_problem(&node);
}

#[test]
fn the_machines_get_the_domain_of_their_own_network() {
    let switch = Switch::boot();
    let [attic, cellar] = [("attic", 11), ("cellar", 12)].map(|(name, number)| {
        let machine = machine(&switch, number);
        machine.run(&format!(
            "hostname {name}; printf '%s\n' '127.0.0.1 localhost' '192.168.1.{number} {name}' >/etc/hosts
            printf '%s\n' no-resolv expand-hosts domain=home local=/home/ {VLAN} >/etc/dnsmasq.conf
            systemctl restart dnsmasq"
        ));
        machine
    });
    attic.run("router-hosts init --name attic --address 192.168.1.11 --connect");
    let invited = attic.json("router-hosts cluster invite -f json");
    let token = invited["token"].as_str().unwrap();
    cellar.run(&format!(
        "router-hosts join {token} --name cellar --address 192.168.1.12 --connect"
    ));

    let hosts = attic.run("router-hosts host list -f csv");
    assert!(
        hosts.contains("cellar.home") && !hosts.contains("iot"),
        "{hosts}"
    );
    until_answers(&attic, 11, "-x 192.168.1.12", "cellar.home.");
}

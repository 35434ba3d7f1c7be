//! Follows the guides, each step in a terminal of its machine. `failover/two_sites.rs` and `containers.rs` follow the others.

mod offers;

use crate::dns_connect::{OPENWRT, pihole};
use crate::support::namespaces::Machine;
use crate::support::small_router::{SSH_SETTINGS, SmallRouter};
use crate::support::{Guide, Switch};

/// A LAN whose switch is also the laptop, and the gateway 192.168.1.254 with a DNS server for public names.
fn lan() -> Switch {
    let switch = Switch::boot();
    switch.machine.run(
        "ip address add 192.168.1.254/24 dev eth0
        dnsmasq -C /dev/null -x /run/upstream.pid -u nobody -Rh '--local=/#/' --address=/example.com/198.18.0.1",
    );
    switch
}

/// A machine without a resolver, behind the router 192.168.1.1.
fn machine(switch: &Switch, name: &str, number: u8) -> Machine {
    let machine = switch.add_machine(number);
    machine.run(&format!(
        "hostname {name}; ip route add default via 192.168.1.1; echo nameserver 192.168.1.254 >/etc/resolv.conf
        {SSH_SETTINGS}"
    ));
    machine
}

fn with_dnsmasq(switch: &Switch, name: &str, number: u8) -> Machine {
    let machine = machine(switch, name, number);
    machine.run("systemctl restart dnsmasq");
    machine
}

#[test]
fn one_machine_gives_a_router_its_names() {
    let switch = lan();
    let network = switch.add_machine(1);
    let _router = SmallRouter::boot(format!("/proc/{}/ns/net", network.process()));
    let attic = machine(&switch, "attic", 11);
    let machines = [("attic", &attic), ("laptop", &switch.machine)];
    let mut guide = Guide::open("guides/router.md");
    for heading in [
        "## 2. Create the cluster",
        "## 3. Connect the router",
        "## 4. Add a name",
    ] {
        guide.follow(heading, &machines);
    }
    attic.until("router-hosts status");
    guide.follow("## Remove it", &machines);
    guide.end();
}

#[test]
fn the_entries_of_a_dnsmasq_are_followed() {
    let switch = lan();
    let attic = machine(&switch, "attic", 11);
    let mut guide = Guide::open("start/follow.md");
    let settings = guide.block("## Turn it on");
    attic.run(&format!(
        "cat >/etc/dnsmasq.d/home.conf <<'END'\n{settings}END
        systemctl restart dnsmasq; router-hosts cluster init --connect --entries leave"
    ));
    for heading in ["## Turn it on", "## Edit a name", "## Edit it elsewhere"] {
        guide.follow(heading, &[("attic", &attic)]);
    }
    guide.end();
}

#[test]
fn two_machines_share_an_address_and_one_is_replaced() {
    let switch = lan();
    let [attic, cellar, shed] = [("attic", 11), ("cellar", 12), ("shed", 14)]
        .map(|(name, number)| with_dnsmasq(&switch, name, number));
    attic.needs(&["keepalived"]);
    let machines = [
        ("attic", &attic),
        ("cellar", &cellar),
        ("shed", &shed),
        ("laptop", &switch.machine),
    ];
    let mut guide = Guide::open("start/quick-start.md");
    guide.follow("## Create the cluster", &machines);
    switch.machine.run(
        "dnsmasq -C /dev/null -x /run/dhcp.pid -l /run/leases -u nobody -p 0 --no-ping \
        --dhcp-range=192.168.1.100,192.168.1.150 --dhcp-option=6,192.168.1.53",
    );
    attic.run("ROUTER_HOSTS_NO_LAN_PROBE= router-hosts doctor || true");
    for heading in [
        "## Add a name",
        "## Let devices use the machines",
        "## Use it from your own machine",
    ] {
        guide.follow(heading, &machines);
    }
    switch.machine.run("ip link set port12 down");
    guide.follow("## While a machine is down", &machines);
    guide.follow("## Replace a machine", &machines);
    guide.end();
}

#[test]
fn two_pi_holes_share_names_and_an_address() {
    let switch = lan();
    let [attic, cellar] = [("attic", 11), ("cellar", 12)].map(|(name, number)| {
        let machine = machine(&switch, name, number);
        pihole::install(
            &machine,
            r#"pihole-FTL --config misc.dnsmasq_lines '["server=192.168.1.254"]'"#,
        );
        machine
    });
    attic.needs(&["keepalived"]);
    attic.run(r#"pihole-FTL --config dns.hosts '["192.168.1.8 nas.lan"]'"#);
    attic.until("dig @127.0.0.1 +short nas.lan | grep -x 192.168.1.8");
    let machines = [("attic", &attic), ("cellar", &cellar)];
    let mut guide = Guide::open("guides/pi-hole.md");
    guide.follow("## Set it up", &machines);
    guide.end();
    let mut guide = Guide::open("high-availability/virtual-ip.md");
    guide.follow("## Try a failure", &machines);
    guide.end();
}

#[test]
fn two_routers_with_openwrt_share_names() {
    let switch = lan();
    // As by default, dnsmasq has the domain `lan`, and one instance.
    let openwrt = OPENWRT
        .replace("domain=home", "domain=lan")
        .replace(" dhcp.a=dnsmasq", "");
    let [hall, attic] = [("hall", 1), ("attic", 2)].map(|(name, number)| {
        let machine = switch.add_machine(number);
        machine.run(&format!(
            "hostname {name}; ip route add default via 192.168.1.254; echo nameserver 192.168.1.254 >/etc/resolv.conf
            {openwrt}
            rm /var/etc/dnsmasq.conf.a"
        ));
        machine
    });
    hall.run(
        "mkdir -p /etc/config
        printf '%s\\n' 'config domain' \"option name 'nas.lan'\" \"option ip '192.168.1.8'\" >/etc/config/dhcp
        echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/tmp/dhcp.leases",
    );
    hall.run("/etc/init.d/dnsmasq restart");
    let mut guide = Guide::open("guides/openwrt.md");
    guide.follow("## Set it up", &[("hall", &hall), ("attic", &attic)]);
    guide.end();
}

#[test]
fn a_job_in_ci_meets_its_fault() {
    let runner = Machine::boot();
    let mut guide = Guide::open("guides/ci.md");
    guide.follow("## Try it", &[("runner", &runner)]);
    guide.end();
}

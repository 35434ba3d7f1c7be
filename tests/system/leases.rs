//! Names of devices with real DHCP servers and clients, as root, each machine in its own namespaces.
//!
//! The nodes get no settings except for the answer to the question of `cluster init` and `cluster join`.

mod dnsmasq;
mod house;
mod servers;

use crate::support::ClusterPermit;
use house::{House, LEASE_FILE, Router, SECOND_FILE, mac};

// The last bytes of the MACs.
const PHONE: u8 = 1;
const TV: u8 = 2;
const PRINTER: u8 = 3;
const LAPTOP: u8 = 4;
const RESERVED: u8 = 5;

/// The address of `*.lan`, which a name without a lease gets.
const WILDCARD: u8 = 9;

#[test]
fn two_dnsmasq_know_all_devices_through_moves_deaths_and_a_reboot() {
    let house = House::with(&[]);
    let _permit = ClusterPermit::take();
    let attic = house.dhcp_router("attic", 1, "");
    let cellar = house.dhcp_router("cellar", 2, &format!("dhcp-host={},radio", mac(RESERVED)));
    attic.init();
    attic.machine.run(&format!(
        "router-hosts record add '*.lan' A 192.168.1.{WILDCARD}
        router-hosts record add '*.lan' AAAA fd00::9"
    ));
    cellar.join(&attic);
    let routers = [&attic, &cellar];

    attic.leases(PHONE, "phone", 101);
    attic.leases(TV, "tv", 102);
    attic.leases(PRINTER, "printer", 103);
    cellar.leases(LAPTOP, "laptop", 154);
    let all = [
        ("phone", 101),
        ("tv", 102),
        ("printer", 103),
        ("laptop", 154),
    ];
    resolve(routers, &all);
    a_lease_hides_the_wildcards(routers);

    cellar.leases(PHONE, "phone", 151);
    resolve(routers, &[("phone", 151), ("phone.attic", 101)]);
    // The hooks have now run for a first change and for a later one.
    for router in routers {
        router.reloads_early.set(true);
    }
    attic.leases(PHONE, "phone", 101);
    resolve(routers, &[("phone", 101), ("phone.cellar", 151)]);

    // A host wins over a lease, also at the server of the lease.
    attic
        .machine
        .run("router-hosts host add tv.lan 192.168.1.20");
    resolve(routers, &[("tv", 20)]);
    attic
        .machine
        .run("router-hosts host update tv.lan --disable");
    resolve(routers, &[("tv", 102)]);

    one_range_gives_no_device_the_name_or_address_of_another(routers);
    names_survive_a_reboot_and_the_death_of_either_node(routers);
}

#[test]
fn a_standby_answers_a_device_as_its_dhcp_server_did() {
    let house = House::with(&[]);
    let _permit = ClusterPermit::take();
    let entries = format!(
        "dhcp-host={},tv,192.168.1.102 cname=telly.lan,tv.lan",
        mac(TV)
    );
    let attic = house.dhcp_router(
        "attic",
        1,
        &format!("dhcp-range=fd00::100,fd00::199 {entries}"),
    );
    let cellar = house.router("cellar", 2, "expand-hosts addn-hosts=/run/own");
    cellar.machine.run("echo 192.168.1.30 printer >/run/own");
    attic.machine.run(&format!(
        "systemctl stop dnsmasq
        echo '0 02:00:00:00:00:01 192.168.1.101 phone *
0 02:00:00:00:00:02 192.168.1.102 tv *
0 02:00:00:00:00:03 192.168.1.103 printer *
duid 00:03:00:01:02:00:00:00:00:09
0 1 fd00::101 phone 00:03:00:01:02:00:00:00:00:01
0 1 fd00::102 tv 00:03:00:01:02:00:00:00:00:02' >{LEASE_FILE}
        systemctl restart dnsmasq"
    ));
    attic.init();
    assert_eq!(attic.dig("telly.lan AAAA"), "tv.lan. fd00::102");
    attic.machine.until("router-hosts lease keep tv");
    attic
        .machine
        .run("router-hosts record add films.lan CNAME tv.lan");
    cellar.join(&attic);
    cellar.reloads_early.set(true);
    let has_devices = |router: &Router<'_>| {
        for (name, number) in [("phone", 101), ("tv", 102)] {
            for (kind, network) in [("A", "192.168.1."), ("AAAA", "fd00::")] {
                let address = format!("{network}{number}");
                router.until_dig(
                    &format!("{name} {kind} {name}.lan {kind} -x {address}"),
                    &format!("{address} {address} {name}.lan."),
                );
            }
        }
    };
    has_devices(&attic);
    has_devices(&cellar);
    assert_eq!(cellar.dig("printer"), "192.168.1.30");
    cellar.until_dig("films.lan AAAA", "tv.lan. fd00::102");
    cellar.machine.until("router-hosts explain tv.lan");

    // The lease takes over the short name of a deleted host.
    cellar
        .machine
        .run("router-hosts host add phone 192.168.1.101");
    let deleted = cellar
        .machine
        .run("router-hosts host delete phone -f table 2>&1");
    assert!(!deleted.contains("still"), "{deleted}");

    // The changed file of the user makes cellar write its second file again.
    attic.kill_node();
    attic.kill("/run/dnsmasq/dnsmasq.pid");
    cellar.machine.run(": >/run/own");
    cellar.until_dig("printer", "192.168.1.103");
    has_devices(&cellar);
}

#[track_caller]
fn resolve(routers: [&Router<'_>; 2], names: &[(&str, u8)]) {
    for router in routers {
        router.until_resolves(names);
    }
}

fn a_lease_hides_the_wildcards(routers: [&Router<'_>; 2]) {
    for router in routers {
        for port in ["-p 5300", "-p 53"] {
            let both = |name| format!("{port} {name} A {name} AAAA");
            router.until_dig(&both("other.lan"), "192.168.1.9 fd00::9");
            router.until_dig(&both("phone.lan"), "192.168.1.101");
            router.until_dig(&both("laptop.lan"), "192.168.1.154");
        }
    }
}

fn one_range_gives_no_device_the_name_or_address_of_another(routers: [&Router<'_>; 2]) {
    let [attic, cellar] = routers;
    attic.leases(10, "tablet", 110);
    attic.leases(11, "radio", 111);
    cellar.until_resolves(&[("tablet", 110), ("radio", 111)]);
    cellar.leases(12, "camera", 110);
    cellar.leases(RESERVED, "", 161);
    resolve(routers, &[("tablet", 110), ("camera", 110), ("radio", 161)]);
    attic.leases(10, "tablet", 110);
    let names = routers.map(|router| router.name_of_lease(110));
    assert_eq!(names, ["tablet", "camera"]);
    let status = "router-hosts cluster status -f table";
    attic
        .machine
        .until(&format!("{status} 2>&1 | grep -F 'overlap: 192.168.1.110'"));
}

fn names_survive_a_reboot_and_the_death_of_either_node(routers: [&Router<'_>; 2]) {
    let [attic, cellar] = routers;
    // cellar has no quorum from here until the reboot.
    attic.kill_node();
    let mut all = vec![
        ("phone", 101),
        ("tv", 102),
        ("printer", 103),
        ("laptop", 154),
    ];
    resolve(routers, &all);
    attic.kill("/run/dnsmasq/dnsmasq.pid");
    cellar.leases(TV, "tv", 152);
    all[1].1 = 152;
    cellar.until_resolves(&all);

    // As on OpenWrt, which has both files in memory.
    attic.machine.run(&format!(
        "rm {LEASE_FILE} {SECOND_FILE} /tmp/seen; systemctl restart dnsmasq; systemctl restart router-hosts"
    ));
    resolve(routers, &all);
    attic.leases(13, "scanner", 103);
    all[2].1 = WILDCARD;
    all.push(("scanner", 103));
    resolve(routers, &all);
    assert_eq!(attic.name_of_lease(103), "scanner");

    // Only the node answers the wildcard. dnsmasq has that answer in its cache unless a late reload has emptied it.
    all.retain(|&(_, address)| address != WILDCARD);
    cellar.kill_node();
    resolve(routers, &all);
    cellar.kill("/run/dnsmasq/dnsmasq.pid");
    attic.leases(LAPTOP, "laptop", 104);
    all[2].1 = 104;
    attic.until_resolves(&all);
}

//! Kea and ISC dhcpd. No resolver knows their leases, so their own node writes them, too.

use super::house::{House, Router};
use crate::support::ClusterPermit;

const KEA: &str = r#"mkdir -p /var/lib/kea /run/kea /run/lock/kea
echo '{"Dhcp4": {
  "interfaces-config": {"interfaces": ["eth0"]},
  "lease-database": {"type": "memfile", "lfc-interval": 3},
  "subnet4": [{"id": 1, "subnet": "192.168.1.0/24", "pools": [{"pool": "192.168.1.100-192.168.1.199"}]}]
}}' >/etc/kea.conf
setsid kea-dhcp4 -c /etc/kea.conf >>/var/lib/log 2>&1 </dev/null &"#;

/// Succeeds if the leases are no longer in the file that Kea appends to.
const IS_ROTATED: &str = "test $(wc -l </var/lib/kea/kea-leases4.csv) = 1";

const ISC: &str = "mkdir /var/lib/dhcp
touch /var/lib/dhcp/dhcpd.leases
echo 'authoritative; ping-check false;
  subnet 192.168.1.0 netmask 255.255.255.0 { range 192.168.1.100 192.168.1.199; }' >/etc/dhcpd.conf";

const START_ISC: &str = "dhcpd -q -cf /etc/dhcpd.conf -pf /run/dhcpd.pid eth0";

#[test]
fn the_leases_of_kea_resolve_on_both_nodes_across_rotations() {
    let house = House::with(&["kea-dhcp4", "kea-lfc"]);
    let _permit = ClusterPermit::take();
    let (attic, cellar) = (house.router("attic", 1, ""), house.router("cellar", 2, ""));
    attic.machine.run(KEA);
    // The node never sees this lease in the first file, so it cannot remember it.
    attic.leases(1, "phone", 101);
    attic.machine.until(IS_ROTATED);
    attic.init();
    cellar.join(&attic);
    are_current([&attic, &cellar], "kea", &[("phone", 101)]);

    attic.leases(2, "laptop", 102);
    attic.leases(1, "tablet", 101);
    attic.machine.until(IS_ROTATED);
    attic.leases(3, "tv", 103);
    let names = [("laptop", 102), ("tablet", 101), ("tv", 103)];
    are_current([&attic, &cellar], "kea", &names);
}

#[test]
fn the_leases_of_isc_dhcpd_resolve_on_both_nodes_across_a_restart() {
    let house = House::with(&["dhcpd"]);
    let _permit = ClusterPermit::take();
    let (attic, cellar) = (house.router("attic", 1, ""), house.router("cellar", 2, ""));
    attic.machine.run(&format!("{ISC}\n{START_ISC}"));
    attic.init();
    cellar.join(&attic);
    attic.leases(1, "phone", 101);
    attic.leases(2, "laptop", 102);
    are_current([&attic, &cellar], "isc", &[("laptop", 102), ("phone", 101)]);

    // At its start, the server replaces its file. Then the later entry of an address counts.
    attic.kill("/run/dhcpd.pid");
    attic.machine.run(START_ISC);
    attic.leases(1, "tablet", 101);
    are_current(
        [&attic, &cellar],
        "isc",
        &[("laptop", 102), ("tablet", 101)],
    );
}

/// Waits until the names resolve. They are all leases, in the order of the list, and none is only remembered.
#[track_caller]
fn are_current(routers: [&Router<'_>; 2], source: &str, names: &[(&str, u8)]) {
    for router in routers {
        router.until_resolves(names);
        let listed = router.listed();
        assert_eq!(listed.len(), names.len(), "{listed:?}");
        for (row, (name, _)) in listed.iter().zip(names) {
            let text = |key: &str| row[key].as_str().unwrap_or_default();
            let found = ["name", "node", "source", "note"].map(text);
            let name = format!("{name}.lan");
            assert_eq!(found, [name.as_str(), "attic", source, ""]);
        }
    }
}

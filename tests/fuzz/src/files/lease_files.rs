//! Lease files of dnsmasq, Kea, ISC dhcpd and AdGuard Home: whatever they contain, the second file of another node has
//! only addresses and valid names in the domain, and warnings are plain text.

use std::net::Ipv4Addr;
use std::time::Duration;

use hosts::{Hostname, Projection, Timestamp};
use leases::{LEASES_MAX, Now, Settings, Table, parse, parse_kea};

/// Reads the input as one file, and as the two parts of a journal of Kea.
pub fn run(bytes: &[u8]) {
    let (older, newer) = bytes.split_at(bytes.len() / 2);
    for file in [parse(bytes), parse_kea(&[older, newer])]
        .into_iter()
        .flatten()
    {
        assert!(file.leases.is_sorted_by(|a, b| a.address < b.address));
        let mut own = table("attic");
        own.set_file(0, file, NOW);
        check_on_another_node(own);
    }
}

/// A node of a cluster of `attic` and `cellar`, which uses leases of all networks.
pub(crate) fn table(node: &str) -> Table {
    let mut table = Table::new(Settings {
        node: node.into(),
        site: None,
        domain: "lan".parse().unwrap(),
        networks: vec!["0.0.0.0/0".parse().unwrap()],
        share: true,
        on_openwrt: false,
    });
    let members = [(1, "attic".to_owned()), (2, "cellar".to_owned())];
    table.set_members(members.into());
    table
}

/// Sends the list of `attic` to `cellar`, and checks the names of both.
pub(crate) fn check_on_another_node(mut own: Table) {
    own.heard("cellar", &[], NOW);
    assert!(own.tick(NOW).share);
    let mut other = table("cellar");
    other.receive(own.own_if_newer(&[], NOW).unwrap(), NOW);
    other.tick(NOW);
    let [own, other] = [own, other].map(|table| table.names(&Projection::new(), NOW));
    assert_eq!(own.rows(), other.rows());
    assert!(own.rows().len() <= LEASES_MAX);
    for warning in own.warnings() {
        assert!(
            warning.bytes().all(|byte| (b' '..=b'~').contains(&byte)),
            "{warning:?}"
        );
    }
    for line in other.file().lines().skip(1) {
        let (address, names) = line.split_once(' ').unwrap();
        let address: Ipv4Addr = address.parse().unwrap();
        assert!(
            names.split(' ').next().unwrap().ends_with(".attic.lan"),
            "{line}"
        );
        for name in names.split(' ') {
            assert!(
                Hostname::stored(name).is_ok() && !name.starts_with("wpad."),
                "{line}"
            );
            assert_eq!(name.rsplit('.').next(), Some("lan"), "{line}");
            assert_eq!(other.address(name), Some(address), "{line}");
        }
    }
}

/// The time of the files in the corpus.
pub(crate) const NOW: Now = Now {
    monotonic: Duration::from_secs(5),
    wall: Timestamp::from_millis(1_798_274_084_000),
};

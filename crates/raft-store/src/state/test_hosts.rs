//! Hosts for tests of the state store.

use hosts::{
    Address, Command, ConflictMode, Decision, HostFields, Hostname, Projection, Revision, Stamp,
};

/// A projection after the import of `count` hosts.
pub(super) fn hosts(count: u32) -> Projection {
    let host = |n: u32| {
        let address = Address::new(std::net::Ipv4Addr::from(0x0a00_0000 + n).into());
        HostFields::new(address, Hostname::parse(&format!("h{n}.lan")).unwrap())
    };
    let command = Command::import((0..count).map(host).collect(), ConflictMode::Strict);
    let stamp = Stamp {
        at: hosts::Timestamp::from_millis(1_700_000_000_000),
        clock: None,
        by: "editor:test".parse().unwrap(),
        from: None,
        request: hosts::RequestId::parse("import").unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 1 << 32,
    };
    let mut hosts = Projection::new();
    match hosts::decide(&hosts, &command, stamp).unwrap() {
        Decision::Commit(change) => drop(hosts.apply(Revision::new(1), &change).unwrap()),
        other => panic!("not imported: {other:?}"),
    }
    hosts
}

//! Aliases whose targets are existing hosts.

use hosts::limits::ALIASES_MAX;
use hosts::{Address, Aliases, ConflictMode, Host, HostFields, Hostname, Revision, Timestamp};
use importers::{Existing, Migrated};

use crate::listed;

fn host(line: &str) -> Host {
    let mut words = line.split(' ');
    let address = Address::parse(words.next().unwrap()).unwrap();
    let mut names = words.map(|name| Hostname::parse(name).unwrap());
    let hostname = names.next().unwrap();
    Host {
        id: "01ARZ3NDEKTSV4RRFFQ69G5FAV".parse().unwrap(),
        fields: HostFields {
            aliases: Aliases::new(names.collect()).unwrap(),
            ..HostFields::new(address, hostname)
        },
        version: Revision::default(),
        created: Timestamp::default(),
        updated: Timestamp::default(),
    }
}

/// The changed hosts, the new ones, and what is left out.
fn read(text: &str, hosts: &[Host], may_change: bool) -> [Vec<String>; 3] {
    let program = importers::detect(text.as_bytes()).unwrap();
    let mode = match may_change {
        true => ConflictMode::Skip,
        false => ConflictMode::Strict,
    };
    let existing = Existing { hosts, mode };
    let migrated = importers::read_beside(program, text.as_bytes(), existing).unwrap();
    let (new, left_out) = listed(&migrated);
    let mut only_changed = Migrated::default();
    only_changed.hosts = migrated.changed;
    let (changed, _) = listed(&only_changed);
    [changed, new, left_out]
}

#[test]
fn an_alias_goes_to_every_existing_host_with_its_target() {
    let hosts = [
        "10.0.0.5 web.lan www.lan",
        "fd00::5 www.lan",
        "10.0.0.6 tv.lan",
    ]
    .map(host);
    for text in [
        "cname=a.lan,www.lan\ncname=b.lan,A.lan\n",
        "config cname\n option cname a.lan\n option target www.lan\nconfig cname\n option cname b.lan\n option target a.lan",
        "$ORIGIN lan.\na CNAME www\nb CNAME a\n",
    ] {
        let [changed, new, left_out] = read(text, &hosts, true);
        assert_eq!(
            changed,
            [
                "10.0.0.5 web.lan www.lan a.lan b.lan",
                "fd00::5 www.lan a.lan b.lan"
            ]
        );
        assert_eq!((new, left_out), (vec![], vec![]));
    }
}

#[test]
fn the_file_has_precedence_and_disabled_hosts_are_no_targets() {
    let mut off = host("10.0.0.6 tv.lan");
    off.fields.enabled = false;
    let text = "host-record=web.lan,10.0.0.9\ncname=a.lan,web.lan\ncname=b.lan,tv.lan\n";
    let [changed, new, left_out] = read(text, &[host("10.0.0.5 web.lan"), off], true);
    assert_eq!(changed, [""; 0]);
    assert_eq!(new, ["10.0.0.9 web.lan a.lan"]);
    assert!(
        left_out.concat().starts_with("3: b.lan tv.lan: "),
        "{left_out:?}"
    );
}

#[test]
fn a_name_that_the_address_has_is_not_added_again() {
    let hosts = ["10.0.0.5 web.lan a.lan", "10.0.0.5 b.lan"].map(host);
    let text = "cname=a.lan,b.lan,c.lan,web.lan\ncname=web.lan,c.lan\n";
    let [changed, new, left_out] = read(text, &hosts, true);
    assert_eq!(changed, ["10.0.0.5 web.lan a.lan c.lan"]);
    assert_eq!((new, left_out), (vec![], vec![]));
}

#[test]
fn an_alias_that_its_host_cannot_take_becomes_a_host() {
    let names: String = (0..ALIASES_MAX).map(|n| format!(" n{n}.lan")).collect();
    for (names, may_change) in [(names.as_str(), true), ("", false)] {
        let hosts = [host(&format!("10.0.0.5 web.lan{names}"))];
        let [changed, new, _] = read("cname=a.lan,web.lan\n", &hosts, may_change);
        assert_eq!(new, ["10.0.0.5 a.lan"]);
        assert_eq!(changed.len(), usize::from(may_change));
    }
}

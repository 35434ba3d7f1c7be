//! Search queries.

use hosts::{HostPatch, InvalidQuery, Query, Tag, Tags};

use crate::world::{World, line};

fn world() -> World {
    let mut world = World::new();
    world.add("10.0.0.10 printer.lan");
    let nas = world.add("10.0.0.7 nas.lan files.lan # The BIG one");
    world.add("192.168.1.7 nas.lan # see http://example");
    world.add("!fd00::7 nas.lan xn--bcher-kva.lan");
    let tags = ["Disk", "k8s-ingress:default/web", "site/a"].map(|text| Tag::parse(text).unwrap());
    let patch = HostPatch {
        tags: Some(Tags::new(tags.to_vec()).unwrap()),
        ..HostPatch::default()
    };
    world.update(nas.id, patch).unwrap();
    world
}

/// The addresses of the hosts that a query finds.
fn found(text: &str) -> Vec<String> {
    let world = world();
    let query = Query::parse(text).unwrap();
    let found: Vec<_> = world.hosts.search(&query).collect();
    let matching: Vec<_> = world.hosts.hosts().filter(|h| query.matches(h)).collect();
    assert_eq!(found, matching, "the index gives what a scan gives");
    found.iter().map(|host| host.data.to_string()).collect()
}

#[test]
fn an_empty_query_finds_all_hosts_in_list_order() {
    let world = world();
    let all: Vec<String> = world
        .hosts
        .search(&Query::default())
        .map(|h| line(h))
        .collect();
    assert_eq!(all, world.lines());
    assert_eq!(
        found("  "),
        ["10.0.0.7", "10.0.0.10", "192.168.1.7", "fd00::7"]
    );
}

#[test]
fn a_word_is_searched_in_names_aliases_comments_and_tags() {
    assert_eq!(found("NAS"), ["10.0.0.7", "192.168.1.7", "fd00::7"]);
    assert_eq!(found("files"), ["10.0.0.7"]);
    assert_eq!(found("big"), ["10.0.0.7"]);
    assert_eq!(found("one lan"), ["10.0.0.7"]);
    assert_eq!(found("nothing"), [""; 0]);
    assert_eq!(found("Bücher.lan"), ["fd00::7"]);
    assert_eq!(found("büch"), ["fd00::7"]);
    assert_eq!(found("disk"), ["10.0.0.7"]);
    assert_eq!(found("SITE"), ["10.0.0.7"]);
}

#[test]
fn a_word_with_an_unknown_key_is_text() {
    for text in ["k8s-ingress:default/web", "K8S-Ingress:", "ss:default"] {
        assert_eq!(found(text), ["10.0.0.7"], "{text}");
    }
    assert_eq!(found("http://ex"), ["192.168.1.7"]);
    for text in ["owner:x", "a:b:x", ":x", "tags:disk"] {
        assert_eq!(found(text), [""; 0], "{text}");
    }
}

#[test]
fn a_final_dot_matches_the_end_of_a_name() {
    let nas = ["10.0.0.7", "192.168.1.7", "fd00::7"];
    assert_eq!(found("NAS.LAN."), nas);
    assert_eq!(found("name:Nas.Lan."), nas);
    assert_eq!(found("nas."), nas, "part of a name");
    assert_eq!(found("Bücher.lan."), ["fd00::7"]);
    assert_eq!(found("nas.la."), [""; 0]);
}

#[test]
fn an_asterisk_stands_for_any_characters() {
    let nas = ["10.0.0.7", "192.168.1.7", "fd00::7"];
    for text in [
        "nas*",
        "NAS*",
        "n*s.lan",
        "n*.l*n",
        "nas.lan*",
        "nas*.lan.",
        "name:n*",
    ] {
        assert_eq!(found(text), nas, "{text}");
    }
    assert_eq!(found("*ter.lan"), ["10.0.0.10"]);
    assert_eq!(found("10.0.*"), ["10.0.0.7", "10.0.0.10"]);
    assert_eq!(found("*.7"), ["10.0.0.7", "192.168.1.7"]);
    assert_eq!(found("k8s-*:default/*"), ["10.0.0.7"]);
    assert_eq!(found("comment:the*one"), ["10.0.0.7"]);
    assert_eq!(found("*"), found(""));
    for text in ["as*", "*.la", "nas.lan*.lan", "name:big*"] {
        assert_eq!(found(text), [""; 0], "{text}");
    }
}

#[test]
fn a_key_narrows_a_term() {
    assert_eq!(found("name:big"), [""; 0]);
    assert_eq!(found("name:FILES"), ["10.0.0.7"]);
    assert_eq!(found("comment:nas"), [""; 0]);
    assert_eq!(found("comment:http://EX"), ["192.168.1.7"]);
    assert_eq!(found("tag:site/a"), ["10.0.0.7"]);
    assert_eq!(found("tag:site"), [""; 0]);
    assert_eq!(found("tag:Disk"), ["10.0.0.7"]);
    assert_eq!(found("tag:disk"), ["10.0.0.7"]);
    assert_eq!(found("is:disabled"), ["fd00::7"]);
    assert_eq!(found("is:enabled nas"), ["10.0.0.7", "192.168.1.7"]);
}

#[test]
fn addresses_and_networks_are_found() {
    assert_eq!(found("10.0.0.7"), ["10.0.0.7"]);
    assert_eq!(found("ip:FD00:0::7"), ["fd00::7"]);
    assert_eq!(found("::ffff:10.0.0.7"), ["10.0.0.7"]);
    assert_eq!(found("10.0.0.0/8"), ["10.0.0.7", "10.0.0.10"]);
    assert_eq!(found("ip:10.0.0.255/29"), [""; 0]);
    assert_eq!(found("10.0.0.1/29"), ["10.0.0.7"]);
    assert_eq!(found("10.0.0.8/32"), [""; 0]);
    assert_eq!(found("0.0.0.0/0"), ["10.0.0.7", "10.0.0.10", "192.168.1.7"]);
    assert_eq!(found("fd00::/8"), ["fd00::7"]);
    assert_eq!(found("::/0"), ["fd00::7"]);
    assert_eq!(found("10.0.0.0/8 192.168.0.0/16"), [""; 0]);
    assert_eq!(found("10.0.0.0/8 10.0.0.8/29 lan"), ["10.0.0.10"]);
}

#[test]
fn a_word_is_searched_in_addresses() {
    assert_eq!(found("192.168."), ["192.168.1.7"]);
    assert_eq!(found("0.0.1"), ["10.0.0.10"]);
    assert_eq!(found("FD00:"), ["fd00::7"]);
    assert_eq!(found("d00:"), ["fd00::7"]);
    assert_eq!(found("fd00"), ["fd00::7"]);
    assert_eq!(found("10"), ["10.0.0.7", "10.0.0.10"]);
    assert_eq!(found("7"), ["10.0.0.7", "192.168.1.7", "fd00::7"]);
    // A complete address finds only itself.
    assert_eq!(found("10.0.0.1"), [""; 0]);
}

#[test]
fn an_invalid_value_of_a_key_is_rejected() {
    for text in [
        "tag:",
        "tag:a,b",
        "tag:dis*",
        "name:",
        "comment:",
        "ip:",
        "ip:10.0.0.0/33",
        "ip:nas",
        "is:on",
        "ip:10.0.0.0/+8",
        "10.0.0.0/33",
        "10.0.0/8",
        "fd00::/129",
    ] {
        let refused = Query::parse(text).unwrap_err();
        assert!(matches!(refused, InvalidQuery::Value { .. }), "{text}");
    }
}

#[test]
fn a_word_with_a_slash_is_not_a_network() {
    for text in ["attic/left", "a.lan/b", "cafe/8", "be:ad/web"] {
        assert!(Query::parse(text).is_ok(), "{text}");
    }
}

#[test]
fn a_query_has_1024_bytes_and_16_terms_at_most() {
    for n in [1023, 1024] {
        assert!(Query::parse(&"x".repeat(n)).is_ok());
    }
    assert_eq!(
        Query::parse(&"x".repeat(1025)),
        Err(InvalidQuery::TooLong { bytes: 1025 })
    );
    for n in [15, 16] {
        assert!(Query::parse(&"x ".repeat(n)).is_ok());
    }
    assert_eq!(
        Query::parse(&"x ".repeat(17)),
        Err(InvalidQuery::TooManyTerms { terms: 17 })
    );
}

#[test]
fn letters_with_marks_are_found_in_either_form() {
    let mut world = World::new();
    let host = world.add("10.0.0.5 nas.lan # im Bu\u{308}ro");
    // Earlier versions stored such tags as they were typed.
    let stored = Tag::stored("\u{1112}\u{1161}").unwrap();
    let typed = Tag::parse("bu\u{308}ro").unwrap();
    let patch = HostPatch {
        tags: Some(Tags::new(vec![typed, stored]).unwrap()),
        ..HostPatch::default()
    };
    world.update(host.id, patch).unwrap();
    for text in [
        "tag:b\u{fc}ro",
        "tag:bu\u{308}ro",
        "tag:\u{d558}",
        "tag:\u{1112}\u{1161}",
        "comment:b\u{fc}ro",
        "comment:bu\u{308}ro",
        "B\u{dc}RO",
        "\u{d558}",
    ] {
        let query = Query::parse(text).unwrap();
        assert_eq!(world.hosts.search(&query).count(), 1, "{text}");
    }
}

#[test]
fn a_query_for_a_whole_name_finds_only_its_hosts() {
    let mut world = world();
    world.add("10.0.0.1 my-nas.lan");
    let named = |text: &str, name: &str| Query::parse(text).unwrap().named(name.parse().ok());
    let count = |query: &Query| world.hosts.search(query).count();
    assert_eq!(count(&named("", "files.lan")), 1);
    assert_eq!(count(&named("is:disabled", "nas.lan")), 1);

    let nas = named("", "nas.lan");
    let found = Vec::from_iter(world.hosts.search(&nas));
    assert_eq!(found.len(), 3);
    let rest = world.hosts.search_after(&nas, Some(found[0]));
    assert_eq!(Vec::from_iter(rest), found[1..]);
}

//! What a resolver with entries of its own gets in each of its files.

use crate::answer::tests::{apply, projection};
use crate::compare::Compared;
use crate::local_data::LocalData;
use crate::routes::{Routes, aliases, directives};
use crate::without_node::{NeedingNode, followed_aliases};
use crate::{ShortNames, View, Zones};
use dnsmasq::Settings;
use dnsmasq::fallback::AddedLine;
use hosts::{
    Command, FollowedEntries, HostFields, Lookup, Owner, Projection, ResolverEntries, Tags,
    WaitingEdits,
};
use std::sync::Arc;

/// Rows such as `NAME TYPE DATA`, separated by `;`.
fn rows(text: &str) -> Vec<HostFields> {
    let row = |text: &str| {
        let [name, kind, data] = text.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("{text}");
        };
        HostFields::parse_record(name, kind, data).unwrap()
    };
    text.split_terminator(';').map(row).collect()
}

/// A cluster with `plain` rows, and rows that follow the resolver on `a`.
fn cluster(plain: &str, of_a: &str) -> Projection {
    let mut hosts = projection(plain);
    for mut row in rows(of_a) {
        row.tags = Tags::new(vec![Owner::of_resolver("a").tag()]).unwrap();
        apply(&mut hosts, &Command::AddHost(row));
    }
    hosts
}

fn following(node: &str, files: &str) -> ResolverEntries {
    let followed = FollowedEntries {
        edited: Default::default(),
        owner: Owner::of_resolver(node),
        rows: Some(rows(files)),
    };
    ResolverEntries {
        followed: Some(Arc::new(followed)),
        ..ResolverEntries::default()
    }
}

fn alias_lines(view: &Projection) -> Vec<String> {
    let all = aliases(view, &ShortNames::default()).into_iter();
    all.map(|alias| format!("{} {} {}", alias.address, alias.first, alias.name))
        .collect()
}

fn servers_file(view: &Projection, settings: &str) -> String {
    let settings = Settings::of_file(settings);
    Routes {
        hosts: view,
        leases: &[],
        port: "127.0.0.1:5300".parse().unwrap(),
        sample: &"sample.internal".parse().unwrap(),
        settings: Some(&settings),
        upstreams: &crate::relay::Upstreams::new(&settings, &[]),
        untested: &[],
        added_lines: &Vec::from_iter(AddedLine::all(&settings)),
        local_hosts: true,
        has_aliases: true,
    }
    .servers_file()
}

const OWN: &str = "nas.lan A 10.0.0.5; www.lan CNAME nas.lan; *.apps.lan A 10.0.0.9";
const EDITED: &str = "nas.lan A 10.0.0.6; www.lan CNAME nas.lan; *.apps.lan A 10.0.0.8";

#[test]
fn a_cname_of_the_cluster_leads_to_the_address_in_the_files_of_the_resolver() {
    let hosts = cluster("files.lan CNAME nas.lan", OWN);
    for node in ["a", "b"] {
        let entries = following(node, EDITED);
        let view = hosts.for_resolver(None, &entries);
        assert_eq!(alias_lines(&view), ["10.0.0.6 nas.lan files.lan"]);

        let zones = Zones::new(vec!["lan".parse().unwrap()], true);
        let view = View::new(&hosts, None, zones).beside(&entries);
        let data = Vec::from_iter(LocalData::of(&view).0.into_values().flatten());
        assert_eq!(data, ["files.lan. 60 IN A 10.0.0.6"]);

        let expected = Compared::new(&view, "files.lan".parse().unwrap()).rows;
        let mut data = expected.iter().flat_map(|row| &row.cluster.data);
        assert!(data.any(|data| data.to_string() == "10.0.0.6"));
    }
}

#[test]
fn the_entries_of_a_resolver_get_no_route_and_no_directive() {
    let view = cluster("", OWN).for_resolver(None, &following("a", EDITED));
    assert_eq!(
        servers_file(&view, ""),
        servers_file(&Projection::new(), "")
    );
    assert_eq!(
        directives::for_router(&view, &Settings::default(), true).records,
        ""
    );
}

#[test]
fn a_public_host_of_the_resolver_has_a_route_only_while_the_node_runs() {
    let own = "git.example.com A 10.0.0.5; nas.lan A 10.0.0.6; ads.example.com A 127.0.0.1";
    let view = cluster("", own).for_resolver(None, &following("a", own));
    let routes = servers_file(&view, "server=10.9.0.1");
    let lines = "server=/git.example.com/127.0.0.1#5300 # only while the node runs\nserver=/*.git.example.com/#\n";
    assert_eq!(routes, servers_file(&Projection::new(), "") + lines);
}

#[test]
fn a_wildcard_of_the_cluster_gives_no_further_family_to_a_host_of_the_router() {
    let hosts = cluster("*.lan AAAA fd00::9", "nas.lan A 10.0.0.5");
    let view = hosts.for_resolver(None, &following("a", "nas.lan A 10.0.0.5"));
    let files = directives::for_router(&view, &Settings::default(), true);
    assert!(files.servers.contains("server=/nas.lan/\n"));
}

#[test]
fn an_added_line_does_not_end_the_own_wildcard_of_its_domain() {
    let view = cluster("", OWN).for_resolver(None, &following("a", OWN));
    let settings =
        "address=/apps.lan/10.0.0.9\naddress=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.7";
    let routes = servers_file(&view, settings);
    assert!(
        routes.contains("server=/*a.apps.lan/127.0.0.1#5300\n"),
        "{routes}"
    );
}

#[test]
fn an_own_wildcard_beside_an_equal_added_line_needs_no_node() {
    let view = cluster("", OWN).for_resolver(None, &following("a", OWN));
    let settings =
        "address=/apps.lan/10.0.0.9\naddress=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.9";
    let routes = servers_file(&view, settings);
    assert!(!routes.contains("apps.lan/127.0.0.1"), "{routes}");
}

#[test]
fn an_added_line_does_not_end_a_kept_wildcard() {
    let settings =
        "address=/*.apps.lan/10.0.0.9\naddress=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.9";
    let routes = servers_file(&cluster(OWN, ""), settings);
    assert!(
        routes.contains("server=/*a.apps.lan/127.0.0.1#5300"),
        "{routes}"
    );
    assert!(!routes.contains("server=/*a.apps.lan/\n"), "{routes}");
}

#[test]
fn the_port_gives_a_resolver_the_wildcard_for_an_entry_that_it_has_deleted() {
    let own = "nas.lan A 10.0.0.5; tv.lan A 10.0.0.6";
    let view = View::new(&cluster("*.lan A 10.0.0.9", own), None, Zones::default());
    for unedited in [
        following("a", own),
        following("b", ""),
        ResolverEntries::default(),
    ] {
        assert!(view.with_uncommitted_edits(&unedited).is_none());
    }

    let of_shared_list = ResolverEntries {
        followed: None,
        waiting: Arc::new(WaitingEdits {
            deleted: rows("nas.lan A 10.0.0.5"),
            added: Vec::new(),
        }),
    };
    for entries in [following("a", "tv.lan A 10.0.0.6"), of_shared_list] {
        let edited = view.with_uncommitted_edits(&entries).unwrap();
        assert!(matches!(edited.lookup("nas.lan"), Lookup::Wildcard(_)));
        assert!(matches!(edited.lookup("tv.lan"), Lookup::Rows(_)));
    }
}

#[test]
fn the_zones_of_a_resolver_have_only_those_of_its_names_that_a_cname_leads_to() {
    let own = "nas.lan A 10.0.0.5; files.lan CNAME nas.lan; cam.lan A 10.0.0.6; door.lan CNAME cam.lan;\
        *.apps.lan A 10.0.0.7; *.dev.lan A 10.0.0.8; *.web.lan CNAME proxy.lan; proxy.lan A 10.0.0.9";
    let plain = "tv.lan A 10.0.0.4; backup.lan CNAME files.lan; git.lan CNAME git.apps.lan";
    let hosts = cluster(plain, own);
    let names = |node| {
        let zones = hosts.clone().for_zones_of(&Owner::of_resolver(node));
        let rows = zones.by_id().values();
        Vec::from_iter(rows.map(|row| row.name().to_string())).join(" ")
    };
    assert_eq!(
        names("a"),
        "tv.lan backup.lan git.lan nas.lan files.lan *.apps.lan proxy.lan"
    );
    assert_eq!(names("b").split(' ').count(), hosts.by_id().len());
}

#[test]
fn a_cname_follows_the_waiting_edit_of_its_target() {
    let waiting = WaitingEdits {
        deleted: rows("nas.lan A 10.0.0.5"),
        added: rows("nas.lan A 10.0.0.6"),
    };
    let entries = ResolverEntries {
        followed: None,
        waiting: Arc::new(waiting),
    };
    let view = cluster(OWN, "").for_resolver(None, &entries);
    assert_eq!(alias_lines(&view), ["10.0.0.6 nas.lan www.lan"]);
}

#[test]
fn only_a_followed_cname_gets_a_line_in_the_hosts_file_and_takes_no_reverse_name() {
    let hosts = cluster("files.lan CNAME nas.lan", OWN);
    let lines = |entries| followed_aliases(&hosts.for_resolver(None, &entries));
    assert_eq!(
        lines(ResolverEntries::default()),
        rows("www.lan A 10.0.0.5")
    );
    assert_eq!(lines(following("a", OWN)), []);
    assert_eq!(
        lines(following("b", "nas.lan A 10.0.0.6")),
        rows("nas.lan A 10.0.0.6; www.lan A 10.0.0.6")
    );
}

#[test]
fn the_names_that_need_the_node_are_divided_by_whether_a_line_can_answer_them() {
    let hosts = cluster("files.lan CNAME nas.lan; *.db.lan CNAME nas.lan", OWN);
    let needing = |settings, has_routes| {
        let found = NeedingNode::of(&hosts, &Settings::of_file(settings), has_routes);
        [found.without_fallback, found.others].map(|mut names| {
            names.sort();
            names.join(" ")
        })
    };
    let added = "address=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.9";
    assert_eq!(needing("", true), ["*.apps.lan", "*.db.lan files.lan"]);
    assert_eq!(needing(added, true), ["", "*.db.lan files.lan"]);
    let outdated = "address=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.1";
    assert_eq!(needing(outdated, true), needing("", true));
    assert_eq!(needing("", false), ["", "*.apps.lan *.db.lan files.lan"]);
}

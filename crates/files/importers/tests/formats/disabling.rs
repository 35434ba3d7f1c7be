//! The plan that disables the groups of entries whose names were edited elsewhere.

use std::collections::BTreeSet;

use entries::{
    Cluster, Disabling, EntryGroups, SettingsFile, Syntax, disabled_again, own_rows, restored,
};
use hosts::{Address, HostFields, RecordName};

fn file(path: &str, syntax: Syntax, text: &str) -> SettingsFile {
    SettingsFile {
        path: path.to_owned(),
        syntax,
        text: text.to_owned(),
        is_writable: true,
    }
}

/// As the keys of the follower.
fn keys(row: &HostFields) -> Vec<String> {
    let key = |name: RecordName| match row.mac {
        Some(mac) if name.hostname == row.hostname => format!("{name} {} {mac}", row.data),
        _ => format!("{name} {}", row.data),
    };
    row.record_sets().map(|set| key(set.name)).collect()
}

fn groups<'a>(files: &'a [SettingsFile], cluster: Cluster<'_>) -> EntryGroups<'a> {
    EntryGroups::of(files, cluster, keys, |file| {
        format!("{} is read-only", file.path)
    })
    .unwrap()
}

/// The plan if the keys with these `names` are outdated.
fn disable(files: &[SettingsFile], names: &[&str]) -> Disabling {
    let groups = groups(files, Cluster::default());
    let has_name = |key: &&String| names.contains(&key.split(' ').next().unwrap());
    let outdated = groups.keys().filter(has_name).cloned().collect();
    groups.disable(&outdated).unwrap()
}

fn disabled_entries(plan: &Disabling) -> Vec<&str> {
    let entries = plan.groups.iter().flat_map(|group| &group.entries);
    entries.map(|(_, text)| text.as_str()).collect()
}

/// The obstacle of the first key with this `name`.
fn obstacle(files: &[SettingsFile], cluster: Cluster<'_>, name: &str) -> Option<String> {
    let groups = groups(files, cluster);
    let key = groups.keys().find(|key| key.starts_with(name)).unwrap();
    groups.obstacles().remove(key)
}

fn followed_keys(files: &[SettingsFile]) -> BTreeSet<String> {
    let rows = own_rows(files).unwrap().rows;
    rows.iter().flat_map(|row| keys(&row.fields)).collect()
}

#[test]
fn a_group_is_disabled_in_all_its_files_but_only_if_all_its_names_are_outdated() {
    let options =
        "cname=files.lan,nas.lan\naddress=/nas.lan/::\ndhcp-host=00:00:5e:00:53:01,nas.lan\n";
    let files = [
        file("/etc/dnsmasq.conf", Syntax::Dnsmasq, options),
        file(
            "/etc/hosts",
            Syntax::Hosts,
            "10.0.0.7 nas.lan\n10.0.0.7 tv.lan\n",
        ),
    ];
    assert_eq!(disable(&files, &["nas.lan"]), Disabling::default());

    let plan = disable(&files, &["nas.lan", "files.lan"]);
    assert_eq!(
        disabled_entries(&plan),
        ["cname=files.lan,nas.lan", "10.0.0.7 nas.lan"]
    );
    let after = &plan.edits[1].after;
    let number = after.lines().find_map(hosts_formats::mark::number).unwrap();
    let mark = format!("# router-hosts {number}: to enable it, remove only the first #");
    assert_eq!(
        *after,
        format!("#10.0.0.7 nas.lan {mark}\n10.0.0.7 tv.lan\n")
    );
}

#[test]
fn unbound_loses_the_zone_and_the_reverse_record_with_their_data() {
    let text = "server:\nlocal-zone: \"apps.lan.\" redirect\nlocal-data: \"apps.lan. A 10.0.0.9\"\n\
        local-data: \"nas.lan. A 10.0.0.7\"\nlocal-data-ptr: \"10.0.0.7 nas.lan\"\n";
    let files = [file("/etc/unbound.conf", Syntax::Unbound, text)];
    let lines = Vec::from_iter(text.lines());
    let wildcard = disable(&files, &["apps.lan", "*.apps.lan"]);
    assert_eq!(disabled_entries(&wildcard), lines[1..3]);
    assert_eq!(disabled_entries(&disable(&files, &["nas.lan"])), lines[3..]);
}

#[test]
fn a_static_lease_with_options_stays_alone_unless_it_would_look_new() {
    let files = |hosts: &str| {
        let options = "dhcp-range=10.0.0.100,10.0.0.200\ndomain=lan\nexpand-hosts\n\
            dhcp-host=00:00:5e:00:53:01,10.0.0.7,nas,12h\n";
        [
            file("/etc/dnsmasq.conf", Syntax::Dnsmasq, options),
            file("/etc/hosts", Syntax::Hosts, hosts),
        ]
    };
    let usual = Cluster::default();
    for line in ["10.0.0.7 nas", "10.0.0.7 nas.lan nas", "10.0.0.7 box nas"] {
        let both = files(line);
        assert_eq!(obstacle(&both, usual, "nas"), None, "{line}");
        let plan = disable(&both, &["nas", "nas.lan", "box", "box.lan"]);
        assert_eq!(disabled_entries(&plan), [line]);
    }
    assert!(obstacle(&files(""), usual, "nas").is_some());

    // The lease has no row while the line gives its name another address.
    let contradicted = files("10.0.0.8 nas");
    let plan = disable(&contradicted, &["nas", "nas.lan"]);
    assert_eq!(plan, Disabling::default());
}

#[test]
fn an_entry_that_must_stay_fixes_its_whole_group() {
    let options = "dhcp-range=10.0.0.100,10.0.0.200\ndomain=lan\ncname=files.lan,nas.lan\n\
        dhcp-host=00:00:5e:00:53:01,10.0.0.8,tv\ndhcp-host=00:00:5e:00:53:02,set:guest,10.0.0.9,radio\n";
    let files = [
        file("/etc/dnsmasq.conf", Syntax::Dnsmasq, options),
        SettingsFile {
            is_writable: false,
            ..file("/etc/hosts", Syntax::Hosts, "10.0.0.7 nas.lan\n")
        },
    ];
    let usual = Cluster::default();
    assert_eq!(
        obstacle(&files, usual, "files.lan").unwrap(),
        "/etc/hosts is read-only"
    );
    assert!(disable(&files, &["nas.lan", "files.lan"]).edits.is_empty());
    assert!(obstacle(&files, usual, "radio.lan").is_some());
    assert_eq!(obstacle(&files, usual, "tv.lan"), None);

    let node = [Address::new([10, 0, 0, 8].into())];
    let with_node = Cluster {
        node_addresses: &node,
        ..usual
    };
    let without_reservations = Cluster {
        keeps_leases: true,
        ..usual
    };
    for cluster in [with_node, without_reservations] {
        assert!(obstacle(&files, cluster, "tv.lan").is_some());
    }
}

const PIHOLE: &str = r#"[dns]
  hosts = ["10.0.0.7 nas.lan", "10.0.0.6 printer"]
  expandHosts = true
  hostRecord = "router.lan,10.0.0.1"
  cnameRecords = ["files.lan,nas.lan", "docs.lan,printer.lan,300"]
  [dns.domain]
    name = "lan"
[dhcp]
  active = true
  hosts = ["00:00:5e:00:53:01,10.0.0.8,tv"]
[misc]
  dnsmasq_lines = ["address=/apps.lan/10.0.0.9"]
"#;

const UCI: &str = "config dnsmasq
\toption domain 'lan'
\toption expandhosts '1'
\tlist address '/apps.lan/10.0.0.9'

config dhcp 'lan'

config domain
\toption name 'nas'
\toption ip '10.0.0.7'

config cname
\toption cname 'files.lan'
\toption target 'nas.lan'

config host
\toption name 'tv'
\toption dns '1'
\toption mac '00:00:5E:00:53:01'
\toption ip '10.0.0.8'

config host
\toption name 'radio'
\toption mac '00:00:5E:00:53:02'
\toption ip '10.0.0.5'
";

/// The follower reads the generated files, and the job edits their source.
#[test]
fn a_source_has_the_keys_of_the_files_that_are_generated_from_it() {
    let shared = "domain=lan\nexpand-hosts\ndhcp-range=10.0.0.100,10.0.0.200,24h\n\
        address=/apps.lan/10.0.0.9\ncname=files.lan,nas.lan\n";
    let of_pihole = "host-record=router.lan,10.0.0.1\ncname=docs.lan,printer.lan,300\n\
        dhcp-host=00:00:5e:00:53:01,10.0.0.8,tv\n";
    let of_openwrt =
        "dhcp-host=00:00:5E:00:53:01,10.0.0.8,tv\ndhcp-host=00:00:5E:00:53:02,10.0.0.5,radio\n";
    for (syntax, source, options, hosts) in [
        (
            Syntax::PiHole,
            PIHOLE,
            of_pihole,
            "10.0.0.7 nas.lan\n10.0.0.6 printer\n",
        ),
        (
            Syntax::Uci,
            UCI,
            of_openwrt,
            "10.0.0.8 tv.lan\n10.0.0.7 nas\n",
        ),
    ] {
        let generated = [
            file("/options", Syntax::Dnsmasq, &format!("{shared}{options}")),
            file("/hosts", Syntax::Hosts, hosts),
        ];
        let source = [file("/source", syntax, source)];
        let groups = groups(&source, Cluster::default());
        let keys = BTreeSet::from_iter(groups.keys().cloned());
        assert_eq!(keys, followed_keys(&generated), "{syntax:?}");
        assert_eq!(groups.obstacles(), [].into(), "{syntax:?}");
    }
}

#[test]
fn the_excerpts_of_each_group_repeat_and_reverse_its_edit() {
    let options = "domain=lan\nhost-record=nas.lan,10.0.0.7 # in the attic\n\
        cname=files.lan,nas.lan\naddress=/apps.lan/10.0.0.9";
    for (syntax, text) in [
        (Syntax::PiHole, PIHOLE),
        (Syntax::Uci, UCI),
        (Syntax::Dnsmasq, options),
    ] {
        let files = [file("/source", syntax, text)];
        let keys_of = |text: &str| followed_keys(&[file("/source", syntax, text)]);
        let groups = groups(&files, Cluster::default());
        let all = groups.disable(&groups.keys().cloned().collect()).unwrap();
        assert_eq!(keys_of(&all.edits[0].after), [].into());

        for group in &all.groups {
            let plan = groups.disable(&group.keys).unwrap();
            let after = &plan.edits[0].after;
            let excerpt = &group.excerpts[0];
            assert_eq!(keys_of(after), &keys_of(text) - &group.keys);
            assert_eq!(disabled_again(excerpt, text).unwrap(), *after);
            let enabled = restored(syntax, excerpt, after).unwrap();
            assert_eq!(keys_of(&enabled), keys_of(text), "{enabled}");
        }
    }
}

#[test]
fn a_list_of_pi_hole_that_only_the_user_can_change_is_an_obstacle() {
    let from_variable = PIHOLE.replace(",300\"]", ",300\"] ### CHANGED (env), default = []");
    let read_only = format!("{PIHOLE}  readOnly = true\n");
    let obstacle_in = |text: &str, name| {
        let files = [file("/pihole.toml", Syntax::PiHole, text)];
        obstacle(&files, Cluster::default(), name)
    };
    assert_eq!(
        obstacle_in(&from_variable, "nas.lan").unwrap(),
        "the variable FTLCONF_dns_cnameRecords sets it"
    );
    assert_eq!(obstacle_in(&from_variable, "tv.lan"), None);
    assert!(obstacle_in(&read_only, "tv.lan").is_some());
}

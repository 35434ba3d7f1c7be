//! Plans for the whole settings of a resolver.

use hosts::{Address, Difference, Host, Removed, RequestId, Revision, Timestamp};
use migrate::entries::{
    ChangedAnswer, Cluster, NewerEntries, Plan, SettingsFile, Syntax, disabled_again, plan,
    restored, suspects, without_remainders,
};

const MARK: &str = "# moved to router-hosts: ";
const DHCP: &str = "domain=lan\ndhcp-range=10.0.0.100,10.0.0.200\n";

pub(crate) fn files(texts: &[(Syntax, &str)]) -> Vec<SettingsFile> {
    let file = |(number, (syntax, text)): (usize, &(Syntax, &str))| SettingsFile {
        path: format!("/etc/{number}"),
        syntax: *syntax,
        text: (*text).to_owned(),
        is_writable: true,
    };
    texts.iter().enumerate().map(file).collect()
}

/// Plans for a cluster with a node at 10.0.0.2.
pub(crate) fn planned(files: &[SettingsFile], rows: &[Host]) -> Plan {
    let node_addresses = &[Address::parse("10.0.0.2").unwrap()];
    plan(
        files,
        Cluster {
            rows,
            node_addresses,
            ..Cluster::default()
        },
    )
    .unwrap()
}

/// Migrates into `cluster`, and checks that the import leaves only the edits to do, and the edits nothing.
#[track_caller]
pub(crate) fn migrated(texts: &[(Syntax, &str)], cluster: &mut Vec<Host>) -> Plan {
    let mut files = files(texts);
    let first = planned(&files, cluster);
    let content = first.content().unwrap();
    assert_eq!(
        content.map_or(0, |content| content.summary.hosts + content.records.len()),
        first.rows.len()
    );
    for (id, fields) in first.rows.clone() {
        let id = id.unwrap_or(format!("{:026}", cluster.len() + 1).parse().unwrap());
        cluster.retain(|host| host.id != id);
        cluster.push(Host {
            id,
            fields,
            version: Revision::default(),
            created: Timestamp::default(),
            updated: Timestamp::default(),
        });
    }

    let second = planned(&files, cluster);
    assert_eq!(second.rows, []);
    assert_eq!(second.edits, first.edits);
    for edit in &first.edits {
        let file = files
            .iter_mut()
            .find(|file| file.path == edit.path)
            .unwrap();
        file.text.clone_from(&edit.after);
        assert_eq!(disabled_again(edit, &edit.before).unwrap(), edit.after);
    }
    let third = planned(&files, cluster);
    assert!(
        third.rows.is_empty() && third.edits.is_empty(),
        "{third:#?}"
    );
    assert_eq!(third.conflicts, first.conflicts);
    first
}

pub(crate) fn rows(plan: &Plan) -> Vec<String> {
    let mut lines = Vec::new();
    for (_, row) in &plan.rows {
        let mut words = vec![row.data.to_string(), row.name().to_string()];
        words.extend(row.aliases.iter().map(ToString::to_string));
        words.extend(row.mac.map(|mac| mac.to_string()));
        words.extend(
            row.comment
                .iter()
                .map(|comment| format!("# {}", comment.as_str())),
        );
        lines.push(words.join(" "));
    }
    lines
}

pub(crate) fn disabled(plan: &Plan) -> Vec<&str> {
    let lines = plan.edits.iter().flat_map(|edit| edit.after.lines());
    lines.filter_map(|line| line.strip_prefix(MARK)).collect()
}

#[test]
fn a_migration_adds_nothing_that_the_next_apply_would_remove() {
    let mut declared = Vec::new();
    migrated(&[(Syntax::Hosts, "10.0.0.7 nas.lan\n")], &mut declared);
    let tag = hosts::Tag::parse("applied-by:a").unwrap();
    declared[0].fields.tags = hosts::Tags::new(vec![tag]).unwrap();

    for (entries, new_rows, conflicts) in [
        (
            "host-record=nas.lan,nas,10.0.0.7\ncname=files.lan,nas.lan\n",
            "10.0.0.7 nas, 10.0.0.7 files.lan",
            0,
        ),
        ("cname=files.lan,nas.lan\n", "10.0.0.7 files.lan", 0),
        ("host-record=nas.lan,fd00::7\n", "", 1),
        ("dhcp-host=02:00:00:00:00:07,10.0.0.7,nas\n", "", 1),
    ] {
        let mut cluster = declared.clone();
        let texts = [(Syntax::Dnsmasq, DHCP), (Syntax::Dnsmasq, entries)];
        let plan = migrated(&texts, &mut cluster);
        assert_eq!(rows(&plan).join(", "), new_rows, "{entries}");
        assert_eq!(plan.conflicts.len(), conflicts, "{entries}");
        assert_eq!(disabled(&plan).len(), entries.lines().count() - conflicts);
        assert_eq!(cluster[0], declared[0]);
    }
}

#[test]
fn names_get_the_domain_of_another_file_exactly_where_dnsmasq_adds_it() {
    let entries =
        "dhcp-host=02:00:00:00:00:07,10.0.0.7,nas # attic\n# Garage\nhost-record=door,10.0.0.8\n";
    for (switch, expected) in [
        ("", "10.0.0.5 pve"),
        ("expand-hosts", "10.0.0.5 pve.lan pve"),
    ] {
        let texts = [
            (Syntax::Dnsmasq, entries),
            (Syntax::Dnsmasq, DHCP),
            (Syntax::Dnsmasq, switch),
            (Syntax::Hosts, "10.0.0.5 pve\n"),
        ];
        let plan = migrated(&texts, &mut Vec::new());
        assert_eq!(
            rows(&plan),
            [
                "10.0.0.8 door # Garage",
                expected,
                "10.0.0.7 nas.lan nas 02:00:00:00:00:07 # attic"
            ]
        );
        assert_eq!(plan.counts.to_string(), "2 hosts and 1 static lease");
    }
}

#[test]
fn block_lists_ignored_entries_and_our_own_lines_stay() {
    let sink: String = (0..1001)
        .map(|number| format!("10.0.0.99 ad{number}.example\n"))
        .collect();
    let options = "address=/a.example/0.0.0.0\naddress=/b.example/#\naddress=/c.example/\ndhcp-host=02:00:00:00:00:07,10.0.0.7,nas\n";
    let hosts = "127.0.1.1 pi\nff02::1 ip6-allnodes\n# BEGIN router-hosts\n10.0.0.3 ours.lan\n# END router-hosts\n10.0.0.4 tv.lan\n";
    let plan = migrated(
        &[
            (Syntax::Dnsmasq, options),
            (Syntax::Hosts, hosts),
            (Syntax::Hosts, &sink),
        ],
        &mut Vec::new(),
    );
    assert_eq!(rows(&plan), ["10.0.0.4 tv.lan"]);
    assert_eq!(disabled(&plan), ["10.0.0.4 tv.lan"]);
    assert_eq!(plan.kept.len(), 1);
}

#[test]
fn a_static_lease_stays_for_a_node_for_its_options_and_to_override_another() {
    let leases = "02:00:00:00:00:02,10.0.0.2,pi\n02:00:00:00:00:03,10.0.0.3,tv,set:kids\n02:00:00:00:00:04,10.0.0.4,pc\n\
                  02:00:00:00:00:04,10.0.0.5,pc\n02:00:00:00:00:06,10.0.0.6,nas\n";
    let plan = migrated(
        &[(Syntax::Dnsmasq, DHCP), (Syntax::DhcpHosts, leases)],
        &mut Vec::new(),
    );
    assert_eq!(disabled(&plan), ["02:00:00:00:00:06,10.0.0.6,nas"]);
    assert_eq!(plan.kept.len(), 4);
    assert_eq!(plan.counts.to_string(), "1 static lease");
    assert_eq!(plan.copied, 3);
}

#[test]
fn a_second_resolver_disables_equal_entries_and_lists_contradictions() {
    let first = "host-record=nas.lan,10.0.0.7\nhost-record=tv.lan,10.0.0.8\naddress=/app.lan/10.0.0.9\ntxt-record=nas.lan,\"a # b\"\n";
    let mut cluster = Vec::new();
    migrated(&[(Syntax::Dnsmasq, first)], &mut cluster);
    let second = first.replace("0.8", "0.80") + "cname=files.lan,nas.lan\n";
    let plan = migrated(&[(Syntax::Dnsmasq, &second)], &mut cluster);
    assert_eq!(rows(&plan), ["10.0.0.7 nas.lan files.lan"]);
    assert_eq!(disabled(&plan).len(), 4);
    let conflicts: Vec<_> = plan.conflicts.iter().map(ToString::to_string).collect();
    assert_eq!(
        conflicts,
        [
            "/etc/0:2: host-record=tv.lan,10.0.0.80: the cluster has tv.lan A 10.0.0.8; if the entry is right, run \
             `router-hosts host update tv.lan --ip 10.0.0.80`; otherwise delete that entry"
        ]
    );
}

#[test]
fn the_commands_for_an_edited_address_line_change_the_host_that_follows_its_wildcard() {
    let wildcard = "run `router-hosts record update '*.apps.lan' A 10.0.0.8`";
    let host = ", and run `router-hosts host update apps.lan --ip 10.0.0.8`";
    for (first, edited, further) in [
        (
            "address=/apps.lan/10.0.0.9",
            "address=/apps.lan/10.0.0.8",
            host,
        ),
        (
            "address=/apps.lan/10.0.0.9",
            "address=/*.apps.lan/10.0.0.8",
            "",
        ),
        (
            "address=/*.apps.lan/10.0.0.9\nhost-record=apps.lan,10.0.0.5",
            "address=/apps.lan/10.0.0.8",
            "",
        ),
    ] {
        let mut cluster = Vec::new();
        migrated(&[(Syntax::Dnsmasq, first)], &mut cluster);
        let plan = migrated(&[(Syntax::Dnsmasq, edited)], &mut cluster);
        let why = &plan.conflicts[0].why;
        assert!(why.contains(&format!("{wildcard}{further};")), "{why}");
    }
}

#[test]
fn the_command_for_a_contradiction_changes_only_the_name_of_the_entry() {
    let first = "host-record=nas.lan,10.0.0.7\nhost-record=tv.lan,10.0.0.8,fd00::8\nhost-record=pc.lan,10.0.0.9\n\
                 cname=files.lan,nas.lan\n";
    let mut cluster = Vec::new();
    migrated(&[(Syntax::Dnsmasq, first)], &mut cluster);
    for (entry, command) in [
        (
            "host-record=tv.lan,fd00::9\n",
            "tv.lan@fd00::8 --ip fd00::9`",
        ),
        (
            "host-record=files.lan,10.0.0.6\n",
            "nas.lan --remove-alias files.lan`",
        ),
        (
            "cname=files.lan,pc.lan\n",
            "nas.lan --remove-alias files.lan`",
        ),
    ] {
        let plan = migrated(&[(Syntax::Dnsmasq, entry)], &mut cluster);
        assert!(
            plan.conflicts[0].why.contains(command),
            "{:?}",
            plan.conflicts
        );
    }
}

#[test]
fn restoring_keeps_later_lines_and_names_a_changed_one() {
    let plan = migrated(
        &[(Syntax::Hosts, "10.0.0.7 nas\r\n10.0.0.8 tv")],
        &mut Vec::new(),
    );
    let edit = &plan.edits[0];
    let restore = |text: &str| restored(Syntax::Hosts, edit, text);
    let expected = format!("10.0.0.9 new\n{}", edit.before);
    assert_eq!(
        restore(&format!("10.0.0.9 new\n{}", edit.after)).unwrap(),
        expected
    );
    assert_eq!(restore(&expected).unwrap(), expected);
    assert!(
        restore(&edit.after.replace("tv", "pc"))
            .unwrap_err()
            .why
            .contains("`10.0.0.8 tv`")
    );
}

#[test]
fn a_read_only_file_gives_orders_instead_of_an_edit() {
    let mut files = files(&[(Syntax::Hosts, "10.0.0.7 nas\n")]);
    files[0].is_writable = false;
    let plan = planned(&files, &[]);
    assert_eq!(plan.edits, []);
    assert_eq!(plan.manual, ["remove `10.0.0.7 nas` from /etc/0"]);
}

const PIHOLE: &str = r#"[dns]
hosts = ["10.0.0.7 nas # attic","0.0.0.0 ads.example"]
cnameRecords = ["files.home,nas.home"] ### CHANGED
expandHosts = true
domain.name = "home"
[misc]
dnsmasq_lines = ["address=/app.home/10.0.0.9","no-negcache"]
"#;

#[test]
fn all_lists_of_pihole_change_in_one_edit_and_return_beside_later_entries() {
    let plan = migrated(&[(Syntax::PiHole, PIHOLE)], &mut Vec::new());
    assert_eq!(
        rows(&plan),
        [
            "10.0.0.7 nas.home nas files.home # attic",
            "10.0.0.9 app.home",
            "10.0.0.9 *.app.home"
        ]
    );
    let [edit] = plan.edits.as_slice() else {
        panic!("{plan:?}")
    };
    assert!(edit.after.contains(r#"dnsmasq_lines = ["no-negcache"]"#));
    assert!(pihole::restarts(&edit.before, &edit.after));

    let later = |text: &str| text.replace("ads.example\"", "ads.example\",\"10.0.0.8 tv\"");
    assert!(!pihole::restarts(PIHOLE, &later(PIHOLE)));
    assert_eq!(
        disabled_again(edit, &later(PIHOLE)).unwrap(),
        later(&edit.after)
    );
    assert_eq!(
        restored(Syntax::PiHole, edit, &later(&edit.after)).unwrap(),
        later(PIHOLE)
    );
}

#[test]
fn a_list_from_a_variable_is_left_to_the_user() {
    let text = PIHOLE.replace("CHANGED", "CHANGED (env)");
    let plan = migrated(&[(Syntax::PiHole, &text)], &mut Vec::new());
    assert!(plan.edits[0].after.contains("files.home,nas.home"));
    assert!(plan.manual[0].contains("`FTLCONF_dns_cnameRecords: ''`"));
}

#[test]
fn sections_of_openwrt_return_after_uci_has_dropped_the_comments() {
    let text = "config dnsmasq\n\toption domain 'lan'\n\toption expandhosts '1'\n\tlist address '/app.lan/10.0.0.9'\n\n\
                config host\n\toption name 'tv'\n\toption mac '02:00:00:00:00:08'\n\toption ip '10.0.0.8'\n\n\
                config dhcp 'lan'\n\nconfig domain\n\toption name 'nas'\n\toption ip '10.0.0.7'\n";
    let plan = migrated(&[(Syntax::Uci, text)], &mut Vec::new());
    assert_eq!(
        rows(&plan)[..2],
        [
            "10.0.0.7 nas.lan nas",
            "10.0.0.8 tv.lan tv 02:00:00:00:00:08"
        ]
    );
    assert_eq!(disabled(&plan).len(), 8);

    let edit = &plan.edits[0];
    let restore = |text: &str| restored(Syntax::Uci, edit, text).unwrap();
    assert_eq!(
        restore(&format!("{}config odhcpd\n", edit.after)),
        format!("{text}config odhcpd\n")
    );
    let committed: String = edit
        .after
        .split_inclusive('\n')
        .filter(|line| !line.starts_with('#'))
        .collect();
    let back = restore(&committed);
    assert_eq!(
        planned(&files(&[(Syntax::Uci, &back)]), &[]).rows,
        plan.rows
    );
    assert_eq!(restore(&back), back);
    let again = disabled_again(edit, &back).unwrap();
    assert_eq!(planned(&files(&[(Syntax::Uci, &again)]), &[]).rows, []);
}

#[test]
fn unbound_keeps_its_views_and_its_cname_records_and_a_redirect_zone_becomes_a_wildcard() {
    let main = "server:\nlocal-zone: \"app.lan\" redirect\nlocal-zone: \"ads.example\" redirect\nview:\nname: kids\ninclude: /etc/2\n";
    let data = "local-data: \"app.lan A 10.0.0.9\"\nlocal-data: \"nas.lan A 10.0.0.7\" # attic\n\
                local-data: \"www.lan CNAME example.org\"\nlocal-data: \"ads.example A 0.0.0.0\"\nlocal-data-ptr: \"10.0.0.7 nas.lan\"\n";
    let view = "local-data: \"tv.lan A 10.0.0.8\"\n";
    let plan = migrated(
        &[main, data, view].map(|text| (Syntax::Unbound, text)),
        &mut Vec::new(),
    );
    assert_eq!(
        rows(&plan),
        [
            "10.0.0.9 app.lan",
            "10.0.0.7 nas.lan # attic",
            "10.0.0.9 *.app.lan"
        ]
    );
    assert_eq!(disabled(&plan).len(), 4);
    let kept = Vec::from_iter(plan.kept.iter().map(|remark| remark.text.as_str()));
    let cname = "local-data: \"www.lan CNAME example.org\"";
    assert_eq!(kept, [cname, "include: /etc/2"]);
}

#[test]
fn entries_whose_host_would_give_new_answers_are_not_imported() {
    let text = "dhcp-host=02:00:00:00:00:04,10.0.0.4,old\ndhcp-host=02:00:00:00:00:04,10.0.0.5,pc\n\
                dhcp-host=02:00:00:00:00:06,10.0.0.6,10.0.0.7,two\naddress=/app.lan/127.0.0.1\n";
    let plan = migrated(
        &[(Syntax::Dnsmasq, DHCP), (Syntax::Dnsmasq, text)],
        &mut Vec::new(),
    );
    assert_eq!(rows(&plan), ["10.0.0.5 pc.lan pc 02:00:00:00:00:04"]);
    assert_eq!(plan.edits, []);
    assert_eq!(plan.kept.len(), 4);
}

#[test]
fn a_static_lease_stays_if_its_address_has_another_first_name() {
    for lease in ["10.0.0.8,nas", "nas"] {
        for (names, kept) in [
            ("cloud.lan nas", 1),
            ("nas.example.net nas", 1),
            ("NAS.lan nas", 0),
            ("nas cloud", 0),
        ] {
            let options = format!("{DHCP}dhcp-host=02:00:00:00:00:08,{lease}\n");
            let hosts = format!("10.0.0.8 {names}\n");
            let plan = migrated(
                &[(Syntax::Dnsmasq, &options), (Syntax::Hosts, &hosts)],
                &mut Vec::new(),
            );
            assert_eq!(plan.kept.len(), kept, "{lease} beside {names}");
            assert_eq!(disabled(&plan).len(), 2 - kept, "{lease} beside {names}");
        }
    }
}

#[test]
fn a_changed_answer_holds_the_entries_of_its_name_or_address() {
    let text = "domain=lan\nhost-record=nas,10.0.0.7\nhost-record=cloud.lan,10.0.0.7\ncname=files.lan,nas.lan\n\
                address=/app.lan/10.0.0.8\nhost-record=proxy.lan,10.0.0.8\ntxt-record=a.example.org,nas\n";
    let files = files(&[(Syntax::Dnsmasq, text)]);
    for (name, address, lines) in [
        ("nas.lan", "", &[2, 3, 4][..]),
        ("files.lan", "10.0.0.7", &[4]),
        ("x.app.lan", "10.0.0.8", &[5]),
        ("8.0.0.10.in-addr.arpa", "", &[5, 6]),
        ("box.lan", "10.0.0.8", &[5, 6]),
        ("x.a.example.org", "", &[7]),
        ("example.org", "", &[7]),
        ("example.com", "", &[]),
    ] {
        let change = ChangedAnswer {
            name: name.to_owned(),
            addresses: address.parse().into_iter().collect(),
        };
        let held = &Vec::from_iter(suspects(&files, &[change]).unwrap());
        let plan = plan(
            &files,
            Cluster {
                held,
                ..Cluster::default()
            },
        )
        .unwrap();
        assert_eq!(
            Vec::from_iter(plan.held.iter().map(|entry| entry.line)),
            lines,
            "{name}"
        );
        for entry in &plan.held {
            assert!(!disabled(&plan).contains(&entry.text.as_str()), "{name}");
        }
    }
}

#[test]
fn a_lease_gets_its_name_back_only_while_its_device_has_it() {
    let saved =
        migrate::LeaseNames::parse("1 a 10.0.0.1 box *\n1 b 10.0.0.2 * *\n1 c 10.0.0.3 tv *\n");
    let present = "2 a 10.0.0.1 one *\n1 b 10.0.0.2 two *\n1 d 10.0.0.3 pc *\nduid 00\n";
    let restored = |with_renewed| saved.lasting(present, with_renewed).restored(present);
    assert_eq!(
        restored(true),
        present.replace("one", "box").replace("two", "*")
    );
    assert_eq!(restored(false), present.replace("two", "*"));
}

#[test]
fn a_lease_has_its_name_until_its_expiry() {
    for (expiry, name, expected) in [
        (0, "pi", true),
        (100, "pi", false),
        (101, "pi", true),
        (0, "*", false),
    ] {
        let line = format!("{expiry} 02:00:00:00:00:21 10.0.0.8 {name} *");
        assert_eq!(
            migrate::LeaseNames::parse(&line).has_name_at(100),
            expected,
            "{line}"
        );
    }
}

#[test]
fn several_reverse_names_of_an_address_move_together() {
    let text = "local-data: \"a.lan A 10.0.0.9\"\nlocal-data-ptr: \"10.0.0.9 a.lan\"\nlocal-data-ptr: \"10.0.0.9 b.lan\"\n";
    let plan = migrated(&[(Syntax::Unbound, text)], &mut Vec::new());
    assert_eq!(plan.rows.len(), 3);
    assert_eq!(disabled(&plan).len(), 3);
}

#[test]
fn a_cname_gets_the_addresses_of_its_target_from_both_the_settings_and_the_cluster() {
    let mut cluster = Vec::new();
    migrated(&[(Syntax::Hosts, "10.0.0.8 nas.lan")], &mut cluster);
    let text = "host-record=nas.lan,fd00::8\ncname=files.lan,nas.lan\n";
    let plan = migrated(&[(Syntax::Dnsmasq, text)], &mut cluster);
    assert_eq!(
        rows(&plan),
        ["fd00::8 nas.lan files.lan", "10.0.0.8 nas.lan files.lan"]
    );
    assert_eq!(disabled(&plan).len(), 2);
}

#[test]
fn the_counts_agree_with_the_imported_hosts_and_records() {
    let text = "address=/app.lan/10.0.0.9\nhost-record=nas.lan,10.0.0.7\nptr-record=7.0.0.10.in-addr.arpa,nas.lan\ntxt-record=note.lan,a\n";
    let plan = migrated(&[(Syntax::Dnsmasq, text)], &mut Vec::new());
    assert_eq!(
        plan.counts.to_string(),
        "2 hosts, 1 wildcard, 1 record and 1 reverse name"
    );
    assert_eq!(Vec::from_iter(plan.record_names), ["*.app.lan", "note.lan"]);
}

#[test]
fn the_names_below_a_host_keep_the_nearest_wildcard() {
    let text = "address=/*.lan/10.0.0.9\naddress=/*.lab.lan/10.0.0.6\nlocal=/tv.lan/\ncname=files.lan,nas.lan\n\
                host-record=nas.lan,pc.lab.lan,tv.lan,nas.home,10.0.0.8\n";
    let plan = migrated(&[(Syntax::Dnsmasq, text)], &mut Vec::new());
    let records = plan.rows.iter().filter(|(_, row)| row.is_record());
    assert_eq!(
        Vec::from_iter(records.map(|(_, row)| format!("{} {}", row.name(), row.data))),
        [
            "*.lan 10.0.0.9",
            "*.lab.lan 10.0.0.6",
            "*.files.lan 10.0.0.9",
            "*.nas.lan 10.0.0.9",
            "*.pc.lab.lan 10.0.0.6"
        ]
    );
}

#[test]
fn a_wildcard_is_repeated_below_at_most_fifty_hosts() {
    for (count, repeated) in [(50, 50), (51, 0)] {
        let mut lines = vec!["address=/*.lan/10.0.1.9\n".to_owned()];
        lines.extend(
            (1..=count).map(|number| format!("host-record=h{number}.lan,10.0.0.{number}\n")),
        );
        let plan = migrated(&[(Syntax::Dnsmasq, &lines.concat())], &mut Vec::new());
        assert_eq!(plan.repeated_wildcards.len(), repeated);
        assert_eq!(plan.rows.len(), 1 + count + repeated);
    }
}

#[test]
fn a_device_with_a_new_static_lease_in_pi_hole_gets_no_old_one_back() {
    let settings = |address| {
        format!(
            "[dns]\nhosts = []\n[dhcp]\nactive = true\nstart = \"10.0.0.100\"\nend = \"10.0.0.200\"\n\
             hosts = [\"00:11:22:33:44:55,{address},tv\"]\n"
        )
    };
    let plan = migrated(&[(Syntax::PiHole, &settings("10.0.0.9"))], &mut Vec::new());
    let current = settings("10.0.0.88");
    assert_eq!(returned(&plan, &[(Syntax::PiHole, &current)]).0, current);
}

#[test]
fn a_name_that_pi_hole_has_again_gets_no_old_address_back() {
    let settings = |hosts, cnames| format!("[dns]\nhosts = [{hosts}]\ncnameRecords = [{cnames}]\n");
    let before = settings(
        r#""10.0.0.9 git.lan web.lan","fd00::9 git.lan""#,
        r#""code.lan,git.lan""#,
    );
    let plan = migrated(&[(Syntax::PiHole, &before)], &mut Vec::new());
    let current = settings(r#""10.0.0.88 Git.lan code.lan""#, "");
    let hosts = r#""10.0.0.9 web.lan","fd00::9 git.lan","10.0.0.88 Git.lan code.lan""#;
    assert_eq!(
        returned(&plan, &[(Syntax::PiHole, &current)]).0,
        settings(hosts, "")
    );
}

/// The first of the `present` files after its entries have returned, and how many of them newer ones supersede.
fn returned(plan: &Plan, present: &[(Syntax, &str)]) -> (String, usize) {
    let newer = NewerEntries::find(&files(present), &plan.edits, &plan.unedited_entries).unwrap();
    let returned = newer
        .restored(plan.edits.first().unwrap(), present.first().unwrap().1)
        .unwrap();
    (returned.text, returned.superseded.len())
}

/// The first of the `present` files after a removal and a new installation.
fn reinstalled(plan: &Plan, present: &[(Syntax, &str)]) -> String {
    let edit = plan.edits.first().unwrap();
    let newer = NewerEntries::find(&files(present), &plan.edits, &plan.unedited_entries).unwrap();
    let returned = newer.restored(edit, present.first().unwrap().1).unwrap();
    let text = without_remainders(&edit.file_with(&returned.text), &returned.remainders).unwrap();
    disabled_again(edit, &text).unwrap()
}

fn enabled(text: &str) -> String {
    Vec::from_iter(text.lines().filter(|line| !line.starts_with(MARK))).join("\n")
}

#[test]
fn an_entry_returns_without_what_a_newer_file_defines() {
    use Syntax::{Dnsmasq, Hosts, Unbound};
    const LEASE: &str = "dhcp-host=02:00:00:00:00:08,10.0.0.8,tv";
    const HOST: &str = "host-record=a.lan,10.0.0.7";
    const NEW_HOST: &str = "host-record=A.lan,10.0.0.88";
    const DATA: &str = "local-data: 'a.x.lan. A 10.0.0.7'";
    let cases = [
        (Dnsmasq, HOST, NEW_HOST, ""),
        (Dnsmasq, HOST, "host-record=a.lan,fd00::1", HOST),
        (Dnsmasq, HOST, "txt-record=a.lan,text", HOST),
        (Dnsmasq, HOST, "cname=a.lan,b.lan", ""),
        (Dnsmasq, HOST, "address=/a.lan/10.0.0.88", ""),
        (Dnsmasq, HOST, "address=/*.a.lan/10.0.0.88", HOST),
        (
            Dnsmasq,
            "host-record=a.lan,b.lan,10.0.0.7",
            NEW_HOST,
            "host-record=b.lan,10.0.0.7",
        ),
        (
            Dnsmasq,
            "address=/a.lan/b.lan/10.0.0.7",
            "address=/*.a.lan/10.0.0.88",
            "address=/b.lan/10.0.0.7",
        ),
        (Dnsmasq, "txt-record=a.lan,old", "txt-record=a.lan,new", ""),
        (Dnsmasq, LEASE, LEASE, ""),
        (Hosts, "10.0.0.7 a b # attic", NEW_HOST, "10.0.0.7 b"),
        (Hosts, "10.0.0.7 a", HOST, "10.0.0.7 a"),
        (Hosts, "10.0.0.7 a", "host-record=a,10.0.0.7", "10.0.0.7 a"),
        (Hosts, "10.0.0.7 a", "host-record=a,a.lan,10.0.0.7", ""),
        (Hosts, "10.0.0.7 tv.lan", LEASE, ""),
        (Hosts, "10.0.0.8 tv.lan", LEASE, "10.0.0.8 tv.lan"),
        (Unbound, DATA, "local-zone: 'x.lan.' redirect", ""),
        (Unbound, DATA, "local-zone: 'a.x.lan' redirect", DATA),
        (
            Unbound,
            DATA,
            "local-zone: lan redirect\nlocal-zone: x.lan static",
            DATA,
        ),
        (
            Unbound,
            "local-data: 'a.lan. A 10.0.0.7'\nlocal-data-ptr: '10.0.0.7 a.lan'",
            "local-data: 'a.lan 60 IN A 10.0.0.88'",
            "",
        ),
        (
            Unbound,
            "local-data: 'a.lan. A 10.0.0.7'",
            "view:\nlocal-data: 'a.lan A 10.0.0.88'",
            "local-data: 'a.lan. A 10.0.0.7'",
        ),
    ];
    for (syntax, old, new, expected) in cases {
        assert_returns_as(syntax, old, new, expected);
    }
}

#[test]
fn a_newer_entry_wins_only_for_its_ip_version() {
    const LEASE: &str = "dhcp-host=02:00:00:00:00:08,10.0.0.8,tv";
    const NEW_HOST: &str = "host-record=a.lan,10.0.0.88";
    for (old, new, expected) in [
        (
            "host-record=a.lan,10.0.0.7,fd00::7",
            NEW_HOST,
            "host-record=a.lan,fd00::7",
        ),
        (
            "host-record=a.lan,b.lan,10.0.0.7,fd00::7",
            NEW_HOST,
            "host-record=b.lan,10.0.0.7\nhost-record=a.lan,b.lan,fd00::7",
        ),
        (LEASE, "dhcp-host=02:00:00:00:00:08,[::5]", LEASE),
        (LEASE, "dhcp-host=02:00:00:00:00:08,[::5],10.0.0.9", ""),
    ] {
        assert_returns_as(Syntax::Dnsmasq, old, new, expected);
    }
}

/// Checks what returns of `old` beside a file with `new`, also when that is repeated and taken back.
fn assert_returns_as(syntax: Syntax, old: &str, new: &str, expected: &str) {
    use Syntax::{Dnsmasq, Unbound};
    let (main, options) = if syntax == Unbound {
        (Unbound, String::new())
    } else {
        (Dnsmasq, format!("{DHCP}expand-hosts\n"))
    };
    let plan = migrated(&[(syntax, old), (main, &options)], &mut Vec::new());
    let beside_new = |text: &str| returned(&plan, &[(syntax, text), (main, &options), (main, new)]);

    let (text, superseded) = beside_new(&plan.edits.first().unwrap().after);
    assert_eq!(enabled(&text), expected, "{old} beside {new}");
    assert_eq!(superseded == 0, old == expected, "{old} beside {new}");
    assert_eq!(beside_new(&text).0, text);
    let present = [
        (syntax, plan.edits.first().unwrap().after.as_str()),
        (main, &options),
        (main, new),
    ];
    assert_eq!(enabled(&reinstalled(&plan, &present)), "");
}

#[test]
fn an_entry_that_the_migration_has_left_is_not_newer() {
    let old = "10.0.0.7 nas.lan\n";
    let left = (Syntax::Hosts, "10.0.0.8 nas.lan\n");
    let mut files = files(&[(Syntax::Hosts, old), left]);
    files[1].is_writable = false;
    let plan = planned(&files, &[]);
    let present = [(Syntax::Hosts, plan.edits[0].after.as_str()), left];
    assert_eq!(returned(&plan, &present), (old.to_owned(), 0));
}

#[test]
fn a_newer_section_of_openwrt_wins() {
    let section = |names, address| {
        format!("\nconfig domain\n\toption name '{names}'\n\toption ip '{address}'\n")
    };
    let before = format!("config dnsmasq\n{}", section("nas.lan git.lan", "10.0.0.7"));
    let plan = migrated(&[(Syntax::Uci, &before)], &mut Vec::new());
    let current = format!("config dnsmasq\n{}", section("git.lan", "10.0.0.88"));
    let (text, _) = returned(&plan, &[(Syntax::Uci, &current)]);
    let again = reinstalled(&plan, &[(Syntax::Uci, &current)]);
    assert_eq!(enabled(&again), current);
    assert_eq!(text, current + &section("nas.lan", "10.0.0.7"));
}

#[test]
fn a_part_of_an_openwrt_host_record_is_disabled_again() {
    let before = "config dnsmasq\nconfig hostrecord\n\toption name 'a.lan b.lan'\n\toption ip '10.0.0.7 fd00::7'\n";
    let plan = migrated(&[(Syntax::Uci, before)], &mut Vec::new());
    let present = [
        (Syntax::Uci, "config dnsmasq\n"),
        (Syntax::Hosts, "10.0.0.88 a.lan"),
    ];
    let (text, _) = returned(&plan, &present);
    assert!(
        text.contains("'a.lan b.lan'\n\toption ip 'fd00::7'"),
        "{text}"
    );
    assert_eq!(
        enabled(&reinstalled(&plan, &present)).trim(),
        "config dnsmasq"
    );
}

#[test]
fn parts_of_pi_hole_entries_return_until_the_next_installation() {
    let settings = |hosts: &str, record: &str, lines: &str| {
        format!(
            "[dns]\nhosts = [{hosts}]\nhostRecord = \"{record}\"\n[misc]\ndnsmasq_lines = [{lines}]\n"
        )
    };
    let before = settings(r#""10.0.0.9 b.lan c.lan""#, "a.lan,10.0.0.7,fd00::7", "");
    let plan = migrated(&[(Syntax::PiHole, &before)], &mut Vec::new());
    let record = "a.lan,b.lan,10.0.0.88";
    let current = settings("", record, "");
    let present = [(Syntax::PiHole, current.as_str())];
    assert_eq!(
        returned(&plan, &present).0,
        settings(
            r#""10.0.0.9 c.lan""#,
            record,
            r#""host-record=a.lan,fd00::7""#
        )
    );
    assert_eq!(reinstalled(&plan, &present), current);
}

#[test]
fn an_invalid_file_does_not_keep_the_entries_of_others_away() {
    let plan = migrated(
        &[(Syntax::Hosts, "10.0.0.7 a.lan b.lan\n")],
        &mut Vec::new(),
    );
    let present = [
        (Syntax::Hosts, plan.edits[0].after.as_str()),
        (Syntax::PiHole, "[dns"),
        (Syntax::Hosts, "10.0.0.88 a.lan"),
    ];
    assert_eq!(enabled(&returned(&plan, &present).0), "10.0.0.7 b.lan");
    let newer = NewerEntries::find(&files(&present), &plan.edits, &[]).unwrap();
    assert_eq!(newer.skipped[0].path, "/etc/1");
}

#[test]
fn a_host_that_is_back_verbatim_wins_only_in_its_file() {
    let first = "10.0.0.7 a.lan\n";
    let second = "10.0.0.8 a.lan\n";
    let plan = migrated(
        &[(Syntax::Hosts, &format!("{first}{second}"))],
        &mut Vec::new(),
    );
    let current = format!("{}{second}", plan.edits[0].after);
    assert_eq!(
        returned(&plan, &[(Syntax::Hosts, &current)]),
        (current.clone(), 1)
    );

    // An interrupted run has restored the second file.
    let plan = migrated(
        &[(Syntax::Hosts, first), (Syntax::Hosts, second)],
        &mut Vec::new(),
    );
    let present = [
        (Syntax::Hosts, plan.edits[0].after.as_str()),
        (Syntax::Hosts, second),
    ];
    assert_eq!(returned(&plan, &present), (first.to_owned(), 0));
}

#[test]
fn a_redirect_zone_returns_unless_newer_data_would_keep_unbound_from_starting() {
    let data = "local-data: 'x.lan A 10.0.0.7'";
    let old = format!("local-zone: 'x.lan' redirect\n{data}");
    let below = "local-data: 'a.x.lan A 10.0.0.8'";
    assert_returns_as(Syntax::Unbound, &old, below, data);
    let with_zone = format!("local-zone: a.x.lan static\n{below}");
    assert_returns_as(Syntax::Unbound, &old, &with_zone, &old);
}

#[test]
fn a_redirect_zone_stays_unless_it_has_only_addresses() {
    for data in [
        "",
        "local-data: 'x.lan A 10.0.0.7'\nlocal-data: 'x.lan TXT a'\n",
    ] {
        let text = format!("server:\nlocal-zone: 'x.lan' redirect\n{data}");
        assert_eq!(planned(&files(&[(Syntax::Unbound, &text)]), &[]).edits, []);
    }
}

#[test]
fn a_static_lease_with_both_ip_versions_never_has_to_return() {
    let text = format!("{DHCP}dhcp-host=02:00:00:00:00:08,10.0.0.8,[fd00::8],tv\n");
    assert_eq!(planned(&files(&[(Syntax::Dnsmasq, &text)]), &[]).edits, []);
}

#[test]
fn a_static_lease_that_odhcpd_reads_is_copied_and_stays() {
    for (dhcpv6, stays) in [("server", true), ("disabled", false)] {
        let text = format!(
            "config dnsmasq\noption domain lan\nconfig dhcp lan\noption dhcpv6 {dhcpv6}\n\
             config host\noption name tv\noption mac 02:00:00:00:00:07\noption ip 10.0.0.7\n"
        );
        let plan = migrated(&[(Syntax::Uci, &text)], &mut Vec::new());
        assert!(plan.rows[0].1.mac.is_some());
        assert_eq!(plan.edits.is_empty(), stays);
    }
}

#[test]
fn a_static_lease_and_a_line_with_its_full_name_are_one_host() {
    let options =
        "domain=lan\ndhcp-range=10.0.0.50,10.0.0.99\ndhcp-host=02:00:00:00:00:07,10.0.0.7,tv\n";
    let texts = [
        (Syntax::Dnsmasq, options),
        (Syntax::Hosts, "10.0.0.7 tv.lan\n"),
    ];
    let plan = migrated(&texts, &mut Vec::new());
    assert_eq!(rows(&plan), ["10.0.0.7 tv.lan tv 02:00:00:00:00:07"]);
}

fn moved_to_uci(text: &str, hosts: &mut Vec<String>, directives: &mut Vec<String>) -> String {
    let text = migrate::entries::move_directives_to_uci(text, hosts, directives);
    migrate::entries::move_hosts_to_uci(&text, hosts)
}

#[test]
fn kept_names_become_sections_of_openwrt_once() {
    let moved = |text: &str| {
        let mut hosts = vec!["10.0.0.7 tv.lan".to_owned()];
        let lines = "dhcp-host=02:00:00:00:00:07,10.0.0.7 cname=films.lan,tv.lan mx-host=lan,tv.lan,5 \
            srv-host=_a._tcp.lan,tv.lan,80,1,2 address=/*.apps.lan/10.0.0.9 expand-hosts txt-record=lan,a";
        let mut directives = lines.split(' ').map(str::to_owned).collect();
        let text = moved_to_uci(text, &mut hosts, &mut directives);
        assert!(hosts.is_empty());
        assert_eq!(directives, ["expand-hosts", "txt-record=lan,a"]);
        text
    };
    let text = moved("config dnsmasq");
    for part in [
        "config dnsmasq\n\tlist address '/*.apps.lan/10.0.0.9'\n",
        "config domain\n\toption name 'tv.lan'\n\toption ip '10.0.0.7'\n",
        "config host\n\toption mac '02:00:00:00:00:07'\n\toption ip '10.0.0.7'\n",
    ] {
        assert!(text.contains(part), "{text}");
    }
    assert_eq!(moved(&text), text);

    // A section that the user has edited is not deleted again.
    let added = migrate::entries::uci_entries(&text);
    let edited = text.replace("option relay 'tv.lan'", "option relay 'nas.lan'");
    assert_eq!(
        migrate::entries::without_uci_entries(&edited, &added),
        "config dnsmasq\n\nconfig mxhost\n\toption domain 'lan'\n\toption relay 'nas.lan'\n\toption pref '5'\n"
    );
}

#[test]
fn the_kept_name_of_a_device_is_only_in_its_static_lease() {
    let server = "config dnsmasq\n\toption domain 'lan'\n";
    let moved = |sections: &str, names: &str| {
        let mut hosts = vec![format!("10.0.0.7 {names}")];
        let mut directives = Vec::new();
        if sections.is_empty() {
            directives.push("dhcp-host=02:00:00:00:00:07,10.0.0.7".to_owned());
        }
        let text = format!("{server}{sections}");
        moved_to_uci(&text, &mut hosts, &mut directives).replace(server, "")
    };
    let row =
        |names: &str| format!("\nconfig domain\n\toption name '{names}'\n\toption ip '10.0.0.7'\n");
    let lease = "\nconfig host\n\toption mac '02:00:00:00:00:07'\n\toption name 'tv'\n\toption ip '10.0.0.7'\n";
    let answering = format!("{lease}\toption dns '1'\n");

    for sections in ["", lease, lease.trim_end(), &answering] {
        assert_eq!(moved(sections, "tv.lan tv"), answering);
    }
    assert_eq!(
        moved(lease, "TV.lan films.lan"),
        answering + &row("films.lan")
    );

    for other in [
        lease.replace("0.7", "0.8"),
        format!("{lease}\toption enable '0'\n"),
        format!("{lease}\toption instance 'guest'\nconfig dnsmasq 'guest'\n"),
    ] {
        assert_eq!(moved(&other, "tv.lan"), other.clone() + &row("tv.lan"));
    }
    for name in ["tv", "tv.example", "12h.lan", "ignore.lan"] {
        let unnamed = lease.replace("\toption name 'tv'\n", "");
        assert_eq!(moved("", name), unnamed + &row(name));
    }
}

/// Plans for the dnsmasq of a node.
fn beside_node(texts: &[(Syntax, &str)], rows: &[Host], removed: &Removed) -> Plan {
    let cluster = Cluster {
        rows,
        covers_address_lines: true,
        removed: Some(removed),
        ..Cluster::default()
    };
    plan(&files(texts), cluster).unwrap()
}

#[test]
fn an_address_line_is_imported_once_and_stays_unless_an_added_line_replaces_it() {
    let removed = Removed::default();
    for file in [
        (Syntax::Dnsmasq, "address=/apps.lan/10.0.0.9\n"),
        (
            Syntax::PiHole,
            "[dns]\nhosts = []\n[misc]\ndnsmasq_lines = [\"address=/apps.lan/10.0.0.9\"]\n",
        ),
        (
            Syntax::Uci,
            "config dnsmasq\n\tlist address '/apps.lan/10.0.0.9'\n",
        ),
    ] {
        let first = beside_node(&[file], &[], &removed);
        assert_eq!(rows(&first), ["10.0.0.9 apps.lan", "10.0.0.9 *.apps.lan"]);
        assert_eq!((first.edits.len(), first.fallbacks.len()), (0, 1));
        assert!(first.record_names.is_empty());

        let replaced = with_added_lines(&files(&[file]));
        assert_eq!(rows(&replaced), rows(&first));
        assert_eq!((replaced.edits.len(), replaced.fallbacks.len()), (1, 0));
        assert!(replaced.record_names.is_empty());

        let mut cluster = Vec::new();
        migrated(&[file], &mut cluster);
        let second = beside_node(&[file], &cluster, &removed);
        assert!(
            second.is_empty() && second.counts.total() == 0,
            "{second:#?}"
        );
    }
}

fn with_added_lines(files: &[SettingsFile]) -> Plan {
    let cluster = Cluster {
        covers_address_lines: true,
        adds_fallbacks: true,
        ..Cluster::default()
    };
    plan(files, cluster).unwrap()
}

#[test]
fn address_lines_stay_in_a_read_only_file_and_above_the_limit_of_added_lines() {
    for (count, is_writable, staying) in [(64, true, 0), (65, true, 65), (1, false, 1)] {
        let lines = (0..count).map(|number| format!("address=/a{number}.lan/10.0.0.9\n"));
        let mut files = files(&[(Syntax::Dnsmasq, &String::from_iter(lines))]);
        files[0].is_writable = is_writable;
        let plan = with_added_lines(&files);
        assert_eq!(plan.fallbacks.len(), staying);
        assert!(plan.manual.is_empty() && plan.record_names.is_empty());
    }
}

#[test]
fn the_address_line_of_dns_connect_is_no_entry() {
    let text =
        "config dnsmasq\n\tlist address '/*.apps.lan/fallback.router-hosts.invalid/10.0.0.9'\n";
    let plan = beside_node(&[(Syntax::Uci, text)], &[], &Removed::default());
    assert!(plan.is_empty() && plan.counts.total() == 0, "{plan:#?}");
}

#[test]
fn a_wildcard_that_no_line_can_answer_alike_needs_the_node() {
    let text = "address=/*.a.lan/10.0.0.9\naddress=/b.lan/10.0.0.9\naddress=/*.b.lan/10.0.0.8\n";
    let plan = beside_node(&[(Syntax::Dnsmasq, text)], &[], &Removed::default());
    assert_eq!(plan.fallbacks, []);
    assert_eq!(Vec::from_iter(plan.record_names), ["*.a.lan", "*.b.lan"]);
}

#[test]
fn the_line_of_a_deleted_wildcard_is_disabled_unless_its_import_was_taken_back() {
    let line = "address=/apps.lan/10.0.0.9";
    let mut cluster = Vec::new();
    migrated(&[(Syntax::Dnsmasq, line)], &mut cluster);
    let deletion = [Difference {
        before: cluster.pop().map(Into::into),
        after: None,
    }];
    for (text, action, request, is_disabled) in [
        (line, "delete", "1", true),
        (line, "undo", "1", false),
        (line, "import", "migrate-1", false),
        ("address=/apps.lan/new.lan/10.0.0.9", "delete", "1", false),
    ] {
        let mut removed = Removed::default();
        removed.add_change(action, &RequestId::parse(request).unwrap(), &deletion);
        let plan = beside_node(&[(Syntax::Dnsmasq, text)], &cluster, &removed);
        assert_eq!(disabled(&plan) == [text], is_disabled, "{text} {action}");
        assert_eq!(plan.rows.is_empty(), is_disabled, "{text} {action}");
    }
}

//! The rows and the disabled lines for the whole settings of a resolver.

use entries::{
    Cluster, Edit, EntryGroups, Marks, Remark, SettingsFile, Syntax, disabled_again, own_rows,
    restored,
};
use hosts::{Address, HostFields};
use hosts_formats::mark;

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

/// What becomes of the entries if the cluster follows them, and then all their names are edited elsewhere.
#[derive(Debug)]
pub(crate) struct Moved {
    pub(crate) rows: Vec<HostFields>,
    /// The entries that the cluster does not take.
    pub(crate) local: Vec<Remark>,
    pub(crate) edits: Vec<Edit>,
}

/// The result for a cluster with a node at 10.0.0.2.
pub(crate) fn moved_files(files: &[SettingsFile]) -> Moved {
    let cluster = Cluster {
        node_addresses: &[Address::parse("10.0.0.2").unwrap()],
        ..Cluster::default()
    };
    let keys = |row: &HostFields| [format!("{} {}", row.name(), row.data)];
    let groups = EntryGroups::of(files, cluster, keys, |_| "read-only".to_owned()).unwrap();
    let disabling = groups.disable(&groups.keys().cloned().collect()).unwrap();
    for edit in &disabling.edits {
        assert_eq!(disabled_again(edit, &edit.before).unwrap(), edit.after);
    }

    let own = own_rows(files).unwrap();
    let mut local = own.local;
    local.extend(own.local_leases.into_iter().map(|(_, remark)| remark));
    Moved {
        rows: own.rows.into_iter().map(|row| row.fields).collect(),
        local,
        edits: disabling.edits,
    }
}

pub(crate) fn moved(texts: &[(Syntax, &str)]) -> Moved {
    moved_files(&files(texts))
}

pub(crate) fn rows(plan: &Moved) -> Vec<String> {
    let mut lines = Vec::new();
    for row in &plan.rows {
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

pub(crate) fn disabled(plan: &Moved) -> Vec<&str> {
    let lines = plan.edits.iter().flat_map(|edit| edit.after.lines());
    lines.filter_map(mark::disabled_text).collect()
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
        let plan = moved(&texts);
        assert_eq!(
            rows(&plan),
            [
                "10.0.0.8 door # Garage",
                expected,
                "10.0.0.7 nas.lan nas 02:00:00:00:00:07 # attic"
            ]
        );
    }
}

#[test]
fn block_lists_ignored_entries_and_our_own_lines_stay() {
    let sink: String = (0..1001)
        .map(|number| format!("10.0.0.99 ad{number}.example\n"))
        .collect();
    let options = "address=/a.example/0.0.0.0\naddress=/b.example/#\naddress=/c.example/\ndhcp-host=02:00:00:00:00:07,10.0.0.7,nas\n";
    let hosts = "127.0.1.1 pi\nff02::1 ip6-allnodes\n# BEGIN router-hosts\n10.0.0.3 ours.lan\n# END router-hosts\n10.0.0.4 tv.lan\n";
    let plan = moved(&[
        (Syntax::Dnsmasq, options),
        (Syntax::Hosts, hosts),
        (Syntax::Hosts, &sink),
    ]);
    assert_eq!(rows(&plan), ["10.0.0.4 tv.lan"]);
    assert_eq!(disabled(&plan), ["10.0.0.4 tv.lan"]);
}

#[test]
fn a_static_lease_stays_for_a_node_for_its_options_and_to_override_another() {
    let leases = "02:00:00:00:00:02,10.0.0.2,pi\n02:00:00:00:00:03,10.0.0.3,tv,set:kids\n02:00:00:00:00:04,10.0.0.4,pc\n\
                  02:00:00:00:00:04,10.0.0.5,pc\n02:00:00:00:00:06,10.0.0.6,nas\n";
    let plan = moved(&[(Syntax::Dnsmasq, DHCP), (Syntax::DhcpHosts, leases)]);
    assert_eq!(disabled(&plan), ["02:00:00:00:00:06,10.0.0.6,nas"]);
}

#[test]
fn restoring_keeps_later_lines_and_names_a_changed_one() {
    let plan = moved(&[(Syntax::Hosts, "10.0.0.7 nas\r\n10.0.0.8 tv")]);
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
fn an_enabled_line_keeps_only_its_own_comment_and_gets_a_new_mark() {
    let enabled = |line: &str| mark::disabled(line, 41).replacen('#', "", 1);
    let lines = [
        "host-record=nas.lan,10.0.0.7 # attic",
        "host-record=tv.lan,10.0.0.8",
    ];
    let plan = moved(&[(Syntax::Dnsmasq, &lines.map(enabled).join("\n"))]);
    assert_eq!(rows(&plan), ["10.0.0.7 nas.lan # attic", "10.0.0.8 tv.lan"]);
    assert_eq!(disabled(&plan), lines);
    assert!(!plan.edits[0].after.contains("router-hosts 41:"));
}

#[test]
fn an_edit_of_version_0_10_is_repeated_and_taken_back_with_its_comment() {
    let edit = Edit {
        path: "/etc/hosts".to_owned(),
        syntax: Syntax::Hosts,
        before: "10.0.0.7 nas\n".to_owned(),
        after: "# moved to router-hosts: 10.0.0.7 nas\n".to_owned(),
    };
    let later = |text: &str| format!("{text}10.0.0.8 tv\n");
    let repeated = disabled_again(&edit, &later(&edit.before)).unwrap();
    assert_eq!(repeated, later(&edit.after));
    let enabled = restored(Syntax::Hosts, &edit, &repeated).unwrap();
    assert_eq!(enabled, later(&edit.before));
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
    let plan = moved(&[(Syntax::PiHole, PIHOLE)]);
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
fn sections_of_openwrt_return_after_uci_has_dropped_the_comments() {
    let text = "config dnsmasq\n\toption domain 'lan'\n\toption expandhosts '1'\n\tlist address '/app.lan/10.0.0.9'\n\n\
                config host\n\toption name 'tv'\n\toption mac '02:00:00:00:00:08'\n\toption ip '10.0.0.8'\n\n\
                config dhcp 'lan'\n\nconfig domain\n\toption name 'nas'\n\toption ip '10.0.0.7'\n";
    let plan = moved(&[(Syntax::Uci, text)]);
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
    let marks_in = |text: &str| {
        let mut marks = Marks::default();
        marks.add(Syntax::Uci, text);
        marks.numbers
    };
    assert_eq!(marks_in(&edit.after).len(), 1);
    assert_eq!(marks_in(&committed), marks_in(&edit.after));

    let back = restore(&committed);
    assert_eq!(marks_in(&back), [].into());
    assert_eq!(moved(&[(Syntax::Uci, &back)]).rows, plan.rows);
    assert_eq!(restore(&back), back);
    let again = disabled_again(edit, &back).unwrap();
    assert_eq!(moved(&[(Syntax::Uci, &again)]).rows, []);
}

#[test]
fn unbound_keeps_its_views_and_its_cname_records_and_a_redirect_zone_becomes_a_wildcard() {
    let main = "server:\nlocal-zone: \"app.lan\" redirect\nlocal-zone: \"ads.example\" redirect\nview:\nname: kids\ninclude: /etc/2\n";
    let data = "local-data: \"app.lan A 10.0.0.9\"\nlocal-data: \"nas.lan A 10.0.0.7\" # attic\n\
                local-data: \"www.lan CNAME example.org\"\nlocal-data: \"ads.example A 0.0.0.0\"\nlocal-data-ptr: \"10.0.0.7 nas.lan\"\n";
    let view = "local-data: \"tv.lan A 10.0.0.8\"\n";
    let plan = moved(&[main, data, view].map(|text| (Syntax::Unbound, text)));
    assert_eq!(
        rows(&plan),
        [
            "10.0.0.9 app.lan",
            "10.0.0.7 nas.lan # attic",
            "10.0.0.9 *.app.lan"
        ]
    );
    assert_eq!(disabled(&plan).len(), 4);
    let kept = Vec::from_iter(plan.local.iter().map(|remark| remark.text.as_str()));
    let cname = "local-data: \"www.lan CNAME example.org\"";
    assert_eq!(kept, [cname, "include: /etc/2"]);
}

#[test]
fn entries_whose_host_would_give_new_answers_are_not_imported() {
    let text = "dhcp-host=02:00:00:00:00:04,10.0.0.4,old\ndhcp-host=02:00:00:00:00:04,10.0.0.5,pc\n\
                dhcp-host=02:00:00:00:00:06,10.0.0.6,10.0.0.7,two\naddress=/app.lan/127.0.0.1\n";
    let plan = moved(&[(Syntax::Dnsmasq, DHCP), (Syntax::Dnsmasq, text)]);
    assert_eq!(rows(&plan), ["10.0.0.5 pc.lan pc 02:00:00:00:00:04"]);
    assert_eq!(plan.edits, []);
    assert_eq!(
        Vec::from_iter(plan.local.iter().map(|entry| entry.line)),
        [1, 3]
    );
}

#[test]
fn a_static_lease_stays_if_its_address_has_another_first_name() {
    let lease = "10.0.0.8,nas";
    for (names, kept) in [
        ("cloud.lan nas", 1),
        ("nas.example.net nas", 1),
        ("NAS.lan nas", 0),
        ("nas cloud", 0),
    ] {
        let options = format!("{DHCP}dhcp-host=02:00:00:00:00:08,{lease}\n");
        let hosts = format!("10.0.0.8 {names}\n");
        let plan = moved(&[(Syntax::Dnsmasq, &options), (Syntax::Hosts, &hosts)]);
        let has_lease = disabled(&plan)
            .iter()
            .any(|line| line.starts_with("dhcp-host"));
        assert_eq!(has_lease, kept == 0, "{lease} beside {names}");
    }
}

#[test]
fn several_reverse_names_of_an_address_move_together() {
    let text = "local-data: \"a.lan A 10.0.0.9\"\nlocal-data-ptr: \"10.0.0.9 a.lan\"\nlocal-data-ptr: \"10.0.0.9 b.lan\"\n";
    let plan = moved(&[(Syntax::Unbound, text)]);
    assert_eq!(plan.rows.len(), 3);
    assert_eq!(disabled(&plan).len(), 3);
}

#[test]
fn the_names_below_a_host_keep_the_nearest_wildcard() {
    let text = "address=/*.lan/10.0.0.9\naddress=/*.lab.lan/10.0.0.6\nlocal=/tv.lan/\ncname=files.lan,nas.lan\n\
                host-record=nas.lan,pc.lab.lan,tv.lan,nas.home,10.0.0.8\n";
    let plan = moved(&[(Syntax::Dnsmasq, text)]);
    let records = plan.rows.iter().filter(|row| row.is_record());
    assert_eq!(
        Vec::from_iter(records.map(|row| format!("{} {}", row.name(), row.data))),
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
        let plan = moved(&[(Syntax::Dnsmasq, &lines.concat())]);
        assert_eq!(plan.rows.len(), 1 + count + repeated);
    }
}

#[test]
fn a_redirect_zone_stays_unless_it_has_only_addresses() {
    for data in [
        "",
        "local-data: 'x.lan A 10.0.0.7'\nlocal-data: 'x.lan TXT a'\n",
    ] {
        let text = format!("server:\nlocal-zone: 'x.lan' redirect\n{data}");
        assert_eq!(moved(&[(Syntax::Unbound, &text)]).edits, []);
    }
}

#[test]
fn a_static_lease_with_both_ip_versions_never_has_to_return() {
    let text = format!("{DHCP}dhcp-host=02:00:00:00:00:08,10.0.0.8,[fd00::8],tv\n");
    assert_eq!(moved(&[(Syntax::Dnsmasq, &text)]).edits, []);
}

#[test]
fn a_static_lease_that_odhcpd_reads_stays_only_for_its_own_ipv6_settings() {
    for (option, stays) in [
        ("", false),
        ("option dns 1", false),
        ("option hostid 77", true),
        ("option duid 00030001020000000007", true),
    ] {
        let text = format!(
            "config dnsmasq\noption domain lan\nconfig dhcp lan\noption dhcpv6 server\n\
             config host\noption name tv\noption mac 02:00:00:00:00:07\noption ip 10.0.0.7\n{option}\n"
        );
        let plan = moved(&[(Syntax::Uci, &text)]);
        assert_eq!(plan.edits.is_empty(), stays, "{option}");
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
    let plan = moved(&texts);
    assert_eq!(rows(&plan), ["10.0.0.7 tv.lan tv 02:00:00:00:00:07"]);
}

fn moved_to_uci(text: &str, hosts: &mut Vec<String>, directives: &mut Vec<String>) -> String {
    let text = entries::move_directives_to_uci(text, hosts, directives);
    entries::move_hosts_to_uci(&text, hosts)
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
    let added = entries::uci_entries(&text);
    let edited = text.replace("option relay 'tv.lan'", "option relay 'nas.lan'");
    assert_eq!(
        entries::without_uci_entries(&edited, &added),
        "config dnsmasq\nconfig mxhost\n\toption domain 'lan'\n\toption relay 'nas.lan'\n\toption pref '5'\n"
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

#[test]
fn the_address_line_of_dns_connect_is_no_entry() {
    let text =
        "config dnsmasq\n\tlist address '/*.apps.lan/fallback.router-hosts.invalid/10.0.0.9'\n";
    let plan = moved(&[(Syntax::Uci, text)]);
    assert!(plan.rows.is_empty() && plan.edits.is_empty(), "{plan:#?}");
}

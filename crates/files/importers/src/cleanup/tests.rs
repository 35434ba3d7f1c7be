use super::*;
use crate::{Content, Options};
use entries::readers::Take;
use hosts::Address;

fn cleanup(text: &str, take: Take, needed: Needed<'_>) -> Cleanup {
    let options = Options {
        take,
        ..Options::default()
    };
    let content = Content::read("file", text.into(), options).unwrap();
    content.cleanup(text.as_bytes(), needed).unwrap()
}

const DNSMASQ: &str = "domain=lan
server=1.1.1.1
host-record=nas.lan,10.0.0.5
address=/*.apps.lan/10.0.0.9
cname=www.lan,nas.lan
dhcp-host=02:00:00:00:00:01,attic,10.0.0.11
dhcp-host=02:00:00:00:00:02,tv,10.0.0.12
dhcp-host=02:00:00:00:00:03,02:00:00:00:00:04,laptop,10.0.0.13
dhcp-host=02:00:00:00:00:05,10.1.0.31,desk
dhcp-host=02:00:00:00:00:05,10.2.0.31,desk
host-record=a.lan,b!c.lan,10.0.0.6
address=/fallback.lan/10.0.0.9
";

#[test]
fn only_entries_that_are_imported_whole_can_go() {
    let node = [Address::parse("10.0.0.11").unwrap()];
    let needed = Needed {
        addresses: &node,
        ..Needed::default()
    };
    let found = cleanup(DNSMASQ, Take::All, needed);
    assert_eq!((found.lines, found.for_nodes), (vec![3, 4, 5, 7], vec![6]));
    assert_eq!(cleanup(DNSMASQ, Take::Hosts, needed).lines, [3, 5, 7]);
    let needed = Needed {
        reservations: true,
        records: true,
        ..needed
    };
    assert_eq!(cleanup(DNSMASQ, Take::All, needed).lines, [3, 5]);
}

#[test]
fn a_line_of_unbound_with_more_than_its_entry_stays() {
    let text = r#"server: local-data: "a.lan. A 10.0.0.1"
    local-zone: "lan." static
    local-zone: "apps.lan." redirect # all
    local-data: "apps.lan. A 10.0.0.9"
    local-data-ptr: "10.0.0.9 apps.lan"
    local-data: "lan. NS a.lan."
    local-data:
        "b.lan. A 10.0.0.2"
"#;
    assert_eq!(cleanup(text, Take::All, Needed::default()).lines, [3, 4, 5]);
}

#[test]
fn openwrt_gets_commands_that_delete_nothing_else_when_they_run_again() {
    let text = "config dnsmasq
    option readethers 1
    list address '/*.apps.lan/10.0.0.9'
    list address '/fallback.lan/10.0.0.9'
    list address '/ads.example/'
config domain
    option name nas
    option ip 10.0.0.5
config domain
    option name tv
    option ip 10.0.0.6
    option colour red
config domain
    option name cam
    option ip 10.0.0.7
    option colour red
config cname 'www'
    option cname www
    option target nas
";
    let commands = [
        "while grep -qs . /var/run/rpcd/*/dhcp; do echo 'Apply or revert the unsaved changes in LuCI'; sleep 5; done",
        r#"[ "$(uci -q get dhcp.www.cname)" = www ] && [ "$(uci -q get dhcp.www.target)" = nas ] && uci delete dhcp.www"#,
        r#"[ "$(uci -q get 'dhcp.@domain[0].name')" = nas ] && [ "$(uci -q get 'dhcp.@domain[0].ip')" = 10.0.0.5 ] && uci delete 'dhcp.@domain[0]'"#,
        "uci del_list 'dhcp.@dnsmasq[0].address=/*.apps.lan/10.0.0.9'",
        "uci commit dhcp && /etc/init.d/dnsmasq reload",
    ];
    let found = cleanup(text, Take::All, Needed::default());
    assert_eq!(
        found.means,
        Means::Commands(commands.map(str::to_owned).into())
    );
}

#[test]
fn only_a_deleted_wildcard_that_blocks_nothing_needs_a_fallback_line() {
    for (text, take, expected) in [
        ("address=/*.a.lan/10.0.0.9\n", Take::All, true),
        ("address=/a.lan/10.0.0.9\n", Take::All, false),
        ("address=/a.lan/0.0.0.0\n", Take::All, false),
        (DNSMASQ, Take::Hosts, false),
    ] {
        let found = cleanup(text, take, Needed::default());
        assert_eq!(found.deletes_wildcards, expected, "{text}");
    }
}

#[test]
fn a_static_lease_that_odhcpd_reads_is_not_to_be_deleted() {
    for (dhcpv6, stays) in [("server", true), ("disabled", false)] {
        let text = format!(
            "config dnsmasq\nconfig dhcp lan\noption dhcpv6 {dhcpv6}\n\
             config host\noption name tv\noption mac 02:00:00:00:00:01\noption ip 10.0.0.6\n"
        );
        let found = cleanup(&text, Take::All, Needed::default());
        assert_eq!(found.lines.is_empty(), stays, "{dhcpv6}");
    }
}

#[test]
fn pi_hole_gets_its_lists_without_the_imported_entries() {
    let text = r#"[dns]
hosts = [
    "10.0.0.5 nas.lan",
    "10.0.0.6 it's.lan",
]
cnameRecords = []
[misc]
dnsmasq_lines = [
    "servers-file=/etc/dnsmasq.router-hosts",
    "address=/*.apps.lan/10.0.0.9",
    "address=/fallback.lan/10.0.0.9",
]
"#;
    let commands = [
        r#"sudo pihole-FTL --config dns.hosts '["10.0.0.6 it'\''s.lan"]'"#,
        r#"sudo pihole-FTL --config misc.dnsmasq_lines '["servers-file=/etc/dnsmasq.router-hosts","address=/fallback.lan/10.0.0.9"]'"#,
    ];
    let found = cleanup(text, Take::All, Needed::default());
    assert_eq!(
        found.means,
        Means::Commands(commands.map(str::to_owned).into())
    );
}

/// The messages about the lines that are left out, and the warnings.
fn notes(text: &str) -> (Vec<String>, Vec<String>) {
    let options = Options {
        take: Take::All,
        ..Options::default()
    };
    let content = Content::read("file", text.into(), options).unwrap();
    let messages = |notes: crate::Notes| notes.shown.into_iter().map(|it| it.message).collect();
    (
        messages(content.summary.omitted),
        messages(content.warnings),
    )
}

#[test]
fn upstream_servers_and_the_files_of_a_node_are_not_listed() {
    for text in [
        "no-resolv\nserver=1.1.1.1\nserver=/#/9.9.9.9\naddn-hosts=/run/router-hosts-leases/hosts\n\
         servers-file=/etc/dnsmasq.router-hosts\ndhcp-hostsfile=/etc/router-hosts-reservations\n",
        "server:\n    include: \"/etc/unbound/router-hosts/a.conf\"\nforward-zone:\n    name: \".\"\n",
    ] {
        assert_eq!(notes(text), (Vec::new(), Vec::new()), "{text}");
    }
}

#[test]
fn a_name_with_only_an_ipv6_address_in_a_forwarded_domain_gets_a_warning() {
    let text = "local=/example.org/\naddress=/video.example.com/2001:db8::1\naddress=/a.example.org/::2\naddress=/nas.lan/::3\n\
                address=/c.example.com/10.0.0.2\naddress=/b.example.com/10.0.0.1\naddress=/b.example.com/::4\naddress=/ads.example.com/0.0.0.0\n";
    let (_, warnings) = notes(text);
    assert!(
        matches!(&warnings[..], [only] if only.starts_with("`video.example.com`: ") && only.contains("public IPv4")),
        "{warnings:?}"
    );
}

#[test]
fn an_exact_import_refuses_a_file_with_an_unknown_statement_that_may_hold_a_name() {
    for (statement, is_refused) in [
        ("new-record=tv.lan,10.0.0.6", true),
        ("new-switch", false),
        ("new-size=5", false),
    ] {
        let text = format!("host-record=nas.lan,10.0.0.5\n{statement}\n");
        let content = Content::read("file", text.into(), Options::default()).unwrap();
        assert_eq!(
            content.for_mode(hosts::ConflictMode::Exact).is_err(),
            is_refused,
            "{statement}"
        );
    }
}

#[test]
fn an_entry_that_concerns_only_its_machine_stays() {
    let text = "address=/docker/127.0.0.1\nhost-record=nas.lan,10.0.0.5\n";
    assert_eq!(cleanup(text, Take::All, Needed::default()).lines, [2]);
}

#[test]
fn the_names_between_two_address_lines_keep_the_address_of_the_upper_one() {
    let text = "address=/phone.tel.lab.lan/10.0.0.5\naddress=/lab.lan/10.0.0.9\n";
    let mut read = crate::read(Program::Dnsmasq, text.as_bytes()).unwrap();
    let records = read.take_records().unwrap();
    let rows = read.hosts.iter().map(|row| &row.host).chain(&records);
    let rows = Vec::from_iter(rows.map(|row| format!("{} {}", row.name(), row.data)));
    for expected in ["tel.lab.lan 10.0.0.9", "*.tel.lab.lan 10.0.0.9"] {
        assert!(rows.iter().any(|row| row == expected), "{rows:?}");
    }
}

#[test]
fn a_list_of_pi_hole_that_a_variable_sets_gets_a_line_for_the_compose_file() {
    let text = r#"[dns]
hosts = []
[misc]
dnsmasq_lines = [
    "server=/consul/10.0.0.1#8600",
    "address=/*.apps.lan/10.0.0.9",
    "local=/$lan/",
] ### CHANGED (env), default = []
"#;
    let Means::Commands(lines) = cleanup(text, Take::All, Needed::default()).means else {
        panic!("no commands");
    };
    assert!(
        lines[0].starts_with("# A variable sets misc.dnsmasq_lines."),
        "{lines:?}"
    );
    assert_eq!(
        lines[1..],
        [
            "# FTLCONF_misc_dnsmasq_lines: 'server=/consul/10.0.0.1#8600;local=/$$lan/'",
            "# If `environment:` is a list: - 'FTLCONF_misc_dnsmasq_lines=server=/consul/10.0.0.1#8600;local=/$$lan/'"
        ]
    );
}

#[test]
fn the_rewrites_of_adguard_home_stay() {
    let text = "filtering:\n  rewrites:\n  - {domain: nas.lan, answer: 10.0.0.5}\n";
    let found = cleanup(text, Take::All, Needed::default());
    assert_eq!((found.means, found.lines), (Means::Sharing, vec![]));
}

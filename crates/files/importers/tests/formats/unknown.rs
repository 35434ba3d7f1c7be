//! Each reader lists the settings that it does not know, and passes over those that have no names.

use importers::Program;

use crate::read;

/// A file with usual settings and `@`, an unknown setting for that place, and the text that is listed.
fn case(program: Program) -> (&'static str, &'static [(&'static str, &'static str)]) {
    match program {
        Program::Dnsmasq => (
            "domain-needed\nlog-queries=extra\n\ndhcp-option=3,10.0.0.1\nfilter-AAAA\n@",
            &[(
                "host-records=a.lan,10.0.0.5",
                "6: host-records=a.lan,10.0.0.5",
            )],
        ),
        Program::OpenWrt => (
            "config dnsmasq\n option cachesize 1000\n option filter_aaaa 0\n option ednspacket_max 1232\n\
             config dhcp lan\n option ra server\n list ra_flags managed-config\nconfig odhcpd\n option loglevel 4\n@\n\
             package network\nconfig interface lan\n option proto static",
            &[
                ("config domains\n option name a", "10: config domains"),
                (
                    "config dnsmasq\n option extraconftext address=/a/10.0.0.5",
                    "10: config dnsmasq, option extraconftext",
                ),
            ],
        ),
        Program::Unbound => (
            "server:\n harden-glue: yes\n so-rcvbuf: 1m\n local-zone: lan transparent\n@\nremote-control:\n control-enable: no",
            &[
                ("local-record: 'a.lan A 10.0.0.5'", "5: local-record"),
                ("local-zone: lan new", "5: local-zone: lan new"),
            ],
        ),
        Program::MikroTik => (
            "/tool romon\nset enabled=yes\n/ip dns\nset servers=10.0.0.1\n/ip dns static\n@",
            &[
                ("remove 3", "6: remove 3"),
                ("/ip dns zone add name=lan", "6: /ip dns zone add"),
                ("add name=a.lan address=10.0.0.5 view=guests", "6: view="),
            ],
        ),
        Program::PiHole => (
            "[webserver]\nport = '80'\n[dns.cache]\nsize = 1\n[dns]\nhosts = []\nbogusPriv = true\n@",
            &[
                ("txtRecords = ['a.lan,b']", "8: dns.txtRecords"),
                ("[zones]", "8: zones"),
                ("cnameRecords = 'a,b'", "8: dns.cnameRecords"),
            ],
        ),
        Program::AdGuardHome => (
            "theme: auto\nos: {group: ''}\ndns:\n  cache_size: 1\n  hostsfile_enabled: false\nfiltering:\n  blocking_mode: default\n@",
            &[
                ("zones: [lan]", "8: zones"),
                ("  records: []", "8: filtering.records"),
                (
                    "  rewrites: [{domain: a.lan, answer: 10.0.0.5, client: tv}]",
                    "8: rewrites.client",
                ),
            ],
        ),
        Program::OpnSense => (
            "<opnsense><OPNsense><unboundplus><general><port>53</port></general><acls><default_action>allow</default_action></acls>\n\
             @</unboundplus></OPNsense></opnsense>",
            &[
                ("<zones><zone>lan</zone></zones>", "2: <zones>"),
                ("</unboundplus><bind/><unboundplus>", "2: bind"),
            ],
        ),
        Program::PfSense => (
            "<pfsense><unbound><enable/><active_interface>all</active_interface><cache_max_ttl>60</cache_max_ttl>\n@</unbound></pfsense>",
            &[("<python_script>names</python_script>", "2: <python_script>")],
        ),
        Program::Zone => (
            "$ORIGIN lan.\n$TTL 60\n@",
            &[("$NAMES a b", "3: $NAMES a b")],
        ),
        Program::Kea => (
            "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context,pool_id@\n",
            &[(",aliases", "1: aliases")],
        ),
        Program::Dhcpd => (
            "authoring-byte-order little-endian;\nfailover peer \"a\" state {\n}\n@",
            &[(
                "host nas {\n  fixed-address 10.0.0.5;\n}\n",
                "4: host nas {",
            )],
        ),
        Program::Blocky => (
            "image: {tag: latest}\nconfig:\n  ports: {dns: 53}\n  customDNS:\n    customTTL: 1h\n@",
            &[
                ("  localZones: [lan]", "6: localZones"),
                ("    records: {a: b}", "6: customDNS.records"),
            ],
        ),
        Program::CoreDns => (
            ". {\n errors\n health {\n  lameduck 5s\n }\n cache 30\n forward . 10.0.0.1\n@\n}",
            &[("mdns lan", "8: mdns lan")],
        ),
        Program::UniFi => (
            "[{\"_id\": \"1\", \"key\": \"a.lan\", \"record_type\": \"A\", \"value\": \"10.0.0.5\"@}]",
            &[(", \"aliases\": []", "1: aliases")],
        ),
        Program::NamesFirst => (
            "nas.lan 10.0.0.5\n@",
            &[("set name tv inet 10.0.0.6", "2: set name tv inet 10.0.0.6")],
        ),
    }
}

#[test]
fn each_reader_lists_an_unknown_setting_and_no_usual_one() {
    for program in Program::ALL {
        let (file, settings) = case(program);
        let (_, usual) = read(program, file.replace('@', ""));
        // The other list of UniFi is always named.
        assert_eq!(
            usual.len(),
            usize::from(program == Program::UniFi),
            "{program}: {usual:?}"
        );
        for (setting, expected) in settings {
            let (_, mut listed) = read(program, file.replace('@', setting));
            listed.retain(|line| !usual.contains(line));
            let is_expected =
                matches!(listed.as_slice(), [one] if one.starts_with(&format!("{expected}: ")));
            assert!(is_expected, "{program}: {setting}: {listed:?}");
        }
    }
}

#[test]
fn an_unknown_key_is_listed_once_and_without_its_value() {
    let host = "config domain\n option name a\n option ip 10.0.0.5\n option token secret\n";
    let (_, listed) = read(Program::OpenWrt, host.repeat(3));
    let expected = "1: config domain, option token: this setting is unknown: if it defines names, add them with `host add` or `record add`";
    assert_eq!(listed, [expected]);
}

#[test]
fn reservations_of_a_pi_hole_without_dhcp_are_listed() {
    let (_, listed) = read(
        Program::PiHole,
        "[dns]\nhosts = []\n[dhcp]\nhosts = ['nas,10.0.0.5']",
    );
    assert_eq!(listed, ["4: nas,10.0.0.5: it is disabled"]);
}

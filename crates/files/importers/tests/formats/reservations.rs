//! Reservations of DHCP servers: which host gets the MAC, what is listed, and what a second import does.

use hosts::ConflictMode::{Exact, Move, Replace, Skip, Strict};
use hosts::HostFields;
use importers::{Content, ContentError, Options, Program, Take};

use crate::exports::Cluster;

/// `M5` stands for a MAC that ends with 5.
fn expanded(text: &str) -> String {
    let replace = |text: String, n| text.replace(&format!("M{n}"), &format!("00:00:5e:00:53:0{n}"));
    (1..=9).fold(text.to_owned(), replace)
}

/// The hosts as `nas.lan=M5 tv.lan`.
fn shown<'a>(hosts: impl IntoIterator<Item = &'a HostFields>) -> String {
    let hosts = hosts.into_iter().map(|host| match host.mac {
        Some(mac) => format!("{}={mac}", host.hostname).replace("00:00:5e:00:53:0", "M"),
        None => host.hostname.to_string(),
    });
    hosts.collect::<Vec<_>>().join(" ")
}

/// Checks the hosts of a text, and the end of the reason for each listed entry.
#[track_caller]
fn check(program: Program, text: &str, hosts: &str, reasons: &[&str]) {
    let migrated = importers::read(program, expanded(text).as_bytes()).unwrap();
    let found = shown(migrated.hosts.iter().map(|row| &row.host));
    assert_eq!(found, hosts, "{text}");
    let found: Vec<_> = migrated
        .left_out
        .iter()
        .map(|it| it.why.to_string())
        .collect();
    let same = found
        .iter()
        .zip(reasons)
        .all(|(why, end)| why.ends_with(end));
    assert!(same && found.len() == reasons.len(), "{text}\n{found:#?}");
}

const OPTIONS: &str = "client id, tag or lease time";
const NO_HOST: &str = "not imported, because no host has its address";
const INVALID: &str = "invalid or a pattern";

#[test]
fn a_line_of_dnsmasq_gives_one_mac_and_lists_the_rest() {
    for (value, hosts, reasons) in [
        ("M5,nas,10.0.0.5", "nas=M5", &[][..]),
        ("nas, 10.0.0.5, 00:00:5E:00:53:05 # attic", "nas=M5", &[]),
        ("01-0:0:5e:0:53:5,nas,10.0.0.5", "nas=M5", &[]),
        ("M5,M6,nas,10.0.0.5", "nas=M5", &["its other MACs"]),
        ("M5,nas,10.0.0.5,infinite", "nas=M5", &[OPTIONS]),
        ("M5,set:red,nas,10.0.0.5", "nas=M5", &[OPTIONS]),
        ("ID:01:M6,M5,nas,10.0.0.5", "nas=M5", &[OPTIONS]),
        ("M5,[fd00::5],10.0.0.5,nas", "nas nas=M5", &["addresses"]),
        ("M5,nas,[fd00::5]", "nas", &["no IPv4 address"]),
        ("id:M5,nas,10.0.0.5", "nas", &["no MAC"]),
        ("nas,10.0.0.5", "nas", &["no MAC"]),
        // For dnsmasq, this is a name.
        (
            "00-00-5e-00-53-05,nas,10.0.0.5",
            "nas",
            &["takes the last", "no MAC"],
        ),
        ("00:00:5e:*:*:*,nas,10.0.0.5", "nas", &[INVALID]),
        ("06-M5,nas,10.0.0.5", "nas", &[INVALID]),
        ("11:22:33:44:55:66,nas,10.0.0.5", "nas", &[INVALID]),
        ("00:00:00:00:00:00,nas,10.0.0.5", "nas", &[INVALID]),
        ("M5,tag:wired,nas,10.0.0.5", "nas", &["depends on a tag"]),
        ("M5,nas,10.0.0.5,ignore", "", &["keep it there"]),
        ("M5,10.0.0.5", "", &[NO_HOST]),
        ("M5,nas", "", &["no host has its name"]),
        ("M5,nas,10.0.0.5,[::5]", "nas=M5", &["its other addresses"]),
        (
            "M5,M6,nas,10.0.0.5,1h",
            "nas=M5",
            &["MACs and its options, such as a client id, tag or lease time"],
        ),
    ] {
        check(
            Program::Dnsmasq,
            &format!("dhcp-host={value}"),
            hosts,
            reasons,
        );
    }
}

#[test]
fn the_entries_of_an_address_give_one_reservation() {
    let taken = &["an earlier one has the address"][..];
    for (second, hosts, reasons) in [
        ("dhcp-host=M5,nas,10.0.0.5", "nas=M5", &[][..]),
        ("dhcp-host=M6,nas,10.0.0.5", "nas=M5", taken),
        ("dhcp-host=M6,tv,10.0.0.5", "nas=M5 tv", taken),
        ("host-record=web,10.0.0.5", "web nas=M5", &[]),
        ("host-record=nas,10.0.0.5,fd00::5", "nas=M5 nas", &[]),
    ] {
        let text = format!("dhcp-host=M5,nas,10.0.0.5\n{second}");
        check(Program::Dnsmasq, &text, hosts, reasons);
    }
    let aliases = (0..70).map(|n| format!("\ncname=a{n},nas"));
    let text = aliases.fold("dhcp-host=M5,nas,10.0.0.5".to_owned(), |all, it| all + &it);
    check(Program::Dnsmasq, &text, "nas=M5 a64", &[]);
    let toml = "[dns]\nhosts = ['10.0.0.5 nas']\n[dhcp]\nactive = true\nhosts = ['M5,10.0.0.5']";
    check(Program::PiHole, toml, "nas=M5", &[]);
    check(
        Program::PiHole,
        &toml.replace("true", "false"),
        "nas",
        &["disabled"],
    );
}

#[test]
fn a_host_file_of_dnsmasq_has_reservations_and_a_lease_file_has_none() {
    let hosts = "# attic\ntv,10.0.0.6\n\nM5,10.0.0.5,nas # NAS\n";
    assert_eq!(
        importers::detect(expanded(hosts).as_bytes()),
        Some(Program::Dnsmasq)
    );
    check(Program::Dnsmasq, hosts, "tv nas=M5", &["no MAC"]);
    check(Program::Dnsmasq, "0 M5 10.0.0.5 nas *", "nas", &[]);
}

#[test]
fn a_host_of_openwrt_is_read_once_for_all_instances() {
    for (options, hosts, reasons) in [
        ("list mac M5", "nas=M5", &[][..]),
        ("list mac M5; list mac M6", "nas=M5", &["its other MACs"]),
        ("option mac 'M5 M6'", "nas=M5", &["its other MACs"]),
        ("option mac M5; option leasetime 1h", "nas=M5", &[OPTIONS]),
        ("option mac M5; option duid 0001", "nas=M5", &[OPTIONS]),
        ("option mac M5; list tag red", "nas=M5", &[OPTIONS]),
        ("option mac M5; list match_tag red", "nas", &["on a tag"]),
        ("option mac 00-00-5e-00-53-05", "nas", &[INVALID]),
        ("option mac M5; option enable 0", "", &["disabled"]),
    ] {
        let host = format!("config host; option name nas; option ip 10.0.0.5; {options}");
        let text = format!("config dnsmasq a\nconfig dnsmasq b\n{host}");
        check(Program::OpenWrt, &text, hosts, reasons);
    }
}

#[test]
fn an_entry_without_an_address_has_that_of_its_name_in_a_hosts_file() {
    let unknown = &["no host has its name"][..];
    for (other, hosts, reasons) in [
        ("host-record=nas,fd00::5,10.0.0.5", "nas nas=M5", &[][..]),
        ("host-record=nas,fd00::5", "nas", unknown),
        ("dhcp-host=M6,nas,10.0.0.5", "nas=M6", unknown),
        ("address=/nas/10.0.0.5", "nas", &[unknown[0], "subdomains"]),
    ] {
        check(
            Program::Dnsmasq,
            &format!("dhcp-host=M5,nas\n{other}"),
            hosts,
            reasons,
        );
    }
    let uci = "config dnsmasq; option domain lan; option expandhosts 1\nconfig host; option name nas; option mac M5\n\
               config domain; option name nas; option ip 10.0.0.5";
    check(Program::OpenWrt, uci, "nas.lan=M5", &[]);
    let toml = "[dns]\nhosts = ['10.0.0.5 nas']\n[dhcp]\nactive = true\nhosts = ['M5,nas']";
    check(Program::PiHole, toml, "nas=M5", &[]);
}

#[test]
fn a_disabled_instance_of_openwrt_reserves_nothing() {
    for (b_is_disabled, instance, hosts, reasons) in [
        (0, "", "nas=M5", &[][..]),
        (0, "option instance b", "nas=M5", &[]),
        (0, "option instance a", "nas", &["is off"]),
        (1, "", "nas", &["is off"]),
    ] {
        let text = format!(
            "config dnsmasq a; option disabled 1\nconfig dnsmasq b; option disabled {b_is_disabled}\n\
             config host; option name nas; option ip 10.0.0.5; option mac M5; {instance}"
        );
        check(Program::OpenWrt, &text, hosts, reasons);
    }
}

#[test]
fn a_static_lease_of_mikrotik_goes_to_the_host_of_its_address() {
    for (fields, hosts, reasons) in [
        ("address=10.0.0.5 server=lan", "nas=M5", &[][..]),
        ("address=10.0.0.5 lease-time=1h", "nas=M5", &[OPTIONS]),
        ("address=10.0.0.5 disabled=yes", "nas", &["the device"]),
        ("address=10.0.0.6", "nas", &[NO_HOST]),
    ] {
        for gap in ["\n", " "] {
            let text = format!(
                "/ip dhcp-server lease{gap}add mac-address=M5 {fields}\n/ip dns static{gap}add address=10.0.0.5 name=nas"
            );
            check(Program::MikroTik, &text, hosts, reasons);
        }
    }
}

#[test]
fn the_configuration_of_kea_is_named_as_such() {
    for comment in ["", "// LAN\n"] {
        let file = format!(r#"{comment}{{"Dhcp4": {{"subnet4": []}}}}"#);
        let error = Content::read("kea.conf", file.into(), Options::default()).unwrap_err();
        assert_eq!(error, ContentError::KeaConfiguration);
    }
    for file in [
        "host a {\n hardware ethernet 0:1:2:3:4:5;\n fixed-address 10.0.0.1;\n}\n",
        "subnet 10.0.0.0 netmask 255.0.0.0 {\n}\n",
    ] {
        let error = Content::read("dhcpd.conf", file.into(), Options::default()).unwrap_err();
        assert_eq!(error, ContentError::DhcpdConfiguration);
    }
}

#[test]
fn a_static_mapping_counts_while_its_dhcp_server_is_on() {
    const NAMED: &str = "<hostname>nas</hostname><descr>Attic</descr><cid/><gateway> </gateway>";
    let web = "<hosts><host>web</host><ip>10.0.0.5</ip></hosts>";
    let on = "<enable/>";
    for (dhcp, mapping, dns, hosts, reasons) in [
        (on, NAMED, "<regdhcpstatic/>", "nas=M5", &[][..]),
        (on, "<cid>x</cid>", web, "web=M5", &[OPTIONS]),
        (on, NAMED, web, "web=M5", &["not for DNS"]),
        (on, "", "", "", &[NO_HOST]),
        (
            on,
            "<hostname>nas</hostname><cid>x</cid>",
            "",
            "",
            &["not for DNS", NO_HOST],
        ),
        ("", "", web, "web", &[]),
        (
            "<earlydnsregpolicy>enable</earlydnsregpolicy>",
            NAMED,
            "",
            "nas",
            &["is off"],
        ),
    ] {
        let text = format!(
            "<pfsense><dhcpd><lan>{dhcp}<staticmap><mac>M5</mac><ipaddr>10.0.0.5</ipaddr>{mapping}</staticmap></lan>\
             </dhcpd><unbound><enable/>{dns}</unbound></pfsense>"
        );
        check(Program::PfSense, &text, hosts, reasons);
    }
    let kea = "<opnsense><OPNsense><Kea><dhcp4><general><enabled>1</enabled></general><reservations><reservation>\
               <subnet>s</subnet><ip_address>10.0.0.5</ip_address><hw_address>M5</hw_address><hostname>nas</hostname>\
               <option_data>\n<routers/>\n</option_data></reservation></reservations></dhcp4></Kea></OPNsense></opnsense>";
    check(Program::OpnSense, kea, "nas=M5", &[]);
    let range = "<dhcp_ranges/>";
    for (range, setting, hosts, reasons) in [
        (range, "<ignore>0</ignore><lease_time/>", "nas=M5", &[][..]),
        (range, "<lease_time>60</lease_time>", "nas=M5", &[OPTIONS]),
        (range, "<ignore>1</ignore>", "nas", &["ignores the device"]),
        ("", "", "nas", &["is off"]),
    ] {
        let text = format!(
            "<opnsense><dnsmasq version='1'><enable>1</enable>{range}<hosts uuid='a'><host>nas</host><ip>10.0.0.5</ip>\
             <hwaddr>M5</hwaddr>{setting}</hosts></dnsmasq></opnsense>"
        );
        check(Program::OpnSense, &text, hosts, reasons);
    }
}

#[test]
fn a_second_import_adds_the_macs_and_keeps_what_no_line_has() {
    let earlier = "ip,name,tags,disabled\n10.0.0.5,nas,home,\n10.0.0.6,tv,,\n10.0.0.9,old,,yes";
    let file = expanded("dhcp-host=M5,nas,10.0.0.5\ndhcp-host=M6,tv,10.0.0.6\ncname=files,nas");
    for mode in [Skip, Move, Replace, Exact] {
        let mut cluster = Cluster::default();
        cluster.import("a.csv", earlier, Skip);
        assert!(cluster.import("-", &file, mode));
        let rows = cluster.rows();
        assert_eq!(shown(&rows), "nas=M5 old tv=M6", "{mode:?}");
        assert_eq!((rows[0].tags.iter().count(), rows[0].aliases.len()), (1, 1));
        assert!(!cluster.import("-", &file, mode), "{mode:?}");
        cluster.import(
            "-",
            expanded("dhcp-host=M7,nas,10.0.0.5\ndhcp-host=tv,10.0.0.6"),
            mode,
        );
        let nas = if mode.skips() { "M5" } else { "M7" };
        assert_eq!(shown(&cluster.rows()), format!("nas={nas} old tv=M6"));
    }
}

#[test]
fn an_existing_host_gets_a_mac_by_its_address_or_name_or_when_it_moves() {
    for (line, mode, address) in [
        ("dhcp-host=M5,10.0.0.5", Skip, "10.0.0.5"),
        ("dhcp-host=M5,10.0.0.5", Replace, "10.0.0.5"),
        ("dhcp-host=M5,nas,10.0.0.6", Move, "10.0.0.6"),
        ("dhcp-host=M5,files", Skip, "10.0.0.5"),
        (
            "# ethers\n0:0:5e:0:53:5\t10.0.0.5 # NAS\n+\n",
            Skip,
            "10.0.0.5",
        ),
        ("M5 nas\nM6 tv", Replace, "10.0.0.5"),
    ] {
        let mut cluster = Cluster::default();
        cluster.import("-", "10.0.0.5 nas files # Attic", Skip);
        let mut expected = cluster.rows();
        expected[0].mac = expanded("M5").parse().ok();
        expected[0].data = hosts::Address::parse(address).unwrap().into();
        cluster.import("-", expanded(line), mode);
        assert_eq!(cluster.rows(), expected, "{line} {mode:?}");
    }
}

#[test]
fn a_repeated_or_invalid_mac_rejects_no_file() {
    for (file, hosts) in [
        (
            "dhcp-host=M5,a,10.0.0.1\ndhcp-host=M5,b,10.0.0.2\ndhcp-host=0:0,c,10.0.0.3\ndhcp-host=M6,d,10.0.0.1\n\
         dhcp-host=M7,e,[fd00::5]",
            "a b=M5 c d=M6 e",
        ),
        (
            "name,ip,mac\na,10.0.0.1,M5\nb,10.0.0.2,M5\nc,10.0.0.3,0:0\nd,10.0.0.1,M6\ne,fd00::5,M7",
            "a=M5 b c d e",
        ),
    ] {
        for mode in [Skip, Replace, Exact] {
            let mut cluster = Cluster::default();
            let content = Content::read("-", expanded(file).into(), Options::default());
            content.unwrap().for_mode(mode).unwrap();
            cluster.import("-", expanded(file), mode);
            assert_eq!(shown(&cluster.rows()), hosts, "{file} {mode:?}");
        }
    }
}

#[test]
fn the_last_entry_of_a_mac_counts_in_dnsmasq() {
    const LATER: &str = "prefers the later one";
    for (second, hosts, reasons) in [
        ("M5,10.0.0.2,NAS", "nas=M5", &[LATER][..]),
        ("M5,10.0.0.1,tv", "tv=M5", &[LATER]),
        ("M5,ignore", "", &[LATER, "keep it there"]),
        ("M5,set:kids", "", &[LATER, "no name"]),
        (
            "M5,10.9.0.1,iot",
            "nas iot=M5",
            &["a later one has its MAC"],
        ),
        ("M5,[fd00::1],nas", "nas=M5 nas", &["no IPv4 address"]),
        ("M5,tag:guests,ignore", "nas=M5", &["keep it there"]),
    ] {
        let text = format!("dhcp-host=M5,10.0.0.1,nas\ndhcp-host={second}");
        check(Program::Dnsmasq, &text, hosts, reasons);
    }
    let toml =
        "[dns]\nhosts = []\n[dhcp]\nactive = true\nhosts = ['M5,10.0.0.1,nas', 'M5,10.0.0.1,tv']";
    check(Program::PiHole, toml, "tv=M5", &[LATER]);
    let host = "config host; option name nas; option mac M5; option ip";
    let uci = format!("{host} 10.0.0.1\n{host} 10.0.0.2; option enable 0");
    check(Program::OpenWrt, &uci, "nas=M5", &["it is disabled"]);
    let text = "dhcp-host=M5,ignore\ndhcp-host=M5,10.0.0.1,nas";
    check(Program::Dnsmasq, text, "nas=M5", &["keep it there"]);
}

#[test]
fn a_table_without_column_names_is_no_host_file_of_dnsmasq() {
    for file in [
        "nas,10.0.0.1,M1,Synology\npc,10.0.0.3,M3,",
        "M1,10.0.0.1,nas,true",
    ] {
        let mut cluster = Cluster::default();
        cluster.import("a.csv", expanded(file), Skip);
        assert_eq!(shown(&cluster.rows()[..1]), "nas=M1", "{file}");
    }
    let reasons = &["takes the last"];
    check(Program::Dnsmasq, "M1,10.0.0.1,nas,tv", "tv=M1", reasons);
}

#[test]
fn an_entry_that_needs_an_existing_host_is_listed_with_the_true_reason() {
    let mut cluster = Cluster::default();
    cluster.import("-", "10.0.0.9 pc\n10.0.0.2 pc\n10.0.0.5 nas", Skip);
    for (value, mode, reason) in [
        ("M5,pc", Skip, "its name has several"),
        ("M5,nas", Strict, "changes no existing host"),
        ("M5,10.0.0.5", Strict, "changes no existing host"),
        ("M5,tv", Strict, "no host has its name"),
    ] {
        let file = expanded(&format!("dhcp-host={value}"));
        let summary = cluster
            .content("-", file.as_bytes(), Take::All, mode)
            .summary;
        assert_eq!((summary.hosts, summary.reservations.left_out), (0, 1));
        let listed = &summary.omitted.shown[0].message;
        assert!(listed.ends_with(reason), "{listed}");
    }
    let text = "dhcp-host=M5,pc\nhost-record=pc,10.0.0.9\nhost-record=pc,10.0.0.2";
    check(Program::Dnsmasq, text, "pc pc", &["its name has several"]);
}

#[test]
fn a_mac_is_reserved_once_and_not_by_a_server_that_is_off() {
    for (state, hosts, reason) in [
        ("yes", "old pc=M5", "is off"),
        ("no", "old=M5 pc", "has its MAC"),
    ] {
        let text = format!(
            "/ip dhcp-server\nadd name=lan\nadd disabled={state} name=old\n/ip dhcp-server option\nadd disabled=yes name=lan\n\
             /ip dhcp-server lease\nadd address=10.9.0.5 mac-address=M5 server=old\n\
             add address=10.0.0.5 mac-address=M5 server=lan\n\
             /ip dns static\nadd address=10.9.0.5 name=old\nadd address=10.0.0.5 name=pc"
        );
        check(Program::MikroTik, &text, hosts, &[reason]);
    }
    for (state, hosts, reasons) in [("", "nas", &["is off"][..]), ("<enable/>", "nas=M5", &[])] {
        let text = format!(
            "<pfsense><interfaces><opt1>{state}</opt1></interfaces><dhcpd><opt1><enable/><staticmap><mac>M5</mac>\
             <ipaddr>10.0.0.5</ipaddr><hostname>nas</hostname></staticmap></opt1></dhcpd>\
             <unbound><enable/><regdhcpstatic/></unbound></pfsense>"
        );
        check(Program::PfSense, &text, hosts, reasons);
    }
}

#[test]
fn only_a_static_lease_of_adguard_home_is_a_reservation() {
    let file = r#"{"version":1,"leases":[
        {"mac":"M1","expires":"2023-12-30T05:38:43Z","hostname":"guest","ip":"10.0.0.1","static":false},
        {"mac":"M2","expires":"","hostname":"nas","ip":"10.0.0.2","static":true},
        {"mac":"M3","expires":"2023-12-30T05:38:43Z","hostname":"","ip":"10.0.0.3","static":false}]}"#;
    for name in ["leases.json", "-"] {
        let mut cluster = Cluster::default();
        cluster.import(name, expanded(file), Skip);
        assert_eq!(shown(&cluster.rows()), "guest nas=M2");
    }
    let (_, listed) = crate::read(Program::AdGuardHome, expanded(file));
    assert_eq!(listed, ["4: 10.0.0.3: it has no name"]);
}

#[test]
fn a_mac_among_the_names_of_a_hosts_file_gets_a_warning() {
    for (names, warnings) in [("nas\t00-00-5e-00-53-05", 1), ("nas files", 0)] {
        let file = format!("10.0.0.5\t{names}");
        let content = Content::read("-", file.into(), Options::default()).unwrap();
        assert_eq!(content.warnings.total, warnings, "{names}");
    }
}

#[test]
fn the_cname_of_a_reserved_device_warns_of_its_ipv6_addresses() {
    let hosts = "host-record=nas.lan,10.0.0.5\ndhcp-host=02:00:00:00:00:02,tv.lan,10.0.0.6\n";
    let cnames = "cname=files.lan,nas.lan\ncname=films.lan,tv.lan\ncname=telly.lan,tv.lan\n";
    let warned_lines = |cluster: &Cluster, file: &str, take| {
        let content = cluster.content("-", file.as_bytes(), take, Skip);
        let warnings = content.warnings.shown.iter();
        let of_ipv6 = warnings.filter(|note| note.message.contains("IPv6 addresses"));
        Vec::from_iter(of_ipv6.map(|note| note.place.line))
    };

    let mut cluster = Cluster::default();
    let both = format!("{hosts}{cnames}");
    assert_eq!(warned_lines(&cluster, &both, Take::All), [4]);
    assert!(warned_lines(&cluster, &both, Take::Records).is_empty());

    cluster.import("-", hosts, Skip);
    assert_eq!(warned_lines(&cluster, cnames, Take::All), [2]);
}

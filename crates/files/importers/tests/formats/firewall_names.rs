//! Names that `OPNsense` and `pfSense` answer besides their host overrides.

use importers::Program;

use crate::read;

const SYSTEM: &str = "<system><hostname>gate</hostname><domain>lan</domain></system>";

#[test]
fn a_firewall_answers_its_own_name_with_the_addresses_of_lan() {
    let unbound = "<unbound><enable/></unbound>";
    let hidden = "<OPNsense><unboundplus><general><enabled>1</enabled><noregrecords>1</noregrecords></general>\
                  </unboundplus></OPNsense>";
    let cases: [(_, _, _, &[&str], _); 5] = [
        (
            "pfsense",
            unbound,
            "fd00::1",
            &["10.0.0.1 gate.lan", "fd00::1 gate.lan"],
            0,
        ),
        (
            "opnsense",
            unbound,
            "track6",
            &["10.0.0.1 gate.lan gate"],
            0,
        ),
        (
            "pfsense",
            "<dnsmasq><enable/></dnsmasq>",
            "",
            &["10.0.0.1 gate.lan gate"],
            0,
        ),
        ("opnsense", hidden, "", &[], 0),
        ("pfsense", unbound, "dhcp6", &[], 1),
    ];
    for (root, dns, v6, expected, listed) in cases {
        let v4 = if v6 == "dhcp6" { "dhcp" } else { "10.0.0.1" };
        let text = format!(
            "<{root}>{SYSTEM}<interfaces><wan><ipaddr>192.0.2.1</ipaddr></wan><lan><ipaddr>{v4}</ipaddr>\
             <ipaddrv6>{v6}</ipaddrv6></lan></interfaces>{dns}</{root}>"
        );
        let (hosts, left_out) = read(Program::PfSense, &text);
        assert_eq!(hosts, expected, "{text}");
        assert_eq!(left_out.len(), listed, "{left_out:?}");
    }
}

#[test]
fn a_wildcard_override_defines_its_domain() {
    let host = "<hosts><host>*</host><domain>k8s.lan</domain><ip>10.0.0.8</ip></hosts>";
    for service in ["unbound", "dnsmasq"] {
        let text = format!("<opnsense><{service}>{host}</{service}></opnsense>");
        let (hosts, left_out) = read(Program::OpnSense, text);
        assert_eq!(hosts, ["10.0.0.8 k8s.lan"]);
        assert!(
            left_out.concat().ends_with("its subdomains"),
            "{left_out:?}"
        );
    }
}

#[test]
fn kea_in_pfsense_registers_mappings_by_the_nearest_policy() {
    let policy = |value| format!("<earlydnsregpolicy>{value}</earlydnsregpolicy>");
    for (backend, kea, interface, mapping, expected) in [
        ("kea", "<earlydnsreg/>", "default", "default", true),
        ("kea", "", "enable", "default", true),
        ("kea", "", "disable", "enable", true),
        ("kea", "<dnsreg/>", "default", "default", true),
        ("kea", "<earlydnsreg/>", "disable", "default", false),
        ("kea", "<earlydnsreg/>", "enable", "disable", false),
        ("kea", "", "default", "default", false),
        ("isc", "<earlydnsreg/>", "default", "default", false),
    ] {
        for (server, section, key, address) in [
            ("dhcpd", "kea", "ipaddr", "10.0.0.7"),
            ("dhcpdv6", "kea6", "ipaddrv6", "fd00::7"),
        ] {
            let (interface, mapping) = (policy(interface), policy(mapping));
            let text = format!(
                "<pfsense><system><domain>lan</domain></system><dhcpbackend>{backend}</dhcpbackend>\
                 <{section}>{kea}</{section}><unbound><enable/></unbound><{server}><lan><enable/>{interface}<staticmap>\
                 <{key}>{address}</{key}><hostname>tv</hostname>{mapping}</staticmap></lan></{server}></pfsense>"
            );
            let (hosts, left_out) = read(Program::PfSense, &text);
            assert_eq!(hosts == [format!("{address} tv.lan")], expected, "{text}");
            assert_eq!(left_out.is_empty(), expected, "{text}");
        }
    }
}

#[test]
fn reservations_of_dnsmasq_in_opnsense_get_the_domain_of_dhcp() {
    let range = "<dhcp_ranges><start_addr>10.0.0.2</start_addr><end_addr>10.0.0.9</end_addr><domain>iot</domain>\
                 </dhcp_ranges>";
    for (settings, expected) in [
        ("", "10.0.0.7 tv.lan tv # Attic"),
        (
            "<dhcp><fqdn>1</fqdn><domain>home</domain></dhcp>",
            "10.0.0.7 tv.home tv # Attic",
        ),
        (range, "10.0.0.7 tv.iot tv # Attic"),
        ("<dhcp><fqdn>0</fqdn></dhcp>", "10.0.0.7 tv # Attic"),
    ] {
        let text = format!(
            "<opnsense><system><domain>lan</domain></system><dnsmasq version='1.0.7'><enable>1</enable>{settings}\
             <dhcp_ranges/><hosts uuid='a'><host>tv</host><domain/><ip>10.0.0.7</ip><hwaddr>02:00:00:00:00:07</hwaddr>\
             <comments>Attic</comments></hosts><hosts uuid='b'><host/><domain>lan</domain><ip>10.0.0.8</ip></hosts>\
             </dnsmasq></opnsense>"
        );
        let (hosts, left_out) = read(Program::OpnSense, text);
        assert_eq!(hosts, [expected]);
        assert_eq!(left_out, ["1: lan 10.0.0.8: it has no name"]);
    }
}

#[test]
fn entities_in_the_comments_of_pfsense_are_decoded_once() {
    for (written, expected) in [
        ("<![CDATA[Ann&apos;s &amp; Bo&#039;s]]>", "Ann's & Bo's"),
        (
            "<![CDATA[K&uuml;che &yuml; &#x20AC; &amp;lt; R&D;]]>",
            "Küche ÿ € &lt; R&D;",
        ),
        ("&amp;lt;", "&lt;"),
    ] {
        let text = format!(
            "<unbound><hosts><host>tv</host><ip>10.0.0.7</ip><descr>{written}</descr></hosts></unbound>"
        );
        assert_eq!(
            read(Program::PfSense, text).0,
            [format!("10.0.0.7 tv # {expected}")]
        );
    }
}

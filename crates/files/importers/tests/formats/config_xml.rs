//! Backups of `OPNsense` and `pfSense`.

use importers::Program;

use crate::{read, rejected};

const HOST: &str = "<hosts><host>nas</host><domain>lan</domain><ip>10.0.0.5</ip></hosts>";

#[test]
fn the_dns_server_that_runs_determines_the_names() {
    let other = "<hosts><domain>tv.lan</domain><ip>10.0.0.6</ip></hosts>";
    let both = |unbound: &str, dnsmasq: &str| {
        format!(
            "<pfsense><unbound>{unbound}{HOST}</unbound><dnsmasq>{dnsmasq}{other}</dnsmasq></pfsense>"
        )
    };
    let nas = "10.0.0.5 nas.lan";
    let tv = "10.0.0.6 tv.lan";
    for (unbound, dnsmasq, expected) in [
        ("<enable/>", "", vec![nas]),
        ("", "<enable></enable>", vec![tv]),
        ("<enable/>", "<enable/>", vec![nas, tv]),
        // Without either, it may be a part of a backup.
        ("", "", vec![nas, tv]),
    ] {
        let (hosts, _) = read(Program::PfSense, both(unbound, dnsmasq));
        assert_eq!(hosts, expected, "{unbound} {dnsmasq}");
    }
    let (hosts, _) = read(
        Program::PfSense,
        format!("<pfsense><dnsmasq>{HOST}</dnsmasq></pfsense>"),
    );
    assert_eq!(
        hosts,
        ["10.0.0.5 nas.lan nas"],
        "dnsmasq has short names, too"
    );
}

#[test]
fn static_mappings_need_registration() {
    let text = |registers: &str| {
        format!(
            "<pfsense><unbound><enable/>{registers}</unbound><dhcpd><lan><enable/><staticmap><ipaddr>10.0.0.7</ipaddr>\
             <hostname>tv</hostname></staticmap></lan></dhcpd><system><domain>lan</domain></system></pfsense>"
        )
    };
    let (hosts, left_out) = read(Program::PfSense, text("<regdhcpstatic/>"));
    assert_eq!(
        (hosts, left_out.len()),
        (vec!["10.0.0.7 tv.lan".to_owned()], 0)
    );
    let (hosts, left_out) = read(Program::PfSense, text(""));
    assert!(hosts.is_empty(), "{hosts:?}");
    assert_eq!(
        left_out,
        ["1: tv 10.0.0.7: the program uses the name for DHCP only, not for DNS"]
    );
}

#[test]
fn an_empty_switch_of_opnsense_is_on_in_parts_without_a_version() {
    let text = |enable: &str| {
        format!(
            "<opnsense><system><domain>lan</domain></system><dhcpd><lan><enable/><staticmap><ipaddr>10.0.0.7</ipaddr>\
             <hostname>tv</hostname></staticmap></lan></dhcpd><OPNsense><unboundplus version=\"1.0.12\"><general>\
             <enabled>1</enabled><regdhcpstatic>{enable}</regdhcpstatic></general></unboundplus></OPNsense></opnsense>"
        )
    };
    assert_eq!(read(Program::OpnSense, text("1")).0, ["10.0.0.7 tv.lan"]);
    assert_eq!(read(Program::OpnSense, text("")).0, [""; 0]);
}

#[test]
fn reservations_of_kea_and_lists_of_dnsmasq_are_read() {
    let text = "<opnsense><dnsmasq><enable>1</enable><regdhcpstatic>1</regdhcpstatic><hosts uuid='a'><host>nas</host>\
                <domain>lan</domain><ip>10.0.0.5,::5</ip><cnames>www.lan</cnames><aliases>files.lan,photos.lan</aliases>\
                </hosts></dnsmasq><OPNsense><Kea><dhcp4><general><enabled>1</enabled></general><subnets>\
                <subnet4 uuid='s'><option_data><domain_name>kea.lan</domain_name></option_data></subnet4></subnets>\
                <reservations><reservation><subnet>s</subnet><ip_address>10.0.0.8</ip_address><hostname>tv</hostname>\
                </reservation></reservations></dhcp4></Kea></OPNsense></opnsense>";
    let (hosts, left_out) = read(Program::OpnSense, text);
    assert_eq!(
        hosts,
        [
            "10.0.0.5 nas.lan nas files.lan photos.lan www.lan",
            "10.0.0.8 tv.kea.lan tv"
        ]
    );
    assert_eq!(left_out.len(), 1, "{left_out:?}");
    assert!(
        left_out[0].contains("the program determines it"),
        "{left_out:?}"
    );
}

#[test]
fn a_part_of_a_backup_belongs_to_pfsense() {
    let text = format!("<?xml version=\"1.0\"?>\n<!-- > -->\n<unbound>{HOST}</unbound>\n");
    assert_eq!(importers::detect(text.as_bytes()), Some(Program::PfSense));
    assert_eq!(read(Program::PfSense, &text).0, ["10.0.0.5 nas.lan"]);
}

#[test]
fn an_encrypted_backup_is_rejected_with_the_cause() {
    let pfsense = "---- BEGIN config.xml ----\nU2FsdGVkX18=\n---- END config.xml ----\n";
    let opnsense =
        "---- BEGIN config.xml ----\nVersion: OPNsense 25.7\nCipher: AES-256-CBC\n\nU2FsdGVkX18=\n";
    for (program, text) in [(Program::PfSense, pfsense), (Program::OpnSense, opnsense)] {
        assert_eq!(importers::detect(text.as_bytes()), Some(program));
        let (line, message) = rejected(program, text);
        assert_eq!(line, 1);
        assert!(message.contains("encrypted"), "{message}");
    }
}

#[test]
fn invalid_xml_is_rejected_with_its_line() {
    let (line, message) = rejected(Program::PfSense, "\n\n<pfsense>\n<unbound>\n</pfsense>\n");
    assert_eq!(line, 5, "{message}");
    assert!(message.starts_with("it is not valid XML"), "{message}");
}

#[test]
fn custom_options_are_listed() {
    let text = format!(
        "<pfsense><unbound>\n<custom_options>c2VydmVyOg==</custom_options>{HOST}</unbound></pfsense>"
    );
    let (hosts, left_out) = read(Program::PfSense, text);
    assert_eq!(hosts, ["10.0.0.5 nas.lan"]);
    assert!(left_out[0].starts_with("2: custom_options"), "{left_out:?}");
}

#[test]
fn aliases_of_records_reverse_names_and_port_0_count() {
    let host = |name: &str, rest: &str| {
        format!("<host uuid='{name}'><hostname>{name}</hostname><domain>lan</domain>{rest}</host>")
    };
    let hosts = [
        host("m", "<rr>MX</rr><mxprio>1</mxprio><mx>b.lan</mx>"),
        host("t", "<rr>TXT</rr><txtdata>x</txtdata>"),
        host("a", "<server>10.0.0.2</server><addptr>0</addptr>"),
        host("b", "<server>10.0.0.2</server><addptr>1</addptr>"),
        host("c", "<server>10.0.0.3</server><addptr>0</addptr>"),
    ]
    .concat();
    let aliases = ["m", "t"]
        .map(|of| format!("<alias><host>{of}</host><hostname>{of}2</hostname></alias>"))
        .concat();
    let text = format!(
        "<opnsense><OPNsense><unboundplus><hosts>{hosts}</hosts><aliases>{aliases}</aliases></unboundplus></OPNsense>\
         <dnsmasq><port>0</port>{HOST}</dnsmasq></opnsense>"
    );
    let hosts = ["10.0.0.2 b.lan", "10.0.0.2 a.lan", "10.0.0.3 c.lan"];
    let listed = [
        "1: nas.lan 10.0.0.5: it is disabled",
        "1: m.lan MX",
        "1: m2.lan MX",
        "1: t.lan TXT",
        "1: t2: it is not",
        "1: c.lan 10.0.0.3: it is imp",
    ];
    crate::check(Program::OpnSense, &[(&text, &hosts, &listed)]);
}

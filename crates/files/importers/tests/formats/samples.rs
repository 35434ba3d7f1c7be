//! Households: a realistic file of each program, also as editors save it again. `answers.rs` checks their hosts.

use importers::Program;
use importers::limits::DETECTED_BYTES_MAX;

use crate::{check, read};

/// The program, its file, the hosts, and the start of each record that is left out.
const SAMPLES: [(Program, &str, &[&str], &[&str]); 12] = [
    (
        Program::Dnsmasq,
        include_str!("../samples/dnsmasq.conf"),
        &[
            "192.168.1.1 router.home.lan router",
            "fd00:1::1 router.home.lan router",
            "192.168.1.10 nas.home.lan photos.home.lan music.home.lan",
            "fd00:1::10 nas.home.lan photos.home.lan music.home.lan",
            "192.168.1.10 backup.home.lan",
            "192.168.1.20 printer.home.lan printer",
            "192.168.1.30 laptop.home.lan laptop # docked or not",
            "192.168.1.40 tv.home.lan tv",
            "fd00:1::40 tv.home.lan tv",
            "192.168.1.10 apps.home.lan",
            "192.168.1.60 door.home.lan",
            "192.168.1.60 camera.home.lan",
            "0.0.0.0 ads.example.net",
        ],
        &[
            "9: server=/office.example/10.20.0.1: a hosts file has only names and addresses",
            "19: dhcp-host=02:00:00:00:00:30,02:00:00:00:00:31,laptop,192.168.1.30,45m # docked …: it is imported only in part",
            "20: dhcp-host=id:01:02:03:04,set:media,tv,192.168.1.40,[fd00:1::40]: the reservation is not imported",
            "21: dhcp-host=02:00:00:00:00:50,set:guest: it has no name",
            "22: dhcp-host=02:00:00:00:00:51,ignore: it makes the DHCP server ignore a device",
            "29: shop.home.lan shop.example.com: `shop.example.com` has no address in this file",
            "30: /apps.home.lan/192.168.1.10: only the name itself was imported",
            "31: /camera.home.lan/192.168.1.60: only the name itself was imported",
            "31: /door.home.lan/192.168.1.60: only the name itself was imported",
            "32: /ads.example.net/0.0.0.0: only the name itself was imported",
            "33: tracker.example.net: it keeps a domain local",
            "36: mx-host=home.lan,nas.home.lan,10: a hosts file has only names and addresses",
            "37: txt-record=home.lan,\"v=spf1 # a, b\": a hosts file has only names and addresses",
            "38: srv-host=_ipp._tcp.home.lan,printer.home.lan,631: a hosts file has only",
        ],
    ),
    (
        Program::Dnsmasq,
        include_str!("../samples/dnsmasq.leases"),
        &[
            "192.168.1.20 printer",
            "192.168.1.30 laptop",
            "192.168.1.40 tv",
            "fd00:1::40 tv",
        ],
        &[
            "4: 1766310000 02:00:00:00:00:77 192.168.1.123 * 01:02:00:00:00:00:77: it has no name",
            "7: 1766313600 T16777299 fd00:1::1:99 *",
        ],
    ),
    (
        Program::OpenWrt,
        include_str!("../samples/openwrt-dhcp"),
        &[
            "192.168.1.10 nas.lan nas photos.lan",
            "192.168.1.10 backup.lan",
            "192.168.1.1 router.lan router",
            "fd00:1::1 router.lan router",
            "192.168.1.20 printer.lan printer",
            "192.168.1.40 tv.lan tv",
            "192.168.1.10 apps.lan",
        ],
        &[
            "2: /apps.lan/192.168.1.10: only the name itself was imported",
            "2: server /office.example/10.20.0.1: a hosts file has only names and addresses",
            "41: config host tv 192.168.1.40 02:00:00:00:00:40 02:00:00:00:00:41: it is imported only in part",
            "47: config host 192.168.1.50 02:00:00:00:00:50: the reservation is not imported",
            "61: config srvhost _ipp._tcp.lan printer.lan: a hosts file has only names and addresses",
            "66: config mxhost lan nas.lan: a hosts file has only names and addresses",
        ],
    ),
    (
        Program::OpenWrt,
        include_str!("../samples/uci-show-dhcp"),
        &[
            "192.168.1.10 nas.lan nas photos.lan",
            "192.168.1.1 router.lan router",
            "192.168.1.20 printer.lan printer",
        ],
        &[],
    ),
    (
        Program::Unbound,
        include_str!("../samples/unbound.conf"),
        &[
            "192.168.1.1 router.home.lan",
            "192.168.1.10 backup.home.lan",
            "fd00:1::10 nas.home.lan photos.home.lan",
            "192.168.1.20 printer.home.lan",
            "192.168.1.10 nas.home.lan photos.home.lan",
            "192.168.1.60 camera.home.lan",
        ],
        &[
            "15: local-data: \"home.lan. IN MX 10 nas.home.lan.\": a hosts file has only",
            "16: local-data: 'nas.home.lan. IN TXT \"files; photos\"': a hosts file has only",
            "17: local-data: \"*.apps.home.lan. IN A 192.168.1.10\": the program never gives this answer",
            "20: 192.168.1.99 old.home.lan: a hosts file has only names and addresses",
            "22: local-zone: \"camera.home.lan\" redirect: only the name itself was imported",
            "24: local-zone: \"ads.example.net\" always_nxdomain: it blocks a name",
            "25: tracker.example.net: it keeps a domain local",
            "27: include: \"/etc/unbound/guests.conf\": it refers to other files",
            "30: name: \"office.example\": a hosts file has only names and addresses",
        ],
    ),
    (
        Program::MikroTik,
        include_str!("../samples/mikrotik.rsc"),
        &[
            "192.168.1.1 router.home.lan # defconf",
            "192.168.1.10 nas.home.lan photos.home.lan # Files, photos and \"the archive\" in the basement",
            "fd00:1::10 nas.home.lan photos.home.lan",
            "192.168.1.20 printer.home.lan",
            "192.168.1.60 camera.home.lan",
        ],
        &[
            "16: add address=192.168.1.50 disabled=yes name=attic.home.lan type=A: it is disabled",
            "17: add address=192.168.1.60 match-subdomain=yes name=camera.home.lan type=A: only the",
            "18: add address=192.168.1.10 regexp=\".*\\\\.apps\\\\.home\\\\.lan\\$\" type=A: a hosts file has",
            "19: add forward-to=10.20.0.1 match-subdomain=yes name=office.example type=FWD: a hosts",
            "20: add name=ads.example.net type=NXDOMAIN: it blocks a name",
            "21: add mx-exchange=nas.home.lan mx-preference=10 name=home.lan type=MX: a hosts file",
            "22: add name=home.lan text=\"v=spf1 -all\" type=TXT: a hosts file has only names",
        ],
    ),
    (
        Program::PiHole,
        include_str!("../samples/pihole.toml"),
        &[
            "192.168.1.1 router.home.lan router",
            "192.168.1.10 nas.home.lan photos.home.lan music.home.lan # in the basement",
            "fd00:1::10 nas.home.lan photos.home.lan music.home.lan",
            "192.168.1.20 printer.home.lan printer",
            "192.168.1.10 dev.home.lan",
            "192.168.1.30 camera.home.lan camera",
        ],
        &[
            "39: shop.home.lan shop.example.com: `shop.example.com` has no address in this file",
            "56: /dev.home.lan/192.168.1.10: only the name itself was imported",
        ],
    ),
    (
        Program::AdGuardHome,
        include_str!("../samples/AdGuardHome.yaml"),
        &[
            "192.168.1.40 tv.home.lan",
            "192.168.1.10 old.home.lan",
            "192.168.1.1 router.home.lan",
            "192.168.1.10 nas.home.lan photos.home.lan",
            "fd00:1::10 nas.home.lan photos.home.lan",
        ],
        &[
            "17: [/office.example/]10.20.0.1: a hosts file has only names and addresses: another server",
            "27: ||old.home.lan^$dnsrewrite=192.168.1.10: only the name itself was imported",
            "47: *.apps.home.lan 192.168.1.10: a hosts file has no wildcards",
            "50: attic.home.lan 192.168.1.50: it is disabled",
            "53: www.example.com A: a hosts file has only names and addresses",
        ],
    ),
    (
        Program::AdGuardHome,
        include_str!("../samples/adguard-rewrites.json"),
        &["192.168.1.10 nas.home.lan photos.home.lan"],
        &["1: attic.home.lan 192.168.1.50: it is disabled"],
    ),
    (
        Program::PfSense,
        include_str!("../samples/pfsense.xml"),
        &[
            "192.168.1.1 firewall.home.lan",
            "192.168.1.10 nas.home.lan photos.home.lan files.lan # Files & photos",
            "fd00:1::10 nas.home.lan photos.home.lan files.lan # Files & photos",
            "192.168.1.1 home.lan",
            "192.168.1.30 camera.home.lan # Camera at the door",
        ],
        &[
            "31: 02:00:00:00:00:31 192.168.1.31: the reservation is not imported",
            "68: office.example 10.20.0.1: a hosts file has only names and addresses",
        ],
    ),
    (
        Program::OpnSense,
        include_str!("../samples/opnsense.xml"),
        &[
            "192.168.1.10 nas.home.lan photos.home.lan # Files",
            "192.168.1.10 wiki.home.lan apps.home.lan",
            "192.168.1.30 camera.devices.lan",
        ],
        &[
            "3: firewall.home.lan: its address is not in the file",
            "20: old.home.lan 192.168.1.99: it is disabled",
            "38: office.example 10.20.0.1: a hosts file has only names and addresses",
            "56: 192.168.1.10 *.apps.home.lan: only the name itself was imported",
            "64: attic.home.lan A 192.168.1.50: it is disabled",
            "72: home.lan MX mail.home.lan: a hosts file has only names and addresses",
        ],
    ),
    (
        Program::Zone,
        include_str!("../samples/home.lan.zone"),
        &[
            "192.168.1.1 home.lan",
            "192.168.1.1 ns1.home.lan",
            "192.168.1.10 nas.home.lan photos.home.lan # in the basement",
            "fd00:1::10 nas.home.lan photos.home.lan",
            "192.168.1.60 pump.garden.home.lan",
        ],
        &[
            "6: IN      NS      ns1.home.lan.: a hosts file has only names and addresses",
            "7: IN      MX      10 mail: a hosts file has only names and addresses",
            "13: shop.home.lan shop.example.com: `shop.example.com` has no address in this file",
            "14: 192.168.1.10 *.apps.home.lan: a hosts file has no wildcards",
            "15: nas     IN      TXT     ( \"files; and\": a hosts file has only names and addresses",
            "19: $GENERATE 100-110 dhcp-$ A 192.168.1.$: it cannot be read",
            "20: $INCLUDE /etc/bind/guests.zone: it refers to other files",
        ],
    ),
];

#[test]
fn hosts_keep_their_comments_and_records_that_do_not_fit_are_listed() {
    for (program, text, hosts, left_out) in SAMPLES {
        assert_eq!(importers::detect(text.as_bytes()), Some(program));
        check(program, &[(text, hosts, left_out)]);
    }
}

#[test]
fn a_file_is_read_as_editors_save_it_again() {
    for (program, text, ..) in SAMPLES {
        let expected = read(program, text);
        let utf16 = |order: fn(u16) -> [u8; 2]| -> Vec<u8> {
            let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
            marked.encode_utf16().flat_map(order).collect()
        };
        let variants = [
            text.replace('\n', "\r\n").into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            text.trim_end().as_bytes().to_vec(),
            format!("\u{feff}{text}").into_bytes(),
            format!("{text}\0\0\0").into_bytes(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ];
        for (number, file) in variants.iter().enumerate() {
            assert_eq!(importers::detect(file), Some(program), "variant {number}");
            assert_eq!(read(program, file), expected, "{program}, variant {number}");
        }
    }
}

#[test]
fn names_are_read_in_either_case() {
    for (program, text, ..) in SAMPLES {
        let upper = text.replace("nas", "NAS").replace("photos", "Photos");
        let names = |text: &str| -> Vec<_> {
            let (hosts, _) = read(program, text);
            let names = hosts.iter().map(|host| host.split(" #").next());
            names.map(|names| names.unwrap().to_owned()).collect()
        };
        assert_eq!(names(&upper), names(text), "{program}");
    }
}

#[test]
fn other_files_are_not_recognised() {
    for text in [
        "",
        "\n",
        "# Block list for dnsmasq: address=/ads.example/0.0.0.0\n0.0.0.0 ads.example\n",
        "#address=/ads.example/0.0.0.0\nads.example\ntracker.example\n",
        "10.0.0.5 nas.lan # host-record=nas.lan,10.0.0.5\n",
        "10.0.0.5 nas.lan\nfd00::5 nas.lan # /ip dns static\n",
        "1.1.1.1 server\n2.2.2.2 local\n",
        "ip_address,hostname,comment\n10.0.0.5,nas.lan,\"host-record=a\nlocal-data: \"\"x\"\"\"\n",
        "ip_address;hostname\n10.0.0.5;nas.lan\n",
        "[{\"ip_address\": \"10.0.0.5\", \"hostname\": \"nas.lan\", \"comment\": \"address=/a/10.0.0.5\"}]",
        "config interface 'lan'\n\toption ipaddr '192.168.1.1'\n",
        "services:\n  server:\n    image: unbound\n",
        "/etc/hosts\n10.0.0.5 nas.lan\n",
        "PIHOLE_DNS_1=9.9.9.9\nDNSMASQ_LISTENING=local\n",
        "# the dns.hosts = of pihole.toml, with rewrites, domain and answer\n10.0.0.5 in a nas.lan\n10.0.0.6 $TTL\n",
        "ip_address,hostname,comment\n10.0.0.5,nas.lan,\"[dns], $ORIGIN lan. IN A 10.0.0.5\"\n",
        r#"[{"ip_address": "10.0.0.5", "hostname": "nas.lan", "comment": "rewrites \"answer\""}]"#,
        "[dns]\nport = 53\n[network]\nhosts = [\"a\"]\n",
        "rules:\n  rewrites:\n    - domain: a.lan\n      answer: 10.0.0.1\n",
        "<?xml version=\"1.0\"?>\n<svg><unbound/></svg>",
    ] {
        assert_eq!(importers::detect(text.as_bytes()), None, "{text}");
    }
}

#[test]
fn the_beginning_of_a_large_file_decides() {
    let line = "# A comment that is not short\n";
    let begin = line.repeat(DETECTED_BYTES_MAX / line.len());
    assert_ne!(
        begin.len(),
        DETECTED_BYTES_MAX,
        "the limit must be in a line"
    );
    let text = format!("{begin}host-record=nas.lan,10.0.0.5\n");
    assert_eq!(importers::detect(text.as_bytes()), None);
    let shorter = &text[2 * line.len()..];
    assert_eq!(
        importers::detect(shorter.as_bytes()),
        Some(Program::Dnsmasq)
    );
}

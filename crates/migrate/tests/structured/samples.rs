//! Households: a realistic file of each program, also as editors save it again.

use migrate::Program;

use crate::read;

const SAMPLES: [(Program, &str); 6] = [
    (Program::PiHole, include_str!("../samples/pihole.toml")),
    (
        Program::AdGuardHome,
        include_str!("../samples/AdGuardHome.yaml"),
    ),
    (
        Program::AdGuardHome,
        include_str!("../samples/adguard-rewrites.json"),
    ),
    (Program::PfSense, include_str!("../samples/pfsense.xml")),
    (Program::OpnSense, include_str!("../samples/opnsense.xml")),
    (Program::Zone, include_str!("../samples/home.lan.zone")),
];

#[test]
fn a_household_keeps_its_names() {
    let expected: [&[&str]; 6] = [
        &[
            "192.168.1.1 router.home.lan router",
            "192.168.1.10 nas.home.lan photos.home.lan music.home.lan # in the basement",
            "fd00:1::10 nas.home.lan photos.home.lan music.home.lan",
            "192.168.1.20 printer.home.lan printer",
            "192.168.1.10 dev.home.lan",
            "192.168.1.30 camera.home.lan camera",
        ],
        &[
            "192.168.1.40 tv.home.lan",
            "192.168.1.10 old.home.lan",
            "192.168.1.1 router.home.lan",
            "192.168.1.10 nas.home.lan photos.home.lan",
            "fd00:1::10 nas.home.lan photos.home.lan",
        ],
        &["192.168.1.10 nas.home.lan photos.home.lan"],
        &[
            "192.168.1.1 firewall.home.lan",
            "192.168.1.10 nas.home.lan photos.home.lan files.lan # Files & photos",
            "fd00:1::10 nas.home.lan photos.home.lan files.lan # Files & photos",
            "192.168.1.1 home.lan",
            "192.168.1.30 camera.home.lan # Camera at the door",
        ],
        &[
            "192.168.1.10 nas.home.lan photos.home.lan # Files",
            "192.168.1.10 wiki.home.lan apps.home.lan",
            "192.168.1.30 camera.devices.lan",
        ],
        &[
            "192.168.1.1 home.lan",
            "192.168.1.1 ns1.home.lan",
            "192.168.1.10 nas.home.lan photos.home.lan # in the basement",
            "fd00:1::10 nas.home.lan photos.home.lan",
            "192.168.1.60 pump.garden.home.lan",
        ],
    ];
    for ((program, text), expected) in SAMPLES.into_iter().zip(expected) {
        let (hosts, _) = read(program, text);
        assert_eq!(hosts, expected, "{program}");
    }
}

#[test]
fn records_that_a_hosts_file_cannot_represent_are_listed() {
    let expected: [&[&str]; 6] = [
        &[
            "39: shop.home.lan shop.example.com: `shop.example.com` has no address in this file",
            "56: /dev.home.lan/192.168.1.10: only the name itself was imported",
        ],
        &[
            "17: [/office.example/]10.20.0.1: a hosts file has only names and addresses: another server",
            "27: ||old.home.lan^$dnsrewrite=192.168.1.10: only the name itself was imported",
            "47: *.apps.home.lan 192.168.1.10: a hosts file has no wildcards",
            "50: attic.home.lan 192.168.1.50: it is disabled",
            "53: www.example.com A: a hosts file has only names and addresses",
        ],
        &["1: attic.home.lan 192.168.1.50: it is disabled"],
        &["68: office.example 10.20.0.1: a hosts file has only names and addresses"],
        &[
            "3: firewall.home.lan: its address is not in the file",
            "20: old.home.lan 192.168.1.99: it is disabled",
            "38: office.example 10.20.0.1: a hosts file has only names and addresses",
            "56: 192.168.1.10 *.apps.home.lan: only the name itself was imported",
            "64: attic.home.lan A 192.168.1.50: it is disabled",
            "72: home.lan MX mail.home.lan: a hosts file has only names and addresses",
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
    ];
    for ((program, text), expected) in SAMPLES.into_iter().zip(expected) {
        let (_, left_out) = read(program, text);
        let matches = |(found, expected): (&String, &&str)| found.starts_with(*expected);
        let all = left_out.len() == expected.len() && left_out.iter().zip(expected).all(matches);
        assert!(all, "{program}: {left_out:#?}");
    }
}

#[test]
fn a_file_is_read_as_editors_save_it_again() {
    for (program, text) in SAMPLES {
        let expected = read(program, text);
        let utf16 = |order: fn(u16) -> [u8; 2]| -> Vec<u8> {
            let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
            marked.encode_utf16().flat_map(order).collect()
        };
        let variants = [
            text.replace('\n', "\r\n").into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            format!("\u{feff}{text}").into_bytes(),
            format!("{text}\0\0\0").into_bytes(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ];
        for (number, file) in variants.iter().enumerate() {
            assert_eq!(migrate::detect(file), Some(program), "variant {number}");
            assert_eq!(read(program, file), expected, "{program}, variant {number}");
        }
    }
}

#[test]
fn names_are_read_in_either_case() {
    for (program, text) in SAMPLES {
        let upper = text.replace("nas", "NAS").replace("photos", "Photos");
        let (hosts, _) = read(program, &upper);
        let names: Vec<_> = hosts.iter().map(|host| host.split(" #").next()).collect();
        let (hosts, _) = read(program, text);
        let expected: Vec<_> = hosts.iter().map(|host| host.split(" #").next()).collect();
        assert_eq!(names, expected, "{program}");
    }
}

#[test]
fn a_file_belongs_to_one_program() {
    for (program, text) in SAMPLES {
        assert_eq!(migrate::detect(text.as_bytes()), Some(program));
    }
    let hosts = "# the dns.hosts = of pihole.toml, with rewrites, domain and answer\n10.0.0.5 in a nas.lan\n\
                 10.0.0.6 $TTL\n";
    let csv =
        "ip_address,hostname,comment\n10.0.0.5,nas.lan,\"[dns], $ORIGIN lan. IN A 10.0.0.5\"\n";
    let json =
        r#"[{"ip_address": "10.0.0.5", "hostname": "nas.lan", "comment": "rewrites \"answer\""}]"#;
    let other = "[dns]\nport = 53\n[network]\nhosts = [\"a\"]\n";
    let yaml = "rules:\n  rewrites:\n    - domain: a.lan\n      answer: 10.0.0.1\n";
    let xml = "<?xml version=\"1.0\"?>\n<svg><unbound/></svg>";
    for text in ["", "\n", hosts, csv, json, other, yaml, xml] {
        assert_eq!(migrate::detect(text.as_bytes()), None, "{text}");
    }
}

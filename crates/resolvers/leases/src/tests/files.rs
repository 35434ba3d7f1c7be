//! The parsers. The samples were written by dnsmasq 2.90, Kea 2.2 and ISC dhcpd 4.4.3 for busybox's `udhcpc`; that of
//! AdGuard Home follows its source.

use hosts::unix_seconds;

use super::*;

const DNSMASQ: &str = include_str!("samples/dnsmasq.leases");
const KEA: &str = include_str!("samples/kea-leases4.csv");
const ISC: &str = include_str!("samples/dhcpd.leases");
const ADGUARD: &str = include_str!("samples/leases.json");

fn summary(file: &LeaseFile) -> Vec<String> {
    let line = |lease: &FileLease| {
        let (host, mac) = (
            lease.address.octets()[3],
            lease.mac.map_or(0, |mac| mac.octets()[5]),
        );
        format!(
            "{host} {mac} {} {:?}",
            lease.name.as_deref().unwrap_or("-"),
            lease.end
        )
    };
    file.leases.iter().map(line).collect()
}

#[track_caller]
fn read(text: &str, source: Source, expected: &[&str]) -> LeaseFile {
    let file = parse(text.as_bytes()).unwrap();
    assert_eq!((file.source, file.odd_lines), (Some(source), 0));
    assert_eq!(summary(&file), expected);
    let saved_on_windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    assert_eq!(parse(saved_on_windows.as_bytes()).unwrap(), file);
    file
}

#[test]
fn a_file_of_dnsmasq_is_read_without_its_leases_of_ipv6() {
    let six = "duid 00:01:00:01:2c\n1798317264 1234 fd00::7 six 00:01:00:01\n";
    let expected = [
        "163 1 Phone At(1798317264)",
        "164 2 - At(1798317263)",
        "165 3 - At(1798317263)",
        "166 4 printer Never",
    ];
    read(&format!("{DNSMASQ}{six}"), Source::Dnsmasq, &expected);
    read(six, Source::Dnsmasq, &[]);
}

const KEA_LEASES: [&str; 5] = [
    "100 1 phone At(1798317271)",
    "101 2 - At(1798317271)",
    "102 3 my At(1798317271)",
    "103 4 printer At(1798317271)",
    "104 5 gone Over",
];

#[test]
fn in_a_journal_of_kea_the_last_line_of_an_address_counts() {
    let file = read(KEA, Source::Kea, &KEA_LEASES);
    assert_eq!(file.leases[0].renewed, Some(1_798_317_271 - 12 * HOUR));
    let declined = format!("{KEA}192.168.1.100,,,86400,1798360471,1,0,0,,1,\n192.168.1.7,cut\n");
    let file = parse(declined.as_bytes()).unwrap();
    assert_eq!((file.leases[0].end, file.odd_lines), (End::Over, 1));
}

#[test]
fn the_rotated_parts_of_a_journal_of_kea_are_read_before_it() {
    let header = KEA.split_inclusive('\n').next().unwrap();
    assert!(is_kea(header.as_bytes()) && !is_kea(DNSMASQ.as_bytes()));
    let rotated = parse_kea(&[KEA.as_bytes(), header.as_bytes()]).unwrap();
    assert_eq!(summary(&rotated), KEA_LEASES);

    // A later version has a further column.
    let newer = format!(
        "{},pool_id\n192.168.1.100,02:00:00:00:00:09,,4294967295,9,1,0,0,tv,0,,0\n",
        header.trim()
    );
    let file = parse_kea(&[KEA.as_bytes(), b"", newer.as_bytes()]).unwrap();
    assert_eq!(summary(&file)[..2], ["100 9 tv Never", KEA_LEASES[1]]);
}

#[test]
fn in_a_journal_of_isc_the_last_complete_block_of_an_address_counts() {
    let expected = [
        "100 1 Phone At(1798317278)",
        "101 2 - At(1798317279)",
        "102 3 - At(1798317279)",
        "103 4 - At(1798317279)",
        "104 5 - Over",
    ];
    let file = read(ISC, Source::Isc, &expected);
    assert_eq!(file.leases[0].renewed, Some(1_798_317_278 - 12 * HOUR));
    read(
        &format!("{ISC}lease 192.168.1.100 {{\n  binding state free;\n"),
        Source::Isc,
        &expected,
    );
    read(ISC.split_once("lease 192").unwrap().0, Source::Isc, &[]);

    let others = "lease 10.0.0.1 {\n  ends epoch 1798317278; # Sat Dec 26 20:34:38 2026\n  on expiry {\n    \
                  set a = \"b\";\n  }\n  client-hostname \"a;}\";\n}\nhost nas {\n  dynamic;\n}\n\
                  lease 10.0.0.2 {\n  ends never;\n}\n";
    read(
        others,
        Source::Isc,
        &["1 0 a;} At(1798317278)", "2 0 - Never"],
    );
}

#[test]
fn a_file_of_adguard_home_is_read_in_any_time_zone() {
    let expected = [
        "20 4 printer Never",
        "100 1 phone At(1798317278)",
        "101 2 - At(1798317278)",
        "102 3 offered At(0)",
    ];
    read(ADGUARD, Source::AdGuard, &expected);
    read(r#"{"version":1,"leases":null}"#, Source::AdGuard, &[]);
}

#[test]
fn a_file_that_cannot_be_used_is_rejected_with_the_cause() {
    for sample in [DNSMASQ, KEA, ISC, ADGUARD] {
        assert_eq!(
            parse(&sample.as_bytes()[..sample.len() - 3]),
            Err(InvalidFile::Incomplete)
        );
    }
    for other in [
        "10.0.0.1 nas\n",
        "{\"dns\":[]}",
        "address,duid,valid_lifetime\n",
    ] {
        assert_eq!(
            parse(other.as_bytes()),
            Err(InvalidFile::UnknownFormat),
            "{other}"
        );
    }
    let marked = format!("\u{feff}{DNSMASQ}");
    let utf16 = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
    assert_eq!(parse(&utf16), parse(DNSMASQ.as_bytes()));
    assert_eq!(
        parse(&vec![b'\n'; FILE_BYTES_MAX + 1]),
        Err(InvalidFile::TooLarge)
    );
    assert_eq!(parse(b""), Ok(LeaseFile::default()));
}

#[test]
fn a_date_is_read_as_a_timestamp_displays_it() {
    for seconds in (0..5_000_000_000)
        .step_by(7_777_777)
        .chain([951_782_400, 1_709_251_199])
    {
        let text = Timestamp::from_millis(seconds * 1000).to_string();
        assert_eq!(unix_seconds(&text), Some(seconds), "{text}");
    }
    assert_eq!(unix_seconds("2026/13/01 00:00:00"), None);
}

#[test]
fn the_default_network_is_the_direct_route_of_the_address() {
    let hex = |address: &str| u32::from_ne_bytes(address.parse::<Ipv4Addr>().unwrap().octets());
    let mut routes =
        "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\n".to_owned();
    for (destination, gateway, mask) in [
        ("0.0.0.0", "192.168.1.254", "0.0.0.0"),
        ("0.0.0.0", "0.0.0.0", "128.0.0.0"),
        ("192.168.0.0", "0.0.0.0", "255.255.0.0"),
        ("192.168.0.0", "0.0.0.0", "255.255.254.0"),
        ("192.168.1.0", "192.168.1.9", "255.255.255.128"),
        ("192.168.1.1", "0.0.0.0", "255.255.255.255"),
    ] {
        let [destination, gateway, mask] = [destination, gateway, mask].map(hex);
        routes += &format!(
            "s0\t{destination:08X}\t{gateway:08X}\t0001\t0\t0\t0\t{mask:08X}\t0\t0\t0   \n"
        );
    }
    for (address, network) in [
        ("192.168.1.1", "192.168.0.0/23"),
        ("100.64.0.7", "100.64.0.7/32"),
        ("127.0.0.1", "0.0.0.0/0"),
        ("::1", "0.0.0.0/0"),
        ("fd00::7", "fd00::7/128"),
    ] {
        assert_eq!(
            default_network(&routes, address.parse().unwrap()).to_string(),
            network
        );
    }
}

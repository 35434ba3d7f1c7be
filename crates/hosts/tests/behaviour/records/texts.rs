//! Record data as text and in wire format.

use hosts::{Data, HostFields, InvalidRecord, RecordType, Ttl};

use super::record;

#[test]
fn data_is_shown_in_the_form_of_zone_files() {
    for (line, shown) in [
        ("*.a.lan a 10.0.0.9", "10.0.0.9"),
        (r"*.a.lan A \# 4 0A00 0009", "10.0.0.9"),
        ("*.a.lan AAAA FD00:0::9", "fd00::9"),
        ("a.lan CNAME Küche.lan", "xn--kche-0ra.lan."),
        ("9.0.0.10.in-addr.arpa PTR nas.lan.", "nas.lan."),
        ("a.lan MX 0 .", "0 ."),
        ("_smb._tcp.lan SRV 0  5 445 nas.lan", "0 5 445 nas.lan."),
        (r#"a.lan TXT say "ü" \"#, r#""say \"\195\188\" \\""#),
        (r#"a.lan TXT "a b" "" "\255\"""#, r#""a b" "" "\255\"""#),
        (
            r"a.lan TYPE65 \# 10 0001 00 0001 0003 026832",
            r"\# 10 00010000010003026832",
        ),
    ] {
        let data = record(line).data;
        assert_eq!(data.to_string(), shown);
        assert_eq!(
            Data::parse(data.kind(), data.is_wildcard(), shown),
            Ok(data)
        );
    }
    assert!(!record("nas.lan A 10.0.0.7").is_record());
}

#[test]
fn names_in_data_are_stored_uncompressed_and_in_lower_case() {
    // The port is 0x4141, which must not be taken for letters.
    let wire = |rdata: &[u8]| Data::from_wire(RecordType::SRV, false, rdata);
    let data = wire(b"\0\0\0\0AA\x03NAS\x03Lan\0").unwrap();
    assert_eq!(data.rdata(), b"\0\0\0\0AA\x03nas\x03lan\0");
    assert_eq!(data, record("a.lan SRV 0 0 16705 nas.LAN").data);
    for name in [
        &b"\x03nas\xc0\x0c"[..],
        b"\x07nas.lan\0",
        b"\x03nas",
        b"\x03nas\0\0",
    ] {
        assert!(wire(&[b"\0\0\0\0AA", name].concat()).is_err(), "{name:?}");
    }
}

#[test]
fn a_long_text_is_split_and_the_strings_of_a_message_are_kept() {
    let long = record(&format!("a.lan TXT {}", "x".repeat(300))).data;
    assert_eq!(
        long.to_string(),
        format!("\"{}\" \"{}\"", "x".repeat(255), "x".repeat(45))
    );
    let rdata = b"\x01a\x02\xff\n\0";
    let data = Data::from_wire(RecordType::TXT, false, rdata).unwrap();
    assert_eq!(data.rdata(), rdata);
    let longest = |bytes| Data::parse(RecordType::TXT, false, &"x".repeat(bytes));
    assert_eq!(longest(2040).unwrap().rdata().len(), 2048);
    assert_eq!(longest(2041), Err(InvalidRecord::TooLong));
}

#[test]
fn an_invalid_record_is_rejected_with_its_cause() {
    for (name, kind, data, cause) in [
        ("a-*.lan", "A", "10.0.0.9", "a wildcard is `*.`"),
        ("*", "A", "10.0.0.9", "a wildcard is `*.`"),
        ("a.lan", "NS", "b.lan", "use one of A, AAAA, CNAME"),
        ("*.a.lan", "A", "fd00::9", "an IPv4 address"),
        ("a.lan", "CNAME", "A.lan", "points to itself"),
        ("a.lan", "CNAME", ".", "is empty"),
        (
            "a.lan",
            "SRV",
            "0 0 65536 b.lan",
            "PRIORITY WEIGHT PORT NAME",
        ),
        ("a.lan", "MX", "b.lan", "PREFERENCE NAME"),
        ("a.lan", "TXT", "\"open", "double quotes"),
        ("a.lan", "TXT", r#""\256""#, "double quotes"),
        ("a.lan", "CAA", "0 issue ca.lan", "RFC 3597"),
        ("a.lan", "TLSA", r"\# 5 00", "RFC 3597"),
        (
            "a.lan",
            "HTTPS",
            r"\# 5 0001000001",
            "not data of the type HTTPS",
        ),
    ] {
        let error = HostFields::parse_record(name, kind, data)
            .unwrap_err()
            .to_string();
        assert!(error.contains(cause), "{name} {kind} {data}: {error}");
    }
}

#[test]
fn a_ttl_is_seconds_or_has_units() {
    for (text, seconds) in [
        ("0", 0),
        ("300", 300),
        ("5m", 300),
        ("1h30M", 5400),
        ("2147483647", i32::MAX.unsigned_abs()),
    ] {
        assert_eq!(text.parse().map(Ttl::seconds), Ok(seconds));
    }
    for text in ["", "m", "-1", "1h30", "1.5h", "5ü", "2147483648", "9999w"] {
        assert!(text.parse::<Ttl>().is_err(), "{text}");
    }
}

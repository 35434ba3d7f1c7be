use super::*;

const A: u16 = 1;
const CNAME: u16 = 5;
const MX: u16 = 15;
const TXT: u16 = 16;
const IP: &[u8] = &[10, 0, 0, 1];

fn name(text: &str) -> Vec<u8> {
    let labels = text.split('.').chain([""]);
    let labels =
        labels.map(|label| [&[u8::try_from(label.len()).unwrap()], label.as_bytes()].concat());
    labels.flatten().collect()
}

fn record(owner: &str, kind: u16, class: u16, ttl: u32, data: &[u8]) -> Vec<u8> {
    let len = u16::try_from(data.len()).unwrap().to_be_bytes();
    let (kind, class, ttl) = (kind.to_be_bytes(), class.to_be_bytes(), ttl.to_be_bytes());
    [&name(owner)[..], &kind, &class, &ttl, &len, data].concat()
}

/// Parses an update of `zone` with one record, which is a prerequisite or an operation.
fn parsed(zone: &str, is_prerequisite: bool, record: &[u8]) -> Result<NameUpdate, Failure> {
    let counts = [is_prerequisite, !is_prerequisite].map(u8::from);
    let header = [0, 7, 5 << 3, 0, 0, 1, 0, counts[0], 0, counts[1], 0, 0];
    let message = [&header[..], &name(zone), &[0, 6, 0, 1], record].concat();
    assert!(is_update(&message));
    let zones = ["lan", "sub.lan"].map(|zone| zone.parse().unwrap());
    parse(&message, &Zones::new(zones.into(), true))
}

/// The number of parts that the leader gets, or the code of the answer.
fn outcome(is_prerequisite: bool, record: &[u8]) -> Result<usize, Code> {
    let update = parsed("lan", is_prerequisite, record);
    update
        .map(|update| update.parts())
        .map_err(|failure| failure.code)
}

#[test]
fn names_in_the_data_are_written_out_in_lower_case() {
    let compressed = record("*.Apps.LAN", MX, IN, 1 << 31, b"\0\x0a\x04MAIL\xc0\x0c");
    let data = Data::parse(RecordType::MX, true, "10 mail.lan").unwrap();
    let add = Operation::Add("apps.lan".parse().unwrap(), data, Ttl::new(0).unwrap());
    assert_eq!(parsed("LAN", false, &compressed).unwrap().operations, [add]);
}

#[test]
fn an_update_is_for_a_configured_zone_and_has_only_its_names() {
    for (zone, owner, code) in [
        ("home", "a.home", Code::NotAuth),
        ("a.lan", "a.lan", Code::NotAuth),
        ("lan", "a.home", Code::NotZone),
        ("lan", "a.sub.lan", Code::NotZone),
    ] {
        let failure = parsed(zone, false, &record(owner, A, IN, 60, IP));
        assert_eq!(failure.unwrap_err().code, code, "{owner} in {zone}");
    }
}

#[test]
fn operations_are_passed_on_ignored_or_rejected() {
    for (record, expected) in [
        (record("a.lan", A, NONE, 0, IP), Ok(1)),
        (record("lan", ANY, ANY, 0, &[]), Ok(1)),
        (record("lan", SOA, ANY, 0, &[]), Ok(0)),
        (record("lan", NS, NONE, 0, &name("localhost")), Ok(0)),
        (record("lan", NS, IN, 60, &name("other.invalid")), Ok(0)),
        (record("lan", CNAME, IN, 60, &name("a.lan")), Ok(0)),
        (record("a b.lan", ANY, ANY, 0, &[]), Ok(0)),
        (record("a b.lan", A, IN, 60, IP), Err(Code::Refused)),
        (record("a.lan", NS, IN, 60, &name("b")), Err(Code::Refused)),
        (record("a.lan", TXT, IN, 60, &[0; 2049]), Err(Code::Refused)),
        (record("a.lan", A, IN, 60, &[10]), Err(Code::FormErr)),
        (record("a.lan", TXT, IN, 60, &[]), Err(Code::FormErr)),
        (record("a.lan", MX, IN, 60, &[0]), Err(Code::FormErr)),
        (
            record("a.lan", CNAME, IN, 60, b"\xc0\x26"),
            Err(Code::FormErr),
        ),
        (record("a.lan", ANY, IN, 60, IP), Err(Code::FormErr)),
        (record("a.lan", A, ANY, 0, IP), Err(Code::FormErr)),
        (record("a.lan", A, NONE, 60, IP), Err(Code::FormErr)),
        (record("a.lan", A, 3, 60, IP), Err(Code::FormErr)),
    ] {
        assert_eq!(outcome(false, &record), expected, "{record:?}");
    }
}

#[test]
fn prerequisites_about_what_is_never_stored_are_decided_at_once() {
    for (record, expected) in [
        (record("a.lan", A, IN, 0, IP), Ok(1)),
        (record("lan", TXT, NONE, 0, &[]), Ok(1)),
        (record("lan", SOA, ANY, 0, &[]), Ok(0)),
        (record("lan", ANY, ANY, 0, &[]), Ok(0)),
        (record("a.lan", NS, NONE, 0, &[]), Ok(0)),
        (record("lan", ANY, NONE, 0, &[]), Err(Code::YxDomain)),
        (record("lan", NS, NONE, 0, &[]), Err(Code::YxRrSet)),
        (record("a.lan", NS, ANY, 0, &[]), Err(Code::NxRrSet)),
        (record("a b.lan", ANY, ANY, 0, &[]), Err(Code::NxDomain)),
        (record("a.lan", A, ANY, 1, &[]), Err(Code::FormErr)),
        (record("a.lan", A, NONE, 0, IP), Err(Code::FormErr)),
    ] {
        assert_eq!(outcome(true, &record), expected, "{record:?}");
    }
}

#[test]
fn the_refusal_of_the_owner_record_of_a_wildcard_names_the_flag_of_external_dns() {
    let owner = record("a-*.apps.lan", TXT, IN, 0, b"\x05owner");
    let Failure { code, reason } = parsed("lan", false, &owner).unwrap_err();
    assert_eq!(code, Code::Refused);
    assert!(reason.contains("--txt-wildcard-replacement"), "{reason}");
}

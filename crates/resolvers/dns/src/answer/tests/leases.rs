//! Answers with the names of DHCP devices.

use super::*;
use ::leases::{Now, Settings, Table};
use std::time::Duration;

const EMPTY: &str = "0 / lan. 5 SOA";
const ABSENT: &str = "3 / lan. 5 SOA";

/// A view in which `phone`, `tv` and `nas` have leases of 10.0.1.1 to 10.0.1.3. The names were decided without the
/// records, as directly after a change of these.
pub(crate) fn with_leases(rows: &str) -> View {
    let now = Now {
        monotonic: Duration::ZERO,
        wall: Timestamp::from_millis(1_800_000_000_000),
    };
    let mut table = Table::new(Settings {
        node: "attic".into(),
        site: None,
        domain: Hostname::parse("lan").unwrap(),
        networks: vec!["10.0.0.0/8".parse().unwrap()],
        share: true,
        on_openwrt: false,
    });
    let file = "0 02:00:00:00:00:01 10.0.1.1 phone *\n0 02:00:00:00:00:02 10.0.1.2 tv *\n\
                0 02:00:00:00:00:03 10.0.1.3 nas *\n";
    table.set_file(0, ::leases::parse(file.as_bytes()).unwrap(), now);
    table.tick(now);
    view(rows).with_leases(Arc::new(table.names(&Projection::new(), now)))
}

#[test]
fn a_lease_has_an_address_and_no_other_type_and_makes_no_other_name_exist() {
    assert_answers(
        &with_leases("www.lan CNAME phone.lan"),
        LAN,
        &[
            ("Phone.lan. A", "0, Phone.lan. 5 10.0.1.1"),
            ("phone.attic.lan. A", "0, phone.attic.lan. 5 10.0.1.1"),
            ("phone.lan. ANY", "0, phone.lan. 5 10.0.1.1"),
            ("phone.lan. AAAA", EMPTY),
            ("phone.lan. PTR", EMPTY),
            ("attic.lan. A", ABSENT),
            ("x.phone.lan. A", ABSENT),
            (
                "www.lan. A",
                "0, www.lan. 60 phone.lan., phone.lan. 5 10.0.1.1",
            ),
            ("www.lan. AAAA", "0, www.lan. 60 phone.lan. / lan. 5 SOA"),
        ],
    );
}

#[test]
fn a_lease_comes_after_hosts_and_aliases_and_before_wildcards() {
    let rows = "*.lan A 10.0.0.9; *.lan AAAA fd00::9; nas.lan AAAA fd00::7; tv.lan CNAME nas.lan";
    assert_answers(
        &with_leases(rows),
        LAN,
        &[
            ("phone.lan. A", "0, phone.lan. 5 10.0.1.1"),
            ("phone.lan. AAAA", EMPTY),
            ("other.lan. AAAA", "0, other.lan. 60 fd00::9"),
            ("nas.lan. A", EMPTY),
            ("tv.lan. A", "0, tv.lan. 60 nas.lan. / lan. 5 SOA"),
        ],
    );
    assert_answers(
        &with_leases("*.lan CNAME nas.lan; phone.lan TXT t; _acme-challenge.nas.lan TXT t"),
        LAN,
        &[
            ("tv.lan. A", "0, tv.lan. 5 10.0.1.2"),
            ("phone.lan. A", "0, phone.lan. 5 10.0.1.1"),
            ("phone.lan. TXT", "0, phone.lan. 60 t"),
            ("nas.lan. A", "0, nas.lan. 5 10.0.1.3"),
        ],
    );
}

#[test]
fn an_alias_in_the_root_zone_is_followed_to_a_lease() {
    let leases = Arc::clone(with_leases("").leases());
    let zones = Zones::new(Vec::new(), true);
    let view = View::new(&projection("a.example CNAME tv.lan"), None, zones).with_leases(leases);
    let answer = "0, a.example. 60 tv.lan., tv.lan. 5 10.0.1.2";
    assert_answers(&view, LOOPBACK, &[("a.example. A", answer)]);
}

#[test]
fn an_address_has_the_name_of_its_lease_unless_a_record_has_it() {
    let view = with_leases("box.lan A 10.0.1.2; 3.1.0.10.in-addr.arpa PTR disk.lan");
    let ptr = |number| format!("{number}.1.0.10.in-addr.arpa.");
    for (number, data) in [(1, "5 phone.lan."), (2, "60 box.lan."), (3, "60 disk.lan.")] {
        let question = format!("{} PTR", ptr(number));
        let answer = format!("0, {} {data}", ptr(number));
        assert_answers(&view, LAN, &[(&question, &answer)]);
    }
    assert_answers(
        &with_leases(""),
        LAN,
        &[
            ("1.1.0.10.in-addr.arpa. A", "0 / 10.in-addr.arpa. 5 SOA"),
            ("4.1.0.10.in-addr.arpa. PTR", "3 / 10.in-addr.arpa. 5 SOA"),
            ("1.0.10.in-addr.arpa. PTR", "3 / 10.in-addr.arpa. 5 SOA"),
        ],
    );
}

#[test]
fn signed_queries_transfers_and_the_serial_do_not_show_leases() {
    let rows = "box.lan A 10.0.0.7";
    let signed = Asker {
        verified: Some(100),
        ..LAN
    };
    let reverse = ("1.1.0.10.in-addr.arpa. PTR", "3 / 10.in-addr.arpa. 5 SOA");
    assert_answers(
        &with_leases(rows),
        signed,
        &[("phone.lan. A", ABSENT), reverse],
    );
    for question in ["lan. AXFR", "10.in-addr.arpa. AXFR", "lan. SOA"] {
        let bytes = query(question).to_vec().unwrap();
        let [with, without] =
            [with_leases(rows), view(rows)].map(|view| exchange(&view, SECONDARY, &bytes));
        assert_eq!(with, without, "{question}");
    }
}

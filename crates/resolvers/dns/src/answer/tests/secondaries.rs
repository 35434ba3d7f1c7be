//! Messages for secondaries: zone transfers, serials and NOTIFY.

use super::*;

fn transferred(view: &View, message: &Message) -> Vec<String> {
    let messages = exchange(view, SECONDARY, &message.to_vec().unwrap());
    messages
        .iter()
        .flat_map(|it| &it.answers)
        .map(line)
        .collect()
}

#[test]
fn a_transfer_has_the_whole_zone_between_two_soa_records() {
    let view = view(
        "300 nas.lan A 10.0.0.7; nas.lan A 10.0.0.8; *.lan A 10.0.0.9; lan CNAME nas.lan; off x.lan A 10.0.0.1; \
         xlan A 10.0.0.8; 8.0.0.10.in-addr.arpa PTR d.lan",
    );
    assert_eq!(
        transferred(&view, &query("lan. AXFR")).join(", "),
        "lan. 60 SOA, lan. 60 localhost., nas.lan. 60 10.0.0.7, nas.lan. 60 10.0.0.8, *.lan. 60 10.0.0.9, lan. 60 SOA"
    );
    assert_eq!(
        transferred(&view, &query("10.in-addr.arpa. AXFR"))[2..4],
        [
            "8.0.0.10.in-addr.arpa. 60 d.lan.",
            "7.0.0.10.in-addr.arpa. 60 nas.lan."
        ]
    );
    assert_answers(
        &view,
        SECONDARY,
        &[("nas.lan. AXFR", "9"), ("lan. IXFR", "1")],
    );
    assert_answers(
        &view,
        Asker {
            may_transfer: false,
            ..SECONDARY
        },
        &[("lan. AXFR", "5")],
    );
    assert_answers(
        &view,
        Asker {
            may_transfer: true,
            ..LAN
        },
        &[("lan. AXFR", "4")],
    );
}

#[test]
fn a_name_above_underscore_labels_keeps_the_wildcard_and_a_transfer_has_copies_for_it() {
    let view = view(
        "20 *.lan A 10.0.0.9; _acme-challenge.wiki.lan TXT t; _x.a.b.lan TXT t; nas.lan A 10.0.0.7; _x.nas.lan TXT t",
    );
    assert_answers(
        &view,
        LAN,
        &[
            ("wiki.lan. A", "0, wiki.lan. 20 10.0.0.9"),
            ("x.wiki.lan. A", "0, x.wiki.lan. 20 10.0.0.9"),
            ("wiki.lan. TXT", "0 / lan. 5 SOA"),
            ("_acme-challenge.wiki.lan. A", "0 / lan. 5 SOA"),
            ("x.nas.lan. A", "3 / lan. 5 SOA"),
            ("a.b.lan. A", "0 / a.b.lan. 5 SOA"),
        ],
    );
    let zone = transferred(&view, &query("lan. AXFR"));
    let owners = zone
        .iter()
        .filter_map(|it| it.strip_suffix(". 20 10.0.0.9"));
    // The zone `a.b.lan` makes its own name and `b.lan` exist.
    assert_eq!(
        owners.collect::<Vec<_>>(),
        ["*.lan", "*.a.b.lan", "*.b.lan", "*.wiki.lan", "wiki.lan"]
    );
}

#[test]
fn ixfr_gets_only_the_soa_record_over_udp_or_if_the_secondary_is_current() {
    let view = view("nas.lan A 10.0.0.7");
    let since = |serial| {
        let soa = SOA::new(Name::root(), Name::root(), serial, 0, 0, 0, 0);
        let mut message = query("lan. IXFR");
        message.add_authority(Record::from_rdata(Name::root(), 0, RData::SOA(soa)));
        message
    };
    let counts = [u32::MAX, 0, 1, 2].map(|serial| transferred(&view, &since(serial)).len());
    assert_eq!((view.serial(), counts), (1, [4, 4, 1, 1]));
    let udp = Asker {
        may_transfer: true,
        ..LAN
    };
    assert_eq!(one(&view, udp, &since(0)).answers.len(), 1);
}

#[test]
fn the_difference_between_two_views_is_that_of_their_zones_and_of_their_local_data() {
    use crate::local_data::{LocalData, Source as _};

    let rows = [
        "nas.lan A 10.0.0.7",
        "30 nas.lan A 10.0.0.8",
        "*.apps.lan A 10.0.0.9",
        "_acme.wiki.apps.lan TXT token",
        "wiki.apps.lan A 10.0.0.7",
        "www.lan CNAME nas.lan",
        "8.0.0.10.in-addr.arpa PTR d.lan",
        "tv.example.com AAAA fd00::1",
    ];
    let states = Vec::from_iter((0..=rows.len()).map(|count| view(&rows[..count].join(";"))));
    for (before, after) in states
        .iter()
        .flat_map(|one| states.iter().map(move |other| (one, other)))
    {
        let before = before.clone().with_serial(1);
        let after = after.clone().with_serial(2);
        let changed = after.changed_since(&before);
        let differing = LocalData::of(&after).changed_since(&LocalData::of(&before));
        assert!(differing.iter().all(|name| changed.contains(name)));
        assert!(
            changed.len() as u64 <= 2 * before.revision().get().abs_diff(after.revision().get())
        );

        for zone in ["lan.", "10.in-addr.arpa.", "d.f.ip6.arpa."] {
            let whole =
                |view: &View| hosts::sort::set(transferred(view, &query(&format!("{zone} AXFR"))));
            let lines = incremental(zone, &before, &after);
            let parts = Vec::from_iter(lines.split(|line| line.ends_with("SOA")));
            let [[], [], removed, added, []] = parts[..] else {
                panic!("{lines:?}");
            };
            assert_eq!(
                hosts::sort::set(removed.to_vec()),
                &whole(&before) - &whole(&after)
            );
            assert_eq!(
                hosts::sort::set(added.to_vec()),
                &whole(&after) - &whole(&before)
            );
        }
    }
}

/// The records of a short incremental transfer.
fn incremental(zone: &str, before: &View, after: &View) -> Vec<String> {
    let soa = SOA::new(Name::root(), Name::root(), before.serial(), 0, 0, 0, 0);
    let mut message = query(&format!("{zone} IXFR"));
    message.add_authority(Record::from_rdata(Name::root(), 0, RData::SOA(soa)));
    let bytes = message.to_vec().unwrap();
    let mut out = Vec::new();
    let Outcome::Transfer(mut transfer) = answer(&bytes, after, SECONDARY, &mut out) else {
        panic!("no transfer");
    };
    transfer.reduce_to_changes(before);
    assert!(transfer.next(&mut out));
    Message::from_vec(&out)
        .unwrap()
        .answers
        .iter()
        .map(line)
        .collect()
}

#[test]
fn a_block_list_is_transferred_in_pieces_and_has_no_reverse_names() {
    let file: String = (0..2000).map(|n| format!("0.0.0.0 ad{n}.lan\n")).collect();
    let rows = hosts_file::parse(file.as_bytes()).unwrap().rows.into_iter();
    let (hosts, mut projection) = (
        rows.map(|row| row.host).collect::<Vec<_>>(),
        Projection::new(),
    );
    apply(&mut projection, &Command::import(hosts, ConflictMode::Skip));
    let view = View::new(&projection, None, zones());
    let messages = exchange(&view, SECONDARY, &query("lan. AXFR").to_vec().unwrap());
    let records: usize = messages.iter().map(|it| it.answers.len()).sum();
    assert_eq!((messages.len(), records), (4, 2003));
    assert_eq!(transferred(&view, &query("0.in-addr.arpa. AXFR")).len(), 3);
}

#[test]
fn two_sites_have_one_serial_and_their_own_answers() {
    let mut projection = Projection::new();
    let sites = [("berlin", "10.0.0.1"), ("paris", "10.1.0.1")].map(|(site, ip)| {
        let site = Site::parse_optional(site).unwrap();
        let mut new = HostFields::parse_record("nas.lan", "A", ip).unwrap();
        new.policy = Some(Arc::new(Policy {
            site: site.clone(),
            failover: None,
        }));
        apply(&mut projection, &Command::AddHost(new));
        (site, format!("nas.lan. 60 {ip}"))
    });
    for (site, record) in sites {
        let view = View::new(&projection, site.as_ref(), zones());
        assert_answers(&view, LAN, &[("nas.lan. A", &format!("0, {record}"))]);
        assert_eq!(
            transferred(&view, &query("lan. AXFR"))[2..],
            [&record, "lan. 60 SOA"]
        );
        assert_eq!(view.serial(), 2);
    }
}

#[test]
fn notify_names_the_zone_and_its_serial() {
    let mut bytes = crate::notify(9, &"lan".parse().unwrap(), 70);
    let message = Message::from_vec(&bytes).unwrap();
    assert_eq!(
        (message.metadata.op_code, &message.queries),
        (OpCode::Notify, &query("lan. SOA").queries)
    );
    assert!(matches!(&message.answers[0].data, RData::SOA(soa) if soa.serial == 70));
    assert_eq!(SecondaryResponse::read(&bytes), None);
    (bytes[2], bytes[3]) = (bytes[2] | 0x80, 5);
    let response = SecondaryResponse::read(&bytes).unwrap();
    assert_eq!((response.id, response.code), (9, 5));
}

#[test]
fn only_an_authoritative_soa_record_gives_the_serial_of_a_secondary() {
    let view = view("nas.lan A 10.0.0.7").with_serial(70);
    let respond = |zone: &str| {
        let mut out = Vec::new();
        answer(
            &crate::serial_query(9, &zone.parse().unwrap()),
            &view,
            LAN,
            &mut out,
        );
        out
    };
    let read = |bytes: &[u8]| SecondaryResponse::read(bytes).map(|it| (it.id, it.code, it.serial));
    let mut bytes = respond("lan");
    assert_eq!(read(&bytes), Some((9, 0, Some(70))));
    assert_eq!(read(&bytes[..bytes.len() - 1]), None);
    bytes[2] &= !0x04;
    assert_eq!(read(&bytes), Some((9, 0, None)));
    assert_eq!(read(&respond("nas.lan")), Some((9, 0, None)));
    assert_eq!(read(&respond("example.com")), Some((9, 5, None)));
}

//! Lists over time: moves, deaths, reboots, clocks and renewals.

use super::*;

#[test]
fn a_phone_that_moves_is_right_on_all_nodes_whatever_their_clocks_show() {
    for cellar_clock in [START, 0, START - 100 * HOUR, START + 100 * HOUR] {
        let mut house = House::new();
        house.delay_millis = 20;
        house.nodes[CELLAR].wall_millis = cellar_clock * 1000;
        // The lease that ends later is not the newer one.
        for (at, host, time) in [(ATTIC, 120, 12 * HOUR), (CELLAR, 150, HOUR)].repeat(3) {
            house.write(at, &house.line(at, 1, host, "phone", time));
            house.assert_resolves("phone.lan", Some(host));
            house.wait(2);
        }
        assert_eq!(
            house.file(ATTIC),
            "10.0.0.120 phone.attic.lan\n10.0.0.150 phone.cellar.lan phone.lan\n"
        );
        assert_eq!(house.file(CELLAR), "10.0.0.120 phone.attic.lan\n");
    }
}

#[test]
fn the_names_of_a_dead_node_stay_until_they_end() {
    let mut house = House::new();
    let file = house.line(ATTIC, 1, 1, "phone", HOUR) + &house.line(ATTIC, 2, 2, "brief", 120);
    house.write(ATTIC, &(file + "0 02:00:00:00:00:03 10.0.0.3 nas *\n"));
    house.nodes[ATTIC].is_connected = false;
    house.wait(179);
    house.assert_resolves("brief.lan", Some(2));
    house.wait(1);
    house.assert_resolves("brief.lan", None);

    // A node that starts gets the list through a third one, and does not count its time again.
    house.start(SHED, "");
    house.write(CELLAR, &house.line(CELLAR, 1, 50, "phone", 2 * HOUR));
    house.assert_resolves("phone.lan", Some(50));
    house.assert_resolves("phone.attic.lan", Some(1));
    house.assert_resolves("brief.lan", None);
    house.wait(HOUR - 180);
    house.assert_resolves("phone.attic.lan", None);

    house.millis = (7 * 24 * HOUR - 2) * 1000;
    house.wait(1);
    house.assert_resolves("nas.lan", Some(3));
    let now = Now {
        monotonic: Duration::from_secs(7 * 24 * HOUR),
        ..house.now(CELLAR)
    };
    assert!(house.nodes[CELLAR].table.tick(now).names);
    house.wait(1);
    house.assert_resolves("nas.lan", None);
}

#[test]
fn a_list_stays_authoritative_through_a_third_node() {
    let mut house = House::new();
    house.write(ATTIC, &house.line(ATTIC, 1, 1, "phone", 120));
    for _ in 0..8 {
        house.millis += 60_000;
        house.read(ATTIC, &house.line(ATTIC, 1, 1, "phone", 120));
        house.call(ATTIC, CELLAR);
        house.call(SHED, CELLAR);
        house.assert_resolves("phone.lan", Some(1));
    }
}

#[test]
fn names_survive_a_reboot_until_their_address_or_mac_appears_again() {
    let mut house = House::new();
    let devices = [(1, "tablet"), (2, "phone"), (3, "tv")];
    let file = devices.map(|(n, name)| house.line(ATTIC, n, n, name, HOUR));
    house.write(ATTIC, &file.concat());
    for _ in 0..2 {
        house.wait(600);
        house.start(ATTIC, "");
        // The first contact is a request, which has no copy of the list.
        house.call(CELLAR, ATTIC);
        house.settle();
        assert_eq!(house.file(ATTIC).lines().count(), 3);
        assert_eq!(house.file(ATTIC), house.file(CELLAR));
    }
    assert_eq!(
        house.notes(SHED)[0],
        "phone.lan remembered: no longer in the lease file"
    );

    let file = house.line(ATTIC, 9, 1, "printer", HOUR) + &house.line(ATTIC, 2, 20, "*", HOUR);
    house.write(ATTIC, &file);
    assert_eq!(house.file(ATTIC), "10.0.0.3 tv.attic.lan tv.lan\n");
    assert_eq!(
        house.file(CELLAR),
        "10.0.0.1 printer.attic.lan printer.lan\n10.0.0.3 tv.attic.lan tv.lan\n"
    );
    house.wait(HOUR - 1201);
    house.assert_resolves("tv.lan", Some(3));
    house.wait(1);
    house.assert_resolves("tv.lan", None);
}

#[test]
fn names_survive_a_reboot_of_two_nodes_that_meet_first() {
    let mut house = House::new();
    house.write(ATTIC, &house.line(ATTIC, 1, 1, "phone", HOUR));
    house.start(ATTIC, "");
    house.start(CELLAR, "");
    house.settle();
    house.assert_resolves("phone.lan", Some(1));
}

#[test]
fn a_lease_that_leaves_a_file_with_others_ends_at_once_and_a_slow_answer_does_not_revive_it() {
    let mut house = House::new();
    let (tv, phone) = (
        house.line(ATTIC, 1, 1, "tv", HOUR),
        house.line(ATTIC, 2, 2, "phone", HOUR),
    );
    house.write(ATTIC, &(tv.clone() + &phone));
    let slow = house.nodes[CELLAR].table.newer_than(&[], house.now(CELLAR));
    house.write(ATTIC, &tv);
    house.deliver(CELLAR, ATTIC, slow.clone(), &[]);
    house.deliver(CELLAR, SHED, slow, &[]);
    house.settle();
    house.assert_resolves("phone.lan", None);
    house.assert_resolves("tv.lan", Some(1));
}

#[test]
fn a_restarted_node_continues_its_counter_and_takes_no_name_back() {
    let mut house = House::new();
    let counter = |house: &House| {
        let versions = house.nodes[SHED].table.versions(house.now(SHED));
        versions
            .iter()
            .find(|it| &*it.node == "attic")
            .unwrap()
            .counter
    };
    let mut file = String::new();
    while counter(&house) < 57 {
        file = house.line(ATTIC, 1, 1, &format!("n{}", counter(&house)), 12 * HOUR);
        file += &house.line(ATTIC, 2, 2, "phone", 12 * HOUR);
        house.write(ATTIC, &file);
    }
    house.wait(5);
    house.write(CELLAR, &house.line(CELLAR, 2, 50, "phone", HOUR));
    house.wait(5);
    house.start(ATTIC, &file);
    house.settle();
    assert_eq!(counter(&house), 58);
    house.assert_resolves("phone.lan", Some(50));
}

#[test]
fn a_lease_from_the_time_when_its_node_was_stopped_wins_if_it_ends_later() {
    for (attic_ends, host) in [(HOUR - 100, 1), (HOUR - 700, 50)] {
        let mut house = House::new();
        house.write(CELLAR, &house.line(CELLAR, 2, 50, "phone", HOUR));
        house.wait(600);
        house.start(ATTIC, &house.line(ATTIC, 2, 1, "phone", attic_ends));
        house.settle();
        house.assert_resolves("phone.lan", Some(host));
    }
}

#[test]
fn leases_that_dnsmasq_drops_when_the_clock_is_set_are_remembered_until_they_end() {
    for clock in [0, START - 1000 * HOUR] {
        let mut house = House::new();
        house.nodes[ATTIC].wall_millis = clock * 1000;
        house.write(ATTIC, &house.line(ATTIC, 1, 1, "phone", HOUR));
        house.wait(600);
        house.nodes[ATTIC].wall_millis = START * 1000;
        house.write(ATTIC, &house.line(ATTIC, 2, 2, "tv", HOUR));
        let ends = Timestamp::from_millis((START + HOUR) * 1000);
        assert_eq!(house.names(ATTIC).rows()[0].ends, Some(ends));
        house.wait(HOUR - 601);
        house.assert_resolves("phone.lan", Some(1));
        house.wait(1);
        house.assert_resolves("phone.lan", None);
    }
}

#[test]
fn a_duration_counts_from_the_first_sight_and_again_while_the_file_has_it() {
    let mut house = House::new();
    house.wait(60);
    house.write(ATTIC, "600 02:00:00:00:00:01 10.0.0.1 phone *\n");
    let ends = Timestamp::from_millis((START + 660) * 1000);
    assert_eq!(house.names(CELLAR).rows()[0].ends, Some(ends));
    house.wait(900);
    house.write(ATTIC, "");
    house.wait(299);
    house.assert_resolves("phone.lan", Some(1));
    house.wait(1);
    house.assert_resolves("phone.lan", None);
}

#[test]
fn dates_in_a_file_count_once_the_clock_is_set() {
    let mut house = House::new();
    let file = house.line(ATTIC, 1, 1, "phone", HOUR) + &house.line(ATTIC, 2, 2, "old", 10);
    house.wait(60);
    house.nodes[ATTIC].wall_millis = 0;
    house.write(ATTIC, &file);
    house.assert_resolves("old.lan", Some(2));
    house.nodes[ATTIC].wall_millis = START * 1000;
    house.settle();
    house.assert_resolves("old.lan", None);
    house.assert_resolves("phone.lan", Some(1));
}

#[test]
fn a_thousand_renewals_in_an_hour_change_no_file_and_send_at_most_six_lists() {
    let mut house = House::new();
    let line = |house: &House, n: u16| house.line(ATTIC, n, n + 1, &format!("device{n}"), 300);
    let mut lines: Vec<_> = (0..10).map(|n| line(&house, n)).collect();
    house.write(ATTIC, &lines.concat());
    let (file, lists) = (house.file(CELLAR), house.nodes[CELLAR].lists_received);
    for n in (0..10).cycle().take(1000) {
        house.millis += 3600;
        lines[usize::from(n)] = line(&house, n);
        house.write(ATTIC, &lines.concat());
        if n == 0 {
            house.call(CELLAR, ATTIC);
        }
        assert_eq!(house.file(CELLAR), file);
    }
    let sent = house.nodes[CELLAR].lists_received - lists;
    assert!((5..=6).contains(&sent), "{sent}");
}

#[test]
fn of_two_thousand_leases_the_newest_are_used_and_the_status_says_so() {
    let mut house = House::new();
    let line = |n: u16| house.line(ATTIC, n, n, &format!("device{n}"), HOUR + u64::from(n));
    let file: String = (1..=2000).map(line).collect();
    house.write(ATTIC, &file);
    let names = house.names(CELLAR);
    assert_eq!(
        (
            names.address("device976.lan"),
            names.address("device977.lan")
        ),
        (None, Some(ip(977)))
    );
    assert_eq!(
        house.names(ATTIC).counts(),
        Counts {
            own: 1024,
            used: 1024,
            skipped: 976
        }
    );
    let warning = "976 leases left out: a node uses only its newest 1024; shorten the lease time";
    assert_eq!(house.warnings(ATTIC), [warning]);

    house.wait(1);
    house.write(ATTIC, &(file + &house.line(ATTIC, 2001, 2001, "new", 120)));
    house.assert_resolves("new.lan", Some(2001));
}

#[test]
fn names_disappear_when_their_node_stops_sharing_or_is_removed() {
    let mut house = House::new();
    let file = house.line(ATTIC, 1, 1, "phone", HOUR);
    house.write(ATTIC, &file);
    house.write(SHED, &house.line(SHED, 2, 2, "mower", HOUR));
    house.nodes[ATTIC].settings.share = false;
    house.start(ATTIC, &file);
    house.settle();
    assert_eq!(house.notes(ATTIC), ["mower.lan", "phone.lan"]);
    assert_eq!(house.notes(CELLAR), ["mower.lan"]);

    let members = house.members().into_iter().take(SHED).collect();
    house.nodes[CELLAR].table.set_members(members);
    house.wait(60);
    assert!(house.notes(CELLAR).is_empty());
}

#[test]
fn the_list_of_a_node_that_no_longer_takes_part_ends_on_all_nodes_until_it_is_back() {
    let mut house = House::new();
    let file = "0 02:00:00:00:00:01 10.0.0.1 nas *\n";
    house.write(ATTIC, file);
    house.nodes[ATTIC].is_connected = false;
    house.nodes[CELLAR].table.withdraw("attic");
    house.wait(60);
    house.assert_resolves("nas.lan", None);
    house.start(ATTIC, file);
    house.settle();
    house.assert_resolves("nas.lan", Some(1));
}

#[test]
fn an_end_does_not_change_with_the_time_between_the_reads_of_the_two_clocks() {
    let mut house = House::new();
    house.write(ATTIC, &house.line(ATTIC, 1, 1, "phone", HOUR));
    let before = house.names(ATTIC);
    house.nodes[ATTIC].wall_millis -= 1;
    assert_eq!(house.names(ATTIC), before);
}

#[test]
fn a_list_of_another_node_is_validated_again() {
    let mut house = House::new();
    house.write(ATTIC, &house.line(ATTIC, 1, 1, "phone", HOUR));
    let now = house.now(ATTIC);
    let mut list = house.nodes[ATTIC].table.own_if_newer(&[], now).unwrap();
    list.version.counter += 1;
    (list.entries[0].ends, list.entries[0].renewed) = (Some(i64::MAX), i64::MIN);
    let valid = list.entries[0].clone();
    for (name, address) in [
        ("bank.com", ip(2)),
        ("wpad", ip(3)),
        ("all", Ipv4Addr::BROADCAST),
    ] {
        list.entries.push(Entry {
            name: name.parse().unwrap(),
            address,
            ..valid.clone()
        });
    }
    house.millis += 1000;
    house.deliver(ATTIC, CELLAR, vec![list], &[]);
    assert_eq!(
        house.notes(CELLAR),
        ["phone.lan", "wpad not used: forbidden name"]
    );
    assert_eq!(house.file(CELLAR), "10.0.0.1 phone.attic.lan phone.lan\n");
}

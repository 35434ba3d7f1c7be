//! Random histories with wrong clocks, delays, partitions and reboots.

use std::panic::catch_unwind;

use test_support::SeededRng;

use super::*;

const NAMES: [&str; 4] = ["phone", "tablet", "tv", "*"];

#[test]
fn connected_nodes_agree_on_every_name_once_nothing_changes() {
    for seed in 0..150 {
        assert!(catch_unwind(|| run(seed)).is_ok(), "seed {seed}");
    }
}

fn run(seed: u64) {
    let (mut random, mut house) = (SeededRng::from(seed), House::new());
    let mut files: [BTreeMap<u16, String>; 3] = Default::default();
    let text = |file: &BTreeMap<u16, String>| file.values().cloned().collect::<String>();
    for _ in 0..40 {
        house.millis += random.pick(&[0, 1, 30, 1000, 100_000]);
        house.delay_millis = random.pick(&[0, 5, 400]);
        let (at, host) = (
            random.pick(&[ATTIC, CELLAR, SHED]),
            random.pick(&[1, 2, 3, 4, 5]),
        );
        match random.below(12) {
            0..5 => {
                let (mac, name) = (random.pick(&[1, 2, 3, 4]), random.pick(&NAMES));
                let line = house.line(at, mac, host, name, random.pick(&[120, HOUR, 1000 * HOUR]));
                files[at].insert(host, line);
            }
            5 => drop(files[at].remove(&host)),
            6 => {
                house.nodes[at].wall_millis =
                    random.pick(&[0, START - HOUR, START, START + HOUR]) * 1000
            }
            7 => house.nodes[at].is_connected ^= true,
            8 => {
                if random.pick(&[true, false]) {
                    files[at].clear();
                }
                house.start(at, &text(&files[at]));
            }
            9 => house.call(at, random.pick(&[ATTIC, CELLAR, SHED])),
            _ => house.settle(),
        }
        house.read(at, &text(&files[at]));
    }
    house
        .nodes
        .iter_mut()
        .for_each(|node| node.is_connected = true);
    house.delay_millis = 3;
    house.wait(1);
    let outcome = |at| {
        let names = house.names(at);
        let row = |row: &Row| {
            (
                row.name.clone(),
                row.node_name.clone(),
                row.address,
                row.node.clone(),
                row.unused.clone(),
            )
        };
        let mut rows: Vec<_> = names.rows().iter().map(row).collect();
        rows.sort_by_key(|row| (row.3.clone(), row.2));
        rows
    };
    assert_eq!(outcome(ATTIC), outcome(CELLAR));
    assert_eq!(outcome(ATTIC), outcome(SHED));

    // Whatever the ranks have become, the next renewal wins.
    house.wait(2);
    let at = random.pick(&[ATTIC, CELLAR, SHED]);
    house.write(
        at,
        &(text(&files[at]) + &house.line(at, 9, 9, "phone", HOUR)),
    );
    house.assert_resolves("phone.lan", Some(9));
}

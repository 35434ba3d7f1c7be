//! The order of a file decides the reverse names, and an export keeps them.

use hosts::failover::FailoverCommand;
use hosts::{Command, FormatLevel, Position, Projection, Timestamp};
use proptest::collection::vec;
use proptest::prelude::*;

use super::{Cluster, file};
use crate::{export, plan_reordering};

#[test]
fn the_first_name_of_the_file_is_the_reverse_name() {
    for (before, after, expected) in [
        ("", "server 1, grafana 1", "server"),
        ("grafana 1", "server 1, grafana 1", "server"),
        ("server 1, grafana 1", "renamed 1, grafana 1", "renamed"),
        ("grafana 2, server 1", "server 1, grafana 1", "server"),
        ("grafana 1, server 2", "server 1, grafana 1", "server"),
    ] {
        let mut cluster = applied(&hosts(before));
        cluster.apply(&hosts(after));
        assert_eq!(reverse(&cluster, 1), expected, "{before} -> {after}");
        assert_eq!(cluster.plan(&hosts(after)).steps, []);
    }
}

#[test]
fn the_checksum_covers_the_order_only_where_it_decides_a_reverse_name() {
    let checksum = |names| Cluster::new().plan(&hosts(names)).checksum();
    assert_ne!(checksum("a 1, b 1"), checksum("b 1, a 1"));
    assert_eq!(checksum("a 1, b 2"), checksum("b 2, a 1"));
}

#[test]
fn hosts_that_were_created_by_the_alphabet_are_reordered_only_on_request() {
    let mut cluster = applied(&hosts("grafana 1, server 1"));
    let unchanged = cluster.plan(&hosts("server 1, grafana 1"));
    assert_eq!(unchanged.steps, []);
    assert_eq!(
        unchanged.reverse_names.differing[0].answered.as_str(),
        "grafana"
    );

    let text = hosts("server 1, grafana 1, wiki 1");
    cluster.apply(&text);
    assert_eq!(reverse(&cluster, 1), "grafana");
    reorder(&mut cluster, &text);
    assert_eq!(reverse(&cluster, 1), "server");

    let undo = Command::Undo {
        revision: cluster.0.revision(),
        partial: false,
    };
    cluster.run(&undo).unwrap();
    assert_eq!(reverse(&cluster, 1), "grafana");
}

#[test]
fn a_reservation_and_a_failover_host_are_reordered_only_on_request_and_keep_their_state() {
    let old = "  nas: {ip: 10.0.0.1, mac: '00:00:5e:00:53:01'}\n\
               failover: {www: {to: [10.0.0.2, 10.0.0.3], check: 'tcp:80'}}";
    let mut cluster = applied(&format!("owner: a\nhosts:\n{old}"));
    let drain = FailoverCommand::drain(vec!["10.0.0.2".parse().unwrap()]);
    cluster.run(&Command::Failover(drain)).unwrap();

    let text = format!("owner: a\nhosts:\n  server: [10.0.0.1, 10.0.0.2]\n{old}");
    cluster.apply(&text);
    assert_eq!(cluster.plan(&text).reverse_names.differing.len(), 2);
    let fields =
        |cluster: &Cluster| Vec::from_iter(cluster.rows().into_iter().map(|row| row.fields));
    let before = fields(&cluster);
    reorder(&mut cluster, &text);
    assert_eq!(fields(&cluster), before);
}

#[test]
fn the_hosts_of_a_name_that_stays_keep_their_ids() {
    let db = "failover: {db: {to: [10.0.0.1, 10.0.0.2], stay: true}}";
    let cluster = applied(&format!("owner: a\n{db}"));
    let text = format!("owner: a\nhosts: {{server: 10.0.0.1}}\n{db}");
    let plan = plan_reordering(&file(&text), &cluster.rows()).unwrap();
    assert!(!plan.steps.iter().any(crate::Step::is_recreated));
    assert!(!plan.reverse_names.differing[0].can_be_reordered);
}

#[test]
fn a_host_outside_the_file_neither_loses_nor_gains_the_reverse_name() {
    let mut cluster = applied(&hosts("grafana 1"));
    cluster.add("manual A 10.0.0.1");
    cluster.add("manual A 10.0.0.2");
    reorder(&mut cluster, &hosts("server 1, grafana 1, b 2, a 2"));
    assert_eq!([1, 2].map(|n| reverse(&cluster, n)), ["grafana", "manual"]);
}

#[test]
fn an_export_keeps_the_reverse_names_of_failover_names_and_of_names_with_several_addresses() {
    let mut cluster = applied("{owner: a, failover: {www: {to: 10.0.0.3}}}");
    for line in [
        "a A 10.0.0.1",
        "b A 10.0.0.2",
        "a A 10.0.0.2",
        "a A 10.0.0.3",
    ] {
        cluster.add(line);
    }
    let rebuilt = applied(&exported(&cluster));
    assert_eq!([1, 2, 3].map(|n| reverse(&rebuilt, n)), ["a", "b", "www"]);
}

proptest! {
    #![proptest_config(test_support::cases(200))]

    #[test]
    fn a_reverse_name_follows_the_file_or_is_reported_and_survives_an_export(
        files in vec((Just(vec!["a", "b", "c", "d", "e"]).prop_shuffle(), vec(1..4_u8, 0..6)), 1..5),
    ) {
        let mut cluster = applied(&hosts(""));
        for (names, addresses) in files {
            let lines = Vec::from_iter(names.into_iter().zip(addresses));
            let text = hosts(&Vec::from_iter(lines.iter().map(|(name, n)| format!("{name} {n}"))).join(", "));
            let differing = cluster.plan(&text).reverse_names.differing;
            cluster.apply(&text);
            let rebuilt = applied(&exported(&cluster));
            let mut reordered = cluster.clone();
            reorder(&mut reordered, &text);

            for n in 1..4 {
                let first = lines.iter().find(|line| line.1 == n).map_or("", |line| line.0);
                let reported = differing.iter().find(|name| name.first_in_file.as_str() == first);
                prop_assert_eq!(reverse(&cluster, n), reported.map_or(first, |name| name.answered.as_str()));
                prop_assert_eq!(reverse(&rebuilt, n), reverse(&cluster, n));
                prop_assert_eq!(reverse(&reordered, n), first);
            }
        }
    }
}

/// A file from `NAME N, ...`, where N stands for 10.0.0.N.
fn hosts(names: &str) -> String {
    let entries = names
        .split(", ")
        .map(|entry| entry.replace(' ', ": 10.0.0."));
    format!(
        "{{owner: a, hosts: {{{}}}}}",
        Vec::from_iter(entries).join(", ")
    )
}

/// A cluster with a format level: without one, the hosts of an address are sorted by name.
fn applied(text: &str) -> Cluster {
    let level = Some(FormatLevel {
        format: FormatLevel::WAITING_TARGETS,
        since: Timestamp::default(),
    });
    let position = Position {
        level,
        ..Position::default()
    };
    let mut cluster = Cluster(Projection::restore(position, std::iter::empty()).unwrap());
    cluster.apply(text);
    cluster
}

fn reorder(cluster: &mut Cluster, text: &str) {
    let plan = plan_reordering(&file(text), &cluster.rows()).unwrap();
    cluster.run(&Command::Edits(plan.edits())).unwrap();
    let again = cluster.plan(text);
    assert_eq!(again.steps, []);
    assert_eq!(again.reverse_names.differing, []);
}

fn exported(cluster: &Cluster) -> String {
    export(&"a".parse().unwrap(), &cluster.rows()).text
}

/// The reverse name of 10.0.0.N; empty if there is none.
fn reverse(cluster: &Cluster, n: u8) -> &str {
    let name = cluster.0.reverse(format!("10.0.0.{n}").parse().unwrap());
    name.map_or("", hosts::Hostname::as_str)
}

use super::*;
use findings::Obstacle;
use findings::faults::resolver::{Difference, Symptom};
use proto::cluster::{Alarm, Hook, Overview, Router, VirtualAddress};

/// A report of version 0.5.0 with each field that its readers take apart.
fn earlier_report() -> NodeStatus {
    let mut node = NodeStatus {
        reachable: true,
        problem: "its disk does not answer: check the disk and the kernel log, and restart the machine if this lasts".into(),
        start_problem: "it cannot start again: no key; put the right file back".into(),
        ..NodeStatus::default()
    };
    node.vips = vec![VirtualAddress {
        cause: "eth0 has no link".into(),
        ..VirtualAddress::default()
    }];
    let check = node.resolver.get_or_insert_default();
    check.problem = "accepts no TCP connection (connection refused)".into();
    check.differences = vec![ComparedName {
        problem: "there is no DNS port; run `router-hosts dns connect --apply` there".into(),
        ..ComparedName::default()
    }];
    node.published.get_or_insert_default().warnings = vec![
        "DNS records do not reach dnsmasq: full; run `router-hosts dns connect --apply`".into(),
    ];
    node.dns.get_or_insert_default().problem = legacy::PORT_WAITING.into();
    node.hooks = vec![Hook {
        detail: "exit status 1; last output: dnsmasq is stopped".into(),
        ..Hook::default()
    }];
    node.routers = vec![RouterReport {
        obstacle: legacy::NOT_ALLOWED.into(),
        ..RouterReport::default()
    }];
    node
}

#[test]
fn a_report_without_codes_gets_them() {
    let mut node = earlier_report();
    add_codes_to_node(&mut node);
    let codes = Vec::from_iter(wire::node_faults(&node).map(|it| it.code()));
    assert_eq!(codes, [Code::DiskStalled, Code::CertificateFilesLost]);
    let interface = "eth0".to_owned();
    assert_eq!(
        wire::obstacle(&node.vips[0]),
        Some(Obstacle::NoLink { interface })
    );
    let check = node.resolver.as_ref().unwrap();
    assert_eq!(wire::symptom(check), Symptom::Refused);
    let no_port = Difference::until_connected("there is no DNS port", "");
    assert_eq!(wire::difference(&check.differences[0]), no_port);
    assert_eq!(node.published.unwrap().servers_error, "full");
    assert!(node.dns.unwrap().is_waiting);
    assert!(node.hooks[0].finds_no_resolver && node.routers[0].is_not_allowed);
}

#[test]
fn a_report_with_codes_is_not_read_for_its_sentences() {
    let mut node = earlier_report();
    node.has_codes = true;
    let before = node.clone();
    add_codes_to_node(&mut node);
    assert_eq!(node, before);
}

#[test]
fn an_earlier_reader_gets_its_sentences_whatever_ours_are() {
    let mut expected = earlier_report();
    add_codes_to_node(&mut expected);
    let mut node = expected.clone();
    let check = node.resolver.as_mut().unwrap();
    for text in [
        &mut node.problem,
        &mut node.start_problem,
        &mut node.vips[0].cause,
        &mut check.differences[0].problem,
        &mut node.dns.as_mut().unwrap().problem,
        &mut node.routers[0].obstacle,
    ] {
        *text = "other words".to_owned();
    }
    node.published.as_mut().unwrap().warnings.clear();
    reword_node(&mut node);
    expected.vips[0].cause = "eth0 has no link".into();
    expected.resolver.as_mut().unwrap().differences[0].problem = earlier_report()
        .resolver
        .unwrap()
        .differences
        .remove(0)
        .problem;
    assert_eq!(node, expected);
}

#[test]
fn a_fault_of_a_later_version_keeps_its_sentence() {
    let report = VirtualAddress {
        cause: "new words".into(),
        fault: Some(proto::cluster::Fault {
            code: "VIP_NEW".into(),
            values: Vec::new(),
        }),
        ..VirtualAddress::default()
    };
    let words = "new words".to_owned();
    assert_eq!(wire::obstacle(&report), Some(Obstacle::Other { words }));
}

#[test]
fn the_problems_and_alarms_of_an_earlier_node_get_codes() {
    let problem = |text: &str, alarm: &str| ListedProblem {
        text: text.into(),
        alarm: alarm.into(),
        ..ListedProblem::default()
    };
    let mut status = StatusResponse {
        overview: Some(Overview {
            problems: vec![
                problem("n2 cannot be reached", "1f"),
                problem(
                    "the DHCP server of hall keeps its old reservations: full",
                    "",
                ),
                problem("a sentence of no version", ""),
            ],
            ..Overview::default()
        }),
        alarms: vec![Alarm {
            id: "1f".into(),
            ..Alarm::default()
        }],
        routers: vec![Router {
            name: "hall".into(),
            ..Router::default()
        }],
        ..StatusResponse::default()
    };
    add_codes(&mut status);
    let problems = status.overview.unwrap().problems.into_iter();
    let read = problems.map(|it| {
        let subject = it.subject.unwrap_or_default();
        format!("{} {} {}", it.code, subject.kind, subject.name)
    });
    assert!(read.eq([
        "NODE_SILENT node n2",
        "RESERVATIONS_UNWRITTEN router hall",
        "  "
    ]));
    assert_eq!(status.alarms[0].code, "NODE_SILENT");
}

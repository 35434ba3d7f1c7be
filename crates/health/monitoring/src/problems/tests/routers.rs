//! The rows about routers.

use super::files::own_entries;
use super::*;
use crate::routers::to_wire;
use hosts::trust::{Router, RouterKind};
use proto::cluster::router_copy::Fault;
use proto::cluster::router_report::State;
use proto::cluster::{ReservationFile, ReservationLag, RouterCopy, RouterEntries, RouterReport};

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::RouterWrong,
        cause: |s| {
            found(
                s,
                State::Wrong,
                "answers db.lan with NXDOMAIN instead of 10.0.0.7",
            )
        },
        verdict: "degraded",
        explanation: "the router hall answers db.lan with NXDOMAIN instead of 10.0.0.7: give its Unbound the settings that \
            `router-hosts router add 10.0.0.1 --kind opnsense` prints",
        alarms: &["ROUTER by Leader"],
    },
    Row {
        code: Code::RouterWrong,
        cause: |s| {
            found(s, State::Wrong, "has another host key");
            s.routers[0].kind = "openwrt".into();
            s.routers[0].report.as_mut().unwrap().copy = Some(RouterCopy {
                fault: Fault::HostKeyChanged.into(),
                ..RouterCopy::default()
            });
        },
        verdict: "degraded",
        explanation: "the router hall has another host key: if you have reset or replaced it, run \
            `router-hosts router add 10.0.0.1 --kind openwrt` in a terminal",
        alarms: &["ROUTER by Leader"],
    },
    Row {
        code: Code::AccessPointStale,
        cause: |s| stale(s, Fault::Unreachable, "does not reply over SSH within 10 s"),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the access point hall does not reply over SSH within 10 s: check its power, its link, \
            and that n2 reaches its SSH port 22; if it is gone, run `router-hosts router remove hall`",
        alarms: &[],
    },
    Row {
        code: Code::AccessPointStale,
        cause: |s| {
            stale(
                s,
                Fault::ServesDhcp,
                "serves DHCP, so it gets no names of other devices",
            )
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the access point hall serves DHCP, so it gets no names of other devices: switch its \
            DHCP server off, or run `router-hosts router remove hall`",
        alarms: &[],
    },
    Row {
        code: Code::RouterSilent,
        cause: |s| found(s, State::Silent, "answers no query (timed out)"),
        verdict: "degraded",
        explanation: "the router hall answers no query (timed out): check its power, its link, and that its resolver \
            runs and answers over UDP; if it is gone, run `router-hosts router remove hall --drop-names`",
        alarms: &["ROUTER by Leader"],
    },
    Row {
        code: Code::RouterUnattended,
        cause: |s| {
            s.nodes.iter_mut().for_each(|it| it.site = "paris".into());
            survey_router(s);
        },
        verdict: "degraded",
        explanation: "the router hall has no node that looks after it: no node without a site answers: start such a node, or \
            remove the router and add it with the site of a node",
        alarms: &["ROUTER by Leader"],
    },
    Row {
        code: Code::NamesUnshared,
        cause: entry_of_router,
        verdict: "healthy",
        explanation: "all 3 nodes answer; the router hall has names that the cluster lacks (tv.lan), so devices can lose them \
            when they ask another machine: run `router-hosts dns follow --router hall` as root on n2",
        alarms: &[],
    },
    Row {
        code: Code::ReservationsUnwritten,
        cause: |s| {
            node(s, 2).reservations = Some(ReservationFile {
                problem: "the disk is full".into(),
                ..ReservationFile::default()
            });
        },
        verdict: "degraded",
        explanation: "the DHCP server of n2 keeps its old reservations: the disk is full",
        alarms: &[],
    },
    Row {
        code: Code::ReservationsOutdated,
        cause: |s| {
            node(s, 2).reservations = Some(ReservationFile {
                needs_restart: true,
                needed: 1,
                ..ReservationFile::default()
            });
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the DHCP server of n2 has not read its changed settings, and may give other addresses \
            than the reserved ones: restart dnsmasq or Pi-hole on n2; a reload is not enough",
        alarms: &[],
    },
    Row {
        code: Code::ReservationDiffers,
        cause: |s| {
            node(s, 2).reservations = Some(ReservationFile {
                overridden: vec![2; 12].into(),
                differences: vec!["`dhcp-host=tv,10.0.0.9` instead of 10.0.0.7 for tv.lan".into()],
                ..ReservationFile::default()
            });
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the DHCP server of n2 uses its own `dhcp-host=tv,10.0.0.9` instead of 10.0.0.7 for tv.lan, and 1 more \
            difference: correct or delete that entry in its settings and restart it, or change the host",
        alarms: &[],
    },
    Row {
        code: Code::ReservationDiffers,
        cause: |s| {
            node(s, 2).reservations = Some(ReservationFile {
                overridden: vec![2; 6].into(),
                differences: vec!["`dhcp-host=tv,10.0.0.9` instead of 10.0.0.7 for tv.lan".into()],
                moved: vec![ReservationLag {
                    host: "tv.lan".into(),
                    reserved: "10.0.0.7".into(),
                    leased: "10.0.0.9".into(),
                }],
                ..ReservationFile::default()
            });
        },
        verdict: "degraded",
        explanation: "the DHCP server of n2 uses its own static lease for tv.lan, so the device has 10.0.0.9, but its name resolves to \
            10.0.0.7: run `router-hosts host update tv.lan --ip 10.0.0.9`, or change that static lease to 10.0.0.7 and restart the server",
        alarms: &[],
    },
    Row {
        code: Code::ReservationsUnread,
        cause: |s| {
            node(s, 2).reservations = Some(ReservationFile {
                is_unread: true,
                needed: 2,
                settings: "dhcp-range=10.0.0.0,static,255.0.0.0".into(),
                ..ReservationFile::default()
            });
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the DHCP server of n2 lacks 2 reservations, and gives such a device another address: \
            run `router-hosts dns connect --apply` on n2",
        alarms: &[],
    },
    Row {
        code: Code::ReservationLags,
        cause: |s| {
            node(s, 2).reservations = Some(ReservationFile {
                settings: "dhcp-range=10.0.0.100,10.0.0.200,255.255.255.0".into(),
                lags: vec![ReservationLag {
                    host: "tv.lan".into(),
                    reserved: "10.0.0.7".into(),
                    leased: "10.0.0.120".into(),
                }],
                ..ReservationFile::default()
            });
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; tv.lan still has 10.0.0.120 instead of 10.0.0.7: connect the device again",
        alarms: &[],
    },
    Row {
        code: Code::ReservationLags,
        cause: |s| {
            lease_to_n3(s, "");
            let file = node(s, 2).reservations.get_or_insert_default();
            file.settings = "dhcp-range=10.0.0.3,10.0.0.200,255.255.255.0".into();
            file.lags = vec![ReservationLag {
                host: "n3.lan".into(),
                reserved: "10.0.0.7".into(),
                leased: "10.0.0.3".into(),
            }];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the node n3 uses 10.0.0.3, but the host n3.lan reserves 10.0.0.7 for its machine, so the \
                      next lease cuts the node off: keep the address with `router-hosts host update n3.lan --ip 10.0.0.3`",
        alarms: &[],
    },
    Row {
        code: Code::NodeAddressLeased,
        cause: |s| lease_to_n3(s, ""),
        verdict: "healthy",
        explanation: "all 3 nodes answer; n3 has 10.0.0.3 from the DHCP pool of n2, and can get another address: reserve \
                      10.0.0.3 for n3 in the settings of n2 itself, or set it on the machine",
        alarms: &[],
    },
    Row {
        code: Code::NodeAddressLeased,
        cause: |s| lease_to_n3(s, "n3.lan"),
        verdict: "healthy",
        explanation: "all 3 nodes answer; only the cluster's host n3.lan reserves 10.0.0.3 for n3, so a reset of n2 takes that \
                      address away: reserve 10.0.0.3 for n3 in the settings of n2 itself, or set it on the machine",
        alarms: &[],
    },
    Row {
        code: Code::DhcpRangesOverlap,
        cause: |s| two_dhcp_servers(s, "compared=dhcp-range=10.0.0.140,10.0.0.160"),
        verdict: "degraded",
        explanation: "the DHCP ranges of n1 and n2 both have 10.0.0.140 to 10.0.0.149, so two devices can get one address: \
            take these addresses out of `dhcp-range` (Pi-hole: `dhcp.start`, `dhcp.end`) on n2, and restart its DHCP server",
        alarms: &[],
    },
    Row {
        code: Code::DhcpRangesOverlap,
        cause: |s| two_dhcp_servers(s, "dhcp-host=tv,10.0.0.120"),
        verdict: "degraded",
        explanation: "the DHCP range of n1 has 10.0.0.120, which only n2 reserves, so two devices can get one address: \
            add that device as a host with its MAC, or take the address out of `dhcp-range` (Pi-hole: `dhcp.start`, `dhcp.end`) on n1",
        alarms: &[],
    },
    Row {
        code: Code::DhcpRangesOverlap,
        cause: |s| two_dhcp_servers(s, "foreign-lease=10.0.0.210,n1"),
        verdict: "degraded",
        explanation: "the DHCP range of n2 has 10.0.0.210, which n1 has leased, so two devices can get one address: \
            take the address out of `dhcp-range` (Pi-hole: `dhcp.start`, `dhcp.end`) on n2 until that lease ends",
        alarms: &[],
    },
    Row {
        code: Code::DhcpServersRace,
        cause: |s| two_dhcp_servers(s, "compared=dhcp-authoritative"),
        verdict: "degraded",
        explanation: "the DHCP servers of n1 and n2 refuse each other's offers, so a device may get no address: \
            only on n2, add `dhcp-reply-delay=1` to the settings of dnsmasq (Pi-hole: `misc.dnsmasq_lines`), and restart it",
        alarms: &[],
    },
    Row {
        code: Code::ReservationTaken,
        cause: |s| {
            node(s, 2).reservations = Some(ReservationFile {
                taken: "tv.lan lacks its reserved address".into(),
                taken_remedy: "choose a free address".into(),
                ..ReservationFile::default()
            });
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; tv.lan lacks its reserved address: choose a free address",
        alarms: &[],
    },
];

/// n1 and n2 serve separate ranges, and n1 is authoritative. n2 also reports `line`.
fn two_dhcp_servers(survey: &mut Survey, line: &str) {
    for (id, line) in [(1, "compared=dhcp-authoritative"), (2, line)] {
        let server = node(survey, id);
        server.address = format!("10.0.0.{id}:50051");
        server.reservations.get_or_insert_default().settings = format!(
            "dhcp-range=10.0.0.0,static,255.255.255.0\ncompared=dhcp-range=10.0.0.{id}00,10.0.0.{id}49\n{line}"
        );
    }
}

/// Lets n2 look after the router, and find this.
fn found(survey: &mut Survey, state: State, detail: &str) {
    node(survey, 2).routers = vec![RouterReport {
        name: "hall".into(),
        state: state.into(),
        detail: detail.into(),
        looks_after: true,
        answered_revision: u64::from(state == State::Right),
        ..RouterReport::default()
    }];
    survey_router(survey);
}

/// The same for an access point with this fault.
fn stale(survey: &mut Survey, fault: Fault, detail: &str) {
    found(survey, State::Wrong, detail);
    copy(survey).set_fault(fault);
    let mut access_point = survey.routers.remove(0);
    access_point.kind = RouterKind::AccessPoint.to_string();
    access_point.ssh_port = 22;
    survey.access_points.push(access_point);
}

/// The router has tv.lan, and the resolver of n1 has no entry.
fn entry_of_router(survey: &mut Survey) {
    found(survey, State::Right, "");
    own_entries(survey, 1, &[]);
    copy(survey).own_entries = Some(RouterEntries {
        unmigrated_names: vec!["tv.lan".into()],
        has_unread_names: false,
        host_name: "OpenWrt".into(),
        entry_faults: Vec::new(),
    });
}

fn copy(survey: &mut Survey) -> &mut RouterCopy {
    let report = survey.routers[0].report.as_mut().unwrap();
    report.copy.get_or_insert_default()
}

#[test]
fn the_entries_of_a_router_are_offered_following_by_a_node_that_has_it() {
    let mut survey = survey(entry_of_router);
    survey.routers[0].report.as_mut().unwrap().follows = Some(false);
    let (_, text) = status(&survey);
    assert!(
        text.contains("run `router-hosts dns follow --router hall` as root on n"),
        "{text}"
    );
}

#[test]
fn the_entries_of_a_router_and_a_node_are_compared_as_far_as_they_are_known() {
    let warned = |change: fn(&mut Survey)| {
        let mut survey = survey(entry_of_router);
        own_entries(&mut survey, 1, &["nas.lan"]);
        change(&mut survey);
        let mut problems = survey.problems();
        problems.retain(|problem| problem.code == Code::NamesUnshared);
        Vec::from_iter(problems.into_iter().map(|problem| problem.subject.name)).join(" ")
    };
    assert_eq!(warned(|_| {}), "n1 hall");
    assert_eq!(
        warned(|s| own_entries(s, 1, &["tv.lan", "openwrt.lan"])),
        ""
    );
    assert_eq!(warned(|s| s.routers[0].site = "berlin".into()), "");
    assert_eq!(warned(|s| node(s, 1).resolver = None), "");
    assert_eq!(warned(|s| copy(s).own_entries = None), "");
    assert_eq!(warned(|s| copy(s).set_fault(Fault::Unreachable)), "");
    assert_eq!(
        warned(|s| copy(s).own_entries.as_mut().unwrap().has_unread_names = true),
        "hall"
    );
}

fn survey_router(survey: &mut Survey) {
    let row = Router {
        name: "hall".into(),
        address: "10.0.0.1:53".parse().unwrap(),
        kind: RouterKind::OpnSense,
        site: None,
        domains: vec!["lan".into()],
        login: None,
    };
    survey.routers = vec![to_wire(&row, &survey.nodes)];
}

#[test]
fn the_alarm_of_a_router_ends_only_with_a_check_or_with_its_row() {
    let open = ends::tests::open(&survey(|s| found(s, State::Silent, "is off"))).remove(0);
    let end = |cause: fn(&mut Survey)| {
        let survey = survey(cause);
        assert_eq!(survey.problems(), []);
        survey.end(ClusterId::from_u128(7), &open)
    };
    assert_eq!(end(survey_router), None, "a node is about to take over");
    assert_eq!(end(|s| found(s, State::Unchecked, "")), None);
    let right = end(|s| found(s, State::Right, ""));
    assert_eq!(right.unwrap(), "hall answers like the cluster again.");
    assert_eq!(end(|_| {}).unwrap(), "The router hall was removed.");
}

#[test]
fn a_router_is_shown_without_a_majority() {
    let (verdict, explanation) = status(&survey(|s| {
        found(s, State::Silent, "is off");
        s.confirmed.clear();
    }));
    assert_eq!(verdict, "no quorum");
    assert!(explanation.contains("hall is off"), "{explanation}");
}

/// The DHCP server of n2 has leased n3 its address, which `host` reserves.
fn lease_to_n3(survey: &mut Survey, host: &str) {
    node(survey, 3).address = "10.0.0.3:50051".into();
    node(survey, 2).reservations = Some(ReservationFile {
        node_leases: vec![proto::cluster::NodeLease {
            address: "10.0.0.3".into(),
            host: host.into(),
        }],
        ..ReservationFile::default()
    });
}

#[test]
fn a_silent_router_is_the_cause_if_it_is_the_upstream_server() {
    for (upstream, is_router) in [("10.0.0.1", true), ("192.0.2.1", false)] {
        let outage = survey(|s| {
            found(s, State::Silent, "is off");
            vips(s, &[proto::cluster::virtual_address::State::Holds]);
            let holder = &mut node(s, 1).vips[0];
            holder.upstream_answers = Some(false);
            holder.upstream_servers = vec![upstream.into()];
        });
        let problems = outage.problems();
        let public = problems
            .iter()
            .find(|problem| problem.code == Code::VipUpstream)
            .unwrap();
        let origin = Origins::new(&problems).of(public);
        assert_eq!(
            origin.map(|problem| problem.code),
            is_router.then_some(Code::RouterSilent)
        );
        assert_eq!(public.fact.contains("Internet"), !is_router);
    }
}

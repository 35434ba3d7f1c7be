//! The rows about failover names, virtual addresses, backups and destinations.

use super::*;

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::DecidesAlone,
        cause: |s| {
            node(s, 3).alone = Some(proto::cluster::Alone {
                since: Some(timestamp_to_wire(NOW)),
                moves: vec![proto::cluster::OwnMove::default()],
            });
        },
        verdict: "degraded",
        explanation: "n3 decides alone since 2026-11-20 18:00 UTC, and has moved 1 name",
        alarms: &[],
    },
    Row {
        code: Code::AnswerFails,
        cause: |s| {
            // The other node of Berlin reaches the address.
            for (id, site) in [(2, "berlin"), (3, "paris")] {
                node(s, id).site = site.into();
                node(s, id).failing_answers =
                    vec![format!("10.0.0.1, the answer for db.lan in {site}")];
            }
            node(s, 1).site = "berlin".into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; 10.0.0.1, the answer for db.lan in paris, is down for all nodes of that site",
        alarms: &["ADDRESS_DOWN by Leader"],
    },
    Row {
        code: Code::VipUnheld,
        cause: |s| vips(s, &[State::Standby, State::Standby]),
        verdict: "degraded",
        explanation: "10.0.0.53 is held by no node, so devices get no answers: see `router-hosts vip list`",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipStranger,
        cause: |s| {
            vips(s, &[State::Standby, State::Standby]);
            node(s, 2).vips[0].takes_part = true;
        },
        verdict: "degraded",
        explanation: "10.0.0.53 is held by a machine that is no node, so devices may get old names: run `router-hosts cluster \
            leave` on a removed machine, or `router-hosts vip remove IP` on another one",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipHolders,
        cause: |s| vips(s, &[State::Holds, State::Holds]),
        verdict: "degraded",
        explanation: "10.0.0.53 is held by n1 and n2: permit VRRP, IP protocol 112, in the firewall",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipUnfit,
        cause: |s| {
            vips(s, &[State::Holds, State::Stopped]);
            let changing = &mut node(s, 2).vips[0];
            (changing.seconds, changing.unfit_seconds) = (0, 10);
        },
        verdict: "degraded",
        explanation: "n2 cannot take 10.0.0.53: the resolver is still starting",
        alarms: &["VIP n2 by Node"],
    },
    Row {
        code: Code::VipServiceOutdated,
        cause: |s| {
            vips(s, &[State::Holds, State::Unspecified]);
            set_obstacle(&mut node(s, 2).vips[0], Some(&Obstacle::ServiceOutdated));
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; n2: the router-hosts-vip service runs with earlier settings or an earlier version: \
            restart it",
        alarms: &[],
    },
    Row {
        code: Code::VipUnfit,
        cause: |s| {
            vips(s, &[State::Unfit, State::Standby]);
            node(s, 1).vips[0].is_here = true;
        },
        verdict: "degraded",
        explanation: "n1 holds 10.0.0.53, but the resolver is still starting, and no machine is better",
        alarms: &["VIP n1 by Node"],
    },
    Row {
        code: Code::VipUnanswered,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            node(s, 2).vips[0].unanswered = true;
        },
        verdict: "degraded",
        explanation: "10.0.0.53 does not answer n2: check the firewall and the listening addresses of n1, and the network between it and n2",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipClaimed,
        cause: |s| {
            vips(s, &[State::Standby, State::Holds]);
            node(s, 2).vips[0].rank = 240;
        },
        verdict: "degraded",
        explanation: "n2 took 10.0.0.53 because it got no answer there from n1: check the firewall and the listening addresses of n1, \
            and the network between it and n2, then restart the router-hosts-vip service on n2",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipKept,
        cause: |s| {
            vips(s, &[State::Standby]);
            let standby = &mut node(s, 1).vips[0];
            (standby.takes_part, standby.rank) = (true, 220);
            s.machines = vec![row(3, "n3")];
            silence(s, 3);
            s.silent_since.insert(3, after(-8));
        },
        verdict: "degraded",
        explanation: "n3 has been unreachable since 2026-11-20 17:59 UTC; n3 keeps 10.0.0.53 without its node, so \
            devices may get old names: check the firewall of n1, then restart the router-hosts-vip service on n3",
        alarms: &["NODE_SILENT n3 by Leader"],
    },
    Row {
        code: Code::VipNoTcp,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            node(s, 2).vips[0].tcp_unanswered = true;
        },
        verdict: "degraded",
        explanation: "10.0.0.53 does not answer n2 over TCP, so long answers fail: permit TCP port 53 in the firewall of n1",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipOptions,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            let first = &mut node(s, 1).vips[0];
            (first.router_id, first.prefer) = (53, true);
            let second = &mut node(s, 2).vips[0];
            (second.router_id, second.ipv6) = (53, "fd00::53".into());
        },
        verdict: "degraded",
        explanation: "for 10.0.0.53, n1 has no --ipv6 and n2 has --ipv6 fd00::53: run `router-hosts vip add 10.0.0.53 --ipv6 \
            fd00::53 --prefer` on n1",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipLoss,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            node(s, 2).vips[0].loss_percent = 9;
        },
        verdict: "degraded",
        explanation: "9 % of the packets from n1 to n2 are lost, so devices may miss answers at 10.0.0.53: check the cables \
            and the switch ports of both",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::VipNarrower,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            for (id, prefix_length) in [(1, 24), (2, 25)] {
                let report = &mut node(s, id).vips[0];
                (
                    report.takes_part,
                    report.reach.get_or_insert_default().prefix_length,
                ) = (true, prefix_length);
            }
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; n2 would answer fewer devices at 10.0.0.53 than n1 (its own address has the prefix \
            length /25 instead of /24): give both the prefix length of the LAN",
        alarms: &[],
    },
    Row {
        code: Code::VipLoop,
        cause: |s| {
            upstreams(s, 0);
            node(s, 2).vips[0].upstream_servers = vec!["10.0.0.53".into()];
        },
        verdict: "degraded",
        explanation: "the resolver of n2 forwards to its own virtual IP 10.0.0.53, so public names can fail: run \
            `router-hosts dns connect --apply --pin-upstream` on n2",
        alarms: &["VIP n2 by Leader"],
    },
    Row {
        code: Code::VipUpstream,
        cause: |s| upstreams(s, 25),
        verdict: "degraded",
        explanation: "the resolver of n2 gets no answers from its upstream server: check its settings and its route",
        alarms: &["VIP n2 by Leader"],
    },
    Row {
        code: Code::VipUpstream,
        cause: |s| upstreams(s, 24),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n2 gets no answers from its upstream server: the Internet may be down",
        alarms: &[],
    },
    Row {
        code: Code::VipAlone,
        cause: |s| {
            vips(s, &[State::Holds]);
            node(s, 2).resolver = Some(ResolverCheck::default());
            let vip = &mut node(s, 1).vips[0];
            (vip.ipv6, vip.router_id) = ("fd00::53".into(), 7);
            (vip.prefer, vip.no_upstream_check) = (true, true);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; only n1 can take 10.0.0.53: run `router-hosts vip add 10.0.0.53 --ipv6 fd00::53 \
            --router-id 7 --no-upstream-check` on another machine",
        alarms: &[],
    },
    Row {
        code: Code::VipSites,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            node(s, 2).site = "paris".into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; n1 and n2 share 10.0.0.53 and have different sites, so a move changes the answers: \
            run `router-hosts config set site paris` on n1",
        alarms: &[],
    },
    Row {
        code: Code::VipVacant,
        cause: |s| s.machines = vec![row(7, "attic"), row(8, "n2")],
        verdict: "degraded",
        explanation: "no machine has 10.0.0.53, which attic and n2 had: run `router-hosts vip add 10.0.0.53` on a machine, or \
            forget it with `router-hosts cluster remove attic` and `router-hosts cluster remove 8`",
        alarms: &["VIP by Leader"],
    },
    Row {
        code: Code::SiteVacant,
        cause: |s| {
            s.machines = vec![row(7, "attic")];
            s.machines[0].addresses.clear();
            s.hosts_by_site = [("berlin".into(), 12)].into();
        },
        verdict: "degraded",
        explanation: "no node has the site berlin with its 12 hosts, which attic had: run `router-hosts config set site berlin` \
            on a machine, or forget it with `router-hosts cluster remove attic`",
        alarms: &[],
    },
    Row {
        code: Code::SiteUnknown,
        cause: |s| {
            (node(s, 1).site, node(s, 2).site) = ("paris".into(), "berlin".into());
            s.hosts_by_site = [("berlin".into(), 3), ("berlni".into(), 1)].into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; no node has the site berlni with its 1 host: correct the name if you mean berlin, or \
            run `router-hosts config set site berlni` on a machine",
        alarms: &[],
    },
    Row {
        code: Code::SiteMissing,
        cause: |s| {
            (node(s, 1).site, node(s, 3).site) = ("berlin".into(), "berlni".into());
            s.hosts_by_site = [("berlin".into(), 3)].into();
            s.site_only_names = vec![("git.lan".into(), 1), ("wiki.lan".into(), 2)];
            for one in &mut s.nodes {
                one.published.get_or_insert_default().path = "/etc/hosts".into();
            }
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; n2 has no site, so it lacks git.lan and 1 other name: run `router-hosts config set site \
            SITE` on n2, or add an address without a site; n3 has the site berlni without hosts, so it lacks wiki.lan: run \
            `router-hosts config set site SITE` on n3, or add an address without a site",
        alarms: &[],
    },
    Row {
        code: Code::AnnouncedDnsWrong,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            s.announced_dns = vec![proto::cluster::AnnouncedDns {
                name: "nas.lan".into(),
                servers: vec![proto::cluster::AnnouncedServer {
                    address: "10.0.0.254".into(),
                    outcome: proto::cluster::announced_server::Outcome::Lacks.into(),
                }],
                age_seconds: Some(3 * 86_400),
                ..Default::default()
            }];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; devices ask 10.0.0.254, which lacks nas.lan (seen 3 days ago): enter only 10.0.0.53 for DNS \
            in the DHCP settings, check with `router-hosts doctor`, and reconnect the devices",
        alarms: &[],
    },
    Row {
        code: Code::BackupMissing,
        cause: |s| {
            end_backups(s, "n3.3");
        },
        verdict: "degraded",
        explanation: "the daily backup on n3 has failed (disk full): run `router-hosts backup schedule '/mnt/nas/dns backups'` there or on \
            another machine",
        alarms: &["BACKUP_MISSING by Leader"],
    },
    Row {
        code: Code::BackupDirectoryMissing,
        cause: |s| {
            node(s, 2)
                .services
                .get_or_insert_default()
                .missing_directory = "/mnt/nas".into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; n2 lacks /mnt/nas, the directory for its backups: mount or create it",
        alarms: &[],
    },
    Row {
        code: Code::DestinationFails,
        cause: |s| {
            s.destinations = vec![proto::cluster::Destination {
                name: "phone".into(),
                error: "n1: status 404".into(),
                fails_everywhere: true,
                ..Default::default()
            }];
        },
        verdict: "degraded",
        explanation: "no node can send to phone (n1: status 404): correct that, then run `router-hosts alarm test phone`",
        alarms: &[],
    },
    Row {
        code: Code::NameDown,
        cause: |s| s.outages = outages(Mode::Elected, 2, &[1, 2]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; db.lan has no healthy address, and stays on 10.0.0.1",
        alarms: &["NAME_DOWN by Leader"],
    },
    Row {
        code: Code::NameMoved,
        cause: |s| s.outages = outages(Mode::Failback, 2, &[1]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; db.lan has moved to 10.0.0.2; 10.0.0.1 is down (tcp:5432: refused)",
        alarms: &["NAME_MOVED by Leader", "ADDRESS_DOWN by Leader"],
    },
    Row {
        code: Code::AddressDown,
        cause: |s| s.outages = outages(Mode::Failback, 2, &[2]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; 10.0.0.2 is down (tcp:5432: refused)",
        alarms: &["ADDRESS_DOWN by Leader"],
    },
    Row {
        code: Code::NameMixed,
        cause: |s| s.outages = failover::tests::mixed(&[]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; db.lan is not autonomous, because its host 10.0.0.9 has no check",
        alarms: &[],
    },
];

/// The row of a machine in Berlin with the address of [`vips`]. It is vacant unless the node is one of the three.
pub(super) fn row(node: u64, name: &str) -> proto::cluster::Machine {
    proto::cluster::Machine {
        node,
        name: name.into(),
        site: "berlin".into(),
        addresses: vec![VirtualAddress {
            address: "10.0.0.53".into(),
            ..Default::default()
        }],
        vacant: node > 3,
        ..Default::default()
    }
}

#[test]
fn two_members_that_forward_to_each_other_are_a_loop_and_a_chain_is_none() {
    for (second, loops) in [("10.0.0.1", 2), ("10.0.0.9", 0)] {
        let survey = survey(|s| {
            vips(s, &[State::Holds, State::Standby]);
            for (id, server) in [(1, "10.0.0.2"), (2, second)] {
                node(s, id).address = format!("10.0.0.{id}:50051");
                node(s, id).vips[0].upstream_servers = vec![server.into()];
            }
            // Without a virtual address, the resolver check has the servers.
            let servers = node(s, 2).vips.remove(0).upstream_servers;
            node(s, 2).resolver.get_or_insert_default().upstream_servers = servers;
        });
        let all = survey.problems();
        let found = all.iter().filter(|it| it.code == Code::VipLoop);
        assert_eq!(found.count(), loops);
    }
}

#[test]
fn a_claim_is_shown_at_once_and_without_a_majority() {
    let (verdict, explanation) = status(&survey(|s| {
        vips(s, &[State::Standby, State::Holds, State::Standby]);
        let holder = &mut node(s, 2).vips[0];
        (holder.rank, holder.seconds) = (250, 0);
        holder.earlier_holder = "n3".into();
        s.confirmed.clear();
    }));
    assert_eq!(verdict, "no quorum");
    let claim = "n2 took 10.0.0.53 because it got no answer there from n3";
    assert!(explanation.contains(claim), "{explanation}");
}

#[test]
fn a_silent_member_counts_with_its_row_and_may_have_any_site_without_one() {
    let causes = |rows: Vec<_>| {
        let survey = survey(|s| {
            silence(s, 3);
            (s.machines, s.hosts_by_site) = (rows, [("berlin".into(), 1)].into());
        });
        Vec::from_iter(
            vacancies::findings(&survey)
                .iter()
                .map(|it| it.describe().code),
        )
    };
    assert_eq!(causes(vec![row(3, "n3"), row(7, "attic")]), []);
    assert_eq!(causes(vec![]), []);
    let both = [Code::VipVacant, Code::SiteVacant];
    assert_eq!(causes(vec![row(7, "attic")]), both);
}

#[test]
fn two_sites_may_each_have_a_holder_unless_their_nodes_talk_in_its_network() {
    let both = [Code::VipSites, Code::VipHolders];
    for (network, expected) in [("10.0.0", &both[..]), ("100.64.0", &[])] {
        let survey = survey(|s| {
            vips(s, &[State::Holds, State::Holds]);
            node(s, 2).site = "paris".into();
            for id in [1, 2] {
                node(s, id).address = format!("{network}.{id}:50051");
                node(s, id).vips[0].own_addresses = vec![format!("10.0.0.{id}")];
            }
        });
        let causes = Vec::from_iter(vip::findings(&survey).iter().map(|it| it.describe().code));
        assert_eq!(causes, expected);
    }
}

/// The codes of the problems that degrade the cluster.
fn degrading(cause: impl FnOnce(&mut Survey)) -> Vec<Code> {
    let problems = survey(cause).problems().into_iter();
    let degrading = problems.filter(|it| it.severity == findings::Severity::Degrades);
    degrading.map(|it| it.code).collect()
}

#[test]
fn a_holder_whose_upstream_server_fails_raises_an_alarm_only_if_another_machine_gets_answers() {
    for (fails_alone, expected) in [(true, &["VIP n1 by Leader"][..]), (false, &[])] {
        let cause = |s: &mut Survey| {
            vips(s, &[State::Holds, State::Standby]);
            node(s, 2).vips[0].upstream_answers = Some(true);
            let holder = &mut node(s, 1).vips[0];
            (holder.upstream_answers, holder.seconds) = (Some(false), 0);
            holder.fails_upstream_alone = fails_alone;
        };
        // Devices miss public names in both cases.
        assert_eq!(degrading(cause), [Code::VipUpstream]);
        assert_eq!(alarms(&survey(cause)), expected);
    }
}

#[test]
fn an_outage_of_the_internet_is_one_problem() {
    let outage = survey(|s| {
        vips(s, &[State::Standby, State::Holds, State::Standby]);
        for id in 1..=3 {
            node(s, id).vips[0].upstream_answers = Some(false);
        }
    });
    let facts = Vec::from_iter(outage.problems().into_iter().map(|problem| problem.fact));
    assert_eq!(
        facts,
        [
            "the resolvers of n2, n1 and n3 get no answers from their upstream servers: the Internet may be down"
        ]
    );
}

#[test]
fn lost_packets_stay_a_problem_when_the_machine_that_missed_them_takes_the_address() {
    let found = degrading(|s| {
        vips(s, &[State::Standby, State::Holds]);
        node(s, 2).vips[0].loss_percent = 10;
    });
    assert_eq!(found, [Code::VipLoss]);
}

#[test]
fn a_service_that_hangs_is_a_problem_at_once() {
    let found = degrading(|s| {
        vips(s, &[State::Stopped, State::Standby]);
        let holder = &mut node(s, 1).vips[0];
        (holder.is_here, holder.seconds) = (true, 0);
        set_obstacle(holder, Some(&Obstacle::ServiceHangs));
    });
    assert_eq!(found, [Code::VipServiceHangs]);
}

#[test]
fn a_silent_machine_that_keeps_the_address_is_named_whatever_the_rank_of_the_standby() {
    for (silent_seconds, is_named) in [(7, false), (8, true)] {
        let found = degrading(|s| {
            vips(s, &[State::Standby]);
            let standby = &mut node(s, 1).vips[0];
            (standby.takes_part, standby.rank, standby.seconds) = (true, 212, 0);
            s.machines = vec![row(3, "n3")];
            silence(s, 3);
            s.silent_since.insert(3, after(-silent_seconds));
        });
        assert_eq!(found.contains(&Code::VipKept), is_named);
    }
}

#[test]
fn the_backup_of_a_removed_machine_is_replaced_instead_of_repaired() {
    let removed = survey(|s| {
        end_backups(s, "n4.4");
        s.backup_end.as_mut().unwrap().why = BackupFailure::NodeRemoved("n4".into());
    });
    let remedy = format!("{:?}", removed.problems()[0].remedy);
    assert!(remedy.contains("a new daily backup"), "{remedy}");
}

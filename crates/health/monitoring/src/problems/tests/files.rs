//! The rows about hosts files, hooks and resolvers.

use super::*;
use proto::cluster::{LanTest, lan_test::Outcome};

#[test]
fn a_resolver_that_lacks_the_domain_of_short_names_is_reported() {
    let completing = "domain=lan\nexpand-hosts";
    for (rules, expected) in [("", true), (completing, false), ("domain=home", false)] {
        let survey = survey(|survey| {
            for (id, rules) in [(1, completing), (2, rules), (3, completing)] {
                let check = node(survey, id).resolver.get_or_insert_default();
                check.is_unbound = true;
                let settings = check.site_settings.get_or_insert_default();
                settings.domain_rules = vec![rules.into()];
                if rules == completing {
                    settings.completed_names = vec!["tv.lan".into()];
                }
            }
        });
        let (_, text) = status(&survey);
        for words in ["n2 lacks tv.lan", "dns connect --apply"] {
            assert_eq!(text.contains(words), expected, "{text}");
        }
    }
}

#[test]
fn a_closed_resolver_beside_the_machines_of_a_virtual_ip_is_reported() {
    let survey = survey(|survey| {
        vips(survey, &[State::Holds, State::Standby]);
        test_unbound(survey, 2, Outcome::Closed);
        test_unbound(survey, 3, Outcome::Closed);
    });
    let mut problems = survey.problems();
    problems.retain(|problem| problem.code == Code::ResolverLoopbackOnly);
    assert_eq!(problems.len(), 1, "{problems:?}");
    assert_eq!(problems[0].subject.name, "n3");
    assert!(problems[0].alarm.is_none());
}

#[test]
fn an_own_entry_is_no_problem_unless_another_resolver_of_its_devices_is_known_to_lack_it() {
    let changes: [fn(&mut Survey); 8] = [
        |s| node(s, 2).resolver.get_or_insert_default().has_unread_names = true,
        |s| own_entries(s, 2, &["tv.lan"]),
        |s| own_entries(s, 2, &["tv.lan"; diagnosis::dns::UNMIGRATED_NAMES_MAX]),
        |s| own_entries(s, 1, &["n2.lan"]),
        |s| {
            node(s, 2).vips.clear();
            node(s, 2).site = "berlin".into();
        },
        |s| node(s, 2).version = "0.5.0".into(),
        |s| s.starting = vec![2],
        |s| silence(s, 2),
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let mut survey = survey(unshared_entry);
        change(&mut survey);
        let mut problems = survey.problems();
        problems.retain(|problem| problem.code == Code::NamesUnshared);
        assert_eq!(problems, [], "case {index}");
    }
}

#[test]
fn unshared_names_are_offered_following_only_until_it_has_begun() {
    let (_, text) = status(&survey(unshared_entry));
    assert!(
        text.contains("run `router-hosts dns follow` on n1"),
        "{text}"
    );

    let followed = survey(|survey| {
        unshared_entry(survey);
        node(survey, 1).following.push(Default::default());
    });
    let (_, text) = status(&followed);
    assert!(!text.contains("dns follow"), "{text}");
}

/// The codes of all problems if the resolver of n1 reports this fault of its entries, and after the `change`.
fn codes_with_entry_fault(code: Code, last_value: &str, change: fn(&mut Survey)) -> Vec<Code> {
    let mut survey = survey(|_| ());
    own_entries(&mut survey, 2, &[]);
    let values = ["tv.lan", "/etc/hosts:3", "0", last_value];
    let check = node(&mut survey, 1).resolver.get_or_insert_default();
    check.entry_faults.push(proto::cluster::Fault {
        code: code.as_str().to_owned(),
        values: values.map(str::to_owned).into(),
    });
    change(&mut survey);
    let problems = survey.problems();
    problems.iter().map(|problem| problem.code).collect()
}

#[test]
fn a_resolver_that_repeats_the_cluster_has_one_warning() {
    let codes = |change| codes_with_entry_fault(Code::FollowRepeated, "true", change);
    assert_eq!(codes(|_| ()), [Code::FollowRepeated]);
    assert_eq!(
        codes(|survey| own_entries(survey, 1, &["pc.lan"])),
        [Code::NamesUnshared]
    );
    // The follower has its own report.
    assert_eq!(
        codes(|survey| node(survey, 1).following.push(Default::default())),
        []
    );
}

#[test]
fn an_unread_source_is_a_warning_if_another_resolver_lacks_it() {
    let codes = |change| codes_with_entry_fault(Code::FollowUnsupported, "why", change);
    assert_eq!(codes(|_| ()), [Code::FollowUnsupported]);
    assert_eq!(
        codes(|survey| node(survey, 2).resolver = node(survey, 1).resolver.clone()),
        []
    );
}

#[test]
fn a_name_of_a_running_unbound_is_a_warning_until_each_resolver_has_it() {
    let mut survey = survey(|_| ());
    own_entries(&mut survey, 2, &[]);
    node(&mut survey, 1).following.push(Default::default());
    let mut codes_after_adding = |id| {
        let check = node(&mut survey, id).resolver.get_or_insert_default();
        check.runtime_names.push("vm1.lan".to_owned());
        Vec::from_iter(survey.problems().iter().map(|problem| problem.code))
    };
    assert_eq!(codes_after_adding(1), [Code::FollowUnsupported]);
    assert_eq!(codes_after_adding(2), []);
}

#[test]
fn a_machine_without_a_resolver_has_none_to_check() {
    let survey = survey(|survey| {
        own_entries(survey, 1, &[]);
        node(survey, 2).published.get_or_insert_default().path = "/etc/hosts".into();
        node(survey, 2)
            .services
            .get_or_insert_default()
            .lacks_resolver = true;
    });
    assert_eq!(survey.problems(), []);
}

#[test]
fn a_hook_that_has_missed_a_restarting_resolver_is_a_warning() {
    let survey = survey(|survey| {
        test_unbound(survey, 2, Outcome::Answered);
        node(survey, 2).hooks.push(Hook {
            result: hook::Result::Failed.into(),
            finds_no_resolver: true,
            ..Hook::default()
        });
    });
    let found = Vec::from_iter(
        survey
            .problems()
            .into_iter()
            .map(|problem| (problem.code, problem.severity)),
    );
    assert_eq!(found, [(Code::HookFails, findings::Severity::Remark)]);
}

/// n1 and n2 share an address, and only the resolver of n1 has tv.lan.
fn unshared_entry(survey: &mut Survey) {
    vips(survey, &[State::Holds, State::Standby]);
    own_entries(survey, 1, &["tv.lan"]);
    own_entries(survey, 2, &[]);
}

pub(super) fn own_entries(survey: &mut Survey, id: u64, names: &[&str]) {
    let check = node(survey, id).resolver.get_or_insert_default();
    check.unmigrated_names = names.iter().copied().map(str::to_owned).collect();
}

/// Gives a node an Unbound that is right on loopback, and has this `outcome` at its LAN address.
pub(super) fn test_unbound(survey: &mut Survey, id: u64, outcome: Outcome) {
    let check = node(survey, id).resolver.get_or_insert_default();
    check.set_state(resolver_check::State::Right);
    check.lan = Some(LanTest {
        outcome: outcome.into(),
        ip: format!("10.0.0.{id}"),
        interface: "eth0".into(),
        networks: vec!["10.0.0.0/24".into()],
        is_unbound: true,
    });
}

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::FileUnwritable,
        cause: |s| {
            node(s, 2).published = Some(Published {
                error: "disk full".into(),
                ..Published::default()
            });
        },
        verdict: "degraded",
        explanation: "n2 cannot write its file: disk full",
        alarms: &["FILE_LATE n2 by Node"],
    },
    Row {
        code: Code::ServersUnwritable,
        cause: |s| {
            node(s, 2).published.get_or_insert_default().servers_error = "read-only".into();
        },
        verdict: "degraded",
        explanation: "DNS records do not reach the dnsmasq of n2: read-only: correct that on n2; if the file or a \
                      permission is missing, run `router-hosts dns connect --apply` on n2",
        alarms: &["FILE_LATE n2 by Node"],
    },
    Row {
        code: Code::FileStale,
        cause: |s| s.stale_since = [(2, after(-30))].into(),
        verdict: "degraded",
        explanation: "the hosts file of n2 lacks changes since 2026-11-20 17:59 UTC",
        alarms: &["FILE_LATE n2 by NodeAndLeader"],
    },
    Row {
        code: Code::Suspended,
        cause: |s| suspend(s, 3),
        verdict: "degraded",
        explanation: SUSPENDED,
        alarms: &["FILE_LATE n3 by Leader"],
    },
    Row {
        code: Code::HookFails,
        cause: |s| node(s, 2).hooks = vec![failed_hook("reload", hook::Event::Success)],
        verdict: "degraded",
        explanation: "n2: the hook `reload` failed at revision 5: exit status 1",
        alarms: &["HOOK_FAILS n2 by Node"],
    },
    Row {
        code: Code::AlarmHookFails,
        cause: |s| node(s, 2).hooks = vec![failed_hook("mail", hook::Event::Alarm)],
        verdict: "degraded",
        explanation: "n2: the hook `mail` failed: exit status 1",
        alarms: &[],
    },
    Row {
        code: Code::ResolverWrong,
        cause: |s| {
            node(s, 2).resolver = Some(ResolverCheck {
                address: "127.0.0.1:53".into(),
                state: resolver_check::State::Wrong.into(),
                problem: "answers db.lan with 10.0.0.7 instead of 10.0.0.8".into(),
                wrong_revision: 5,
                path: "hosts file".into(),
                ..ResolverCheck::default()
            });
        },
        verdict: "degraded",
        explanation: "the resolver of n2, 127.0.0.1:53, answers db.lan with 10.0.0.7 instead of 10.0.0.8 (path: hosts file, revision 5)",
        alarms: &["RESOLVER_WRONG n2 by Node"],
    },
    Row {
        code: Code::ResolverStopped,
        cause: stop_dnsmasq,
        verdict: "degraded",
        explanation: "dnsmasq is stopped on n2, or does not listen at 127.0.0.1:53: run `systemctl restart dnsmasq` on n2",
        alarms: &["RESOLVER_WRONG n2 by Node"],
    },
    Row {
        code: Code::ResolverLoopbackOnly,
        cause: |s| test_unbound(s, 2, Outcome::Closed),
        verdict: "degraded",
        explanation: "the resolver of n2 listens only on loopback, so devices get no answers at 10.0.0.2: if devices should ask this \
            machine, add `interface-automatic: yes` and `access-control: 10.0.0.0/24 allow` below `server:` in the settings of \
            Unbound, and restart Unbound; beside systemd-resolved, use the lines in docs/guides/unbound.md instead",
        alarms: &["RESOLVER_WRONG n2 by Node"],
    },
    Row {
        code: Code::ResolverLoopbackOnly,
        cause: |s| {
            test_unbound(s, 1, Outcome::Answered);
            test_unbound(s, 2, Outcome::Closed);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n2 listens only on loopback, so devices get no answers at 10.0.0.2: if \
            devices should ask this machine, add `interface-automatic: yes` and `access-control: 10.0.0.0/24 allow` below \
            `server:` in the settings of Unbound, and restart Unbound; beside systemd-resolved, use the lines in docs/guides/unbound.md instead",
        alarms: &[],
    },
    Row {
        code: Code::ResolverLanUnconfirmed,
        cause: |s| test_unbound(s, 2, Outcome::Refused),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n2 refuses a test query at 10.0.0.2, so it may refuse devices, too: if \
            devices should ask this machine, add `access-control: 10.0.0.0/24 allow` below `server:` in the settings of Unbound, \
            and restart Unbound",
        alarms: &[],
    },
    Row {
        code: Code::PortClosed,
        cause: |s| {
            let waiting = node(s, 1).dns.get_or_insert_default();
            (waiting.problem, waiting.is_waiting) = ("the DNS port is not open yet".into(), true);
            node(s, 2).dns.get_or_insert_default().problem = "the address is in use".into();
            let check = node(s, 2).resolver.get_or_insert_default();
            (check.state, check.path) = (resolver_check::State::Wrong.into(), "port".into());
        },
        verdict: "degraded",
        explanation: "n2 answers no DNS records (path: port): the address is in use",
        alarms: &["RESOLVER_WRONG n2 by Node"],
    },
    Row {
        code: Code::NamesDiffer,
        cause: |s| {
            for (id, name) in [(1, "wiki.lan"), (2, "git.lan"), (2, "wiki.lan")] {
                differ(
                    s,
                    id,
                    name,
                    Difference::by_hand("a block list has the name", ""),
                );
            }
        },
        verdict: "degraded",
        explanation: "the answer for git.lan, wiki.lan differs on n1, n2: a block list has the name",
        alarms: &[],
    },
    Row {
        code: Code::DnsImpaired,
        cause: |s| {
            vips(s, &[State::Holds, State::Holds]);
            node(s, 2).vips[0].seconds = 3;
        },
        verdict: "degraded",
        explanation: "DNS works in part at 10.0.0.53: n1 and n2 hold the address",
        alarms: &[],
    },
    Row {
        code: Code::NamesMissing,
        cause: |s| {
            differ(
                s,
                2,
                "git.lan",
                Difference::by_hand("`address=/git.lan/10.0.0.9` hides it", "delete that line"),
            );
            node(s, 2).resolver.get_or_insert_default().differences[0].is_missing = true;
        },
        verdict: "degraded",
        explanation: "the resolver of n2 does not answer git.lan as the cluster does: `address=/git.lan/10.0.0.9` hides it; delete that line",
        alarms: &["RESOLVER_WRONG n2 by Node"],
    },
    Row {
        code: Code::DeletedNameAnswered,
        cause: |s| {
            let check = node(s, 1).resolver.get_or_insert_default();
            check.lines_of_deleted_names =
                vec!["/etc/dnsmasq.conf:6: address=/apps.lan/10.0.0.9".into()];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n1 still has a deleted name in its own settings \
                      (/etc/dnsmasq.conf:6: address=/apps.lan/10.0.0.9): delete that entry, and restart the resolver",
        alarms: &[],
    },
    Row {
        code: Code::AddressLineIgnored,
        cause: |s| {
            let check = node(s, 1).resolver.get_or_insert_default();
            check.ignored_lines = vec![proto::cluster::ComparedName {
                fact: "the cluster has *.apps.lan A 10.0.0.8, unlike /etc/dnsmasq.conf:6".into(),
                by_hand: "give the entry the address of the cluster, and restart the resolver"
                    .into(),
                ..proto::cluster::ComparedName::default()
            }];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the cluster has *.apps.lan A 10.0.0.8, unlike /etc/dnsmasq.conf:6, so the resolver of n1 \
                      ignores that entry, and the wildcard fails while router-hosts is stopped: give the entry the address of \
                      the cluster, and restart the resolver",
        alarms: &[],
    },
    Row {
        code: Code::NamesUnshared,
        cause: unshared_entry,
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n1 has names that the cluster lacks (tv.lan), so devices can lose them \
                      while another machine holds 10.0.0.53: run `router-hosts dns follow` on n1",
        alarms: &[],
    },
    Row {
        code: Code::NamesUnshared,
        cause: |s| {
            own_entries(s, 1, &["tv.lan"]);
            own_entries(s, 2, &[]);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n1 has names that the cluster lacks (tv.lan), so devices can lose them \
                      when they ask another machine: run `router-hosts dns follow` on n1",
        alarms: &[],
    },
    Row {
        code: Code::MachineNameUnshared,
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            own_entries(s, 2, &[]);
            node(s, 1).vips[0].prefer = true;
            node(s, 1).resolver.get_or_insert_default().machine_names = vec!["n1.lan".into()];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the cluster lacks the name or the present address of the machine n1 (n1.lan), so devices can lose that name \
                      while another machine holds 10.0.0.53: run `router-hosts vip add 10.0.0.53 --prefer` on n1",
        alarms: &[],
    },
    Row {
        code: Code::NotLocalised,
        cause: |s| {
            vips(s, &[State::Holds]);
            node(s, 1).vips[0].own_addresses = vec!["10.0.0.1".into()];
            node(s, 1).resolver.get_or_insert_default().localised_names =
                [("10.0.0.1".into(), "nas.lan".into())].into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; 10.0.0.53 answers nas.lan also with its addresses in other networks, because \
                      `localise-queries` of dnsmasq has no effect at a virtual IP",
        alarms: &[],
    },
    Row {
        code: Code::NoUpstream,
        cause: |s| {
            node(s, 2).resolver.get_or_insert_default().lacks_upstream = true;
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n2 has no upstream server, so public names fail (resolv.conf names no \
                      other machine): run `router-hosts dns connect --apply --pin-upstream` on n2",
        alarms: &[],
    },
    Row {
        code: Code::SettingsUnreadable,
        cause: |s| {
            node(s, 2).resolver.get_or_insert_default().settings_problem =
                "the settings of dnsmasq: a file includes itself".into()
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; n2: the settings of dnsmasq: a file includes itself",
        alarms: &[],
    },
    Row {
        code: Code::StepMissing,
        cause: |s| {
            let fault = "gives devices 127.0.1.1 for n2 instead of 10.0.0.2";
            node(s, 2).resolver.get_or_insert_default().missing_steps = vec![fault.into()];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n2 gives devices 127.0.1.1 for n2 instead of 10.0.0.2: run \
                      `router-hosts dns connect --apply` there",
        alarms: &[],
    },
    Row {
        code: Code::ResolverUnchecked,
        cause: |s| {
            node(s, 1).resolver = Some(ResolverCheck::default());
            // n3 is a witness.
            for (id, path) in [(1, "/etc/hosts"), (2, "/etc/hosts"), (3, "")] {
                node(s, id).published.get_or_insert_default().path = path.into();
            }
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; no resolver is checked on n2: run `router-hosts dns connect --apply` there",
        alarms: &[],
    },
    Row {
        code: Code::SecondaryWrong,
        cause: |s| {
            let port = node(s, 2).dns.get_or_insert_default();
            port.secondary_problems = vec!["10.0.0.2:53 does not respond".into()];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; a secondary of n2: 10.0.0.2:53 does not respond",
        alarms: &[],
    },
];

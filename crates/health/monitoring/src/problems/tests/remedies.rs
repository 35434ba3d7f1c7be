//! The commands of remedies. `tests/system/remedies.rs` runs them.

use super::services::row;
use super::*;
use crate::problems::failover::tests::{judge, named};
use hosts::failover::Fault;
use proto::cluster::NodeShell;

/// Further states than those of the rows, in which a problem has a command.
const FURTHER: &[fn(&mut Survey)] = &[
    |s| {
        vips(s, &[State::Holds, State::Stopped]);
        set_obstacle(&mut node(s, 2).vips[0], Some(&Obstacle::ServiceStopped));
        node(s, 2).shell.get_or_insert_default().has_procd = true;
    },
    |s| {
        node(s, 2).services.get_or_insert_default().disabled =
            vec!["cron".into(), "dnsmasq".into()];
        node(s, 2).shell.get_or_insert_default().has_procd = true;
    },
    |s| {
        let mut hosts = named(Mode::STAY, 2, None);
        judge(&mut hosts, &[1], Some(Fault::Timeout));
        judge(&mut hosts, &[1], None);
        s.outages = Outages::of(&hosts);
    },
    |s| {
        for id in [1, 2] {
            differ(
                s,
                id,
                "git.lan",
                Difference::until_connected("the built-in DNS server is off", ""),
            );
        }
    },
    |s| {
        (s.machines, s.hosts_by_site) = (vec![row(7, "attic")], [("berlin".into(), 1)].into());
        s.machines[0].replaced_by = 3;
        for one in &mut s.nodes {
            one.published.get_or_insert_default().path = "/etc/hosts".into();
        }
    },
    |s| {
        s.machines = vec![row(7, "attic")];
        (node(s, 2).site, node(s, 2).resolver) = ("berlin".into(), Some(ResolverCheck::default()));
    },
    |s| {
        pair(s);
        s.voters.pop();
        folder(s, 2).path.clear();
    },
];

/// Cause, node and command of each remedy with a command, if all machines have sudo and the settings in `directory`.
fn commands(directory: &str) -> BTreeSet<String> {
    let causes = rows().map(|row| row.cause).chain(FURTHER.iter().copied());
    let of_state = |cause| {
        let mut survey = survey(cause);
        for node in &mut survey.nodes {
            let NodeShell {
                has_sudo,
                directory: own,
                ..
            } = node.shell.get_or_insert_default();
            (*has_sudo, *own) = (true, directory.to_owned());
        }
        let lines = survey
            .problems()
            .into_iter()
            .filter_map(|one| match one.remedy {
                Remedy::Run { on, command, .. } => Some(format!("{:?} {on}: {command}", one.code)),
                Remedy::ByHand(_) | Remedy::Wait => None,
            });
        Vec::from_iter(lines)
    };
    causes.flat_map(of_state).collect()
}

#[test]
fn each_command_is_spelled_for_its_machine() {
    let expected = "\
AddressLost n2: sudo router-hosts config set address 10.0.0.200
BackupMissing n3: sudo router-hosts backup schedule '/mnt/nas/dns backups'
DestinationFails : router-hosts alarm test phone
FollowRepeated n2: sudo router-hosts dns follow
HostsSaved n2: sudo router-hosts import /data/saved-hosts-41.json --base /data/saved-base-41.json
MachineNameUnshared n1: sudo router-hosts vip add 10.0.0.53 --prefer
NameMoved : router-hosts failover return db.lan
NamesDiffer n1: sudo router-hosts dns connect --apply
NamesDiffer n2: sudo router-hosts dns connect --apply
NamesUnshared n1: sudo router-hosts dns follow
NoMajority : router-hosts cluster continue
NoUpstream n2: sudo router-hosts dns connect --apply --pin-upstream
ReservationsUnread n2: sudo router-hosts dns connect --apply
ResolverStopped n2: sudo systemctl restart dnsmasq
ResolverUnchecked n2: sudo router-hosts dns connect --apply
ResolverWrong n2: sudo router-hosts dns connect --apply
RootServiceStopped n2: sudo systemctl restart router-hosts-root
ServiceDisabled n2: sudo /etc/init.d/cron enable && sudo /etc/init.d/cron start
ServiceDisabled n2: sudo /etc/init.d/dnsmasq enable
ServiceDisabled n2: sudo systemctl enable --now router-hosts.service
SiteVacant n3: sudo router-hosts config set site berlin
StepMissing n2: sudo router-hosts dns connect --apply
ThirdVoteMissing : router-hosts cluster vote add
ThirdVoteMissing : router-hosts cluster vote add /mnt/nas
ThirdVoteUnusable : router-hosts cluster vote add
VipAlone n2: sudo router-hosts vip add 10.0.0.53 --ipv6 fd00::53 --router-id 7 --no-upstream-check
VipClaimed n2: sudo systemctl restart router-hosts-vip
VipLoop n2: sudo router-hosts dns connect --apply --pin-upstream
VipOptions n1: sudo router-hosts vip add 10.0.0.53 --ipv6 fd00::53 --prefer
VipServiceOutdated n2: sudo systemctl restart router-hosts-vip
VipServiceStopped n2: sudo /etc/init.d/router-hosts-vip restart
VipSites n1: sudo router-hosts config set site paris
VipVacant n2: sudo router-hosts vip add 10.0.0.53";
    assert_eq!(Vec::from_iter(commands("")).join("\n"), expected);
    let for_system = commands("/srv/lab")
        .into_iter()
        .find(|it| it.contains("sudo"));
    assert_eq!(for_system, None, "it would change another node");
}

#[test]
fn each_problem_with_a_command_has_a_test_that_runs_it() {
    let tests = [
        include_str!("../../../../../../tests/system/remedies.rs"),
        include_str!("../../../../../../tests/system/dns_connect/pihole.rs"),
        include_str!("../../../../../../tests/system/following/two_sources.rs"),
        include_str!("../../../../../../tests/system/vip/scenarios.rs"),
        include_str!("../../../../../../tests/system/vip/scenarios/upstream.rs"),
    ];
    let rows = tests.iter().flat_map(|it| it.split("Printed::of(").skip(1));
    let run = BTreeSet::from_iter(rows.filter_map(|it| it.split('"').nth(1)));
    let commands = commands("");
    let causes = commands.iter().filter_map(|it| it.split(' ').next());
    assert_eq!(run, causes.collect());
}

#[test]
fn a_fact_has_no_command_and_a_remedy_by_hand_has_words() {
    for cause in rows().map(|row| row.cause).chain(FURTHER.iter().copied()) {
        for one in survey(cause).problems() {
            let fact = &one.fact;
            assert!(
                !fact.contains("`router-hosts") && one.remedy != Remedy::by_hand(""),
                "{one:?}"
            );
        }
    }
}

#[test]
fn no_command_takes_the_last_node_from_a_site_with_hosts() {
    let advice = |with_hosts: &[&str]| {
        let survey = survey(|s| {
            vips(s, &[State::Holds, State::Standby]);
            (node(s, 1).site, node(s, 2).site) = ("paris".into(), "berlin".into());
            s.hosts_by_site = with_hosts.iter().map(|it| ((*it).to_owned(), 1)).collect();
        });
        survey.problems()[0].remedy.to_string()
    };
    assert!(advice(&["paris"]).ends_with("site paris` on n2"));
    assert!(advice(&["berlin"]).ends_with("site berlin` on n1"));
    assert!(advice(&["berlin", "paris"]).starts_with("give both"));
}

#[test]
fn the_only_site_can_also_be_removed_unless_it_has_hosts() {
    for (hosts, is_offered) in [(&[][..], true), (&[("paris".to_owned(), 1)], false)] {
        let survey = survey(|s| {
            vips(s, &[State::Holds, State::Standby]);
            node(s, 2).site = "paris".into();
            s.hosts_by_site = hosts.iter().cloned().collect();
        });
        let note = diagnosis::wire::remedy_to_wire(&survey.problems()[0].remedy).text;
        let unset = "run `router-hosts config unset site` on n2";
        assert_eq!(note.contains(unset), is_offered, "{note}");
    }
}

#[test]
fn a_silent_machine_can_be_replaced_only_with_a_majority() {
    let advice = |change: fn(&mut Survey)| {
        let survey = survey(|s| {
            silence(s, 3);
            change(s);
        });
        let mut all = survey.problems().into_iter();
        let silent = all.find(|it| it.code == Code::NodeSilent);
        let silent = silent.unwrap();
        let remedy = silent.remedy.to_string();
        assert!(silent.alarm.unwrap().begins.contains(&remedy));
        remedy
    };
    let command = "; if the machine is lost, run `router-hosts invite --replaces n3`";
    assert!(advice(|_| {}).ends_with(command));
    assert!(advice(|s| s.confirmed.clear()).ends_with("its disk is full"));
    // It may only have moved.
    let moves: [fn(&mut Survey); 3] = [
        |s| s.heard = vec![3],
        |s| node(s, 1).services.get_or_insert_default().has_moved = true,
        |s| node(s, 2).services.get_or_insert_default().new_address = "10.0.0.200".into(),
    ];
    for evidence in moves {
        assert!(advice(evidence).starts_with("n3 may have got another address"));
        assert!(!advice(evidence).contains("--replaces"));
    }
}

#[test]
fn without_quorum_the_first_remedy_on_a_moved_machine_sets_its_address() {
    let survey = survey(|s| {
        s.confirmed.clear();
        node(s, 1).services.get_or_insert_default().new_address = "10.0.0.200".into();
    });
    let first = survey.problems().remove(0);
    assert_eq!(first.code, Code::NoMajority);
    let remedy = first.remedy.to_string();
    assert!(remedy.contains("config set address 10.0.0.200"), "{remedy}");
}

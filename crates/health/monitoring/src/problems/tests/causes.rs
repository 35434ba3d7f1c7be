//! Which problem follows from which, and what a destination gets of them.

use super::services::row;
use super::*;
use crate::alarms::derive::seen;
use crate::problems::failover::tests::{address, judge, named, run};
use hosts::Command;
use hosts::failover::{Check, FailoverCommand, Fault, SetFailover, Timing};
use std::sync::Arc;
use std::time::Duration;

const CLUSTER: ClusterId = ClusterId::from_u128(7);

/// The first words of each listed problem, after the index of its cause.
fn list(survey: &Survey) -> Vec<String> {
    let all = listed(&survey.problems(), CLUSTER).into_iter();
    let lines = all.map(|it| {
        let cause = it.follows.map(|it| format!("{it} > ")).unwrap_or_default();
        cause + &Vec::from_iter(it.fact.split(' ').take(4)).join(" ")
    });
    lines.collect()
}

fn hook_finds_no_dnsmasq(survey: &mut Survey) {
    node(survey, 2).shell.get_or_insert_default().resolver_kind = "dnsmasq".into();
    let mut hook = failed_hook("reload-dnsmasq", hook::Event::Success);
    hook.finds_no_resolver = true;
    node(survey, 2).hooks = vec![hook];
}

fn stopped_standby(survey: &mut Survey) {
    vips(survey, &[State::Holds, State::Unfit]);
    stop_dnsmasq(survey);
    hook_finds_no_dnsmasq(survey);
}

#[test]
fn a_node_that_cannot_deliver_to_a_running_container_is_restarted() {
    let survey =
        survey(|s| node(s, 2).hooks = vec![failed_hook("reload-container", hook::Event::Success)]);
    let alarm = survey.problems().swap_remove(0).alarm.unwrap();
    assert!(
        alarm.begins.contains("restart router-hosts`"),
        "{}",
        alarm.begins
    );
}

#[test]
fn an_unwritten_file_explains_old_addresses() {
    let mut survey = survey(|s| node(s, 2).published.get_or_insert_default().error = "full".into());
    let check = node(&mut survey, 2).resolver.get_or_insert_default();
    check.differences = vec![Default::default()];
    (check.differences[0].name, check.differences[0].cause) = ("a.lan".into(), "OWN_DATA".into());
    let expected = ["n2 cannot write its", "0 > the answer for a.lan"];
    assert_eq!(list(&survey), expected);
}

#[test]
fn a_stopped_resolver_explains_its_hook_and_its_address_and_no_other_hook() {
    let mut survey = survey(stopped_standby);
    let other = failed_hook("upload", hook::Event::Success);
    node(&mut survey, 2).hooks.push(other);
    let expected = [
        "2 > n2: the hook `reload-dnsmasq`",
        "n2: the hook `upload`",
        "dnsmasq is stopped on",
        "2 > n2 cannot take 10.0.0.53:",
    ];
    assert_eq!(list(&survey), expected);
    let alarm = survey.problems().swap_remove(2).alarm.unwrap();
    let text = "dnsmasq is stopped on n2: run `systemctl restart dnsmasq` on n2.";
    assert_eq!(alarm.begins, text);
    survey.confirmed.clear();
    assert_eq!(
        list(&survey)[1..],
        [expected[2], "1 > n2 cannot take 10.0.0.53:"]
    );
}

#[test]
fn nobody_is_told_to_start_a_resolver_that_answers_again() {
    let survey = survey(|s| {
        hook_finds_no_dnsmasq(s);
        let check = node(s, 2).resolver.get_or_insert_default();
        check.set_state(resolver_check::State::Right);
    });
    assert!(survey.problems()[0].remedy.to_string().starts_with("wait"));
}

#[test]
fn a_resolver_that_runs_without_its_pid_file_is_restarted() {
    let survey = survey(|s| {
        hook_finds_no_dnsmasq(s);
        let check = node(s, 2).resolver.get_or_insert_default();
        check.set_state(resolver_check::State::Wrong);
    });
    let remedies = Vec::from_iter(survey.problems().iter().map(|it| it.remedy.to_string()));
    assert_eq!(remedies, ["run `systemctl restart dnsmasq` on n2"; 2]);
}

#[test]
fn an_unread_file_is_the_only_cause_of_missing_names() {
    let survey = survey(|s| {
        let check = node(s, 2).resolver.get_or_insert_default();
        check.set_state(resolver_check::State::Wrong);
        check.path = "second file".into();
        check.differences.push(Default::default());
        check.differences[0].cause = "OWN_DATA".into();
        check.differences[0].is_missing = true;
    });
    assert_eq!(list(&survey), ["the resolver of n2,"]);
}

#[test]
fn an_unwritable_servers_file_is_the_cause_of_a_missing_wildcard() {
    let survey = survey(|s| {
        let file = node(s, 2).published.get_or_insert_default();
        file.servers_error = "read-only".into();
        let check = node(s, 2).resolver.get_or_insert_default();
        check.differences.push(Default::default());
        check.differences[0].cause = "OWN_DATA".into();
    });
    assert_eq!(list(&survey), ["DNS records do not"]);
    let (verdict, text) = status(&survey);
    assert_eq!(verdict, "degraded");
    assert!(text.contains("of n2: read-only: correct that"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn an_alarm_follows_its_cause_until_a_failed_hook_would_have_run_again() {
    let poll = |cause: fn(&mut Survey), before: &[_]| {
        seen(CLUSTER, Arc::new(survey(cause)), before).alarms
    };
    let mut alarms = poll(stopped_standby, &[]);
    let causes = alarms.iter().map(|it| Some(&it.follows.as_ref()?.0));
    assert!(causes.eq([Some(&alarms[1].id), None, Some(&alarms[1].id)]));
    for (minutes, follows) in [(5, true), (1, false)] {
        tokio::time::advance(Duration::from_mins(minutes)).await;
        alarms = poll(hook_finds_no_dnsmasq, &alarms);
        assert_eq!((alarms.len(), alarms[0].follows.is_some()), (1, follows));
    }
}

#[test]
fn a_dead_machine_explains_the_vote_its_backup_and_the_router_of_its_site() {
    let survey = survey(|s| {
        pair(s);
        hold(s, 1);
        silence(s, 2);
        s.machines = vec![row(2, "n2")];
        end_backups(s, "n2.2");
        let mut router = proto::cluster::Router {
            name: "gate".into(),
            site: "berlin".into(),
            ..Default::default()
        };
        let report = router.report.get_or_insert_default();
        (report.detail, report.is_unattended) = (crate::routers::UNATTENDED.into(), true);
        s.routers = vec![router];
    });
    let expected = [
        "n2 cannot be reached",
        "0 > n1 continues with the",
        "0 > the daily backup on",
        "0 > the router gate has",
    ];
    assert_eq!(list(&survey), expected);
}

#[test]
fn many_moved_names_are_one_problem_below_their_address_or_its_dead_machine() {
    let moved = |fault| {
        let mut hosts = named(Mode::Failback, 2, None);
        for n in 0..12 {
            let check = Check {
                probe: "tcp:5432".parse().unwrap(),
                timing: Timing::new(None, None).unwrap(),
            };
            let (name, pools) = (
                format!("n{n}.lan"),
                vec![vec![address(1)], vec![address(2)]],
            );
            let set = SetFailover::new(
                name.parse().unwrap(),
                None,
                pools,
                Some(check),
                Mode::Failback,
            );
            run(
                &mut hosts,
                &Command::Failover(FailoverCommand::Set(set.unwrap())),
            );
        }
        judge(&mut hosts, &[1], Some(fault));
        survey(|s| {
            silence(s, 3);
            node(s, 3).address = "10.0.0.1:50051".into();
            s.outages = Outages::without(&hosts, &[], &s.nodes);
        })
    };
    let (silent, down) = ("n3 cannot be reached", "10.0.0.1 is down (tcp:5432:");
    assert_eq!(
        list(&moved(Fault::Refused)),
        [silent, "2 > 13 names have moved", down]
    );
    let off = moved(Fault::Timeout);
    assert_eq!(
        list(&off),
        [silent, "0 > 13 names have moved", &format!("0 > {down}")]
    );
    let members = &listed(&off.problems(), CLUSTER)[1].members;
    assert_eq!(
        (members.len(), &*members[0].fact),
        (13, "db.lan has moved to 10.0.0.2")
    );
    assert_eq!(alarms(&off).len(), 15, "hooks get each");
}

#[test]
fn no_resolver_gets_the_remedy_of_another() {
    let remedy_of = |kind: &str, is_contained, is_stopped: bool| {
        let survey = survey(|survey| {
            // The hook may be that of a DHCP server beside the resolver.
            stop_dnsmasq(survey);
            let node = node(survey, 2);
            let shell = node.shell.get_or_insert_default();
            kind.clone_into(&mut shell.resolver_kind);
            shell.is_resolver_contained = is_contained;
            if !is_stopped {
                let check = node.resolver.as_mut().unwrap();
                check.path = "port".into();
                check.set_symptom(resolver_check::Symptom::Other);
            }
        });
        format!("{:?}", survey.problems().swap_remove(0).remedy)
    };
    assert!(remedy_of("dnsmasq", false, true).contains("restart dnsmasq"));
    assert!(remedy_of("pihole", false, true).contains("restart pihole-FTL"));
    assert!(!remedy_of("pihole", true, true).contains("systemctl"));
    assert!(!remedy_of("adguard", false, true).contains("dnsmasq"));
    assert!(!remedy_of("pihole", true, false).contains("AdGuard"));
    assert!(remedy_of("adguard", false, false).contains("AdGuard"));
}

#[test]
fn a_closed_port_names_the_program_in_front_of_dnsmasq() {
    let survey = survey(|survey| {
        stop_dnsmasq(survey);
        node(survey, 2).shell.get_or_insert_default().resolver_front = "adguard".into();
    });
    let problem = survey.problems().swap_remove(0);
    assert!(
        problem.fact.starts_with("AdGuard Home is stopped"),
        "{problem:?}"
    );
    assert!(!format!("{:?}", problem.remedy).contains("dnsmasq"));
}

#[test]
fn one_line_of_a_hosts_file_is_one_problem() {
    let mut survey = survey(|_| {});
    let differs = |name: &str, line: u8, by_hand: &str| proto::cluster::ComparedName {
        name: name.into(),
        cause: "OWN_DATA".into(),
        fact: format!("the entry in /etc/hosts:{line} gives the name another address"),
        by_hand: by_hand.into(),
        ..Default::default()
    };
    let check = node(&mut survey, 2).resolver.get_or_insert_default();
    check.differences = vec![
        differs("nas.lan", 2, "change nas.lan"),
        differs("files.lan", 2, "remove the alias"),
        differs("tv.lan", 3, "change tv.lan"),
    ];
    let values = ["files.lan", "/etc/hosts:2", "0"];
    following::report(&mut survey, "", Code::FollowConflict, &values);
    let expected = [
        "the answer for nas.lan",
        "0 > the answer for files.lan",
        "the answer for tv.lan",
        "0 > only the resolver on",
    ];
    assert_eq!(list(&survey), expected);
}

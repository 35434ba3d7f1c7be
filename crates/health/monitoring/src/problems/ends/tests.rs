//! An alarm begins in one survey, and a second one, without any memory of the first, may end it.

use super::super::Outages;
use super::super::failover::tests::{address, judge, named, outages, run};
use super::super::tests::{failed_hook, node, silence, status, survey, suspend, upstreams, vips};
use super::*;
use crate::alarms::derive::seen;
use hosts::Command;
use hosts::failover::{FailoverCommand, Fault, Mode};
use proto::cluster::virtual_address::State::{Holds, Standby, Stopped};

const CLUSTER: ClusterId = ClusterId::from_u128(7);

/// What is stored of the alarms of a survey.
pub(in super::super) fn open(survey: &Survey) -> Vec<OpenAlarm> {
    let alarms = seen(CLUSTER, survey.clone().into(), &[]).alarms;
    alarms
        .iter()
        .map(|alarm| alarm.stored(str::to_owned))
        .collect()
}

/// The short form of an alarm, as version 0.10.0 writes it.
fn short_line(open: &OpenAlarm) -> String {
    let finding = open.finding.as_ref().unwrap();
    let ending = match Code::parse(&finding.code).unwrap() {
        Code::VipUnheld | Code::VipStranger | Code::VipHolders => " has one holder again.",
        Code::VipUnanswered | Code::VipNoTcp | Code::VipClaimed => {
            " has one holder, and no machine misses its answers."
        }
        Code::VipLoss => " loses no packets between its machines any more.",
        Code::VipVacant => " has a machine again.",
        Code::RouterWrong | Code::RouterSilent | Code::RouterUnattended => {
            " answers like the cluster again."
        }
        Code::NameDown => " has a healthy address again, or is no longer checked.",
        Code::NameMoved => " is no longer on a standby because of a failure.",
        Code::AddressDown => " is up again, or is no longer in use.",
        Code::AnswerFails => ", is up for that site again, or is no longer answered.",
        _ => "",
    };
    let mut text = open.text_at_end.clone();
    // The object of a summary is no name, and begins no text.
    if !ending.is_empty() && !finding.object.starts_with('(') {
        text = format!("{}{ending}", finding.object);
    }
    if finding.was_alone {
        text += " The node had decided alone.";
    }
    format!("{}\t{}\t{text}", open.kind, open.node)
}

type Change<'a> = &'a dyn Fn(&mut Survey);

/// Checks the end of the first alarm of `fault` in each later state; an empty text stands for no end.
#[track_caller]
fn check(fault: Change<'_>, later: &[(Change<'_>, &str)]) {
    let open = open(&survey(fault)).remove(0);
    let expected = Vec::from_iter(later.iter().map(|(_, text)| *text));
    for line in [open.line(), short_line(&open)] {
        let open = OpenAlarm::parse(&open.id, &line);
        let end =
            |(state, _): &(Change<'_>, &str)| survey(state).end(CLUSTER, &open).unwrap_or_default();
        assert_eq!(Vec::from_iter(later.iter().map(end)), expected, "{line}");
    }
}

#[test]
fn a_saved_file_and_the_note_about_it_are_one_alarm() {
    let note = |s: &mut Survey| node(s, 1).saved_hosts = vec!["/a/saved-hosts-on-n2".into()];
    let file = |s: &mut Survey| node(s, 2).saved_hosts = vec!["/b/saved-hosts-9.json".into()];
    let both = |s: &mut Survey| {
        note(s);
        file(s);
    };
    assert_eq!(open(&survey(both)), open(&survey(note)));
    assert_eq!(
        status(&survey(both)).1,
        "n2 had changes that the cluster lacks, and has saved its hosts in /b/saved-hosts-9.json, without access or routers: compare them with \
         `router-hosts import --dry-run FILE`, repeat what is missing, and delete the file on n2 and \
         /a/saved-hosts-on-n2 on n1"
    );
    check(
        &file,
        &[
            (
                &both,
                "n2 still has its saved hosts: see the other alarm HOSTS_SAVED.",
            ),
            (&|_| {}, "The files saved-hosts-* on n2 were deleted."),
        ],
    );
}

#[test]
fn the_problem_of_a_node_ends_only_by_its_own_report() {
    check(
        &|s| node(s, 3).published.get_or_insert_default().error = "disk full".into(),
        &[
            (&|s| silence(s, 3), ""),
            (&|s| s.starting = vec![3], ""),
            (&|s| node(s, 1).unreached = vec![3], ""),
            (&|s| s.confirmed.clear(), ""),
            (&|_| {}, "The hosts file of n3 has all changes again."),
            (&|s| s.nodes.truncate(2), "n3 was removed from the cluster."),
            (
                &|s| {
                    (s.own, s.confirmed) = (3, Vec::new());
                    node(s, 3).published.get_or_insert_default().revision = 5;
                },
                "n3 has written all changes that it knows to its hosts file.",
            ),
        ],
    );
    check(
        &|s| node(s, 3).flush_ms = Some(700),
        &[
            (&|_| {}, ""),
            (
                &|s| node(s, 3).flush_ms = Some(9),
                "The disk of n3 is faster again.",
            ),
        ],
    );
    check(
        &|s| node(s, 3).loses_data = true,
        &[(&|s| suspend(s, 3), "")],
    );
}

#[test]
fn a_hook_and_a_resolver_must_have_been_checked() {
    let with = |result: hook::Result| {
        move |s: &mut Survey| {
            let mut hook = failed_hook("reload", hook::Event::Success);
            (hook.result, hook.detail) = (result.into(), String::new());
            node(s, 2).hooks = vec![hook];
        }
    };
    check(
        &with(hook::Result::Failed),
        &[
            (&with(hook::Result::NeverRun), ""),
            (
                &with(hook::Result::Succeeded),
                "The hook `reload` of n2 no longer fails.",
            ),
            (&|_| {}, "The hook that failed on n2 was removed."),
        ],
    );
    let with = |state: resolver_check::State| {
        move |s: &mut Survey| node(s, 2).resolver.get_or_insert_default().state = state.into()
    };
    check(
        &with(resolver_check::State::Wrong),
        &[
            (&with(resolver_check::State::Checking), ""),
            (
                &with(resolver_check::State::Right),
                "The resolver of n2 answers like the cluster again.",
            ),
            (&|_| {}, "n2 checks no resolver any more."),
        ],
    );
}

#[test]
fn a_node_that_is_cut_off_ends_neither_its_silence_nor_its_missing_majority() {
    let cut_off = |s: &mut Survey| (s.own, s.confirmed) = (3, Vec::new());
    check(
        &|s| silence(s, 3),
        &[(&cut_off, ""), (&|_| {}, "n3 answers again.")],
    );
    let id = open(&survey(cut_off)).remove(0).id;
    check(
        &cut_off,
        &[
            (&|s| silence(s, 3), ""),
            (&|s| node(s, 3).alarm_ids = vec![id.clone()], ""),
            (&|s| silence(s, 2), "Hosts can be changed again."),
        ],
    );
}

#[test]
fn a_virtual_address_needs_a_holder_and_a_standby_that_gets_answers() {
    let without_n2 = |first| {
        move |s: &mut Survey| {
            vips(s, &[first]);
            silence(s, 2);
        }
    };
    let (right, none) = (
        &|s: &mut Survey| vips(s, &[Holds, Standby]),
        |_: &mut Survey| {},
    );
    check(
        &|s| vips(s, &[Standby, Standby]),
        &[
            (&without_n2(Standby), ""),
            (&|s| silence(s, 2), ""),
            (
                &without_n2(Holds),
                "10.0.0.53 has one holder among the nodes that answer.",
            ),
            (right, "10.0.0.53 has one holder again."),
            (&none, "10.0.0.53 is no longer a virtual IP of any node."),
        ],
    );
    let unanswered = |seconds| {
        move |s: &mut Survey| {
            right(s);
            let standby = &mut node(s, 2).vips[0];
            (standby.unanswered, standby.seconds) = (true, seconds);
        }
    };
    check(
        &unanswered(10),
        &[
            (&unanswered(9), ""),
            (&without_n2(Holds), ""),
            (&|s| vips(s, &[Holds, Stopped]), ""),
            (
                right,
                "10.0.0.53 has one holder, and no machine misses its answers.",
            ),
        ],
    );
    let lossy = |s: &mut Survey| {
        right(s);
        node(s, 2).vips[0].loss_percent = 9;
    };
    check(
        &lossy,
        &[(
            right,
            "10.0.0.53 loses no packets between its machines any more.",
        )],
    );
    let looping = |s: &mut Survey| {
        right(s);
        node(s, 1).vips[0].upstream_servers = vec!["10.0.0.53".into()];
    };
    check(
        &looping,
        &[
            (&without_n2(Holds), ""),
            (right, "The resolver of n1 forwards in no loop any more."),
        ],
    );
    let stopped = |s: &mut Survey| vips(s, &[Holds, Stopped]);
    let restarted = |s: &mut Survey| {
        stopped(s);
        node(s, 2).vips[0].seconds = 0;
    };
    check(
        &stopped,
        &[(&restarted, ""), (right, "n2 can take 10.0.0.53 again.")],
    );
    let answers = |s: &mut Survey| {
        right(s);
        node(s, 2).vips[0].upstream_answers = Some(true);
    };
    check(
        &|s| upstreams(s, 25),
        &[
            (&|s| upstreams(s, 0), ""),
            (right, ""),
            (
                &answers,
                "The resolver of n2 gets answers from its upstream server again.",
            ),
        ],
    );
}

#[test]
fn the_end_of_a_name_or_an_address_says_what_is_true_now() {
    let with =
        |down: &'static [u8]| move |s: &mut Survey| s.outages = outages(Mode::Failback, 2, down);
    let drained = |last| {
        move |s: &mut Survey| {
            let mut hosts = named(Mode::Failback, 2, None);
            let address = address(last);
            run(
                &mut hosts,
                &Command::Failover(FailoverCommand::Drain { address }),
            );
            judge(&mut hosts, &[last], Some(Fault::Refused));
            s.outages = Outages::of(&hosts);
        }
    };
    let leaderless = |s: &mut Survey| {
        s.outages = Outages::of(&named(Mode::Failback, 2, None));
        s.confirmed.clear();
    };
    let up = |s: &mut Survey| s.outages = Outages::of(&named(Mode::Failback, 2, None));
    check(
        &with(&[1]),
        &[
            (&leaderless, ""),
            (&up, "db.lan is back on its first choice, 10.0.0.1."),
            (
                &drained(1),
                "db.lan is on 10.0.0.2, because its first choice is drained.",
            ),
            (
                &with(&[1, 2]),
                "db.lan has lost its standby, too: see the alarm NAME_DOWN.",
            ),
            (&|_| {}, "db.lan is no longer a failover name."),
        ],
    );
    check(
        &with(&[2]),
        &[
            (&up, "10.0.0.2 is up again."),
            (
                &drained(2),
                "10.0.0.2 is still down, but is drained or disabled.",
            ),
            (&|_| {}, "10.0.0.2 is no longer checked."),
        ],
    );

    // Version 0.3 has stored this text.
    let mut moved = open(&survey(with(&[1]))).remove(0);
    (moved.node, moved.text_at_end) = (
        "n3".into(),
        "db.lan is no longer on a healthy standby.".into(),
    );
    let mut without_n3 = survey(up);
    silence(&mut without_n3, 3);
    let back = "db.lan is back on its first choice, 10.0.0.1.";
    assert_eq!(without_n3.end(CLUSTER, &moved).unwrap(), back);
    moved.finding.as_mut().unwrap().was_alone = true;
    assert_eq!(without_n3.end(CLUSTER, &moved), None);
    assert_eq!(survey(up).end(CLUSTER, &moved).unwrap(), back);
}

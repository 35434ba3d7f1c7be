mod elected;

use super::super::test_support::{Names, name, target};
use super::*;
use crate::Doubt;
use hosts::failover::{Check, FailoverCommand, Probe, SetFailover, Site, Timing, hold_down};
use proptest::prelude::*;
use std::time::Duration;

const A: &str = "10.0.0.7";
const B: &str = "10.0.0.8";

/// A leader with one name.
struct Leader {
    names: Names,
    rule: Rule,
    start: Instant,
    /// The second, the address and the result of each verdict.
    verdicts: Vec<(u64, String, bool)>,
}

impl Leader {
    fn of(pools: &[&[&str]]) -> Self {
        let mut names = Names::default();
        names.set(None, pools, Timing::new(None, None).unwrap());
        Self {
            names,
            rule: Rule::default(),
            start: Instant::now(),
            verdicts: Vec::new(),
        }
    }

    /// Applies the rule once per second. Each word of `members` is a member, with one letter for A and one for B.
    fn run(&mut self, seconds: u64, members: &str) {
        let reports: Vec<_> = members.split(' ').map(report).collect();
        for _ in 0..seconds {
            while self.step(&reports) {}
            self.names.now += Duration::from_secs(1);
        }
    }

    /// Commits the verdicts that are due. Returns whether there were any.
    fn step(&mut self, reports: &[Option<Report>]) -> bool {
        let (hosts, now) = (&self.names.hosts, self.names.now);
        let members = members(reports);
        let due = self
            .rule
            .due(hosts, &hosts.targets(), &members, self.start + now);
        let noted = |one: &Judgement| (now.as_secs(), one.target.address.to_string(), one.is_up());
        self.verdicts.extend(due.iter().map(noted));
        let has_any = !due.is_empty();
        if has_any {
            self.names.judge(due);
        }
        has_any
    }

    #[track_caller]
    fn has_judged(&mut self, expected: &[(u64, &str, bool)], answer: &[&str]) {
        let verdicts = std::mem::take(&mut self.verdicts);
        let verdicts = verdicts
            .iter()
            .map(|(at, address, up)| (*at, &**address, *up));
        assert_eq!(verdicts.collect::<Vec<_>>(), expected);
        let addresses = self.names.hosts.select(&name(), None).addresses();
        let addresses: Vec<_> = addresses.iter().map(ToString::to_string).collect();
        assert_eq!(addresses, answer);
    }
}

/// `u`: up, `d`: down, `s`: down without a reply, `n`: never up, `x`: not allowed, `b`: booting, `-`: no opinion.
/// The word `?` has no report.
fn report(word: &str) -> Option<Report> {
    let mut report = Report::default();
    for (address, letter) in [A, B].into_iter().zip(word.chars()) {
        let target = target(address, "tcp:1");
        let opinion = match letter {
            'u' => Opinion::Up,
            'd' => Opinion::Down(Fault::Refused),
            's' => Opinion::Down(Fault::Unreachable),
            'n' => Opinion::NeverUp(Fault::Timeout),
            'x' => Opinion::NotAllowed,
            'b' => {
                report.booting.insert(target);
                continue;
            }
            '-' => continue,
            _ => return None,
        };
        report.opinions.insert(target, opinion);
    }
    Some(report)
}

fn members(reports: &[Option<Report>]) -> Vec<Member<'_>> {
    let members = reports.iter().map(|report| Member {
        name: "attic",
        report: report.as_ref(),
    });
    members.collect()
}

#[test]
fn a_strict_majority_of_those_who_reach_the_target_decides() {
    const UP: Option<Majority> = Some(Majority::Up);
    const DOWN: Option<Majority> = Some(Majority::Down(Fault::Refused));
    for (words, expected) in [
        ("d d u", DOWN),
        ("d u u", UP),
        // Two boxes must agree, and one that is left decides alone.
        ("d u", None),
        ("d d", DOWN),
        ("d", DOWN),
        // A new leader does not decide before the others have reported.
        ("d ? ?", None),
        ("d d ?", DOWN),
        ("u - -", None),
        // A witness without a route abstains, also in its first minute.
        ("d n", DOWN),
        ("d b", DOWN),
        ("u n n", UP),
        ("d x x", DOWN),
        ("n n x", Some(Majority::Down(Fault::Timeout))),
        ("n n -", None),
        ("n n b", None),
        ("b b b", None),
        ("x x x", None),
    ] {
        let reports: Vec<_> = words.split(' ').map(report).collect();
        let found = majority(&target(A, "tcp:1"), &members(&reports));
        assert_eq!(found, expected, "{words}");
    }
}

#[test]
fn after_a_cut_a_name_without_any_reply_is_probed_again_before_it_falls() {
    let after_cut = |members: &str| {
        let mut leader = Leader::of(&[&[A], &[B]]);
        leader.rule.quorum_since = Some(leader.start);
        leader.run(1, members);
        leader
    };
    let mut leader = after_cut("ss ss uu");
    leader.run(10, "uu uu uu");
    leader.has_judged(&[], &[A]);

    let renewed = 2 * Timing::new(None, None).unwrap().interval().as_secs();
    let mut leader = after_cut("ss ss uu");
    leader.run(10, "ss ss uu");
    leader.has_judged(&[(renewed, A, false), (renewed, B, false)], &[A]);

    after_cut("su su").has_judged(&[(0, A, false)], &[B]);
    after_cut("dd dd").has_judged(&[(0, A, false), (0, B, false)], &[A]);
}

#[test]
fn only_the_members_of_its_site_observe_a_target() {
    let site = |name: &str| Site::parse_optional(name).unwrap();
    let target = Target {
        site: site("berlin"),
        ..target(A, "tcp:1")
    };
    let reports = [
        ("berlin", Some(Opinion::Down(Fault::Timeout))),
        ("paris", Some(Opinion::Up)),
        ("paris", None),
        ("", None),
    ];
    let reports = reports.map(|(name, opinion)| {
        let mut report = Report::new(site(name), false);
        report
            .opinions
            .extend(opinion.map(|one| (target.clone(), one)));
        Some(report)
    });
    let members = members(&reports);
    assert_eq!(
        majority(&target, &members),
        Some(Majority::Down(Fault::Timeout))
    );
    assert_eq!(observations(&target, &members).len(), 1);
    assert_eq!(majority(&target, &members[1..]), None);
}

#[test]
fn a_verdict_ends_only_if_every_member_says_that_it_does_not_probe_the_target() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    leader.run(1, "du");
    let targets = leader.names.hosts.targets();
    for (words, count) in [
        ("xx xx", 1),
        ("xx ?", 0),
        ("xx --", 0),
        ("xx bx", 0),
        ("xx nx", 0),
    ] {
        let reports: Vec<_> = words.split(' ').map(report).collect();
        let due = unobserved(&targets, &members(&reports));
        assert_eq!(due.len(), count, "{words}");
        assert!(due.iter().all(Judgement::is_unobserved));
    }
}

#[test]
fn the_reason_is_that_of_most_observers() {
    let faults = [Fault::Refused, Fault::Timeout, Fault::Timeout];
    assert_eq!(most_common(&faults), Some(Fault::Timeout));
}

#[test]
fn the_wait_for_a_recovery_doubles_with_each_fall_up_to_ten_minutes() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    for wait in [30, 60, 120, 240, 480, 600, 600] {
        let fell = leader.names.now.as_secs();
        leader.run(1, "du");
        leader.run(wait + 1, "uu");
        leader.has_judged(&[(fell, A, false), (fell + 1 + wait, A, true)], &[A]);
    }
    leader.run(3601, "uu");
    let fell = leader.names.now.as_secs();
    leader.run(1, "du");
    leader.run(31, "uu");
    leader.has_judged(&[(fell, A, false), (fell + 31, A, true)], &[A]);
    assert_eq!(hold_down(u32::MAX), Duration::from_mins(10));
}

#[test]
fn a_target_that_flaps_for_an_hour_gets_one_verdict_or_ten_falls_as_the_only_address() {
    for (pools, answer, count) in [(&[&[A][..], &[B]][..], B, 1), (&[&[A][..]], A, 19)] {
        let mut leader = Leader::of(pools);
        for _ in 0..360 {
            leader.run(5, "du du du");
            leader.run(5, "uu uu uu");
        }
        let expected = Vec::from_iter((0..count).map(|it| (5 * it, A, it % 2 == 1)));
        leader.has_judged(&expected, &[answer]);
    }
}

#[test]
fn the_address_that_a_dead_name_has_stayed_on_is_up_at_once() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    leader.run(5, "dd dd");
    leader.run(1, "ud ud");
    leader.has_judged(&[(0, A, false), (0, B, false), (5, A, true)], &[A]);
}

#[test]
fn a_promoted_replica_that_was_always_down_gets_the_name_at_once() {
    // Either the old primary falls first, or the replica rises first.
    for between in ["dn dn dn", "uu uu uu"] {
        let mut leader = Leader::of(&[&[A], &[B]]);
        leader.run(100, "un un un");
        leader.has_judged(&[(0, B, false)], &[A]);
        leader.run(1, between);
        leader.run(1, "du du du");
        let fell = if between.starts_with('d') { 100 } else { 101 };
        leader.has_judged(&[(fell, A, false), (101, B, true)], &[B]);
    }
}

#[test]
fn after_a_power_cut_the_name_waits_for_its_primary() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    leader.run(20, "bb bb ?");
    leader.run(30, "bu bu bu");
    leader.run(60, "uu uu uu");
    leader.has_judged(&[], &[A]);
}

#[test]
fn after_a_common_outage_the_name_stays_on_its_primary() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    leader.run(10, "dd");
    leader.run(30, "uu");
    leader.has_judged(&[(0, A, false), (0, B, false), (10, A, true)], &[A]);
    leader.run(1, "uu");
    leader.has_judged(&[(40, B, true)], &[A]);
}

#[test]
fn after_a_common_outage_a_name_that_stays_is_still_on_its_standby() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    let pools = [A, B].map(|address| vec![address.parse().unwrap()]);
    let check = Check {
        probe: Probe::tcp(1),
        timing: Timing::new(None, None).unwrap(),
    };
    let set = SetFailover::new(name(), None, pools.into(), Some(check), Mode::STAY);
    leader.names.change(FailoverCommand::Set(set.unwrap()));
    leader.run(10, "du");
    leader.run(4000, "uu");
    leader.has_judged(&[(0, A, false), (40, A, true)], &[B]);
    leader.run(10, "dd");
    leader.has_judged(&[(4010, A, false), (4010, B, false)], &[B]);
    leader.run(31, "uu");
    leader.has_judged(&[(4020, B, true), (4050, A, true)], &[B]);
}

#[test]
fn a_dead_pool_is_narrowed_at_once_to_the_address_that_returns() {
    let mut leader = Leader::of(&[&[A, B]]);
    leader.run(10, "dd");
    leader.has_judged(&[(0, A, false), (0, B, false)], &[A, B]);
    leader.run(1, "du");
    leader.has_judged(&[(10, B, true)], &[B]);
}

#[test]
fn an_address_replaces_an_unchecked_fallback_at_once_until_it_flaps() {
    const PLAIN: &str = "10.0.0.99";
    let mut leader = Leader::of(&[&[A], &[B]]);
    leader.names.add_plain(PLAIN);
    leader.run(5, "dd");
    leader.has_judged(&[(0, A, false), (0, B, false)], &[PLAIN]);
    leader.run(1, "du");
    leader.has_judged(&[(5, B, true)], &[B]);
    // The answer is checked now.
    leader.run(4, "uu");
    leader.has_judged(&[], &[B]);
    for _ in 0..100 {
        leader.run(1, "dd");
        leader.run(1, "du");
    }
    let expected = Vec::from_iter((10..27).map(|at| (at, B, at % 2 == 1)));
    leader.has_judged(&expected, &[PLAIN]);
}

#[test]
fn the_answer_of_a_site_is_in_doubt_until_the_cluster_has_its_verdicts() {
    let (paris, mut names) = (Site::parse("paris").unwrap(), Names::default());
    let set = |names: &mut Names, mode| {
        let pools = [A, B].map(|address| vec![address.parse().unwrap()]);
        let check = Check {
            probe: Probe::tcp(1),
            timing: Timing::new(None, None).unwrap(),
        };
        let set = SetFailover::new(name(), Some(paris.clone()), pools.into(), Some(check), mode);
        names.change(FailoverCommand::Set(set.unwrap()));
    };
    let placed = |target| Target {
        site: Some(paris.clone()),
        ..target
    };
    // The word `.` is a member elsewhere. The members in Paris have judged A up alone if `is_recovered`.
    let doubt = |names: &Names, words: &str, is_recovered: bool| {
        let reports = Vec::from_iter(words.split(' ').map(|word| {
            let mut sent = Report::default();
            if word != "." {
                let found = report(word)?;
                let opinions = found.opinions.into_iter();
                sent.site = Some(paris.clone());
                sent.opinions = opinions.map(|(it, said)| (placed(it), said)).collect();
                sent.booting = found.booting.into_iter().map(placed).collect();
                (sent.recovered).extend(is_recovered.then(|| placed(target(A, "tcp:1"))));
            }
            Some(sent)
        }));
        let reports = Vec::from_iter(reports.iter().map(Option::as_ref));
        Doubt::of(&names.hosts, &name(), &paris, &reports)
    };
    set(&mut names, Mode::Failback);
    assert_eq!(doubt(&names, ". --", false), None);
    set(&mut names, Mode::Autonomous);
    for (words, expected) in [
        (". ?", Some(Doubt::Silent)),
        (". .", None),
        ("? uu", None),
        (". bu", None),
        (". du uu", None),
        (". du", Some(Doubt::Pending)),
        ("? du", Some(Doubt::Pending)),
        (". --", Some(Doubt::Pending)),
    ] {
        assert_eq!(doubt(&names, words, false), expected, "{words}");
    }
    names.judge(vec![Judgement {
        target: placed(target(A, "tcp:1")),
        fault: Some(Fault::Refused),
        observations: Vec::new(),
    }]);
    assert_eq!(doubt(&names, ". du", false), None);
    assert_eq!(doubt(&names, ". uu", false), None);
    assert_eq!(doubt(&names, ". uu", true), Some(Doubt::Pending));
}

#[test]
fn a_drained_address_is_not_needed_and_waits() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    let address = target(B, "tcp:1").address;
    leader.names.change(FailoverCommand::Drain { address });
    leader.run(1, "dd");
    leader.run(31, "du");
    leader.has_judged(&[(0, A, false), (0, B, false), (31, B, true)], &[A]);
}

/// A primary and a standby, second by second, without the projection.
#[derive(Default)]
struct Model {
    targets: [ModelTarget; 2],
    /// The index of the answered address.
    answer: usize,
    verdicts: Vec<(u64, String, bool)>,
}

#[derive(Default)]
struct ModelTarget {
    is_down: bool,
    falls: u32,
    rose: u64,
    /// The seconds in a row in which a majority has found it up.
    good_seconds: u64,
}

impl Model {
    fn second(&mut self, now: u64, members: &[String]) {
        for (index, target) in self.targets.iter_mut().enumerate() {
            let letters = members
                .iter()
                .map(|word| word.chars().nth(index).unwrap_or('-'));
            let mut letters: Vec<char> = letters.filter(|letter| *letter != 'x').collect();
            let is_unreached = !letters.is_empty() && letters.iter().all(|letter| *letter == 'n');
            letters.retain(|letter| !"nb".contains(*letter));
            let most =
                |letter| 2 * letters.iter().filter(|one| **one == letter).count() > letters.len();
            target.good_seconds = if most('u') {
                target.good_seconds + 1
            } else {
                0
            };
            if !target.is_down && (most('d') || is_unreached) {
                target.is_down = true;
                target.falls = if now >= target.rose + 3600 {
                    1
                } else {
                    target.falls + 1
                };
                self.verdicts.push((now, [A, B][index].into(), false));
            }
        }
        for needed in [false, true] {
            let rising = [0, 1].map(|index| {
                let ModelTarget {
                    is_down,
                    falls,
                    good_seconds,
                    ..
                } = self.targets[index];
                let wait = [0, 30, 60, 120, 240, 480]
                    .get(falls as usize)
                    .map_or(600, |wait| *wait);
                let answer = &self.targets[self.answer];
                let is_needed = needed
                    && answer.is_down
                    && (answer.good_seconds == 0 || index == self.answer && falls < 10);
                is_down && (good_seconds > wait || good_seconds > 0 && is_needed)
            });
            for index in (0..2).filter(|index| rising[*index]) {
                (self.targets[index].is_down, self.targets[index].rose) = (false, now);
                self.verdicts.push((now, [A, B][index].into(), true));
            }
            let first_up = self.targets.iter().position(|target| !target.is_down);
            // If both fall in the same second, the better one is the answer, and it was the answer before.
            self.answer = first_up.unwrap_or(self.answer);
        }
    }
}

/// Some seconds in which up to five members keep their opinions. Mostly they agree.
fn phase() -> impl Strategy<Value = (u64, Vec<String>)> {
    let any = prop::collection::vec("[uuddnxb-]{2}|\\?", 1..=5);
    let agreed = ("[ud]{2}", 1..=3_usize).prop_map(|(word, count)| vec![word; count]);
    (
        prop_oneof![1..3_u64, 28..33_u64, 58..70_u64],
        prop_oneof![any, agreed],
    )
}

proptest! {
    #![proptest_config(test_support::cases(128))]

    #[test]
    fn verdicts_and_answers_are_those_of_a_simple_model(phases in prop::collection::vec(phase(), 1..16)) {
        let (mut leader, mut model) = (Leader::of(&[&[A], &[B]]), Model::default());
        for (seconds, members) in phases {
            let from = leader.names.now.as_secs();
            leader.run(seconds, &members.join(" "));
            (from..from + seconds).for_each(|now| model.second(now, &members));
            let mut expected = std::mem::take(&mut model.verdicts);
            expected.sort();
            leader.verdicts.sort();
            let expected: Vec<_> = expected.iter().map(|(at, address, up)| (*at, &**address, *up)).collect();
            leader.has_judged(&expected, &[[A, B][model.answer]]);
        }
    }
}

//! Decides what an alarm hook reports next, from the present alarms, those that it has reported, and the time.
//!
//! Each alarm that a hook has reported as begun is reported as ended, once. Between the two, the hook runs for the alarm
//! only to repeat a failed run.

use std::collections::BTreeMap;
use std::time::Duration;

use publish::hooks::printable;
use tokio::time::Instant;

use super::alarm::Missed;
use super::schedule::{RETRIES, Unsent};
use super::seen::{Finding, Receiver};
use super::{Alarm, Message, Next, OpenAlarm, Phase, Seen};
use crate::limits;

/// The alarms that one hook has reported.
#[derive(Debug, Default)]
pub struct Reported {
    /// The alarms whose beginning the hook has reported or tried to report, by id.
    open: BTreeMap<String, Progress>,
    /// When the hook may run again, if it has failed.
    retry_at: Option<Instant>,
    /// The pause after the last run; zero after a success.
    backoff: Duration,
}

/// How far a hook has come with one alarm.
#[derive(Debug)]
struct Progress {
    alarm: OpenAlarm,
    /// Whether the hook has succeeded for the beginning.
    is_reported: bool,
    /// The beginning, while the hook has not succeeded for it.
    missed: Option<Missed>,
    /// When the hook last failed for the alarm, if no run has succeeded since.
    failed_at: Option<Instant>,
    /// Since when the problem is over.
    over_since: Option<Instant>,
}

impl Reported {
    /// Returns the next step of a hook whose alarms begin `after` this time.
    pub fn next(&mut self, seen: &Seen, after: Duration, now: Instant) -> Next<Message> {
        let reported = self.open.values().filter(|open| open.is_reported);
        let reported = Vec::from_iter(reported.map(|open| open.alarm.clone()));
        let receiver = Receiver {
            open: reported.iter().map(|it| (&*it.id, it)).collect(),
            names_max: NAMES_MAX,
            only_causes: false,
            after,
        };
        let may_send = |alarm: &Alarm| alarm.is_reported_here || self.open.contains_key(&alarm.id);
        let mut all = Vec::new();
        for (due_at, alarm) in seen.beginnings(&receiver, &may_send, now) {
            let failed_at = self.open.get_mut(&alarm.id).and_then(|open| {
                open.missed = Some(Missed::new(&alarm, now));
                open.failed_at
            });
            // Commands and the stored lines need texts of one line, without control characters.
            let message = Message::beginning(&alarm, printable);
            all.push(Unsent {
                message,
                due_at,
                failed_at,
            });
        }
        for open in self.open.values_mut() {
            let Finding::Over(text) = seen.finding(&receiver, &open.alarm) else {
                open.over_since = None;
                continue;
            };
            let explained = open.missed.as_ref().map(|missed| missed.explain(&text));
            all.push(Unsent {
                due_at: *open.over_since.get_or_insert(now) + limits::ALARM_OVER.min(after),
                message: open.alarm.end(printable(&explained.unwrap_or(text))),
                failed_at: open.failed_at,
            });
        }
        match self.retry_at.filter(|at| now < *at) {
            Some(retry_at) => Next::WaitUntil(retry_at),
            None => Next::among(all, now),
        }
    }

    /// Records a run of the hook that ended at `now`.
    pub fn tried(&mut self, Message { alarm, phase }: Message, succeeded: bool, now: Instant) {
        let failed_at = (!succeeded).then_some(now);
        match phase {
            Phase::Begins(_) => self.begin(alarm, failed_at),
            Phase::Ends if succeeded => drop(self.open.remove(&alarm.id)),
            Phase::Ends => {
                if let Some(open) = self.open.get_mut(&alarm.id) {
                    open.failed_at = failed_at;
                }
            }
        }
        for open in self.open.values_mut().filter(|_| succeeded) {
            open.failed_at = None;
        }
        self.backoff = failed_at.map_or(Duration::ZERO, |_| RETRIES.after(self.backoff));
        self.retry_at = failed_at.map(|at| at + self.backoff);
    }

    fn begin(&mut self, alarm: OpenAlarm, failed_at: Option<Instant>) {
        let missed = self.open.remove(&alarm.id).and_then(|open| open.missed);
        let open = Progress {
            alarm,
            missed: missed.filter(|_| failed_at.is_some()),
            is_reported: failed_at.is_none(),
            failed_at,
            over_since: None,
        };
        self.open.insert(open.alarm.id.clone(), open);
    }

    /// The alarms that the hook called `hook` has reported, for [`Reported::restored`].
    pub fn lines(&self, hook: &str) -> String {
        let reported = self.open.iter().filter(|(_, open)| open.is_reported);
        let mut lines = String::new();
        for (id, Progress { alarm, .. }) in reported {
            lines += &format!("{hook}\t{id}\t{}\n", alarm.line());
        }
        lines
    }

    /// The state of the hook called `hook` from the lines of all hooks. Other lines are ignored, and of two
    /// lines for one alarm, as version 0.10.0 writes them, the second counts.
    pub fn restored(hook: &str, lines: &str) -> Self {
        let mut reported = Self::default();
        for line in lines
            .lines()
            .filter(|it| it.split('\t').count() >= FIELDS_MIN)
        {
            if let Some((name, rest)) = line.split_once('\t')
                && let Some((id, stored)) = rest.split_once('\t')
                && name == hook
            {
                reported.begin(OpenAlarm::parse(id, stored), None);
            }
        }
        reported
    }
}

/// The beginning and the end of an alarm of `node` that is only a test.
pub fn test_messages(node: &str) -> [Message; 2] {
    let text = |verb| format!("A test of the alarms of {node} {verb}.");
    let beginning = Message::without_problem("TEST", node, text("begins"));
    let end = beginning.alarm.end(text("is over"));
    [beginning, end]
}

/// The most open alarms about names of one hook.
const NAMES_MAX: usize = 256;

/// The fields that each stored line has: the hook, the id, and the first three of an [`OpenAlarm`].
const FIELDS_MIN: usize = 5;

#[cfg(test)]
mod tests {
    use super::super::AlarmKind;
    use super::*;
    use hosts::Timestamp;
    use publish::limits::{HOOK_REPEAT, HOOK_REPEAT_MAX};

    const SECOND: Duration = Duration::from_secs(1);
    const AFTER: Duration = node_config::limits::ALARM_AFTER;

    fn alarm(node: &str, began: Instant) -> Alarm {
        Alarm {
            id: format!("id-{node}"),
            kind: AlarmKind::NodeSilent,
            node: node.into(),
            text: format!("{node} is\nsilent"),
            text_at_end: format!("{node} answers"),
            since: Timestamp::default(),
            began,
            code: findings::Code::NodeSilent,
            subject: findings::Subject::cluster(),
            is_alone: false,
            unpublished_on: Vec::new(),
            is_reported_here: true,
            is_present: true,
            prolonged_since: None,
            is_urgent: false,
            returns: Vec::new(),
            follows: None,
            object: String::new(),
        }
    }

    /// A poll that has evidence of the end of all other alarms.
    fn seen(alarms: &[Alarm]) -> Seen {
        let cluster = identity::uri_name::ClusterId::from_u128(7);
        Seen::new(cluster, alarms.to_vec(), |it| Some(it.text_at_end.clone()))
    }

    /// The step as text, with the time until it in seconds.
    fn shown(step: Next<Message>, now: Instant) -> String {
        match step {
            Next::Send(it) => format!("{} {}: {}", it.alarm.node, it.state(), it.text()),
            Next::Idle => "wait".into(),
            Next::WaitUntil(at) => format!("wait {} s", (at - now).as_secs()),
        }
    }

    /// A hook with a clock of its own.
    struct Lab {
        reported: Reported,
        now: Instant,
    }

    impl Lab {
        fn new() -> Self {
            Self {
                reported: Reported::default(),
                now: Instant::now(),
            }
        }

        fn next(&mut self, current: &[Alarm]) -> String {
            shown(
                self.reported.next(&seen(current), AFTER, self.now),
                self.now,
            )
        }

        /// Takes the next step, which must be a run with this result.
        fn run(&mut self, current: &[Alarm], succeeds: bool) -> String {
            let step = self.reported.next(&seen(current), AFTER, self.now);
            let Next::Send(message) = step.clone() else {
                panic!("it waits: {step:?}")
            };
            self.reported.tried(message, succeeds, self.now);
            shown(step, self.now)
        }
    }

    #[test]
    fn alarms_about_names_do_not_wait_and_those_about_addresses_do() {
        for (kind, expected) in [
            (AlarmKind::NameMoved, "n1 begins: n1 is silent"),
            (AlarmKind::NameDown, "n1 begins: n1 is silent"),
            (AlarmKind::AddressDown, "wait 120 s"),
        ] {
            let mut lab = Lab::new();
            let current = [Alarm {
                kind,
                ..alarm("n1", lab.now)
            }];
            assert_eq!(lab.next(&current), expected, "{kind:?}");
        }
    }

    #[test]
    fn an_alarm_is_reported_once_when_it_has_lasted_and_once_when_it_is_over() {
        let mut lab = Lab::new();
        let silent = [alarm("n2", lab.now)];
        assert_eq!(lab.next(&silent), "wait 120 s");
        lab.now += AFTER;
        assert_eq!(lab.run(&silent, true), "n2 begins: n2 is silent");
        assert_eq!(lab.next(&silent), "wait");
        assert_eq!(lab.next(&[]), "wait 30 s");
        lab.now += 20 * SECOND;
        assert_eq!(lab.next(&silent), "wait", "it has returned");
        assert_eq!(lab.next(&[]), "wait 30 s");
        lab.now += 30 * SECOND;
        assert_eq!(lab.run(&[], true), "n2 ends: n2 answers");
        assert_eq!(lab.next(&[]), "wait");
    }

    #[test]
    fn a_problem_that_ends_in_time_is_not_reported() {
        let mut lab = Lab::new();
        assert_eq!(lab.next(&[alarm("n2", lab.now)]), "wait 120 s");
        lab.now += 119 * SECOND;
        assert_eq!(lab.next(&[]), "wait");
        // It returns, and the time begins anew.
        assert_eq!(lab.next(&[alarm("n2", lab.now)]), "wait 120 s");
    }

    #[test]
    fn only_the_responsible_node_reports_the_beginning_and_it_also_reports_the_end() {
        let mut lab = Lab::new();
        let mut silent = [alarm("n2", lab.now)];
        lab.now += AFTER;
        silent[0].is_reported_here = false;
        assert_eq!(lab.next(&silent), "wait");
        silent[0].is_reported_here = true;
        assert_eq!(lab.run(&silent, true), "n2 begins: n2 is silent");
        // Another node leads now.
        silent[0].is_reported_here = false;
        assert_eq!(lab.next(&silent), "wait");
        lab.next(&[]);
        lab.now += limits::ALARM_OVER;
        assert_eq!(lab.run(&[], true), "n2 ends: n2 answers");
    }

    #[test]
    fn a_hook_that_fails_runs_again_at_growing_intervals() {
        let mut lab = Lab::new();
        let silent = [alarm("n2", lab.now)];
        lab.now += AFTER;
        for delay in [10, 20, 40, 80, 160, 300, 300] {
            assert_eq!(lab.run(&silent, false), "n2 begins: n2 is silent");
            assert_eq!(lab.next(&silent), format!("wait {delay} s"));
            lab.now += delay * SECOND;
        }
        // The message may have arrived all the same, so its end is reported.
        lab.next(&[]);
        lab.now += limits::ALARM_OVER;
        let end = "n2 ends: n2 answers This alarm had lasted for 12m 10s, and was not delivered: n2 is silent";
        assert_eq!(lab.run(&[], false), end);
        lab.now += HOOK_REPEAT_MAX;
        assert_eq!(lab.run(&[], true), end);
        assert_eq!(lab.next(&[]), "wait");
    }

    #[test]
    fn a_message_that_always_fails_does_not_hold_up_the_others() {
        let mut lab = Lab::new();
        let mut silent = vec![alarm("n2", lab.now), alarm("n3", lab.now)];
        lab.now += AFTER;
        assert_eq!(lab.run(&silent, false), "n2 begins: n2 is silent");
        lab.now += HOOK_REPEAT;
        assert_eq!(lab.run(&silent, true), "n3 begins: n3 is silent");
        silent.remove(0);
        lab.next(&silent);
        lab.now += limits::ALARM_OVER;
        let end = "n2 ends: n2 answers This alarm had lasted for 2m 10s, and was not delivered: n2 is silent";
        assert_eq!(lab.run(&silent, false), end);
        silent.push(alarm("n4", lab.now));
        lab.now += AFTER;
        assert_eq!(lab.run(&silent, true), "n4 begins: n4 is silent");
        assert_eq!(lab.run(&silent, true), end);
    }

    #[test]
    fn nothing_is_reported_without_evidence() {
        let mut lab = Lab::new();
        let mut silent = [alarm("n2", lab.now), alarm("n3", lab.now)];
        silent[1].is_present = false;
        lab.now += AFTER;
        assert_eq!(lab.run(&silent, true), "n2 begins: n2 is silent");
        assert_eq!(lab.next(&silent), "wait");
        assert_eq!(lab.next(&[]), "wait 30 s");
        lab.now += AFTER;
        assert_eq!(
            lab.reported.next(&Seen::default(), AFTER, lab.now),
            Next::Idle
        );
    }

    #[test]
    fn a_hook_gets_a_summary_of_the_names_beyond_its_limit() {
        let mut lab = Lab::new();
        let moved = Vec::from_iter((0..=NAMES_MAX).map(|n| Alarm {
            kind: AlarmKind::NameMoved,
            object: format!("{n}.lan"),
            ..alarm(&n.to_string(), lab.now)
        }));
        let runs = Vec::from_iter(moved.iter().map(|_| lab.run(&moved, true)));
        let last = runs.last().unwrap();
        assert!(last.contains("1 more name has moved: 256.lan;"), "{last}");
        assert_eq!(lab.next(&moved), "wait");
    }

    #[test]
    fn a_later_process_reports_the_end_of_a_reported_alarm() {
        let mut lab = Lab::new();
        let silent = [alarm("n2", lab.now), alarm("n3", lab.now)];
        lab.now += AFTER;
        lab.run(&silent, true);
        lab.run(&silent, false);
        let lines = lab.reported.lines("mail");
        let short = "mail\tid-n2\tNODE_SILENT\tn2\tn2 answers";
        assert_eq!(lines, format!("{short}\tNODE_SILENT\tcluster\t\t\t\n"));
        let other = format!(
            "{short}\n{lines}no line of a hook\nntfy\tid-n4\tNODE_SILENT\tn4\tn4 answers\n"
        );
        lab.reported = Reported::restored("mail", &other);
        assert_eq!(lab.reported.lines("mail"), lines);
        assert_eq!(lab.next(&silent[..1]), "wait");
        lab.next(&[]);
        lab.now += limits::ALARM_OVER;
        assert_eq!(lab.run(&[], true), "n2 ends: n2 answers");
        assert_eq!(lab.reported.lines("mail"), "");
    }
}

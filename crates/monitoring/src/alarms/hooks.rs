//! Decides what an alarm hook reports next, from the present alarms, those that it has reported, and the time.
//!
//! Each alarm that a hook has reported as begun is reported as ended, once. Between the two, the hook runs for the alarm
//! only to repeat a failed run.

use std::collections::BTreeMap;
use std::time::Duration;

use publish::hooks::printable;
use tokio::time::Instant;

use super::schedule::{RETRIES, Unsent};
use super::{Alarm, Message, Next, OpenAlarm, Phase};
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
    /// When the hook last failed for the alarm, if it has not succeeded since.
    failed_at: Option<Instant>,
    /// Since when the problem is over.
    over_since: Option<Instant>,
}

impl Reported {
    /// Returns the next step of a hook whose alarms begin `after` this time. `current` are the present alarms.
    pub fn next(&mut self, current: &[Alarm], after: Duration, now: Instant) -> Next<Message> {
        for (id, open) in &mut self.open {
            let is_over = !current.iter().any(|alarm| alarm.id == *id);
            open.over_since = is_over.then(|| open.over_since.unwrap_or(now));
        }
        if let Some(retry_at) = self.retry_at.filter(|at| now < *at) {
            return Next::WaitUntil(retry_at);
        }
        let beginnings = current.iter().filter_map(|alarm| {
            let open = self.open.get(&alarm.id);
            let is_unreported = open.map_or(alarm.is_reported_here, |open| !open.is_reported);
            is_unreported.then(|| Unsent {
                // Commands and the stored lines need texts of one line, without control characters.
                message: Message::beginning(alarm, printable),
                due_at: alarm.began + alarm.kind.wait(after),
                failed_at: open.and_then(|open| open.failed_at),
            })
        });
        let ends = self.open.values().filter_map(|open| {
            Some(Unsent {
                due_at: open.over_since? + limits::ALARM_OVER.min(after),
                message: open.alarm.clone().end(),
                failed_at: open.failed_at,
            })
        });
        Next::among(beginnings.chain(ends).collect(), now)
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
        self.backoff = failed_at.map_or(Duration::ZERO, |_| RETRIES.after(self.backoff));
        self.retry_at = failed_at.map(|at| at + self.backoff);
    }

    fn begin(&mut self, alarm: OpenAlarm, failed_at: Option<Instant>) {
        let open = Progress {
            alarm,
            is_reported: failed_at.is_none(),
            failed_at,
            over_since: None,
        };
        self.open.insert(open.alarm.id.clone(), open);
    }

    /// The alarms that the hook called `hook` has reported, one line each, for [`Reported::restored`].
    pub fn lines(&self, hook: &str) -> String {
        let reported = self.open.iter().filter(|(_, open)| open.is_reported);
        let lines = reported.map(|(id, open)| format!("{hook}\t{id}\t{}\n", open.alarm));
        lines.collect()
    }

    /// The state of the hook called `hook` from the lines of all hooks. Other lines are ignored.
    pub fn restored(hook: &str, lines: &str) -> Self {
        let mut reported = Self::default();
        for line in lines.lines().filter(|it| it.split('\t').count() == FIELDS) {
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
    let mut beginning = Message::without_problem("TEST", node, text("begins"));
    beginning.alarm.text_at_end = text("is over");
    [beginning.clone(), beginning.alarm.end()]
}

/// The fields of a stored line: the hook, the id, and the three of an [`OpenAlarm`].
const FIELDS: usize = 5;

#[cfg(test)]
mod tests {
    use super::super::AlarmKind;
    use super::*;
    use hosts::Timestamp;
    use publish::limits::{HOOK_REPEAT, HOOK_REPEAT_MAX};

    const SECOND: Duration = Duration::from_secs(1);
    const AFTER: Duration = limits::ALARM_AFTER;

    fn alarm(node: &str, began: Instant) -> Alarm {
        Alarm {
            id: format!("id-{node}"),
            kind: AlarmKind::NodeSilent,
            node: node.into(),
            text: format!("{node} is\nsilent"),
            text_at_end: format!("{node} answers"),
            since: Timestamp::default(),
            began,
            is_reported_here: true,
        }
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
            shown(self.reported.next(current, AFTER, self.now), self.now)
        }

        /// Takes the next step, which must be a run with this result.
        fn run(&mut self, current: &[Alarm], succeeds: bool) -> String {
            let step = self.reported.next(current, AFTER, self.now);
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
        assert_eq!(lab.run(&[], false), "n2 ends: n2 answers");
        lab.now += HOOK_REPEAT_MAX;
        assert_eq!(lab.run(&[], true), "n2 ends: n2 answers");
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
        assert_eq!(lab.run(&silent, false), "n2 ends: n2 answers");
        silent.push(alarm("n4", lab.now));
        lab.now += AFTER;
        assert_eq!(lab.run(&silent, true), "n4 begins: n4 is silent");
        assert_eq!(lab.run(&silent, true), "n2 ends: n2 answers");
    }

    #[test]
    fn a_later_process_reports_the_end_of_a_reported_alarm() {
        let mut lab = Lab::new();
        let silent = [alarm("n2", lab.now), alarm("n3", lab.now)];
        lab.now += AFTER;
        lab.run(&silent, true);
        lab.run(&silent, false);
        let lines = lab.reported.lines("mail");
        assert_eq!(lines, "mail\tid-n2\tNODE_SILENT\tn2\tn2 answers\n");
        let other = format!("{lines}no line of a hook\nntfy\tid-n4\tNODE_SILENT\tn4\tn4 answers\n");
        lab.reported = Reported::restored("mail", &other);
        assert_eq!(lab.reported.lines("mail"), lines);
        assert_eq!(lab.next(&silent[..1]), "wait");
        lab.next(&[]);
        lab.now += limits::ALARM_OVER;
        assert_eq!(lab.run(&[], true), "n2 ends: n2 answers");
        assert_eq!(lab.reported.lines("mail"), "");
    }
}

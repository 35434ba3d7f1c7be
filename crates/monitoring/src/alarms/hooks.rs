//! Decides what an alarm hook reports next, from the present alarms, those that it has reported, and the time.
//!
//! Each alarm that a hook has reported as begun is reported as ended, once. Between the two, the hook runs for it only if
//! it has failed.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::super::shell::printable;
use super::Alarm;
use crate::limits;

/// The alarms that one hook has reported.
#[derive(Debug, Default)]
pub(super) struct Reported {
    /// The alarms whose beginning it has reported or tried to report, by id.
    open: BTreeMap<String, OpenAlarm>,
    /// When the hook may run again, if it has failed.
    retry_at: Option<Instant>,
    /// Failures since its last success.
    failures: u32,
}

#[derive(Debug)]
struct OpenAlarm {
    /// What the hook reports when the alarm is over.
    end: Notice,
    /// Whether the hook has succeeded for the beginning.
    is_reported: bool,
    /// When the hook last failed for it, if it has not succeeded since.
    failed_at: Option<Instant>,
    /// Since when the problem is over.
    over_since: Option<Instant>,
}

/// What a run of a hook reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Notice {
    pub(super) id: String,
    pub(super) kind: String,
    pub(super) state: State,
    pub(super) node: String,
    pub(super) text: String,
    /// The text for the end of the alarm.
    pub(super) text_at_end: String,
}

/// Whether an alarm begins or ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Begins,
    Ends,
}

impl State {
    /// The value of `ROUTER_HOSTS_ALARM_STATE`.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Begins => "begins",
            Self::Ends => "ends",
        }
    }
}

/// What a hook does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// It runs now.
    Run(Notice),
    /// It has nothing to report before this moment, unless the alarms change; `None`: nothing at all.
    Wait(Option<Instant>),
}

impl Reported {
    /// Returns the next step of a hook whose alarms begin `after` this time. `current` are the present alarms.
    pub(super) fn next(&mut self, current: &[Alarm], after: Duration, now: Instant) -> Step {
        for (id, open) in &mut self.open {
            let is_over = !current.iter().any(|alarm| alarm.id == *id);
            open.over_since = is_over.then(|| open.over_since.unwrap_or(now));
        }
        if let Some(retry_at) = self.retry_at.filter(|at| now < *at) {
            return Step::Wait(Some(retry_at));
        }
        let unreported = |alarm: &&Alarm| match self.open.get(&alarm.id) {
            Some(open) => !open.is_reported,
            None => alarm.is_reported_here,
        };
        let begins = current.iter().filter(unreported);
        let begins =
            begins.map(|alarm| (alarm.began + alarm.kind.wait(after), Notice::begin(alarm)));
        let over = limits::ALARM_OVER.min(after);
        let ends = self.open.values();
        let ends = ends.filter_map(|open| Some((open.over_since? + over, open.end.clone())));
        let notices: Vec<(Instant, Notice)> = begins.chain(ends).collect();
        let due = notices.iter().filter(|(at, _)| *at <= now);
        // A message that a service always rejects must not hold up the others.
        let next = due.min_by_key(|(at, notice)| {
            let open = self.open.get(&notice.id);
            (open.and_then(|open| open.failed_at), *at)
        });
        match next {
            Some((_, notice)) => Step::Run(notice.clone()),
            None => Step::Wait(notices.iter().map(|(at, _)| *at).min()),
        }
    }

    /// Records a run of the hook that ended at `now`.
    pub(super) fn note(&mut self, notice: Notice, succeeded: bool, now: Instant) {
        let failed_at = (!succeeded).then_some(now);
        match notice.state {
            State::Begins => {
                let open = OpenAlarm {
                    end: notice.end(),
                    is_reported: succeeded,
                    failed_at,
                    over_since: None,
                };
                self.open.insert(notice.id, open);
            }
            State::Ends if succeeded => {
                self.open.remove(&notice.id);
            }
            State::Ends => {
                if let Some(open) = self.open.get_mut(&notice.id) {
                    open.failed_at = failed_at;
                }
            }
        }
        if succeeded {
            (self.retry_at, self.failures) = (None, 0);
        } else {
            let delay = limits::HOOK_REPEAT.saturating_mul(1 << self.failures.min(16));
            self.retry_at = Some(now + delay.min(limits::HOOK_REPEAT_MAX));
            self.failures += 1;
        }
    }

    /// The alarms that the hook called `hook` has reported, one line each, for [`Reported::restored`].
    pub(super) fn lines(&self, hook: &str) -> String {
        let reported = self.open.values().filter(|open| open.is_reported);
        let line = |open: &OpenAlarm| {
            let Notice {
                id,
                kind,
                node,
                text_at_end,
                ..
            } = &open.end;
            format!("{hook}\t{id}\t{kind}\t{node}\t{text_at_end}\n")
        };
        reported.map(line).collect()
    }

    /// The state of the hook called `hook` from the lines of all hooks. Other lines are ignored.
    pub(super) fn restored(hook: &str, lines: &str) -> Self {
        let open = lines.lines().filter_map(|line| {
            let fields: Vec<&str> = line.split('\t').collect();
            let &[name, id, kind, node, text] = fields.as_slice() else {
                return None;
            };
            let end = Notice {
                id: id.to_owned(),
                kind: kind.to_owned(),
                state: State::Ends,
                node: node.to_owned(),
                text: text.to_owned(),
                text_at_end: text.to_owned(),
            };
            let open = OpenAlarm {
                end,
                is_reported: true,
                failed_at: None,
                over_since: None,
            };
            (name == hook).then(|| (id.to_owned(), open))
        });
        Self {
            open: open.collect(),
            ..Self::default()
        }
    }
}

impl Notice {
    /// Texts are one line without control characters, as commands and the stored lines need them.
    fn begin(alarm: &Alarm) -> Self {
        Self {
            id: alarm.id.clone(),
            kind: alarm.kind.as_str().to_owned(),
            state: State::Begins,
            node: printable(&alarm.node),
            text: printable(&alarm.text),
            text_at_end: printable(&alarm.text_at_end),
        }
    }

    /// The end of the same alarm.
    fn end(&self) -> Self {
        Self {
            state: State::Ends,
            text: self.text_at_end.clone(),
            ..self.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::AlarmKind;
    use super::*;
    use hosts::Timestamp;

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
    fn shown(step: Step, now: Instant) -> String {
        match step {
            Step::Run(Notice {
                node, state, text, ..
            }) => format!("{node} {}: {text}", state.as_str()),
            Step::Wait(None) => "wait".into(),
            Step::Wait(Some(at)) => format!("wait {} s", (at - now).as_secs()),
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
            let Step::Run(notice) = step.clone() else {
                panic!("it waits: {step:?}")
            };
            self.reported.note(notice, succeeds, self.now);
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
        lab.now += limits::HOOK_REPEAT_MAX;
        assert_eq!(lab.run(&[], true), "n2 ends: n2 answers");
        assert_eq!(lab.next(&[]), "wait");
    }

    #[test]
    fn a_message_that_always_fails_does_not_hold_up_the_others() {
        let mut lab = Lab::new();
        let mut silent = vec![alarm("n2", lab.now), alarm("n3", lab.now)];
        lab.now += AFTER;
        assert_eq!(lab.run(&silent, false), "n2 begins: n2 is silent");
        lab.now += limits::HOOK_REPEAT;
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

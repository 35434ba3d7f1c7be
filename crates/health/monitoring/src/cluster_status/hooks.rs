//! Results of hooks as other nodes and clients receive them: names and outcomes, and the last line of output of a failed
//! run, which usually has the cause. The commands and all other output stay on the node: they may contain secrets.

use proto::cluster::{Hook, NodeStatus, hook};

use publish::hooks::{Event, HookReport, HookResult};

/// Converts a report to its wire format.
pub fn to_wire(report: &HookReport) -> Hook {
    let HookReport {
        name,
        event,
        last,
        has_succeeded_before,
        runs,
        failures,
    } = report;
    let event = match event {
        Event::Success => hook::Event::Success,
        Event::Failure => hook::Event::Failure,
        Event::Alarm => hook::Event::Alarm,
    };
    let result = match last.as_ref().map(|run| &run.result) {
        None => hook::Result::NeverRun,
        Some(HookResult::Succeeded) => hook::Result::Succeeded,
        Some(HookResult::TimedOut(_)) => hook::Result::TimedOut,
        Some(HookResult::Stopped) => hook::Result::Stopped,
        Some(HookResult::Exited(_) | HookResult::Killed(_) | HookResult::NotRun(_)) => {
            hook::Result::Failed
        }
    };
    let mut wire = Hook {
        name: name.clone(),
        event: event.into(),
        result: result.into(),
        runs: *runs,
        failures: *failures,
        ..Hook::default()
    };
    if let Some(run) = last {
        wire.detail = run.to_string();
        wire.revision = run.revision.get();
        wire.duration_ms = u64::try_from(run.took.as_millis()).unwrap_or(u64::MAX);
        wire.coalesced = run.coalesced;
    } else if *has_succeeded_before {
        wire.detail = "succeeded before the last start".to_owned();
    }
    if let Some(run) = report.failed()
        && !run.last_line.is_empty()
    {
        wire.detail = format!("{run}; last output: {}", run.last_line);
        wire.finds_no_resolver = run.finds_no_resolver();
    }
    wire
}

/// The hooks of `node` whose last run failed.
pub(crate) fn failed(node: &NodeStatus) -> impl Iterator<Item = &Hook> {
    let has_failed =
        |hook: &&Hook| matches!(hook.result(), hook::Result::Failed | hook::Result::TimedOut);
    node.hooks.iter().filter(has_failed)
}

/// Whether the hook runs for alarms, and not for a revision of the hosts file.
pub(crate) fn is_for_alarms(hook: &Hook) -> bool {
    hook.event() == hook::Event::Alarm
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Revision;
    use publish::hooks::HookRun;
    use std::time::Duration;

    fn report(result: Option<HookResult>) -> HookReport {
        HookReport {
            has_succeeded_before: false,
            name: "reload".into(),
            event: Event::Success,
            last: result.map(|result| HookRun {
                revision: Revision::new(41),
                result,
                left_behind: false,
                last_line: "no such process".into(),
                took: Duration::from_millis(12),
                coalesced: 3,
            }),
            runs: 7,
            failures: 2,
        }
    }

    #[test]
    fn only_a_failed_last_run_is_a_problem() {
        for (result, wire, problem) in [
            (None, hook::Result::NeverRun, None),
            (Some(HookResult::Succeeded), hook::Result::Succeeded, None),
            (Some(HookResult::Stopped), hook::Result::Stopped, None),
            (
                Some(HookResult::Exited(3)),
                hook::Result::Failed,
                Some("exit status 3"),
            ),
            (
                Some(HookResult::Killed(9)),
                hook::Result::Failed,
                Some("killed by signal 9"),
            ),
            (
                Some(HookResult::NotRun("no memory".into())),
                hook::Result::Failed,
                Some("not run: no memory"),
            ),
            (
                Some(HookResult::TimedOut(Duration::from_secs(30))),
                hook::Result::TimedOut,
                Some("not done within 30s and killed with its group"),
            ),
        ] {
            let node = NodeStatus {
                name: "attic".into(),
                hooks: vec![to_wire(&report(result.clone()))],
                ..NodeStatus::default()
            };
            assert_eq!(node.hooks[0].result(), wire, "{result:?}");
            let expected = problem.map(|why| format!("{why}; last output: no such process"));
            let detail = failed(&node).next().map(|hook| hook.detail.clone());
            assert_eq!(detail, expected, "{result:?}");
        }
    }

    #[test]
    fn a_report_keeps_its_counters_and_no_output_of_a_successful_run() {
        let Hook {
            detail,
            revision,
            duration_ms,
            coalesced,
            runs,
            failures,
            ..
        } = to_wire(&report(Some(HookResult::Succeeded)));
        assert_eq!(
            (revision, duration_ms, coalesced, runs, failures),
            (41, 12, 3, 7, 2)
        );
        assert_eq!(detail, "succeeded");
    }

    #[test]
    fn a_hook_that_has_not_run_since_the_start_says_that_it_has_before() {
        assert_eq!(to_wire(&report(None)).detail, "");
        let restarted = to_wire(&HookReport {
            has_succeeded_before: true,
            ..report(None)
        });
        assert_eq!(restarted.result(), hook::Result::NeverRun);
        assert_eq!(restarted.detail, "succeeded before the last start");
    }
}

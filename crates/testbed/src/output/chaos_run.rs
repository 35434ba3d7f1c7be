//! Reports of `chaos run`: the schedule, and the result of a run.

use super::chaos::seconds;
use crate::chaos::{Step, Writes};
use reports::table::{Table, Tint, or, records, tinted};
use reports::{Page, Report};
use serde::Serialize;
use std::time::Duration;

/// The schedule of a seed.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ChaosPlan {
    pub(crate) seed: u64,
    pub(crate) for_ms: u64,
    pub(crate) faults: Vec<PlannedFault>,
}

/// A fault of the schedule.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct PlannedFault {
    pub(crate) at_ms: u64,
    /// Zero for a restart.
    pub(crate) lasts_ms: u64,
    pub(crate) fault: String,
    pub(crate) detail: Option<String>,
    /// `leader` or `follower`, resolved when the fault begins.
    pub(crate) on: String,
}

/// The result of a run.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ChaosRun {
    pub(crate) seed: u64,
    pub(crate) for_ms: u64,
    pub(crate) passed: bool,
    pub(crate) faults: Vec<ChaosFault>,
    pub(crate) writes: Writes,
    /// Time until all nodes were one healthy cluster after the last fault; `None` if they did not converge in time.
    pub(crate) converged_ms: Option<u64>,
    /// The reasons why the run failed, one per line.
    pub(crate) problems: Vec<String>,
}

/// A fault that the run injected.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ChaosFault {
    pub(crate) at_ms: u64,
    pub(crate) lasted_ms: u64,
    pub(crate) fault: String,
    pub(crate) detail: Option<String>,
    pub(crate) on: String,
    /// The nodes that it affected.
    pub(crate) nodes: Vec<String>,
    /// The evidence that it took effect. Without evidence the run fails.
    pub(crate) seen: Option<String>,
}

impl ChaosPlan {
    pub(crate) fn of(seed: u64, length: Duration, steps: &[Step]) -> Self {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let planned = |step: &Step| PlannedFault {
            at_ms: millis(step.at),
            lasts_ms: millis(step.lasts),
            fault: step.fault.name().to_owned(),
            detail: step.fault.detail(),
            on: step.on.to_owned(),
        };
        Self {
            seed,
            for_ms: millis(length),
            faults: steps.iter().map(planned).collect(),
        }
    }
}

impl Report for ChaosPlan {
    fn table(&self, page: Page) -> String {
        let table = Table::of(&self.faults)
            .fixed("AT", |fault| seconds(fault.at_ms))
            .fixed("LASTS", |fault| seconds(fault.lasts_ms))
            .fixed("FAULT", |fault| what(&fault.fault, fault.detail.as_deref()))
            .fixed("ON", |fault| &fault.on)
            .text(page);
        let (seed, time) = (self.seed, seconds(self.for_ms));
        format!("seed {seed}, {time}\n\n{table}")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = ["at_ms", "lasts_ms", "fault", "detail", "on"];
        records(&fields, &self.faults)
    }
}

impl Report for ChaosRun {
    fn table(&self, page: Page) -> String {
        let table = Table::of(&self.faults)
            .fixed("AT", |fault| seconds(fault.at_ms))
            .fixed("LASTED", |fault| seconds(fault.lasted_ms))
            .fixed("FAULT", |fault| what(&fault.fault, fault.detail.as_deref()))
            .fixed("ON", |fault| {
                format!("{} ({})", fault.nodes.join(", "), fault.on)
            })
            .flowing("SEEN", |fault| or(fault.seen.as_ref(), "nothing"))
            .text(page);
        let Writes {
            acknowledged,
            refused,
            unknown,
            longest_gap_ms,
        } = self.writes;
        let gap = seconds(longest_gap_ms);
        let mut text = format!(
            "{table}\nwrites: {acknowledged} acknowledged, {refused} refused, {unknown} of unknown outcome; \
             longest gap {gap}\n"
        );
        if let Some(converged) = self.converged_ms {
            let time = seconds(converged);
            text.push_str(&format!("healed, and converged within {time}\n"));
        }
        for problem in &self.problems {
            text.push_str(&format!("{problem}\n"));
        }
        let verdict = match self.passed {
            true => tinted(Tint::Good, "passed", page),
            false => tinted(Tint::Bad, "failed", page),
        };
        let (seed, faults) = (self.seed, hosts::counted(self.faults.len(), "fault"));
        format!("{text}\nseed {seed}, {faults}: {verdict}\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = [
            "at_ms",
            "lasted_ms",
            "fault",
            "detail",
            "on",
            "nodes",
            "seen",
        ];
        records(&fields, &self.faults)
    }
}

fn what(fault: &str, detail: Option<&str>) -> String {
    match detail {
        Some(detail) => format!("{fault} {detail}"),
        None => fault.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_lists_faults_and_problems() {
        let page = Page {
            width: None,
            color: false,
        };
        let run = ChaosRun {
            seed: 7,
            for_ms: 60_000,
            passed: false,
            faults: vec![ChaosFault {
                at_ms: 1500,
                lasted_ms: 4000,
                fault: "kill".to_owned(),
                detail: None,
                on: "leader".to_owned(),
                nodes: vec!["n2".to_owned()],
                seen: None,
            }],
            writes: Writes {
                acknowledged: 900,
                refused: 2,
                unknown: 1,
                longest_gap_ms: 1234,
            },
            converged_ms: Some(200),
            problems: vec!["the kill of n2 had no visible effect".to_owned()],
        };
        let expected = "\
AT     LASTED  FAULT  ON           SEEN
1.5 s  4.0 s   kill   n2 (leader)  nothing

writes: 900 acknowledged, 2 refused, 1 of unknown outcome; longest gap 1.2 s
healed, and converged within 0.2 s
the kill of n2 had no visible effect

seed 7, 1 fault: failed
";
        assert_eq!(run.table(page), expected);
        assert_eq!(
            run.csv()[1],
            ["1500", "4000", "kill", "", "leader", "n2", ""]
        );
    }
}

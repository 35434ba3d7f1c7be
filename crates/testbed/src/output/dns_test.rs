//! The report of `dev --test`: a line for each scenario as it ends, and the whole for programs.

use std::sync::Arc;

use parking_lot::Mutex;
use serde::Serialize;

use crate::dev::dns_test::scenario::Scenario;
use client::output::{self, Format, Output};
use reports::failure::Failure;
use reports::table::{self, Tint, tinted};
use reports::{Page, Report, escape_controls};

/// The result of a run.
#[derive(Serialize, Debug)]
pub(crate) struct DnsTestReport {
    /// The worst of the scenarios.
    pub(crate) verdict: Verdict,
    pub(crate) took_ms: u64,
    pub(crate) scenarios: Vec<ScenarioReport>,
    /// For a pass: what it has and has not shown, in one line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) scope: Option<&'static str>,
}

#[derive(Serialize, Clone, Debug)]
pub(crate) struct ScenarioReport {
    pub(crate) scenario: Scenario,
    pub(crate) verdict: Verdict,
    pub(crate) took_ms: u64,
    /// What was seen, in one line.
    pub(crate) detail: String,
    /// The bug that a failure suggests, or what would let the scenario test something.
    pub(crate) hints: Vec<String>,
    /// The last lines of a program that has not passed, or with a doubt.
    pub(crate) output: Vec<String>,
}

/// From the best to the worst.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Verdict {
    Skipped,
    Passed,
    Untested,
    Failed,
}

/// Prints and collects the scenarios that have ended. Clones share them.
#[derive(Clone)]
pub(crate) struct Progress {
    output: Output,
    scenarios: Arc<Mutex<Vec<ScenarioReport>>>,
}

impl Progress {
    pub(crate) fn new(output: Output) -> Self {
        let scenarios = Arc::default();
        Self { output, scenarios }
    }

    pub(crate) const fn output(&self) -> &Output {
        &self.output
    }

    pub(crate) fn add(&self, report: ScenarioReport) -> Result<(), Failure> {
        let text = report.text(self.output.page());
        self.scenarios.lock().push(report);
        self.print(&text)
    }

    /// Prints to standard error if standard output is for a program.
    pub(crate) fn print(&self, text: &str) -> Result<(), Failure> {
        if self.output.format() == Format::Table {
            return output::bytes(text.as_bytes());
        }
        if !self.output.is_quiet() {
            output::to_stderr(text);
        }
        Ok(())
    }

    pub(crate) fn scenarios(&self) -> Vec<ScenarioReport> {
        self.scenarios.lock().clone()
    }
}

impl ScenarioReport {
    pub(crate) const fn new(scenario: Scenario, verdict: Verdict, detail: String) -> Self {
        Self {
            scenario,
            verdict,
            took_ms: 0,
            detail,
            hints: Vec::new(),
            output: Vec::new(),
        }
    }

    /// The hints and the output of the program, one line each. A repeated line is shown once.
    pub(crate) fn explanation(&self) -> Vec<String> {
        let label = match self.verdict {
            Verdict::Failed => "likely bug",
            _ => "hint",
        };
        let hints = self.hints.iter().map(|hint| format!("{label}: {hint}"));
        let output = self.output.chunk_by(String::eq).map(|equal| match equal {
            [line, _, ..] if !line.is_empty() => format!("| {line} ({} times)", equal.len()),
            _ => format!("| {}", equal.concat()),
        });
        hints.chain(output).collect()
    }

    fn text(&self, page: Page) -> String {
        let verdict = match self.verdict {
            Verdict::Skipped => "skipped ".to_owned(),
            Verdict::Passed => tinted(Tint::Good, "passed  ", page),
            Verdict::Untested => tinted(Tint::Doubtful, "untested", page),
            Verdict::Failed => tinted(Tint::Bad, "FAILED  ", page),
        };
        let mut text = format!("{verdict} {:13} {}\n", self.scenario.word(), self.detail);
        for line in self.explanation() {
            text.push_str(&format!("         {}\n", escape_controls(&line)));
        }
        text
    }
}

impl Report for DnsTestReport {
    /// Only the sums: [`Progress`] has printed the scenarios.
    fn table(&self, _: Page) -> String {
        let words = [
            (Verdict::Passed, "passed"),
            (Verdict::Failed, "failed"),
            (Verdict::Untested, "untested"),
            (Verdict::Skipped, "skipped"),
        ];
        let mut sums = Vec::new();
        for (verdict, word) in words {
            let scenarios = self.scenarios.iter();
            let count = scenarios.filter(|report| report.verdict == verdict).count();
            if count > 0 {
                sums.push(format!("{count} {word}"));
            }
        }
        format!("{} in {} s\n", sums.join(", "), self.took_ms.div_ceil(1000))
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = ["scenario", "verdict", "took_ms", "detail", "hints"];
        table::records(&fields, &self.scenarios)
    }
}

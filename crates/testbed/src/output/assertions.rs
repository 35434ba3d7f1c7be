//! Reports of assertions.

use reports::table::{Table, Tint, tinted};
use reports::{Page, Report};
use serde::Serialize;

/// The result of an assertion.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct AssertionReport {
    /// `converged`, `equal`, `no-lost-writes`, `resolves` or `queried`.
    pub(crate) assertion: String,
    pub(crate) holds: bool,
    pub(crate) took_ms: u64,
    /// A summary in one line.
    pub(crate) detail: String,
    /// The differences found, one per line; empty if the assertion holds.
    pub(crate) problems: Vec<String>,
}

impl Report for AssertionReport {
    fn table(&self, page: Page) -> String {
        let verdict = match self.holds {
            true => tinted(Tint::Good, "passed", page),
            false => tinted(Tint::Bad, "failed", page),
        };
        let mut text = format!("{} {verdict}: {}\n", self.assertion, self.detail);
        for problem in &self.problems {
            text.push_str(&format!("  {problem}\n"));
        }
        text
    }

    fn csv(&self) -> Vec<Vec<String>> {
        // Without problems, there is one row.
        let none = [String::new()];
        let problems = match self.problems.as_slice() {
            [] => none.as_slice(),
            problems => problems,
        };
        Table::of(problems)
            .fixed("assertion", |_| &self.assertion)
            .fixed("holds", |_| self.holds)
            .fixed("took_ms", |_| self.took_ms)
            .fixed("detail", |_| &self.detail)
            .fixed("problem", |problem| problem)
            .csv()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences_follow_the_result() {
        let page = Page {
            width: None,
            color: false,
        };
        let mut asserted = AssertionReport {
            assertion: "equal".to_owned(),
            holds: false,
            took_ms: 12,
            detail: "3 of 3 nodes answer".to_owned(),
            problems: vec!["n2 is behind".to_owned(), "n3 is behind".to_owned()],
        };
        let text = asserted.table(page);
        let expected = "equal failed: 3 of 3 nodes answer\n  n2 is behind\n  n3 is behind\n";
        assert_eq!(text, expected);
        assert_eq!(asserted.csv().len(), 3);
        (asserted.holds, asserted.problems) = (true, Vec::new());
        assert_eq!(asserted.table(page), "equal passed: 3 of 3 nodes answer\n");
        assert_eq!(
            asserted.csv()[1],
            ["equal", "true", "12", "3 of 3 nodes answer", ""]
        );
    }
}

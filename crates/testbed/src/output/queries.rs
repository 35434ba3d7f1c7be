//! The report of `chaos dns --queries`.

use reports::table::{Table, or};
use reports::{Page, Report};
use serde::{Deserialize, Serialize};

/// The selected queries, with the oldest first.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct QueryList {
    pub(crate) queries: Vec<QueryReport>,
    /// The number of older queries, for any name, that `dev` no longer has.
    pub(crate) dropped: u64,
    /// Whether no dropped query is from the selected time.
    pub(crate) complete: bool,
}

/// A query that the proxy of `dev` has received.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct QueryReport {
    pub(crate) time: String,
    pub(crate) name: String,
    #[serde(rename = "type")]
    pub(crate) asked: String,
    /// `udp` or `tcp`.
    pub(crate) transport: String,
    /// A response code such as `noerror`, or `truncated`, `unanswered` or `pending`.
    pub(crate) result: String,
    /// The kind of the fault that affected the query.
    pub(crate) fault: Option<String>,
    /// Whether `assert resolves` has sent the query.
    #[serde(default)]
    pub(crate) assertion: bool,
    /// Whether the reply had a record of the type, and no fault affected the query.
    #[serde(default)]
    pub(crate) answered: bool,
}

impl QueryList {
    fn columns<'a>(&'a self, titles: [&'a str; 7], absent: &str) -> Table<'a, QueryReport> {
        let [time, name, asked, transport, result, fault, assertion] = titles;
        Table::of(&self.queries)
            .fixed(time, |query| &query.time)
            .flowing(name, |query| &query.name)
            .fixed(asked, |query| &query.asked)
            .spare(transport, |query| &query.transport)
            .fixed(result, |query| &query.result)
            .fixed(fault, |query| or(query.fault.as_ref(), absent))
            .fixed(assertion, |query| {
                or(query.assertion.then_some("yes"), absent)
            })
    }
}

impl Report for QueryList {
    fn table(&self, page: Page) -> String {
        let titles = [
            "TIME",
            "NAME",
            "TYPE",
            "VIA",
            "RESULT",
            "FAULT",
            "ASSERTION",
        ];
        match self.queries.is_empty() {
            true => "no queries\n".to_owned(),
            false => self.columns(titles, "-").text(page),
        }
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let titles = [
            "time",
            "name",
            "type",
            "transport",
            "result",
            "fault",
            "assertion",
        ];
        self.columns(titles, "").csv()
    }
}

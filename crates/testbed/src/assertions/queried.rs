//! `assert queried`: counts the queries that the proxy of `dev --dns` has received.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use reports::failure::{Failure, reasons};
use tokio::time::{sleep, timeout};

use super::INTERVAL;
use crate::chaos;
use crate::dev::control::Request;
use crate::dev::dns::QueryFilter;
use crate::output::{QueryList, QueryReport};

/// The number of the selected queries must be within these bounds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Queried {
    /// The directory of `dev`.
    pub(crate) dir: PathBuf,
    pub(crate) filter: QueryFilter,
    /// Selects by the result of a query.
    pub(crate) result: Option<String>,
    /// Selects by the kind of a fault, or by `none`.
    pub(crate) fault: Option<String>,
    /// Selects the queries that got a record without a fault.
    pub(crate) answered: bool,
    pub(crate) at_least: usize,
    pub(crate) at_most: Option<usize>,
}

impl Queried {
    /// Counts until the result is certain, or `within` has passed: an upper limit holds only at the end of that time.
    /// Returns a summary and the differences. Each request has the time `limit`.
    ///
    /// # Errors
    /// `dev` does not answer the last request, or has no proxy.
    pub(super) async fn compare(
        &self,
        within: Duration,
        limit: Option<Duration>,
    ) -> Result<(String, Vec<String>), Failure> {
        let (began, request) = (Instant::now(), Request::for_queries(self.filter.clone()));
        let late = |_| {
            let message = format!("the `dev` in {} did not answer in time", self.dir.display());
            Err(Failure::of(reasons::CONTROL_LATE, message))
        };
        loop {
            let is_last = began.elapsed() >= within;
            let reply = timeout(
                limit.unwrap_or(REQUEST_LIMIT),
                chaos::send(&self.dir, &request),
            );
            match reply.await.unwrap_or_else(late) {
                Ok(reply) => {
                    let mut list = reply.queries;
                    list.queries.retain(|query| self.selects(query));
                    let count = list.queries.len();
                    let is_certain = self
                        .at_most
                        .map_or(count >= self.at_least, |most| count > most);
                    if is_certain || is_last {
                        return Ok(self.judge(&list));
                    }
                }
                Err(failure) => {
                    let is_final = failure.reason == reasons::INVALID_ARGUMENT.reason();
                    if is_final || began.elapsed() >= within {
                        return Err(failure);
                    }
                }
            }
            sleep(INTERVAL.min(within.saturating_sub(began.elapsed()))).await;
        }
    }

    /// The warning about an upper limit that holds for a name without a query and without a record, which may be mistyped.
    pub(crate) async fn doubt(&self, limit: Option<Duration>) -> Option<String> {
        (self.at_least == 0).then_some(())?;
        let (mut filter, name) = (self.filter.clone(), &self.filter.name);
        (filter.only_type, filter.looks_up) = (None, true);
        let request = Request::for_queries(filter);
        let reply = timeout(
            limit.unwrap_or(REQUEST_LIMIT),
            chaos::send(&self.dir, &request),
        );
        let Ok(Ok(reply)) = reply.await else {
            return Some(format!(
                "`dev` did not tell whether {name} exists: check its spelling"
            ));
        };
        (reply.is_name_unknown && reply.queries.queries.is_empty()).then(|| {
            format!("nothing answers {name}, and no query has asked for it: check its spelling")
        })
    }

    fn selects(&self, query: &QueryReport) -> bool {
        // A query without a result can still meet the fault of a CNAME's target.
        let none = (query.result != "pending").then_some("none");
        let fault = query.fault.as_deref().or(none);
        !query.assertion
            && (query.answered || !self.answered)
            && self
                .result
                .as_ref()
                .is_none_or(|only| *only == query.result)
            && self.fault.as_deref().is_none_or(|only| Some(only) == fault)
    }

    fn judge(&self, list: &QueryList) -> (String, Vec<String>) {
        let (count, name, least) = (list.queries.len(), &self.filter.name, self.at_least);
        let noun = if count == 1 { "query" } else { "queries" };
        let mut detail = format!("{count} {noun} for {name}");
        detail.extend(
            self.result
                .iter()
                .map(|it| format!(" with the result {it}")),
        );
        detail.extend(self.fault.iter().map(|it| format!(" with the fault {it}")));
        detail.extend(self.answered.then_some(" with a record and no fault"));
        detail.extend(self.filter.since_fault.then_some(" since the fault began"));
        let is_doubtful = count > 0
            && list
                .queries
                .iter()
                .all(|it| it.result == "noerror" && !it.answered);
        if is_doubtful && self.result.is_some() {
            detail += " (each empty or with a fault: see --answered)";
        }
        let problem = match (self.at_most, list.queries.last()) {
            (Some(most), Some(last)) if count > most => Some(format!(
                "{detail} instead of at most {most}; the last was for {}",
                last.name
            )),
            (most, _) if !list.complete && (count < least || most.is_some()) => Some(format!(
                "`dev` no longer has its {} oldest queries, so nothing is proved: select a shorter time with --since",
                list.dropped
            )),
            _ => (count < least).then(|| format!("{detail} instead of at least {least}")),
        };
        (detail, problem.into_iter().collect())
    }
}

/// `dev` first completes an earlier request, such as the restart of a node.
const REQUEST_LIMIT: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_queries_prove_no_upper_bound() {
        let query = QueryReport {
            time: String::new(),
            name: "a.lan".to_owned(),
            asked: "A".to_owned(),
            transport: "udp".to_owned(),
            result: "noerror".to_owned(),
            fault: None,
            assertion: false,
            answered: true,
        };
        for (complete, at_least, at_most, expected) in [
            (true, 2, Some(2), None),
            (
                true,
                3,
                None,
                Some("2 queries for *.lan instead of at least 3"),
            ),
            (true, 0, Some(1), Some("at most 1; the last was for a.lan")),
            (false, 2, None, None),
            (false, 0, Some(1), Some("at most 1")),
            (false, 0, Some(2), Some("nothing is proved")),
            (false, 3, None, Some("nothing is proved")),
        ] {
            let filter = QueryFilter {
                name: "*.lan".to_owned(),
                only_type: None,
                since_ms: 0,
                since_fault: false,
                looks_up: false,
            };
            let queried = Queried {
                dir: PathBuf::new(),
                filter,
                result: None,
                fault: None,
                answered: false,
                at_least,
                at_most,
            };
            let list = QueryList {
                queries: vec![query.clone(); 2],
                dropped: 5,
                complete,
            };
            let problem = queried.judge(&list).1.pop();
            assert_eq!(problem.is_some(), expected.is_some(), "{problem:?}");
            assert!(
                problem
                    .unwrap_or_default()
                    .contains(expected.unwrap_or_default())
            );
        }
    }
}

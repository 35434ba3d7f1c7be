//! What the queries of a failed command suggest about its failure.

use hosts::sort;

use crate::output::QueryReport;

/// Sentences about the `queries` of a run, which are in the order of their arrival.
pub(super) fn of_failure(queries: &[QueryReport], has_upstream: bool) -> Vec<String> {
    let of_programs = queries.iter().filter(|query| !query.assertion);
    let last = sort::map(of_programs.map(|query| (&query.name, query)));
    let mut hints = Vec::new();
    if let Some(query) = last.values().find(|query| query.fault.is_some()) {
        hints.push(format!(
            "the last query for {} has met the fault. If the program should have asked again, \
             check that it retries, and that it does not cache a failed lookup",
            query.name
        ));
    }
    let is_outside = |query: &&&QueryReport| {
        query.fault.is_none() && matches!(&*query.result, "refused" | "nxdomain")
    };
    if let Some(query) = last.values().find(is_outside).filter(|_| !has_upstream) {
        hints.push(format!(
            "the command has asked for {}, which the cluster lacks. For names of the Internet, add --dns-upstream IP",
            query.name
        ));
    }
    hints
}

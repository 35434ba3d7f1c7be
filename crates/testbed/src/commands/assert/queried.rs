//! The arguments of `assert queried`.

use crate::assertions::queried::Queried;
use crate::chaos;
use crate::commands::chaos::dns::{Since, pattern, record_type};
use clap::Args;
use client::flags::{Global, parse_duration};
use reports::failure::Failure;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Args, Debug)]
#[command(after_help = "\
Queries of `assert resolves` do not count. Most lookups send two, A and AAAA. `noerror` can be empty
or too late for the client. `chaos dns --queries` lists the queries. `dev` has 30s to answer.

Examples:
  router-hosts assert queried db.lan --type A --answered --since fault
  router-hosts assert queried db.lan --fault servfail --at-most 20 --within 5s
  router-hosts assert queried '*' --at-most 100 --since 10s")]
pub(super) struct QueriedArgs {
    /// The name, `*.DOMAIN` for the names below a domain, or `*` for all
    #[arg(value_name = "NAME", value_parser = pattern)]
    pattern: String,
    /// The least number [default: 1, or 0 with --at-most]
    #[arg(long, value_name = "N")]
    at_least: Option<usize>,
    /// The greatest number
    #[arg(long, value_name = "N")]
    at_most: Option<usize>,
    /// Only queries of this type, such as AAAA
    #[arg(long = "type", value_name = "TYPE", value_parser = record_type)]
    only_type: Option<u16>,
    /// Only queries with this result
    #[arg(long, ignore_case = true, value_parser = [
        "noerror", "nxdomain", "servfail", "refused", "formerr", "notimp", "truncated", "unanswered", "other",
    ])]
    result: Option<String>,
    /// Only queries that this fault affected
    #[arg(long, ignore_case = true, value_parser = [
        "nxdomain", "servfail", "refused", "timeout", "delay", "answer", "stale", "truncate", "none",
    ])]
    fault: Option<String>,
    /// Only queries that got a record of their type, without a fault
    #[arg(long, conflicts_with_all = ["result", "fault"])]
    answered: bool,
    /// Only later queries; `fault` for the beginning of the last fault of the name, an age such as 10s, or 2026-01-31T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = Since::parse)]
    since: Option<Since>,
    /// Wait this long for --at-least; with --at-most, watch for the whole time [default: check once]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub(super) within: Option<Duration>,
}

impl QueriedArgs {
    pub(super) fn assertion(
        self,
        dir: Option<PathBuf>,
        global: &Global,
    ) -> Result<Queried, Failure> {
        let at_least = self.at_least.unwrap_or(self.at_most.is_none().into());
        if self.at_most.is_some_and(|most| most < at_least) {
            return Err(Failure::usage(
                "--at-least is more than --at-most: no number would pass",
            ));
        }
        if !global.server.is_empty() {
            return Err(Failure::usage(
                "only `dev` keeps queries: name its directory with --dir, instead of --server",
            ));
        }
        Ok(Queried {
            dir: chaos::directory(dir)?,
            filter: Since::filter(self.since, self.pattern, self.only_type),
            result: self.result.map(|word| word.to_lowercase()),
            fault: self.fault.map(|word| word.to_lowercase()),
            answered: self.answered,
            at_least,
            at_most: self.at_most,
        })
    }
}

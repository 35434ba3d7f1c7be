//! The arguments of `chaos dns`.

use super::{delay, millis, probability};
use crate::dev::control::Request;
use crate::dev::dns::{DnsFault, DnsFaultKind, QueryFilter, STALE_TYPES, Share, patterns};
use crate::dev::node_selector::NodeAction;
use crate::ready_file::Ready;
use clap::{ArgGroup, Args};
use client::flags::parse_duration;
use hickory_proto::rr::RecordType;
use hosts::Hostname;
use reports::failure::Failure;
use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, SystemTime};

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("fault").required(true), after_help = "\
This needs `dev --dns`, and affects the queries to that address, over UDP and TCP. A name has one
fault at a time, which also affects the CNAME records that lead to the name. `chaos status` counts
the affected queries; `chaos heal NAME` ends the fault.

Examples:
  router-hosts chaos dns app.lan --nxdomain
  router-hosts chaos dns --queries
  router-hosts chaos dns app.lan --servfail --probability 30% --seed 7
  router-hosts chaos dns app.lan --timeout --type AAAA --times 3
  router-hosts chaos dns '*.lan' --delay 2s
  router-hosts chaos dns '*' --refused --for 10s
  router-hosts chaos dns app.lan --answer 10.0.0.66
  router-hosts chaos dns app.lan --stale")]
pub(super) struct DnsArgs {
    /// The name, `*.DOMAIN` for the names below a domain, or `*` for all
    #[arg(value_parser = pattern, required_unless_present = "queries")]
    name: Option<String>,
    /// Answer that the name does not exist
    #[arg(long, group = "fault")]
    nxdomain: bool,
    /// Answer with a server failure
    #[arg(long, group = "fault")]
    servfail: bool,
    /// Refuse the query
    #[arg(long, group = "fault")]
    refused: bool,
    /// Do not answer
    #[arg(long = "timeout", group = "fault")]
    no_answer: bool,
    /// Answer late, such as after 2s; at most 1m
    #[arg(long, group = "fault", value_name = "DURATION", value_parser = delay)]
    delay: Option<Duration>,
    /// Answer A and AAAA queries with these addresses
    #[arg(long, group = "fault", value_name = "IP,…", value_delimiter = ',')]
    answer: Vec<IpAddr>,
    /// Repeat the present answers, also after the name changes
    #[arg(long, group = "fault")]
    stale: bool,
    /// Truncate answers over UDP; the client must use TCP
    #[arg(long, group = "fault")]
    truncate: bool,
    /// List the last 10,000 queries, or those for NAME
    #[arg(long, group = "fault", conflicts_with_all = ["length", "probability", "times", "seed"])]
    queries: bool,
    /// Only this share of the queries, such as 30%
    #[arg(long, value_name = "P", value_parser = probability)]
    probability: Option<u16>,
    /// Seed of --probability; the n-th query for a name and type has the same fate in every run [default: 0]
    #[arg(long, requires = "probability", conflicts_with = "times")]
    seed: Option<u64>,
    /// Only the first N queries for each name and type
    #[arg(long, value_name = "N", conflicts_with = "probability", value_parser = clap::value_parser!(u64).range(1..))]
    times: Option<u64>,
    /// Only queries of this type, such as AAAA
    #[arg(long = "type", value_name = "TYPE", value_parser = record_type)]
    only_type: Option<u16>,
    /// With --queries: only those since then; `fault`, an age such as 10s, or 2026-01-31T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = Since::parse)]
    since: Option<Since>,
    /// End the fault after this time; the command returns at once [default: until `chaos heal`]
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_duration)]
    length: Option<Duration>,
    // Replaces the global flag, whose name is taken. Both get the same value.
    /// Timeout of the request to `dev`
    #[arg(long = "call-timeout", value_name = "TIME", value_parser = parse_duration)]
    timeout: Option<Duration>,
}

impl DnsArgs {
    pub(super) fn request(self) -> Result<Request, Failure> {
        let Self {
            name,
            nxdomain,
            servfail,
            refused,
            no_answer,
            delay,
            answer,
            stale,
            truncate,
            queries,
            probability,
            seed,
            times,
            only_type,
            since,
            length,
            timeout: _,
        } = self;
        let name = name.unwrap_or_else(|| "*".to_owned());
        let has_type =
            |types: &[RecordType]| only_type.is_none_or(|only| types.contains(&only.into()));
        if queries {
            return Ok(Request::for_queries(Since::filter(since, name, only_type)));
        }
        if since.is_some() {
            return Err(Failure::usage(
                "--since selects queries of a list: use it with --queries",
            ));
        }
        let kind = match delay {
            Some(by) => DnsFaultKind::Delay { by_ms: millis(by) },
            None if nxdomain => DnsFaultKind::NxDomain,
            None if servfail => DnsFaultKind::ServFail,
            None if refused => DnsFaultKind::Refused,
            None if no_answer => DnsFaultKind::Timeout,
            None if stale && name.starts_with('*') => {
                return Err(Failure::usage(
                    "--stale keeps the answers for one name: write it without `*`",
                ));
            }
            None if stale && has_type(&STALE_TYPES) => DnsFaultKind::Stale,
            None if truncate => DnsFaultKind::Truncate,
            None if stale || !has_type(&[RecordType::A, RecordType::AAAA]) => {
                return Err(Failure::usage(
                    "this fault affects no query of that --type: --answer is for A and AAAA, --stale also for CNAME, MX, PTR, SRV and TXT",
                ));
            }
            None if answer.len() > ADDRESSES_MAX => {
                return Err(Failure::usage(format!(
                    "--answer takes at most {ADDRESSES_MAX} addresses"
                )));
            }
            None => DnsFaultKind::Answer(answer),
        };
        let seed = seed.unwrap_or(0);
        let random = probability.map(|thousandths| Share::Random { thousandths, seed });
        let share = times.map(Share::First).or(random);
        Ok(Request {
            dns: Some(DnsFault {
                name,
                kind,
                length,
                only_type,
                share,
            }),
            ..Request::of(NodeAction::Dns, Vec::new())
        })
    }
}

/// A warning if `/etc/hosts` has a name of this fault. Only a proxy on port 53 can be the resolver of the system.
pub(super) fn hosts_warning(dir: &Path, fault: &str) -> Option<String> {
    Ready::read(dir)?.dns.filter(|proxy| proxy.port() == 53)?;
    // A file that this user cannot read answers no lookup of this user.
    let hosts = std::fs::read("/etc/hosts").ok()?;
    let name = listed_name(&String::from_utf8_lossy(&hosts), fault)?;
    Some(format!(
        "warning: /etc/hosts has {name}, so most programs send no query for that name and do not meet the fault; test with a name that is not in the file"
    ))
}

/// The first name in a hosts file that a fault covers. A wildcard does not cover the names of the loopback address.
fn listed_name(hosts: &str, fault: &str) -> Option<String> {
    let lines = hosts.lines().filter_map(|line| line.split('#').next());
    let names = lines.flat_map(|line| line.split_whitespace().skip(1));
    let mut names = names.filter_map(|name| Some(Hostname::parse(name).ok()?.to_string()));
    names.find(
        |name| match name.starts_with("localhost") || name.starts_with("ip6-") {
            true => name == fault,
            false => patterns(name).any(|pattern| pattern == fault),
        },
    )
}

/// Parses the name of a record type, and returns the number of the type.
pub(crate) fn record_type(text: &str) -> Result<u16, String> {
    let parsed = text.to_ascii_uppercase().parse::<RecordType>();
    parsed
        .map(u16::from)
        .map_err(|_| "write a type such as A, AAAA or SRV".to_owned())
}

/// The value of `--since`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Since {
    /// Milliseconds since 1970.
    Time(u64),
    /// The beginning of the last fault of the name.
    Fault,
}

impl Since {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        if text.eq_ignore_ascii_case("fault") {
            return Ok(Self::Fault);
        }
        since_ms(text).map(Self::Time)
    }

    /// Selects the queries for `name` and a type.
    pub(crate) fn filter(since: Option<Self>, name: String, only_type: Option<u16>) -> QueryFilter {
        QueryFilter {
            name,
            only_type,
            since_ms: match since {
                Some(Self::Time(ms)) => ms,
                _ => 0,
            },
            since_fault: since == Some(Self::Fault),
            looks_up: false,
        }
    }
}

/// Parses a time or an age, and returns milliseconds since 1970.
fn since_ms(text: &str) -> Result<u64, String> {
    let now = SystemTime::now();
    // Unlike other durations, an age may be zero: from now on.
    let aged = humantime::parse_duration(text)
        .ok()
        .and_then(|age| now.checked_sub(age));
    match aged.or_else(|| humantime::parse_rfc3339(text).ok()) {
        // No query is from the future, so --at-most would always pass.
        Some(time) if time > now => Err("this time is in the future: write it in UTC".to_owned()),
        Some(time) => Ok(time
            .duration_since(SystemTime::UNIX_EPOCH)
            .map_or(0, millis)),
        None => Err(
            "write `fault`, an age such as 10s, or a time such as 2026-01-31T12:00:00Z".to_owned(),
        ),
    }
}

/// Enough for an answer that needs TCP.
const ADDRESSES_MAX: usize = 40;

/// Parses `*`, or a name that may begin with `*.`.
pub(crate) fn pattern(text: &str) -> Result<String, String> {
    let (prefix, name) = text.split_at(if text.starts_with("*.") { 2 } else { 0 });
    match Hostname::parse(name) {
        Ok(name) => Ok(format!("{prefix}{name}")),
        Err(_) if matches!(text, "*" | "*.") => Ok("*".to_owned()),
        Err(_) if name.contains('*') => Err("write `*` alone, or as in `*.lan`".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_of_a_fault_is_found_in_a_hosts_file() {
        let hosts = "127.0.0.1 localhost\n::1 ip6-loopback\n# 10.0.0.1 old.lan\n10.0.0.2\tdb DB.lan # web.lan\n";
        for (fault, found) in [
            ("db.lan", Some("db.lan")),
            ("*.lan", Some("db.lan")),
            ("*", Some("db")),
            ("localhost", Some("localhost")),
            ("old.lan", None),
            ("web.lan", None),
        ] {
            assert_eq!(listed_name(hosts, fault).as_deref(), found, "{fault}");
        }
    }

    #[test]
    fn since_is_an_age_or_a_past_time() {
        assert_eq!(since_ms("1970-01-01T00:00:01.250999Z"), Ok(1250));
        assert!(since_ms("1h").unwrap() + 3_000_000 < since_ms("1s").unwrap());
        for text in ["9999-01-01T00:00:00Z", "12:00", ""] {
            assert!(since_ms(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_star_is_alone_or_the_first_label() {
        for (text, parsed) in [("*", "*"), ("*.Lan.", "*.lan"), ("App.lan", "app.lan")] {
            assert_eq!(pattern(text).unwrap(), parsed);
        }
        for text in ["a.*.lan", "*lan", "*.*"] {
            assert!(pattern(text).unwrap_err().contains("alone"), "{text}");
        }
    }
}

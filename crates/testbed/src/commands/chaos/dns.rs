//! The arguments of `chaos dns`.

use super::{delay, millis};
use crate::dev::control::Request;
use crate::dev::dns::{DnsFault, DnsFaultKind};
use crate::dev::node_selector::NodeAction;
use clap::{ArgGroup, Args};
use client::flags::parse_duration;
use hosts::{Hostname, InvalidHostname};
use reports::failure::Failure;
use std::net::IpAddr;
use std::time::Duration;

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("fault").required(true), after_help = "\
This needs `dev --dns`, and affects the queries to that address, over UDP and TCP. A name has one
fault at a time. `chaos status` counts the affected queries; `chaos heal NAME` ends the fault.

Examples:
  router-hosts chaos dns app.lan --nxdomain
  router-hosts chaos dns '*.lan' --delay 2s
  router-hosts chaos dns app.lan --answer 10.0.0.66
  router-hosts chaos dns app.lan --stale")]
pub(super) struct DnsArgs {
    /// The name, or `*.DOMAIN` for all names below a domain
    #[arg(value_parser = pattern)]
    name: String,
    /// Answer that the name does not exist
    #[arg(long, group = "fault")]
    nxdomain: bool,
    /// Answer with a server failure
    #[arg(long, group = "fault")]
    servfail: bool,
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
            no_answer,
            delay,
            answer,
            stale,
            timeout: _,
        } = self;
        let kind = match delay {
            Some(by) => DnsFaultKind::Delay { by_ms: millis(by) },
            None if nxdomain => DnsFaultKind::NxDomain,
            None if servfail => DnsFaultKind::ServFail,
            None if no_answer => DnsFaultKind::Timeout,
            None if stale && name.starts_with('*') => {
                return Err(Failure::usage(
                    "--stale keeps the answers for one name: write it without `*`",
                ));
            }
            None if stale => DnsFaultKind::Stale,
            None if answer.len() > ADDRESSES_MAX => {
                return Err(Failure::usage(format!(
                    "--answer takes at most {ADDRESSES_MAX} addresses"
                )));
            }
            None => DnsFaultKind::Answer(answer),
        };
        Ok(Request {
            dns: Some(DnsFault { name, kind }),
            ..Request::of(NodeAction::Dns, Vec::new())
        })
    }
}

/// Enough for an answer that needs TCP.
const ADDRESSES_MAX: usize = 40;

/// Parses a name that may begin with `*.`.
fn pattern(text: &str) -> Result<String, InvalidHostname> {
    Ok(match text.strip_prefix("*.") {
        Some(domain) => format!("*.{}", Hostname::parse(domain)?.as_str()),
        None => Hostname::parse(text)?.as_str().to_owned(),
    })
}

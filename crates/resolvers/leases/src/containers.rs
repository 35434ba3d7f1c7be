//! Names in the labels of containers, from the answer of Docker or Podman to `GET /containers/json`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use hosts::Hostname;
use http_reply::Reply;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::warnings::LeftOut;

/// Reads a whole answer of HTTP/1.0, and returns the names that are in one of `domains`.
///
/// # Errors
/// The answer is too large, no success, or no list of containers.
pub fn parse_containers(answer: &[u8], domains: &[Hostname]) -> Result<Containers, InvalidAnswer> {
    Ok(Claims::parse(answer)?.within(domains))
}

/// For each container, the newest first: its creation in seconds since 1970, and the names in its labels. Other labels can
/// have secrets, and are left out.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Claims(Vec<(u64, Vec<String>)>);

impl Claims {
    /// Reads a whole answer of HTTP/1.0.
    ///
    /// # Errors
    /// As [`parse_containers`].
    pub fn parse(answer: &[u8]) -> Result<Self, InvalidAnswer> {
        let listed: Vec<Listed> =
            serde_json::from_slice(body(answer)?).map_err(|_| InvalidAnswer::NoList)?;
        let mut listed: Vec<&Listed> = listed.iter().collect();
        hosts::sort::by_key(&mut listed, |container| Reverse(container.created));
        let claims = listed.into_iter().map(|container| {
            let names = container.labels.iter().flat_map(claimed);
            let created = container.created.max(0).unsigned_abs();
            (created, names.map(str::to_owned).collect())
        });
        Ok(Self(claims.collect()))
    }

    /// The names that are in one of `domains`.
    pub fn within(&self, domains: &[Hostname]) -> Containers {
        let mut names = BTreeMap::new();
        let mut left_out = LeftOut::default();
        for (created, texts) in &self.0 {
            for text in texts {
                match Hostname::parse(text) {
                    Ok(name) if names.contains_key(&name) => {}
                    Ok(name) if names.len() < NAMES_MAX && is_in(&name, domains) => {
                        names.insert(name, *created);
                    }
                    _ => left_out.add(text),
                }
            }
        }
        Containers { names, left_out }
    }
}

/// The names of the running containers of one machine.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Containers {
    /// The full names of the newest containers, each with the creation of the newest that has it, in seconds since 1970.
    pub(crate) names: BTreeMap<Hostname, u64>,
    /// Names that are invalid, in other domains, or beyond the limit.
    pub(crate) left_out: LeftOut,
}

/// Why an answer cannot be used.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidAnswer {
    /// It exceeds [`ANSWER_BYTES_MAX`].
    #[error("the answer is larger than 4 MiB")]
    TooLarge,
    /// It has no complete header.
    #[error("the answer is not HTTP")]
    NoHttp,
    /// Its status is not 200.
    #[error("the answer has the HTTP status {0}")]
    Status(u16),
    /// Its body is cut off, or something else.
    #[error("the answer is no list of containers")]
    NoList,
}

fn body(answer: &[u8]) -> Result<&[u8], InvalidAnswer> {
    if answer.len() > ANSWER_BYTES_MAX {
        return Err(InvalidAnswer::TooLarge);
    }
    let reply = Reply::parse(answer).ok_or(InvalidAnswer::NoHttp)?;
    match (reply.status, reply.body) {
        (Some(200), Some(body)) => Ok(body),
        (Some(status), Some(_)) => Err(InvalidAnswer::Status(status)),
        _ => Err(InvalidAnswer::NoHttp),
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Listed {
    created: i64,
    labels: Option<BTreeMap<String, String>>,
}

/// The names in the labels of one container. As in Traefik, the case of keys does not matter.
fn claimed(labels: &BTreeMap<String, String>) -> Vec<&str> {
    let is_disabled = labels.iter().any(|(key, value)| {
        let is_false = ["false", "f", "0"]
            .iter()
            .any(|no| value.eq_ignore_ascii_case(no));
        key.eq_ignore_ascii_case("traefik.enable") && is_false
    });
    let mut names = Vec::new();
    for (key, value) in labels {
        let key = key.to_ascii_lowercase();
        if key == "router-hosts.names" {
            names.extend(
                value
                    .split(',')
                    .map(str::trim)
                    .filter(|name| !name.is_empty()),
            );
        } else if !is_disabled && key.ends_with(".rule") {
            let routers = MATCHERS.iter().find(|(start, _)| key.starts_with(start));
            let hosts = routers.and_then(|(_, matcher)| rule_hosts(value, matcher));
            names.extend(hosts.unwrap_or_default());
        }
    }
    names
}

/// The labels of each kind of router of Traefik, and the matcher that has its names.
const MATCHERS: [(&str, &str); 2] = [
    ("traefik.http.routers.", "Host"),
    ("traefik.tcp.routers.", "HostSNI"),
];

/// The arguments of each matcher `wanted` in a rule that is not negated; `None` if quotes or parentheses do not match.
fn rule_hosts<'a>(rule: &'a str, wanted: &str) -> Option<Vec<&'a str>> {
    // For each open parenthesis: whether it is negated, and whether it is that of the matcher.
    let mut open: Vec<(bool, bool)> = Vec::new();
    let (mut hosts, mut rest) = (Vec::new(), rule);
    while let Some(at) = rest.find(['(', ')', '`', '"']) {
        let (before, mark) = rest.split_at(at);
        let mut after = mark.chars();
        let mark = after.next()?;
        rest = after.as_str();
        match mark {
            '(' => {
                let is_negated = before.contains('!') || open.last().is_some_and(|outer| outer.0);
                let matcher = before.rsplit(['&', '|', '!']).next()?.trim();
                open.push((is_negated, matcher.eq_ignore_ascii_case(wanted)));
            }
            ')' => {
                open.pop()?;
            }
            quote => {
                let (text, after) = rest.split_once(quote)?;
                rest = after;
                // `HostSNI` with `*` takes every connection.
                if open.last() == Some(&(false, true)) && text != "*" {
                    hosts.push(text);
                }
            }
        }
    }
    open.is_empty().then_some(hosts)
}

fn is_in(name: &Hostname, domains: &[Hostname]) -> bool {
    let mut fronts = domains
        .iter()
        .filter_map(|domain| name.as_str().strip_suffix(domain.as_str()));
    fronts.any(|front| front.is_empty() || front.ends_with('.'))
}

/// The largest answer of a container engine.
pub const ANSWER_BYTES_MAX: usize = 4 << 20;

/// The most names of containers on one node.
pub(crate) const NAMES_MAX: usize = 256;

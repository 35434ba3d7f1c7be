//! The faults of `chaos dns`, and the answers that they give.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use hickory_proto::op::{Edns, Message, Metadata, Query, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use serde::{Deserialize, Serialize};

use super::proxy::Transport;
use super::queries::{is_assertion, name_text};
use crate::output::FaultReport;
use crate::seeded_rng::SeededRng;

/// A fault of the queries for one name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DnsFault {
    /// In lower case, without a final dot. `*.lan` stands for all names below `lan`, and `*` for all names.
    pub(crate) name: String,
    pub(crate) kind: DnsFaultKind,
    /// The time after which it ends by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) length: Option<Duration>,
    /// The number of the only record type that it affects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) only_type: Option<u16>,
    /// Without a share, it affects every query.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) share: Option<Share>,
}

/// The affected ones among the queries for one name and type.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Share {
    First(u64),
    /// Depends only on the seed, the name, the type and the number of earlier such queries.
    Random {
        thousandths: u16,
        seed: u64,
    },
}

/// What happens to a query.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum DnsFaultKind {
    NxDomain,
    ServFail,
    Refused,
    /// It gets no answer.
    Timeout,
    /// It is forwarded late.
    Delay {
        by_ms: u64,
    },
    /// A query for addresses gets those of its family.
    Answer(Vec<IpAddr>),
    /// It gets the answer from the start of the fault.
    Stale,
    /// Over UDP, it gets an empty answer with the TC bit.
    Truncate,
}

/// A fault that has begun.
#[derive(Debug)]
pub(super) struct ActiveFault {
    fault: DnsFault,
    since: Instant,
    /// For [`DnsFaultKind::Stale`]: one answer for each type.
    answers: Vec<Message>,
    /// The number of affected queries.
    queries: u64,
    /// Whether it has affected a query that is not from an assertion.
    is_met: bool,
    /// For a [`Share`]: the numbers of the queries of programs and of all queries, by the hash of their name and type.
    counts: BTreeMap<u64, (u64, u64)>,
}

/// What the proxy does with a query.
pub(super) enum Effect {
    Forward { after_ms: u64 },
    Reply(Box<Message>),
    Ignore,
}

impl ActiveFault {
    pub(super) fn new(fault: DnsFault, answers: Vec<Message>) -> Self {
        Self {
            fault,
            since: Instant::now(),
            answers,
            queries: 0,
            is_met: false,
            counts: BTreeMap::new(),
        }
    }

    pub(super) fn is_over(&self) -> bool {
        let passed = self.since.elapsed();
        self.fault.length.is_some_and(|length| passed >= length)
    }

    /// Counts a query that has reached `name` through the CNAME records in `chain`; `None` if the fault does not affect
    /// this query. Also returns the kind of the fault.
    pub(super) fn apply(
        &mut self,
        query: &Message,
        name: &Name,
        chain: &[Record],
        transport: Transport,
    ) -> Option<(Effect, &'static str)> {
        let question = query.queries.first()?;
        let asked = question.query_type();
        if self
            .fault
            .only_type
            .is_some_and(|only| only != u16::from(asked))
        {
            return None;
        }
        let reply = |code| {
            let mut reply = reply_to(query, code);
            if reply.metadata.authoritative {
                reply.answers = chain.to_vec();
            }
            reply
        };
        let effect = match &self.fault.kind {
            DnsFaultKind::NxDomain => Effect::Reply(reply(ResponseCode::NXDomain)),
            DnsFaultKind::ServFail => Effect::Reply(reply(ResponseCode::ServFail)),
            DnsFaultKind::Refused => Effect::Reply(reply(ResponseCode::Refused)),
            DnsFaultKind::Timeout => Effect::Ignore,
            DnsFaultKind::Truncate if transport == Transport::Tcp => return None,
            DnsFaultKind::Truncate => Effect::Reply(reply(ResponseCode::NoError).truncate().into()),
            DnsFaultKind::Delay { by_ms } => Effect::Forward { after_ms: *by_ms },
            DnsFaultKind::Answer(_) if !matches!(asked, RecordType::A | RecordType::AAAA) => {
                return None;
            }
            DnsFaultKind::Answer(addresses) => {
                let data = addresses.iter().map(|address| RData::from(*address));
                let data = data.filter(|data| data.record_type() == asked);
                let mut reply = reply(ResponseCode::NoError);
                // Without a TTL, no cache keeps the fault after its end.
                reply.add_answers(data.map(|data| Record::from_rdata(name.clone(), 0, data)));
                Effect::Reply(reply)
            }
            DnsFaultKind::Stale => {
                let is_asked =
                    |old: &&Message| old.queries.iter().any(|old| old.query_type() == asked);
                let old = self.answers.iter().find(is_asked)?;
                let mut reply = reply(old.metadata.response_code);
                reply.answers.extend_from_slice(&old.answers);
                reply.authorities.clone_from(&old.authorities);
                Effect::Reply(reply)
            }
        };
        if !self.is_in_share(question, is_assertion(query)) {
            return None;
        }
        if self.fault.kind != DnsFaultKind::Stale {
            self.count(is_assertion(query));
        }
        Some((effect, self.fault.kind.word()))
    }

    /// The number of affected queries.
    pub(super) const fn queries(&self) -> u64 {
        self.queries
    }

    /// Counts an affected query. An old answer affects one only if the present answer differs, which the proxy finds out.
    pub(super) fn count(&mut self, is_assertion: bool) {
        self.queries += 1;
        self.is_met |= !is_assertion;
    }

    /// Counts a query, and decides whether the fault affects the query. An assertion takes its turn after all earlier
    /// queries, and changes nothing for programs.
    fn is_in_share(&mut self, question: &Query, is_assertion: bool) -> bool {
        let Some(share) = self.fault.share else {
            return true;
        };
        // The hashers of `std` may change between versions, and the fates must not.
        let mix = |state: u64, value: u64| SeededRng::new(state ^ value).next();
        let name = name_text(question.name().iter());
        let asked = u16::from(question.query_type()).into();
        let mut key = name.bytes().map(u64::from).fold(mix(0, asked), mix);
        if self.counts.len() >= COUNTS_MAX && !self.counts.contains_key(&key) {
            key = 0;
        }
        let (of_programs, all) = self.counts.entry(key).or_default();
        *of_programs += u64::from(!is_assertion);
        *all += 1;
        let count = if is_assertion { all } else { of_programs };
        match share {
            Share::First(times) => *count <= times,
            Share::Random { thousandths, seed } => {
                mix(mix(key, seed), *count) % 1000 < thousandths.into()
            }
        }
    }

    /// The name and the kind of this fault, if it has affected no query of a program.
    pub(super) fn unmet(&self) -> Option<String> {
        let FaultReport { node, detail, .. } = (!self.is_met).then(|| self.report())?;
        Some(format!("{node} {}", detail?))
    }

    pub(super) fn report(&self) -> FaultReport {
        let DnsFault {
            name,
            kind,
            length,
            only_type,
            share,
        } = &self.fault;
        let only = only_type.map(|only| format!(" of {}", RecordType::from(only)));
        let share = share.map(|share| match share {
            Share::First(1) => " (once)".to_owned(),
            Share::First(times) => format!(" ({times} times)"),
            Share::Random { thousandths, seed } => {
                format!(" ({} %, seed {seed})", f64::from(thousandths) / 10.0)
            }
        });
        let end = length.map(|length| format!(" for {}", humantime::format_duration(length)));
        FaultReport {
            fault: "dns".to_owned(),
            node: name.clone(),
            to: None,
            detail: Some(
                [Some(kind.to_string()), only, share, end]
                    .into_iter()
                    .flatten()
                    .collect(),
            ),
            for_ms: u64::try_from(self.since.elapsed().as_millis()).unwrap_or(u64::MAX),
            seen: crate::dev::faults::active::counted(self.queries, "query", "queries"),
        }
    }
}

/// A reply without records.
pub(super) fn reply_to(query: &Message, code: ResponseCode) -> Box<Message> {
    let mut reply = Message::response(query.metadata.id, query.metadata.op_code);
    reply.metadata = Metadata::response_from_request(&query.metadata);
    reply.metadata.response_code = code;
    reply.metadata.authoritative = !matches!(code, ResponseCode::ServFail | ResponseCode::Refused);
    reply.queries.clone_from(&query.queries);
    reply.edns = query.edns.as_ref().map(|_| Edns::new());
    Box::new(reply)
}

/// The names of the faults that would affect this name, the closest first.
pub(crate) fn patterns(name: &str) -> impl Iterator<Item = String> {
    let parents = name
        .match_indices('.')
        .filter_map(|(dot, _)| name.get(dot..));
    let wildcards = parents.chain([""]).map(|parent| format!("*{parent}"));
    std::iter::once(name.to_owned()).chain(wildcards)
}

impl DnsFaultKind {
    /// Whether a C library repeats a query that has failed in this way, before it fails the lookup.
    pub(crate) const fn is_repeated(&self) -> bool {
        matches!(self, Self::ServFail | Self::Refused | Self::Timeout)
    }

    const fn word(&self) -> &'static str {
        match self {
            Self::NxDomain => "nxdomain",
            Self::ServFail => "servfail",
            Self::Refused => "refused",
            Self::Timeout => "timeout",
            Self::Delay { .. } => "delay",
            Self::Answer(_) => "answer",
            Self::Stale => "stale",
            Self::Truncate => "truncate",
        }
    }
}

impl fmt::Display for DnsFaultKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.word())?;
        match self {
            Self::Delay { by_ms } => write!(out, " {by_ms}ms"),
            Self::Answer(addresses) => addresses
                .iter()
                .try_for_each(|address| write!(out, " {address}")),
            _ => Ok(()),
        }
    }
}

/// The types whose answers `--stale` repeats.
pub(crate) const STALE_TYPES: [RecordType; 7] = [
    RecordType::A,
    RecordType::AAAA,
    RecordType::CNAME,
    RecordType::MX,
    RecordType::PTR,
    RecordType::SRV,
    RecordType::TXT,
];

/// Pairs of name and type that a fault counts separately. All further pairs share one count.
const COUNTS_MAX: usize = 10_000;

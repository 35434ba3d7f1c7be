//! The last queries that the proxy has received, for `chaos dns --queries` and `assert queried`.
//!
//! A query is listed from its arrival, and has its result before the client does. Without the targets of CNAMEs,
//! the list takes less than 5 MiB.

use std::collections::VecDeque;

use hickory_proto::op::{Message, Query};
use hickory_proto::rr::{RData, RecordType};
use hosts::Timestamp;
use serde::{Deserialize, Serialize};

use super::fault::patterns;
use super::proxy::Transport;
use crate::dns_transport::ASSERTION_OPTION;
use crate::output::{QueryList, QueryReport};

/// Selects queries.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct QueryFilter {
    /// As the name of a fault.
    pub(crate) name: String,
    /// The number of a record type.
    pub(crate) only_type: Option<u16>,
    /// Milliseconds since 1970.
    pub(crate) since_ms: u64,
    /// Only the queries after the beginning of the last fault that affects the name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) since_fault: bool,
    /// Also asks the servers whether the name exists.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) looks_up: bool,
}

impl QueryFilter {
    /// Selects every query.
    pub(crate) fn all() -> Self {
        Self {
            name: "*".to_owned(),
            only_type: None,
            since_ms: 0,
            since_fault: false,
            looks_up: false,
        }
    }
}

/// The list, with the oldest query first.
#[derive(Debug, Default)]
pub(super) struct QueryLog {
    entries: VecDeque<Entry>,
    dropped: u64,
    /// The latest time of a dropped query.
    dropped_until: Option<Timestamp>,
    /// The names of the last faults, the oldest first, each with the number of the first query after its beginning.
    faults: VecDeque<(String, u64)>,
}

#[derive(Debug)]
struct Entry {
    time: Timestamp,
    /// Each label after its length. The text of a name can be four times as long.
    labels: Box<[u8]>,
    /// The names that it has reached through CNAME records. Their faults affect it, so it counts for them.
    targets: Box<[String]>,
    asked: u16,
    transport: Transport,
    result: &'static str,
    fault: Option<&'static str>,
    is_assertion: bool,
    has_record: bool,
}

impl QueryLog {
    /// Adds a query without a result, and returns the number of the query.
    pub(super) fn add(
        &mut self,
        time: Timestamp,
        query: &Query,
        transport: Transport,
        is_assertion: bool,
    ) -> u64 {
        if self.entries.len() == QUERIES_MAX {
            let oldest = self.entries.pop_front().map(|entry| entry.time);
            self.dropped_until = self.dropped_until.max(oldest);
            self.dropped += 1;
        }
        let counted = |label: &[u8]| [&[u8::try_from(label.len()).unwrap_or(0)], label].concat();
        let labels: Vec<_> = query.name().iter().map(counted).collect();
        self.entries.push_back(Entry {
            time,
            labels: labels.concat().into(),
            targets: Box::default(),
            asked: query.query_type().into(),
            transport,
            result: "pending",
            fault: None,
            is_assertion,
            has_record: false,
        });
        self.dropped + self.entries.len() as u64 - 1
    }

    /// Sets the result and the fault of a query, unless the query was dropped.
    pub(super) fn end(
        &mut self,
        number: u64,
        result: &'static str,
        fault: Option<&'static str>,
        has_record: bool,
    ) {
        if let Some(entry) = self.entry(number) {
            (entry.result, entry.fault, entry.has_record) = (result, fault, has_record);
        }
    }

    /// Notes the targets of the CNAME records that a server has followed for its `reply` to a query.
    pub(super) fn follow(&mut self, number: u64, reply: &[u8]) -> Option<()> {
        let entry = self.entry(number)?;
        (!matches!(entry.asked.into(), RecordType::CNAME | RecordType::ANY)).then_some(())?;
        let records = Message::from_vec(reply).ok()?.answers;
        let targets = records.iter().map_while(|record| match &record.data {
            RData::CNAME(target) => Some(name_text(target.iter())),
            _ => None,
        });
        entry.targets = targets.take(TARGETS_MAX).collect();
        Some(())
    }

    fn entry(&mut self, number: u64) -> Option<&mut Entry> {
        let index = number.checked_sub(self.dropped)?;
        self.entries.get_mut(usize::try_from(index).ok()?)
    }

    /// Notes that a fault of `name` begins.
    pub(super) fn begin_fault(&mut self, name: &str) {
        if self.faults.len() == FAULT_STARTS_MAX {
            self.faults.pop_front();
        }
        let next_query = self.dropped + self.entries.len() as u64;
        self.faults.push_back((name.to_owned(), next_query));
    }

    /// The number of the first query after the beginning of the last fault that shares a name with `pattern`.
    pub(super) fn first_after_fault(&self, pattern: &str) -> Option<u64> {
        let covers = |wide: &str, narrow: &str| patterns(narrow).any(|one| one == wide);
        let mut faults = self.faults.iter().rev();
        let (_, first) = faults.find(|(name, _)| covers(name, pattern) || covers(pattern, name))?;
        Some(*first)
    }

    pub(super) fn list(&self, filter: &QueryFilter) -> QueryList {
        let since = Timestamp::from_millis(filter.since_ms);
        let first = self
            .first_after_fault(&filter.name)
            .filter(|_| filter.since_fault);
        let numbered = (self.dropped..).zip(&self.entries);
        let entries = numbered
            .filter(|(number, _)| Some(*number) >= first)
            .map(|(_, entry)| entry);
        let entries = entries.filter(|entry| {
            entry.time >= since && filter.only_type.is_none_or(|only| only == entry.asked)
        });
        let is_named = |name: &String| patterns(name).any(|one| one == filter.name);
        let named = entries.filter_map(|entry| {
            Some(entry.report())
                .filter(|it| is_named(&it.name) || entry.targets.iter().any(is_named))
        });
        QueryList {
            queries: named.collect(),
            dropped: self.dropped,
            complete: first >= Some(self.dropped)
                || self.dropped_until.is_none_or(|until| until < since),
        }
    }
}

impl Entry {
    fn report(&self) -> QueryReport {
        let mut rest = &*self.labels;
        let labels = std::iter::from_fn(|| {
            let (length, after) = rest.split_first()?;
            let label;
            (label, rest) = after.split_at_checked((*length).into())?;
            Some(label)
        });
        QueryReport {
            time: self.time.to_string(),
            name: name_text(labels),
            asked: match RecordType::from(self.asked) {
                RecordType::Unknown(number) => format!("TYPE{number}"),
                known => known.to_string(),
            },
            transport: match self.transport {
                Transport::Udp => "udp".to_owned(),
                Transport::Tcp => "tcp".to_owned(),
            },
            result: self.result.to_owned(),
            fault: self.fault.map(str::to_owned),
            assertion: self.is_assertion,
            answered: self.has_record && self.result == "noerror" && self.fault.is_none(),
        }
    }
}

/// Whether `assert resolves` has sent this query.
pub(super) fn is_assertion(query: &Message) -> bool {
    let edns = query.edns.as_ref();
    edns.is_some_and(|edns| edns.option(ASSERTION_OPTION.into()).is_some())
}

/// A name in lower case, without a final dot. A byte that no host name has is `\DDD` (RFC 1035, section 5.1).
pub(super) fn name_text<'a>(labels: impl Iterator<Item = &'a [u8]>) -> String {
    let mut text = String::new();
    for label in labels {
        for byte in label.iter().map(u8::to_ascii_lowercase) {
            match byte.is_ascii_alphanumeric() || b"-_".contains(&byte) {
                true => text.push(byte.into()),
                false => text.push_str(&format!("\\{byte:03}")),
            }
        }
        text.push('.');
    }
    text.strip_suffix('.').unwrap_or(".").to_owned()
}

/// The name of the code in a reply, or `truncated`.
pub(super) fn result_of(reply: &[u8]) -> &'static str {
    match reply {
        [_, _, flags, ..] if flags & 0x02 != 0 => "truncated",
        [_, _, _, flags, ..] => CODES.get(usize::from(flags & 0x0f)).unwrap_or(&"other"),
        _ => "other",
    }
}

/// Whether a reply has a record of the type that was asked. A CNAME alone is no address.
pub(super) fn has_record(reply: &[u8]) -> bool {
    Message::from_vec(reply).is_ok_and(|reply| {
        let asked = reply.queries.first().map(Query::query_type);
        let mut types = reply.answers.iter().map(|it| Some(it.record_type()));
        types.any(|it| it == asked || asked == Some(RecordType::ANY))
    })
}

/// RFC 1035, section 4.1.1.
const CODES: [&str; 6] = [
    "noerror", "formerr", "servfail", "nxdomain", "notimp", "refused",
];

const QUERIES_MAX: usize = 10_000;
const FAULT_STARTS_MAX: usize = 1000;
const TARGETS_MAX: usize = 16;

#[cfg(test)]
mod tests {
    use super::*;
    use hickory_proto::rr::Name;
    use reports::{Page, Report as _};

    fn add(log: &mut QueryLog, ms: u64, labels: &[&[u8]], asked: RecordType) -> u64 {
        let query = Query::query(Name::from_labels(labels.to_vec()).unwrap(), asked);
        log.add(Timestamp::from_millis(ms), &query, Transport::Udp, false)
    }

    fn list(log: &QueryLog, name: &str, only_type: Option<u16>, since_ms: u64) -> QueryList {
        let name = name.to_owned();
        log.list(&QueryFilter {
            name,
            only_type,
            since_ms,
            since_fault: false,
            looks_up: false,
        })
    }

    #[test]
    fn queries_are_selected_by_name_type_and_time() {
        let mut log = QueryLog::default();
        add(&mut log, 1, &[b"DB", b"lan"], RecordType::A);
        add(&mut log, 2, &[b"db", b"lan"], RecordType::AAAA);
        add(&mut log, 3, &[b"web", b"lan"], RecordType::A);
        add(&mut log, 4, &[b"db.lan"], RecordType::A);
        add(&mut log, 5, &[], RecordType::NS);
        for (name, only_type, since_ms, count) in [
            ("db.lan", None, 0, 2),
            ("db.lan", None, 2, 1),
            ("*.lan", None, 0, 3),
            ("*.lan", Some(1), 0, 2),
            ("*", None, 0, 5),
        ] {
            assert_eq!(
                list(&log, name, only_type, since_ms).queries.len(),
                count,
                "{name}"
            );
        }
    }

    #[test]
    fn queries_since_a_fault_begin_with_the_last_fault_of_their_name() {
        let mut log = QueryLog::default();
        let count = |log: &QueryLog| {
            let filter = QueryFilter {
                name: "db.lan".to_owned(),
                only_type: None,
                since_ms: 0,
                since_fault: true,
                looks_up: false,
            };
            log.list(&filter).queries.len()
        };
        add(&mut log, 1, &[b"db", b"lan"], RecordType::A);
        log.begin_fault("web.lan");
        assert_eq!(log.first_after_fault("db.lan"), None);
        for (fault, expected) in [("db.lan", 1), ("web.lan", 2), ("*.lan", 1)] {
            log.begin_fault(fault);
            add(&mut log, 1, &[b"db", b"lan"], RecordType::A);
            assert_eq!(count(&log), expected, "{fault}");
        }
    }

    #[test]
    fn a_flood_of_the_longest_names_takes_less_than_5_mib() {
        let mut log = QueryLog::default();
        let longest: [&[u8]; 4] = [&[0; 63], &[0; 63], &[0; 63], &[0; 61]];
        for ms in 0..25_000 {
            assert_eq!(add(&mut log, ms, &longest, RecordType::A), ms);
        }
        // An allocator adds up to 32 bytes to a block.
        let names: usize = log
            .entries
            .iter()
            .map(|entry| entry.labels.len() + 32)
            .sum();
        assert!(log.entries.capacity() * size_of::<Entry>() + names < 5 << 20);
        log.end(14_999, "refused", None, false);
        log.end(15_001, "noerror", None, true);
        let all = list(&log, "*", None, 14_999);
        assert_eq!(
            (all.queries.len(), all.dropped, all.complete),
            (10_000, 15_000, false)
        );
        assert_eq!(
            [&all.queries[0].result, &all.queries[1].result],
            ["pending", "noerror"]
        );
        let bytes = serde_json::to_vec(&all).unwrap().len() as u64;
        assert!(bytes < crate::dev::control::LINE_BYTES_MAX, "{bytes}");
        assert!(list(&log, "a.lan", None, 15_000).complete);
    }

    #[test]
    fn a_name_stays_text_in_the_table_and_in_csv() {
        let mut log = QueryLog::default();
        add(
            &mut log,
            0,
            &[b"=A1,\"\n\x1b<&\xff", b"lan"],
            RecordType::Unknown(999),
        );
        add(&mut log, 0, &[b"-a1"], RecordType::A);
        let all = list(&log, "*", None, 0);
        let text = r"\061a1\044\034\010\027\060\038\255.lan";
        let table = all.table(Page {
            width: None,
            color: false,
        });
        assert!(
            table.lines().count() == 3 && table.contains(text),
            "{table}"
        );
        let csv = reports::table::csv(&all.csv());
        assert!(
            csv.contains(&format!(",{text},TYPE999,")) && csv.contains(",'-a1,"),
            "{csv}"
        );
    }
}

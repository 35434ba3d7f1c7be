//! Finds the faults that a C library has hidden from the program.
//!
//! Within one lookup, glibc, musl and c-ares repeat a failed query with the same id. A retry of the program is a new
//! lookup, with a new id. So no lookup has failed if each failed query was repeated, and then met no fault.
//! Go gives each repetition a new id, so its absorbed faults look like failed lookups.

use std::collections::{BTreeSet, VecDeque};

use hickory_proto::op::Message;

use super::fault::{DnsFault, DnsFaultKind};
use super::queries::name_text;

/// The last faults, the oldest first. A repeated query can arrive after its fault has expired.
#[derive(Debug, Default)]
pub(crate) struct AbsorbedFaults(VecDeque<WatchedFault>);

#[derive(Debug)]
struct WatchedFault {
    name: String,
    kind: DnsFaultKind,
    /// The failed queries without a successful repetition. At [`FAILED_MAX`], the set no longer changes.
    failed: BTreeSet<QueryKey>,
    is_met: bool,
    is_healed: bool,
    /// Whether a `chaos` command has printed the warning.
    is_reported: bool,
}

/// The id, name and type of a query.
type QueryKey = (u16, String, u16);

impl AbsorbedFaults {
    /// Watches a fault that has just begun.
    pub(crate) fn watch(&mut self, fault: &DnsFault) {
        if self.0.len() == WATCHED_MAX {
            let harmless = self.0.iter().position(|old| old.warning().is_none());
            self.0.remove(harmless.unwrap_or(0));
        }
        self.0.push_back(WatchedFault {
            name: fault.name.clone(),
            kind: fault.kind.clone(),
            failed: BTreeSet::new(),
            is_met: false,
            is_healed: false,
            is_reported: false,
        });
    }

    /// Ignores later repetitions. A program can report its own timeout, and the test heal, while the library still waits.
    pub(super) fn heal(&mut self, name: &str) {
        for fault in self.0.iter_mut().filter(|fault| fault.name == name) {
            fault.is_healed = true;
        }
    }

    /// Notes a query of a program, with the name of the fault that it has met.
    pub(super) fn note(&mut self, query: &Message, fault_name: Option<&str>) {
        let Some(question) = query.queries.first() else {
            return;
        };
        let name = name_text(question.name().iter());
        let key = (query.metadata.id, name, u16::from(question.query_type()));

        let Some(fault_name) = fault_name else {
            for fault in self.0.iter_mut().filter(|fault| fault.is_followed()) {
                fault.failed.remove(&key);
            }
            return;
        };
        if let Some(fault) = self.0.iter_mut().rfind(|fault| fault.name == fault_name)
            && fault.is_followed()
        {
            fault.failed.insert(key);
            fault.is_met = true;
        }
    }

    /// A sentence for each fault that was absorbed.
    pub(crate) fn warnings(&self) -> BTreeSet<String> {
        self.0.iter().filter_map(WatchedFault::warning).collect()
    }

    /// The warnings that no command has printed yet. The faults of `active_names` can still fail a lookup.
    pub(crate) fn report(&mut self, active_names: &[String]) -> Vec<String> {
        let mut warnings = Vec::new();
        for fault in &mut self.0 {
            if !fault.is_reported
                && !active_names.contains(&fault.name)
                && let Some(warning) = fault.warning()
            {
                fault.is_reported = true;
                warnings.push(warning);
            }
        }
        warnings
    }
}

impl WatchedFault {
    fn is_followed(&self) -> bool {
        self.kind.is_repeated() && !self.is_healed && self.failed.len() < FAILED_MAX
    }

    fn warning(&self) -> Option<String> {
        if !self.is_met || !self.failed.is_empty() {
            return None;
        }
        Some(format!(
            "no lookup has failed despite the fault of {} ({}): the C library repeated each query until it was answered",
            self.name, self.kind
        ))
    }
}

const WATCHED_MAX: usize = 100;
const FAILED_MAX: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;
    use hickory_proto::op::{MessageType, OpCode, Query};
    use hickory_proto::rr::{Name, RecordType};

    /// The state after queries with the ids `failed`, which meet a fault, and then with the ids `answered`.
    fn after(kind: DnsFaultKind, failed: &[u16], answered: &[u16]) -> AbsorbedFaults {
        let fault = DnsFault {
            name: "*.lan".to_owned(),
            kind,
            length: None,
            only_type: None,
            share: None,
        };
        let mut faults = AbsorbedFaults::default();
        faults.watch(&fault);
        for (ids, fault_name) in [(failed, Some("*.lan")), (answered, None)] {
            for id in ids {
                faults.note(&query(*id), fault_name);
            }
        }
        faults
    }

    fn query(id: u16) -> Message {
        let mut query = Message::new(id, MessageType::Query, OpCode::Query);
        let name = Name::from_ascii("db.lan").unwrap();
        query.add_query(Query::query(name, RecordType::A));
        query
    }

    #[test]
    fn a_lookup_that_waits_until_the_test_heals_has_met_the_fault() {
        let mut faults = after(DnsFaultKind::Timeout, &[1], &[]);
        faults.heal("*.lan");
        faults.note(&query(1), None);
        assert!(faults.warnings().is_empty());
    }

    #[test]
    fn a_fault_is_absorbed_only_if_each_failed_query_is_repeated_with_success() {
        let count = |failed: &[u16], answered: &[u16]| {
            let faults = after(DnsFaultKind::ServFail, failed, answered);
            faults.warnings().len()
        };
        assert_eq!(count(&[1, 1, 2], &[2, 1]), 1);
        assert_eq!(count(&[1, 1], &[2]), 0);
        assert_eq!(count(&[1, 1, 2], &[2]), 0);
        assert_eq!(count(&[], &[1]), 0);

        let flood = Vec::from_iter(0..300);
        assert_eq!(count(&flood, &flood[..299]), 0);
    }

    #[test]
    fn a_truncated_answer_is_meant_to_be_repeated() {
        let faults = after(DnsFaultKind::Truncate, &[1], &[1]);
        assert!(faults.warnings().is_empty());
    }

    #[test]
    fn an_absorbed_fault_is_reported_once_after_its_end_and_kept_for_the_end_of_the_run() {
        let mut faults = after(DnsFaultKind::Timeout, &[1], &[1]);
        assert!(faults.report(&["*.lan".to_owned()]).is_empty());
        assert_eq!(faults.report(&[]).len(), 1);
        assert!(faults.report(&[]).is_empty());
        assert_eq!(faults.warnings().len(), 1);
    }
}

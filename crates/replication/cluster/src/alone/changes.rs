//! Measures a history by the difference between its present state and an earlier one.

use hosts::failover::{Mode, Site, Standing};
use hosts::{Address, Difference, Hostname, Outcome, Projection, Revision};
use std::collections::BTreeMap;

/// What a state has changed since a revision. A change that a later one has taken back is none.
#[derive(Debug, Default)]
pub struct ChangesSince {
    /// The hosts and records that differ.
    pub rows: Vec<Difference>,
    /// The number of further ones, whose earlier values the history lacks. A change that has left the history counts as one row.
    pub uncompared_rows: u64,
    /// The names that stay on another pool, each with the site of that answer. No row shows such a move, and no check repeats it.
    pub moves: Vec<(Hostname, Option<Site>)>,
}

impl ChangesSince {
    /// Compares `hosts` with their state at `base`.
    pub fn of(hosts: &Projection, base: Revision) -> Self {
        let history_begins = hosts.history_begins();
        let answers = hosts.requests().map(|row| &row.answer);
        let forgotten = answers
            .take_while(|answer| answer.revision <= history_begins)
            .filter(|answer| answer.revision > base && changes_names(&answer.outcome));
        let mut uncompared_rows = forgotten.count() as u64;

        // From the newest change back, so that the oldest value of each row and answer remains.
        let mut earlier_rows = BTreeMap::new();
        let mut earlier_answers = BTreeMap::new();
        let newest_first = hosts.history().rev();
        for change in newest_first.take_while(|change| change.revision > base) {
            if change.differences.is_none() {
                uncompared_rows += u64::from(change.hosts);
            }
            for difference in change.differences.as_deref().unwrap_or_default() {
                earlier_rows.extend(difference.id().map(|id| (id, &difference.before)));
            }
            for moved in &change.moves {
                earlier_answers.insert((&moved.name, &moved.site), &moved.before);
            }
        }

        let mut changes = Self {
            uncompared_rows,
            ..Self::default()
        };
        for (id, before) in earlier_rows {
            let after = hosts.host(id);
            if before.as_ref().map(|row| &row.fields) != after.map(|row| &row.fields) {
                changes.rows.push(Difference {
                    before: before.clone(),
                    after: after.cloned(),
                });
            }
        }
        for ((name, site), before) in earlier_answers {
            if stays_away_from(before, name, site.as_ref(), hosts) {
                changes.moves.push((name.clone(), site.clone()));
            }
        }
        changes
    }

    /// The number of changed hosts and records.
    pub const fn row_count(&self) -> u64 {
        self.rows.len() as u64 + self.uncompared_rows
    }

    /// The number of changed rows and moves.
    pub const fn count(&self) -> u64 {
        self.row_count() + self.moves.len() as u64
    }
}

/// Whether `name` stays, and has left the `earlier` addresses although it could still use them. If they are drained or deleted,
/// a row explains the move.
fn stays_away_from(
    earlier: &[Address],
    name: &Hostname,
    site: Option<&Site>,
    hosts: &Projection,
) -> bool {
    let selection = hosts.select(name, site);
    let mut is_left = false;
    for candidate in &selection.candidates {
        let host = &candidate.host;
        if !host.address().is_some_and(|own| earlier.contains(&own)) {
            continue;
        }
        match candidate.standing {
            Standing::Answer => return false,
            Standing::Standby | Standing::Down => {
                is_left |= matches!(host.mode(), Some(Mode::Stay { .. }));
            }
            Standing::Drained | Standing::Disabled | Standing::OtherSite => {}
        }
    }
    is_left
}

/// Whether a caller has changed hosts or records with this outcome.
pub const fn changes_names(outcome: &Outcome) -> bool {
    use Outcome::{Added, Deleted, Edited, Imported, RolledBack, Undone, Updated};
    matches!(
        outcome,
        Added(_) | Updated(_) | Deleted(_) | Imported(_) | RolledBack(_) | Edited(_) | Undone(_)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::failover::{Check, FailoverCommand, Fault, Judgement, SetFailover, Timing};
    use hosts::trust::node_identity;
    use hosts::{Command, Decision, RequestId, Stamp, Timestamp, decide};

    #[test]
    fn a_verdict_is_a_change_only_if_it_moves_a_name_that_stays() {
        for (mode, expected) in [(Mode::STAY, 1), (Mode::Failback, 0)] {
            let mut hosts = Projection::new();
            run(&mut hosts, &set(mode, &[1, 2]));
            let base = hosts.revision();
            let verdict = Judgement {
                target: hosts.targets().into_keys().next().unwrap(),
                fault: Some(Fault::Timeout),
                observations: Vec::new(),
            };
            run(&mut hosts, &Command::Judge(vec![verdict]));

            let changes = ChangesSince::of(&hosts, base);
            assert_eq!(changes.row_count(), 0);
            assert_eq!(changes.count(), expected, "{mode:?}");
        }
    }

    #[test]
    fn each_row_counts_once_unless_it_is_taken_back() {
        let mut hosts = Projection::new();
        run(&mut hosts, &set(Mode::Failback, &[1, 2]));
        let base = hosts.revision();
        run(&mut hosts, &set(Mode::Failback, &[1, 2, 3, 4, 5]));
        assert_eq!(ChangesSince::of(&hosts, base).count(), 3);
        run(&mut hosts, &set(Mode::Failback, &[1, 2, 3]));
        assert_eq!(ChangesSince::of(&hosts, base).count(), 1);
    }

    /// Gives mail.lan the addresses that end in `numbers`.
    fn set(mode: Mode, numbers: &[u8]) -> Command {
        let check = Check {
            probe: "tcp:993".parse().unwrap(),
            timing: Timing::new(None, None).unwrap(),
        };
        let pool = |last: &u8| vec![Address::new([10, 0, 0, *last].into())];
        let pools = numbers.iter().map(pool).collect();
        let set = SetFailover::new("mail.lan".parse().unwrap(), None, pools, Some(check), mode);
        Command::Failover(FailoverCommand::Set(set.unwrap()))
    }

    fn run(hosts: &mut Projection, command: &Command) {
        let index = hosts.revision().get() + 1;
        let stamp = Stamp {
            at: Timestamp::from_millis(index),
            clock: None,
            by: match command {
                Command::Judge(_) => node_identity(1),
                _ => "admin:ann".parse().unwrap(),
            },
            from: None,
            request: RequestId::parse(&index.to_string()).unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: 0,
        };
        let Decision::Commit(change) = decide(hosts, command, stamp).unwrap() else {
            panic!("{command:?} changes nothing");
        };
        hosts.apply(Revision::new(index), &change).unwrap();
    }
}

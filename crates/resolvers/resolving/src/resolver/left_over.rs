//! Finds the hosts and wildcards that a change has deleted, and that a resolver goes on answering from entries of its own.

use super::compare::{Comparer, REPEAT_TIME, SLOW_RELOAD_TIME};
use dns::compare::{Cause, Compared, Row};
use dns::own_lines::{Claim, OwnLine};
use dns::query::Answer;
use dns::{View, rcode};
use futures::future::try_join_all;
use hosts::{Address, Data, Host, Hostname, RecordType, Revision};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep};

/// The deleted hosts of one change that are asked for.
const HOSTS_MAX: usize = 2;

/// The pause between two queries for a name.
const PAUSE: Duration = Duration::from_millis(300);

impl Comparer {
    /// The first hosts that `revision` has deleted, and that the resolver still answers. It waits up to [`REPEAT_TIME`]
    /// after the delivery.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn left_over(&self, revision: Revision) -> Result<Vec<Compared>, JoinError> {
        let Some(address) = self.state.as_ref().map(|state| state.borrow().address) else {
            return Ok(Vec::new());
        };
        let (wildcards, deleted) = {
            let applied = self.applied.borrow();
            let change = applied.projection.change_at(revision);
            let differences = change
                .and_then(|it| it.differences.as_deref())
                .unwrap_or_default();
            let deleted = differences.iter().filter(|it| it.after.is_none());
            let rows = deleted.filter_map(|difference| difference.before.clone());
            let wildcards = rows.clone().filter(|row| row.data.is_wildcard());
            let hosts = rows.filter(|row| !row.is_record());
            (
                Vec::from_iter(wildcards.take(HOSTS_MAX)),
                Vec::from_iter(hosts.take(HOSTS_MAX)),
            )
        };
        let asked = deleted
            .iter()
            .map(|host| self.ask_until_gone(address, &host.hostname, &host.data, revision));
        let mut found = Vec::from_iter(try_join_all(asked).await?.into_iter().flatten());
        if !wildcards.is_empty() {
            let (_applied, view) = self.view().await?;
            found.extend(
                wildcards
                    .iter()
                    .filter_map(|row| self.uncovered(&view, row)),
            );
            found.dedup_by(|one, other| one.name == other.name);
        }
        Ok(found)
    }

    /// The difference that an `address=` line causes when the wildcard `deleted` is gone.
    fn uncovered(&self, view: &View, deleted: &Host) -> Option<Compared> {
        let (_, ip) = self.address_line(&deleted.hostname)?;
        let compared = Compared::new(view, deleted.name());
        (!compared.exists()).then(|| answered_with(compared, Address::new(ip).into()))
    }

    async fn ask_until_gone(
        &self,
        resolver: SocketAddr,
        name: &Hostname,
        old: &Data,
        revision: Revision,
    ) -> Result<Option<Compared>, JoinError> {
        let (_applied, view) = self.view().await?;
        let Some(compared) = self.vanished(&view, name) else {
            return Ok(None);
        };
        let mut end = Instant::now() + REPEAT_TIME;
        let delivery_end = Instant::now() + SLOW_RELOAD_TIME;
        let answer = loop {
            if Instant::now() < delivery_end && self.is_delivering(revision) {
                end = Instant::now() + REPEAT_TIME;
            }
            // The check reports a resolver that does not reply. A relayed answer is none of its own.
            let answer = self
                .ask(resolver, name, old.kind())
                .await
                .unwrap_or_default();
            if answer.data.is_empty() || answer.is_relayed || self.is_short_lease(name, &answer) {
                return Ok(None);
            }
            // Only the deleted address can be from before the reload.
            if !answer.data.contains(old) || Instant::now() + PAUSE > end {
                break answer;
            }
            sleep(PAUSE).await;
        };
        Ok(Some(still_answered(compared, old.kind(), answer)))
    }

    /// Whether `answer` has addresses, and only those of a DHCP device with the short name `name`.
    pub(super) fn is_short_lease(&self, name: &Hostname, answer: &Answer) -> bool {
        let leases = self.leases.borrow();
        let is_leased = |data: &Data| {
            data.address()
                .is_some_and(|address| leases.is_short_name_of(name, address))
        };
        !answer.data.is_empty() && answer.data.iter().all(is_leased)
    }

    /// The difference that one of the resolver's own `lines` will cause when `deleted` is gone.
    pub(super) fn forecast_left_over(
        &self,
        view: &View,
        lines: &[OwnLine],
        deleted: &Host,
    ) -> Option<Compared> {
        if deleted.data.is_wildcard() {
            return self.uncovered(view, deleted);
        }
        let mut at_name = lines
            .iter()
            .filter(|line| line.name == deleted.hostname.as_str());
        let data = at_name.find_map(|line| {
            let data = match line.claim {
                Claim::Address(address) => Data::from(Address::new(address)),
                _ => return None,
            };
            (deleted.is_record() || data.kind() == deleted.data.kind()).then_some(data)
        })?;
        Some(answered_with(self.vanished(view, &deleted.hostname)?, data))
    }

    /// The cluster's answers for a deleted name, unless the resolver is right to have an address for it.
    fn vanished(&self, view: &View, name: &Hostname) -> Option<Compared> {
        let compared = Compared::new(view, name.clone().into());
        // The name can keep its address through a lease, a wildcard or a short name.
        let is_leased = self
            .leases
            .borrow()
            .rows()
            .iter()
            .any(|lease| lease.name == *name);
        if compared.exists() || is_leased || self.own_names().contains(name) {
            return None;
        }
        Some(compared)
    }
}

fn answered_with(compared: Compared, data: Data) -> Compared {
    let kind = data.kind();
    let answer = Answer {
        code: Some(rcode::NOERROR),
        data: [data].into(),
        ..Answer::default()
    };
    still_answered(compared, kind, answer)
}

fn still_answered(mut compared: Compared, kind: RecordType, answer: Answer) -> Compared {
    compared.rows = vec![Row {
        kind,
        cluster: Answer {
            code: Some(rcode::NXDOMAIN),
            ..Answer::default()
        },
        resolver: Some(answer),
        differs: true,
    }];
    compared.cause = Some(Cause::OwnData);
    compared
}

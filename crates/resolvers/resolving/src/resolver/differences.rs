//! Keeps the list of names that the resolver answers otherwise than the cluster, or cannot get, for the status.
//!
//! It compares some of the changed names, and one name of each kind and domain after a start, changed settings or a
//! repaired path. A name stays in the list until a comparison finds it equal. A name to which a file gives another address
//! is compared again and again, because the resolver may read that file at any time. So is one rewrite of an AdGuard Home,
//! because the host that the check asks for has an answer without the rewrites, too.

use super::delivery::DELAY_MAX;
use super::{CACHE_TIME, GRACE, IDLE, ResolverCheck};
use dns::compare::{Cause, Compared, NAMES_MAX, followed, rewrites};
use dns::samples::{Hosts, Records};
use hosts::RecordName;
use proto::cluster::ComparedName;
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, timeout};

/// The names that wait for a comparison.
#[derive(Debug, Default)]
pub(super) struct Wanted {
    /// At most [`NAMES_MAX`], and as many from the pass over all names.
    pub(super) changed: BTreeSet<RecordName>,
    /// Also all names of the list.
    pub(super) listed: bool,
    /// Also those, and one name of each kind and domain.
    pub(super) survey: bool,
    /// Whether the status says `checking` until it has the result.
    pub(super) confirms: bool,
    /// Is dropped when the status has the result.
    pub(super) done: Option<oneshot::Sender<()>>,
}

impl Wanted {
    pub(super) fn add(&mut self, names: Vec<RecordName>) {
        let room = NAMES_MAX.saturating_sub(self.changed.len());
        self.changed.extend(names.into_iter().take(room));
    }
}

/// A name that differs, and since when it has done so.
struct Listed {
    compared: Compared,
    since: Instant,
}

/// The pause before a comparison, in which the hooks run.
const SETTLE: Duration = Duration::from_secs(1);

/// The names of the list that are compared again each time. Pi-hole logs each query.
const REPEATED_MAX: usize = 4;

impl ResolverCheck {
    /// Never returns, unless a thread panics.
    pub(super) async fn watch_differences(
        &self,
        wanted: &watch::Sender<Wanted>,
    ) -> Result<(), JoinError> {
        let (mut changes, mut listed) = (wanted.subscribe(), Vec::<Listed>::new());
        // The names that a failing path or a lease has kept from a result. The check may never see a short failure.
        let mut undecided = BTreeSet::new();
        // After a power cut, the hosts file can be newer than the node's state, and the resolver is then right.
        super::next(&mut self.written.clone()).await;
        loop {
            let is_due =
                |it: &Wanted| it.survey || it.listed || it.confirms || !it.changed.is_empty();
            // Without a change, the names of the list are due. An old answer in a cache may end at any moment.
            let may_expire = |one: &Listed| {
                one.compared.cause == Some(Cause::Unexpired)
                    && one.since.elapsed() < CACHE_TIME + GRACE
            };
            let pause = if listed.iter().any(may_expire) {
                Duration::ZERO
            } else {
                IDLE
            };
            drop(timeout(pause, changes.wait_for(is_due)).await);
            sleep(SETTLE).await;
            let mut due = wanted.send_replace(Wanted::default());
            if due.survey {
                due.changed.extend(self.comparer.select(None).await?);
            }
            if due.survey || due.listed {
                let entries = self.comparer.entries.borrow().clone();
                due.changed.extend(followed::public_domains(&entries));
            }
            due.changed.append(&mut undecided);
            let rewrite = self.sample_of_rewrites().await?;
            let lacked_rewrite = is_missing(&listed, rewrite.as_ref());
            if !lacked_rewrite {
                due.changed.extend(rewrite.clone());
            }
            for one in self.compare_due(&due, &listed).await? {
                // A failing path is a problem of its own, and a name that has changed again is compared again.
                if matches!(one.cause, Some(Cause::Stopped | Cause::PathMissing(_)))
                    || wanted.borrow().changed.contains(&one.name)
                {
                    undecided.extend((undecided.len() < REPEATED_MAX).then_some(one.name));
                    continue;
                }
                if one.has_leased_address() && undecided.len() < REPEATED_MAX {
                    undecided.insert(one.name.clone());
                }
                let earlier = listed
                    .extract_if(.., |old| old.compared.name == one.name)
                    .last();
                if one.exists() && one.cause.is_some() {
                    let since = earlier.map_or_else(Instant::now, |old| old.since);
                    listed.push(Listed {
                        compared: one,
                        since,
                    });
                }
            }
            // Missing names matter most, so these stay in the list, and are repeated first.
            hosts::sort::by_key(&mut listed, |one| (!one.compared.is_missing(), one.since));
            listed.truncate(NAMES_MAX);
            // The other rewrites have probably ended or returned with the sample.
            if is_missing(&listed, rewrite.as_ref()) != lacked_rewrite {
                self.comparer.queries.ask_all();
            }
            let names = self.reported(&listed).await?;
            self.state.send_modify(|state| {
                state.differences = names;
                state.is_confirming = wanted.borrow().confirms;
            });
            drop(due.done);
        }
    }

    /// The name that stands for the rewrites; `None` unless the resolver is an AdGuard Home that has such a name.
    async fn sample_of_rewrites(&self) -> Result<Option<RecordName>, JoinError> {
        let comparer = &self.comparer;
        if comparer.paths.hosts != Hosts::Rewrites {
            return Ok(None);
        }
        let applied = Arc::clone(&comparer.applied.borrow());
        let entries = comparer.entries.borrow().clone();
        let site = comparer.site.clone();
        let find =
            move || rewrites::sample(&applied.projection.for_resolver(site.as_ref(), &entries));
        run_blocking(comparer.work, find).await
    }

    /// Compares the names that are due. If some differ during a long delivery to Unbound, it compares again afterwards.
    async fn compare_due(
        &self,
        due: &Wanted,
        listed: &[Listed],
    ) -> Result<Vec<Compared>, JoinError> {
        let deadline = Instant::now() + DELAY_MAX;
        let must_wait = || self.awaits_delivery() && Instant::now() < deadline;
        loop {
            let repeated = self.repeated(due, listed);
            let mut compared = self
                .comparer
                .compare(repeated, Duration::ZERO, None)
                .await?;
            let changed = due.changed.iter().cloned().collect();
            compared.extend(self.comparer.compare(changed, GRACE, None).await?);
            if !must_wait() || compared.iter().all(|one| one.cause.is_none()) {
                return Ok(compared);
            }

            while must_wait() {
                sleep(SETTLE).await;
            }
        }
    }

    /// The names of the list and the suspects that are compared again, beside the changed ones.
    fn repeated(&self, due: &Wanted, listed: &[Listed]) -> Vec<RecordName> {
        let names = || listed.iter().map(|old| &old.compared.name);
        let count = if due.survey || due.listed {
            NAMES_MAX
        } else {
            REPEATED_MAX
        };
        let again = names()
            .filter(|name| !due.changed.contains(name))
            .take(count);
        let suspects = self.comparer.queries.suspects.lock();
        let new = suspects
            .iter()
            .filter(|name| !due.changed.contains(name) && names().all(|old| old != *name));
        again.chain(new.take(REPEATED_MAX)).cloned().collect()
    }

    /// The list, and the names without a way.
    async fn reported(&self, listed: &[Listed]) -> Result<Vec<ComparedName>, JoinError> {
        let comparer = &self.comparer;
        let may_cache = comparer.forwards() || comparer.is_apart();
        let patience = if may_cache {
            CACHE_TIME + GRACE
        } else {
            Duration::ZERO
        };
        let mut names = Vec::from_iter(listed.iter().map(|one| ComparedName {
            is_missing: one.compared.is_missing() && one.since.elapsed() >= patience,
            is_pending: comparer.forwards()
                && !one.compared.is_final()
                && one.since.elapsed() < patience,
            ..comparer.report(&one.compared)
        }));
        let mut unreached = comparer.unreached().await?;
        unreached.retain(|one| listed.iter().all(|old| old.compared.name != one.name));
        let may_have_rule =
            comparer.paths.hosts == Hosts::Rewrites && comparer.paths.records != Records::None;
        if comparer.router.is_some() || may_have_rule {
            // A router may have to keep its own entries for these names, and then answers them rightly.
            let asked = unreached.into_iter().map(|one| one.name).collect();
            unreached = comparer.compare(asked, Duration::ZERO, None).await?;
            unreached.retain(|one| one.cause.is_some_and(Cause::lacks_way));
        }
        names.extend(unreached.iter().map(|one| comparer.report(one)));
        hosts::sort::by(&mut names, |a, b| a.name.cmp(&b.name));
        Ok(names)
    }
}

/// Whether the list says that the resolver lacks data of `name`.
fn is_missing(listed: &[Listed], name: Option<&RecordName>) -> bool {
    listed
        .iter()
        .any(|one| Some(&one.compared.name) == name && one.compared.is_missing())
}

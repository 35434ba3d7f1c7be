//! Commits the edits of one DHCP server's own static leases, and stores their base. [`leases::lease_edits`] has the rules.
//!
//! A deletion counts only if this task has seen the entry, and the server has been connected ever since. A reset or a
//! restore of a router ends the process or the SSH session, so it disables no host.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::pending;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cluster::Handles;
use cluster::forward::{Forwarder, ReadError, WriteError};
use cluster::reads::Reads;
use dnsmasq::HostEntry;
use hosts::error_chain::chain;
use hosts::failover::Site;
use hosts::{Actor, ActorName, Command, Mac, Origin, Projection, Revision, Role, hex, sha256};
use leases::DhcpSettings;
use leases::lease_edits::{Base, Edited};
use raft_store::blocking::run_blocking;
use raft_store::disk::Disk;
use thiserror::Error;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep};

use crate::commit::commit;
use crate::state_file::{FileError, StateFile};

/// What a node needs to copy the edits of static leases.
#[derive(Clone)]
pub struct LeaseEdits {
    /// Has the base of each server.
    pub directory: PathBuf,
    pub disk: Arc<dyn Disk>,
    pub handles: Handles,
    pub reads: Reads,
    pub forwarder: Arc<Forwarder>,
}

/// The complete settings of a server that reads the reservations of the cluster.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Observation {
    /// The arguments of [`DhcpSettings::parse`].
    pub(crate) text: String,
    pub(crate) routes: String,
    /// The devices whose entries stay after a migration for odhcpd; `None` unless that serves DHCPv6.
    pub(crate) odhcpd_macs: Option<BTreeSet<Mac>>,
}

impl Observation {
    /// For a followed resolver (ADR 86), whose edits still reach the hosts that its follower does not own. A deletion must
    /// not: the user removes an entry after `host take-over`, and the host is meant to stay.
    pub(crate) fn without_deletions(self) -> Self {
        Self {
            odhcpd_macs: None,
            ..self
        }
    }
}

/// The newest observation; `None` while the server is not connected, or its settings are incomplete.
#[derive(Clone, Default)]
pub(crate) struct Observations(watch::Sender<Option<Observation>>);

impl Observations {
    /// Settings that the server has not read yet do not count.
    pub(crate) fn note(&self, newest: Option<Observation>, needs_restart: bool) {
        if (newest.is_none() || !needs_restart) && *self.0.borrow() != newest {
            self.0.send_replace(newest);
        }
    }
}

impl LeaseEdits {
    /// Copies the edits at the node or router `server` until the future is dropped, which is safe at any moment.
    ///
    /// # Errors
    /// A thread has panicked.
    pub(crate) async fn run(
        &self,
        server: &str,
        site: Option<&Site>,
        observations: &Observations,
    ) -> Result<Infallible, JoinError> {
        let name =
            ActorName::parse(&format!("dhcp-{server}")).or_else(|_| ActorName::parse("dhcp"));
        let mut writer = Writer {
            node: self,
            author: Actor {
                role: Role::Admin,
                name: name.expect("the second name has only letters"),
            },
            site,
            file: StateFile {
                path: self.directory.join(hex(&sha256(server.as_bytes()))),
                disk: Arc::clone(&self.disk),
                work: self.handles.work,
            },
            base: None,
            is_current: false,
            deletable: Deletable::default(),
        };
        let mut newest = observations.0.subscribe();
        let mut has_warned = false;
        loop {
            let observation = newest.borrow_and_update().clone();
            match writer.round(observation).await {
                Ok(()) => has_warned = false,
                Err(Delay::Thread(cause)) => return Err(cause),
                Err(error) => {
                    if !has_warned {
                        tracing::warn!(
                            server,
                            error = chain(&error),
                            "edits of static leases wait"
                        );
                    }
                    has_warned = true;
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
            }
            if newest.changed().await.is_err() {
                return pending().await;
            }
        }
    }
}

/// The state for one server.
struct Writer<'a> {
    node: &'a LeaseEdits,
    author: Actor,
    site: Option<&'a Site>,
    file: StateFile,
    /// `None` until the file is read.
    base: Option<Base>,
    /// Whether `base` is the result of the previous observation.
    is_current: bool,
    deletable: Deletable,
}

#[derive(Debug, Error)]
enum Delay {
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Read(#[from] Arc<ReadError>),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Thread(#[from] JoinError),
}

impl Writer<'_> {
    /// Commits the edits, and then saves the base. A repetition after a failure changes no host twice.
    async fn round(&mut self, observation: Option<Observation>) -> Result<(), Delay> {
        let Some(observation) = observation else {
            self.is_current = false;
            self.deletable = Deletable::default();
            return Ok(());
        };
        let work = self.node.handles.work;
        let observation = Arc::new(observation);
        let local = Arc::clone(&self.node.reads.local().projection);
        let base = self.base_at(local.revision()).await?;

        // This needs no quorum, so that a deletion during an outage counts afterwards.
        let deletable = self.deletable.clone();
        let seen = Arc::clone(&observation);
        let site = self.site.cloned();
        let hosts = Arc::clone(&local);
        let extend = move || deletable.extended(seen.odhcpd_macs.as_ref(), &hosts, site.as_ref());
        self.deletable = run_blocking(work, extend).await?;

        let mut hosts = local;
        if !base.entries.is_empty() {
            let newest = self
                .node
                .reads
                .linearizable(Instant::now() + CALL_TIME)
                .await?;
            hosts = Arc::clone(&newest.projection);
        }
        let mut revision = hosts.revision();
        let deletable = self.deletable.clone();
        let site = self.site.cloned();
        let author = self.author.clone();
        let plan = move || {
            let settings = DhcpSettings::parse(&observation.text, &observation.routes);
            let edited = Edited {
                base: &base,
                settings: &settings,
                site: site.as_ref(),
                deletable: &deletable.macs,
                author: &author,
            };
            let plan = edited.plan(&hosts);
            (plan, deletable.remaining(&settings), base)
        };
        let (plan, deletable, base) = run_blocking(work, plan).await?;
        if !plan.edits.is_empty() {
            let request = Origin::StaticLease.request_id(self.node.handles.clock.seed());
            let author = self.author.clone();
            let command = Command::Edits(plan.edits);
            revision = commit(&self.node.forwarder, author, request, command, revision).await?;
        }

        let next = Base {
            revision: revision.get(),
            entries: plan.entries,
        };
        if next.entries != base.entries {
            self.file.save(next.clone()).await??;
        }
        self.base = Some(next);
        self.is_current = true;
        self.deletable = deletable;
        Ok(())
    }

    /// The base for an observation at the revision `now`.
    async fn base_at(&mut self, now: Revision) -> Result<Base, Delay> {
        let mut base = match self.base.take() {
            Some(known) => known,
            None => self.file.load().await??,
        };
        // The edits have just been made, so they are newer than all changes of the hosts.
        if self.is_current {
            base.revision = base.revision.max(now.get());
        }
        self.base = Some(base.clone());
        self.is_current = false;
        Ok(base)
    }
}

/// The devices whose reservations end with their entries.
#[derive(Clone, Default)]
struct Deletable {
    macs: BTreeSet<Mac>,
    has_observed: bool,
}

impl Deletable {
    /// Adds the devices of odhcpd, except those that got their entry after their host: a failed `--keep-names` takes such
    /// entries back.
    fn extended(
        mut self,
        of_odhcpd: Option<&BTreeSet<Mac>>,
        hosts: &Projection,
        site: Option<&Site>,
    ) -> Self {
        let Some(of_odhcpd) = of_odhcpd else {
            return Self::default();
        };
        let mut reserved = BTreeSet::new();
        if self.has_observed {
            reserved.extend(hosts.reservations(site).map(|(mac, ..)| mac));
        }
        self.macs.extend(of_odhcpd.difference(&reserved));
        self.has_observed = true;
        self
    }

    /// Forgets the devices without an entry. `uci commit` alone leaves the entry until the reload.
    fn remaining(mut self, settings: &DhcpSettings<'_>) -> Self {
        let fields = settings
            .entries()
            .flat_map(|entry| HostEntry(entry).fields());
        self.macs = &self.macs & &fields.filter_map(Mac::parse_observed).collect();
        self
    }
}

/// The time for one read of the cluster.
const CALL_TIME: Duration = Duration::from_secs(3);

const RETRY_PAUSE: Duration = Duration::from_secs(1);

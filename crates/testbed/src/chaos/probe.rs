//! Writes to one host continuously during a `chaos run`.
//!
//! The writes give the faults something to affect, and a read before each write detects lost writes.

use crate::bench::names::Names;
use client::settings::Settings;
use client::{Client, RequestKey, View};
use futures::future::pending;
use hosts::{Address, HostId, HostPatch, HostRef, Hostname};
use reports::failure::{Exit, Failure};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The host, and the outcomes of its changes.
pub(crate) struct Probe {
    client: Client,
    names: Names,
    id: HostId,
    hostname: Hostname,
    next: u64,
    /// The last acknowledged address, and those whose write has an unknown outcome.
    acknowledged: Address,
    unknown: BTreeSet<Address>,
    last: Instant,
    /// The first inconsistency found.
    pub(crate) lost: Option<String>,
    /// The host was deleted at the end of the run.
    deleted: bool,
    pub(crate) writes: Writes,
}

/// Outcomes of the writes.
#[derive(serde::Serialize, Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Writes {
    pub(crate) acknowledged: u64,
    /// Certainly not applied.
    pub(crate) refused: u64,
    /// Possibly applied.
    pub(crate) unknown: u64,
    /// The longest time without an acknowledgement, in milliseconds.
    pub(crate) longest_gap_ms: u64,
}

impl Probe {
    /// Adds the host. Each call may take `limit`, 15 s by default.
    pub(crate) async fn begin(
        settings: &Settings,
        limit: Option<Duration>,
    ) -> Result<Self, Failure> {
        let mut client = Client::new(settings, Some(limit.unwrap_or(CALL_LIMIT)))?;
        let names = Names::draw("chaos".parse().map_err(Failure::usage)?, 0)?;
        let host = names.host(0)?;
        let added = client.add_host(&host, &request_key(&names, 0)?).await?;
        Ok(Self {
            client,
            names,
            id: added.value.host.id,
            hostname: host.hostname,
            next: 1,
            acknowledged: Names::address(0),
            unknown: BTreeSet::new(),
            last: Instant::now(),
            lost: None,
            deleted: false,
            writes: Writes {
                acknowledged: 1,
                ..Writes::default()
            },
        })
    }

    /// Changes the host continuously. Returns only an error that no fault explains. If this future is dropped, the
    /// outcome of the write in flight is unknown and not counted.
    pub(crate) async fn run(&mut self) -> Failure {
        loop {
            // The next write would hide a lost one.
            match self.check().await {
                // Without an answer there is nothing to compare.
                Err(failure) if failure.exit == Exit::Unavailable => {}
                // The caller receives the signal as well and drops this future.
                Err(failure) if failure.exit == Exit::Interrupted => pending().await,
                Err(failure) => return failure,
                Ok(()) => {}
            }
            if let Err(failure) = self.write().await {
                return failure;
            }
            sleep(PAUSE).await;
        }
    }

    /// Reads the host and records the first inconsistency.
    async fn check(&mut self) -> Result<(), Failure> {
        let wrong = match self.client.host(self.id, View::default()).await {
            Ok(found) => {
                let address = found.value.fields.data;
                let acknowledged = self.acknowledged;
                let may_be =
                    address == acknowledged || self.unknown.iter().any(|it| address == *it);
                (!may_be).then(|| {
                    format!("an acknowledged write is lost: the address is {address}, not {acknowledged}")
                })
            }
            Err(failure) if failure.exit == Exit::NotFound => Some(
                "an acknowledged write is lost: the host of this run does not exist".to_owned(),
            ),
            Err(failure) => return Err(failure),
        };
        self.lost = self.lost.take().or(wrong);
        Ok(())
    }

    async fn write(&mut self) -> Result<(), Failure> {
        let number = self.next;
        self.next += 1;
        // Changes the address, so that the hosts file changes as well.
        let address = Names::address(number);
        let patch = HostPatch {
            address: Some(address),
            ..HostPatch::default()
        };
        // Unknown until the answer arrives, because this future may be dropped before.
        self.unknown.insert(address);
        let key = request_key(&self.names, number)?;
        let host = HostRef::Id(self.id);
        let answer = self.client.update_host(&host, &patch, None, &key).await;
        match answer {
            Ok(_) => {
                self.unknown.remove(&address);
                self.acknowledged = address;
                self.writes.acknowledged += 1;
                self.note_gap();
                Ok(())
            }
            Err(failure) if failure.exit == Exit::Unavailable => {
                self.unknown.remove(&address);
                self.writes.refused += 1;
                Ok(())
            }
            Err(failure) if failure.exit == Exit::OutcomeUnknown => {
                self.writes.unknown += 1;
                Ok(())
            }
            // The caller receives the signal as well and drops this future.
            Err(failure) if failure.exit == Exit::Interrupted => pending().await,
            Err(failure) => Err(failure),
        }
    }

    /// Records the time since the last acknowledgement.
    pub(crate) fn note_gap(&mut self) {
        let gap = u64::try_from(self.last.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.writes.longest_gap_ms = self.writes.longest_gap_ms.max(gap);
        self.last = Instant::now();
    }

    pub(crate) fn name(&self) -> &Hostname {
        &self.hostname
    }

    /// Checks the host a last time and deletes it. Further calls do nothing.
    pub(crate) async fn end(&mut self) -> Result<(), Failure> {
        if self.deleted {
            return Ok(());
        }
        self.check().await?;
        let number = self.next;
        self.next += 1;
        let key = request_key(&self.names, number)?;
        match self
            .client
            .delete_host(&HostRef::Id(self.id), None, &key)
            .await
        {
            Ok(_) => {}
            Err(failure) if failure.exit == Exit::NotFound => {}
            Err(failure) => return Err(failure),
        }
        self.deleted = true;
        Ok(())
    }
}

fn request_key(names: &Names, number: u64) -> Result<RequestKey, Failure> {
    Ok(RequestKey::new(names.request(number)?, None))
}

/// Short enough to measure the gap of an election, long enough to cause no load.
const PAUSE: Duration = Duration::from_millis(25);

/// Long enough for two elections in a row.
const CALL_LIMIT: Duration = Duration::from_secs(15);

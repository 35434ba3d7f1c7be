//! The certificates with which clients use this node, so that the status can warn before one expires (ADR 26).
//!
//! A certificate is *ending* once it was in use during its last [`LAST_DAYS`]. The node saves such certificates, because
//! the client cannot connect after the end. It forgets one that is revoked, or replaced at any node. A renewal alone
//! proves nothing: most programs read their certificate only when they start.

use crate::alarms::TextFile;
use cluster::accept::Connection;
use cluster::tasks::PartResult;
use hosts::{Actor, Projection, Timestamp, sort};
use parking_lot::Mutex;
use proto::cluster::{ClientCertificate, NodeStatus};
use rustls_pki_types::CertificateDer;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// The notes of one node.
#[derive(Debug)]
pub struct ClientCertificates {
    table: Mutex<Table>,
    file: TextFile,
    /// Notified when a certificate becomes ending, or an ending one is forgotten.
    unsaved: Notify,
}

#[derive(Debug, Default)]
struct Table {
    uses: Vec<CertificateUse>,
    /// The identities with an ending certificate at any node. This node also reports their other certificates.
    watched: BTreeSet<String>,
}

/// The use of one certificate, either by our CLI or by other programs. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
struct CertificateUse {
    identity: String,
    /// The hash of the public key.
    key: String,
    expires_ms: u64,
    is_issued: bool,
    is_cli: bool,
    /// The source and the first call of the newest connection.
    address: String,
    connected_ms: u64,
    /// The first use within [`LAST_DAYS`].
    late_since_ms: Option<u64>,
    is_ending: bool,
    /// Each connection owns its certificate, so a reference is dead when its connection is closed.
    #[serde(skip)]
    connections: Vec<Weak<CertificateDer<'static>>>,
}

impl ClientCertificates {
    /// Reads the notes in `file`. Blocks on the disk.
    pub fn open(file: TextFile) -> Self {
        let uses = read(&file).unwrap_or_else(|error| {
            tracing::warn!(path = %file.path().display(), %error, "cannot read which client certificates expire soon");
            Vec::new()
        });
        let watched = BTreeSet::new();
        Self {
            table: Mutex::new(Table { uses, watched }),
            file,
            unsaved: Notify::new(),
        }
    }

    /// Notes a call over `connection`. `is_cli` tells that our CLI makes it.
    pub fn note_call(&self, connection: &Connection, is_cli: bool, now: Timestamp) {
        let (Some(certificate), Some(key), Some(end)) = (
            &connection.certificate,
            connection.key,
            connection.valid_until,
        ) else {
            return;
        };
        let certificate = Arc::downgrade(certificate);
        let mut table = self.table.lock();
        let mut known = table.uses.iter().flat_map(|used| &used.connections);
        if known.any(|other| other.ptr_eq(&certificate)) {
            return;
        }
        let used = CertificateUse {
            identity: connection.caller.actor().to_string(),
            key: key.to_string(),
            expires_ms: end.as_millis(),
            is_issued: connection.is_issued,
            is_cli,
            address: connection.remote.ip().to_canonical().to_string(),
            connected_ms: now.as_millis(),
            late_since_ms: None,
            is_ending: false,
            connections: vec![certificate],
        };
        if table.connect(used, now) {
            self.unsaved.notify_one();
        }
    }

    /// Updates the notes after a poll of all `nodes`.
    pub(crate) fn review(&self, nodes: &[NodeStatus], hosts: &Projection, now: Timestamp) {
        if self.table.lock().review(nodes, hosts, now) {
            self.unsaved.notify_one();
        }
    }

    /// The certificates for the status of this node.
    pub(crate) fn report(&self, hosts: &Projection, now: Timestamp) -> Vec<ClientCertificate> {
        self.table.lock().report(hosts, now)
    }

    /// Writes the ending certificates after a change, at most once in ten minutes, and at `stop`.
    ///
    /// # Errors
    /// None of the disk: such an error is logged, and the write is repeated.
    pub async fn save(self: Arc<Self>, stop: CancellationToken) -> PartResult {
        loop {
            tokio::select! {
                biased;
                () = self.unsaved.notified() => {}
                () = stop.cancelled() => return Ok(()),
            }
            let mut ending = self.table.lock().uses.clone();
            ending.retain(|used| used.is_ending);
            let text = serde_json::to_string(&ending)?;
            if let Err(error) = self.file.write(text).await {
                tracing::warn!(%error, "cannot save which client certificates expire soon");
                if !stop.is_cancelled() {
                    self.unsaved.notify_one();
                }
            }
            stop.run_until_cancelled(sleep(SAVE_PAUSE)).await;
        }
    }
}

/// Whether the client of `old` has left it for a later certificate, at any of the `nodes`. Our CLI does not count for
/// another program: it renews the files of that program.
pub(crate) fn is_replaced(old: &ClientCertificate, nodes: &[NodeStatus]) -> bool {
    let mut all = nodes.iter().flat_map(|node| &node.client_certificates);
    !old.is_connected
        && all.any(|new| {
            new.identity == old.identity
                && new.expires_ms > old.expires_ms
                && new.connected_ms >= old.connected_ms
                && (old.is_cli || !new.is_cli)
        })
}

impl Table {
    /// Adds a connection. Returns whether its certificate has become ending.
    fn connect(&mut self, mut new: CertificateUse, now: Timestamp) -> bool {
        if let Some(place) = self.uses.iter().position(|used| used.id() == new.id()) {
            let mut known = self.uses.remove(place);
            known.connections.retain(|open| open.strong_count() > 0);
            new.connections.append(&mut known.connections);
            new.late_since_ms = known.late_since_ms;
            new.is_ending = known.is_ending;
        } else if self.uses.len() >= USES_MAX {
            // The oldest connection comes first.
            let is_idle = |used: &CertificateUse| !used.is_connected() && !used.is_reported(now);
            let place = self.uses.iter().position(is_idle);
            self.uses.remove(place.unwrap_or(0));
        }
        let has_become_ending = new.note_use(now);
        self.uses.push(new);
        has_become_ending
    }

    /// Returns whether the set of ending certificates has changed.
    fn review(&mut self, nodes: &[NodeStatus], hosts: &Projection, now: Timestamp) -> bool {
        let reported = nodes.iter().flat_map(|node| &node.client_certificates);
        let ending = reported.filter(|used| used.is_ending);
        self.watched = sort::set(ending.map(|used| used.identity.clone()));

        let mut has_changed = false;
        // A sink keeps one call open for months.
        for used in self.uses.iter_mut().filter(|used| used.is_connected()) {
            has_changed |= used.note_use(now);
        }

        let count = self.uses.len();
        self.uses.retain(|used| {
            !(used.is_ending && (used.is_revoked(hosts) || is_replaced(&used.to_wire(), nodes)))
        });
        has_changed || self.uses.len() < count
    }

    fn report(&self, hosts: &Projection, now: Timestamp) -> Vec<ClientCertificate> {
        let is_listed = |used: &&CertificateUse| {
            used.is_reported(now) || (!used.is_ending && self.watched.contains(&used.identity))
        };
        let listed = self.uses.iter().filter(is_listed);
        let valid = listed.filter(|used| !used.is_revoked(hosts));
        valid.map(CertificateUse::to_wire).collect()
    }
}

impl CertificateUse {
    fn id(&self) -> (&str, &str, u64, bool) {
        (&self.identity, &self.key, self.expires_ms, self.is_cli)
    }

    /// Notes that the certificate is in use `now`. Returns whether that makes it ending.
    fn note_use(&mut self, now: Timestamp) -> bool {
        if self.is_ending || now.plus(LAST_DAYS).as_millis() < self.expires_ms {
            return false;
        }
        let since = Timestamp::from_millis(*self.late_since_ms.get_or_insert(now.as_millis()));
        let renews_itself = self.is_cli && self.is_issued;
        self.is_ending = !renews_itself || since.plus(OWN_RENEWAL_TIME) <= now;
        self.is_ending
    }

    fn is_connected(&self) -> bool {
        self.connections.iter().any(|open| open.strong_count() > 0)
    }

    fn is_reported(&self, now: Timestamp) -> bool {
        let until = Timestamp::from_millis(self.expires_ms).plus(REPORTED_AFTER_END);
        self.is_ending && (now <= until || self.is_connected())
    }

    /// Whether the identity is revoked, or has joined again with another key.
    fn is_revoked(&self, hosts: &Projection) -> bool {
        self.identity.parse::<Actor>().is_ok_and(|identity| {
            hosts
                .pinned_key(&identity)
                .is_some_and(|pinned| pinned.key.is_none_or(|key| key.to_string() != self.key))
        })
    }

    fn to_wire(&self) -> ClientCertificate {
        ClientCertificate {
            identity: self.identity.clone(),
            expires_ms: self.expires_ms,
            connected_ms: self.connected_ms,
            address: self.address.clone(),
            is_issued: self.is_issued,
            is_cli: self.is_cli,
            is_connected: self.is_connected(),
            is_ending: self.is_ending,
        }
    }
}

fn read(file: &TextFile) -> io::Result<Vec<CertificateUse>> {
    match file.read(FILE_BYTES_MAX)?.as_str() {
        "" => Ok(Vec::new()),
        text => Ok(serde_json::from_str(text)?),
    }
}

/// A certificate counts as in use if a client presents it this close to its end. That covers a monthly job, and leaves out
/// the certificates that our CLI has renewed on time.
const LAST_DAYS: Duration = Duration::from_hours(90 * 24);

/// Our CLI renews after a command. If it still has the old certificate after this time, it cannot keep the new one.
const OWN_RENEWAL_TIME: Duration = Duration::from_hours(1);

/// How long the status names an expired certificate without a connection.
const REPORTED_AFTER_END: Duration = Duration::from_hours(90 * 24);

/// Spares flash memory: two programs with one identity and different certificates change the notes with each connection.
const SAVE_PAUSE: Duration = Duration::from_mins(10);

/// The uses that a node remembers.
const USES_MAX: usize = 256;

/// A use needs less than 1 KiB.
const FILE_BYTES_MAX: usize = USES_MAX << 10;

#[cfg(test)]
mod tests;

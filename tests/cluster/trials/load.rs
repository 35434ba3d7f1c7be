//! Clients that add, change, delete, import and read hosts, also in edit sessions, and take and restore snapshots,
//! through all nodes. One more client watches the hosts, and one follows the change stream. Every call and its result
//! is recorded.
//!
//! Without a definite answer a client sends the same request, with the same id, to the next node, as the command line
//! does. Each attempt is a call in the history.

mod edit;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hosts::{ConflictMode, HostId, HostRef, Hostname, SnapshotId};
use oracle::{
    CallKind, ChangeStream, Effect, History, HostView, Operation, ReadTarget, Reason, Response,
    WatchStream,
};
use test_support::SeededRng;
use test_support::wait_for;
use tokio::task::JoinHandle;

use crate::cluster::TrialCluster;
use crate::node_calls::{self, NodeChannels};

/// Running clients and their records.
pub(crate) struct Load {
    shared: Arc<Shared>,
    tasks: Vec<JoinHandle<()>>,
}

struct Shared {
    stop: AtomicBool,
    nodes: usize,
    operations: Mutex<Vec<Operation>>,
    watches: Mutex<Vec<WatchStream>>,
    change_streams: Mutex<Vec<ChangeStream>>,
    /// Snapshots that clients have seen; some are deleted already.
    snapshots: Mutex<Vec<SnapshotId>>,
    /// Times of acknowledged changes, on the clock of the history.
    acknowledged: Mutex<Vec<u64>>,
}

/// Number of clients, as in the robustness tests of etcd.
const CLIENTS: u32 = 8;
/// Host names per client. All clients change and read all hosts; only the owner adds and deletes them.
const NAMES: usize = 3;
/// Nodes that a call is sent to before its outcome stays unknown.
const ATTEMPTS: usize = 10;
/// Snapshots that the clients remember.
const KEPT: usize = 8;
/// Hosts that a client adds with one call.
const ROWS: usize = 5;
/// Pause after a call without a definite answer.
const PAUSE: Duration = Duration::from_millis(20);

struct Client {
    number: u32,
    channels: NodeChannels,
    shared: Arc<Shared>,
    rng: SeededRng,
    /// Prefix of this load's request ids, so that no id is used twice.
    series: String,
    requests: u32,
    node: usize,
    /// Ids of this client's hosts by name, as far as it knows.
    own: BTreeMap<String, Vec<HostId>>,
}

impl Load {
    /// Starts all clients. `series` is the prefix of their request ids.
    #[track_caller]
    pub(crate) fn start(cluster: &TrialCluster, series: &str, seed: u64) -> Self {
        let there = wait_for("the hosts are listed", || cluster.admin.list(1));
        let shared = Arc::new(Shared {
            stop: AtomicBool::new(false),
            nodes: cluster.nodes.len(),
            operations: Mutex::default(),
            watches: Mutex::default(),
            change_streams: Mutex::default(),
            snapshots: Mutex::default(),
            acknowledged: Mutex::default(),
        });
        let tasks = (0..CLIENTS).map(|number| {
            let client = Client {
                number,
                channels: cluster.admin.channels(),
                shared: Arc::clone(&shared),
                rng: SeededRng::from(seed ^ u64::from(number) << 32),
                series: series.to_owned(),
                requests: 0,
                node: 1 + usize::try_from(number).unwrap() % cluster.nodes.len(),
                own: (0..NAMES)
                    .map(|name| {
                        let name = name_of(number, name);
                        let ids = ids_of(&name, &there);
                        (name, ids)
                    })
                    .collect(),
            };
            cluster.admin.runtime.spawn(client.work())
        });
        let mut tasks: Vec<_> = tasks.collect();
        let watcher = watch(cluster.admin.channels(), Arc::clone(&shared));
        tasks.push(cluster.admin.runtime.spawn(watcher));
        let follower = follow(cluster.admin.channels(), Arc::clone(&shared));
        tasks.push(cluster.admin.runtime.spawn(follower));
        Self { tasks, shared }
    }

    /// Times of acknowledged changes, sorted.
    pub(crate) fn acknowledged(&self) -> Vec<u64> {
        let mut times = self.shared.acknowledged.lock().unwrap().clone();
        times.sort_unstable();
        times
    }

    /// Number of changes that were acknowledged after `since`.
    pub(crate) fn acknowledged_since(&self, since: u64) -> usize {
        let times = self.shared.acknowledged.lock().unwrap();
        times.iter().filter(|at| **at > since).count()
    }

    /// Waits for the calls in flight, and returns the history.
    #[track_caller]
    pub(crate) fn stop(mut self, cluster: &TrialCluster) -> History {
        self.shared.stop.store(true, Ordering::Relaxed);
        for task in self.tasks.drain(..) {
            cluster
                .admin
                .runtime
                .block_on(task)
                .expect("every answer has a known form");
        }
        History {
            operations: std::mem::take(&mut *self.shared.operations.lock().unwrap()),
            watches: std::mem::take(&mut *self.shared.watches.lock().unwrap()),
            change_streams: std::mem::take(&mut *self.shared.change_streams.lock().unwrap()),
        }
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        for task in self.tasks.drain(..) {
            task.abort();
        }
    }
}

impl Client {
    async fn work(mut self) {
        while !self.shared.stop.load(Ordering::Relaxed) {
            self.step().await;
        }
    }

    async fn step(&mut self) {
        let name = name_of(self.number, self.rng.below(NAMES));
        match self.rng.below(100) {
            // Only the owner adds and deletes a host.
            0..30 => match self.own[&name].last() {
                None => self.add(name).await,
                Some(&id) => self.delete(name, id).await,
            },
            30..70 => {
                let other = u32::try_from(self.rng.below(CLIENTS as usize)).unwrap();
                let name = name_of(other, self.rng.below(NAMES));
                let call_kind = node_calls::update(
                    self.request(),
                    node_calls::named(&name),
                    &self.address(),
                    None,
                );
                self.send_until_definite(call_kind).await;
            }
            70..75 => self.update_as_seen().await,
            75..83 => self.read(ReadTarget::All, true).await,
            83..86 => self.read(ReadTarget::All, false).await,
            86..88 => self.use_snapshots().await,
            88 => self.bulk().await,
            89 => self.edit().await,
            _ => match self.own[&name].last() {
                Some(&id) => self.read(ReadTarget::One(HostRef::Id(id)), true).await,
                None => self.read(ReadTarget::All, true).await,
            },
        };
    }

    async fn add(&mut self, name: String) {
        let address = self.address();
        let call_kind = node_calls::add(self.request(), &address, &name);
        match self.send_until_definite(call_kind).await {
            Response::Acknowledged {
                effect: Effect::Host(host),
                ..
            } => {
                self.own.insert(name, vec![host.id.parse().unwrap()]);
            }
            // The host may exist; then it is deleted before it is added again.
            Response::Unknown => self.read_ids(name).await,
            _ => {}
        }
    }

    async fn delete(&mut self, name: String, id: HostId) {
        let call_kind = CallKind::Delete {
            request: self.request(),
            host: HostRef::Id(id),
            expected: None,
        };
        match self.send_until_definite(call_kind).await {
            Response::Acknowledged { .. } | Response::Rejected(Reason::NotFound) => {
                self.own.entry(name).or_default().retain(|own| *own != id);
            }
            _ => {}
        }
    }

    /// Reads the ids of the hosts with this name.
    async fn read_ids(&mut self, name: String) {
        let response = self.read_all(true).await;
        if let Response::Read { hosts, .. } = response {
            let ids = ids_of(&name, &hosts);
            self.own.insert(name, ids);
        }
    }

    /// Creates, reads, deletes or restores a snapshot.
    async fn use_snapshots(&mut self) {
        let existing = {
            let snapshots = self.shared.snapshots.lock().unwrap();
            (!snapshots.is_empty()).then(|| snapshots[self.rng.below(snapshots.len())])
        };
        let request = self.request();
        let linearizable = true;
        let call_kind = match (self.rng.below(10), existing) {
            (0..2, Some(to)) => CallKind::RollBack { request, to },
            (2, Some(id)) => CallKind::DeleteSnapshot { request, id },
            (3, _) => CallKind::Read {
                what: ReadTarget::Snapshots,
                linearizable,
            },
            (4..7, Some(id)) => CallKind::Read {
                what: ReadTarget::Snapshot(id),
                linearizable,
            },
            _ => CallKind::CreateSnapshot {
                request,
                name: None,
            },
        };
        let response = self.send_until_definite(call_kind).await;
        let new = match response {
            Response::Acknowledged {
                effect: Effect::Kept(made),
                ..
            } => Some(made.id),
            Response::Acknowledged {
                effect: Effect::RolledBack(counts),
                ..
            } => counts.backup,
            _ => None,
        };
        let mut snapshots = self.shared.snapshots.lock().unwrap();
        snapshots.extend(new);
        let many = snapshots.len().saturating_sub(KEPT);
        snapshots.drain(..many);
    }

    /// Adds several hosts with one call, row by row or as an import, or deletes one of them.
    async fn bulk(&mut self) {
        let name = |row| format!("b{}-{row}.lan", self.number);
        let kind = self.rng.below(4);
        if kind < 2 {
            let name = name(self.rng.below(ROWS));
            let call_kind = CallKind::Delete {
                request: self.request(),
                host: node_calls::named(&name),
                expected: None,
            };
            self.send_until_definite(call_kind).await;
            return;
        }
        let rows = (0..ROWS).map(|row| {
            let address = format!("200.0.{}.{row}", self.number);
            node_calls::host(&address, &name(row))
        });
        let rows: Vec<_> = rows.collect();
        let id = self.request();
        if kind == 2 {
            let modes = [
                ConflictMode::Skip,
                ConflictMode::ReplaceLine,
                ConflictMode::Strict,
            ];
            let mode = modes[self.rng.below(modes.len())];
            let request = id;
            self.send_until_definite(CallKind::Import {
                request,
                rows: rows.into_iter().map(Into::into).collect(),
                mode,
            })
            .await;
            return;
        }
        let mut since = None;
        for _ in 0..ATTEMPTS {
            let calls = self.channels.bulk_add(self.node, &id, &rows, since).await;
            let unknown = calls.iter().find_map(|call| call.result.since);
            {
                let mut operations = self.shared.operations.lock().unwrap();
                for ((number, host), call) in (1..).zip(&rows).zip(calls) {
                    let call_kind = CallKind::Add {
                        request: format!("{id}/{number}"),
                        host: host.clone(),
                    };
                    operations.push(call.operation(self.number, call_kind));
                }
            }
            since = since.or(unknown);
            if unknown.is_none() || self.shared.stop.load(Ordering::Relaxed) {
                return;
            }
            self.next_node();
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Compare-and-set: changes a host, if it still has the version that was read.
    async fn update_as_seen(&mut self) {
        let Response::Read { hosts, .. } = self.read_all(true).await else {
            return;
        };
        if hosts.is_empty() {
            return;
        }
        let host = &hosts[self.rng.below(hosts.len())];
        let (host, version) = (node_calls::named(&host.hostname), host.version);
        let call_kind = node_calls::update(self.request(), host, &self.address(), Some(version));
        self.send_until_definite(call_kind).await;
    }

    async fn read(&mut self, what: ReadTarget, linearizable: bool) {
        self.send_until_definite(CallKind::Read { what, linearizable })
            .await;
    }

    async fn read_all(&mut self, linearizable: bool) -> Response {
        let what = ReadTarget::All;
        self.send_until_definite(CallKind::Read { what, linearizable })
            .await
    }

    /// Sends a call to one node after the other until the answer is definite, or [`ATTEMPTS`] are used up.
    async fn send_until_definite(&mut self, call_kind: CallKind) -> Response {
        let mut since = None;
        let mut last = Response::Refused;
        for _ in 0..ATTEMPTS {
            let call = self.channels.send(self.node, &call_kind, since).await;
            // An attempt without an answer may still be applied, so a later refusal proves nothing.
            since = since.or(call.result.since);
            last = call.result.response.clone();
            if let Response::Acknowledged { .. } = last {
                self.shared.acknowledged.lock().unwrap().push(call.returned);
            }
            let operation = call.operation(self.number, call_kind.clone());
            self.shared.operations.lock().unwrap().push(operation);
            let stands = matches!(
                last,
                Response::Acknowledged { .. } | Response::Rejected(_) | Response::Read { .. }
            );
            if stands {
                break;
            }
            self.next_node();
            if self.shared.stop.load(Ordering::Relaxed) {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
        match (since, last) {
            (Some(_), Response::Refused) => Response::Unknown,
            (_, last) => last,
        }
    }

    fn next_node(&mut self) {
        self.node = self.node % self.shared.nodes + 1;
    }

    fn request(&mut self) -> String {
        self.requests += 1;
        format!("{}-{}-{}", self.series, self.number, self.requests)
    }

    /// A random address in the range of this client.
    fn address(&mut self) -> String {
        let [_, high, middle, low] = u32::try_from(self.rng.below(1 << 24))
            .unwrap()
            .to_be_bytes();
        format!("{}.{high}.{middle}.{low}", 11 + self.number)
    }
}

/// Watches the hosts at one node after the other, each until the node ends the stream or for 5 s.
async fn watch(channels: NodeChannels, shared: Arc<Shared>) {
    let mut node = 0;
    while !shared.stop.load(Ordering::Relaxed) {
        node = node % shared.nodes + 1;
        let watched = Mutex::new(None);
        tokio::select! {
            () = channels.watch(node, &watched) => {}
            () = pause_or_end(&shared) => {}
        }
        let watched = watched.into_inner().unwrap();
        shared.watches.lock().unwrap().extend(watched);
        tokio::time::sleep(PAUSE).await;
    }
}

/// Follows the change stream at one node after the other, from the last position, with the same limits as [`watch`].
async fn follow(channels: NodeChannels, shared: Arc<Shared>) {
    let mut node = 0;
    let mut after = None;
    while !shared.stop.load(Ordering::Relaxed) {
        node = node % shared.nodes + 1;
        let batches = Vec::new();
        let stream = Mutex::new(ChangeStream {
            after,
            batches,
            discarded_at: None,
        });
        let continuable = tokio::select! {
            continuable = channels.follow(node, &stream) => continuable,
            () = pause_or_end(&shared) => true,
        };
        let stream = stream.into_inner().unwrap();
        let through = stream.batches.last().map(|batch| batch.through);
        after = through.or(after).filter(|_| continuable);
        shared.change_streams.lock().unwrap().push(stream);
        tokio::time::sleep(PAUSE).await;
    }
}

/// Returns after 5 s, or when the load ends.
async fn pause_or_end(shared: &Shared) {
    for _ in 0..50 {
        if shared.stop.load(Ordering::Relaxed) {
            return;
        }
        tokio::time::sleep(PAUSE * 5).await;
    }
}

fn ids_of(name: &str, hosts: &[HostView]) -> Vec<HostId> {
    let named = hosts.iter().filter(|host| host.hostname == name);
    named.map(|host| host.id.parse().unwrap()).collect()
}

fn name_of(client: u32, name: usize) -> String {
    Hostname::parse(&format!("c{client}-{name}.lan"))
        .unwrap()
        .to_string()
}

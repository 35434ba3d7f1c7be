//! Clients that watch this node, with the state that file sinks reported.
//!
//! A sink is identified by the name in its certificate and its instance, which is a name it sends or else its address.
//! Concurrent streams of the same sink are numbered. Everything is in memory and bounded: reports are lost when the
//! process ends, and at the limit the sink that disconnected first is removed.

use crate::limits;
use hosts::{Actor, Timestamp};
use parking_lot::{Mutex, MutexGuard};
use proto::convert::SinkState;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The table of watching streams and known sinks. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Watchers(Arc<Mutex<Table>>);

/// A watching stream. It counts until it is dropped.
#[derive(Debug)]
pub struct WatchStream {
    sinks: Watchers,
    by: Actor,
    kind: StreamKind,
    /// Its row in the table, created by its first report.
    row: Option<Key>,
}

/// What a stream receives.
#[derive(Clone, Debug, PartialEq, Eq)]
enum StreamKind {
    /// Complete sets of hosts, for this instance of a sink.
    Hosts(String),
    /// Single changes.
    Changes,
}

/// The last report of a sink.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SinkReport {
    /// The identity in its certificate.
    pub by: Actor,
    /// Its instance among the sinks with this certificate.
    pub instance: String,
    /// Whether it is connected.
    pub connected: bool,
    /// The time of its last report.
    pub heard: Timestamp,
    /// The reported state.
    pub state: SinkState,
}

/// The limit of watching streams is reached.
#[derive(Debug, thiserror::Error)]
pub enum TooManyWatchers {
    /// The limit of this node.
    #[error(
        "this node has {} open watch streams, which is its limit: use another node",
        limits::WATCHERS_MAX
    )]
    Node,
    /// The limit of this client.
    #[error(
        "{by} has {} open watch streams on this node, which is its limit: close some, or use another node",
        limits::WATCHERS_PER_CALLER
    )]
    Caller { by: Actor },
}

#[derive(Debug, Default)]
struct Table {
    /// Open streams by client; clients without any are absent.
    open: BTreeMap<Actor, usize>,
    /// How many of the streams receive changes.
    change_readers: usize,
    rows: BTreeMap<Key, Row>,
}

/// Client, instance, and a number that distinguishes concurrent streams of the same instance.
type Key = (Actor, String, usize);

#[derive(Debug)]
struct Row {
    connected: bool,
    heard: Timestamp,
    state: SinkState,
}

impl Watchers {
    /// Adds a stream of `by` that receives sets, for the sink `instance`.
    ///
    /// # Errors
    /// A limit of streams is reached.
    pub fn add_sink(&self, by: Actor, instance: String) -> Result<WatchStream, TooManyWatchers> {
        self.add(by, StreamKind::Hosts(instance))
    }

    /// Adds a stream of `by` that receives changes.
    ///
    /// # Errors
    /// A limit of streams is reached.
    pub fn add_change_reader(&self, by: Actor) -> Result<WatchStream, TooManyWatchers> {
        self.add(by, StreamKind::Changes)
    }

    fn add(&self, by: Actor, kind: StreamKind) -> Result<WatchStream, TooManyWatchers> {
        let mut table = self.table();
        if table.watchers() >= limits::WATCHERS_MAX {
            return Err(TooManyWatchers::Node);
        }
        let own = table.open.entry(by.clone()).or_default();
        if *own >= limits::WATCHERS_PER_CALLER {
            return Err(TooManyWatchers::Caller { by });
        }
        *own += 1;
        table.change_readers += usize::from(kind == StreamKind::Changes);
        drop(table);
        Ok(WatchStream {
            sinks: self.clone(),
            by,
            kind,
            row: None,
        })
    }

    /// Number of watching streams.
    pub fn watchers(&self) -> usize {
        self.table().watchers()
    }

    /// Number of streams that receive changes.
    pub fn change_readers(&self) -> usize {
        self.table().change_readers
    }

    /// Number of streams that receive sets.
    pub fn sink_count(&self) -> usize {
        let table = self.table();
        table.watchers() - table.change_readers
    }

    /// The reports of all known sinks, failing ones first.
    pub fn reports(&self) -> Vec<SinkReport> {
        let table = self.table();
        let reports = table
            .rows
            .iter()
            .map(|((by, instance, number), row)| SinkReport {
                by: by.clone(),
                instance: match number {
                    0 => instance.clone(),
                    more => format!("{instance}#{}", more + 1),
                },
                connected: row.connected,
                heard: row.heard,
                state: row.state.clone(),
            });
        let mut reports: Vec<_> = reports.collect();
        hosts::sort::by_key(&mut reports, |report| {
            (!report.state.is_failing(), !report.connected)
        });
        reports
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock()
    }
}

impl WatchStream {
    /// Stores a report of the sink.
    pub fn note(&mut self, heard: Timestamp, state: SinkState) {
        let StreamKind::Hosts(instance) = &self.kind else {
            return;
        };
        let mut table = self.sinks.table();
        let key = self.row.get_or_insert_with(|| {
            table.evict_oldest();
            let mut key = (self.by.clone(), instance.clone(), 0);
            while table.rows.get(&key).is_some_and(|row| row.connected) {
                key.2 += 1;
            }
            key
        });
        let row = Row {
            connected: true,
            heard,
            state,
        };
        table.rows.insert(key.clone(), row);
    }
}

impl Drop for WatchStream {
    fn drop(&mut self) {
        let mut table = self.sinks.table();
        if let Some(open) = table.open.get_mut(&self.by) {
            *open -= 1;
            if *open == 0 {
                table.open.remove(&self.by);
            }
        }
        table.change_readers -= usize::from(self.kind == StreamKind::Changes);
        let Some(key) = &self.row else { return };
        if table.has_reconnected(key) {
            table.rows.remove(key);
        } else if let Some(row) = table.rows.get_mut(key) {
            row.connected = false;
        }
    }
}

impl Table {
    fn watchers(&self) -> usize {
        self.open.values().sum()
    }

    /// Whether the same sink has another open stream: it reconnected before this node detected that the earlier stream
    /// was dead.
    fn has_reconnected(&self, (by, instance, number): &Key) -> bool {
        let first = (by.clone(), instance.clone(), 0);
        let same = self.rows.range(first..);
        same.take_while(|((other, name, _), _)| other == by && name == instance)
            .any(|((_, _, other), row)| other != number && row.connected)
    }

    /// At the limit, removes the disconnected sink with the oldest report.
    fn evict_oldest(&mut self) {
        if self.rows.len() < limits::SINKS_MAX {
            return;
        }
        let gone = self.rows.iter().filter(|(_, row)| !row.connected);
        let oldest = gone
            .min_by_key(|(_, row)| row.heard)
            .map(|(key, _)| key.clone());
        if let Some(oldest) = oldest {
            self.rows.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests;

//! Gives a stopped node another state than the others have, as damaged data or a bug could.

use super::Cluster;
use hosts::{Event, Hostname};
use raft_store::disk::{RealDisk, Work};
use raft_store::log::{Log, LogOptions};
use raft_store::record::{Proposal, decode_proposal, encode_proposal};
use std::fs;
use std::sync::Arc;

/// Renames the host that the last change in the log of node `id` has added. The entry keeps its id, so no node notices
/// it in the log.
pub(crate) async fn rename_last_host(cluster: &Cluster, id: u64, to: &str) {
    let raft = cluster.data(id).join("raft");
    // Without its state, the node applies the log again.
    fs::remove_dir_all(raft.join("state")).unwrap();
    let log = Log::open(
        Arc::new(RealDisk),
        &raft.join("wal"),
        (cluster.id.as_u128(), id),
        LogOptions::default(),
        Work::Threads,
    );
    let log = log.unwrap();
    let mut kept = log.read(0..u64::MAX, None).unwrap();
    let last = kept.iter().rposition(|entry| {
        let decoded = decode_proposal(&entry.payload);
        matches!(decoded, Ok(Proposal::Change { .. }))
    });
    let mut replaced = kept.split_off(last.unwrap());
    let Ok(Proposal::Change { term, mut change }) = decode_proposal(&replaced[0].payload) else {
        panic!("it was decoded before");
    };
    let [Event::HostCreated { fields, .. }] = &mut change.events[..] else {
        panic!("the last change is {change:?}");
    };
    fields.hostname = Hostname::parse(to).unwrap();
    replaced[0].payload = encode_proposal(&Proposal::Change { term, change });

    let end = kept.last().map(|entry| entry.id);
    log.truncate_after(end).await.unwrap();
    log.append(replaced, Box::new(|written| written.unwrap()))
        .unwrap();
    log.close();
}

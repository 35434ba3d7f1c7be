//! Two nodes and a file in a shared folder: either node continues without the other.

use crate::support::{
    Cluster, add, added, address, listed, reason, refused, revision, until, with_id,
};
use membership::members::MembershipError;
use node_config::Environment;
use node_config::config::vote_folder;
use proto::cluster::change_third_vote_request::Action;
use proto::cluster::invite_request::Purpose;
use proto::cluster::{
    ChangeThirdVoteRequest, ChangeThirdVoteResponse, InviteRequest, RemoveNodeRequest, Role,
    TransferLeaderRequest, Verdict, VoteFolder, WaitPublishedRequest, publish_outcome,
};
use raft_store::raft::Member;
use std::io;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;
use third_vote::{FolderAccess, MemoryFolder, Pair, State, VoteFile};
use tokio::time::Instant;
use tonic::{Code, Request, Response, Status};

/// Adds a host through node `id` as soon as it accepts changes.
async fn add_soon(cluster: &Cluster, id: u64, name: &str) {
    let mut client = cluster.editor(id);
    until(async || {
        // With the same request id, a repetition after a lost answer has no further effect.
        let mut request = with_id(add("10.0.0.7", name), name);
        request.set_timeout(Duration::from_secs(4));
        client.add_host(request).await.is_ok()
    })
    .await;
}

/// Adds, tests or removes the third vote through node `via`. The folders have the id of their node.
async fn change(
    cluster: &Cluster,
    via: u64,
    action: Action,
    folders: &[(u64, &str)],
) -> Result<ChangeThirdVoteResponse, Status> {
    let folders = folders.iter().map(|(node, path)| VoteFolder {
        node: *node,
        path: (*path).to_owned(),
    });
    let mut request = Request::new(ChangeThirdVoteRequest {
        action: action.into(),
        folders: folders.collect(),
    });
    request.set_timeout(Duration::from_secs(25));
    let answer = cluster.admin(via).change_third_vote(request).await;
    answer.map(Response::into_inner)
}

/// The node that holds the file.
fn holder(file: VoteFile) -> Option<u64> {
    match file.state {
        State::Held { by, .. } => Some(by),
        State::Free => None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn either_of_two_nodes_continues_alone() {
    let mut cluster = Cluster::with_third_vote().await;
    let file_id = cluster.vote_file().unwrap().file_id;
    for name in ["one.lan", "two.lan"] {
        let leader = cluster.leader().await;
        let other = cluster.others(leader)[0];
        // On a busy machine, the other node can be so late that the leader takes the file. It must not be lost with it.
        until(async || {
            let folder = cluster.folder_of(leader);
            folder.disconnect(true);
            let is_free = cluster.vote_file().unwrap().state == State::Free;
            folder.disconnect(is_free);
            is_free
        })
        .await;
        cluster.lose(leader).await;
        add_soon(&cluster, other, name).await;
        let held = cluster.vote_file().unwrap();
        assert_eq!(holder(held), Some(other), "{held}");
        let third_vote = cluster.status(other).await.third_vote.unwrap();
        assert_eq!((third_vote.held_by, third_vote.changes_alone), (other, 1));
        cluster.start(leader);
        cluster.until_ready(leader).await;
        cluster.until_third_vote_is_free().await;
    }
    assert_eq!(cluster.vote_file().unwrap().file_id, file_id);
    for id in [1, 2] {
        assert_eq!(listed(&mut cluster.editor(id)).await.len(), 2);
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_holder_renames_its_file_once_and_continues() {
    let mut cluster = Cluster::with_third_vote().await;
    let leader = cluster.leader().await;
    let other = cluster.others(leader)[0];
    cluster.lose(other).await;
    add_soon(&cluster, leader, "one.lan").await;
    let held = cluster.vote_file().unwrap();
    assert_eq!(holder(held), Some(leader), "{held}");

    cluster.stop(leader).await.unwrap();
    assert_eq!(cluster.vote_file(), Some(held), "only this node is level");
    cluster.start(leader);
    cluster.until_ready(leader).await;
    add_soon(&cluster, leader, "two.lan").await;
    let again = VoteFile {
        number: held.number + 1,
        ..held
    };
    assert_eq!(cluster.vote_file(), Some(again));
    cluster.end().await;
}

/// openraft's leader never becomes a candidate after the start of a transfer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_continues_if_its_successor_fails_during_the_transfer() {
    let planned = Cluster::planned(2).keeping_leader();
    let mut cluster = planned.started_with_third_vote().await;
    let leader = cluster.leader().await;
    let other = cluster.others(leader)[0];
    let membership = cluster.membership(leader);
    let deadline = Instant::now() + Duration::from_secs(10);
    // The leader does not know yet that the other node is gone.
    let ((), moved) = tokio::join!(
        cluster.lose(other),
        membership.transfer_leader(None, deadline)
    );
    let has_failed = matches!(moved, Err(MembershipError::NotTransferred { .. }));
    assert!(has_failed, "{moved:?}");
    add_soon(&cluster, leader, "nas.lan").await;
    let held = cluster.vote_file().unwrap();
    assert_eq!(holder(held), Some(leader), "{held}");
    cluster.end().await;
}

/// A folder whose server can stop answering.
#[derive(Clone, Debug, Default)]
struct HangingFolder {
    folder: MemoryFolder,
    hangs: Arc<(Mutex<bool>, Condvar)>,
}

impl HangingFolder {
    fn hang(&self, hangs: bool) {
        let (is_hanging, changed) = &*self.hangs;
        *is_hanging.lock().unwrap() = hangs;
        changed.notify_all();
    }

    /// The folder, once its server answers.
    fn answering(&self) -> &MemoryFolder {
        let (is_hanging, changed) = &*self.hangs;
        let hanging = is_hanging.lock().unwrap();
        drop(changed.wait_while(hanging, |hangs| *hangs).unwrap());
        &self.folder
    }
}

impl FolderAccess for HangingFolder {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        self.answering().list(folder)
    }

    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        self.answering().rename(folder, from, to)
    }

    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        self.answering().create(folder, name, text)
    }

    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        self.answering().remove(folder, name)
    }

    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        self.answering().is_local(folder)
    }
}

/// Starts two planned nodes with a third vote. Returns the folder of node 1.
async fn start_with_hanging_folder(cluster: &mut Cluster) -> HangingFolder {
    let hanging = HangingFolder {
        folder: cluster.folder.connection(),
        ..HangingFolder::default()
    };
    let environment = Environment {
        vote_folders: Arc::new(hanging.clone()),
        ..cluster.environment(1)
    };
    cluster.use_folder(1);
    cluster.use_folder(2);
    cluster.start_on(1, environment);
    cluster.start(2);
    cluster.until_ready(1).await;
    cluster.until_ready(2).await;
    cluster.add_third_vote().await;
    hanging
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_live_leader_with_a_slow_folder_takes_the_file_before_its_rejected_follower() {
    const LEASE: Duration = Duration::from_secs(3);
    let mut cluster = Cluster::planned(2).keeping_leader();
    let hanging = start_with_hanging_folder(&mut cluster).await;
    cluster.lead(1).await;
    add_soon(&cluster, 2, "nas.lan").await;
    let term = cluster.own_status(1).await.term;

    hanging.hang(true);
    cluster.reject(1, &[2], true);
    // The duration of the fault: the folder answers only after the lease has ended.
    tokio::time::sleep(LEASE + Duration::from_millis(100)).await;
    hanging.hang(false);
    until(async || cluster.vote_file().and_then(holder).is_some()).await;
    assert_eq!(cluster.vote_file().and_then(holder), Some(1));
    add_soon(&cluster, 1, "tv.lan").await;
    for id in [1, 2] {
        assert_eq!(cluster.own_status(id).await.term, term, "n{id}");
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hung_folder_delays_neither_calls_nor_the_stop() {
    let mut cluster = Cluster::planned(2);
    let hanging = start_with_hanging_folder(&mut cluster).await;
    hanging.hang(true);
    cluster.lose(2).await;
    // Node 1 needs the file now, and waits for it in vain.
    until(async || cluster.status(1).await.verdict() == Verdict::NoQuorum).await;
    cluster.start(2);
    cluster.until_ready(2).await;
    add_soon(&cluster, 1, "nas.lan").await;
    cluster.stop(1).await.unwrap();
    hanging.hang(false);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_third_vote_stays_while_a_node_is_away() {
    let mut cluster = Cluster::with_third_vote().await;
    let leader = cluster.leader().await;
    let other = cluster.others(leader)[0];
    cluster.lose(other).await;
    add_soon(&cluster, leader, "nas.lan").await;
    let answer = change(&cluster, leader, Action::Remove, &[]).await;
    let name = format!("n{other} does not answer");
    let words = ["the tiebreaker cannot be removed now", "both nodes", &name];
    refused(answer, Code::FailedPrecondition, "TOO_FEW_VOTERS", &words);

    cluster.start(other);
    cluster.until_ready(other).await;
    cluster.until_third_vote_is_free().await;
    change(&cluster, other, Action::Remove, &[]).await.unwrap();
    assert_eq!(cluster.folder.names(), [""; 0]);
    for id in [1, 2] {
        assert_eq!(vote_folder::read(&cluster.data(id)).unwrap(), None);
    }
    let again = change(&cluster, other, Action::Remove, &[]).await;
    refused(again, Code::NotFound, "NO_THIRD_VOTE", &[]);
    cluster.end().await;
}

/// A node that is only cut off still counts the file as a voter.
#[tokio::test(start_paused = true)]
async fn a_removed_node_that_was_cut_off_never_gets_the_file() {
    let mut cluster = Cluster::with_third_vote().await;
    // Both nodes still reach the folder, and one of them is first.
    cluster.network.isolate(&address(2));
    until(async || cluster.vote_file().and_then(holder).is_some()).await;
    let left = cluster.vote_file().and_then(holder).unwrap();
    let removed = 3 - left;
    cluster.network.isolate(&address(removed));
    cluster.network.reconnect(&address(left));
    add_soon(&cluster, left, "one.lan").await;

    let request = RemoveNodeRequest {
        id: removed,
        without_spare: true,
    };
    let answer = cluster.admin(left).remove_node(request).await.unwrap();
    assert_eq!(answer.into_inner().voters, 1);
    assert_eq!(cluster.folder.names(), [""; 0]);
    let new = Member {
        name: "n41".into(),
        address: address(41),
    };
    let deadline = Instant::now() + Duration::from_secs(10);
    let members = cluster.membership(left);
    members.admit(41, new, deadline).await.unwrap();
    cluster.use_folder(41);
    cluster.join(41);
    cluster.until_ready(41).await;

    // The new pair gets a file of its own.
    until(async || {
        let file = cluster.vote_file();
        file.is_some_and(|file| {
            let voter = file.file_id.voter_id();
            file.pair == Pair::new(left, 41) && cluster.membership(41).member(voter).is_some()
        })
    })
    .await;
    add_soon(&cluster, 41, "two.lan").await;
    let mut cut_off = cluster.editor(removed);
    let answer = cut_off.add_host(add("10.0.0.8", "three.lan")).await;
    assert!(answer.is_err(), "{answer:?}");
    let file = cluster.vote_file().unwrap();
    assert_ne!(holder(file), Some(removed), "{file}");

    cluster.network.reconnect(&address(removed));
    let error = cluster.ended(removed).await.unwrap_err();
    assert!(error.requires_intervention(), "{error:?}");
    assert_eq!(listed(&mut cluster.editor(left)).await.len(), 2);
    cluster.end().await;
}

/// So it is with a node of a version that does not know the third vote.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_folder_accepts_changes_only_with_the_other() {
    let mut cluster = Cluster::with_third_vote().await;
    cluster.stop(1).await.unwrap();
    vote_folder::write(&cluster.data(1), None).unwrap();
    cluster.start(1);
    cluster.until_ready(1).await;
    cluster.until_third_vote_is_free().await;

    cluster.lose(2).await;
    // Before that, a leader accepts a change and waits for the other node.
    until(async || cluster.status(1).await.verdict() == Verdict::NoQuorum).await;
    let mut client = cluster.editor(1);
    until(async || {
        let answer = client.add_host(add("10.0.0.9", "refused.lan")).await;
        reason(&answer.unwrap_err()) == "NO_QUORUM"
    })
    .await;
    let file = cluster.vote_file().unwrap();
    assert_eq!(holder(file), None, "{file}");
    cluster.start(2);
    cluster.until_ready(2).await;
    add_soon(&cluster, 1, "one.lan").await;

    cluster.lose(1).await;
    add_soon(&cluster, 2, "two.lan").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_file_is_no_dead_node() {
    let cluster = Cluster::with_third_vote().await;
    until(async || cluster.status(1).await.verdict() == Verdict::Healthy).await;
    assert_eq!(cluster.status(1).await.nodes.len(), 2);

    let answer = cluster.editor(1).add_host(add("10.0.0.7", "nas.lan")).await;
    let request = WaitPublishedRequest {
        revision: revision(answer.unwrap().metadata()),
        timeout_ms: 20_000,
        answering: false,
    };
    let answer = cluster.ops(1).wait_published(request).await.unwrap();
    let outcomes = answer.into_inner().nodes.into_iter();
    let results: Vec<_> = outcomes.map(|outcome| outcome.result()).collect();
    assert_eq!(results, [publish_outcome::Result::Published; 2]);

    // An invitation needs a new record format, which every member must read.
    until(async || {
        let invite = InviteRequest {
            secret: vec![1; 16].into(),
            purpose: Purpose::Viewer.into(),
            name: "guest".into(),
            ..Default::default()
        };
        cluster.admin(1).invite(invite).await.is_ok()
    })
    .await;

    let voter = cluster.vote_file().unwrap().file_id.voter_id();
    let transfer = TransferLeaderRequest { to: voter, from: 0 };
    let answer = cluster.admin(1).transfer_leader(transfer).await;
    refused(answer, Code::NotFound, "NODE_NOT_FOUND", &[]);
    cluster.end().await;
}

/// openraft keeps log entries that it is sending, and no node receives those for a free file.
#[tokio::test(start_paused = true)]
async fn the_log_is_purged_while_the_third_vote_is_free() {
    let planned = Cluster::planned(2).keeping_leader();
    let cluster = planned.started_with_third_vote().await;
    let client = cluster.editor(1);
    let add = async |n: u8| {
        added(
            &mut client.clone(),
            &format!("10.0.0.{n}"),
            &format!("h{n}.lan"),
        )
        .await
    };
    for first in (1..=150).step_by(15) {
        futures::future::join_all((first..first + 15).map(&add)).await;
    }
    for id in [1, 2] {
        until(async || {
            let store = cluster.node(id).await.store;
            store.is_some_and(|store| store.purged_index > 0)
        })
        .await;
    }
    let file = cluster.vote_file().unwrap();
    assert_eq!(holder(file), None, "{file}");
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_third_node_replaces_the_file() {
    let mut cluster = Cluster::with_third_vote().await;
    cluster.use_folder(41);
    cluster.add_node(41).await;
    until(async || {
        let nodes = cluster.status(41).await.nodes.into_iter();
        let voting = nodes.filter(|node| matches!(node.role(), Role::Leader | Role::Voter));
        voting.count() == 3 && cluster.folder.names().is_empty()
    })
    .await;
    let leader = cluster.leader().await;
    cluster.stop(leader).await.unwrap();
    let left = cluster.followers().await[0];
    add_soon(&cluster, left, "nas.lan").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_third_vote_is_added_and_tested_on_request() {
    let cluster = Cluster::of(2).await;
    let nothing = change(&cluster, 1, Action::Check, &[]).await;
    refused(nothing, Code::NotFound, "NO_THIRD_VOTE", &[]);
    let relative = change(&cluster, 1, Action::Add, &[(0, "nas")]).await;
    let words = ["`nas` is not an absolute path"];
    refused(relative, Code::InvalidArgument, "INVALID_ARGUMENT", &words);
    let unknown = change(&cluster, 1, Action::Add, &[(3, "/nas")]).await;
    refused(unknown, Code::NotFound, "NODE_NOT_FOUND", &["3"]);
    let half = change(&cluster, 1, Action::Add, &[(1, "/nas")]).await;
    let words = ["n2 cannot use a folder", "cluster vote add"];
    refused(half, Code::FailedPrecondition, "VOTE_FOLDER", &words);
    let recorded = |id| vote_folder::read(&cluster.data(id)).unwrap();
    assert_eq!(recorded(1), None, "a refused request has no effect");

    let added = change(&cluster, 2, Action::Add, &[(0, "/nas"), (2, "/mnt/nas")]).await;
    let added = added.unwrap();
    let folders = added
        .folders
        .iter()
        .map(|one| (one.node, one.path.as_str()));
    let folders: Vec<_> = folders.collect();
    assert_eq!(folders, [(1, "/nas"), (2, "/mnt/nas")]);
    assert!(added.rounds > 0, "{added:?}");
    assert_eq!(recorded(2).as_deref(), Some(Path::new("/mnt/nas")));
    cluster.until_third_vote_is_free().await;
    let file = cluster.vote_file().unwrap();
    change(&cluster, 1, Action::Check, &[]).await.unwrap();
    change(&cluster, 1, Action::Add, &[]).await.unwrap();
    let file_id = |file: VoteFile| file.file_id;
    assert_eq!(cluster.vote_file().map(file_id), Some(file.file_id));

    // A lost file never comes back, so the nodes get another one.
    cluster.folder.restore(Vec::new());
    let lost = change(&cluster, 1, Action::Check, &[]).await;
    refused(lost, Code::FailedPrecondition, "VOTE_FOLDER", &[]);
    change(&cluster, 1, Action::Add, &[]).await.unwrap();
    cluster.until_third_vote_is_free().await;
    assert_ne!(cluster.vote_file().unwrap().file_id, file.file_id);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_gets_no_third_vote() {
    let cluster = Cluster::of(1).await;
    let alone = change(&cluster, 1, Action::Add, &[(0, "/nas")]).await;
    let words = ["this cluster has 1"];
    refused(alone, Code::FailedPrecondition, "NOT_TWO_NODES", &words);
    assert_eq!(cluster.folder.names(), [""; 0]);
    cluster.end().await;
}

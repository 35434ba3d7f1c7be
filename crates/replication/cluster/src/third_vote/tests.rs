//! One node with a file in memory. The other node is only heard, or not.

use super::keeper::{Progress, ReleaseSteps};
use super::*;
use crate::peers::Purpose;
use crate::peers::test_peers::peers;
use bytes::Bytes;
use futures::FutureExt as _;
use identity::clock::SystemClock;
use openraft::RaftNetworkV2 as _;
use openraft::network::RPCOption;
use raft_store::disk::Disk as _;
use raft_store::disk::memory::MemoryDisk;
use raft_store::log::{Entry, LogOptions};
use raft_store::log_id::LogId;
use raft_store::raft::{AppendEntriesRequest, Member, RaftLogId, RaftVote, VoteRequest};
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::thread;
use third_vote::{Level, MemoryFolder, Pair, Position, SharedFolder, judge};
use tokio::time::advance;

mod checks;

const FILE_ID: VoteFileId = VoteFileId::new(7);
const ASK_AFTER: Duration = Duration::from_millis(400);
const CHECK_INTERVAL: Duration = Duration::from_secs(600);

/// A folder that counts how often it is read, and can hang.
#[derive(Clone, Debug, Default)]
struct TestFolder {
    files: MemoryFolder,
    reads: Arc<AtomicU32>,
    /// The names that are shown instead of the present ones, as from a cache.
    cached: Arc<Mutex<Option<Vec<String>>>>,
    hangs: Arc<AtomicBool>,
    is_read_only: Arc<AtomicBool>,
}

impl TestFolder {
    /// The files, once the folder answers.
    fn files(&self) -> &MemoryFolder {
        while self.hangs.load(Ordering::Relaxed) {
            thread::sleep(Duration::from_millis(1));
        }
        &self.files
    }
}

impl FolderAccess for TestFolder {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        let cached = self.cached.lock().clone();
        cached.map_or_else(|| self.files().list(folder), Ok)
    }

    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        self.files().rename(folder, from, to)
    }

    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        self.files().create(folder, name, text)
    }

    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        self.files().remove(folder, name)
    }

    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        self.files().is_local(folder)
    }

    fn check_writable(&self, _: &Path) -> io::Result<()> {
        match self.is_read_only.load(Ordering::Relaxed) {
            true => Err(io::ErrorKind::ReadOnlyFilesystem.into()),
            false => Ok(()),
        }
    }
}

fn open_log(disk: &MemoryDisk, work: Work) -> Log {
    let (disk, options) = (Arc::new(disk.clone()), LogOptions::default());
    Log::open(disk, Path::new("/wal"), (1, 1), options, work).unwrap()
}

/// The third vote as node `own` of the nodes 1 and 2 sees it.
fn node_with(own: u64, access: Arc<dyn FolderAccess>, log: Log, work: Work) -> Arc<ThirdVote> {
    let peers = Arc::new(peers(own, &[3 - own]));
    let disk = Arc::new(MemoryDisk::new());
    disk.create_dir_all(Path::new("/raft")).unwrap();
    let applied = watch::Sender::default().subscribe();
    let marker = Marker::open(
        disk,
        Path::new("/"),
        log.clone(),
        applied,
        Arc::clone(&peers),
        Arc::new(SystemClock),
    );
    let node = ThirdVote::new(ThirdVoteParts {
        own,
        log,
        marker: Arc::new(marker.unwrap()),
        peers,
        access,
        clock: Arc::new(SystemClock),
        work,
        ask_after: ASK_AFTER,
        check_interval: CHECK_INTERVAL,
        folder: Some("/nas".into()),
    });
    node.set_voter(Some((FILE_ID, Some(3 - own))));
    node.inner().is_only_instance = true;
    node
}

fn node(own: u64, folder: &TestFolder, work: Work) -> Arc<ThirdVote> {
    let log = open_log(&MemoryDisk::new(), work);
    node_with(own, Arc::new(folder.clone()), log, work)
}

/// A folder with a free file.
async fn folder() -> TestFolder {
    let folder = TestFolder::default();
    let node = node(1, &folder, Work::Inline);
    node.create(FILE_ID, Pair::new(1, 2)).await.unwrap();
    folder
}

fn link(node: &Arc<ThirdVote>, purpose: Purpose) -> FileLink {
    let file = Member {
        name: "third vote".into(),
        address: FILE_ID.address(),
    };
    FileLink::new(node, &file, purpose)
}

fn options() -> RPCOption {
    RPCOption::new(Duration::from_secs(1))
}

/// Whether the file votes for `node`.
async fn votes(node: &Arc<ThirdVote>) -> bool {
    let request = VoteRequest::new(RaftVote::new(5, node.own), None);
    let answer = link(node, Purpose::Calls).vote(request, options()).await;
    answer.is_ok_and(|answer| answer.vote_granted)
}

/// An append without entries, after the log entry at `index`.
fn append(index: u64) -> AppendEntriesRequest {
    AppendEntriesRequest {
        vote: RaftVote::new_committed(5, 1),
        prev_log_id: Some(RaftLogId::new_term_index(5, index)),
        entries: Vec::new(),
        leader_commit: None,
    }
}

/// The state in the only name, with its number.
fn name(folder: &TestFolder) -> (u64, State) {
    let names = folder.files.names();
    let [name] = &names[..] else {
        panic!("{names:?}");
    };
    let file = VoteFile::parse(name).unwrap();
    (file.number, file.state)
}

/// Whether the file has the name of node 1, with this number.
fn is_held(folder: &TestFolder, number: u64) -> bool {
    matches!(name(folder), (found, State::Held { by: 1, .. }) if found == number)
}

/// Hears the other node, for ever.
async fn hear(node: &ThirdVote) {
    loop {
        node.peers.note_raft_message(3 - node.own);
        sleep(Duration::from_millis(100)).await;
    }
}

/// Keeps the file for some time, in which the other node is silent.
async fn alone(node: &Arc<ThirdVote>, steps: &mut ReleaseSteps, time: Duration) {
    let kept = timeout(time, node.keep(steps, &|_, _| None)).await;
    assert!(kept.is_err());
}

/// Keeps the file for some time, in which the other node takes part and has got this far.
async fn together(node: &Arc<ThirdVote>, steps: &mut ReleaseSteps, time: Duration, level: Level) {
    busy_together(node, steps, time, Progress { level, lacks: 0 }).await;
}

/// The same while there are always new entries.
async fn busy_together(
    node: &Arc<ThirdVote>,
    steps: &mut ReleaseSteps,
    time: Duration,
    progress: Progress,
) {
    let progress = move |_: VoteFileId, _: u64| Some(progress);
    tokio::select! {
        () = node.keep(steps, &progress) => {}
        () = hear(node) => {}
        () = sleep(time) => {}
    }
}

/// Ends the node while the other one takes part.
async fn leave(node: &Arc<ThirdVote>, steps: &mut ReleaseSteps) {
    node.peers.note_raft_message(3 - node.own);
    tokio::select! {
        () = node.leave() => {}
        () = together(node, steps, Duration::from_secs(60), LEVEL) => panic!("it does not end"),
    }
}

/// Node 1 leads in term 5, and the other one has all its entries.
const LEVEL: Level = Level::Leads {
    term: 5,
    other_has: Some(Position { term: 5, index: 9 }),
};

#[tokio::test(start_paused = true)]
async fn a_process_that_may_be_a_copy_takes_neither_a_free_file_nor_its_own() {
    let folder = folder().await;
    let [original, copy] = [(); 2].map(|()| node(1, &folder, Work::Inline));
    copy.inner().is_only_instance = false;
    advance(START_TIME).await;
    assert!(!votes(&copy).await && votes(&original).await);
    alone(&copy, &mut ReleaseSteps::default(), Duration::from_secs(90)).await;
    assert!(!votes(&copy).await && is_held(&folder, 1));
}

#[tokio::test(start_paused = true)]
async fn two_processes_of_one_node_do_not_take_the_file_in_turns() {
    let folder = folder().await;
    let [first, second] = [(); 2].map(|()| node(1, &folder, Work::Inline));
    advance(START_TIME).await;
    assert!(votes(&first).await && votes(&second).await);
    alone(
        &first,
        &mut ReleaseSteps::default(),
        Duration::from_secs(90),
    )
    .await;
    assert!(!votes(&first).await && is_held(&folder, 2));
    let excluded = first.peers.until_excluded().now_or_never();
    assert_eq!(excluded, Some(crate::peers::Exclusion::Copy));
}

#[tokio::test(start_paused = true)]
async fn the_file_is_taken_only_if_the_other_node_is_silent() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Inline);
    assert!(!votes(&node).await, "the other node may need a moment");
    advance(START_TIME).await;
    node.peers.note_raft_message(2);
    assert!(!votes(&node).await);
    assert_eq!(name(&folder), (0, State::Free));
    advance(ASK_AFTER).await;
    assert!(votes(&node).await && node.is_held());
    assert!(is_held(&folder, 1));
}

#[tokio::test(start_paused = true)]
async fn a_removed_node_cannot_keep_the_file_by_its_messages() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Inline);
    advance(START_TIME).await;
    node.peers.note_raft_message(2);
    node.set_voter(Some((FILE_ID, None)));
    assert!(votes(&node).await);
    node.set_voter(None);
    assert!(!node.is_held() && !votes(&node).await);
}

#[tokio::test(start_paused = true)]
async fn only_one_of_two_nodes_gets_the_file() {
    let folder = folder().await;
    let (one, two) = (
        node(1, &folder, Work::Inline),
        node(2, &folder, Work::Inline),
    );
    advance(START_TIME).await;
    assert!(votes(&one).await);
    assert!(!votes(&two).await);
    assert_eq!(one.unavailable_reason(), None);
    let reason = two.unavailable_reason().unwrap();
    assert!(reason.starts_with("n1 has had it since "), "{reason}");
    assert_eq!(two.report().problem, None, "the folder works");
}

#[tokio::test(start_paused = true)]
async fn entries_wait_for_the_file_but_not_for_ever() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Inline);
    advance(START_TIME).await;
    let mut entries = link(&node, Purpose::Calls);
    let began = Instant::now();
    let late = entries.append_entries(append(0), options()).await;
    assert!(late.is_err() && began.elapsed().as_secs() == 10);
    let waiting = entries.append_entries(append(0), options());
    let (stored, voted) = tokio::join!(waiting, votes(&node));
    assert!(voted && stored.unwrap().is_ok());
}

#[tokio::test(start_paused = true)]
async fn a_holder_alone_leaves_the_file_in_peace() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    assert!(votes(&node).await);
    alone(&node, &mut steps, Duration::from_secs(60)).await;
    assert!(node.is_held() && is_held(&folder, 1));
}

#[tokio::test(start_paused = true)]
async fn a_restarted_holder_takes_the_file_once_more() {
    let folder = folder().await;
    let before = node(1, &folder, Work::Inline);
    advance(START_TIME).await;
    assert!(votes(&before).await);
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    assert!(!node.is_held(), "a name proves nothing");
    alone(&node, &mut steps, Duration::from_secs(60)).await;
    assert!(node.is_held() && is_held(&folder, 2));
}

/// Another leader undoes the removal of the file, while a check finds an older name.
#[tokio::test(start_paused = true)]
async fn a_file_that_was_no_member_for_a_moment_is_taken_again() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    assert!(votes(&node).await);
    let (held, _) = node.report().seen.unwrap();
    node.set_voter(None);
    node.set_voter(Some((FILE_ID, Some(2))));
    let older = VoteFile {
        number: 0,
        state: State::Free,
        ..held
    };
    folder.files.restore(vec![older.to_string()]);
    node.confirm(&held);
    alone(&node, &mut steps, Duration::from_secs(60)).await;
    assert!(node.is_held());
}

#[tokio::test(start_paused = true)]
async fn a_short_silence_costs_two_renames() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    assert!(votes(&node).await);
    together(&node, &mut steps, Duration::from_secs(1), LEVEL).await;
    assert!(is_held(&folder, 1), "the other node may be away again soon");
    together(&node, &mut steps, Duration::from_secs(60), LEVEL).await;
    assert_eq!(name(&folder), (2, State::Free));
    assert!(!node.is_held());
}

#[tokio::test(start_paused = true)]
async fn entries_on_their_way_do_not_keep_the_file() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    assert!(votes(&node).await);
    let behind = |lacks| Progress {
        level: LEVEL,
        lacks,
    };
    let time = Duration::from_secs(10);
    busy_together(&node, &mut steps, time, behind(100_000)).await;
    assert!(is_held(&folder, 1), "changes would wait for all of them");
    busy_together(&node, &mut steps, time, behind(500)).await;
    assert_eq!(name(&folder), (2, State::Free));
}

#[tokio::test(start_paused = true)]
async fn the_file_stays_until_the_other_node_has_everything() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    assert!(votes(&node).await);
    for behind in [
        Level::Leads {
            term: 5,
            other_has: Some(Position { term: 4, index: 9 }),
        },
        // The file has voted in term 5.
        Level::Follows { term: 5 },
    ] {
        together(&node, &mut steps, Duration::from_secs(20), behind).await;
        assert!(is_held(&folder, 1), "{behind:?}");
    }
    // It answers again when the other node is away.
    alone(&node, &mut steps, Duration::from_secs(1)).await;
    assert!(node.is_held());
    let follows = Level::Follows { term: 6 };
    together(&node, &mut steps, Duration::from_secs(5), follows).await;
    assert_eq!(name(&folder), (2, State::Free));
}

/// The status locks Raft's metrics first, and then the state. In the other order, both threads could wait for ever.
#[tokio::test(start_paused = true)]
async fn the_state_is_not_locked_while_raft_is_asked() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    assert!(votes(&node).await);
    let asked = AtomicU32::new(0);
    let progress = |_: VoteFileId, _: u64| {
        assert!(node.inner.try_lock().is_some());
        asked.fetch_add(1, Ordering::Relaxed);
        None
    };
    let kept = timeout(Duration::from_secs(5), node.keep(&mut steps, &progress)).await;
    assert!(kept.is_err() && asked.load(Ordering::Relaxed) > 0);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_ends_takes_no_file_and_gives_its_own_back() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    assert!(votes(&node).await);
    leave(&node, &mut steps).await;
    assert_eq!(name(&folder), (2, State::Free));
    advance(Duration::from_secs(60)).await;
    assert!(!votes(&node).await);
    assert_eq!(name(&folder), (2, State::Free));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_ends_tries_again_to_give_the_file_back() {
    for fail in [
        MemoryFolder::delay_next_rename,
        MemoryFolder::lose_next_answer,
    ] {
        let folder = folder().await;
        let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
        advance(START_TIME).await;
        assert!(votes(&node).await);
        fail(&folder.files);
        leave(&node, &mut steps).await;
        assert_eq!(name(&folder), (2, State::Free));
    }
}

/// Otherwise the file would have its name until the next poll, and its failure would stop the other node.
#[tokio::test(start_paused = true)]
async fn a_node_that_has_taken_the_file_unnoticed_finds_out_soon() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    advance(START_TIME).await;
    *folder.cached.lock() = Some(folder.files.names());
    assert!(!votes(&node).await);
    *folder.cached.lock() = None;
    assert!(is_held(&folder, 1) && !node.is_held());
    together(&node, &mut steps, Duration::from_secs(60), LEVEL).await;
    assert_eq!(name(&folder), (3, State::Free));
}

#[tokio::test(start_paused = true)]
async fn a_folder_that_hangs_blocks_only_its_thread() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Threads);
    advance(START_TIME).await;
    folder.hangs.store(true, Ordering::Relaxed);
    // openraft gives up a vote that takes too long.
    assert!(votes(&node).now_or_never().is_none());
    let mut heartbeats = link(&node, Purpose::Heartbeats);
    let heartbeat = heartbeats.append_entries(append(0), options());
    assert!(
        heartbeat.now_or_never().unwrap().is_err(),
        "it does not wait"
    );
    assert!(node.leave().now_or_never().is_some());
    advance(HANGS_AFTER).await;
    assert_eq!(node.unavailable_reason().unwrap(), "/nas does not answer");

    folder.hangs.store(false, Ordering::Relaxed);
    while node.inner().busy_since.is_some() {
        thread::sleep(Duration::from_millis(1));
    }
    assert!(node.is_held(), "the file was taken all the same");
}

#[tokio::test]
async fn the_file_answers_only_for_flushed_entries() {
    let (folder, disk) = (folder().await, MemoryDisk::new());
    let log = open_log(&disk, Work::Threads);
    let node = node_with(1, Arc::new(folder), log.clone(), Work::Threads);
    node.take();
    assert!(node.is_held());
    disk.slow_down(Duration::from_millis(50));
    for index in 0..3 {
        let entry = Entry {
            id: LogId { term: 5, index },
            payload: Bytes::from(vec![7; 1000]),
        };
        log.append(vec![entry], Box::new(|_| {})).unwrap();
        let mut entries = link(&node, Purpose::Calls);
        let answer = entries.append_entries(append(index), options()).await;
        assert!(answer.unwrap().is_ok());

        let after_power_cut = disk.fork();
        after_power_cut.crash(index);
        let last = open_log(&after_power_cut, Work::Inline).state().last;
        assert_eq!(last, Some(LogId { term: 5, index }));
    }
}

/// This node would not take it, so a test of the third vote must not succeed.
#[tokio::test(start_paused = true)]
async fn a_restored_file_is_not_found() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Inline);
    assert_eq!(node.look_for(FILE_ID).await.unwrap().number, 0);
    let backup = folder.files.names();
    advance(START_TIME).await;
    assert!(votes(&node).await);
    folder.files.restore(backup);
    let found = node.look_for(FILE_ID).await;
    let is_older = matches!(found, Err(FolderError::Older { known: 1, found: 0 }));
    assert!(is_older, "{found:?}");
}

#[tokio::test(start_paused = true)]
async fn two_nodes_race_in_their_folder() {
    let files = MemoryFolder::new();
    let folder = || TestFolder {
        files: files.connection(),
        ..TestFolder::default()
    };
    let nodes = [1, 2].map(|own| node(own, &folder(), Work::Inline));
    let deadline = Instant::now() + Duration::from_secs(20);
    let [one, two] = &nodes;
    let (one, two) = tokio::join!(
        one.race(1, 50, true, false, deadline),
        two.race(1, 50, false, false, deadline),
    );
    judge(&[one.unwrap(), two.unwrap()]).unwrap();
    assert!(files.names().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_race_that_runs_out_of_time_leaves_no_file() {
    let folder = TestFolder::default();
    let node = node(1, &folder, Work::Inline);
    // The other node does not take part.
    let deadline = Instant::now() + Duration::from_secs(5);
    let late = node.race(1, 50, true, false, deadline).await;
    assert!(matches!(late, Err(RaceError::Late)), "{late:?}");
    assert_eq!(folder.files.names(), [""; 0]);
}

#[tokio::test]
async fn a_folder_on_a_disk_of_this_machine_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let log = open_log(&MemoryDisk::new(), Work::Inline);
    let node = node_with(1, Arc::new(SharedFolder), log, Work::Inline);
    node.set_folder(Some(directory.path().to_owned()));
    let deadline = Instant::now() + Duration::from_secs(20);
    let refused = node.race(1, 50, true, false, deadline).await;
    assert!(matches!(refused, Err(RaceError::Local(_))), "{refused:?}");
}

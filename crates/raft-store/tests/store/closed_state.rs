//! The state database is closed between its jobs.

use std::fs;
use std::path::Path;

use raft_store::Environment;
use raft_store::disk::Work;
use test_support::size;

use crate::driver::{Node, open};
use crate::history::History;

/// A node with sled, whose calls return after the job of the state store.
fn opened(dir: &Path) -> Node {
    let work = Work::Inline;
    open(
        Environment {
            work,
            ..Environment::real()
        },
        dir,
    )
    .unwrap()
}

#[test]
fn no_file_of_the_database_stays_open_after_many_jobs() {
    let dir = tempfile::tempdir().unwrap();
    let (mut node, mut history) = (opened(dir.path()), History::new());
    node.vote(1).unwrap();
    let mut done = 0;
    for number in 0..size(20, 1000) {
        history.add(number);
        node.run(&history.entries[done..]).unwrap();
        done = history.entries.len();
    }
    let state = dir.path().join("raft/state");
    test_support::wait_for("the threads of sled close its files", || {
        let files = fs::read_dir("/proc/self/fd").unwrap().flatten();
        let mut files = files.filter_map(|file| fs::read_link(file.path()).ok());
        let open = files.find(|path| path.starts_with(&state));
        open.map_or(Ok(()), |path| Err(path.display().to_string()))
    });
    node.close();
    assert_eq!(
        opened(dir.path()).applied().digest(),
        history.model.digest()
    );
}

#[test]
fn a_database_that_is_damaged_while_closed_stops_the_node_and_is_rebuilt() {
    let damages: [fn(&Path); 2] = [
        |path| fs::remove_dir_all(path).unwrap(),
        |path| fs::write(path.join("db"), [0x55; 4096]).unwrap(),
    ];
    for damage in damages {
        let dir = tempfile::tempdir().unwrap();
        let (mut node, mut history) = (opened(dir.path()), History::new());
        node.vote(1).unwrap();
        history.add(0);
        node.run(&history.entries).unwrap();
        let done = history.entries.len();
        history.add(1);
        damage(&dir.path().join("raft/state/sm.1"));
        assert!(node.run(&history.entries[done..]).is_err());
        assert!(node.store.state.fault().borrow().is_some());
        drop(node);
        let mut node = opened(dir.path());
        node.commit(history.last()).unwrap();
        node.apply_committed().unwrap();
        assert_eq!(node.applied().digest(), history.model.digest());
    }
}

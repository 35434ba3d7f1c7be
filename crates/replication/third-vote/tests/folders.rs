//! One folder, as two machines see it. By default it is a local directory; `tests/nas` runs these tests on two mounts of one
//! server, each with its own cache: `ROUTER_HOSTS_VOTE_FOLDERS=/mnt/attic:/mnt/cellar`.

#![expect(
    clippy::unwrap_used,
    clippy::print_stderr,
    reason = "the helpers of these tests stop them where they fail, and tests/nas prints the times"
)]

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use third_vote::{
    FolderError, Pair, RaceResult, Racer, SharedFolder, State, Step, VoteFileId, VoteFolder, judge,
};

/// The folder of each machine. A local one is removed with the first value.
fn folders() -> (Option<tempfile::TempDir>, [PathBuf; 2]) {
    if let Ok(named) = std::env::var("ROUTER_HOSTS_VOTE_FOLDERS") {
        let (one, two) = named
            .split_once(':')
            .expect("two folders, with a colon between them");
        return (None, [one.into(), two.into()]);
    }
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().to_owned();
    (Some(dir), [path.clone(), path])
}

fn race(folder: &Path, own: u64) -> RaceResult {
    let mut racer = Racer::new(Arc::new(SharedFolder), folder.to_owned(), 9, own);
    if own == 1 {
        racer.prepare().unwrap();
    }
    while racer.step(200).unwrap() != Step::Over {
        thread::sleep(Duration::from_millis(1));
    }
    racer.finish()
}

#[test]
fn two_machines_race_and_each_rename_has_one_winner() {
    let (_dir, [one, two]) = folders();
    let results = thread::scope(|scope| {
        let one = scope.spawn(|| race(&one, 1));
        let two = scope.spawn(|| race(&two, 2));
        [one.join().unwrap(), two.join().unwrap()]
    });
    Racer::new(Arc::new(SharedFolder), one, 9, 1)
        .clean_up()
        .unwrap();
    for RaceResult {
        won,
        lost,
        slowest,
        total,
    } in &results
    {
        eprintln!(
            "won {}, lost {}, {total:?} in total, {slowest:?} at most",
            won.len(),
            lost.len()
        );
    }
    assert_eq!(judge(&results), Ok(()), "{results:?}");
}

/// A cached directory would show the last holder for up to a minute, and the other node could not take the file.
#[test]
fn each_machine_sees_at_once_what_the_other_renamed() {
    let (_dir, folders) = folders();
    let file_id = VoteFileId::new(0x5ea1);
    let mut id = 0;
    let mut nodes = folders.map(|folder| {
        id += 1;
        VoteFolder::new(Arc::new(SharedFolder), folder, file_id, id)
    });
    nodes[0].create(Pair::new(1, 2)).unwrap();
    let begun = Instant::now();
    for turn in 0..100 {
        let [one, two] = &mut nodes;
        let (holder, other, by) = if turn % 2 == 0 {
            (one, two, 1)
        } else {
            (two, one, 2)
        };
        let taken = holder.take(turn).unwrap();
        assert_eq!(taken.state, State::Held { by, since: turn });
        assert_eq!(other.poll().unwrap(), taken, "turn {turn}");
        assert!(matches!(
            other.take(turn),
            Err(FolderError::HeldByOther { .. })
        ));
        holder.give_back(&taken).unwrap();
    }
    eprintln!("100 turns took {:?}", begun.elapsed());
    nodes[0].delete().unwrap();
}

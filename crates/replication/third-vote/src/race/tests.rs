use std::path::Path;

use super::*;
use crate::MemoryFolder;

const ROUNDS: u32 = 100;

/// Two nodes that take turns, step by step, as in a simulation.
fn take_turns(accesses: [Arc<dyn FolderAccess>; 2]) -> [RaceResult; 2] {
    let mut id = 0;
    let mut racers = accesses.map(|access| {
        id += 1;
        Racer::new(access, "/nas".into(), 9, id)
    });
    racers[0].prepare().unwrap();
    for _ in 0..ROUNDS * 4 {
        for racer in &mut racers {
            racer.step(ROUNDS).unwrap();
        }
    }
    racers.map(Racer::finish)
}

#[test]
fn nodes_that_take_turns_meet() {
    let server = MemoryFolder::new();
    let results = take_turns([Arc::new(server.connection()), Arc::new(server.connection())]);
    assert_eq!(judge(&results), Ok(()), "{results:?}");
}

/// A folder that a program synchronises now and then: each node renames in its own copy.
#[derive(Debug)]
struct Synchronised {
    copy: MemoryFolder,
    other: MemoryFolder,
}

impl FolderAccess for Synchronised {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        self.copy.list(folder)
    }
    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        self.copy.rename(folder, from, to)?;
        // After each tenth number.
        if to.contains("0.") {
            self.other.restore(self.copy.names());
        }
        Ok(())
    }
    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        self.other.create(folder, name, text)?;
        self.copy.create(folder, name, text)
    }
    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        self.copy.remove(folder, name)
    }
    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        self.copy.is_local(folder)
    }
}

#[test]
fn a_synchronised_folder_is_refused() {
    let (one, two) = (MemoryFolder::new(), MemoryFolder::new());
    let accesses: [Arc<dyn FolderAccess>; 2] = [
        Arc::new(Synchronised {
            copy: one.clone(),
            other: two.clone(),
        }),
        Arc::new(Synchronised {
            copy: two,
            other: one,
        }),
    ];
    let results = take_turns(accesses);
    assert_eq!(judge(&results), Err(Fault::BothWon), "{results:?}");
}

#[test]
fn two_folders_are_refused() {
    let results = take_turns([Arc::new(MemoryFolder::new()), Arc::new(MemoryFolder::new())]);
    assert_eq!(judge(&results), Err(Fault::NotShared));
}

#[test]
fn a_race_is_judged_by_its_meetings() {
    let result = |won: &[u32], lost: &[u32]| RaceResult {
        won: won.to_vec(),
        lost: lost.to_vec(),
        ..RaceResult::default()
    };
    for (one, other, judged) in [
        (result(&[1, 2], &[3]), result(&[3], &[1, 2]), Ok(())),
        // A number that neither node has: its answer was lost.
        (result(&[1, 2], &[4, 5]), result(&[4], &[1, 2, 5]), Ok(())),
        (
            result(&[1, 2], &[]),
            result(&[3], &[1, 2]),
            Err(Fault::NeverMet),
        ),
        (
            result(&[1, 2, 3], &[4]),
            result(&[3, 4], &[1, 2]),
            Err(Fault::BothWon),
        ),
        (
            result(&[1, 2, 3], &[]),
            result(&[], &[]),
            Err(Fault::NotShared),
        ),
    ] {
        assert_eq!(
            judge(&[one.clone(), other.clone()]),
            judged,
            "{one:?} {other:?}"
        );
        assert_eq!(judge(&[other, one]), judged);
    }
}

#[test]
fn faults_that_a_cache_can_cause_name_the_mount_options_of_the_manual() {
    let manual = include_str!("../../../../../docs/high-availability/two-nodes.md");
    for option in ["`-o dir_cache=no`", "`-o nohandlecache`"] {
        assert!(manual.contains(option), "{option}");
        for fault in [Fault::NotShared, Fault::NeverMet] {
            assert!(fault.to_string().contains(option), "{fault}");
        }
    }
}

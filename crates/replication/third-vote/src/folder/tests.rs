use std::path::Path;

use super::*;
use crate::{MemoryFolder, SharedFolder};

const FILE_ID: VoteFileId = VoteFileId::new(5);

/// The file as node `own` reaches it, through a connection of its own.
fn node(own: u64, server: &MemoryFolder) -> VoteFolder {
    VoteFolder::new(Arc::new(server.connection()), "/nas".into(), FILE_ID, own)
}

/// A free file of the nodes 1 and 2, and both nodes.
fn two_nodes() -> (MemoryFolder, VoteFolder, VoteFolder) {
    let server = MemoryFolder::new();
    node(1, &server).create(Pair::new(1, 2)).unwrap();
    let (one, two) = (node(1, &server), node(2, &server));
    (server, one, two)
}

fn free(number: u64) -> VoteFile {
    VoteFile {
        file_id: FILE_ID,
        pair: Pair::new(1, 2),
        number,
        state: State::Free,
    }
}

fn held(number: u64, by: u64, since: u64) -> VoteFile {
    VoteFile {
        state: State::Held { by, since },
        ..free(number)
    }
}

fn names(files: &[VoteFile]) -> Vec<String> {
    files.iter().map(ToString::to_string).collect()
}

#[test]
fn one_node_takes_the_file_and_gives_it_back() {
    let (server, mut one, mut two) = two_nodes();
    let taken = one.take(100).unwrap();
    assert_eq!(taken, held(1, 1, 100));
    assert_eq!(two.poll().unwrap(), taken);
    assert!(matches!(
        two.take(101),
        Err(FolderError::HeldByOther { by: 1, since: 100 })
    ));
    assert_eq!(server.names(), names(&[taken]));

    one.give_back(&taken).unwrap();
    assert_eq!(two.take(102).unwrap(), held(3, 2, 102));
    assert!(matches!(
        one.give_back(&taken),
        Err(FolderError::NotRenamed)
    ));
    assert_eq!(server.names(), names(&[held(3, 2, 102)]));
}

#[test]
fn the_own_name_is_taken_by_another_rename_that_keeps_its_time() {
    let (server, mut before, _) = two_nodes();
    before.take(100).unwrap();
    assert_eq!(node(1, &server).take(500).unwrap(), held(2, 1, 100));
}

#[test]
fn a_missing_file_is_no_vote_and_is_never_created() {
    let (server, mut one, _) = two_nodes();
    let taken = one.take(100).unwrap();
    server.restore(vec!["photos".into(), "router-hosts-6.1-2.0.free".into()]);
    assert!(matches!(one.poll(), Err(FolderError::Missing)));
    assert!(matches!(one.take(101), Err(FolderError::Missing)));
    assert!(matches!(one.confirm(&taken), Err(FolderError::Missing)));
    assert!(matches!(
        one.give_back(&taken),
        Err(FolderError::NotRenamed)
    ));
    assert_eq!(server.names().len(), 2);
}

#[test]
fn two_names_and_foreign_copies_are_no_vote() {
    let copy = format!("{} (1)", free(0));
    for found in [
        names(&[free(0), free(1)]),
        vec![free(0).to_string(), copy.clone()],
        vec![copy],
    ] {
        let (server, mut one, _) = two_nodes();
        server.restore(found.clone());
        assert!(matches!(one.poll(), Err(FolderError::Several)), "{found:?}");
        assert!(
            matches!(one.take(1), Err(FolderError::Several)),
            "{found:?}"
        );
        assert_eq!(server.names(), found);
    }
}

#[test]
fn a_node_outside_the_pair_never_takes_the_file() {
    let (server, ..) = two_nodes();
    let mut three = node(3, &server);
    assert_eq!(three.poll().unwrap(), free(0));
    assert!(matches!(three.take(100), Err(FolderError::OtherPair)));
    assert_eq!(server.names(), names(&[free(0)]));
}

#[test]
fn a_lower_number_is_refused() {
    let (server, mut one, mut two) = two_nodes();
    let taken = one.take(100).unwrap();
    one.give_back(&taken).unwrap();
    assert_eq!(two.poll().unwrap(), free(2));
    server.restore(names(&[free(0)]));
    assert!(matches!(
        two.take(101),
        Err(FolderError::Older { known: 2, found: 0 })
    ));
    assert_eq!(server.names(), names(&[free(0)]));
}

#[test]
fn a_rename_that_arrives_late_changes_nothing() {
    let (server, mut one, mut two) = two_nodes();
    server.delay_next_rename();
    assert!(matches!(one.take(100), Err(FolderError::Folder { .. })));
    let taken = two.take(101).unwrap();
    server.carry_out_late();
    assert_eq!(server.names(), names(&[taken]));

    // The same with a file that is given back, by an earlier run of this node.
    server.delay_next_rename();
    assert!(matches!(
        two.give_back(&taken),
        Err(FolderError::Folder { .. })
    ));
    let again = node(2, &server).take(102).unwrap();
    server.carry_out_late();
    assert_eq!(server.names(), names(&[again]));
}

#[test]
fn a_lost_answer_takes_the_file_only_after_another_rename() {
    let (server, mut one, mut two) = two_nodes();
    server.lose_next_answer();
    assert!(matches!(one.take(100), Err(FolderError::Folder { .. })));
    assert!(matches!(
        two.take(101),
        Err(FolderError::HeldByOther { by: 1, .. })
    ));
    assert_eq!(one.take(102).unwrap(), held(2, 1, 100));
}

#[test]
fn a_server_that_is_off_gives_no_vote() {
    let (server, mut one, mut two) = two_nodes();
    let taken = one.take(100).unwrap();
    server.switch_off(true);
    assert!(matches!(two.poll(), Err(FolderError::Folder { .. })));
    assert!(matches!(
        one.confirm(&taken),
        Err(FolderError::Folder { .. })
    ));
    server.switch_off(false);
    assert_eq!(one.confirm(&taken).unwrap(), Confirmed::Same);
}

#[test]
fn a_restored_file_is_taken_again_by_its_holder() {
    let (server, mut one, _) = two_nodes();
    let taken = one.take(100).unwrap();
    assert_eq!(one.confirm(&taken).unwrap(), Confirmed::Same);
    for restored in [free(0), free(7), held(3, 1, 50)] {
        server.restore(names(&[restored]));
        let Confirmed::Again(again) = one.confirm(&taken).unwrap() else {
            panic!("{restored} was not taken again");
        };
        assert!(again.number > restored.number && again.number > taken.number);
        assert_eq!(again.state, taken.state);
        assert_eq!(server.names(), names(&[again]));
        assert_eq!(one.confirm(&again).unwrap(), Confirmed::Same);
    }
}

#[test]
fn a_holder_learns_that_a_copy_of_it_took_the_file() {
    let (server, mut one, _) = two_nodes();
    let taken = one.take(100).unwrap();
    let by_copy = node(1, &server).take(101).unwrap();
    assert_eq!(one.confirm(&taken).unwrap(), Confirmed::Copy(by_copy));
    assert_eq!(server.names(), names(&[by_copy]));
}

#[test]
fn a_holder_learns_that_the_other_node_took_a_restored_file() {
    let (server, mut one, mut two) = two_nodes();
    let taken = one.take(100).unwrap();
    server.restore(names(&[free(0)]));
    let other = two.take(101).unwrap();
    assert_eq!(one.confirm(&taken).unwrap(), Confirmed::Lost(other));
    assert_eq!(server.names(), names(&[other]));
}

#[test]
fn all_names_with_the_id_are_deleted() {
    let (server, mut one, _) = two_nodes();
    server.restore(vec![
        free(0).to_string(),
        format!("{}.bak", free(0)),
        "photos".into(),
    ]);
    one.delete().unwrap();
    one.delete().unwrap();
    assert_eq!(server.names(), ["photos"]);
}

/// A folder that answers "done" to every rename, as some clients do if the file is gone: `then` happens just before.
#[derive(Debug)]
struct AlwaysDone {
    server: MemoryFolder,
    then: VoteFile,
}

impl FolderAccess for AlwaysDone {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        self.server.list(folder)
    }
    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        self.server.restore(vec![self.then.to_string()]);
        self.server.rename(folder, from, to).ok();
        Ok(())
    }
    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        self.server.create(folder, name, text)
    }
    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        self.server.remove(folder, name)
    }
    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        self.server.is_local(folder)
    }
}

#[test]
fn a_rename_counts_only_if_the_folder_shows_it() {
    let (server, ..) = two_nodes();
    let then = held(1, 2, 99);
    let access = Arc::new(AlwaysDone {
        server: server.clone(),
        then,
    });
    let mut one = VoteFolder::new(access, "/nas".into(), FILE_ID, 1);
    assert!(matches!(one.take(100), Err(FolderError::NotRenamed)));

    // The holder finds a restored file, and the other node is a moment faster.
    server.restore(names(&[free(0)]));
    assert_eq!(one.confirm(&held(1, 1, 50)).unwrap(), Confirmed::Lost(then));
}

#[test]
fn a_real_folder_works_like_the_one_in_memory() {
    let dir = tempfile::tempdir().unwrap();
    let node = |own| VoteFolder::new(Arc::new(SharedFolder), dir.path().to_owned(), FILE_ID, own);
    let (mut one, mut two) = (node(1), node(2));
    one.create(Pair::new(1, 2)).unwrap();
    assert!(one.create(Pair::new(1, 2)).is_err());
    let taken = one.take(100).unwrap();
    assert!(matches!(
        two.take(100),
        Err(FolderError::HeldByOther { .. })
    ));
    one.give_back(&taken).unwrap();
    two.take(101).unwrap();
    two.delete().unwrap();
    assert!(matches!(one.poll(), Err(FolderError::Missing)));

    let gone = VoteFolder::new(Arc::new(SharedFolder), dir.path().join("gone"), FILE_ID, 1).poll();
    let error = gone.unwrap_err();
    assert_eq!(
        error.to_string(),
        format!("cannot read {}", dir.path().join("gone").display())
    );
}

//! The hosts file of a resolver with entries of its own, and of one that gets the entries of another.

use std::fs;
use std::sync::Arc;

use hosts::{
    Command, FollowedEntries, HostEdit, HostFields, HostPatch, Owner, ResolverEntries, Tags,
};
use publish::RealFiles;
use tokio::sync::watch;

use crate::support::{History, Publisher, options};

fn row(name: &str, kind: &str, data: &str, node: &str) -> HostFields {
    HostFields {
        tags: Tags::new(vec![Owner::of_resolver(node).tag()]).unwrap(),
        ..HostFields::parse_record(name, kind, data).unwrap()
    }
}

fn following(rows: Vec<HostFields>) -> ResolverEntries {
    let followed = FollowedEntries {
        edited: Default::default(),
        owner: Owner::of_resolver("a"),
        rows: Some(rows),
    };
    ResolverEntries {
        followed: Some(Arc::new(followed)),
        ..ResolverEntries::default()
    }
}

/// Removes the owner of the row with this name.
fn release(history: &mut History, name: &str) -> hosts::Revision {
    let id = history.projection.stored_at(&name.parse().unwrap())[0].id;
    let patch = HostPatch {
        tags: Some(Tags::default()),
        ..HostPatch::default()
    };
    history.accept(Command::Edits(vec![HostEdit::Update {
        id,
        patch,
        expected: None,
    }]))
}

#[tokio::test]
async fn the_file_follows_the_entries_of_the_resolver_and_the_owners_of_rows() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("hosts");
    let has = |name| fs::read_to_string(&path).unwrap().contains(name);
    let mut history = History::default();
    history.accept(Command::AddHost(row("own.lan", "A", "10.0.0.1", "a")));
    let revision = history.accept(Command::AddHost(row("other.lan", "A", "10.0.0.2", "b")));
    let entries = watch::Sender::new(following(Vec::new()));
    let mut options = options(&path);
    options.entries = entries.subscribe();
    let mut publisher = Publisher::start_with(Arc::new(RealFiles::new()), options, &history);
    let writes = publisher.until_at(revision).await.writes;
    assert!(!has("own.lan") && has("other.lan"));

    entries.send_replace(following(vec![row("other.lan", "A", "10.0.0.9", "a")]));
    publisher.until(|now| now.writes > writes).await;
    assert!(!has("other.lan"));

    let revision = release(&mut history, "own.lan");
    publisher.feed(&history);
    assert_eq!(publisher.until_at(revision).await.repairs, 0);
    assert!(has("own.lan"));
}

#[tokio::test]
async fn a_cname_is_in_the_file_while_it_is_followed() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("hosts");
    let mut history = History::of_lines("10.0.0.1 nas.lan\n");
    let revision = history.accept(Command::AddHost(row("files.lan", "CNAME", "nas.lan", "b")));
    let mut publisher = Publisher::start(Arc::new(RealFiles::new()), &path, &history);
    assert_eq!(publisher.until_at(revision).await.entries, Some(1));
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains("10.0.0.1 files.lan\n"), "{text}");

    let revision = release(&mut history, "files.lan");
    publisher.feed(&history);
    publisher.until_at(revision).await;
    assert_eq!(fs::read(&path).unwrap(), history.rendered());
}

#[tokio::test]
async fn the_rows_of_a_shared_list_leave_the_file_while_the_node_is_stopped() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("hosts");
    let history = History::of_lines(
        "10.0.0.1 nas.lan files.lan\n10.0.0.2 new.lan\n10.0.0.3 proxy.lan unlisted.lan\n",
    );
    let listed = [
        ("nas.lan", "10.0.0.1"),
        ("files.lan", "10.0.0.1"),
        ("new.lan", "10.0.0.9"),
        ("proxy.lan", "10.0.0.3"),
    ];
    let listed = listed.map(|(name, ip)| HostFields::parse_record(name, "A", ip).unwrap());
    let listed = watch::Sender::new(Arc::<[_]>::from(listed));

    // The second node knows nothing of the list, as one of version 0.8.
    for listed in [Some(listed.subscribe()), None] {
        let shares_list = listed.is_some();
        let mut options = options(&path);
        options.listed = listed;
        let mut publisher = Publisher::start_with(Arc::new(RealFiles::new()), options, &history);
        assert_eq!(publisher.until(|now| now.writes == 1).await.repairs, 0);
        assert_eq!(fs::read(&path).unwrap(), history.rendered());

        publisher.stop().await;
        let text = fs::read_to_string(&path).unwrap();
        assert_eq!(text.contains("10.0.0.1 "), !shares_list, "{text}");
        assert!(text.contains("10.0.0.2 new.lan\n"), "{text}");
        assert!(text.contains("10.0.0.3 proxy.lan unlisted.lan\n"), "{text}");
    }
}

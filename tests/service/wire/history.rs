//! The history service and reads of past revisions, by field numbers. Earlier clients do not know them, but other
//! clients may.

use super::{EarlierClient, Message, code, host, line};
use crate::support::Cluster;
use tonic::Code;

const HISTORY: &str = "router_hosts.history.v1.HistoryService";

/// Number of the field `at_revision`.
const AT: u64 = 103;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_show_the_hosts_as_they_were_after_a_revision() {
    let cluster = Cluster::of(1).await;
    let client = EarlierClient::of(&cluster);
    let nas = client.added(host("10.0.0.7", "nas.lan")).await;
    let first = nas.text(8).unwrap().parse::<i64>().unwrap();
    let id = nas.text(1).unwrap();
    let renamed = Message::new().text(1, &id).text(3, "attic.lan");
    client.call("UpdateHost", renamed).await.unwrap();
    client.added(host("10.0.0.8", "tv.lan")).await;

    for (at, expected) in [
        (0, vec![]),
        (first, vec!["10.0.0.7 nas.lan"]),
        (first + 1, vec!["10.0.0.7 attic.lan"]),
        (first + 2, vec!["10.0.0.7 attic.lan", "10.0.0.8 tv.lan"]),
    ] {
        for method in ["ListHosts", "SearchHosts"] {
            let request = Message::new().text(1, "lan").number(AT, at);
            let answers = client.all(method, vec![request]).await;
            let lines: Vec<_> = answers.iter().map(line).collect();
            assert_eq!(lines, expected, "{method} at {at}");
        }
        let request = Message::new().text(1, "csv").number(AT, at);
        let chunks = client.all("ExportHosts", vec![request]).await;
        let file: Vec<u8> = chunks.iter().flat_map(|chunk| chunk.bytes(1)).collect();
        let rows = String::from_utf8(file).unwrap().lines().skip(1).count();
        assert_eq!(rows, expected.len(), "at {at}");
    }
    let get = |at| Message::new().text(1, &id).number(AT, at);
    let seen = client.call("GetHost", get(first)).await.unwrap();
    assert_eq!(seen.message(1), Some(nas), "version and times differ");
    code(
        "before the host was added",
        client.call("GetHost", get(0)).await,
        Code::NotFound,
    );
    let future = client.call("GetHost", get(1_000_000)).await;
    code("a future revision", future, Code::InvalidArgument);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_are_listed_and_watched_by_field_numbers() {
    let cluster = Cluster::of(1).await;
    let client = EarlierClient::of(&cluster);
    let nas = client.added(host("10.0.0.7", "nas.lan")).await;
    let gone = Message::new().text(1, &nas.text(1).unwrap());
    client.call("DeleteHost", gone).await.unwrap();

    let list = format!("{HISTORY}/ListChanges");
    let answers = client.all(&list, vec![Message::new().and_unknown()]).await;
    let changes: Vec<_> = answers.iter().map(|one| one.message(1).unwrap()).collect();
    let [added, deleted] = &changes[..] else {
        panic!("{changes:?}");
    };
    assert_eq!(
        added.known(),
        [1, 3, 4, 5, 6, 7, 8, 10, 15, 16],
        "the first change has no previous revision"
    );
    assert_eq!(deleted.known(), [1, 2, 3, 4, 5, 6, 7, 8, 10, 15, 16]);
    assert_eq!(deleted.text(10).as_deref(), Some("10.0.0.9"));
    assert_eq!(added.text(6).as_deref(), Some("add"));
    assert!(added.text(4).unwrap().starts_with("editor:"));
    assert_eq!(added.message(8).unwrap().message(1), None);
    assert_eq!(added.message(8).unwrap().message(2), Some(nas.clone()));
    assert_eq!(
        deleted.number(2),
        added.number(1),
        "the revision of the change before"
    );
    assert_eq!(deleted.message(8).unwrap().message(1), Some(nas.clone()));
    let page = Message::new().number(1, added.number(1)).number(2, 5);
    let page = client.all(&list, vec![page.text(4, "nas.lan")]).await;
    assert_eq!(page, answers[1..]);

    let watch = format!("{HISTORY}/WatchChanges");
    let from = Message::new().number(1, 0);
    let mut watched = client.open(&watch, vec![from]).await.unwrap();
    let message = super::Fields::read(&watched.message().await.unwrap().unwrap());
    assert_eq!(message.known(), [1, 2]);
    assert!(message.number(2) >= deleted.number(1));

    let find = format!("{HISTORY}/FindRevision");
    let time = Message::new().message(1, &Message::new().number(1, 4_000_000_000));
    let found = client.call(&find, time).await.unwrap();
    assert_eq!(found.number(1), deleted.number(1));
    let none = client.call(&find, Message::new()).await;
    code("no time", none, Code::InvalidArgument);
    drop(watched);
    cluster.end().await;
}

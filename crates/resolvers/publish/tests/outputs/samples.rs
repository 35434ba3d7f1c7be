//! Sets of hosts, their published files, and what a reader must find in them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use super::records;
use super::support::{History, Publisher, options};
use publish::{Mode, PublishOptions, RealFiles, Work};

/// The addresses of each name.
pub(crate) type Answers = BTreeMap<String, BTreeSet<IpAddr>>;

/// Lines of others as in real files: CRLF, a comment longer than musl's line buffer, and a last line without a line
/// end.
pub(crate) fn system() -> String {
    let comment = "# by hand ".repeat(70);
    format!("127.0.0.1\tlocalhost\r\n{comment}\n10.9.9.9 theirs.lan")
}

/// The names and addresses that a reader should find.
pub(crate) fn expected(history: &History) -> Answers {
    let mut answers = Answers::new();
    for host in history.projection.hosts().filter(|host| host.enabled) {
        for name in host.names() {
            let addresses = answers.entry(name.as_str().to_owned()).or_default();
            addresses.insert(host.address().unwrap().ip());
        }
    }
    answers
}

/// Publishes `history` with comments and the options of a node.
pub(crate) fn publish(path: &Path, mode: Mode, history: &History) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    runtime.unwrap().block_on(async {
        let options = PublishOptions {
            mode,
            comments: true,
            work: Work::Threads,
            ..options(path)
        };
        let files = Arc::new(RealFiles::new());
        let mut publisher = Publisher::start_with(files, options, history);
        publisher.until(|now| now.writes == 1).await;
        publisher.stop().await;
    });
}

/// Returns the first names with wrong addresses.
pub(crate) fn differences(found: &Answers, expected: &Answers) -> Vec<String> {
    let wrong = expected
        .iter()
        .filter(|(name, addresses)| found.get(*name) != Some(addresses));
    wrong
        .take(5)
        .map(|(name, addresses)| format!("{name}: {addresses:?}, found {:?}", found.get(name)))
        .collect()
}

#[track_caller]
pub(crate) fn assert_finds(reader: &str, found: &Answers, expected: &Answers) {
    let different = differences(found, expected);
    assert!(different.is_empty(), "{reader}: {different:#?}");
}

pub(crate) fn sets() -> [(&'static str, String); 3] {
    let home = include_str!("../../../../../examples/home.hosts").to_owned();
    [
        ("home", home),
        ("misleading", records::misleading()),
        ("large", records::large()),
    ]
}

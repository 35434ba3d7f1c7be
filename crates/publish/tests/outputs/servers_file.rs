//! The servers file of dnsmasq.

use crate::support::{History, Publisher, options};
use hosts::{Command, HostFields};
use publish::servers_file::ServersFile;
use publish::{PublishOptions, Published, RealFiles};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;

/// Runs a publisher with the files `hosts` and `servers` in `folder` until it has published `history`.
async fn published(folder: &Path, servers: &str, history: &History) -> Published {
    let options = PublishOptions {
        servers_file: Some(ServersFile {
            path: folder.join(servers),
            server: "127.0.0.1:5300".parse().unwrap(),
        }),
        ..options(&folder.join("hosts"))
    };
    let mut publisher = Publisher::start_with(Arc::new(RealFiles::new()), options, history);
    let revision = history.projection.revision();
    publisher
        .until(|now| now.revision == revision && now.entries.is_some() && now.writes > 0)
        .await
}

fn history() -> History {
    let mut history = History::default();
    for (name, kind, data) in [
        ("nas.lan", "A", "10.0.0.7"),
        ("*.apps.lan", "A", "10.0.0.9"),
        ("*.apps.lan", "TXT", "a"),
        ("apps.lan", "TXT", "a"),
        ("7.0.0.10.in-addr.arpa", "PTR", "nas.lan"),
        ("nas.lan", "DHCID", r"\# 4 00000101"),
        ("off.lan", "TXT", "a"),
    ] {
        let record = HostFields::parse_record(name, kind, data).unwrap();
        let enabled = name != "off.lan";
        history.accept(Command::AddHost(HostFields { enabled, ..record }));
    }
    history
}

#[tokio::test]
async fn the_names_with_records_are_written_in_place_and_make_hooks_run() {
    let (folder, history) = (tempfile::tempdir().unwrap(), history());
    let path = folder.path().join("servers");
    let assert_written = || {
        let text = fs::read_to_string(&path).unwrap();
        let lines = [
            "server=/apps.lan/127.0.0.1#5300",
            "server=/*.apps.lan/127.0.0.1#5300",
        ];
        assert!(text.lines().skip(1).eq(lines), "{text}");
        fs::metadata(&path).unwrap()
    };
    published(folder.path(), "servers", &history).await;
    let created = assert_written();
    assert_eq!(created.mode() & 0o777, 0o644);
    // The hosts file is up to date, so only this file can count as a write.
    fs::write(&path, "# longer than the right content\n".repeat(20)).unwrap();
    assert_eq!(
        published(folder.path(), "servers", &history).await.writes,
        1
    );
    assert_eq!(assert_written().ino(), created.ino());
}

#[tokio::test]
async fn a_servers_file_that_cannot_be_written_does_not_hold_back_the_hosts_file() {
    let folder = tempfile::tempdir().unwrap();
    let state = published(folder.path(), "missing/servers", &history()).await;
    assert_eq!(state.error, None);
    assert!(
        state.warnings[0].starts_with("DNS records do not reach dnsmasq"),
        "{state:?}"
    );
    assert!(
        fs::read_to_string(folder.path().join("hosts"))
            .unwrap()
            .contains("nas.lan")
    );
}

//! The servers file of dnsmasq, and the aliases in the second hosts file.

use crate::support::{History, Publisher, options, pass, settle};
use dnsmasq::Settings;
use hosts::failover::{Check, FailoverCommand, Fault, Judgement, Mode, SetFailover, Timing};
use hosts::{Command, HostFields};
use publish::lease_file::{self, LeaseFile};
use publish::memory::MemoryFiles;
use publish::resolver_settings::ResolverSettings;
use publish::servers_file::{PortReach, PortTest, ServersFile};
use publish::{Files, PublishOptions, RealFiles, Work};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// A publisher with the files `hosts`, `servers` and `second` in one folder.
struct Node {
    publisher: Publisher,
    second: LeaseFile,
    settings: watch::Sender<Option<Arc<ResolverSettings>>>,
    is_open: watch::Sender<bool>,
    test_request: Arc<Notify>,
    port_passed: watch::Sender<Option<Instant>>,
}

impl Node {
    fn start(files: Arc<dyn Files>, folder: &Path, history: &History, is_open: bool) -> Self {
        let (settings, is_open) = (watch::Sender::default(), watch::Sender::new(is_open));
        let second = LeaseFile::new(folder.join("second"), Work::Inline);
        let test_request = Arc::default();
        let port_passed = watch::Sender::new(Some(Instant::now()));
        let options = PublishOptions {
            servers_file: Some(ServersFile {
                path: folder.join("servers"),
                records_copy: None,
                server: "127.0.0.1:5300".parse().unwrap(),
                sample: "port.check.lan".parse().unwrap(),
                local_hosts: true,
                has_aliases: true,
                leases: watch::Sender::default().subscribe(),
                settings: settings.subscribe(),
                is_open: is_open.subscribe(),
                reach: watch::channel(PortReach::Clear).1,
                port_test: Some(PortTest::new(
                    Arc::clone(&test_request),
                    port_passed.subscribe(),
                )),
            }),
            alias_file: Some(second.clone()),
            ..options(&folder.join("hosts"))
        };
        settings.send_replace(None);
        Self {
            publisher: Publisher::start_with(files, options, history),
            second,
            settings,
            is_open,
            test_request,
            port_passed,
        }
    }
}

fn history(records: &[&str]) -> History {
    let mut history = History::of_lines("10.0.0.1 db.lan\n10.0.0.2 db.lan\n");
    for record in records {
        let words: Vec<_> = record.split(' ').collect();
        let record = HostFields::parse_record(words[0], words[1], words[2]).unwrap();
        history.accept(Command::AddHost(record));
    }
    history
}

/// The lines of a file without comments, and without the sample.
fn lines(files: &MemoryFiles, path: &str) -> String {
    let text = String::from_utf8(files.bytes(Path::new(path)).unwrap()).unwrap();
    let lines = text
        .lines()
        .filter(|line| !line.starts_with('#') && !line.contains("check"));
    lines.collect::<Vec<_>>().join(", ")
}

#[tokio::test(start_paused = true)]
async fn the_lines_follow_the_port_and_the_settings_and_each_write_makes_hooks_run() {
    let (files, history) = (Arc::new(MemoryFiles::new()), history(&["a.lan TXT a"]));
    let node = Node::start(files.clone(), Path::new("/"), &history, false);
    let assert_has = async |expected: &str, writes: u64| {
        settle().await;
        pass(Duration::from_secs(2)).await;
        assert_eq!(lines(&files, "/servers"), expected);
        assert_eq!(node.publisher.now().writes, writes, "{expected}");
    };
    let set = |text: &str, problem: Option<&str>| {
        node.settings.send_replace(Some(Arc::new(ResolverSettings {
            settings: Settings::of_file(text),
            problem: problem.map(str::to_owned),
            ..ResolverSettings::default()
        })));
    };
    assert_has("server=/a.lan/127.0.0.1#0", 1).await;
    node.is_open.send_replace(true);
    let open = "server=/a.lan/127.0.0.1#5300";
    assert_has(open, 2).await;
    set("servers-file=/other\nlocal=/lan/", None);
    assert_has(open, 2).await;
    set("servers-file=/servers\nlocal=/lan/", Some("unreadable"));
    assert_has(open, 2).await;
    set("servers-file=/servers\nlocal=/lan/", None);
    let both = format!("{open}, server=/*.a.lan/");
    assert_has(&both, 3).await;
    let reads = files.reads();
    assert_has(&both, 3).await;
    assert_eq!(files.reads(), reads);
    files.put(Path::new("/servers"), b"");
    assert_has(&both, 4).await;
    // As `dns connect --undo` does before it restarts the node.
    files.remove(Path::new("/servers"));
    set("", None);
    pass(Duration::from_secs(2)).await;
    assert_eq!(files.bytes(Path::new("/servers")), None);
}

#[tokio::test(start_paused = true)]
async fn a_wildcard_that_dnsmasq_answers_gets_its_route_only_after_a_new_reply_from_the_port() {
    for (delay, writes) in [
        (Duration::from_millis(500), 1),
        (Duration::from_secs(60), 2),
    ] {
        let files = Arc::new(MemoryFiles::new());
        let mut history = history(&[]);
        let node = Node::start(files.clone(), Path::new("/"), &history, true);
        node.settings.send_replace(Some(Arc::new(ResolverSettings {
            settings: Settings::of_file("servers-file=/servers\naddress=/a.lan/10.0.0.9"),
            ..ResolverSettings::default()
        })));
        pass(Duration::from_secs(5)).await;
        let writes_before = node.publisher.now().writes;
        let has_route = || lines(&files, "/servers").contains("server=/*.a.lan/127.0.0.1#5300");

        let wildcard = HostFields::parse_record("*.a.lan", "A", "10.0.0.9").unwrap();
        history.accept(Command::AddHost(wildcard));
        node.publisher.feed(&history);
        tokio::time::sleep(delay).await;
        assert!(!has_route());

        node.test_request.notified().await;
        node.port_passed.send_replace(Some(Instant::now()));
        pass(Duration::from_secs(1)).await;
        assert!(has_route());
        assert_eq!(node.publisher.now().writes - writes_before, writes);
    }
}

#[tokio::test(start_paused = true)]
async fn an_added_line_is_hidden_although_another_file_is_unreadable() {
    let files = Arc::new(MemoryFiles::new());
    let history = history(&["*.a.lan A 10.0.0.8"]);
    let node = Node::start(files.clone(), Path::new("/"), &history, true);
    node.settings.send_replace(Some(Arc::new(ResolverSettings {
        settings: Settings::of_file("address=/*.a.lan/fallback.router-hosts.invalid/10.0.0.9"),
        problem: Some("unreadable".to_owned()),
        ..ResolverSettings::default()
    })));
    settle().await;
    pass(Duration::from_secs(2)).await;
    assert!(lines(&files, "/servers").contains("server=/*x.a.lan/127.0.0.1#5300"));
}

#[tokio::test(start_paused = true)]
async fn a_node_behind_its_hosts_file_parks_the_present_lines_until_its_port_is_open() {
    let files = Arc::new(MemoryFiles::new());
    files.put(Path::new("/hosts"), &History::of(9).rendered());
    files.put(Path::new("/servers"), b"server=/b.lan/127.0.0.1#5300\n");
    let node = Node::start(
        files.clone(),
        Path::new("/"),
        &history(&["a.lan TXT a"]),
        false,
    );
    settle().await;
    pass(Duration::from_secs(2)).await;
    assert_eq!(lines(&files, "/servers"), "server=/b.lan/127.0.0.1#0");
    node.is_open.send_replace(true);
    settle().await;
    assert_eq!(lines(&files, "/servers"), "server=/a.lan/127.0.0.1#5300");
    assert!(node.publisher.now().ahead);
}

#[tokio::test(start_paused = true)]
async fn a_failover_changes_an_alias_before_the_hosts_file_and_the_leases_stay() {
    let (files, mut history) = (
        Arc::new(MemoryFiles::new()),
        history(&["a.lan CNAME db.lan"]),
    );
    let pools = ["10.0.0.1", "10.0.0.2"].map(|it| vec![it.parse().unwrap()]);
    let check = Check {
        probe: "tcp:5432".parse().unwrap(),
        timing: Timing::new(None, None).unwrap(),
    };
    let name = "db.lan".parse().unwrap();
    let set = SetFailover::new(name, None, pools.into(), Some(check), Mode::Failback);
    history.accept(Command::Failover(FailoverCommand::Set(set.unwrap())));
    files.put(Path::new("/second"), b"10.0.0.8 old.lan\n");
    let mut node = Node::start(files.clone(), Path::new("/"), &history, true);
    node.publisher.until_at(history.projection.revision()).await;
    assert_eq!(
        lines(&files, "/second"),
        "10.0.0.8 old.lan, 10.0.0.1 db.lan a.lan"
    );

    let (leases, text) = watch::channel(Some("10.0.0.9 new.lan\n".to_owned()));
    let (stop, state) = (node.publisher.stop.clone(), watch::Sender::default());
    let mut writer = JoinSet::new();
    writer.spawn(lease_file::run(
        stop,
        text,
        state,
        files.clone(),
        node.second,
    ));
    settle().await;
    assert_eq!(
        lines(&files, "/second"),
        "10.0.0.9 new.lan, 10.0.0.1 db.lan a.lan"
    );

    let before = files.written().len();
    let target = history.projection.hosts().next().unwrap().target().unwrap();
    history.accept(Command::Judge(vec![Judgement {
        target,
        fault: Some(Fault::Refused),
        observations: Vec::new(),
    }]));
    let record = HostFields::parse_record("b.lan", "TXT", "b").unwrap();
    history.accept(Command::AddHost(record));
    node.publisher.feed(&history);
    let now = node.publisher.until_at(history.projection.revision()).await;
    assert_eq!(
        lines(&files, "/second"),
        "10.0.0.9 new.lan, 10.0.0.2 db.lan a.lan"
    );
    let order = ["/servers", "/second", "/hosts"].map(|path| files.bytes(Path::new(path)).unwrap());
    assert_eq!((&files.written()[before..], now.writes), (&order[..], 2));
    drop(leases);
    node.publisher.stop().await;
    writer.join_next().await.unwrap().unwrap().unwrap();
}

#[tokio::test]
async fn files_that_cannot_be_written_do_not_hold_back_the_hosts_file() {
    let (folder, history) = (
        tempfile::tempdir().unwrap(),
        history(&["a.lan CNAME db.lan"]),
    );
    let servers = folder.path().join("servers");
    fs::create_dir(&servers).unwrap();
    fs::create_dir(folder.path().join("second")).unwrap();
    let mut node = Node::start(Arc::new(RealFiles::new()), folder.path(), &history, true);
    let state = node.publisher.until_at(history.projection.revision()).await;
    assert!(
        state.warnings[0].starts_with("DNS records do not reach dnsmasq"),
        "{state:?}"
    );
    assert!(
        state.warnings[1].starts_with("the aliases of hosts do not reach"),
        "{state:?}"
    );
    assert_eq!(
        fs::read(folder.path().join("hosts")).unwrap(),
        history.rendered()
    );

    fs::remove_dir(&servers).unwrap();
    fs::write(&servers, "# longer than the right content\n".repeat(20)).unwrap();
    node.publisher.until(|now| now.warnings.len() == 1).await;
    let text = fs::read_to_string(&servers).unwrap();
    assert!(
        text.ends_with("server=/a.lan/127.0.0.1#5300 # in a hosts file\n"),
        "{text}"
    );
}

#[tokio::test(start_paused = true)]
async fn the_alias_of_a_completed_name_follows_the_settings() {
    let files = Arc::new(MemoryFiles::new());
    let history = history(&["tv A 10.0.0.3", "films.lan CNAME tv.lan"]);
    let node = Node::start(files.clone(), Path::new("/"), &history, true);
    settle().await;
    for (option, aliases) in [("expand-hosts", "10.0.0.3 tv films.lan"), ("", "")] {
        let writes = node.publisher.now().writes;
        node.settings.send_replace(Some(Arc::new(ResolverSettings {
            settings: Settings::of_file(&format!("servers-file=/servers\ndomain=lan\n{option}")),
            ..ResolverSettings::default()
        })));
        settle().await;
        pass(Duration::from_secs(2)).await;
        assert_eq!(lines(&files, "/second"), aliases);
        assert_eq!(node.publisher.now().writes, writes + 1);
    }
}

//! Tests of the configuration: defaults, errors, and the example in `deploy/node.toml`.

mod reference;
mod sample;

use super::validate::{DEFAULT_HEALTH, DEFAULT_LISTEN};
use super::*;
use publish::hooks::Event;
use publish::limits::HOOK_TIME;

#[test]
#[cfg(target_os = "linux")]
fn a_data_directory_on_tmpfs_is_detected() {
    let mut config = Config::parse(GOOD, Path::new("/node.toml"), |_| None).unwrap();
    for place in ["/", "/proc", "/dev/shm"] {
        let kind = std::process::Command::new("stat")
            .args(["-f", "-c", "%T", place])
            .output();
        let kind = String::from_utf8(kind.unwrap().stdout).unwrap();
        config.data_dir = Path::new(place).join("not/made/yet");
        assert_eq!(
            config.data_is_in_memory(),
            ["tmpfs\n", "ramfs\n"].contains(&kind.as_str()),
            "{place}: {kind}"
        );
    }
}

pub(super) const GOOD: &str = r#"
        [node]
        name = "attic"
        data_dir = "data"
        [hosts]
        path = "${OUT:-hosts}"
        [cluster]
        id = "01JD8Q0000000000000000000A"
        initial = [
          { id = 1, name = "attic", address = "attic.lan:50051" },
          { id = 2, name = "cellar", address = "cellar.lan:50051" },
        ]
        [tls]
        cert = "cert.pem"
        key = "key.pem"
        ca = "ca.pem"
    "#;

pub(super) fn parse(text: &str) -> Result<Config, String> {
    Config::parse(text, Path::new("/etc/router-hosts/node.toml"), |name| {
        (name == "NAME").then(|| "attic".to_owned())
    })
    .map_err(|error| error.to_string())
}

#[test]
fn a_minimal_file_gets_the_defaults() {
    let config = parse(GOOD).unwrap();
    assert_eq!(config.id, 1);
    assert_eq!(config.listen, "[::]:50051");
    // An upgrade must open no port to the network.
    assert!(config.health.as_deref().is_some_and(is_loopback));
    assert_eq!(config.advertise, "attic.lan:50051");
    assert_eq!(config.data_dir, Path::new("/etc/router-hosts/data"));
    assert_eq!(config.hosts_path, Path::new("/etc/router-hosts/hosts"));
    // The default must not remove lines that the system needs.
    assert_eq!(config.hosts_mode, Mode::Block);
    assert_eq!(config.raft.election_max, Duration::from_millis(450));
}

#[test]
fn a_node_that_has_joined_moves_with_its_ip_address() {
    for (stage, advertise, expected) in [
        (None, "10.0.0.9:1", "10.0.0.1:50051"),
        (Some(Stage::Belongs), "10.0.0.9:1", "10.0.0.9:1"),
        (Some(Stage::Belongs), "router.lan:1", "10.0.0.1:50051"),
    ] {
        let mut config = parse(GOOD).unwrap();
        config.initial[0].address = "10.0.0.1:50051".to_owned();
        (config.stage, config.advertise) = (stage, advertise.to_owned());
        assert_eq!(config.peer_address(), expected, "{stage:?} {advertise}");
    }
}

#[test]
fn a_file_may_have_the_encoding_and_line_ends_of_an_editor() {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().join("node.toml");
    let load = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        Config::load(&path).map(|config| config.name)
    };
    let text = format!("# Büro\n{GOOD}");
    let marked = format!("\u{feff}{text}");
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [
        utf16,
        format!("\u{feff}{}", text.replace('\n', "\r")).into_bytes(),
        [b"# B\xfcro\r\n", GOOD.as_bytes(), b"\0\0"].concat(),
    ] {
        assert_eq!(load(&bytes).unwrap(), "attic");
    }
    let damaged = [GOOD.as_bytes(), b"\n[log]\nlevel = '\0'"].concat();
    let line = GOOD.lines().count() + 2;
    let error = load(&damaged).unwrap_err().to_string();
    assert!(
        error.contains(&format!("line {line}: it has a NUL")),
        "{error}"
    );
}

#[test]
fn the_port_for_health_checks_can_be_off() {
    let text = GOOD.replace("[tls]", "[health]\nlisten = \"off\"\n[tls]");
    assert_eq!(parse(&text).unwrap().health, None);
}

#[test]
fn the_mode_whole_must_be_configured() {
    let text = GOOD.replace("[hosts]", "[hosts]\nmode = \"whole\"");
    assert_eq!(parse(&text).unwrap().hosts_mode, Mode::Whole);
}

#[test]
fn variables_come_from_the_environment() {
    let text = GOOD.replace(
        "\"attic\"\n        data_dir",
        "\"${NAME}\"\n        data_dir",
    );
    assert_ne!(text, GOOD);
    assert_eq!(parse(&text).unwrap().name, "attic");
    let empty = GOOD.replace("\"data\"", "\"${EMPTY:-data}\"");
    let path = Path::new("/etc/router-hosts/node.toml");
    let empty = Config::parse(&empty, path, |_| Some(String::new())).unwrap();
    assert_eq!(empty.data_dir, parse(GOOD).unwrap().data_dir);
    let missing = GOOD.replace("\"data\"", "\"${NOWHERE}\"");
    assert!(parse(&missing).unwrap_err().contains("NOWHERE"));
}

#[test]
fn every_error_names_its_key() {
    for (from, to, words) in [
        ("data_dir", "data_dri", "data_dir"),
        ("name = \"attic\"\n", "name = \"garage\"\n", "node.name"),
        ("01JD8Q0000000000000000000A", "x", "cluster.id"),
        ("id = 2", "id = 1", "unique"),
        ("id = 2", "id = 0", "begin at 1"),
        (
            "id = 2",
            "id = 4503599627370496",
            "`cellar`: ids end at 4503599627370495",
        ),
        ("attic.lan:50051", "attic.lan", "host:port"),
        (
            "[tls]",
            "[raft]\nheartbeat = \"5ms\"\n[tls]",
            "raft.heartbeat",
        ),
        (
            "[tls]",
            "[raft]\nelection_timeout = \"1ms\"\n[tls]",
            "raft.election_timeout",
        ),
        (
            "[tls]",
            "[snapshots]\nmax_count = 0\n[tls]",
            "snapshots.max_count",
        ),
        (
            "[tls]",
            "[snapshots]\nmax_count = 1001\n[tls]",
            "snapshots.max_count",
        ),
        (
            "[tls]",
            "[snapshots]\nmax_bytes = 16\n[tls]",
            "snapshots.max_bytes: must be 65536 to 1073741824",
        ),
        (
            "[tls]",
            "[snapshots]\nmax_age = \"59s\"\n[tls]",
            "snapshots.max_age",
        ),
        (
            "[tls]",
            "[snapshots]\nevery = \"59min\"\n[tls]",
            "snapshots.every: must be 1h to 3650days",
        ),
        (
            "[tls]",
            "[sessions]\nidle_timeout = \"59s\"\n[tls]",
            "sessions.idle_timeout: must be 1min to 1h",
        ),
        (
            "[tls]",
            "[sessions]\nidle_timeout = \"61min\"\n[tls]",
            "sessions.idle_timeout: must be 1min to 1h",
        ),
        (
            "[tls]",
            "[history]\nmax_changes = 0\n[tls]",
            "history.max_changes: must be 1 to 16384",
        ),
        (
            "[tls]",
            "[history]\nmax_bytes = 4\n[tls]",
            "history.max_bytes: must be 65536 to 67108864",
        ),
        (
            "[tls]",
            "[history]\nmax_age = \"59s\"\n[tls]",
            "history.max_age",
        ),
        (
            "[hosts]",
            "max_memory_bytes = 32\n[hosts]",
            "node.max_memory_bytes: must be 0 or at least 16777216",
        ),
        (
            "[tls]",
            "[raft]\nsnapshot_after = 1\n[tls]",
            "raft.snapshot_after",
        ),
        ("[hosts]", "[hosts]\nmode = \"half\"", "whole"),
        (
            "[hosts]",
            "site = \"a b\"\n[hosts]",
            "node.site: `a b` is not a site",
        ),
        (
            "[tls]",
            "[third_vote]\ncheck_interval = \"59s\"\n[tls]",
            "third_vote.check_interval: must be 1min to 24h",
        ),
        (
            "[tls]",
            "[log]\nlevel = \"inof\"\n[tls]",
            "log.level: `inof` is not a log level (did you mean `info`?)",
        ),
        (
            "[tls]",
            "[health]\nlisten = \"8054\"\n[tls]",
            "health.listen: `8054` is not `host:port`",
        ),
        (
            "[tls]",
            "[checks]\nallow = [\"10.0.0.0/33\"]\n[tls]",
            "checks.allow: `10.0.0.0/33` is not a network: write an address, or one with a prefix length",
        ),
        ("[node]", "[node", "line"),
    ] {
        let text = GOOD.replace(from, to);
        assert_ne!(text, GOOD, "{from}");
        let error = parse(&text).unwrap_err();
        assert!(error.contains(words), "{to}: {error}");
    }
}

const EXAMPLE: &str = include_str!("../../../../../deploy/node.toml");

#[test]
fn the_example_in_deploy_is_valid_and_documents_the_defaults() {
    let config = parse(EXAMPLE).unwrap();
    assert_eq!(config.id, 1);
    assert_eq!(config.data_dir, Path::new("/var/lib/router-hosts"));
    assert_eq!(config.listen, DEFAULT_LISTEN);
    assert_eq!(config.health.as_deref(), Some(DEFAULT_HEALTH));
    assert_eq!(
        config.raft,
        RaftTimings::for_cluster(config.cluster.as_u128())
    );
    assert_eq!(config.session_idle, hosts::limits::SESSION_IDLE);
    assert_eq!(config.log, LogConfig::default());
    assert!(EXAMPLE.contains(&format!("default_timeout = \"{HOOK_TIME:?}\"")));
    let events: Vec<_> = config.hooks.iter().map(|hook| hook.event).collect();
    assert_eq!(events, [Event::Success, Event::Failure]);
}

/// Earlier versions accepted keys that had no effect.
#[test]
fn every_key_of_a_node_has_an_effect() {
    let example: toml::Table = EXAMPLE.parse().unwrap();
    let taken = |table: &toml::Table| format!("{:?}", parse(&table.to_string()).unwrap());
    let before = taken(&example);
    // Hooks are tested in `hooks.rs`.
    for (name, keys) in example.iter().filter(|(name, _)| *name != "hooks") {
        for (key, value) in keys.as_table().unwrap() {
            let mut changed = example.clone();
            changed[name][key] = another(key, value);
            assert_ne!(taken(&changed), before, "{name}.{key}");
        }
    }
}

/// A different valid value of the key.
fn another(key: &str, value: &toml::Value) -> toml::Value {
    match value {
        toml::Value::Integer(_) if key == "max_memory_bytes" => (32_i64 << 20).into(),
        toml::Value::Integer(number) => (number + 1).into(),
        toml::Value::Boolean(is_so) => (!is_so).into(),
        toml::Value::Array(none) if none.is_empty() => match key {
            "origins" => vec!["https://dash.lan"].into(),
            "proxy" => vec!["10.0.0.1"].into(),
            _ => vec!["other.lan"].into(),
        },
        toml::Value::Array(members) => members[..2].to_vec().into(),
        toml::Value::String(text) => {
            match (key, humantime_serde::re::humantime::parse_duration(text)) {
                ("name", _) => "cellar".into(),
                ("site", _) => "berlin".into(),
                ("mode", _) => "block".into(),
                ("format", _) => "json".into(),
                ("level", _) => "debug".into(),
                ("heartbeat", _) => "90ms".into(),
                ("id", _) => "01JD8Q0000000000000000000B".into(),
                ("listen" | "advertise", _) => {
                    let other = text.replace("50051", "50052");
                    other.replace("8054", "8055").replace("8053", "8056").into()
                }
                (_, Ok(time)) => format!("{:?}", time + time / 4).into(),
                _ => format!("{text}.other").into(),
            }
        }
        other => panic!("{key} = {other}"),
    }
}

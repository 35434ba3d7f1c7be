//! Tests of settings, completion scripts, manual pages, and output on standard error.

use crate::pki::{Authority, Pair, Validity};
use crate::run::{ClientDir, Setup, end, start};
use std::fs;
use std::path::Path;
use std::process::Command;

#[test]
fn the_configuration_is_shown_with_its_sources_and_checked() {
    let bench = Setup::new();
    let shown = bench.run("config show --server a:1").json();
    assert_eq!(shown["settings"][0]["value"], "a:1");
    assert_eq!(shown["settings"][0]["source"], "flag");
    assert_eq!(shown["settings"][1]["source"], "file");
    let checked = bench.run("config check -q").json();
    assert_eq!(
        checked["identity"],
        "router-hosts://01ARYZ6S41TSV4RRFFQ69G5FAV/admin/alice"
    );
    bench
        .place
        .become_client(&bench.place.authority.client(Validity::Before));
    bench.run("config check -f json").refused(6, "TLS_EXPIRED");
    assert!(bench.node.calls().is_empty());
}

#[test]
fn config_check_finds_what_a_node_would_reject() {
    let bench = Setup::new();
    let place = &bench.place;
    let authority = &place.authority;
    let cluster = "router-hosts://01ARYZ6S41TSV4RRFFQ69G5FAV";
    for (pair, status, reason, words) in [
        (
            authority.client(Validity::Before),
            6,
            "TLS_EXPIRED",
            "2021-01-01",
        ),
        (
            authority.client(Validity::After),
            6,
            "TLS_NOT_YET_VALID",
            "2119-01-01",
        ),
        (
            Authority::new().client(Validity::Now),
            6,
            "TLS_UNKNOWN_CA",
            "is not signed by the configured CA",
        ),
        (
            authority.node(&["localhost"], Validity::Now),
            6,
            "TLS_CERTIFICATE_REFUSED",
            "cannot be used by a client",
        ),
        (
            authority.client_of(&format!("{cluster}/node/1"), Validity::Now),
            6,
            "TLS_CERTIFICATE_REFUSED",
            "is not a client",
        ),
        (
            authority.client_of("https://example.com/alice", Validity::Now),
            6,
            "TLS_CERTIFICATE_REFUSED",
            "is not a client",
        ),
        (
            Pair {
                key: authority.client(Validity::Now).key,
                ..authority.client(Validity::Now)
            },
            2,
            "TLS_FILES",
            "is not that of the certificate",
        ),
    ] {
        place.become_client(&pair);
        let ended = bench.run("config check -f json");
        ended.refused(status, reason);
        assert!(ended.stderr.contains(words), "{words}: {}", ended.stderr);
        assert!(!ended.error()["hint"].is_null(), "{}", ended.stderr);
    }
    for role in ["admin", "editor", "viewer"] {
        place.become_client(&authority.client_of(&format!("{cluster}/{role}/a"), Validity::Now));
        bench.run("config check -q").json();
    }
    assert!(bench.node.calls().is_empty());
}

#[test]
fn an_unknown_key_is_an_error_that_suggests_the_nearest_one() {
    let bench = Setup::new();
    let config = bench.place.write("typo.toml", "servers = []");
    let ended = crate::run::run(&config, &["config", "show", "-f", "json"], b"");
    ended.refused(2, "CONFIG");
    assert!(ended.stderr.contains("did you mean `server`?"));
    assert!(bench.node.calls().is_empty());
}

#[test]
fn completion_and_help_need_no_configuration() {
    let nowhere = Path::new("/nonexistent/client.toml");
    for shell in ["bash", "zsh", "fish"] {
        let ended = crate::run::run(nowhere, &["completion", shell], b"");
        assert_eq!(ended.status, 0, "{}", ended.stderr);
        assert!(ended.stdout.contains("router-hosts"));
    }
    for line in [
        &["--help"][..],
        &["--version"],
        &["host", "import", "--help"],
    ] {
        assert_eq!(crate::run::run(nowhere, line, b"").status, 0);
    }
    let ended = crate::run::run(nowhere, &["host", "list", "-f", "json"], b"");
    ended.refused(2, "CONFIG");
}

#[test]
fn completion_scripts_have_commands_and_flags() {
    let nowhere = Path::new("/nonexistent/client.toml");
    for shell in ["bash", "zsh", "fish"] {
        let script = crate::run::run(nowhere, &["completion", shell], b"").stdout;
        for word in ["host", "import", "--request-id", "conflict"] {
            let word = match shell {
                "fish" => word.trim_start_matches("--"),
                _ => word,
            };
            assert!(script.contains(word), "{shell}: {word}");
        }
    }
}

#[test]
fn manual_pages_are_written() {
    let place = ClientDir::new();
    let nowhere = Path::new("/nonexistent/client.toml");
    let directory = place.path("man/man1");
    let words = ["man", directory.to_str().unwrap(), "-f", "json"];
    let written = crate::run::run(nowhere, &words, b"").json();
    let files = written["files"].as_array().unwrap();
    assert!(files.len() > 20, "{written}");
    let page = fs::read_to_string(directory.join("router-hosts-host-add.1")).unwrap();
    assert!(page.contains("Add a host"), "{page}");
    let taken = place.write("taken", "a file");
    let words = ["man", taken.to_str().unwrap(), "-f", "json"];
    crate::run::run(nowhere, &words, b"").refused(1, "OUTPUT");
}

#[test]
fn quiet_prints_only_errors_and_verbose_logs_attempts() {
    let bench = Setup::new();
    let lines = "10.0.0.7 nas_1.lan\n";
    bench.place.write("odd.hosts", lines);
    let path = bench.place.path("odd.hosts");
    let import = format!("host import {}", path.display());
    let warned = bench.run(&format!("{import} -f json"));
    assert!(warned.stderr.contains("warnings:"), "{}", warned.stderr);
    for quiet in ["-q", "--quiet"] {
        let ended = bench.run(&format!("{import} -f json {quiet}"));
        assert_eq!((ended.status, ended.stderr.as_str()), (0, ""));
    }
    let down = crate::fake_server::unused_address();
    let list = |flag: &[&str]| {
        let words = [&["host", "list"], flag].concat();
        bench
            .place
            .run(&[&down, &bench.node.address], &words)
            .stderr
    };
    assert_eq!(list(&[]), "");
    for verbose in ["-v", "--verbose"] {
        let printed = list(&[verbose]);
        assert!(
            printed.contains(&down) && printed.contains("attempt failed"),
            "{printed}"
        );
    }
    assert!(list(&["-vv"]).contains(&bench.node.address));
}

#[test]
fn the_format_of_errors_comes_from_flags_then_the_environment() {
    let program = |arguments: &[&str], variables: &[(&str, &str)]| {
        let ended = Command::new(env!("CARGO_BIN_EXE_router-hosts"))
            .args(arguments)
            .env_clear()
            .envs(variables.iter().copied())
            .output()
            .unwrap();
        assert_eq!(ended.status.code(), Some(2));
        String::from_utf8(ended.stderr).unwrap()
    };
    let nowhere = ("ROUTER_HOSTS_CONFIG", "/nonexistent/client.toml");
    let printed = program(
        &["host", "list"],
        &[nowhere, ("ROUTER_HOSTS_FORMAT", "json")],
    );
    let printed: serde_json::Value = serde_json::from_str(&printed).unwrap();
    assert_eq!(printed["error"]["reason"], "CONFIG");
    let help = program(&[], &[]);
    assert!(
        help.contains("Usage:") && !help.starts_with("error"),
        "{help}"
    );

    let bench = Setup::new();
    let down = crate::fake_server::unused_address();
    let config = bench
        .place
        .configure(&[down.clone(), bench.node.address.clone()]);
    let ended = Command::new(env!("CARGO_BIN_EXE_router-hosts"))
        .args(["host", "list", "-v"])
        .env_clear()
        .env("ROUTER_HOSTS_CONFIG", config)
        .env("RUST_LOG", "error")
        .output()
        .unwrap();
    let printed = String::from_utf8(ended.stderr).unwrap();
    assert!(printed.contains(&down), "{printed}");
}

#[cfg(target_os = "linux")] // /dev/full
#[test]
fn a_closed_pipe_is_no_failure_and_a_full_disk_is_one() {
    let bench = Setup::new();
    bench.node.add_hosts(2_000);
    let config = bench
        .place
        .configure(std::slice::from_ref(&bench.node.address));
    for list in [["host", "list"], ["host", "export"]] {
        // The output is longer than the buffer of the pipe, and its reader is gone.
        let mut child = start(&config, &list);
        drop(child.stdout.take());
        let ended = end(child);
        assert_eq!((ended.status, ended.stderr.as_str()), (0, ""), "{list:?}");

        let printed = without_room(&config, &list.join(" "));
        assert!(
            printed.contains("cannot write to standard output"),
            "{printed}"
        );
    }
}

/// Standard error of a command whose output goes to a full disk.
#[cfg(target_os = "linux")] // /dev/full
fn without_room(config: &Path, line: &str) -> String {
    let full = fs::File::options().write(true).open("/dev/full").unwrap();
    let ended = Command::new(env!("CARGO_BIN_EXE_router-hosts"))
        .args(line.split_whitespace())
        .env_clear()
        .env("ROUTER_HOSTS_CONFIG", config)
        .stdout(full)
        .output()
        .unwrap();
    let printed = String::from_utf8(ended.stderr).unwrap();
    assert_eq!(ended.status.code(), Some(1), "{printed}");
    printed
}

#[cfg(target_os = "linux")] // /dev/full
#[test]
fn an_output_error_names_the_committed_change() {
    let bench = Setup::new();
    let config = bench
        .place
        .configure(std::slice::from_ref(&bench.node.address));
    for format in ["table", "json", "csv"] {
        let revision = bench.node.hosts() + 1;
        let add = format!("host add --ip 10.0.0.{revision} --hostname {format}.lan -f {format}");
        let printed = without_room(&config, &add);
        assert!(
            printed.contains(&format!("revision {revision} is committed")),
            "{printed}"
        );
    }
    // The message contains the token, which is needed to end the session.
    let printed = without_room(&config, "session start");
    let end = printed
        .split('`')
        .find(|part| part.starts_with("router-hosts session cancel"));
    bench
        .run(end.unwrap().strip_prefix("router-hosts ").unwrap())
        .json();
}

#[test]
fn flags_override_the_environment_which_overrides_the_file() {
    let bench = Setup::new();
    let place = &bench.place;
    place.configure(&[crate::fake_server::unused_address()]);
    for (from, to) in [
        ("client.pem", "own.pem"),
        ("client.key", "own.key"),
        ("ca.pem", "own-ca.pem"),
    ] {
        fs::rename(place.path(from), place.path(to)).unwrap();
    }
    let path = |name: &str| place.path(name).display().to_string();
    let (cert, key, ca) = (path("own.pem"), path("own.key"), path("own-ca.pem"));
    let config = path("client.toml");
    let run = |environment: &[(&str, &str)], flags: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_router-hosts"));
        let ended = command
            .args(["host", "list", "--config", &config])
            .args(flags)
            .env_clear()
            .envs(environment.iter().copied())
            .output()
            .unwrap();
        (
            ended.status.code(),
            String::from_utf8(ended.stdout).unwrap(),
        )
    };
    let files = ["--cert", &cert, "--key", &key, "--ca", &ca];
    let server = ["--server", &bench.node.address];
    assert_eq!(run(&[], &[]).0, Some(2), "the file names what is not there");
    assert_eq!(
        run(&[], &files).0,
        Some(5),
        "the file names a node that is down"
    );
    assert_eq!(
        run(&[], &[&files[..], &server].concat()),
        (Some(0), "[]\n".into())
    );
    let environment = [
        ("ROUTER_HOSTS_SERVER", bench.node.address.as_str()),
        ("ROUTER_HOSTS_CERT", &cert),
        ("ROUTER_HOSTS_KEY", &key),
        ("ROUTER_HOSTS_CA", &ca),
        ("ROUTER_HOSTS_FORMAT", "table"),
    ];
    assert_eq!(run(&environment, &[]), (Some(0), "no hosts\n".into()));
    assert_eq!(run(&environment, &["-f", "json"]), (Some(0), "[]\n".into()));
    let down = crate::fake_server::unused_address();
    assert_eq!(run(&environment, &["-s", &down]).0, Some(5));
}

/// Regression: some keys were accepted and had no effect.
#[test]
fn every_key_of_the_client_has_an_effect() {
    let bench = Setup::new();
    let whole = format!(
        "server = ['{}']\ncert = 'client.pem'\nkey = 'client.key'\nca = 'ca.pem'\nformat = 'csv'\n",
        bench.node.address
    );
    let list = |text: &str| {
        let config = bench.place.write("keys.toml", text);
        let ended = crate::run::run(&config, &["host", "list"], b"");
        (ended.status, ended.stdout)
    };
    let with_all = list(&whole);
    assert_eq!(with_all.0, 0);
    assert!(with_all.1.starts_with("id,ip_address,"), "{}", with_all.1);
    for line in whole.lines() {
        let without = whole.replace(&format!("{line}\n"), "");
        assert_ne!(list(&without), with_all, "{line}");
    }
    // The test covers all keys that the program knows.
    let config = bench.place.write("keys.toml", "colour = 1");
    let printed = crate::run::run(&config, &["config", "show"], b"").stderr;
    let known = printed
        .split("known keys are ")
        .nth(1)
        .unwrap()
        .lines()
        .next()
        .unwrap();
    assert_eq!(
        known.split(", ").count(),
        whole.lines().count(),
        "{printed}"
    );
}

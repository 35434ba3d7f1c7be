//! Tables of invalid arguments, settings, certificates and files, each with its exit status and a part of its message.
//! No row needs a node: nothing may be sent.

mod arguments;
mod node_config;
mod settings;

use crate::run::{ClientDir, end};
use arguments::ARGUMENTS;
use node_config::NODE_CONFIGS;
use serde_json::Value;
use settings::{ENVIRONMENT, HOSTS_FILES, SETTINGS};
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;

#[test]
fn every_invalid_argument_has_its_message() {
    let bench = Bench::new();
    bench.check(ARGUMENTS.iter().map(|(line, status, words)| {
        let words_typed = line.split(' ').filter(|word| !word.is_empty()).map(word);
        (*line, bench.command(words_typed.collect()), *status, *words)
    }));
}

#[test]
fn every_invalid_setting_has_its_message() {
    let bench = Bench::new();
    bench.check(
        SETTINGS
            .iter()
            .enumerate()
            .map(|(n, (text, status, words))| {
                let name = format!("bad-{n}.toml");
                bench.place.write(&name, word(text));
                let command = bench.command(vec!["host".into(), "list".into(), "-c".into(), name]);
                (*text, command, *status, *words)
            }),
    );
    bench.check(ENVIRONMENT.iter().map(|(name, value, status, words)| {
        let mut command = bench.command(vec!["host".into(), "list".into()]);
        command.env(name, word(value));
        (*value, command, *status, *words)
    }));
}

#[test]
fn invalid_hosts_files_are_refused_by_line_before_a_call() {
    let bench = Bench::new();
    bench.check(HOSTS_FILES.iter().enumerate().map(|(n, (text, words))| {
        let name = format!("bad-{n}.hosts");
        bench.place.write(&name, word(text));
        let command = bench.command(vec!["host".into(), "import".into(), name]);
        (*text, command, 2, *words)
    }));
}

#[test]
fn every_invalid_node_configuration_has_its_message() {
    let bench = Bench::new();
    bench.check(
        NODE_CONFIGS
            .iter()
            .enumerate()
            .map(|(n, (from, to, words))| {
                assert!(node_config::GOOD.contains(from), "{from}");
                let name = format!("bad-node-{n}.toml");
                let text = node_config::GOOD.replacen(from, &word(to), 1);
                bench.place.write(&name, text);
                let typed = ["config", "check", "--node", &name].map(str::to_owned);
                (*to, bench.command(typed.to_vec()), 2, *words)
            }),
    );
}

/// Files of a client whose nodes do not exist: a command that makes a call fails with another exit status.
struct Bench {
    place: ClientDir,
}

impl Bench {
    fn new() -> Self {
        let place = ClientDir::new();
        place.configure(&["127.0.0.1:1".to_owned()]);
        place.write("good.hosts", "10.0.0.7 nas.lan\n");
        place.write("large", vec![b'\n'; 1024 * 1024 + 1]);
        Self { place }
    }

    fn command(&self, arguments: Vec<String>) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_router-hosts"));
        command
            .args(arguments)
            .current_dir(self.place.path(""))
            .env_clear()
            .env("ROUTER_HOSTS_NO_LAN_PROBE", "1")
            .env("ROUTER_HOSTS_CONFIG", "client.toml")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// Runs every row with text and with JSON output, and reports all rows that fail.
    fn check<'a>(&self, rows: impl Iterator<Item = Row<'a>>) {
        let mut rows: Vec<_> = rows.collect();
        // The processes wait more than they work.
        let share = rows.len().div_ceil(4);
        let wrong: Vec<String> = thread::scope(|scope| {
            let parts: Vec<_> = rows
                .chunks_mut(share)
                .map(|part| scope.spawn(move || wrong_rows(part)))
                .collect();
            let ended = parts.into_iter().map(|part| part.join().unwrap());
            ended.flatten().collect()
        });
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
        let left: Vec<_> = fs::read_dir(self.place.path(""))
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|path| is_of_a_cluster(path))
            .collect();
        assert!(left.is_empty(), "{left:?}");
    }
}

/// What was typed or written, the command, its exit status, and a part of its message.
type Row<'a> = (&'a str, Command, i32, &'a str);

/// Runs these rows, and describes those that fail.
fn wrong_rows(rows: &mut [Row<'_>]) -> Vec<String> {
    let mut wrong = Vec::new();
    for (row, command, status, words) in rows {
        let ended = end(command.spawn().unwrap());
        let printed = &ended.stderr;
        let shown = |c: char| !c.is_control() || c == '\n';
        if ended.status != *status || !printed.contains(*words) {
            wrong.push(format!("{row}: {}, {printed}", ended.status));
        } else if !ended.stdout.is_empty() || printed.len() > 4096 || !printed.chars().all(shown) {
            wrong.push(format!("{row}: shows {printed:?} {:?}", ended.stdout));
        }
        // `serve` prints log lines, and no JSON.
        if row.starts_with("serve") || row.contains("-f ") || row.contains("--format") {
            continue;
        }
        if command
            .get_envs()
            .any(|(name, _)| name == "ROUTER_HOSTS_FORMAT")
        {
            continue;
        }
        command.args(["-f", "json"]);
        let ended = end(command.spawn().unwrap());
        let error: Result<Value, _> = serde_json::from_str(&ended.stderr);
        match error {
            Ok(error) if error["error"]["code"] == ended.status => {}
            _ => wrong.push(format!("{row}: with -f json: {:?}", ended.stderr)),
        }
    }
    wrong
}

/// Whether `dev` or `serve` created this path.
fn is_of_a_cluster(path: &Path) -> bool {
    path.is_dir() || path.ends_with("cluster.json")
}

/// Replaces the placeholders `{…}` by text that a table cannot contain.
fn word(text: &str) -> String {
    text.replace("{empty}", "")
        .replace("{esc}", "\u{1b}[2J")
        .replace("{newline}", "a\nb")
        .replace("{nbsp}", "\u{a0}")
        .replace("{long}", &"x".repeat(10_000))
}

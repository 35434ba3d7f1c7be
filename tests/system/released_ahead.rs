//! A node that a release has run with a clock 200 days ahead works again.
//!
//! All programs run an hour after the right time of `make_ahead.sh`, on whichever day the test runs.

use std::fs;
use std::process::Command;
use std::time::UNIX_EPOCH;

use rustix::process::Signal;
use serde_json::Value;
use test_support::{Process, needs, wait_for};

#[path = "../released/copy.rs"]
#[expect(dead_code, reason = "tests/released uses the rest")]
mod copy;

use copy::{Copy, answer_of, program, releases_with};

/// 2040-01-01, 13:00.
const NOW_SECONDS: i64 = 2_209_035_600;
const TODAY: &str = "2040-01-01T";

#[test]
fn a_node_of_a_release_whose_clock_was_ahead_has_right_ends_and_admits_a_node() {
    needs::programs(&["faketime"]);
    for release in releases_with("ahead") {
        let site = Site::new(Copy::of(&release.join("ahead")));
        let attic = site.serve("attic");
        let status = site.ask("attic", "cluster status");
        let days = status.get("stamp_ahead_seconds").and_then(Value::as_u64);
        assert_eq!(days.map(|seconds| seconds / 86_400), Some(199));

        let late = fs::read_to_string(site.copy.path("invitation")).unwrap();
        let refusal = site
            .run(&format!("cluster join {late} --dir late"))
            .unwrap_err();
        assert!(refusal.contains("invitation"), "{refusal}");
        site.has_right_ends();

        // The release has admitted and removed a node with this name.
        let invited = site.ask("attic", "cluster invite");
        assert!(text(&invited, "/ends_at").starts_with(TODAY), "{invited}");
        let place = "--dir cellar --name cellar --address 127.0.39.2:19052 --no-service";
        site.run(&format!(
            "cluster join {} {place}",
            text(&invited, "/token")
        ))
        .unwrap();
        let cellar = site.serve("cellar");
        wait_for("both nodes have the same state", || {
            let status = site.ask("attic", "cluster status");
            let is_equal = status.pointer("/nodes/0/digest") == status.pointer("/nodes/1/digest");
            is_equal.then_some(()).ok_or_else(|| status.to_string())
        });
        let listed = site.ask("attic", "cert list");
        let mut certificates = listed
            .get("certificates")
            .unwrap()
            .as_array()
            .unwrap()
            .iter();
        let own = certificates
            .find(|one| text(one, "/name") == "cellar" && text(one, "/state") == "valid")
            .unwrap();
        assert!(text(own, "/valid_until").starts_with("2041-02-04"), "{own}");

        // The times below the stamp are read from the state store, and from the Raft snapshot in a backup.
        let log = site.ask("attic", "log --limit 3");
        assert!(text(&log, "/0/changed_at").starts_with(TODAY), "{log}");
        site.ask("attic", "backup create cluster.backup");
        let key = site.ask("attic", "backup key").to_string();
        fs::write(site.copy.path("key.json"), key).unwrap();
        drop((cellar, attic));
        let attic = site.serve("attic");
        site.has_change("attic", &log);
        drop(attic);
        let place = "--dir new --name new --address 127.0.39.2:19051 --no-service";
        let restore = "cluster init --restore cluster.backup --recovery-key-file key.json";
        site.run(&format!("{restore} {place}")).unwrap();
        let _new = site.serve("new");
        site.has_change("new", &log);
        let restored = site.ask("new", "log --limit 1");
        assert!(
            text(&restored, "/0/changed_at").starts_with(TODAY),
            "{restored}"
        );
    }
}

/// The machines in a copy, and the environment that sets their clocks.
struct Site {
    copy: Copy,
    clock: [(&'static str, String); 3],
}

/// A node that stops in good order when it is dropped.
struct Node(Process);

impl Site {
    fn new(copy: Copy) -> Self {
        // `faketime` itself would stand between the test and a node.
        let words = ["-m", "-f", "+0", "printenv", "LD_PRELOAD"];
        let library = Command::new("faketime")
            .args(words)
            .output()
            .unwrap()
            .stdout;
        let real = UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed();
        let clock = [
            (
                "LD_PRELOAD",
                String::from_utf8(library).unwrap().trim().to_owned(),
            ),
            ("FAKETIME", format!("{:+}", NOW_SECONDS - real)),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
        ];
        Self { copy, clock }
    }

    fn program(&self, line: &str) -> Command {
        let mut command = program(&line.split_whitespace().collect::<Vec<_>>());
        command
            .envs(self.clock.clone())
            .current_dir(self.copy.root());
        command
    }

    fn run(&self, line: &str) -> Result<Value, String> {
        answer_of(self.program(line))
    }

    #[track_caller]
    fn ask(&self, node: &str, line: &str) -> Value {
        self.run(&format!("--config {node}/client.toml {line}"))
            .unwrap()
    }

    fn serve(&self, node: &str) -> Node {
        let mut command = self.program(&format!("serve --config {node}/node.toml"));
        let process = Process::logged(&mut command, self.copy.path(&format!("{node}.log")));
        let list = format!("--config {node}/client.toml host list");
        wait_for("the node answers", || self.run(&list));
        Node(process)
    }

    /// Checks that a new host and a new token end on time, and that the expiry leaves the host that ends later.
    fn has_right_ends(&self) {
        let token = self.ask("attic", "token create ci --role viewer --expires 2h");
        assert!(text(&token, "/expires_at").starts_with(TODAY), "{token}");
        self.ask(
            "attic",
            "host add guest.home.arpa 192.168.7.82 --expires 1s",
        );
        wait_for("the host has expired", || {
            let last = self.ask("attic", "log --limit 1");
            let is_expiry = text(&last, "/0/action") == "expire";
            is_expiry.then_some(()).ok_or_else(|| last.to_string())
        });
        self.ask("attic", "host get lodger.home.arpa");
        self.ask("attic", "snapshot create");
        let snapshots = self.ask("attic", "snapshot list").to_string();
        assert!(snapshots.contains("right clock"), "{snapshots}");

        self.ask(
            "attic",
            "host add a.home.arpa 192.168.7.30 --wait=published",
        );
        let file = fs::read_to_string(self.copy.path("attic/hosts")).unwrap();
        assert!(
            file.contains("tv.home.arpa\n192.168.7.30 a.home.arpa"),
            "{file}"
        );
    }

    /// Checks that the history of `node` has the first change of `log`.
    fn has_change(&self, node: &str, log: &Value) {
        let found = self.ask(node, "log");
        assert!(
            found.as_array().unwrap().contains(log.get(0).unwrap()),
            "{found}"
        );
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if self.0.runs() {
            self.0.signal(Signal::TERM);
            self.0.wait().ok();
        }
    }
}

fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value
        .pointer(pointer)
        .and_then(Value::as_str)
        .unwrap_or_default()
}

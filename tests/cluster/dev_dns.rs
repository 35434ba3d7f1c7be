//! DNS for tests: `dev --dns` and `--detach`, `chaos dns`, and their assertions.

use std::fs;
use std::net::UdpSocket;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::support::{ClusterPermit, CommandOutput, binary, output_within, wait_for};

const LIMIT: Duration = Duration::from_secs(120);

/// A directory for a detached cluster, which is stopped when this is dropped.
struct Lab {
    dir: TempDir,
    /// A test takes one permit, also for two clusters.
    _slot: Option<ClusterPermit>,
}

impl Lab {
    fn new() -> Self {
        Self {
            dir: tempfile::tempdir().unwrap(),
            _slot: Some(ClusterPermit::take()),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn run_words(&self, words: &[&str]) -> CommandOutput {
        let mut command = binary(["--format", "json"]);
        command
            .args(words)
            .current_dir(self.dir.path())
            .env("ROUTER_HOSTS_DEV", "lab");
        if ["host", "record", "failover"].contains(&words[0]) {
            command.env("ROUTER_HOSTS_CONFIG", "lab/client.toml");
        }
        CommandOutput::of(output_within(&mut command, LIMIT))
    }

    fn run(&self, line: &str) -> CommandOutput {
        self.run_words(&line.split(' ').collect::<Vec<_>>())
    }

    #[track_caller]
    fn ok(&self, line: &str) -> CommandOutput {
        let output = self.run(line);
        assert_eq!(output.status, 0, "{line}: {output:?}");
        output
    }

    #[track_caller]
    fn fails(&self, line: &str, status: i32, words: &str) {
        let output = self.run(line);
        let is_expected = output.status == status && output.stderr.contains(words);
        assert!(is_expected, "{line}: {output:?}");
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        self.run("dev stop");
    }
}

#[test]
fn a_detached_cluster_answers_queries_with_faults_until_it_is_stopped() {
    let lab = Lab::new();
    let start = "dev --dns 127.0.0.1:0 --zone test --detach --ready-file c.json --dir lab --hook";
    let hook = "echo \"$ROUTER_HOSTS_NODE\" >>hooks";
    let started = lab.run_words(&start.split(' ').chain([hook]).collect::<Vec<_>>());
    let ready: Value = serde_json::from_slice(&fs::read(lab.path("c.json")).unwrap()).unwrap();
    assert_eq!(started.json(), ready);
    lab.fails("dev --detach --ready-file c.json --dir lab", 3, "runs in");
    assert!(lab.path("c.json").exists());

    let right = "assert resolves app.test 10.0.0.9";
    lab.fails(right, 1, "has NXDOMAIN instead of 10.0.0.9");
    lab.ok("host add app.test 10.0.0.9 --wait");
    lab.ok(&format!("{right} --junit r.xml"));
    assert!(
        fs::read_to_string(lab.path("r.xml"))
            .unwrap()
            .contains("resolves app.test")
    );
    lab.fails(
        "assert resolves app.test 10.0.0.9 fd00::9",
        1,
        "no address instead of fd00::9",
    );
    wait_for("each node has run the hook", || {
        let text = fs::read_to_string(lab.path("hooks")).unwrap_or_default();
        ["n1", "n2", "n3"]
            .iter()
            .all(|node| text.contains(node))
            .then_some(())
            .ok_or(text)
    });

    let direct = format!(
        "{right} --server {}",
        ready["nodes"][1]["dns"].as_str().unwrap()
    );
    lab.ok("record add www.test CNAME app.test --wait");
    let alias = "assert resolves www.test 10.0.0.9";
    lab.ok("chaos dns * --refused --for 1h");
    lab.fails(alias, 1, "REFUSED");
    let shortened = lab.ok("chaos dns * --refused --for 200ms").json();
    assert_eq!(shortened["faults"][0]["detail"], "refused for 200ms");
    lab.ok(&format!("{alias} --within 60s"));
    for (fault, status, words) in [
        ("--nxdomain", 1, "NXDOMAIN"),
        ("--servfail", 1, "SERVFAIL"),
        (
            "--answer 10.0.0.9,10.0.0.66",
            1,
            "10.0.0.9, 10.0.0.66 instead of",
        ),
    ] {
        lab.ok(&format!("chaos dns app.test {fault}"));
        lab.fails(right, status, words);
        lab.fails(alias, status, words);
        lab.ok(&direct);
    }
    lab.ok("chaos dns app.test --timeout");
    lab.fails(
        &format!("{right} --timeout 200ms"),
        5,
        "no reply within 200ms",
    );
    assert_eq!(
        lab.ok("chaos status").json()["faults"][0]["seen"],
        "1 query"
    );
    lab.ok("chaos dns *.test --delay 300ms");
    assert_eq!(
        lab.ok("chaos heal app.test").json()["faults"][0]["detail"],
        "timeout"
    );
    let began = Instant::now();
    lab.ok(right);
    assert!(began.elapsed() >= Duration::from_millis(300));

    lab.ok("chaos dns app.test --stale");
    lab.ok("host update app.test --ip 10.0.0.10 --wait");
    lab.ok(right);
    assert_eq!(
        lab.ok("chaos heal").json()["faults"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
    let moved = "assert resolves app.test 10.0.0.10";
    for fault in ["pause n1", "kill n2"] {
        lab.ok(&format!("chaos {fault}"));
        lab.ok(moved);
    }
    lab.ok("chaos kill n3");
    lab.fails(moved, 1, "SERVFAIL");

    lab.ok("dev stop");
    assert!(!lab.path("c.json").exists());
    UdpSocket::bind(ready["dns"].as_str().unwrap()).unwrap();
    lab.fails("dev stop", 5, "NOT_RUNNING");
}

/// The value of `key` in each listed query.
fn queries(lab: &Lab, selection: &str, key: &str) -> Vec<String> {
    let list = lab.ok(&format!("chaos dns --queries {selection}")).json();
    let value = |query: &Value| query[key].as_str().unwrap_or("-").to_owned();
    list["queries"]
        .as_array()
        .unwrap()
        .iter()
        .map(value)
        .collect()
}

/// Asks for the A records of a name in wire format, as a program under test does.
fn send_query(ready: &Value, name: &[u8]) -> UdpSocket {
    let client = UdpSocket::bind("127.0.0.1:0").unwrap();
    client.connect(ready["dns"].as_str().unwrap()).unwrap();
    client.set_read_timeout(Some(LIMIT)).unwrap();
    let query = [b"\0\x07\x01\0\0\x01\0\0\0\0\0\0", name, b"\0\0\x01\0\x01"].concat();
    client.send(&query).unwrap();
    client
}

fn response_code(ready: &Value, name: &[u8]) -> char {
    let mut reply = [0; 512];
    send_query(ready, name).recv(&mut reply).unwrap();
    char::from(b'0' + (reply[3] & 0x0f))
}

const DB: &[u8] = b"\x02db\x03lan";

#[test]
fn an_assertion_sees_a_fault_and_leaves_it_to_the_program() {
    let lab = Lab::new();
    let ready = lab
        .ok("dev --nodes 1 --dns 127.0.0.1:0 --detach --dir lab")
        .json();
    lab.ok("host add db.lan 10.0.0.9 --wait");
    let (fault, resolves) = (
        "chaos dns db.lan --servfail --times 2",
        "assert resolves db.lan 10.0.0.9",
    );
    let program = || {
        (0..3)
            .map(|_| response_code(&ready, DB))
            .collect::<String>()
    };

    lab.ok(fault);
    lab.fails(resolves, 1, "SERVFAIL");
    lab.ok(&format!(
        "{resolves} --within 60s --server {}",
        ready["dns"].as_str().unwrap()
    ));
    lab.ok("assert queried db.lan --at-most 0");
    assert_eq!(program(), "220");
    lab.ok("assert queried db.lan --at-least 3 --at-most 3");
    let list = lab.ok("chaos dns --queries").json();
    let marks = list["queries"]
        .as_array()
        .unwrap()
        .iter()
        .map(|query| query["assertion"] == true);
    assert_eq!(
        marks.collect::<Vec<_>>(),
        [true, true, true, false, false, false]
    );

    // A fault that the program has used up is over for an assertion, too.
    lab.ok(fault);
    assert_eq!(program(), "220");
    lab.ok(resolves);
    assert_eq!(lab.ok("chaos heal").stderr, "");

    lab.ok(fault);
    lab.fails(resolves, 1, "SERVFAIL");
    lab.ok("chaos dns db.lan --refused");
    assert_eq!(program(), "555");
    let warning = "warning: no query has met the fault db.lan servfail (2 times)\n";
    assert_eq!(lab.ok("chaos heal").stderr, warning);
    assert_eq!(lab.ok("chaos heal").stderr, "");
}

#[test]
fn a_fault_affects_a_share_of_the_queries_and_all_are_listed() {
    let lab = Lab::new();
    lab.fails("assert queried db.lan", 5, "NOT_RUNNING");
    let ready = lab
        .ok("dev --nodes 1 --dns 127.0.0.1:0 --detach --dir lab")
        .json();
    let ask = |name: &[u8]| response_code(&ready, name);
    lab.ok("host add db.lan 10.0.0.9 --wait");
    lab.ok("record add www.lan CNAME db.lan --wait");
    lab.fails(
        "assert queried db.lan",
        1,
        "0 queries for db.lan instead of at least 1",
    );
    assert_eq!(lab.ok("assert queried db.lan --at-most 0").stderr, "");
    let typo = lab.ok("assert queried db.lna --at-most 0").stderr;
    assert!(typo.contains("warning: nothing answers db.lna"), "{typo}");

    lab.ok("chaos dns db.lan --truncate");
    lab.ok("assert resolves db.lan 10.0.0.9");
    assert_eq!(queries(&lab, "db.lan", "transport"), ["udp", "tcp"]);
    assert_eq!(queries(&lab, "db.lan", "result"), ["truncated", "noerror"]);
    assert_eq!(queries(&lab, "db.lan", "fault"), ["truncate", "-"]);
    assert_eq!([ask(DB), ask(DB)], ['0'; 2]);
    lab.ok("assert queried db.lan --at-least 2 --at-most 2 --since 1h");
    lab.ok("assert queried db.lan --type aaaa --at-most 0");

    // The fates are the same in every run and every version.
    for _ in 0..2 {
        lab.ok("chaos dns db.lan --servfail --probability 30% --seed 7");
        let fates: String = (0..20).map(|_| ask(DB)).collect();
        assert_eq!(fates, "00000220202000000000");
    }
    lab.ok("chaos heal");
    // The fault covers the alias and its target, and counts each query once.
    lab.ok("chaos dns *.lan --refused --times 2 --type A");
    let fates: String = (0..4).map(|_| ask(b"\x03www\x03lan")).collect();
    assert_eq!(fates, "5500");
    lab.ok("chaos dns db.lan --nxdomain --times 1");
    assert_eq!(ask(b"\x03www\x03lan"), '3');
    lab.ok("assert queried db.lan --fault nxdomain --at-least 1 --at-most 1");

    assert_eq!(ask(b"\x05=<&\"\n\x04test"), '3');
    lab.fails(
        "assert queried *.test --at-most 0 --junit r.xml",
        1,
        "at most 0",
    );
    let report = fs::read_to_string(lab.path("r.xml")).unwrap();
    let failure = r"the last was for \061\060\038\034\010.test</failure>";
    assert!(
        report.contains("\"queried *.test\"") && report.contains(failure),
        "{report}"
    );

    for (line, words) in [
        ("chaos dns --servfail", "NAME"),
        ("chaos dns --queries --times 2", "--times"),
        ("chaos dns db.lan --servfail --seed 2", "--probability"),
        ("chaos dns db.lan --servfail --since 1s", "with --queries"),
        (
            "chaos dns db.lan --answer 10.0.0.1 --type MX",
            "affects no query",
        ),
        (
            "assert queried db.lan --at-least 2 --at-most 1",
            "no number",
        ),
    ] {
        lab.fails(line, 2, words);
    }
}

#[test]
fn queries_are_selected_by_result_and_fault_and_a_limit_is_watched() {
    let lab = Lab::new();
    let ready = lab
        .ok("dev --nodes 1 --dns 127.0.0.1:0 --detach --dir lab")
        .json();
    lab.ok("host add db.lan 10.0.0.9 --wait");
    for (name, is_unknown) in [
        ("db.lna", true),
        ("*.lna", true),
        ("*", false),
        ("*.lan", false),
        ("db.lan", false),
    ] {
        let output = lab.ok(&format!("chaos dns {name} --servfail --times 1"));
        assert_eq!(
            output.stderr.contains("nothing answers"),
            is_unknown,
            "{output:?}"
        );
    }
    let (lookup, queried) = (|| response_code(&ready, DB), "assert queried db.lan");
    assert_eq!(lookup(), '2');
    lab.fails(
        &format!("{queried} --result noerror"),
        1,
        "0 queries for db.lan with the result noerror",
    );
    assert_eq!([lookup(), lookup()], ['0'; 2]);
    for (selection, count) in [
        ("--result NOERROR", 2),
        ("--fault none", 2),
        ("--fault servfail", 1),
        ("--fault servfail --result noerror", 0),
    ] {
        lab.ok(&format!(
            "{queried} {selection} --at-least {count} --at-most {count}"
        ));
    }
    lab.fails(
        &format!("{queried} --result fine --at-most 0"),
        2,
        "noerror",
    );

    let began = Instant::now();
    lab.ok(&format!("{queried} --at-most 3 --within 1s"));
    assert!(began.elapsed() >= Duration::from_secs(1));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            lab.fails(
                &format!("{queried} --at-most 4 --within 1h"),
                1,
                "at most 4",
            )
        });
        assert_eq!([lookup(), lookup()], ['0'; 2]);
    });

    // A late or empty reply is no proof of an address, and an old answer that is still right is no fault.
    let answered = |count| {
        lab.ok(&format!(
            "{queried} --answered --at-least {count} --at-most {count}"
        ))
    };
    lab.ok("chaos dns db.lan --delay 10ms");
    assert_eq!(lookup(), '0');
    answered(4);
    lab.ok("chaos heal");
    lab.ok("chaos dns db.lan --stale");
    assert_eq!(lookup(), '0');
    answered(5);
    lab.ok(&format!("{queried} --fault stale --at-most 0"));
    assert!(
        lab.ok("chaos heal")
            .stderr
            .contains("met the fault db.lan stale")
    );
    lab.ok("chaos dns db.lan --stale");
    lab.ok("host update db.lan --ip fd00::9 --wait");
    assert_eq!(lookup(), '0');
    lab.ok(&format!("{queried} --fault stale"));
    assert_eq!(lab.ok("chaos heal").stderr, "");
    assert_eq!(lookup(), '0');
    answered(5);

    // A query has its fault before its result.
    lab.ok("chaos dns db.lan --delay 1m");
    send_query(&ready, DB);
    lab.ok(&format!("{queried} --fault delay --within 30s"));
}

#[test]
fn only_the_names_that_the_cluster_lacks_go_to_the_upstream_server() {
    // The upstream server is another `dev`, whose list shows what was forwarded.
    let lab = Lab::new();
    let upstream = Lab {
        dir: tempfile::tempdir().unwrap(),
        _slot: None,
    };
    let start = "dev --nodes 1 --dns 127.0.0.1:0 --detach --dir lab";
    let ready = upstream.ok(start).json();
    lab.ok(&format!(
        "{start} --dns-upstream {}",
        ready["dns"].as_str().unwrap()
    ));
    upstream.ok("host add api.test 10.0.0.1 --wait");
    lab.ok("host add own.api.test 10.0.0.2 --wait");
    lab.ok("record add www.lan CNAME api.test --wait");

    lab.ok("assert resolves own.api.test 10.0.0.2");
    lab.fails("assert resolves own.api.test fd00::2", 1, "no address");
    assert_eq!(queries(&upstream, "*", "name"), [""; 0]);
    let forwarded = ["api.test", "www.lan"].map(|name| format!("assert resolves {name} 10.0.0.1"));
    for line in &forwarded {
        lab.ok(line);
        assert_eq!(lab.ok("chaos dns api.test --refused --times 1").stderr, "");
        lab.fails(line, 1, "REFUSED");
        lab.ok("chaos dns api.test --truncate");
        lab.ok(line);
        lab.ok("chaos heal");
    }
    lab.fails("assert resolves none.test 10.0.0.1", 1, "NXDOMAIN");
    assert_eq!(queries(&upstream, "none.test", "result"), ["nxdomain"]);
    upstream.ok("chaos dns * --servfail");
    lab.fails(&forwarded[0], 1, "SERVFAIL");
}

/// Waits until `dev` and its nodes have ended. Nothing may reap them.
fn until_ended(processes: &[u64]) {
    wait_for("the cluster has ended", || {
        processes
            .iter()
            .find_map(test_support::process::command_line)
            .map_or(Ok(()), Err)
    });
}

#[test]
fn a_detached_cluster_ends_with_a_process_and_with_its_directory() {
    let lab = Lab::new();
    let start = |options: &str| {
        let ready = lab.ok(&format!("dev --nodes 1 --detach --dir lab{options}"));
        let node = lab.ok("chaos status").json()["nodes"][0]["pid"].as_u64();
        [ready.json()["pid"].as_u64().unwrap(), node.unwrap()]
    };
    let mut owner = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
    let exit_with = format!(" --exit-with {}", owner.id());
    let processes = start(&exit_with);
    // It stays a zombie until `wait`.
    owner.kill().unwrap();
    until_ended(&processes);
    let log = fs::read_to_string(lab.path("lab/dev.log")).unwrap();
    let end = "--exit-with has ended: stopping\ndev: all nodes stopped\n";
    assert!(log.ends_with(end), "{log}");
    owner.wait().unwrap();
    lab.fails(&format!("dev --detach{exit_with}"), 2, "no process");

    let processes = start("");
    // A running node can create a file during a deletion.
    fs::rename(lab.path("lab"), lab.path("trash")).unwrap();
    until_ended(&processes);
}

#[test]
fn detach_returns_the_error_of_the_start() {
    let lab = Lab::new();
    lab.fails("dev --detached-in lab", 2, "--detach");
    let taken = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap();
    lab.fails(
        &format!("dev --detach --dir lab --dns {address}"),
        1,
        "cannot serve DNS at",
    );
    lab.fails(
        "dev --detach --dir lab --ready-file .",
        2,
        "no regular file",
    );
}

#[test]
fn the_example_household_has_a_failover_name_that_is_up() {
    let lab = Lab::new();
    // The second start continues with the data of the first.
    for dns in [" --dns 127.0.0.1:0", ""] {
        let started = lab.ok(&format!("dev --example --nodes 1 --detach --dir lab{dns}"));
        assert!(started.stderr.contains("/#login="), "{started:?}");
        wait_for("both targets are up", || {
            let shown = lab.ok("failover show proxy.lan").stdout;
            (shown.matches("\"up\"").count() >= 2 && !shown.contains("\"down\""))
                .then_some(())
                .ok_or(shown)
        });
        match dns {
            "" => lab.fails("chaos dns nas.lan --stale", 2, "without --dns"),
            _ => _ = lab.ok("assert resolves wiki.apps.lan 127.0.0.2 --within 30s"),
        }
        lab.ok("dev stop");
    }
}

//! Server-sent events, and the limits of the port.

use super::curl::Web;
use crate::support::Cluster;
use serde_json::Value;
use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Lines, Read as _};
use std::net::TcpStream;
use std::process::{Child, ChildStdout, Stdio};
use std::time::{Duration, Instant};

/// An open stream.
pub(crate) struct Events {
    curl: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Events {
    pub(crate) fn open(web: &Web) -> Self {
        let mut command = web.command("/api/v1/events");
        command.args(["--no-buffer", "--compressed", "--max-time", "90"]);
        let mut curl = command.stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(curl.stdout.take().unwrap()).lines();
        Self { curl, lines }
    }

    /// The id and the data of the next event of this kind.
    #[track_caller]
    pub(crate) fn next(&mut self, kind: &str) -> (String, Value) {
        let lines = self.lines.by_ref().map(Result::unwrap);
        let event = lines.skip_while(|line| line.strip_prefix("event: ") != Some(kind));
        let event: Vec<_> = event.take_while(|line| !line.is_empty()).collect();
        let field = |name| {
            event
                .iter()
                .find_map(|line| line.strip_prefix(name))
                .unwrap_or_default()
        };
        (
            field("id: ").to_owned(),
            serde_json::from_str(field("data: ")).expect(kind),
        )
    }

    /// Waits until the node has ended the stream in order.
    #[track_caller]
    pub(crate) fn until_ended(mut self) {
        self.lines.by_ref().for_each(drop);
        assert!(self.curl.wait().unwrap().success());
    }
}

impl Drop for Events {
    fn drop(&mut self) {
        self.curl.kill().unwrap();
        self.curl.wait().unwrap();
    }
}

#[test]
fn events_resume_at_another_node_and_end_with_their_node() {
    let mut cluster = Cluster::of(2);
    let [first, second] = ["n1", "n2"].map(|name| Web::of(&cluster, name));
    let mut events = Events::open(&first);
    assert_eq!(events.next("failover").1["names"], Value::Array(Vec::new()));
    let revision = cluster.via("n2").add("a.lan", "10.0.0.1");
    let (id, change) = events.next("change");
    assert_eq!(id, revision.to_string());
    assert_eq!(change, first.get("/changes?limit=1").json(200)[0]);
    while events.next("status").1["nodes"][1]["published"]["revision"] != revision {}
    drop(events);

    let missed = cluster.via("n2").add("b.lan", "10.0.0.2");
    let mut resumed = Events::open(&second.with(&format!("last-event-id: {id}")));
    assert_eq!(resumed.next("change").1["revision"], missed);
    // The position of a cluster that was created again.
    Events::open(&second.with("last-event-id: 99999")).next("reset");
    cluster.stop();
    resumed.until_ended();
}

#[test]
fn a_stream_ends_when_its_caller_is_revoked() {
    let cluster = Cluster::of(1);
    let mut events = Events::open(&Web::as_role(&cluster, "viewer"));
    events.next("status");
    Web::of(&cluster, "n1")
        .call("DELETE", "/certificates/viewer:test", &[])
        .json(200);
    events.until_ended();
}

#[test]
fn streams_beyond_the_limit_are_refused() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    Events::open(&web).next("status");
    let before = cluster.memory("n1");

    let mut curl = web.command("/api/v1/events?after=0#[1-1000]");
    curl.args([
        "--parallel",
        "--parallel-max",
        "50",
        "--max-time",
        "90",
        "--no-progress-meter",
    ]);
    curl.args(["--write-out", "%{stderr}%{http_code}\n"])
        .stdout(Stdio::null());
    let mut curl = curl.stderr(Stdio::piped()).spawn().unwrap();
    let statuses = BufReader::new(curl.stderr.take().unwrap()).lines();
    let statuses = statuses
        .map(Result::unwrap)
        .filter(|line| !line.starts_with("curl:"));
    let refused: BTreeSet<_> = statuses.take(1000 - 48).collect();
    cluster.via("n1").add("a.lan", "10.0.0.1");
    let grown = cluster.memory("n1") - before;
    curl.kill().unwrap();
    curl.wait().unwrap();
    // curl also opens more connections than one address may have.
    let answered: Vec<_> = refused.iter().filter(|status| *status != "000").collect();
    assert_eq!(answered, ["429"]);
    assert!(grown < 24 << 20, "{grown}");
}

#[test]
fn silent_connections_yield_to_a_new_one_and_displace_no_stream() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let mut events = Events::open(&web);
    events.next("status");

    let began = Instant::now();
    let silent = Vec::from_iter((0..64).map(|_| TcpStream::connect(web.address()).unwrap()));
    web.post("/hosts", &super::nas()).json(201);
    assert_eq!((&silent[0]).read(&mut [0]).unwrap(), 0);
    // Any silent connection is closed after 10 s.
    assert!(began.elapsed() < Duration::from_secs(9));
    events.next("change");
}

//! A device that asks one server for one name every 20 ms, and keeps the answers.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use super::lan::Lan;
use crate::support::wait_for;

/// The queries end with this value.
pub(super) struct Queries<'a> {
    lan: &'a Lan,
    log: String,
}

#[derive(Debug)]
pub(super) struct Answer {
    /// When the query was sent, as [`now`] gives it.
    pub(super) time: f64,
    /// The addresses, or else [`NO_ADDRESS`], [`LOST`], [`CLOSED`] or the number of an error.
    pub(super) text: String,
}

pub(super) const NO_ADDRESS: &str = "no address";
pub(super) const LOST: &str = "lost";
/// The machine has replied that no resolver listens.
const CLOSED: &str = "closed";

impl Answer {
    /// Whether a resolver has replied, and not with `expected`.
    pub(super) fn differs_from(&self, expected: &str) -> bool {
        ![expected, LOST, CLOSED].contains(&&*self.text)
    }
}

impl<'a> Queries<'a> {
    /// Returns after the first answer.
    pub(super) fn begin(lan: &'a Lan, server: &str, name: &str) -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let log = format!("/tmp/queries-{}", COUNT.fetch_add(1, Ordering::Relaxed));
        lan.device().run(&format!(
            "touch {log}; python3 -uc '{DEVICE}' {server} {name} {log} >>{log} 2>&1 &"
        ));
        let queries = Self { lan, log };
        queries.since(0.0);
        queries
    }

    /// The answers from `begin` until now; at least one.
    pub(super) fn since(&self, begin: f64) -> Vec<Answer> {
        let end = now();
        wait_for("the device has asked again", || {
            let log = self.lan.device().run(&format!("cat {}", self.log));
            let mut answers = Vec::from_iter(log.lines().map(|line| {
                let (time, text) = line.split_once(' ').unwrap();
                let time = time.parse().expect(&log);
                let text = text.to_owned();
                Answer { time, text }
            }));
            if answers.last().is_none_or(|last| last.time < end) {
                return Err(format!("{:?}", answers.last()));
            }
            answers.retain(|answer| answer.time >= begin);
            Ok(answers)
        })
    }
}

impl Drop for Queries<'_> {
    fn drop(&mut self) {
        self.lan.device().run(&format!("rm {}", self.log));
    }
}

/// The seconds since 1970.
pub(super) fn now() -> f64 {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH);
    since_epoch.unwrap().as_secs_f64()
}

/// Asks while its log exists. Each query has its own socket, so a late reply counts for no other one.
const DEVICE: &str = r#"
import os, re, socket, sys, time
server, name, log = sys.argv[1:]
labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
while os.path.exists(log):
    sent = time.time()
    with socket.socket(type=socket.SOCK_DGRAM) as device:
        device.settimeout(1)
        try:
            device.connect((server, 53))
            device.send(b"id\1\0\0\1\0\0\0\0\0\0" + labels + b"\0\0\1\0\1")
            reply = device.recv(512)
            records = re.findall(rb"\0\x01\0\x01.{4}\0\x04(.{4})", reply[17 + len(labels):], re.S)
            code = reply[3] & 15
            text = " ".join(map(socket.inet_ntoa, records)) or ("no address" if code in (0, 3) else f"error {code}")
        except ConnectionRefusedError:
            text = "closed"
        except OSError:
            text = "lost"
    os.write(1, f"{sent} {text}\n".encode())
    time.sleep(0.02)
"#;

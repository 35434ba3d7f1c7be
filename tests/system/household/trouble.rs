//! Causes the faults that are not plain: a process that hangs or keeps ending, and a link that works in part.

use std::process::Command;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use super::house::{House, unit};
use super::network::{firewall, router};
use super::steps::Fault::{self, *};
use super::steps::Kind::{self, *};

/// A thread that keeps up a fault.
pub(crate) struct Trouble {
    stop: Sender<()>,
    thread: JoinHandle<Result<(), String>>,
}

impl Trouble {
    /// Returns when the harm is done; if it comes and goes, for the third time.
    pub(crate) fn begin(house: &House, fault: Fault, kind: Kind) -> Result<Self, String> {
        let [mut harm, mut mend] = commands(house, fault, kind);
        // How long the harm lasts, and how long the time after it.
        let [bad, good] = match kind {
            // Together no multiple of a second, so a node does not look at the same phase each time.
            Crashing => [1500, 1700].map(Duration::from_millis),
            Flapping => [Duration::from_secs(3); 2],
            _ => [Duration::MAX; 2],
        };
        let (stop, stopped) = mpsc::channel();
        let lasts = move |time| stopped.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
        let (done, harms) = mpsc::channel();
        let thread = thread::spawn(move || {
            loop {
                run(&mut harm)?;
                done.send(()).ok();
                lasts(bad);
                run(&mut mend)?;
                if !lasts(good) {
                    return Ok(());
                }
            }
        });
        match harms.iter().nth(if bad == Duration::MAX { 0 } else { 2 }) {
            Some(()) => Ok(Self { stop, thread }),
            None => Err(thread.join().unwrap().unwrap_err()),
        }
    }

    pub(crate) fn end(self) -> Result<(), String> {
        drop(self.stop);
        self.thread.join().unwrap()
    }
}

fn run(command: &mut Command) -> Result<(), String> {
    let output = command.output().unwrap();
    let failure = || format!("{command:?} fails: {output:?}");
    output.status.success().then_some(()).ok_or_else(failure)
}

/// The command that causes the fault, and the one that ends it.
fn commands(house: &House, fault: Fault, kind: Kind) -> [Command; 2] {
    let scripts = match (unit(house.model.shape, fault), kind) {
        (Some((_, unit)), _) => {
            let verbs = match kind {
                Hung => ["freeze", "thaw"],
                Stuck => ["freeze-children", "thaw"],
                _ => ["crash", "start"],
            };
            let [harm, mend] = verbs.map(|verb| format!("systemctl {verb} {unit}"));
            match kind {
                // The process needs space when it starts. It may fail to.
                Full => [
                    format!("{FILL}\n{harm}\n{mend} || true"),
                    format!("rm /run/filler\n{mend}"),
                ],
                // After the previous fault, the service may still wait for its restart.
                Hung | Stuck => {
                    let wait = format!("until [ -s /run/units/{unit}/pid ]; do sleep 0.05; done");
                    [format!("timeout 10 sh -c '{wait}'\n{harm}"), mend]
                }
                _ => [harm, mend],
            }
        }
        (None, Flapping) if matches!(fault, Link(_) | Cable(_)) => {
            let cables = house.model.cables(fault);
            let set = |state| {
                let line = |it| format!("ip link set dev {it} {state}\n");
                router(&cables.iter().map(line).collect::<String>())
            };
            return ["down", "up"].map(set);
        }
        (None, _) => {
            let verdict = match kind {
                Lossy => "numgen random mod 10 0 drop",
                Ipv6 => "meta nfproto ipv6 drop",
                _ => "drop",
            };
            let rules = |packets: Vec<String>| {
                Vec::from_iter(packets.iter().map(|it| format!("{it} {verdict}")))
            };
            let [arriving, leaving] = house.model.packets(fault).map(rules);
            let leaving = if kind == Deaf { &[][..] } else { &leaving };
            let harm = match fault {
                Tunnel => firewall("trouble", &[&arriving[..], leaving].concat(), &[]),
                _ => firewall("trouble", &arriving, leaving),
            };
            [harm, firewall("trouble", &[], &[])]
        }
    };
    scripts.map(|script| match fault.place() {
        Some(place) => house.on(place).command(&script),
        None => router(&script),
    })
}

const FILL: &str = "mount -o remount,size=8m /run; cat /dev/zero >/run/filler || true";

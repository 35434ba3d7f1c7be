//! A simulated network: each node has its own network namespace with a TAP device, whose other end this process reads
//! and writes.
//!
//! ```text
//! n1 eth0 ─ tap ─┐
//! n2 eth0 ─ tap ─┼─ switch (threads of this process) ─ tap ─ namespace of this process: the clients
//! n3 eth0 ─ tap ─┘
//! ```
//!
//! Faults apply to frames, for each direction between two nodes, below TCP and TLS. Frames of clients have no faults: a
//! client that reaches an isolated node must not get outdated answers from it. Only a node whose own link is down is
//! unreachable for clients, too.

mod link;
mod switch;
mod tap;

use std::net::Ipv4Addr;

pub(crate) use link::{FaultCounts, LinkFaults};
use switch::Switch;
use tap::Tap;
use test_support::process::run;

/// The network of a test. It ends with the namespaces.
pub(crate) struct Network {
    switch: Switch,
    nodes: usize,
}

/// The switch port of the clients. Node `i` has port `i`.
const CLIENTS: usize = 0;

impl Network {
    /// Creates the namespaces `n1` to `n{nodes}`, and connects them and the clients.
    pub(crate) fn new(nodes: usize, seed: u64) -> Self {
        let mut taps = Vec::new();
        for port in 0..=nodes {
            let tap = Tap::new(&format!("rh{port}"));
            let (space, device) = match port {
                CLIENTS => (String::new(), tap.name.clone()),
                _ => {
                    let space = space_of(port);
                    run(&["ip", "netns", "add", &space]);
                    run(&[
                        "ip", "link", "set", &tap.name, "netns", &space, "name", DEVICE,
                    ]);
                    (space, DEVICE.to_owned())
                }
            };
            let inside = |words: &[&str]| match space.as_str() {
                "" => run(&[&["ip"], words].concat()),
                space => run(&[&["ip", "-n", space], words].concat()),
            };
            let address = format!("{}/24", address_of(port));
            let hardware = switch::hardware_text(port);
            // Without IPv6, whose neighbour discovery would add frames.
            inside(&[
                "link",
                "set",
                &device,
                "address",
                &hardware,
                "addrgenmode",
                "none",
            ]);
            inside(&["addr", "add", &address, "dev", &device]);
            inside(&["link", "set", "lo", "up"]);
            inside(&["link", "set", &device, "up"]);
            taps.push(tap);
        }
        Self {
            switch: Switch::start(taps, seed),
            nodes,
        }
    }

    /// Sets the faults of frames from one node to another.
    pub(crate) fn set(&self, from: usize, to: usize, faults: LinkFaults) {
        self.switch.set(from, to, faults);
    }

    /// Sets the faults of both directions.
    pub(crate) fn set_both(&self, one: usize, other: usize, faults: LinkFaults) {
        self.set(one, other, faults);
        self.set(other, one, faults);
    }

    /// Sets the faults of all links between nodes.
    pub(crate) fn set_all(&self, faults: LinkFaults) {
        for from in 1..=self.nodes {
            for to in (1..=self.nodes).filter(|to| *to != from) {
                self.set(from, to, faults);
            }
        }
    }

    /// Removes all faults.
    pub(crate) fn heal(&self) {
        self.set_all(LinkFaults::default());
    }

    /// Counts of faulty frames since the last call.
    pub(crate) fn counts(&self) -> FaultCounts {
        self.switch.counts()
    }

    /// Takes the link of a node up or down.
    pub(crate) fn link(&self, node: usize, up: bool) {
        let state = if up { "up" } else { "down" };
        run(&["ip", "-n", &space_of(node), "link", "set", DEVICE, state]);
    }

    /// Whether the kernel reports the link of a node as up.
    pub(crate) fn link_is_up(&self, node: usize) -> bool {
        run(&["ip", "-n", &space_of(node), "-o", "link", "show", "up"]).contains(DEVICE)
    }

    /// Resets all TCP connections between a node and the other nodes, and returns their number.
    pub(crate) fn reset_connections(&self, node: usize) -> usize {
        let space = space_of(node);
        let mut count = 0;
        for other in (1..=self.nodes).filter(|other| *other != node) {
            let address = address_of(other).to_string();
            let killed = run(&[
                "ip", "netns", "exec", &space, "ss", "-K", "-H", "-t", "dst", &address,
            ]);
            count += killed.lines().count();
        }
        count
    }
}

const DEVICE: &str = "eth0";

/// The file of a node's network namespace.
pub(crate) fn space_file(node: usize) -> String {
    format!("/run/netns/{}", space_of(node))
}

/// The name of a node's network namespace.
fn space_of(node: usize) -> String {
    format!("n{node}")
}

/// The IP address of a switch port.
pub(crate) fn address_of(port: usize) -> Ipv4Addr {
    let last = match port {
        CLIENTS => 100,
        _ => u8::try_from(port).unwrap(),
    };
    Ipv4Addr::new(10, 231, 7, last)
}

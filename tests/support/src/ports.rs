//! Ports for the nodes of a test.
//!
//! A node that was stopped must find its port free again, although other tests start nodes meanwhile. So each test gets
//! ports of its own. `dev` and the system choose higher ones.

use std::net::{Ipv4Addr, TcpListener};
use std::process;
use std::sync::atomic::{AtomicU32, Ordering};

const FIRST: u16 = 10_000;
/// More than the nodes of any test.
const PORTS: u16 = 10;
const GROUPS: u32 = 1000;

/// Returns the first of ten consecutive free ports of 127.0.0.1, which the following calls do not return.
pub fn free_ports() -> u16 {
    static CALLS: AtomicU32 = AtomicU32::new(0);
    loop {
        // Tests in a mount namespace have a process of their own, and begin elsewhere.
        let group = process::id() + CALLS.fetch_add(1, Ordering::Relaxed);
        let first = FIRST + PORTS * u16::try_from(group % GROUPS).unwrap();
        let mut ports = first..first + PORTS;
        if ports.all(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()) {
            return first;
        }
    }
}

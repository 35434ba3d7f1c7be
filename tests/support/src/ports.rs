//! Ports for the nodes of a test.
//!
//! A node that was stopped must find its port free again, although other tests start nodes meanwhile. So each test gets
//! ports of its own. `dev` and the system choose higher ones.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::process;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

const FIRST: u16 = 10_000;
/// More than the nodes of any test.
const PORTS: u16 = 10;
const GROUPS: u32 = 1000;
/// A process claims a group by binding one UDP port, counted from this one.
const FIRST_CLAIM: u16 = 9000;
/// More than the groups that the running tests of a process use.
const CLAIMS_MAX: usize = 100;

/// Returns the first of ten consecutive free ports of 127.0.0.1, which the following calls do not return.
pub fn free_ports() -> u16 {
    static CALLS: AtomicU32 = AtomicU32::new(0);
    static CLAIMS: Mutex<VecDeque<UdpSocket>> = Mutex::new(VecDeque::new());
    loop {
        let group = process::id() + CALLS.fetch_add(1, Ordering::Relaxed);
        let group = u16::try_from(group % GROUPS).unwrap();
        let first = FIRST + PORTS * group;
        let mut ports = first..first + PORTS;
        // Tests in a mount namespace have a process of their own. The claim keeps them from ports that no node has open.
        if let Ok(claim) = UdpSocket::bind((Ipv4Addr::LOCALHOST, FIRST_CLAIM + group))
            && ports.all(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok())
        {
            let mut claims = CLAIMS.lock().unwrap();
            claims.push_front(claim);
            claims.truncate(CLAIMS_MAX);
            return first;
        }
    }
}

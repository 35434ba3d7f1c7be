//! A dnsmasq beside a node. Queries come from this process, because starting `dig` takes longer than a poll may.

use std::fs;
use std::net::{Ipv4Addr, UdpSocket};
use std::process::{Command, Stdio};

use super::Process;
use super::dev::Dev;
use crate::wait_for::{LIMIT, wait_for};

pub(super) struct Resolver {
    pub(super) node: u8,
    socket: UdpSocket,
    _process: Process,
}

impl Resolver {
    /// Starts dnsmasq without an upstream server, and restarts the node with the hook that reloads it.
    pub(super) fn beside(dev: &Dev, node: u8, address: Ipv4Addr) -> Self {
        let path = |name| dev.path(node, name).display().to_string();
        let child = Command::new("dnsmasq")
            .args([
                "--keep-in-foreground",
                "--conf-file=/dev/null",
                "--user=root",
            ])
            .args([
                "--no-resolv",
                "--no-hosts",
                "--local=/lan/",
                "--bind-interfaces",
            ])
            .arg(format!("--listen-address={address}"))
            .arg(format!("--addn-hosts={}", path("hosts")))
            .arg(format!("--pid-file={}", path("dnsmasq.pid")))
            .arg(format!("--log-facility={}", path("dnsmasq.log")))
            .stdin(Stdio::null())
            .spawn();
        let _process = Process(child.unwrap());
        wait_for("dnsmasq has started", || {
            fs::metadata(path("dnsmasq.pid")).map_err(|error| error.to_string())
        });
        let hook = format!(
            "\n[[hooks.on_success]]\nname = \"reload-dnsmasq\"\ncommand = \"kill -HUP $(cat {})\"\n",
            path("dnsmasq.pid")
        );
        let config = fs::read_to_string(path("config.toml")).unwrap();
        fs::write(path("config.toml"), config + &hook).unwrap();
        dev.run(&format!("chaos restart n{node}"));
        dev.until_healthy();
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        socket.connect((address, 53)).unwrap();
        socket.set_read_timeout(Some(LIMIT)).unwrap();
        Self {
            node,
            socket,
            _process,
        }
    }

    /// The IPv4 addresses of a name (RFC 1035, section 4.1).
    pub(super) fn answer(&self, name: &str) -> Vec<Ipv4Addr> {
        // The id 0, "recursion desired", and one question.
        let mut query = vec![0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        for label in name.split('.') {
            query.push(label.len().try_into().unwrap());
            query.extend(label.bytes());
        }
        // The end of the name, the type A and the class IN.
        query.extend([0, 0, 1, 0, 1]);
        self.socket.send(&query).unwrap();
        let mut answer = [0; 512];
        let length = self.socket.recv(&mut answer).unwrap();
        // Each record has a pointer to the name, type, class, TTL, a length, and the address.
        let records = answer[query.len()..length].chunks(16);
        let address = |record: &[u8]| <[u8; 4]>::try_from(&record[12..]).unwrap().into();
        records.map(address).collect()
    }
}

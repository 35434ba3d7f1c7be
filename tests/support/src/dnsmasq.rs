//! dnsmasq on loopback, without an upstream server, and queries to it.

use std::net::{IpAddr, SocketAddr};

use hickory_proto::op::{Edns, Message};
use hickory_proto::rr::{Name, RData, RecordType};

use crate::daemon::Daemon;
use crate::wait::wait_for;
use crate::wire;

/// A running dnsmasq. Dropping it ends the process.
pub struct Dnsmasq {
    /// The address at which it answers.
    pub address: SocketAddr,
    _daemon: Daemon,
}

impl Dnsmasq {
    /// Starts dnsmasq on a free port with these further arguments, and waits until it answers.
    #[track_caller]
    pub fn start(args: &[&str]) -> Self {
        // Another process may take the port before dnsmasq does, so this is repeated.
        wait_for("dnsmasq runs", || Self::start_at(wire::free_port(), args))
    }

    /// The same at this address.
    ///
    /// # Errors
    /// The output of dnsmasq, if it ends.
    #[track_caller]
    pub fn start_at(address: SocketAddr, args: &[&str]) -> Result<Self, String> {
        let ip = format!("--listen-address={}", address.ip());
        let port = format!("--port={}", address.port());
        let mut all = vec!["--keep-in-foreground", "--log-facility=-", "--no-resolv"];
        all.extend(["--bind-interfaces", &ip, &port]);
        if rustix::process::geteuid().is_root() {
            // dnsmasq would switch to a user who cannot read the files of the test.
            all.extend(["--user=root", "--group=root"]);
        }
        let mut daemon = Daemon::start("dnsmasq", &[&all, args].concat());
        let request = request("nobody.lan", RecordType::A);
        wait_for("dnsmasq answers or ends", || {
            match wire::udp(address, &request) {
                _ if !daemon.process.runs() => Ok(Err(daemon.output())),
                Some(_) => Ok(Ok(())),
                None => Err(daemon.output()),
            }
        })?;
        Ok(Self {
            address,
            _daemon: daemon,
        })
    }

    /// Asks with recursion until there is a response, which must be complete.
    #[track_caller]
    pub fn ask(&self, name: &str, kind: RecordType) -> Message {
        let response = wire::exchange(self.address, &request(name, kind));
        assert!(!response.metadata.truncation, "{response:?}");
        response
    }

    /// The IPv4 and IPv6 addresses of a name.
    #[track_caller]
    pub fn addresses(&self, name: &str) -> Vec<IpAddr> {
        let responses = [RecordType::A, RecordType::AAAA].map(|kind| self.ask(name, kind));
        let records = responses.iter().flat_map(|response| &response.answers);
        records.filter_map(|record| record.data.ip_addr()).collect()
    }

    /// The names of an address, without the last dot.
    #[track_caller]
    pub fn names_of(&self, address: IpAddr) -> Vec<String> {
        let response = self.ask(&Name::from(address).to_ascii(), RecordType::PTR);
        let names = response
            .answers
            .iter()
            .filter_map(|record| match &record.data {
                RData::PTR(name) => Some(name.to_ascii().trim_end_matches('.').to_owned()),
                _ => None,
            });
        names.collect()
    }
}

/// A query whose response may have 4,096 bytes.
fn request(name: &str, kind: RecordType) -> Vec<u8> {
    let mut query = wire::query(name, kind);
    query.metadata.recursion_desired = true;
    query.edns.insert(Edns::new()).set_max_payload(4096);
    query.to_vec().unwrap()
}

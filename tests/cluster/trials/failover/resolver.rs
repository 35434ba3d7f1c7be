//! A dnsmasq beside a node. Queries come from this process, because starting `dig` takes longer than a poll may.

use std::fs;
use std::net::Ipv4Addr;

use hickory_proto::rr::{RData, RecordType};
use test_support::Dnsmasq;

use super::dev::Dev;

pub(super) struct Resolver {
    pub(super) node: u8,
    dnsmasq: Dnsmasq,
}

impl Resolver {
    /// Starts dnsmasq without an upstream server, and restarts the node with the hook that reloads it.
    pub(super) fn beside(dev: &Dev, node: u8, address: Ipv4Addr) -> Self {
        let path = |name| dev.path(node, name).display().to_string();
        let hosts = format!("--addn-hosts={}", path("hosts"));
        let pid_file = format!("--pid-file={}", path("dnsmasq.pid"));
        let args = [
            "--conf-file=/dev/null",
            "--no-hosts",
            "--local=/lan/",
            &hosts,
            &pid_file,
        ];
        let dnsmasq = Dnsmasq::start_at((address, 53).into(), &args).unwrap();
        let hook = format!(
            "\n[[hooks.on_success]]\nname = \"reload-dnsmasq\"\ncommand = \"kill -HUP $(cat {})\"\n",
            path("dnsmasq.pid")
        );
        let config = fs::read_to_string(path("config.toml")).unwrap();
        fs::write(path("config.toml"), config + &hook).unwrap();
        dev.run(&format!("chaos restart n{node}"));
        dev.until_healthy();
        Self { node, dnsmasq }
    }

    /// The IPv4 addresses of a name.
    pub(super) fn answer(&self, name: &str) -> Vec<Ipv4Addr> {
        let records = self.dnsmasq.ask(name, RecordType::A).answers;
        let addresses = records.iter().map(|record| match &record.data {
            RData::A(address) => address.0,
            other => panic!("{other:?} is no address"),
        });
        addresses.collect()
    }
}

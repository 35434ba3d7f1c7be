//! A dnsmasq beside a node, and queries to it.

use std::fs;
use std::path::{Path, PathBuf};

use hickory_proto::op::ResponseCode;
use hickory_proto::rr::RecordType;
use test_support::wait_for;

use super::Cluster;

/// dnsmasq with the configuration of `deploy/dnsmasq`, on a free port.
pub(crate) struct Dnsmasq {
    server: test_support::Dnsmasq,
    pub(crate) node: String,
}

/// The answers for the addresses of one name.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Answer {
    code: ResponseCode,
    /// Also the targets of CNAME records.
    pub(crate) addresses: Vec<String>,
}

/// The PID file of the example configuration.
const PID_FILE: &str = "/run/dnsmasq/dnsmasq.pid";

impl Dnsmasq {
    /// The `[[hooks…]]` section of the example, with the PID file beside the hosts file.
    pub(crate) fn hook() -> String {
        let text = fs::read_to_string(deploy("node.toml")).unwrap();
        let from = text.find("\n[[hooks").unwrap();
        let end = text[from..].find("\n\n").unwrap();
        let hook = &text[from..from + end];
        assert!(hook.contains(PID_FILE), "{hook}");
        hook.replace(PID_FILE, "${ROUTER_HOSTS_FILE%/*}/dnsmasq.pid") + "\n"
    }

    /// Starts dnsmasq with the hosts file of `node`, and waits until it answers.
    #[track_caller]
    pub(crate) fn start(cluster: &Cluster, node: &str) -> Self {
        Self::start_with(cluster, node, "")
    }

    /// The same, with further lines of configuration.
    #[track_caller]
    pub(crate) fn start_with(cluster: &Cluster, node: &str, lines: &str) -> Self {
        let dir = cluster.node_dir(node);
        let example = fs::read_to_string(deploy("dnsmasq.conf")).unwrap();
        for path in ["/tmp/hosts/router-hosts", PID_FILE] {
            assert!(example.contains(path), "{example}");
        }
        let text = example
            .replace("/tmp/hosts/router-hosts", &path(&dir, "hosts"))
            .replace(PID_FILE, &path(&dir, "dnsmasq.pid"));
        fs::write(dir.join("dnsmasq.conf"), text + lines).unwrap();
        let file = format!("--conf-file={}", path(&dir, "dnsmasq.conf"));
        Self {
            server: test_support::Dnsmasq::start(&[&file]),
            node: node.to_owned(),
        }
    }

    /// The table with which a node checks this resolver.
    pub(crate) fn table(&self) -> String {
        format!("[resolver]\naddress = \"{}\"\n", self.server.address)
    }

    /// Queries the IPv4 and IPv6 addresses of a name.
    #[track_caller]
    pub(crate) fn answer(&self, name: &str) -> Answer {
        let [v4, v6] = [RecordType::A, RecordType::AAAA].map(|kind| self.server.ask(name, kind));
        let records = v4.answers.iter().chain(&v6.answers);
        Answer {
            code: v6.metadata.response_code,
            addresses: records.map(|record| record.data.to_string()).collect(),
        }
    }

    /// Waits until a name has these addresses.
    #[track_caller]
    pub(crate) fn until_answers(&self, name: &str, addresses: &[&str]) {
        let what = format!(
            "the resolver of {} answers {addresses:?} for {name}",
            self.node
        );
        wait_for(&what, || {
            let answer = self.answer(name);
            match answer.code == ResponseCode::NoError && answer.addresses == addresses {
                true => Ok(()),
                false => Err(format!("{answer:?}")),
            }
        });
    }

    /// Waits until a name does not exist.
    #[track_caller]
    pub(crate) fn until_unknown(&self, name: &str) {
        let what = format!("the resolver of {} does not know {name}", self.node);
        wait_for(&what, || {
            let answer = self.answer(name);
            match answer.code == ResponseCode::NXDomain {
                true => Ok(()),
                false => Err(format!("{answer:?}")),
            }
        });
    }
}

fn deploy(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../deploy/dnsmasq")
        .join(name)
}

fn path(dir: &Path, name: &str) -> String {
    dir.join(name).to_str().unwrap().to_owned()
}

//! Knot DNS, as the reference for answers, transfers and updates.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use hickory_proto::rr::RecordType;

use super::{Daemon, wait_for, wire};

/// A primary server on loopback. Dropping it ends the process.
pub(crate) struct Knot {
    pub(crate) address: SocketAddr,
    _daemon: Daemon,
}

impl Knot {
    /// The records that a node generates for each zone, as the start of a zone file.
    pub(crate) const APEX: &str =
        "@ 60 SOA localhost. hostmaster.localhost. 1 60 10 2592000 5\n@ 60 NS localhost.\n";

    /// Starts it in the new directory `dir`, with these origins and zone files, and waits until it has loaded them. Loopback
    /// may transfer them. `key` is the name and the secret, for HMAC-SHA256, of a key that may also update them.
    #[track_caller]
    pub(crate) fn start(dir: &Path, zones: &[(&str, String)], key: Option<(&str, &str)>) -> Self {
        fs::create_dir_all(dir).unwrap();
        let (address, path) = (wire::free_port(), dir.display());
        let mut config = format!(
            "server:\n  rundir: {path}\n  listen: 127.0.0.1@{}\n  udp-workers: 1\n  tcp-workers: 1\n  background-workers: 1\n\
             database:\n  storage: {path}\nlog:\n  - target: stderr\n    any: warning\n",
            address.port()
        );
        let mut rules = "local";
        if let Some((name, secret)) = key {
            config += &format!(
                "key:\n  - id: {name}\n    algorithm: hmac-sha256\n    secret: {secret}\n\
                 acl:\n  - id: signed\n    key: {name}\n    action: [transfer, update]\n"
            );
            rules = "signed, local";
        }
        config += "acl:\n  - id: local\n    address: 127.0.0.1\n    action: transfer\nzone:\n";
        for (origin, text) in zones {
            fs::write(dir.join(format!("{origin}.zone")), text).unwrap();
            config += &format!(
                "  - domain: {origin}\n    file: {path}/{origin}.zone\n    zonefile-sync: -1\n    acl: [{rules}]\n"
            );
        }
        fs::write(dir.join("knot.conf"), config).unwrap();
        let mut daemon = Daemon::start("knotd", &["-c", &format!("{path}/knot.conf")]);
        for (origin, _) in zones {
            let request = wire::query(origin, RecordType::SOA).to_vec().unwrap();
            wait_for(&format!("Knot has loaded {origin}"), || {
                let response = wire::udp(address, &request);
                let is_loaded = response.is_some_and(|bytes| bytes[3] & 0xf == 0);
                is_loaded.then_some(()).ok_or_else(|| daemon.log())
            });
        }
        Self {
            address,
            _daemon: daemon,
        }
    }
}

//! Peers for unit tests. They connect at their first call, and the tests make none.

use super::{InitialMember, Peers};
use crate::connect::{Dialer, Timing};
use crate::network::Tcp;
use identity::TlsFiles;
use identity::clock::{Clock as _, SystemClock};
use identity::issue::{Authority, write_private};
use identity::tls::Tls;
use identity::uri_name::{ClusterId, Peer};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The peers of node `own`, with these other nodes.
pub(crate) fn peers(own: u64, others: &[u64]) -> Peers {
    let cluster = ClusterId::from_u128(1);
    let dialer = Dialer {
        network: Arc::new(Tcp::new()),
        tls: watch::Sender::new(Arc::new(tls(cluster, own))).subscribe(),
        timing: Timing::default(),
    };
    let members = others.iter().map(|&id| InitialMember {
        id,
        name: format!("n{id}"),
        address: format!("n{id}.test:1"),
    });
    let own = Peer { cluster, node: own };
    Peers::new(own, None, dialer, &members.collect::<Vec<_>>())
}

fn tls(cluster: ClusterId, node: u64) -> Tls {
    let now = SystemClock.now();
    let authority = Authority::new(cluster, now).unwrap();
    let addresses = ["n.test".to_owned()];
    let issued = authority.issue_node(node, "n", &addresses, now, Duration::from_secs(3600));
    let issued = issued.unwrap();
    let directory = tempfile::tempdir().unwrap();
    let path = |name| directory.path().join(name);
    let files = TlsFiles {
        cert: path("cert.pem"),
        key: path("key.pem"),
        ca: path("ca.pem"),
        more_cas: None,
    };
    std::fs::write(&files.cert, &issued.cert_pem).unwrap();
    write_private(&files.key, &issued.key_pem).unwrap();
    std::fs::write(&files.ca, authority.ca_pem()).unwrap();
    Tls::load(&files, Arc::new(SystemClock)).unwrap()
}

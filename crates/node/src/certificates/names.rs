//! The names and the id in the certificate of a node.

use hosts::{Actor, Role};
use std::net::SocketAddr;

/// The names in the certificate of a node at `address`, `HOST:PORT`. Clients compare them with the host that they call.
pub fn certified_names(address: &str) -> [String; 2] {
    let host = match address.parse::<SocketAddr>() {
        Ok(address) => address.ip().to_string(),
        Err(_) => {
            let host = address.rsplit_once(':').map(|(host, _)| host);
            host.unwrap_or(address).to_owned()
        }
    };
    [host, SHARED_NAME.to_owned()]
}

/// The id of a node, from its identity.
pub(crate) fn node_id(identity: &Actor) -> Option<u64> {
    let is_node = identity.role == Role::Node;
    identity.name.as_str().parse().ok().filter(|_| is_node)
}

/// A DNS name of all nodes: one gRPC channel can use several nodes.
const SHARED_NAME: &str = "router-hosts";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_has_the_host_without_port_and_brackets() {
        for (address, host) in [
            ("192.168.1.11:50051", "192.168.1.11"),
            ("[fd00::1]:50051", "fd00::1"),
            ("attic.lan:50051", "attic.lan"),
        ] {
            assert_eq!(certified_names(address), [host, SHARED_NAME]);
        }
    }

    #[test]
    fn only_a_node_has_an_id() {
        assert_eq!(node_id(&"node:41".parse().unwrap()), Some(41));
        assert_eq!(node_id(&"admin:41".parse().unwrap()), None);
    }
}

//! Whether a request is meant for this node, by its `Host` header.
//!
//! A web page could change the address of its own name to that of this port, and read the answers (DNS rebinding). The
//! browser then sends the name of that page, which is none of this node.

use hosts::{Address, Hostname};
use std::net::{IpAddr, Ipv6Addr};

/// The names and addresses of a node.
#[derive(Clone, Debug, Default)]
pub struct OwnNames {
    names: Vec<String>,
    addresses: Vec<Address>,
}

impl OwnNames {
    /// The names and addresses in these texts, each a name or `HOST:PORT`.
    pub fn new<'a>(texts: impl IntoIterator<Item = &'a str>) -> Self {
        let mut own = Self::default();
        for text in texts {
            let host = without_port(text);
            match ip(host) {
                Some(ip) => own.addresses.push(Address::new(ip)),
                None => own.names.push(host.to_owned()),
            }
        }
        own
    }

    /// Whether a request with this `Host` header is for the node. `addresses` returns those of a host record, which may
    /// lead to the node, too.
    pub fn include(&self, header: &str, addresses: impl Fn(&Hostname) -> Vec<Address>) -> bool {
        let host = without_port(header).trim_end_matches('.');
        let is_own = |name: &String| name.eq_ignore_ascii_case(host);
        // An address cannot be rebound.
        ip(host).is_some()
            || host.eq_ignore_ascii_case("localhost")
            || self.names.iter().any(is_own)
            || Hostname::parse(host).is_ok_and(|name| {
                let found = addresses(&name);
                found.iter().any(|found| self.addresses.contains(found))
            })
    }
}

/// The host of `HOST:PORT`, or the whole text.
fn without_port(text: &str) -> &str {
    match text.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => text,
    }
}

fn ip(host: &str) -> Option<IpAddr> {
    let inside = host
        .strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'));
    match inside {
        Some(inside) => inside.parse::<Ipv6Addr>().ok().map(IpAddr::V6),
        None => host.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_and_names_of_the_node_are_accepted() {
        let own = OwnNames::new(["attic", "192.168.1.11:50051", "attic.lan:8054"]);
        let records = |name: &Hostname| match name.as_str() {
            "hosts.lan" => vec![Address::parse("192.168.1.11").unwrap()],
            "printer.lan" => vec![Address::parse("192.168.1.20").unwrap()],
            _ => Vec::new(),
        };
        for (header, expected) in [
            ("127.0.0.1:8054", true),
            ("[::1]:8054", true),
            ("[::1]", true),
            ("localhost:8054", true),
            ("ATTIC", true),
            ("attic.lan.:8054", true),
            ("hosts.lan", true),
            ("printer.lan", false),
            ("evil.example:8054", false),
            ("127.0.0.1.evil.example", false),
            ("", false),
        ] {
            assert_eq!(own.include(header, records), expected, "{header}");
        }
    }
}

//! The address of a node, as the user types it: `HOST:PORT`.

use reports::failure::escaped;
use rustls_pki_types::ServerName;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use thiserror::Error;

/// A host name or address, and a port. An IPv6 address needs brackets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Endpoint {
    /// Without brackets.
    host: String,
    port: u16,
    /// The name that the node's certificate must have.
    name: ServerName<'static>,
}

/// The text is not `HOST:PORT`. Errors repeat the input, escaped and shortened.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidEndpoint {
    /// The text is empty.
    #[error("the address is empty: write HOST:PORT, such as router.lan:50051")]
    Empty,
    /// The port is missing.
    #[error("`{input}` has no port: write HOST:PORT, such as {example}:50051", example = host_alone(.input))]
    NoPort { input: String },
    /// The port is not a number, is 0 or is too large.
    #[error("`{input}`: the port is not a number from 1 to 65535")]
    Port { input: String },
    /// The host is not valid.
    #[error("`{input}`: the host is neither a name nor an address (an IPv6 address needs [ ])")]
    Host { input: String },
}

/// An IP address as it is written before a port, also from `10.0.0.1/24` and `[fd00::1]`. Other text stays.
fn host_alone(text: &str) -> String {
    match ip_address(text) {
        Some(IpAddr::V6(address)) => format!("[{address}]"),
        Some(IpAddr::V4(address)) => address.to_string(),
        None => text.to_owned(),
    }
}

/// The IP address in a text that has no port, and may have brackets or a prefix length.
fn ip_address(text: &str) -> Option<IpAddr> {
    let brackets: &[char] = &['[', ']'];
    let (address, length) = text.split_once('/').unwrap_or((text, "0"));
    let address: IpAddr = address.trim_matches(brackets).parse().ok()?;
    let length: u8 = length.trim_end_matches(']').parse().ok()?;
    (length <= if address.is_ipv4() { 32 } else { 128 }).then_some(address)
}

/// The usual port of a node.
pub const PORT: u16 = 50051;

impl Endpoint {
    /// Parses the address of this machine, also as `ip address` prints it. Without a port, it gets [`PORT`].
    ///
    /// # Errors
    /// The host or the port is not valid.
    pub fn of_machine(text: &str) -> Result<Self, InvalidEndpoint> {
        let text = text.trim();
        let completed = match (text.parse::<Self>(), text.rsplit_once(':')) {
            (Err(InvalidEndpoint::NoPort { .. }), _) => format!("{}:{PORT}", host_alone(text)),
            (Err(InvalidEndpoint::Host { .. }), Some((host, port))) if host.contains('/') => {
                format!("{}:{port}", host_alone(host))
            }
            (parsed, _) => return parsed,
        };
        let input = escaped(text);
        completed
            .parse()
            .map_err(|_| InvalidEndpoint::Host { input })
    }

    /// The host, without brackets, and the port.
    pub(crate) fn target(&self) -> (&str, u16) {
        (&self.host, self.port)
    }

    /// Connects to `socket` instead, and expects the same certificate there.
    pub(crate) fn redirect(&mut self, socket: SocketAddr) {
        (self.host, self.port) = (socket.ip().to_string(), socket.port());
    }

    /// The name or address that the node's certificate must have.
    pub(crate) fn name(&self) -> ServerName<'static> {
        self.name.clone()
    }
}

impl FromStr for Endpoint {
    type Err = InvalidEndpoint;

    fn from_str(text: &str) -> Result<Self, InvalidEndpoint> {
        if text.is_empty() {
            return Err(InvalidEndpoint::Empty);
        }
        let input = || escaped(text);
        let no_port = || InvalidEndpoint::NoPort { input: input() };
        if ip_address(text).is_some() {
            return Err(no_port());
        }
        let (host, port) = text.rsplit_once(':').ok_or_else(no_port)?;
        let port = match port.parse() {
            Ok(0) | Err(_) => return Err(InvalidEndpoint::Port { input: input() }),
            Ok(port) => port,
        };
        let refused = || InvalidEndpoint::Host { input: input() };
        let name = match host
            .strip_prefix('[')
            .and_then(|host| host.strip_suffix(']'))
        {
            Some(inner) => {
                let address: std::net::Ipv6Addr = inner.parse().map_err(|_| refused())?;
                ServerName::from(IpAddr::from(address))
            }
            None => ServerName::try_from(host)
                .ok()
                .filter(|_| !host.contains(':'))
                .ok_or_else(refused)?
                .to_owned(),
        };
        Ok(Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port,
            name,
        })
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            host,
            port,
            name: _,
        } = self;
        if host.contains(':') {
            write!(out, "[{host}]:{port}")
        } else {
            write!(out, "{host}:{port}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_an_address_and_a_bracketed_address_are_valid() {
        for text in [
            "router.lan:50051",
            "10.0.0.1:1",
            "[fd00::1]:65535",
            "localhost:7",
        ] {
            let endpoint: Endpoint = text.parse().unwrap();
            assert_eq!(endpoint.to_string(), text);
        }
        let endpoint: Endpoint = "[::1]:50051".parse().unwrap();
        assert_eq!(endpoint.target(), ("::1", 50051));
    }

    #[test]
    fn the_address_of_a_machine_may_lack_its_port_and_have_a_prefix_length() {
        for (text, expected) in [
            ("127.0.0.1/8", Some("127.0.0.1:50051")),
            (" 10.0.0.1 ", Some("10.0.0.1:50051")),
            ("10.0.0.1/24:7", Some("10.0.0.1:7")),
            ("fd00::1/64", Some("[fd00::1]:50051")),
            ("fd00::1:7", Some("[fd00::1:7]:50051")),
            ("[fd00::1]", Some("[fd00::1]:50051")),
            ("[fd00::1/64]:7", Some("[fd00::1]:7")),
            ("attic.lan", Some("attic.lan:50051")),
            ("attic.lan:7", Some("attic.lan:7")),
            ("10.0.0.1/33", None),
            ("10.0.0.300", None),
            ("attic.lan/24", None),
            ("50051", None),
        ] {
            let parsed = Endpoint::of_machine(text).ok().map(|one| one.to_string());
            assert_eq!(parsed.as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn an_error_names_the_missing_part() {
        for (text, expected) in [
            ("router.lan", "such as router.lan:50051"),
            ("fd00::1", "such as [fd00::1]:50051"),
            ("[fd00::1]", "such as [fd00::1]:50051"),
            ("10.0.0.1/24", "such as 10.0.0.1:50051"),
            ("", "such as router.lan:50051"),
            ("router.lan:", "not a number"),
            ("router.lan:0", "not a number"),
            ("router.lan:65536", "not a number"),
            ("a b:1", "neither a name nor an address"),
            (":1", "neither a name nor an address"),
            ("[router.lan]:1", "neither a name nor an address"),
            ("a:b:1", "neither a name nor an address"),
        ] {
            let refused = text.parse::<Endpoint>().unwrap_err().to_string();
            assert!(refused.contains(expected), "{text}: {refused}");
        }
    }
}

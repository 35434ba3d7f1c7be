//! Names and addresses of load-test hosts.
//!
//! They cannot collide with real hosts: names are in `.test`, which RFC 6761 reserves for tests, and addresses in
//! 198.18.0.0/15, which RFC 2544 reserves for benchmarks. No two runs use the same names.

use hosts::limits::COMMENT_BYTES_MAX;
use hosts::{Address, Comment, Host, HostFields, HostPatch, Hostname, RequestId};
use reports::failure::{Failure, escaped, reasons};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;
use thiserror::Error;

/// The first part of every host name of a run. `bench clean` selects hosts by it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Prefix(String);

/// The text is not a valid prefix.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error(
    "`{0}` is not a prefix: use 1–{PREFIX_CHARS_MAX} of a–z, 0–9 and `-`, without `-` at the ends"
)]
pub(crate) struct InvalidPrefix(String);

/// Leaves space in a DNS label (63 bytes) for the run and the number.
const PREFIX_CHARS_MAX: usize = 24;

impl FromStr for Prefix {
    type Err = InvalidPrefix;

    fn from_str(text: &str) -> Result<Self, InvalidPrefix> {
        let fit = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
        let ends = text.starts_with('-') || text.ends_with('-');
        if (1..=PREFIX_CHARS_MAX).contains(&text.len()) && text.bytes().all(fit) && !ends {
            return Ok(Self(text.to_owned()));
        }
        Err(InvalidPrefix(escaped(text)))
    }
}

impl Default for Prefix {
    fn default() -> Self {
        Self("bench".to_owned())
    }
}

impl fmt::Display for Prefix {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl Prefix {
    /// A query that matches all hosts of this prefix, and possibly others.
    pub(crate) fn query(&self) -> String {
        format!("name:{self}- {NETWORK}/{NETWORK_BITS}")
    }

    /// Whether a run with exactly this prefix added the host.
    pub(crate) fn has(&self, host: &Host) -> bool {
        let name = host.hostname.as_str();
        let parts = name
            .strip_prefix(&self.0)
            .and_then(|rest| rest.strip_prefix('-'))
            .and_then(|rest| rest.strip_suffix(DOMAIN))
            .and_then(|rest| rest.split_once('-'));
        // Excludes hosts of a longer prefix: `bench-two` also begins with `bench-`.
        parts.is_some_and(|(run, number)| {
            run.len() == RUN_CHARS
                && run.bytes().all(|b| b.is_ascii_hexdigit())
                && number.bytes().all(|b| b.is_ascii_digit())
        }) && host.address().is_some_and(within_network)
    }
}

/// Generates the names, addresses and request ids of one run.
#[derive(Clone, Debug)]
pub(crate) struct Names {
    prefix: Prefix,
    /// Random, so that two runs never use the same names.
    run: u32,
    payload: usize,
}

/// The maximum size of a comment.
pub(crate) const PAYLOAD_MAX: usize = COMMENT_BYTES_MAX;

const DOMAIN: &str = ".test";
const RUN_CHARS: usize = 8;
const NETWORK: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 0);
const NETWORK_BITS: u32 = 15;
/// The number of addresses in the network.
const ADDRESSES: u64 = 1 << (u32::BITS - NETWORK_BITS);

impl Names {
    /// Chooses a random id for a new run.
    pub(crate) fn draw(prefix: Prefix, payload: usize) -> Result<Self, Failure> {
        let mut bits = [0; 4];
        getrandom::fill(&mut bits).map_err(|cause| {
            Failure::of(
                reasons::RANDOM,
                format!("cannot generate the id of the run: {cause}"),
            )
        })?;
        Ok(Self {
            prefix,
            run: u32::from_be_bytes(bits),
            payload,
        })
    }

    /// The id of the run, as in its host names: 8 hexadecimal digits.
    pub(crate) fn run(&self) -> String {
        format!("{:08x}", self.run)
    }

    /// The address of the host with this number. Addresses repeat after 131,072 hosts.
    pub(crate) fn address(number: u64) -> Address {
        let offset = u32::try_from(number % ADDRESSES).unwrap_or(0);
        Address::new(Ipv4Addr::from_bits(NETWORK.to_bits() | offset).into())
    }

    /// The host with this number. Names never repeat.
    pub(crate) fn host(&self, number: u64) -> Result<HostFields, Failure> {
        let name = format!("{}-{}-{number}{DOMAIN}", self.prefix, self.run());
        Ok(HostFields {
            comment: self.comment("")?,
            ..HostFields::new(
                Self::address(number),
                Hostname::parse(&name).map_err(Failure::usage)?,
            )
        })
    }

    /// A change of the comment that differs for every `round`.
    pub(crate) fn patch(&self, round: u64) -> Result<HostPatch, Failure> {
        Ok(HostPatch {
            comment: Some(self.comment(&format!("{round} "))?),
            ..HostPatch::default()
        })
    }

    /// The request id with this number.
    pub(crate) fn request(&self, number: u64) -> Result<RequestId, Failure> {
        RequestId::parse(&format!("{}-{}-{number}", self.prefix, self.run()))
            .map_err(Failure::usage)
    }

    fn comment(&self, start: &str) -> Result<Option<Comment>, Failure> {
        let filling = b"0123456789abcdef".iter().cycle().copied().map(char::from);
        let text: String = start
            .chars()
            .chain(filling)
            .take(self.payload.max(start.len()))
            .collect();
        Comment::parse_optional(text.trim_end()).map_err(Failure::usage)
    }
}

fn within_network(address: Address) -> bool {
    match address.ip() {
        IpAddr::V4(ip) => u64::from(ip.to_bits() ^ NETWORK.to_bits()) < ADDRESSES,
        IpAddr::V6(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{HostId, Query, Revision, Timestamp};

    fn names(prefix: &str, run: u32, payload: usize) -> Names {
        Names {
            prefix: prefix.parse().unwrap(),
            run,
            payload,
        }
    }

    fn recorded(host: HostFields) -> Host {
        Host {
            id: HostId::from_u128(1),
            fields: host,
            version: Revision::new(1),
            created: Timestamp::from_millis(0),
            updated: Timestamp::from_millis(0),
        }
    }

    #[test]
    fn a_prefix_matches_only_its_own_hosts() {
        let prefix: Prefix = "bench".parse().unwrap();
        let query = Query::parse(&prefix.query()).unwrap();
        for number in [0, 1, ADDRESSES - 1, ADDRESSES, u64::MAX] {
            let host = recorded(names("bench", u32::MAX, 0).host(number).unwrap());
            assert!(prefix.has(&host) && query.matches(&host), "{number}");
        }
        let own = recorded(names("bench", 7, 0).host(3).unwrap());
        for (name, address) in [
            ("bench-two-00000007-3.test", "198.18.0.3"),
            ("bench-00000007-3.lan", "198.18.0.3"),
            ("bench-3.test", "198.18.0.3"),
            ("bench-00000007-3.test", "10.0.0.7"),
            ("bench-00000007-3.test", "198.20.0.0"),
            ("bench-00000007-3.test", "fd00::7"),
        ] {
            let mut other = own.clone();
            other.fields.hostname = Hostname::parse(name).unwrap();
            other.fields.data = Address::parse(address).unwrap().into();
            assert!(!prefix.has(&other), "{name} {address}");
        }
    }

    #[test]
    fn comments_have_the_given_size_and_differ_per_round() {
        for payload in [0, 1, 40, PAYLOAD_MAX] {
            let names = names("a", 1, payload);
            let comment = names.host(1).unwrap().comment;
            assert_eq!(comment.map_or(0, |text| text.as_str().len()), payload);
            let (one, two) = (names.patch(1).unwrap(), names.patch(2).unwrap());
            assert_ne!(one, two, "{payload}");
        }
    }

    #[test]
    fn invalid_prefixes_are_rejected() {
        let long = "a".repeat(PREFIX_CHARS_MAX + 1);
        for text in ["", "-a", "a-", "A", "a.b", "ä", &long] {
            assert!(text.parse::<Prefix>().is_err(), "{text}");
        }
        assert!("a".repeat(PREFIX_CHARS_MAX).parse::<Prefix>().is_ok());
    }
}

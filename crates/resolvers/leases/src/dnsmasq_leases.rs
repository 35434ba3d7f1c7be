//! Lease files of dnsmasq: one line per device, `expiry hardware-address address name client-id`.
//!
//! Leases of IPv6 follow a line `duid` with the identifier of the server.

use std::net::IpAddr;
use std::str::SplitAsciiWhitespace;

use hosts::Mac;

use crate::file::{End, FileLease, InvalidFile, LeaseFile, Source, device_name};
use crate::time::DATE_SECONDS_MIN;

/// The fields of a lease of dnsmasq.
#[derive(Clone, Debug)]
pub struct DnsmasqLine<'a> {
    /// Digits: seconds since 1970, a duration, or 0 for no end.
    pub expiry: &'a str,
    /// The hardware address; for IPv6, the number of the association.
    pub hardware: &'a str,
    /// An address of IPv4 or IPv6.
    pub address: &'a str,
    /// The name of the device; `*` is an unknown name.
    pub name: &'a str,
    ip: IpAddr,
    rest: SplitAsciiWhitespace<'a>,
}

impl<'a> DnsmasqLine<'a> {
    /// Splits a line; `None` if it is no lease.
    pub fn parse(line: &'a str) -> Option<Self> {
        // Several times as fast as with all blanks of Unicode.
        let mut rest = line.split_ascii_whitespace();
        let expiry = rest.next()?;
        let (hardware, address, name) = (rest.next()?, rest.next()?, rest.next()?);
        if !expiry.bytes().all(|b| b.is_ascii_digit()) {
            return None;
        }
        let ip = address.parse().ok()?;
        Some(Self {
            expiry,
            hardware,
            address,
            name,
            ip,
            rest,
        })
    }

    /// The end of the lease; `None` if the number is too large.
    pub fn end(&self) -> Option<End> {
        Some(match self.expiry.parse().ok()? {
            0 => End::Never,
            seconds @ 1..DATE_SECONDS_MIN => End::After(seconds),
            seconds => End::At(seconds),
        })
    }

    fn lease(mut self) -> Option<FileLease> {
        let IpAddr::V4(address) = self.ip else {
            return None;
        };
        // Only the client id follows the name. A further word belongs to the name, which is then invalid.
        let name = match (self.rest.next(), self.rest.next()) {
            (Some(word), Some(_)) => device_name(&format!("{} {word}", self.name)),
            _ => device_name(self.name),
        };
        let end = self.end()?;
        let mac = Mac::parse_observed(self.hardware);
        Some(FileLease {
            address,
            mac,
            name,
            end,
            renewed: None,
        })
    }
}

pub(crate) fn parse(text: &str) -> Result<LeaseFile, InvalidFile> {
    let mut is_recognised = false;
    let entries = text.lines().filter_map(|text| {
        let first = text.split_ascii_whitespace().next()?;
        let line = DnsmasqLine::parse(text);
        is_recognised |= line.is_some() || first == "duid";
        match line {
            Some(line) => line.ip.is_ipv4().then(|| line.lease()),
            None if first.starts_with('#') || OTHER_LINES.contains(&first) => None,
            None => Some(None),
        }
    });
    let file = LeaseFile::of(Source::Dnsmasq, entries);
    if is_recognised || file.odd_lines == 0 {
        Ok(file)
    } else {
        Err(InvalidFile::UnknownFormat)
    }
}

/// The first words of lines that are no leases.
const OTHER_LINES: [&str; 3] = ["duid", "vendorclass", "agent-info"];

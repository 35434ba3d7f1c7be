//! The names in a lease file of dnsmasq, which are a part of the state that a rollback restores.
//!
//! dnsmasq renames a lease when its address gets a line in a hosts file. The lease keeps that name when the line is gone.

use std::collections::{BTreeMap, BTreeSet};

use ::leases::DnsmasqLine;
use serde::{Deserialize, Serialize};

/// The IPv4 leases at one moment, by address.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeaseNames(BTreeMap<String, Lease>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Lease {
    expiry: String,
    hardware: String,
    name: String,
}

impl LeaseNames {
    /// Reads the text of a lease file.
    pub fn parse(text: &str) -> Self {
        let lines = text.lines().filter_map(DnsmasqLine::parse);
        let ipv4 = lines.filter(|line| !line.address.contains(':'));
        let mut leases = BTreeMap::new();
        for line in ipv4.take(::leases::LEASES_MAX) {
            let lease = Lease {
                expiry: line.expiry.to_owned(),
                hardware: line.hardware.to_owned(),
                name: line.name.to_owned(),
            };
            leases.insert(line.address.to_owned(), lease);
        }
        Self(leases)
    }

    /// The names of the leases that have one, in lower case.
    pub fn names(&self) -> BTreeSet<String> {
        let named = self.0.values().filter(|lease| lease.name != "*");
        named.map(|lease| lease.name.to_ascii_lowercase()).collect()
    }

    /// Whether a lease with a name lasts beyond this Unix time. The expiry 0 stands for no end.
    pub fn has_name_at(&self, seconds: u64) -> bool {
        let named = self.0.values().filter(|lease| lease.name != "*");
        named
            .filter_map(|lease| lease.expiry.parse::<u64>().ok())
            .any(|expiry| expiry == 0 || expiry > seconds)
    }

    /// Those of the leases that their device still has in the `present` text; renewed ones only `with_renewed`.
    #[must_use]
    pub fn lasting(&self, present: &str, with_renewed: bool) -> Self {
        let present = Self::parse(present);
        let mut lasting = self.clone();
        lasting.0.retain(|address, saved| {
            present.0.get(address).is_some_and(|lease| {
                lease.hardware == saved.hardware && (with_renewed || lease.expiry == saved.expiry)
            })
        });
        lasting
    }

    /// The `present` text with these names at their addresses. All else stays.
    pub fn restored(&self, present: &str) -> String {
        let mut text = String::new();
        for line in present.split_inclusive('\n') {
            if let Some(lease) = DnsmasqLine::parse(line)
                && let Some(saved) = self.0.get(lease.address)
            {
                let with_name = |name: &str| format!(" {} {name}", lease.address);
                text += &line.replacen(&with_name(lease.name), &with_name(&saved.name), 1);
            } else {
                text += line;
            }
        }
        text
    }
}

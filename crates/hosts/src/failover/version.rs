//! The version of a list, and the conditions on it.

use std::num::ParseIntError;
use std::str::FromStr;
use std::sync::Arc;

use super::command::FailoverCommand;
use super::policy::Site;
use super::rejection::FailoverRejection;
use crate::digest::CanonicalEncoder;
use crate::host::Host;
use crate::projection::Projection;
use crate::value::Hostname;

/// A hash of all that [`FailoverCommand::Set`] replaces in one list. Verdicts, moves and drains do not change it.
#[derive(Copy, Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display("{_0:016x}")]
pub struct ListVersion(pub u64);

impl FromStr for ListVersion {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        u64::from_str_radix(text, 16).map(Self)
    }
}

/// The state that a caller expects of the list that it sets or deletes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ExpectedList {
    /// The name has no failover in that site yet.
    Absent,
    /// The list has this version.
    Version(ListVersion),
}

impl Projection {
    /// The version of the list of `name` for exactly this site. An empty list has one, too.
    pub fn list_version(&self, name: &Hostname, site: Option<&Site>) -> ListVersion {
        let mut encoder = CanonicalEncoder::new(b"list");
        for host in self.in_list(name, site) {
            let priority = host.priority_in(site).and_then(|priority| priority.number);
            encoder
                .option(host.address().as_ref(), |encoder, address| {
                    encoder.address(*address)
                })
                .byte(u8::from(host.enabled))
                .byte(priority.unwrap_or(0))
                .option(host.check(), CanonicalEncoder::check)
                .text(host.mode().map_or("", |mode| mode.as_str()));
        }
        let hash = encoder.fingerprint();
        let first = hash.as_bytes().first_chunk();
        ListVersion(u64::from_be_bytes(
            *first.expect("a fingerprint has 16 bytes"),
        ))
    }

    /// The hosts with a policy in one list.
    fn in_list<'a>(
        &'a self,
        name: &'a Hostname,
        site: Option<&'a Site>,
    ) -> impl Iterator<Item = &'a Arc<Host>> {
        self.with_hostname(name)
            .filter(move |host| host.policy.is_some() && host.priority_in(site).is_some())
    }
}

impl ExpectedList {
    /// Checks the list of `command`. Only a set and a deletion have one.
    pub(crate) fn check(
        self,
        hosts: &Projection,
        command: &FailoverCommand,
    ) -> Result<(), FailoverRejection> {
        let (name, site, pools) = match command {
            FailoverCommand::Set(set) => (set.name(), set.site(), set.pools()),
            FailoverCommand::Delete { name, site } => (name, site.as_ref(), [].as_slice()),
            _ => return Ok(()),
        };
        if let Self::Version(version) = self {
            if hosts.list_version(name, site) == version {
                return Ok(());
            }
            return Err(FailoverRejection::ListChanged { name: name.clone() });
        }

        let existing = Vec::from_iter(hosts.in_list(name, site));
        let name = name.clone();
        if existing.iter().any(|host| host.failover().is_some()) {
            return Err(FailoverRejection::ListExists { name });
        }
        // The command would delete a host that has only a site.
        let mut addresses = existing.iter().filter_map(|host| host.address());
        match addresses.find(|address| !pools.iter().any(|pool| pool.contains(address))) {
            Some(address) => Err(FailoverRejection::OtherAddress { name, address }),
            None => Ok(()),
        }
    }
}

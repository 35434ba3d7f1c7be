//! What the settings of a resolver cannot express.

use dns::routes::directives::Inexpressible;
use hosts::Host;
use std::collections::BTreeSet;

/// Why a row is missing in an export, or is answered in another way.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Loss {
    #[error("left out, because disabled")]
    Disabled,
    #[error(
        "left out, because this node does not publish the address now (another site, or a standby)"
    )]
    NotPublished,
    #[error("fixed at the current address, without failover")]
    Failover,
    #[error("written without the expiry time")]
    Expiry,
    #[error("written without the TTL")]
    Ttl,
    #[error("left out, because {0}")]
    NoDirective(Inexpressible),
    #[error("left out, because only dynamic updates use it")]
    Dhcid,
    #[error("written as a short name, so it may not resolve with the local domain appended")]
    ShortName,
    #[error("written without the reservation, because Unbound serves no DHCP")]
    Reservation,
    #[error("left out, because the data are too long for one line")]
    TooLong,
    #[error(
        "written as the addresses of the target, because Unbound follows no CNAME into local data"
    )]
    Flattened,
    #[error("left out, because the CNAME leads to no host and no public name")]
    NoTarget,
    #[error("written as a redirect zone, which gives one answer for a name and all names below it")]
    Redirect,
    #[error("left out, because Unbound cannot give a wildcard another answer than its domain")]
    WildcardConflict,
}

/// The rows of each loss, as `NAME ADDRESS` for a host and `NAME TYPE` for a record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Losses(Vec<(Loss, BTreeSet<String>)>);

impl Losses {
    /// Each loss with its rows.
    pub fn iter(&self) -> impl Iterator<Item = &(Loss, BTreeSet<String>)> {
        self.0.iter()
    }

    /// Removes a loss that does not apply to the place of the export.
    pub fn remove(&mut self, loss: Loss) {
        self.0.retain(|(known, _)| *known != loss);
    }

    pub(crate) fn add(&mut self, loss: Loss, row: &Host) {
        let label = match row.address() {
            Some(address) => format!("{} {address}", row.hostname),
            None => format!("{} {}", row.name(), row.data.kind()),
        };
        if let Some((_, rows)) = self.0.iter_mut().find(|(known, _)| *known == loss) {
            rows.insert(label);
        } else {
            self.0.push((loss, [label].into()));
        }
    }
}

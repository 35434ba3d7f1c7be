//! A row of an import.

use super::HostFields;
use crate::host::HostId;

/// A host of an imported file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportRow {
    /// The host that it was exported from. If that exists, the row updates it.
    pub id: Option<HostId>,
    /// Its fields.
    pub host: HostFields,
    /// The parts of a policy that the row has as empty fields. An existing host keeps the other parts that `host` lacks.
    pub cleared: PolicyParts,
}

/// A set of the parts of a policy.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct PolicyParts {
    /// The site.
    pub site: bool,
    /// The place in a failover name.
    pub failover: bool,
}

impl PolicyParts {
    /// The set as a number: 1 for the site plus 2 for the place.
    pub fn bits(self) -> u8 {
        u8::from(self.site) | u8::from(self.failover) << 1
    }

    /// The reverse of [`PolicyParts::bits`].
    pub const fn from_bits(bits: u8) -> Self {
        Self {
            site: bits & 1 != 0,
            failover: bits & 2 != 0,
        }
    }
}

impl ImportRow {
    /// Whether it sets or clears a part of a policy, which earlier versions would ignore.
    pub fn has_policy(&self) -> bool {
        self.host.policy.is_some() || self.cleared != PolicyParts::default()
    }
}

impl From<HostFields> for ImportRow {
    fn from(host: HostFields) -> Self {
        Self {
            id: None,
            host,
            cleared: PolicyParts::default(),
        }
    }
}

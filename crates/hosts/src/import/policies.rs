//! The policies of imported hosts. A file may have none, a part, or all of them.

use std::sync::Arc;

use crate::command::PolicyParts;
use crate::failover::{Failover, Mode, Policy};
use crate::host::HostFields;
use crate::time::Timestamp;

/// The policy that `row` gives a host with the policy `old`. The host keeps the parts that the row neither has nor
/// clears, and its time of [`Mode::Stay`], which no file has.
pub(super) fn merged_policy(
    row: &HostFields,
    cleared: PolicyParts,
    old: Option<&Policy>,
    now: Timestamp,
) -> Option<Arc<Policy>> {
    let new = row.policy.as_deref();
    let old_site = old.and_then(|old| old.site.as_ref());
    let old_failover = old.and_then(|old| old.failover.as_ref());
    let site = new.and_then(|new| new.site.as_ref());
    let site = site.or(old_site.filter(|_| !cleared.site));
    let failover = new.and_then(|new| new.failover.as_ref());
    let failover = failover.or(old_failover.filter(|_| !cleared.failover));
    let failover = failover.map(|failover| Failover {
        mode: match failover.mode {
            Mode::Stay { .. } => Mode::Stay {
                since: old_failover
                    .and_then(|old| old.mode.stay_since())
                    .unwrap_or(now),
            },
            mode => mode,
        },
        ..failover.clone()
    });
    Policy::new(site.cloned(), failover)
}

/// Whether `row` has a part of a policy that `other` lacks.
pub(super) fn sets_other_policy(row: &HostFields, other: &HostFields) -> bool {
    let old = other.policy.as_deref();
    merged_policy(row, PolicyParts::default(), old, Timestamp::default()) != other.policy
}

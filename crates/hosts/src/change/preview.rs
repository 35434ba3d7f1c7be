//! The effect of a decision that is not committed, for dry runs.

use crate::change::{Decision, Rejection};
use crate::projection::Projection;
use crate::snapshot::Difference;
use crate::value::Revision;

/// The hosts after a decision, and the hosts that it changes.
#[derive(Clone, Debug)]
pub struct Preview {
    /// The hosts after the decision. New ones have other ids than after the real change.
    pub hosts: Projection,
    /// Each changed host before and after, in the order of lists.
    pub differences: Vec<Difference>,
}

/// Computes the effect of `decision` on `hosts`, which it was based on.
///
/// # Errors
/// The [`Rejection`] that the change would get; none if `hosts` are those of the decision.
pub fn preview(hosts: &Projection, decision: &Decision) -> Result<Preview, Rejection> {
    let mut after = hosts.clone();
    let Decision::Commit(change) = decision else {
        return Ok(Preview {
            hosts: after,
            differences: Vec::new(),
        });
    };
    let next = Revision::new(hosts.revision().get().saturating_add(1));
    let applied = after.apply(next, change)?;
    let differences = Difference::all(applied.hosts(), |id| Difference {
        before: hosts.host(id).cloned(),
        after: after.host(id).cloned(),
    });
    Ok(Preview {
        hosts: after,
        differences,
    })
}

//! Gives Unbound a transferred zone for each name that its local data cannot hold.

use super::{Renewal, Reversal};
use crate::resolver::Connect;
use crate::resolver::editors::unbound::checker;
use crate::resolver::facts::Facts;
use crate::resolver::find::Resolver;
use crate::resolver::kinds::unbound::further_zones;
use crate::resolver::line_store::{LineEdit, LineStore};
use crate::resolver::plan::Plan;
use crate::system::own_node::OwnNode;
use dns::Zone;
use dns::ways::private_zone_for;
use hosts::RecordName;
use reports::failure::Failure;

/// `None` if no zone can be added. `left` gets the private zones that only the user can add.
pub(super) async fn renewal(
    node: &OwnNode,
    resolver: Resolver,
    unreached: &[RecordName],
    left: &mut Vec<Zone>,
) -> Result<Option<Renewal>, Failure> {
    let wanted = hosts::sort::set(unreached.iter().filter_map(private_zone_for));
    if wanted.is_empty() {
        return Ok(None);
    }
    // No reload is safe without a check.
    let lacks_checker = resolver.container_table().is_some_and(checker::is_missing);
    if lacks_checker || node.service.is_none() {
        left.extend(wanted);
        return Ok(None);
    }

    let arguments = Connect::default();
    let facts = Facts::gather(node, resolver, &arguments).await?;
    let plan = Plan::by(&facts, &arguments, &[], |planner| {
        further_zones(planner, unreached)
    })?;
    let present = node.config.dns.as_ref().map(|port| &port.zones);
    let mut added = plan.transferred;
    added.retain(|zone| present.is_none_or(|zones| zones.exactly(zone.as_str()).is_none()));
    let is_left = |zone: &Zone| !added.iter().any(|above| above.contains(zone.as_str()));
    left.extend(wanted.into_iter().filter(is_left));
    if added.is_empty() {
        return Ok(None);
    }

    let before = facts.additions;
    let after = before.with(&plan.steps, LineStore::File);
    let zones = Vec::from_iter(added.iter().map(|zone| format!("add the zone {zone}")));
    Ok(Some(Renewal {
        reversal: Reversal {
            before: before.saved(),
            after: after.saved(),
            store: LineStore::File,
            shared_edit: LineEdit::default(),
            lacks_engine: false,
            restarts_node: true,
        },
        before,
        after,
        summary: format!("Unbound and the node: {}", zones.join(", ")),
        is_urgent: true,
    }))
}

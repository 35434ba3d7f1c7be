//! Finds the tags that a caller has given a row, although the product reserves their spelling.

use super::{Consequences, Step, WarningCode};
use crate::change::Outcome;
use crate::home::Home;
use crate::host::Host;
use crate::origin::Origin;
use crate::snapshot::Difference;
use crate::value::Tag;

pub(super) fn find(step: Step<'_>, found: &mut Consequences) {
    for Difference { before, after } in step.changed {
        let Some(new) = after else {
            continue;
        };
        let is_added = |tag: &&Tag| before.iter().all(|old| !old.tags.as_slice().contains(tag));
        for tag in new.tags.iter().filter(is_added) {
            if let Some(effect) = effect(tag, new)
                && is_chosen_by_caller(step, new)
            {
                let message = format_args!("the tag `{tag}` is reserved: {effect}");
                found.add(WarningCode::ReservedTag, new, message);
            }
        }
    }
}

/// The manual tells users to set the tags of files, DNS keys and machines, so these get no warning.
fn effect(tag: &Tag, row: &Host) -> Option<String> {
    if tag.is_claim() {
        return Some("migrations have used it as a mark; choose another tag".to_owned());
    }
    let Some(Home::Resolver(source)) = tag.home() else {
        return None;
    };
    Some(format!(
        "{} now counts as an entry of {source}, so commands refuse to edit it; remove the tag again",
        row.name()
    ))
}

/// An undo and a rollback only restore tags.
fn is_chosen_by_caller(step: Step<'_>, row: &Host) -> bool {
    step.after.request_at(row.version).is_none_or(|request| {
        let is_reversal = Outcome::is_reversal(request.answer.outcome.action());
        !is_reversal && Origin::of(&request.request).is_none()
    })
}

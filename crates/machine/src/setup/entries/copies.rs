//! The question about following. It has a third answer if the resolver repeats entries of a followed one.

use super::Decision;
use crate::User;
use crate::following::Edits;
use crate::migration::repeated::Repeated;
use crate::migration::{Place, first_names};
use reports::failure::Failure;
use std::collections::BTreeSet;

/// Asks the `question`, whose yes includes these `edits`, and lists the `copies` before it.
pub(super) async fn ask(
    question: &str,
    edits: Edits,
    place: &impl Place,
    copies: Option<Repeated>,
    user: &impl User,
) -> Result<Decision, Failure> {
    let Some(copies) = copies else {
        if user.agrees(question).await? {
            return Ok(Decision::Follow(edits));
        }
        return Ok(Decision::Decline);
    };
    user.tell(&describe(place, copies));
    let line = user.line(&format!("{question} [Y/k/n] ")).await?;
    // The input has ended.
    if line.is_empty() {
        return Ok(Decision::Decline);
    }
    Ok(match line.trim().to_ascii_lowercase().as_str() {
        "" | "y" | "yes" => Decision::DisableCopiesAndFollow(edits),
        "k" | "keep" => Decision::Follow(edits),
        _ => Decision::Decline,
    })
}

fn describe(place: &impl Place, Repeated { rows, plan }: Repeated) -> String {
    let homes = rows.iter().filter_map(|row| row.followed_from());
    let mut text = format!(
        "{} repeats entries of {}: {}.\n",
        place.name(),
        listed(homes.map(|home| home.to_string())),
        listed(rows.iter().map(|row| row.name().to_string())),
    );
    if place.forwards_records() && !plan.record_names.is_empty() {
        text += &format!(
            "Without their entries, these records may need the router-hosts service: {}.\n",
            listed(plan.record_names)
        );
    }
    text += &format!(
        "  y: follow, and disable these copies in {}; {} restarts\n  \
           k: follow, and keep them, because you deploy the same entries to both\n",
        listed(plan.edits.into_iter().map(|edit| edit.path)),
        place.name()
    );
    text
}

fn listed(words: impl IntoIterator<Item = String>) -> String {
    first_names(&Vec::from_iter(BTreeSet::from_iter(words)))
}

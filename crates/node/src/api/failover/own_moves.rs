//! Shows the answers of a site whose nodes decide alone, at a node that still reaches them, such as a witness.

use hosts::failover::Standing;
use proto::cluster::{NodeStatus, OwnMove};
use proto::failover::{Answer, Name};

/// Gives each site the answers that one of its `nodes` has chosen alone. `names` are sorted by name, then by site.
pub(super) fn add_own_moves(names: &mut Vec<Name>, nodes: &[NodeStatus]) {
    for node in nodes.iter().filter(|node| !node.site.is_empty()) {
        for moved in node.alone.iter().flat_map(|alone| &alone.moves) {
            if let Some(name) = entry_of(names, &moved.name, &node.site) {
                apply(name, moved, &node.name);
            }
        }
    }
}

/// The entry of `site` for `hostname`. A site without one gets a copy of the list without a site.
fn entry_of<'a>(names: &'a mut Vec<Name>, hostname: &str, site: &str) -> Option<&'a mut Name> {
    let up_to_site = |name: &Name| name.name == hostname && name.site.as_str() <= site;
    let last = names.iter().rposition(up_to_site)?;
    if names.get(last)?.site == site {
        return names.get_mut(last);
    }
    let is_shared = |name: &&Name| name.name == hostname && name.site.is_empty();
    let copy = Name {
        site: site.to_owned(),
        ..names.iter().find(is_shared)?.clone()
    };
    names.insert(last + 1, copy);
    names.get_mut(last + 1)
}

fn apply(name: &mut Name, moved: &OwnMove, node: &str) {
    // The first node of a site stands for the others.
    let answer = name.answer.as_ref();
    if answer.is_some_and(|answer| !answer.decided_by.is_empty()) {
        return;
    }
    for candidate in &mut name.candidates {
        if moved.addresses.contains(&candidate.address) {
            candidate.standing = Standing::Answer.as_str().to_owned();
        } else if candidate.standing == Standing::Answer.as_str() {
            candidate.standing = Standing::Standby.as_str().to_owned();
        }
    }
    name.answer = Some(Answer {
        addresses: moved.addresses.clone(),
        why: moved.why.clone(),
        explanation: moved.explanation.clone(),
        decided_by: node.to_owned(),
        ..Answer::default()
    });
    name.since = None;
    name.since_revision = 0;
}

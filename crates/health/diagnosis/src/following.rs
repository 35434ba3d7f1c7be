//! What the reports of the nodes say about the resolver that a row follows.

use hosts::{FollowedFrom, Home, MoveAdvice, Owner, RecordName};
use proto::cluster::{FollowedResolver, NodeStatus};

/// The report about `home`; `None` if the node that follows it does not answer.
pub fn report_of<'a>(
    home: FollowedFrom<'_>,
    nodes: &'a [NodeStatus],
) -> Option<&'a FollowedResolver> {
    nodes.iter().find_map(|node| {
        node.following.iter().find(|resolver| {
            // The tag of a row can have a shortened name.
            let owner = match resolver.router.as_str() {
                "" => Owner::of_resolver(&node.name),
                router => Owner::of_router(router),
            };
            owner.tag().home() == Some(Home::Resolver(home))
        })
    })
}

/// The advice for a row of `home` that is not movable, with its file or page if a node reports that. `name` is the first
/// name of the row.
pub fn fixed_advice(home: FollowedFrom<'_>, name: &RecordName, nodes: &[NodeStatus]) -> MoveAdvice {
    let Some(resolver) = report_of(home, nodes) else {
        return MoveAdvice::default();
    };
    let name = name.to_string();
    let mut lists = resolver.fixed.iter();
    // The last list has no names, and stands for all others.
    let list = lists.find(|list| list.names.is_empty() || list.names.contains(&name));
    list.map_or_else(MoveAdvice::default, |list| MoveAdvice::Fixed {
        place: list.place.clone(),
        obstacle: list.why.clone(),
    })
}

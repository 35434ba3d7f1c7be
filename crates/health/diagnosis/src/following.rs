//! What the reports of the nodes say about the resolver that a row follows.

use hosts::{FollowedFrom, FollowedRejection, Home, MoveAdvice, Owner, RecordName};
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

/// Adds the file with the entry to the question about a move, if the node beside that resolver reports one.
pub fn add_file(rejection: &mut FollowedRejection, nodes: &[NodeStatus]) {
    let is_home = |node: &&NodeStatus| {
        Owner::of_resolver(&node.name).tag().home() == Some(Home::Resolver(rejection.home()))
    };
    let home = nodes.iter().find(is_home);
    let Some(check) = home.and_then(|node| node.resolver.as_ref()) else {
        return;
    };
    let name = rejection.name.to_string();
    for file in &check.movable_files {
        if file.names.contains(&name) {
            rejection.name_file(&file.path, file.is_tracked);
        }
    }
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

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{EntryFile, ResolverCheck};

    #[test]
    fn the_question_names_the_file_of_the_entry_once_and_says_that_git_tracks_it() {
        let file = |path: &str, name: &str| EntryFile {
            path: path.to_owned(),
            names: vec![name.to_owned()],
            is_tracked: true,
        };
        let node = |name: &str, movable_files| NodeStatus {
            name: name.to_owned(),
            resolver: Some(ResolverCheck {
                movable_files,
                ..ResolverCheck::default()
            }),
            ..NodeStatus::default()
        };
        let of_attic = vec![file("/etc/hosts", "tv.lan"), file("/etc/names", "nas.lan")];
        let nodes = [
            node("cellar", vec![file("/etc/copy", "nas.lan")]),
            node("attic", of_attic),
        ];
        let question = "nas.lan lives in the resolver on attic. Move it?";
        let mut rejection = FollowedRejection {
            name: "nas.lan".parse().unwrap(),
            machine: "attic".to_owned(),
            is_router: false,
            advice: Box::new(MoveAdvice::Ask(question.to_owned())),
        };

        add_file(&mut rejection, &nodes);
        add_file(&mut rejection, &nodes);
        let expected = "nas.lan lives in the resolver on attic. The entry of nas.lan is in /etc/names, which Git tracks. \
            Move it?";
        assert_eq!(rejection.question(), Some(expected));
    }
}

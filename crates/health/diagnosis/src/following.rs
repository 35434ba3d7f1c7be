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

/// Adds the file or page with the entry to the question about a move, if a node reports that.
pub fn add_file(rejection: &mut FollowedRejection, nodes: &[NodeStatus]) {
    let Some(resolver) = report_of(rejection.home(), nodes) else {
        return;
    };
    let name = rejection.name.to_string();
    let mut files = resolver.files.iter();
    // The last file has no names, and stands for all others.
    if let Some(file) = files.find(|file| file.names.is_empty() || file.names.contains(&name)) {
        rejection.name_file(&file.place, file.is_tracked);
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
    use proto::cluster::EntryFile;

    #[test]
    fn the_question_names_the_file_of_the_entry_once_and_says_that_git_tracks_it() {
        let file = |place: &str, names: &[&str], is_tracked| EntryFile {
            place: place.to_owned(),
            names: names.iter().map(ToString::to_string).collect(),
            is_tracked,
        };
        let resolver = |router: &str, files| FollowedResolver {
            router: router.to_owned(),
            files,
            ..FollowedResolver::default()
        };
        let of_attic = vec![
            file("/etc/names", &["nas.lan"], true),
            file("/etc/hosts", &[], false),
        ];
        let of_router = vec![file("/etc/config/dhcp", &[], false)];
        let nodes = [NodeStatus {
            name: "attic".to_owned(),
            following: vec![resolver("", of_attic), resolver("hall", of_router)],
            ..NodeStatus::default()
        }];

        for (name, machine, place) in [
            ("nas.lan", "attic", "/etc/names, which Git tracks"),
            ("tv.lan", "attic", "/etc/hosts"),
            ("nas.lan", "hall", "/etc/config/dhcp"),
        ] {
            let mut rejection = FollowedRejection {
                name: name.parse().unwrap(),
                machine: machine.to_owned(),
                is_router: machine == "hall",
                advice: Box::new(MoveAdvice::Ask("It lives there. Move it?".to_owned())),
            };
            add_file(&mut rejection, &nodes);
            add_file(&mut rejection, &nodes);
            let expected = format!("It lives there. The entry of {name} is in {place}. Move it?");
            assert_eq!(rejection.question(), Some(&*expected));
        }
    }
}

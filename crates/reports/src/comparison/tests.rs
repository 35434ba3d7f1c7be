use crate::change::CommitInfo;
use crate::failure::{Failure, reasons};
use crate::status::{Publication, PublicationState, ResolverState};
use proto::cluster as pb;

/// The comparison of a node, from the name, the cause and `is_answered` of each name.
pub(crate) fn node(id: u64, not_compared: &str, names: &[(&str, &str, bool)]) -> pb::Comparison {
    let name = |&(name, cause, is_answered): &(&str, &str, bool)| pb::ComparedName {
        name: name.to_owned(),
        cause: cause.to_owned(),
        problem: cause.to_lowercase(),
        is_answered,
        ..pb::ComparedName::default()
    };
    pb::Comparison {
        id,
        name: format!("n{id}"),
        not_compared: not_compared.to_owned(),
        names: names.iter().map(name).collect(),
        ..pb::Comparison::default()
    }
}

/// A commit after a wait that has found the resolvers of five nodes right.
fn answered() -> CommitInfo {
    let node = |id| Publication {
        routers: Vec::new(),
        id,
        name: format!("n{id}"),
        result: PublicationState::Published,
        revision: 7,
        problem: None,
        resolver: Some(ResolverState::Right),
    };
    CommitInfo {
        revision: 7,
        published: Some((1..=5).map(node).collect()),
        asked_resolvers: true,
        ..CommitInfo::default()
    }
}

#[test]
fn each_cause_gives_one_warning_and_no_differing_resolver_is_said_to_answer() {
    let (apps, web) = (
        ("*.apps.lan", "REBIND", false),
        ("*.web.lan", "REBIND", false),
    );
    let mut done = answered();
    done.add_comparison(Ok(vec![
        node(1, "", &[apps, web]),
        node(2, "", &[("a.example", "PUBLIC", true), apps]),
        node(3, "", &[("a.example", "PUBLIC", true)]),
        node(4, "", &[("a.example", "", true)]),
        node(5, "it runs an earlier version", &[]),
    ]));
    assert_eq!(
        done.warnings().collect::<Vec<_>>(),
        [
            "*.apps.lan, *.web.lan are not served on n1, n2: rebind",
            "a.example has another answer on n2, n3: public"
        ]
    );
    assert_eq!(
        done.tail(crate::tests::PIPE),
        " at revision 7\n  \
         n1: published, file at revision 7, but its resolver is wrong (*.apps.lan: rebind)\n  \
         n2: published, file at revision 7, but its resolver is wrong (*.apps.lan: rebind)\n  \
         n3: published, file at revision 7, but its resolver differs from the cluster\n  \
         n4: published, file at revision 7, and its resolver answers\n  \
         n5: published, file at revision 7, and its resolver answers\n"
    );
}

#[test]
fn a_failed_comparison_is_a_warning() {
    let mut done = answered();
    done.add_comparison(Err(Failure::of(reasons::INTERRUPTED, "interrupted")));
    assert_eq!(
        done.warnings().collect::<Vec<_>>(),
        ["cannot tell whether the resolvers answer the change: interrupted"]
    );
}

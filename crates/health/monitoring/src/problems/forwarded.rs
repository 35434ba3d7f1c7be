//! A type that a resolver forwards, such as AAAA for `example.com`, is a problem only if another resolver does not.

use super::Survey;
use dns::compare::NAMES_MAX;
use proto::DifferenceCause;
use proto::cluster::{ComparedName, resolver_check, router_report};

/// Whether `name` differs only by forwarded types, and no resolver of `site` is known to answer otherwise. A missing step of
/// `dns connect` stays a problem.
pub(super) fn is_alike_in_site(survey: &Survey, site: &str, name: &ComparedName) -> bool {
    if !is_forwarded(name) || name.connect_helps {
        return false;
    }
    let nodes = survey.nodes.iter().filter(|node| node.site == site);
    let of_nodes = nodes
        .flat_map(|node| &node.resolver)
        .filter(|check| check.state() == resolver_check::State::Right && !check.is_asking_all)
        .map(|check| &check.differences);
    let routers = survey.routers.iter().filter(|router| router.site == site);
    let of_routers = routers
        .flat_map(|router| &router.report)
        .filter(|report| report.state() == router_report::State::Right)
        .map(|report| &report.differences);

    let is_same = |other: &ComparedName| other.name == name.name && is_forwarded(other);
    of_nodes
        .chain(of_routers)
        // A full list may have left the name out.
        .filter(|differences| differences.len() < NAMES_MAX)
        .all(|differences| differences.iter().any(is_same))
}

fn is_forwarded(name: &ComparedName) -> bool {
    DifferenceCause::from(name.cause.as_str()) == DifferenceCause::PublicAnswer
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problems::tests::survey;
    use crate::problems::{resolver, routers};
    use proto::cluster::Router;

    fn forwarded() -> ComparedName {
        ComparedName {
            name: "example.com".into(),
            cause: "PUBLIC_ANSWER".into(),
            is_harmless: true,
            ..ComparedName::default()
        }
    }

    /// The number of findings in a home whose three nodes and router all forward, after `change`.
    fn findings(change: fn(&mut Survey)) -> usize {
        let home = survey(|home| {
            for node in &mut home.nodes {
                let check = node.resolver.get_or_insert_default();
                check.set_state(resolver_check::State::Right);
                check.differences = vec![forwarded()];
            }
            let mut router = Router::default();
            let report = router.report.get_or_insert_default();
            report.set_state(router_report::State::Right);
            report.differences = vec![forwarded()];
            home.routers = vec![router];
            change(home);
        });
        resolver::differences(&home).len() + routers::differences(&home, &home.routers[0]).count()
    }

    fn first(home: &mut Survey) -> &mut proto::cluster::ResolverCheck {
        home.nodes[0].resolver.get_or_insert_default()
    }

    #[test]
    fn a_forwarded_type_is_a_problem_only_if_the_resolvers_of_a_site_differ() {
        assert_eq!(findings(|_| {}), 0);
        assert_eq!(findings(|home| first(home).differences.clear()), 2);
        let router_answers_itself = |home: &mut Survey| {
            let report = home.routers[0].report.get_or_insert_default();
            report.differences.clear();
        };
        assert_eq!(findings(router_answers_itself), 1);
        let at_other_site = |home: &mut Survey| {
            first(home).differences.clear();
            home.nodes[0].site = "paris".into();
        };
        assert_eq!(findings(at_other_site), 0);
    }

    #[test]
    fn a_full_list_of_other_forwarded_names_shows_no_difference() {
        let has_others = |home: &mut Survey| {
            let others = (0..NAMES_MAX).map(|number| ComparedName {
                name: format!("example{number}.com"),
                ..forwarded()
            });
            first(home).differences = others.collect();
        };
        // Only the first node is reported, because the short lists of the others lack its names.
        assert_eq!(findings(has_others), 1);
    }

    #[test]
    fn a_resolver_that_is_still_asked_for_its_names_does_not_differ() {
        let is_asked = |home: &mut Survey| {
            first(home).differences.clear();
            first(home).is_asking_all = true;
        };
        assert_eq!(findings(is_asked), 0);
    }
}

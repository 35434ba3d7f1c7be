//! The broken links between running nodes, as one problem for each two sites or nodes, and what follows from them.

use findings::faults::links::{Gap, LinkCut};
use findings::{AlarmKind, Code, Description, Finding, SubjectKind};
use hosts::sort;
use proto::cluster::NodeStatus;

/// Two sites or nodes between which some calls fail.
struct Cut<'a> {
    /// In the order of their names.
    sides: [Side<'a>; 2],
}

/// The nodes of a site that answer, or one node.
struct Side<'a> {
    name: &'a str,
    nodes: Vec<&'a NodeStatus>,
}

pub(super) fn findings(nodes: &[NodeStatus]) -> Vec<Finding> {
    let finding = |cut: &Cut<'_>| {
        SubjectKind::Link
            .named(&cut.label())
            .has(LinkCut { gaps: cut.gaps() })
    };
    cuts(nodes).iter().map(finding).collect()
}

/// Lists below a cut the problems that it explains.
pub(super) fn follow_cuts(problems: &mut [Description], nodes: &[NodeStatus]) {
    for cut in cuts(nodes) {
        let members = || cut.sides.iter().flat_map(|side| &side.nodes);
        let has_sites = members().all(|node| !node.site.is_empty());
        for problem in problems
            .iter_mut()
            .filter(|problem| problem.cause.is_none())
        {
            let subject = &problem.subject.name;
            let follows = match problem.code {
                Code::CutOff | Code::DecidesAlone => members().any(|node| node.name == *subject),
                Code::AnswerFails => members().any(|node| node.site == *subject),
                Code::AddressDown => has_sites && problem.is_unreached_by_sites,
                _ => false,
            };
            if follows {
                problem.cause = Some((AlarmKind::LinkCut, cut.label()));
            }
        }
    }
}

fn cuts(nodes: &[NodeStatus]) -> Vec<Cut<'_>> {
    let answering = || nodes.iter().filter(|node| node.reachable);
    let pairs = answering().flat_map(|from| answering().map(move |to| (from, to)));
    let mut cuts = Vec::from_iter(
        pairs
            .filter(|(from, to)| fails(from, to))
            .map(|(from, to)| {
                let mut sides = [Side::of(from, to, nodes), Side::of(to, from, nodes)];
                sort::by_key(&mut sides, |side| side.name);
                Cut { sides }
            }),
    );
    sort::by_key(&mut cuts, Cut::label);
    cuts.dedup_by_key(|cut| cut.label());
    cuts
}

/// Whether the calls of `from` to `to` fail. A node that still hears its leader has a more exact problem.
fn fails(from: &NodeStatus, to: &NodeStatus) -> bool {
    from.cut_from.contains(&to.id) && from.uncalled_leader != to.id
}

impl<'a> Side<'a> {
    /// The side of `node` on its link to `other`: its site, unless that has both.
    fn of(node: &'a NodeStatus, other: &NodeStatus, all: &'a [NodeStatus]) -> Self {
        if node.site.is_empty() || node.site == other.site {
            return Self {
                name: &node.name,
                nodes: vec![node],
            };
        }
        let at_site = all
            .iter()
            .filter(|member| member.reachable && member.site == node.site);
        Self {
            name: &node.site,
            nodes: at_site.collect(),
        }
    }
}

impl Cut<'_> {
    fn label(&self) -> String {
        let [one, other] = &self.sides;
        format!("{} and {}", one.name, other.name)
    }

    /// One gap between the sides if all their links fail alike; otherwise those of the nodes.
    fn gaps(&self) -> Vec<Gap> {
        let [one, other] = &self.sides;
        let pairs = || {
            one.nodes
                .iter()
                .flat_map(|a| other.nodes.iter().map(move |b| (*a, *b)))
        };
        let directions = |(a, b)| [fails(a, b), fails(b, a)];
        let kinds = Vec::from_iter(sort::set(pairs().map(directions)));
        if let [kind] = kinds[..] {
            return Vec::from_iter(gap(one.name, other.name, kind));
        }
        pairs()
            .filter_map(|(a, b)| gap(&a.name, &b.name, directions((a, b))))
            .collect()
    }
}

/// The gap between two ends, if calls fail on the way there, or back.
fn gap(one: &str, other: &str, [there, back]: [bool; 2]) -> Option<Gap> {
    let (from, to) = if there { (one, other) } else { (other, one) };
    (there || back).then(|| Gap {
        from: from.to_owned(),
        to: to.to_owned(),
        is_mutual: there && back,
    })
}

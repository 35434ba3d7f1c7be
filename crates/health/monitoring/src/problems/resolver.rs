//! The problems on the way from the nodes to their resolvers.

use super::{Survey, forwarded};
use crate::resolver::closed_port;
use cluster::members::is_suspended;
use diagnosis::dns::{Completion, Evidence, Judgement, OwnNames, is_wrong};
use diagnosis::wire::{difference, lan_failure, list_faults, machine, symptom};
use findings::connection::ResolverKind;
use findings::faults::lan::{LanFault, SettingsSyntax};
use findings::faults::resolver::{Difference, Resolver, ResolverFault, Symptom, WrongAnswer};
use findings::faults::routers::RouterFault;
use findings::{Doubt, Finding, ListFault, Subject, SubjectKind};
use proto::cluster::{NodeStatus, ResolverCheck, Router, resolver_check};
use proto::{CheckPath, DifferenceCause};
use std::collections::{BTreeMap, BTreeSet};

/// The failing paths and the faults in the settings of one node's resolver.
pub(super) fn findings(node: &NodeStatus) -> impl Iterator<Item = Finding> {
    let closed = node.dns.as_ref().and_then(closed_port);
    let mut faults = Vec::from_iter(closed.map(|why| ResolverFault::PortClosed {
        why: why.to_owned(),
    }));
    if let Some(check) = &node.resolver {
        let is_explained = closed.is_some() && check.failing_path() == CheckPath::Port;
        if check.state() == resolver_check::State::Wrong && !is_explained {
            faults.push(failing_path(node, check));
        }
        faults.extend(settings(node, check));
    }
    faults
        .into_iter()
        .map(|fault| Subject::node(&node.name).has(fault))
}

fn failing_path(node: &NodeStatus, check: &ResolverCheck) -> ResolverFault {
    let resolver = resolver_of(node);
    let address = check.address.clone();
    if is_refused(check) {
        return ResolverFault::Stopped { resolver, address };
    }
    // The remedies for silence are guesses, which a known cause replaces.
    let symptom = match symptom(check) {
        Symptom::Silent if check.cause.is_some() => Symptom::Other,
        symptom => symptom,
    };
    let mut cause = check.cause.as_ref().map(difference);
    let rewrites = node.shared_rewrites.iter().find(|list| list.is_resolver);
    let path = if let Some(list) = rewrites
        && check.failing_path() == CheckPath::HostsFile
    {
        if list_faults(list).iter().any(ListFault::stops_sharing) {
            cause = Some(Difference::of_stopped_list());
        }
        "DNS rewrites".to_owned()
    } else {
        check.path.clone()
    };
    ResolverFault::Wrong(Box::new(WrongAnswer {
        resolver,
        address,
        answer: check.problem.clone(),
        symptom,
        path,
        is_of_port: check.failing_path() == CheckPath::Port,
        revision: check.wrong_revision,
        cause,
        unreadable_file: Some(check.unreadable_file.clone()).filter(|file| !file.is_empty()),
    }))
}

fn settings(node: &NodeStatus, check: &ResolverCheck) -> Vec<ResolverFault> {
    let mut faults = Vec::new();
    if !check.settings_problem.is_empty() {
        let why = check.settings_problem.clone();
        faults.push(ResolverFault::SettingsUnreadable { why });
    }
    for fault in check.missing_steps.iter().cloned() {
        let machine = machine(node);
        faults.push(ResolverFault::StepMissing { fault, machine });
    }
    if !check.lines_of_deleted_names.is_empty() {
        faults.push(ResolverFault::DeletedNameAnswered {
            lines: check.lines_of_deleted_names.clone(),
            machine: machine(node),
        });
    }
    for line in &check.ignored_lines {
        faults.push(ResolverFault::AddressLineIgnored(
            difference(line),
            machine(node),
        ));
    }
    // A resolver that forwards to its virtual address has a problem of its own.
    let mut shared = node.vips.iter().flat_map(|it| [&it.address, &it.ipv6]);
    if check.lacks_upstream && !shared.any(|ip| check.upstream_servers.contains(ip)) {
        faults.push(ResolverFault::NoUpstream(machine(node)));
    }
    for held in node.vips.iter().filter(|it| it.is_here) {
        if let Some(name) = held
            .own_addresses
            .first()
            .and_then(|own| check.localised_names.get(own))
        {
            let (name, address) = (name.clone(), held.address.clone());
            faults.push(ResolverFault::NotLocalised { name, address });
        }
    }
    faults
}

/// The resolvers that fail at the LAN address of their machine. On a machine with a virtual IP, its tests count instead.
pub(super) fn closed_to_devices(judgement: &Judgement<'_>) -> Vec<Finding> {
    let mut all = Vec::new();
    for machine in &judgement.machines {
        if !machine.node.vips.is_empty() {
            continue;
        }
        let is_closed = matches!(
            judgement.resolver_now(machine),
            Evidence::Failed(Doubt::LoopbackOnly(_))
        );
        all.extend(lan_finding(
            machine.node,
            is_closed && judgement.is_needed(machine),
        ));
    }
    all
}

fn lan_finding(node: &NodeStatus, ends_dns: bool) -> Option<Finding> {
    if is_silent(node) {
        return None;
    }
    let test = node.resolver.as_ref()?.lan.as_ref()?;
    let (address, failure) = lan_failure(test)?;
    let connection = machine(node).connection;
    let syntax = if test.is_unbound {
        SettingsSyntax::Unbound
    } else if connection
        .asked()
        .is_some_and(ResolverKind::has_dnsmasq_syntax)
        && !connection.is_contained
    {
        SettingsSyntax::Dnsmasq
    } else {
        SettingsSyntax::Unknown
    };
    Some(Subject::node(&node.name).has(LanFault {
        address,
        failure,
        syntax,
        ends_dns,
    }))
}

/// The names that resolvers answer otherwise than the cluster: one finding for each cause.
pub(super) fn differences(survey: &Survey) -> Vec<Finding> {
    let mut all = Vec::new();
    let mut by_cause = BTreeMap::<
        (Difference, Option<u64>, bool),
        (BTreeMap<&str, &NodeStatus>, BTreeSet<&str>),
    >::new();
    for node in &survey.nodes {
        let file = node.published.clone().unwrap_or_default();
        let (mut unwritten, mut missing) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for name in node.resolver.iter().flat_map(|check| &check.differences) {
            if forwarded::is_alike_in_site(survey, &node.site, name) {
                continue;
            }
            // For a name that an old file lacks, the comparison can only guess the cause.
            let is_guess = DifferenceCause::from(name.cause.as_str()) == DifferenceCause::OwnData;
            if is_guess && !file.servers_error.is_empty() {
                continue;
            }
            if is_guess && !file.error.is_empty() {
                unwritten.push(name.name.clone());
                continue;
            }
            if is_guess && !name.is_answered && has_unread_file(node) {
                continue;
            }
            if name.is_missing {
                missing
                    .entry(difference(name))
                    .or_default()
                    .push(name.name.clone());
                continue;
            }
            // A command is for one machine.
            let key = (
                difference(name),
                name.connect_helps.then_some(node.id),
                is_wrong(name),
            );
            let (nodes, names) = by_cause.entry(key).or_default();
            nodes.insert(&node.name, node);
            names.insert(&name.name);
        }
        for (difference, names) in missing {
            let machine = machine(node);
            all.push(Subject::node(&node.name).has(ResolverFault::NamesMissing {
                names,
                difference,
                machine,
            }));
        }
        if !unwritten.is_empty() {
            all.push(
                Subject::node(&node.name).has(ResolverFault::NamesUnwritten { names: unwritten }),
            );
        }
    }
    for ((difference, _, is_wrong), (nodes, names)) in by_cause {
        let Some((_, first)) = nodes.first_key_value() else {
            continue;
        };
        let subject = if nodes.len() == 1 {
            Subject::node(&first.name)
        } else {
            Subject::cluster()
        };
        all.push(subject.has(ResolverFault::NamesDiffer {
            is_wrong,
            names: names.into_iter().map(str::to_owned).collect(),
            nodes: nodes.keys().map(|name| (*name).to_owned()).collect(),
            difference,
            machine: machine(first),
        }));
    }
    all
}

/// The names that depend on which resolver of a site or a virtual IP a device asks. The nodes that are `starting` may not
/// have read their files yet.
pub(super) fn unshared(
    judgement: &Judgement<'_>,
    routers: &[Router],
    starting: &[u64],
) -> Vec<Finding> {
    let machines = &judgement.machines;
    let started = machines
        .iter()
        .filter(|other| !starting.contains(&other.node.id));
    let of_routers = routers
        .iter()
        .filter_map(|router| OwnNames::of_router(router, machines));
    let reports = Vec::from_iter(started.clone().map(OwnNames::of_machine).chain(of_routers));

    let mut all = Vec::new();
    for own in machines {
        let report = OwnNames::of_machine(own);
        let mut names = missing_in_site(&report, &reports);
        let mut address = None;
        for other in started.clone() {
            let shared = shared_address(judgement, [own.node.id, other.node.id]);
            let missing = report.missing_on(&OwnNames::of_machine(other));
            if shared.is_some() && !missing.is_empty() {
                names.extend(missing);
                address = address.or(shared);
            }
        }

        if !names.is_empty() {
            all.push(Subject::node(own.name()).has(ResolverFault::NamesUnshared {
                names: names.into_iter().collect(),
                address: address.map(str::to_owned),
                machine: machine(own.node),
                can_follow: own.can_begin_following(),
            }));
        }
    }

    for router in routers {
        let Some(report) = OwnNames::of_router(router, machines) else {
            continue;
        };
        let names = Vec::from_iter(missing_in_site(&report, &reports));
        if !names.is_empty() {
            let subject = SubjectKind::Router.named(&router.name);
            let follows = router.report.as_ref().and_then(|report| report.follows);
            let follower = machines
                .iter()
                .find(|machine| machine.node.id == router.node_id && follows != Some(true))
                .map(|machine| machine.name().to_owned());
            all.push(subject.has(RouterFault::NamesUnshared { names, follower }));
        }
    }
    all
}

/// The names of `own` that another resolver of its site is known to lack.
fn missing_in_site<'a>(own: &OwnNames<'a>, reports: &[OwnNames<'a>]) -> BTreeSet<String> {
    let of_site = reports.iter().filter(|other| other.site == own.site);
    of_site.flat_map(|other| own.missing_on(other)).collect()
}

/// The first virtual address that moves between the nodes with these ids.
fn shared_address<'a>(judgement: &'a Judgement<'_>, ids: [u64; 2]) -> Option<&'a str> {
    let mut common = judgement.services.iter().filter(|service| {
        let is_member = |id| {
            service
                .members
                .iter()
                .any(|member| member.machine.node.id == id)
        };
        ids.into_iter().all(is_member)
    });
    common.find_map(|service| service.virtual_address())
}

/// The resolvers that lack the domain which another one of their site adds to short names, as after an upgrade.
pub(super) fn incomplete_names(judgement: &Judgement<'_>) -> Vec<Finding> {
    let mut all = Vec::new();
    for lacking in &judgement.machines {
        if let Some(incomplete) = lacking.incomplete_name(&judgement.machines)
            && incomplete.completion == Completion::Connect
        {
            all.push(
                Subject::node(&lacking.node.name).has(ResolverFault::StepMissing {
                    fault: format!(
                        "lacks {}, because only other resolvers add that domain to short names",
                        incomplete.name
                    ),
                    machine: machine(lacking.node),
                }),
            );
        }
    }
    all
}

/// The machines whose own names come and go as a virtual IP moves.
pub(super) fn unshared_machine_names(judgement: &Judgement<'_>) -> Vec<Finding> {
    let mut by_node = BTreeMap::new();
    for service in &judgement.services {
        for member in &service.members {
            let node = member.machine.node;
            let names = service.unshared_machine_names(&member.machine);
            if let Some(report) = member.report
                && node.reachable
                && !names.is_empty()
            {
                let finding = Subject::node(&node.name).has(ResolverFault::MachineNameUnshared {
                    names: names.into_iter().map(str::to_owned).collect(),
                    address: report.address.clone(),
                    options: super::vip::options(report),
                    machine: machine(node),
                });
                by_node.entry(node.id).or_insert(finding);
            }
        }
    }
    by_node.into_values().collect()
}

/// Whether the resolver fails to answer from a file of the node. That finding explains missing names.
fn has_unread_file(node: &NodeStatus) -> bool {
    node.resolver.as_ref().is_some_and(|check| {
        check.state() == resolver_check::State::Wrong
            && matches!(
                check.failing_path(),
                CheckPath::HostsFile | CheckPath::SecondFile
            )
    })
}

/// The nodes that write a hosts file and check no resolver, although another node does. A witness has no path, and a
/// silent or suspended node reports no check. An access point may have no resolver.
pub(super) fn unchecked(nodes: &[NodeStatus]) -> impl Iterator<Item = Finding> {
    let is_used = nodes.iter().any(|node| node.resolver.is_some());
    let unchecked = nodes.iter().filter(move |node| {
        let lacks_resolver = node.services.iter().any(|services| services.lacks_resolver);
        let is_expected =
            (is_used && !lacks_resolver) || machine(node).connection.obstacle.is_some();
        is_expected && has_file(node) && node.resolver.is_none() && !is_suspended(node)
    });
    unchecked.map(|node| Subject::node(&node.name).has(ResolverFault::Unchecked(machine(node))))
}

/// Whether a node answers and is no witness.
pub(super) fn has_file(node: &NodeStatus) -> bool {
    node.published.iter().any(|file| !file.path.is_empty())
}

pub(super) fn wrong_secondary(node: &NodeStatus) -> Option<Finding> {
    let why = node.dns.as_ref()?.secondary_problems.first()?.clone();
    Some(Subject::node(&node.name).has(ResolverFault::SecondaryWrong { why }))
}

fn resolver_of(node: &NodeStatus) -> Resolver {
    let machine = machine(node);
    let connection = machine.connection;
    let contained = node
        .resolver
        .as_ref()
        .filter(|check| !check.container_id.is_empty());
    // Beside another resolver, a hook reloads only the DHCP server.
    let is_reloaded =
        connection.front.is_none() && connection.kind.is_none_or(ResolverKind::has_dnsmasq);
    Resolver {
        machine,
        program: connection.service(),
        container: contained
            .map(|check| (check.container_engine.clone(), check.container_id.clone())),
        lacks_process: is_reloaded && node.hooks.iter().any(|hook| hook.finds_no_resolver),
    }
}

/// The program that the hooks of `node` reload: its resolver, or a DHCP server beside that resolver.
pub(super) fn by_hooks(node: &NodeStatus) -> Resolver {
    let mut reloaded = resolver_of(node);
    if let Some(kind) = node
        .hooks
        .iter()
        .find_map(|hook| ResolverKind::of_hook(&hook.name))
    {
        reloaded.program = kind.service();
    }
    reloaded.lacks_process = node.hooks.iter().any(|hook| hook.finds_no_resolver);
    reloaded
}

fn is_refused(check: &ResolverCheck) -> bool {
    symptom(check) == Symptom::Refused && check.failing_path() != CheckPath::Secondary
}

/// Whether the resolver of `node` is stopped or hangs. That explains other problems of the machine.
pub(super) fn is_silent(node: &NodeStatus) -> bool {
    let mut check = node.resolver.iter();
    check.any(|check| is_refused(check) || check.failing_path() == CheckPath::Resolver)
}

//! The list of things to do: the problems of the status, and then what the setup lacks.

use diagnosis::dns::{Judgement, Kind, Machine, Service};
use diagnosis::wire;
use findings::Code;
use findings::faults::vip::Options;
use hosts::shell::{Shell, Task};
use hosts::trust::RouterKind;
use reports::doctor::{Advice, Cost, Level, Outcome, Part};
use reports::router::setup::give_virtual_address;
use reports::status::{ListedProblem, Status, Verdict};

pub(super) fn all(
    status: &Status,
    judgement: &Judgement<'_>,
    failures: &[Cost],
    starting: &[String],
) -> Vec<Advice> {
    let (machines, services) = (&*judgement.machines, &judgement.services);
    let problems =
        ListedProblem::causes(&status.problems).filter(|(it, _)| !is_repeated(it, machines));
    let mut all: Vec<_> = problems.map(|(it, _)| problem(it)).collect();
    all.extend(starting.iter().map(|node| {
        let text = format!("{node} is starting: look again in some seconds");
        Advice::new(Level::Warning, text, None)
    }));
    all.extend(super::announced::advice(status, judgement));
    all.extend(vote(status, machines, failures));
    all.extend(resolvers(machines, services));
    all.extend(machines.iter().filter_map(optional_steps));
    all.extend(
        services
            .iter()
            .filter_map(|service| address(status, machines, service)),
    );
    all.extend(failures.iter().flat_map(|cost| upstream(cost, services)));
    all.extend(super::router_loss::steps(judgement));
    all.extend(super::dhcp::advice(judgement));
    let dhcp_servers = super::dhcp_servers::DhcpServers::of(status);
    all.extend(dhcp_servers.lease_advice(machines));
    all.extend(dhcp_servers.advice());
    all.extend(services.iter().flat_map(super::unshared_advice));
    all.extend(super::site::dangers(machines));
    all.extend(super::site::upstream_at_other_sites(judgement));
    all.extend(services.iter().flat_map(super::site::machine_names));
    all.extend(unpinned_upstream(status, machines));
    all.extend(super::without_node::steps(machines));
    let not_given = status
        .routers
        .iter()
        .filter_map(|it| give_virtual_address(it, status));
    all.extend(not_given.map(|step| Advice::new(Level::Suggestion, step.text, step.lines)));
    let has_address = services
        .iter()
        .any(|service| service.virtual_address().is_some());
    let mut resolvers = services
        .iter()
        .filter(|service| matches!(service.kind, Kind::Resolvers))
        .map(|service| {
            Vec::from_iter(
                machines_of(service)
                    .into_iter()
                    .filter(|it| can_hold_address(it)),
            )
        });
    if !has_address && let Some(on) = resolvers.find(|machines| machines.len() > 1) {
        let text = "With one virtual IP, no device waits for a resolver that is off";
        let command = as_root(&["vip", "add", "IP"], on.iter().copied());
        all.push(advice(Level::Suggestion, text, &command, &on));
    }
    all.extend(alarms(status));
    if status.backup.iter().all(|backup| backup.schedule.is_none()) {
        let command = as_root(&["backup", "schedule", "DIR"], machines);
        all.push(advice(
            Level::Suggestion,
            "No node makes a daily backup",
            &command,
            &[],
        ));
    }
    hosts::sort::by_key(&mut all, |it| it.level as u8);
    all
}

/// One task: a destination for alarms, and one for heartbeats.
fn alarms(status: &Status) -> Vec<Advice> {
    let has_destination = |beats| status.destinations.iter().any(|to| to.heartbeat == beats);
    let step = |text, option| {
        let command = format!("router-hosts alarm add URL {option}");
        Advice::new(Level::Suggestion, text, Some(command))
    };
    let mut steps = Vec::new();
    if !has_destination(false) {
        steps.push(step("No destination gets alarms", "--summary"));
    }
    if !has_destination(true) {
        steps.push(Advice {
            is_next_step: !steps.is_empty(),
            ..step(
                "A heartbeat also reveals the failure of all nodes",
                "--heartbeat",
            )
        });
    }
    steps
}

/// Whether another advice says the same as this warning, and more exactly.
fn is_repeated(problem: &ListedProblem, machines: &[Machine<'_>]) -> bool {
    if problem.has_code(Code::ResolverUnchecked) {
        // That advice leaves out a machine with an obstacle.
        return !machines.iter().any(has_obstacle);
    }
    let repeated = [
        Code::AnnouncedDnsWrong,
        Code::VipAlone,
        Code::Learner,
        Code::NamesUnshared,
    ];
    repeated.into_iter().any(|code| problem.has_code(code))
}

fn problem(problem: &ListedProblem) -> Advice {
    let remedy = problem.remedy.as_ref();
    let text = match (&problem.fact, remedy.and_then(|it| it.text.as_ref())) {
        (Some(fact), Some(advice)) => format!("{fact}: {advice}"),
        (Some(fact), None) => fact.clone(),
        (None, _) => problem.text.clone(),
    };
    Advice {
        level: match problem.degrades {
            true => Level::Problem,
            false => Level::Warning,
        },
        text,
        command: remedy.and_then(|it| it.command.clone()),
        on: Vec::from_iter(remedy.and_then(|it| it.node.clone())),
        is_next_step: false,
    }
}

/// A further upstream server for each service that the failure leaves without one. A router is usually the way to the
/// Internet, too, so the advice about its failure is only a suggestion.
fn upstream(cost: &Cost, services: &[Service<'_>]) -> Vec<Advice> {
    let (level, failing) = match cost.part {
        Part::Router => (Level::Suggestion, format!("The router {}", cost.name)),
        Part::Node => (Level::Risk, cost.name.clone()),
        Part::Site | Part::VoteFile => return Vec::new(),
    };
    let affected = services.iter().zip(&cost.dns);
    let affected = affected.filter(|(_, dns)| dns.outcome == Outcome::Partly);
    let for_service = |(service, _): (&Service<'_>, _)| {
        if let Kind::Router(router) = service.kind {
            let text = format!(
                "{failing} is the only server that the router {} asks for Internet names. Add a further `server=` line to \
                 the router's dnsmasq",
                router.name
            );
            return Advice::new(level, text, None);
        }
        let mut on = machines_of(service);
        on.retain(|it| cost.part == Part::Router || it.name() != cost.name);
        let text = format!(
            "{failing} is the only server for Internet names. Add a further one, such as your provider's"
        );
        let command = as_root(
            &["dns", "connect", "--apply", "--upstream", "IP"],
            on.iter().copied(),
        );
        advice(level, &text, &command, &on)
    };
    affected.map(for_service).collect()
}

/// The machines of a virtual IP whose dnsmasq will forward to that address once DHCP gives it to all devices.
fn unpinned_upstream(status: &Status, machines: &[Machine<'_>]) -> Option<Advice> {
    let is_at_risk = |machine: &&Machine<'_>| {
        let node = machine.node;
        let has_happened = [Code::VipLoop, Code::NoUpstream]
            .into_iter()
            .any(|code| status.has_problem(code, machine.name()));
        node.vips.iter().any(|vip| vip.depends_on_dhcp)
            && node.resolver.iter().any(|check| check.follows_resolv_conf)
            && !wire::machine(node).connection.is_contained
            && !has_happened
    };
    let on = Vec::from_iter(machines.iter().filter(is_at_risk));
    if on.is_empty() {
        return None;
    }
    let text = "Internet names can fail once DHCP names the virtual IP as the DNS server. Give dnsmasq a fixed upstream server";
    let command = as_root(
        &["dns", "connect", "--apply", "--pin-upstream"],
        on.iter().copied(),
    );
    Some(advice(Level::Risk, text, &command, &on))
}

/// A cluster that is too small for a spare vote, or has too few places. In a larger one, a problem says why a vote is missing.
fn vote(status: &Status, machines: &[Machine<'_>], failures: &[Cost]) -> Vec<Advice> {
    match (&status.nodes[..], &status.third_vote) {
        ([only], _) => {
            let text = format!("Only {} can change the names. Add a second node", only.name);
            vec![advice(Level::Risk, &text, "router-hosts invite", &[])]
        }
        // A tiebreaker must wait for the absent node.
        ([_, _], None) if status.alone.is_none() => tiebreaker(machines, failures),
        ([_, _, _, ..], _) => third_place(status, machines, failures),
        _ => Vec::new(),
    }
}

/// The steps to a witness, if the nodes are at two sites. The cluster spreads its votes by itself, but one site keeps the quorum.
fn third_place(status: &Status, machines: &[Machine<'_>], failures: &[Cost]) -> Vec<Advice> {
    let serving = machines.iter().filter(|machine| has_file(machine));
    let places = hosts::sort::set(serving.map(|machine| machine.site));
    let has_all_votes = status.votes.is_some_and(|votes| votes.present == votes.all);
    let needed = failures
        .iter()
        .find(|cost| cost.part == Part::Site && cost.changes == Outcome::Ends);
    let Some(site) = needed else {
        return Vec::new();
    };
    if places.len() != 2 || !has_all_votes || status.verdict != Verdict::Healthy {
        return Vec::new();
    }
    let text = format!(
        "Changes end if the site {} fails. With a witness at a third place, either site may fail. Invite one",
        site.name
    );
    let step = |text: &str, command: &str| advice(Level::Suggestion, text, command, &[]);
    vec![
        step(&text, "router-hosts invite"),
        step(
            "Then join on that machine, as root",
            "router-hosts join INVITATION --witness",
        )
        .into_next_step(),
    ]
}

/// A witness writes no hosts file.
fn has_file(machine: &Machine<'_>) -> bool {
    let mut published = machine.node.published.iter();
    published.any(|file| !file.path.is_empty())
}

/// The steps with which two nodes need no confirmation, if failover names would wait for one.
fn tiebreaker(machines: &[Machine<'_>], failures: &[Cost]) -> Vec<Advice> {
    const ADD: &str = "router-hosts cluster vote add FOLDER";
    let names_freeze = failures.iter().any(|cost| {
        cost.changes_after_confirmation
            && matches!(cost.failover, Some(Outcome::Ends | Outcome::Partly))
    });
    if !names_freeze {
        return Vec::new();
    }
    let text = "If a node fails, failover names freeze until you confirm. Add a third node, or a tiebreaker on a NAS";
    let step =
        |text: &str, command: &str, on: &[&Machine<'_>]| advice(Level::Risk, text, command, on);

    // A container may write wherever it has a mount; a service needs a permission.
    let mut services = Vec::from_iter(machines);
    services.retain(|machine| !wire::machine(machine.node).is_image);
    if services.is_empty() {
        return vec![step(text, ADD, &[])];
    }
    let text = format!("{text}. For the file, let the nodes write in its folder");
    let allow = as_root(
        &["cluster", "vote", "allow", "FOLDER"],
        services.iter().copied(),
    );
    vec![
        step(&text, &allow, &services),
        step("Then create the tiebreaker", ADD, &[]).into_next_step(),
    ]
}

fn resolvers(machines: &[Machine<'_>], services: &[Service<'_>]) -> Option<Advice> {
    if machines
        .iter()
        .all(|machine| leaves_dns_to_router(machine, services))
    {
        return None;
    }
    let only_votes = |machine: &Machine<'_>| {
        let mut reported = machine.node.services.iter();
        reported.any(|services| services.lacks_resolver)
            && machines
                .iter()
                .any(|other| other.has_resolver && other.site == machine.site)
    };
    let lacks = |machine: &&Machine<'_>| {
        has_file(machine) && !machine.has_resolver && !has_obstacle(machine) && !only_votes(machine)
    };
    let lacking: Vec<_> = machines.iter().filter(lacks).collect();
    let command = as_root(&["dns", "connect", "--apply"], lacking.iter().copied());
    let text = "A node has no connected resolver";
    (!lacking.is_empty()).then(|| advice(Level::Risk, text, &command, &lacking))
}

/// Whether the machine answers no device, and a router of its site has the names without a resolver behind it.
fn leaves_dns_to_router(machine: &Machine<'_>, services: &[Service<'_>]) -> bool {
    let has_names = |service: &Service<'_>| {
        let Kind::Router(router) = service.kind else {
            return false;
        };
        let kind = RouterKind::parse(&router.kind);
        service.site == machine.site
            && kind.is_some_and(|kind| kind.is_copy() || kind.is_secondary())
    };
    !machine.has_resolver && machine.node.vips.is_empty() && services.iter().any(has_names)
}

/// Whether `dns connect` has done all that it can on the machine.
fn has_obstacle(machine: &Machine<'_>) -> bool {
    wire::machine(machine.node).connection.obstacle.is_some()
}

/// Only a suggestion, because a user may have left these steps out.
fn optional_steps(machine: &Machine<'_>) -> Option<Advice> {
    let steps = &machine.node.resolver.as_ref()?.optional_steps;
    let text = format!("The resolver lacks {}", steps.join("; "));
    let command = as_root(&["dns", "connect", "--apply"], [machine]);
    (!steps.is_empty()).then(|| advice(Level::Suggestion, &text, &command, &[machine]))
}

/// A virtual address that has one machine, or that a resolver of its sites lacks.
fn address(status: &Status, machines: &[Machine<'_>], service: &Service<'_>) -> Option<Advice> {
    let (address, sharing) = (service.virtual_address()?, machines_of(service));
    let lacks = |machine: &&Machine<'_>| {
        machine.node.reachable
            && machine.has_resolver
            && can_hold_address(machine)
            && service.is_at(machine.site)
            && sharing.iter().all(|one| one.node.id != machine.node.id)
    };
    let lacking: Vec<_> = machines.iter().filter(lacks).collect();
    let (level, text) = match (&sharing[..], lacking.is_empty()) {
        ([_], _) if service.is_uncertain => return None,
        ([only], false) => (
            Level::Risk,
            format!("Only {} can hold {address}", only.name()),
        ),
        ([only], true) => (
            Level::Risk,
            format!(
                "Only {} can hold {address}. Add it on another machine with a resolver in that network",
                only.name()
            ),
        ),
        (_, false) => (
            Level::Suggestion,
            format!("A further node could hold {address}, if it is in that network"),
        ),
        (_, true) => return None,
    };
    let arguments = options(status, service, address).arguments(address);
    let words = Vec::from_iter(arguments.iter().map(String::as_str));
    let on = if lacking.is_empty() {
        &sharing
    } else {
        &lacking
    };
    Some(advice(
        level,
        &text,
        &as_root(&words, on.iter().copied()),
        &lacking,
    ))
}

/// A virtual address needs the package.
fn can_hold_address(machine: &Machine<'_>) -> bool {
    !wire::machine(machine.node).is_image
}

fn machines_of<'a, 'b>(service: &'b Service<'a>) -> Vec<&'b Machine<'a>> {
    service
        .members
        .iter()
        .map(|member| &member.machine)
        .collect()
}

/// The options of `vip add` on the machines of `service`. Until a machine has a row, only its second address is known;
/// `vip add` then names the id of VRRP itself.
fn options(status: &Status, service: &Service<'_>, address: &str) -> Options {
    let is_member = |id| {
        service
            .members
            .iter()
            .any(|member| member.machine.node.id == id)
    };
    let rows = status.machines.iter().filter(|row| is_member(row.node));
    let stored = rows
        .flat_map(|row| &row.addresses)
        .find(|it| it.address == address);
    let ipv6 = match service.members.iter().find_map(|member| member.report) {
        Some(report) => report.ipv6.clone(),
        None => stored.and_then(|it| it.ipv6.clone()).unwrap_or_default(),
    };
    Options {
        ipv6,
        router_id: stored.map_or(0, |it| it.router_id),
        no_upstream_check: stored.is_some_and(|it| it.no_upstream_check),
        prefer: false,
    }
}

/// A command for each of these machines: it has sudo only if all that answer have it.
pub(super) fn as_root<'a>(words: &[&str], on: impl IntoIterator<Item = &'a Machine<'a>>) -> String {
    let has_sudo = on
        .into_iter()
        .all(|it| wire::machine(it.node).shell.has_sudo || !it.node.reachable);
    Shell {
        has_sudo,
        ..Shell::default()
    }
    .spell(Task::RunAsRoot(words))
}

pub(super) fn advice(level: Level, text: &str, command: &str, on: &[&Machine<'_>]) -> Advice {
    Advice {
        level,
        text: text.to_owned(),
        command: Some(command.to_owned()),
        on: on.iter().map(|it| it.name().to_owned()).collect(),
        is_next_step: false,
    }
}

//! Generated reports: the status, `doctor` and the guards agree, and none of them gains from missing evidence.

use super::*;
use pb::resolver_check::State as Check;
use proptest::prelude::*;
use reports::status::DnsState;

const NAMES: [&str; 3] = ["a", "b", "c"];

/// A change of one report.
type Change = fn(&mut pb::NodeStatus);

/// Each takes away the good result of a test.
const LOSSES: &[Change] = &[
    |it| it.vips[0].takes_part = false,
    |it| it.vips[0].answers_itself = false,
    |it| it.vips[0].answers.retain(|_, answers| !*answers),
    |it| it.vips[0].upstream_answers = it.vips[0].upstream_answers.filter(|answers| !answers),
    |it| {
        it.resolver = it
            .resolver
            .take()
            .filter(|check| check.state() == Check::Wrong)
    },
    |it| {
        if it.vips[0].fault.is_none() {
            set_obstacle(&mut it.vips[0], Some(&Obstacle::Lapsed));
        }
    },
];

const FAULTS: &[Change] = &[
    |it| it.vips[0].upstream_answers = Some(false),
    |it| it.vips[0].upstream_servers = vec![VIP.into()],
    |it| {
        it.vips[0]
            .answers
            .values_mut()
            .for_each(|answers| *answers = false)
    },
    |it| it.vips[0].unanswered = !it.vips[0].is_here,
    |it| it.vips[0].loss_percent = 10,
    |it| it.vips[0].reach.get_or_insert_default().prefix_length = 25,
    |it| {
        block(
            it,
            State::Unfit,
            &Obstacle::NoLink {
                interface: "eth0".into(),
            },
        )
    },
    |it| {
        block(
            it,
            State::Unfit,
            &Obstacle::AddressSilent {
                address: VIP.into(),
            },
        )
    },
    |it| block(it, State::Stopped, &Obstacle::ServiceHangs),
    |it| block(it, State::Unspecified, &Obstacle::ServiceOutdated),
    |it| set_obstacle(&mut it.vips[0], Some(&Obstacle::Leaving)),
    |it| {
        block(it, State::Unfit, &Obstacle::ServiceStarting);
        it.vips[0].seconds = 0;
    },
    |it| it.resolver.get_or_insert_default().set_state(Check::Wrong),
    |it| {
        it.resolver
            .get_or_insert_default()
            .set_state(Check::Checking)
    },
    |it| {
        it.resolver
            .get_or_insert_default()
            .differences
            .push(Default::default())
    },
    |it| it.published.get_or_insert_default().error = "no space".into(),
    |it| it.site = "paris".into(),
];

fn block(node: &mut pb::NodeStatus, state: State, obstacle: &Obstacle) {
    let report = &mut node.vips[0];
    report.set_state(state);
    report.takes_part = false;
    set_obstacle(report, Some(obstacle));
}

/// Whether a machine holds the address, whether its node answers, and the changes of its sound report.
type Drawn = (bool, bool, Vec<Change>);

/// Up to three machines, of which mostly the first one holds the address.
fn machines() -> impl Strategy<Value = Vec<Drawn>> {
    let machine = |holds| {
        let changes = prop::collection::vec(prop::sample::select([LOSSES, FAULTS].concat()), 0..3);
        (
            prop::bool::weighted(holds),
            prop::bool::weighted(0.9),
            changes,
        )
    };
    (machine(0.85), prop::collection::vec(machine(0.1), 0..3))
        .prop_map(|(first, others)| [vec![first], others].concat())
}

fn status_of(machines: &[Drawn]) -> Status {
    let own_address = |name: &str| format!("own address of {name}");
    let (mut nodes, mut rows) = (Vec::new(), Vec::new());
    for ((holds, answers, changes), name) in machines.iter().zip(NAMES) {
        let mut one = node(
            name,
            "",
            Some(if *holds { State::Holds } else { State::Standby }),
        );
        let report = &mut one.vips[0];
        report.own_addresses = vec![own_address(name)];
        report.answers = NAMES
            .iter()
            .map(|other| (own_address(other), true))
            .collect();
        report.reach.get_or_insert_default().prefix_length = 24;
        changes.iter().for_each(|change| change(&mut one));
        rows.push(row(name, Some(&one.site)));
        nodes.push(if *answers { one } else { silent(name) });
    }
    let mut status = status(1, nodes, None);
    edit(&mut status, |answer| answer.machines = rows);
    status
}

/// Each good word that a user can get, with what it is about.
fn promises(status: &Status) -> Vec<String> {
    let mut all = Vec::new();
    for address in &status.dns.addresses {
        if address.state == DnsState::Works {
            all.push(format!("{:?} works", address.machine));
        }
        all.extend(
            address
                .standbys
                .iter()
                .map(|name| format!("{name} stands by")),
        );
    }
    for (node, cost) in status.nodes.iter().zip(doctor(status).failures) {
        let name = &node.name;
        if node.vips.iter().any(|vip| vip.proven) {
            all.push(format!("{name} is proven"));
        }
        if status
            .judgement()
            .after_leaving(VIP, Some(node.id))
            .is_seen()
        {
            all.push(format!("{name} may leave"));
        }
        for (address, dns) in status.dns.addresses.iter().zip(cost.dns) {
            let is_member = address.machines.iter().any(|it| it.name == *name);
            if is_member && dns.outcome == Outcome::Continues {
                all.push(format!("DNS stays without {name}"));
            }
        }
    }
    all
}

proptest! {
    #![proptest_config(test_support::cases(test_support::size(500, 2000)))]

    #[test]
    fn the_status_doctor_and_the_guards_agree(machines in machines()) {
        let status = status_of(&machines);
        let doctor = doctor(&status);
        for (column, address) in status.dns.addresses.iter().enumerate() {
            let holders = Vec::from_iter(address.machines.iter().filter(|it| it.holds).map(|it| &it.name));
            for machine in &address.machines {
                let place = NAMES.iter().position(|name| *name == machine.name).unwrap();
                let (node, outcome) = (&status.nodes[place], doctor.failures[place].dns[column].outcome);
                let stays = outcome == Outcome::Continues;
                prop_assert_eq!(status.judgement().after_leaving(VIP, Some(node.id)).is_seen(), stays);
                if holders == [&machine.name] {
                    prop_assert_eq!(stays, !address.standbys.is_empty());
                } else if address.state == DnsState::Works {
                    prop_assert!(stays, "the holder works without {}", machine.name);
                } else if !machine.holds && address.state != DnsState::Impaired {
                    prop_assert!(!stays, "the loss of {} repairs nothing", machine.name);
                }
                let is_promised = address.standbys.contains(&machine.name)
                    || (machine.holds && address.state == DnsState::Works);
                prop_assert!(!is_promised || node.vips[0].proven);
            }
        }
        let fails = status.dns.addresses.iter().any(|it| it.state == DnsState::Fails);
        prop_assert!(!doctor.has_ended || status.dns.state != DnsState::Works);
        prop_assert!(!fails || status.dns.state != DnsState::Works);
    }

    #[test]
    fn a_proven_machine_has_passed_each_test(machines in machines()) {
        let status = status_of(&machines);
        for (shown, reported) in status.nodes.iter().zip(&status.answer.nodes) {
            if let ([vip], [report]) = (&shown.vips[..], &reported.vips[..]) && vip.proven {
                prop_assert!(report.fault.is_none() && report.upstream_servers.is_empty() && report.loss_percent == 0);
                prop_assert_eq!(report.upstream_answers, Some(true));
                let others = status.answer.nodes.iter().filter(|it| it.id != reported.id);
                let is_reached = others.flat_map(|it| &it.vips).any(|it| it.answers.get(&report.own_addresses[0]) == Some(&true));
                prop_assert!(report.is_here || (report.takes_part && is_reached));
            }
        }
    }

    /// A report that accuses another machine is no evidence for it, so only a node without a fault falls silent here.
    #[test]
    fn taking_evidence_away_improves_no_judgement(
        machines in machines(),
        place in any::<prop::sample::Index>(),
        loss in prop::option::weighted(0.8, prop::sample::select(LOSSES)),
    ) {
        let mut poorer = machines.clone();
        let holders = machines.iter().filter(|(holds, ..)| *holds).count();
        let is_wider = status_of(&machines).answer.nodes.iter().flat_map(|it| &it.vips).any(|it| it.reach.unwrap().prefix_length > 24);
        let (holds, answers, changes) = place.get_mut(&mut poorer);
        match loss {
            Some(loss) => changes.push(loss),
            None if changes.is_empty() && !is_wider && (!*holds || holders == 1) => *answers = false,
            None => {}
        }
        let before = promises(&status_of(&machines));
        for promise in promises(&status_of(&poorer)) {
            prop_assert!(before.contains(&promise), "{promise} is new, beside {before:?}");
        }
    }
}

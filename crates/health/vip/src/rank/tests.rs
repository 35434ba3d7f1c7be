//! Machines with the rule, in a model of VRRP whose time is counted in seconds.

use super::*;
use proptest::prelude::*;

/// The faults of a machine.
#[derive(Clone, Copy, Debug, Default)]
struct Faults {
    resolver: bool,
    /// Its firewall drops the queries of other machines.
    firewall: bool,
    upstream: bool,
    is_removed: bool,
    /// Its resolver does not answer over IPv6, or its firewall drops those queries.
    resolver_ipv6: bool,
    firewall_ipv6: bool,
    /// How many of "is current", "has right names" and "runs" its node lacks.
    node: u8,
}

struct Lan {
    now: Instant,
    machines: Vec<(Ranking, Faults)>,
    holder: usize,
    upstream_queries: usize,
}

impl Lan {
    /// Machines without faults that have run for a minute. The first one holds the address.
    fn of(prefers: &[bool]) -> Self {
        let ranking = |&prefers| Ranking {
            prefers,
            upstream: Some(Upstream::default()),
            ..Ranking::default()
        };
        let machines = prefers
            .iter()
            .map(|it| (ranking(it), Faults::default()))
            .collect();
        let mut lan = Self {
            now: Instant::now(),
            machines,
            holder: 0,
            upstream_queries: 0,
        };
        lan.run(60);
        lan
    }

    fn faults(&mut self, machine: usize) -> &mut Faults {
        &mut self.machines[machine].1
    }

    /// Starts the service of a machine again, whose node has this fault.
    fn boot(&mut self, machine: usize, node: u8) {
        let settings = "[[vip]]\naddress = '10.0.0.53'\ninterface = 'eth0'\nrouter_id = 53";
        let vip = crate::parse(settings).unwrap().remove(0);
        let faults = Faults {
            node,
            ..Faults::default()
        };
        self.machines[machine] = (Ranking::new(&vip, self.now), faults);
    }

    /// Two machines, of which the holder has lost its upstream server, while the resolver of the other one is silent.
    fn without_gateway() -> Self {
        let mut lan = Self::of(&[false, false]);
        lan.faults(0).upstream = true;
        lan.faults(1).resolver = true;
        lan.run(60);
        assert_eq!((lan.holder, lan.rank(0)), (0, 156));
        lan
    }

    fn rank(&self, machine: usize) -> u8 {
        self.machines[machine].0.observation(self.now).rank
    }

    fn answers(&self) -> bool {
        let faults = self.machines[self.holder].1;
        !faults.resolver && !faults.firewall
    }

    /// Returns the seconds in which the address has moved.
    fn run(&mut self, seconds: usize) -> Vec<usize> {
        (1..=seconds).filter(|_| self.moves_in_a_second()).collect()
    }

    fn moves_in_a_second(&mut self) -> bool {
        self.now += Duration::from_secs(1);
        let (now, old, answers) = (self.now, self.holder, self.answers());
        let held = self.machines[old].1;
        let ipv6_answers = answers && !held.resolver_ipv6 && !held.firewall_ipv6;
        for (n, (ranking, faults)) in self.machines.iter_mut().enumerate() {
            let [is_current, has_right_names, runs] = [1, 2, 3].map(|it| faults.node < it);
            ranking.note_node(
                now,
                NodeHealth {
                    is_expected: true,
                    runs,
                    has_right_names,
                    is_current,
                    is_removed: faults.is_removed,
                    is_unseen: false,
                },
            );
            let (holds, resolver_answers) = (n == old, !faults.resolver);
            let address_answers = Some(if holds { resolver_answers } else { answers });
            ranking.note_round(
                now,
                Round {
                    holds,
                    held_before: holds,
                    lacks_arp: false,
                    asks_resolver: true,
                    hears_holder: true,
                    resolver_answers,
                    address_answers,
                    resolver_answers_ipv6: Some(resolver_answers && !faults.resolver_ipv6),
                    ipv6_answers: (!holds).then_some(ipv6_answers),
                },
            );
            if ranking.is_upstream_due(now) {
                ranking.note_upstream(now, !faults.upstream);
                self.upstream_queries += 1;
            }
        }
        // The model has no bonuses. Of equal ranks, the holder's wins, and then the highest address.
        let strength = |n: usize| match &self.machines[n].0 {
            ranking if ranking.is_waiting(now) => ranking.priority(now),
            _ => self.rank(n),
        };
        let best = (0..self.machines.len()).max_by_key(|n| (strength(*n), *n == old));
        self.holder = best.unwrap();
        self.holder != old
    }
}

#[test]
fn a_handover_lasts_until_the_resolver_answers_and_then_the_address_returns() {
    let mut lan = Lan::of(&[false, false]);
    let priority = |lan: &Lan, machine: usize| lan.machines[machine].0.priority(lan.now);
    lan.machines[0].0.note_hand_over(lan.now);
    assert!(priority(&lan, 0) < priority(&lan, 1));
    assert_eq!(lan.rank(0), FULL);

    lan.holder = 1;
    lan.run(1);
    assert!(priority(&lan, 0) < priority(&lan, 1));
    lan.faults(0).resolver = true;
    lan.run(10);
    assert_eq!(priority(&lan, 0), SILENT);

    lan.faults(0).resolver = false;
    lan.run(2);
    assert!(priority(&lan, 0) > priority(&lan, 1));
    lan.run(30);
    assert_eq!(priority(&lan, 0), FULL);
}

#[test]
fn the_address_stays_after_a_handover_in_each_direction() {
    let mut lan = Lan::of(&[false, false]);
    lan.machines[0].0.note_hand_over(lan.now);
    lan.holder = 1;
    lan.run(3);
    lan.machines[1].0.note_hand_over(lan.now);
    lan.holder = 0;
    for second in 0..60 {
        lan.run(1);
        let [holder, standby] = [0, 1].map(|machine| lan.machines[machine].0.priority(lan.now));
        assert!(standby <= holder, "after {second} s");
    }
}

#[test]
fn a_standby_takes_no_address_after_its_restart() {
    let mut lan = Lan::of(&[false, false]);
    lan.machines[1].0.note_hand_over(lan.now);
    lan.run(2);
    assert_eq!(lan.machines[1].0.priority(lan.now), FULL);
}

/// A claim would stay for an hour, and keep the address from a machine with newer names.
#[test]
fn a_machine_whose_keepalived_starts_slowly_takes_a_free_address_without_a_claim() {
    let (mut ranking, mut now) = (Ranking::default(), Instant::now());
    for second in 0..20 {
        now += Duration::from_secs(1);
        let holds = second >= 8;
        let round = Round {
            holds,
            held_before: holds,
            lacks_arp: false,
            asks_resolver: true,
            hears_holder: holds,
            resolver_answers: true,
            address_answers: (!holds).then_some(false),
            resolver_answers_ipv6: None,
            ipv6_answers: None,
        };
        ranking.note_round(now, round);
        assert!(ranking.observation(now).rank < CLAIMED, "second {second}");
    }
}

#[test]
fn a_machine_without_a_resolver_reports_a_silent_address_and_claims_nothing() {
    let mut lan = Lan::of(&[false, false]);
    lan.faults(1).resolver = true;
    for is_deaf in [false, true, false] {
        lan.faults(0).firewall = is_deaf;
        assert!(lan.run(10).is_empty());
        assert_eq!(lan.machines[1].0.observation(lan.now).unanswered, is_deaf);
    }
}

#[test]
fn each_fault_outweighs_all_lesser_ones() {
    let none = Faults::default();
    for (faults, rank) in [
        (none, 224),
        (Faults { node: 1, ..none }, 216),
        (Faults { node: 2, ..none }, 200),
        (Faults { node: 3, ..none }, 164),
        (
            Faults {
                upstream: true,
                ..none
            },
            160,
        ),
        (
            Faults {
                resolver: true,
                ..none
            },
            10,
        ),
    ] {
        let mut lan = Lan::of(&[true]);
        *lan.faults(0) = faults;
        lan.run(35);
        assert_eq!(lan.rank(0), rank, "{faults:?}");
    }
}

#[test]
fn a_preference_counts_after_the_names_were_current_once() {
    let mut lan = Lan::of(&[true]);
    let ranks = [3, 1, 0, 1].map(|node| {
        lan.faults(0).node = node;
        lan.run(1);
        lan.rank(0)
    });
    assert_eq!(ranks, [164, 212, 224, 216]);
}

#[test]
fn a_returning_gateway_takes_the_address_only_after_it_has_caught_up() {
    let mut lan = Lan::without_gateway();
    lan.boot(1, 3);
    for node in [3, 2, 1] {
        lan.faults(1).node = node;
        assert_eq!(lan.run(15), [0; 0], "{node}");
        assert!(lan.rank(1) > lan.rank(0));
    }
    lan.faults(1).node = 0;
    assert_eq!(lan.run(15), [1]);
}

#[test]
fn a_machine_waits_after_a_lost_link_and_after_the_start_of_its_node() {
    let mut lan = Lan::without_gateway();
    (lan.faults(1).resolver, lan.faults(1).node) = (false, 1);
    lan.machines[1].0.note_no_link(lan.now);
    assert_eq!(lan.run(50), [0; 0]);

    let mut lan = Lan::of(&[false, false]);
    (lan.faults(0).node, lan.faults(1).node) = (2, 3);
    lan.run(100);
    lan.faults(1).node = 1;
    assert_eq!(lan.run(50), [0; 0]);
    assert!(lan.rank(1) > lan.rank(0));
}

#[test]
fn a_machine_that_cannot_catch_up_replaces_a_holder_without_internet_names_after_a_minute() {
    let mut lan = Lan::without_gateway();
    lan.boot(1, 3);
    assert_eq!(lan.run(100), [60]);

    let mut lan = Lan::without_gateway();
    lan.boot(1, 3);
    for node in [1, 3].repeat(20) {
        lan.faults(1).node = node;
        lan.run(2);
    }
    assert_eq!(lan.holder, 1, "a node that keeps crashing");
}

#[test]
fn a_waiting_machine_replaces_a_silent_a_deaf_and_a_removed_holder() {
    let faults: [fn(&mut Faults); 3] = [
        |holder| holder.resolver = true,
        |holder| holder.firewall = true,
        |holder| holder.is_removed = true,
    ];
    for (fault, seconds) in faults.into_iter().zip([1, 5, 1]) {
        let mut lan = Lan::of(&[false, false]);
        lan.boot(1, 3);
        lan.run(5);
        fault(lan.faults(0));
        assert_eq!(lan.run(20), [seconds]);
    }
}

#[test]
fn the_choice_of_the_node_counts_as_a_preference_and_its_end_keeps_a_claim() {
    let mut lan = Lan::of(&[false, false]);
    lan.machines[1].0.note_preference(true);
    assert_eq!((lan.run(5), lan.rank(1)), (vec![1], 224));

    let mut lan = Lan::of(&[true, false]);
    lan.faults(0).firewall = true;
    lan.run(10);
    for is_chosen in [true, false] {
        lan.machines[1].0.note_preference(is_chosen);
        assert_eq!((lan.run(10), lan.rank(1)), (vec![], CLAIMED));
    }
}

#[test]
fn a_silence_of_the_holder_ends_one_claim_and_hides_no_firewall() {
    let mut lan = Lan::of(&[true, false]);
    let reports_silence = |lan: &Lan| lan.machines[0].0.observation(lan.now).was_silent_as_holder;
    lan.faults(0).firewall = true;
    lan.run(3);
    lan.machines[0].0.note_silence(lan.now);
    assert_eq!(lan.run(10), [1]);
    assert!(reports_silence(&lan));

    lan.machines[1].0.end_needless_claim(lan.now);
    assert_eq!(lan.rank(1), FULL);
    assert_eq!(lan.run(10), [1, 5]);
    assert!(!reports_silence(&lan));
    assert_eq!(lan.rank(1), CLAIMED);
}

#[test]
fn a_claim_beats_a_preference_and_is_repeated_at_once_after_its_hour() {
    let mut lan = Lan::of(&[true, false]);
    lan.faults(0).firewall = true;
    assert_eq!(lan.run(3700), [4, 3604, 3608]);
    assert_eq!((lan.holder, lan.rank(1)), (1, 240));
}

#[test]
fn a_machine_with_old_names_claims_later_and_lower_than_a_sound_one() {
    let mut lan = Lan::of(&[true, false, false]);
    (lan.faults(0).firewall, lan.faults(2).node) = (true, 3);
    assert_eq!((lan.run(60), lan.holder), (vec![4], 1));
    let ranks = [1, 2].map(|it| lan.machines[it].0.claiming_rank());
    assert_eq!(ranks, [250, 248]);
}

#[test]
fn a_claim_with_old_names_ends_after_about_the_time_that_the_fault_has_lasted() {
    let mut lan = Lan::of(&[true, false]);
    (lan.faults(0).firewall, lan.faults(1).node) = (true, 3);
    assert_eq!(lan.run(110), [5, 35, 40, 100, 105]);
    lan.faults(0).firewall = false;
    assert_eq!((lan.run(600), lan.holder), (vec![115], 0));
}

#[test]
fn a_rank_tells_that_no_node_runs() {
    assert_eq!([50, 100, 104, 164, 168].map(is_without_node), [true; 5]);
    assert_eq!(
        [10, 90, 132, 160, 165, 196, 224, 240].map(is_without_node),
        [false; 8]
    );
}

#[test]
fn a_removed_machine_claims_nothing_and_beats_only_a_silent_resolver() {
    let mut lan = Lan::of(&[false, false]);
    (lan.faults(0).is_removed, lan.faults(0).node) = (true, 3);
    *lan.faults(1) = Faults {
        firewall: true,
        upstream: true,
        resolver_ipv6: true,
        node: 3,
        ..Faults::default()
    };
    assert_eq!(lan.run(400), [1]);
    assert!(!lan.machines[0].0.is_replaced());
    lan.faults(1).firewall = false;
    lan.run(1);
    assert!(lan.machines[0].0.is_replaced());
    lan.faults(1).resolver = true;
    assert_eq!(lan.run(10), [1]);
}

#[test]
fn ipv6_leads_to_a_claim_only_by_a_machine_that_answers_over_it() {
    let mut lan = Lan::of(&[false, false]);
    (lan.faults(0).firewall_ipv6, lan.faults(1).resolver_ipv6) = (true, true);
    assert_eq!((lan.run(60).len(), lan.rank(1)), (0, 90));
    lan.faults(1).resolver_ipv6 = false;
    assert_eq!((lan.run(60), lan.rank(1)), (vec![5], 240));
}

#[test]
fn two_deaf_machines_take_turns_once_a_minute() {
    let mut lan = Lan::of(&[false, false]);
    (lan.faults(0).firewall, lan.faults(1).firewall) = (true, true);
    assert_eq!(lan.run(200), [4, 65, 126, 187]);
}

#[test]
fn an_outage_of_all_upstream_servers_moves_the_address_at_most_once_each_way() {
    let mut lan = Lan::of(&[false, false]);
    for is_down in [true, false] {
        (lan.faults(0).upstream, lan.faults(1).upstream) = (is_down, is_down);
        assert!(lan.run(600).len() <= 1);
        let found = lan
            .machines
            .iter()
            .map(|it| it.0.observation(lan.now).upstream_answers);
        assert_eq!(Vec::from_iter(found), [Some(!is_down); 2]);
    }
}

#[test]
fn a_standby_with_old_names_gains_nothing_from_an_outage_of_all_upstream_servers() {
    for phase in 0..22 {
        let mut lan = Lan::of(&[false, false]);
        lan.faults(1).node = 3;
        lan.machines[1]
            .0
            .note_upstream(lan.now + Duration::from_secs(phase), true);
        lan.run(22);
        for is_down in [true, false] {
            (lan.faults(0).upstream, lan.faults(1).upstream) = (is_down, is_down);
            assert_eq!(lan.run(60), [0; 0], "{phase}");
        }
        lan.faults(0).upstream = true;
        assert_eq!(lan.run(49).len(), 1, "{phase}");
    }
}

#[test]
fn a_holder_reports_a_failing_upstream_server_before_the_address_moves() {
    for phase in 0..22 {
        let mut lan = Lan::of(&[false, false]);
        lan.run(phase);
        lan.faults(0).upstream = true;
        assert_eq!(lan.run(24), [0; 0]);
        let reported = lan.machines[0].0.observation(lan.now).upstream_answers;
        assert_eq!(reported, Some(false), "{phase}");
    }
}

#[test]
fn a_standby_that_takes_the_address_by_mistake_has_the_lower_priority() {
    let mut lan = Lan::of(&[false, false]);
    let priority = |lan: &Lan, n: usize| lan.machines[n].0.priority(lan.now);
    let of_holder = priority(&lan, 0);
    assert_eq!((lan.rank(0), lan.rank(1)), (FULL, FULL));
    lan.holder = 1;
    lan.run(2);
    assert!(priority(&lan, 1) < of_holder);
    // The bonus does not outweigh `--prefer`, and does not hide a machine without a node.
    assert!(of_holder < Lan::of(&[true]).rank(0));
    assert!(is_without_node(ANSWERING + 64 + HOLDER_BONUS) && !is_without_node(of_holder));
}

#[test]
fn a_holder_that_gets_no_answers_at_the_address_reports_that_and_keeps_its_rank() {
    let Lan {
        mut machines, now, ..
    } = Lan::of(&[false]);
    let ranking = &mut machines[0].0;
    let mut results = vec![ranking.observation(now).answers_itself];
    for address_answers in [false, false, false, false, true] {
        let round = Round {
            holds: true,
            held_before: true,
            lacks_arp: false,
            asks_resolver: true,
            hears_holder: true,
            resolver_answers: true,
            address_answers: Some(address_answers),
            resolver_answers_ipv6: None,
            ipv6_answers: None,
        };
        ranking.note_round(now, round);
        assert_eq!(ranking.observation(now).rank, FULL);
        results.push(ranking.observation(now).answers_itself);
    }
    assert_eq!(
        results,
        [Some(true), None, None, None, Some(false), Some(true)]
    );
}

#[test]
fn each_machine_asks_its_upstream_server_every_22_seconds() {
    let mut lan = Lan::of(&[false, false]);
    lan.upstream_queries = 0;
    lan.run(22 * 60);
    assert_eq!(lan.upstream_queries, 2 * 60);
}

fn any_faults() -> impl Strategy<Value = Faults> {
    let fault = || prop::bool::weighted(0.3);
    (fault(), fault(), fault(), 0..4_u8).prop_map(|(resolver, firewall, upstream, node)| Faults {
        resolver,
        firewall,
        upstream,
        node,
        ..Faults::default()
    })
}

proptest! {
    #![proptest_config(test_support::cases(test_support::size(400, 2000)))]

    #[test]
    fn after_the_last_fault_a_machine_that_answers_holds_the_address(
        prefers in prop::collection::vec(any::<bool>(), 2..4),
        steps in prop::collection::vec((0..3_usize, any_faults(), 0..70_usize), 1..12),
    ) {
        let mut lan = Lan::of(&prefers);
        for (machine, faults, seconds) in steps {
            *lan.faults(machine % prefers.len()) = faults;
            lan.run(seconds);
        }
        // A holder gives up its upstream server after 49 s. A machine may wait a minute for its claim.
        lan.run(60 + 2 * 65);
        let moves = lan.run(300);
        let faults = Vec::from_iter(lan.machines.iter().map(|it| it.1));
        // A claim with old names runs out at most twice in that time. Each deaf machine may then take a turn.
        let has_deaf = faults.iter().any(|it| !it.resolver && it.firewall);
        let has_old = faults.iter().any(|it| !it.resolver && it.node > 0);
        if has_deaf && has_old {
            let is_served = (0..70).any(|_| { lan.run(1); lan.answers() });
            prop_assert_eq!(is_served, faults.iter().any(|it| !it.resolver && !it.firewall));
            prop_assert!(moves.len() <= 8 * faults.len(), "{moves:?}");
        } else if faults.iter().any(|it| !it.resolver && !it.firewall) {
            // A claim with old names may outlast its cause.
            prop_assert!(lan.answers() && moves.len() <= usize::from(has_old), "{moves:?}");
            let best = lan.machines.iter().map(|it| it.0.own_rank()).max();
            prop_assert!(Some(lan.rank(lan.holder)) >= best);
        } else {
            prop_assert!(moves.len() <= 5 * (faults.len() - 1), "{moves:?}");
        }
    }
}

#[test]
fn a_resolver_is_silent_only_after_a_query_without_an_answer() {
    // `-`: the machine has no address; `a`: the resolver answers; `m`: it does not.
    for (rounds, is_silent, is_unasked) in [
        ("aa--", false, true),
        ("aa--a", false, true),
        ("aa--aa", false, false),
        ("aa--m", true, false),
        ("aa--aam", true, false),
    ] {
        let mut ranking = Ranking::default();
        let now = Instant::now();
        for result in rounds.chars() {
            let round = Round {
                holds: false,
                held_before: false,
                lacks_arp: false,
                hears_holder: false,
                asks_resolver: result != '-',
                resolver_answers: result == 'a',
                address_answers: None,
                resolver_answers_ipv6: None,
                ipv6_answers: None,
            };
            ranking.note_round(now, round);
        }
        let found = ranking.observation(now);
        assert_eq!(found.is_resolver_silent(), is_silent, "{rounds}");
        assert_eq!(found.is_unasked, is_unasked, "{rounds}");
    }
}

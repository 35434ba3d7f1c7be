use super::*;
use crate::alarms::derive::seen;
use crate::problems::tests::{NOW, failed_hook, node, outages, recovering, silence, survey, vips};
use hosts::failover::Mode;
use proto::cluster::virtual_address::State;
use proto::cluster::{Role, hook};
use std::sync::Arc;

/// Node n1 of three, which polls every 2 s.
struct Observer {
    log: EventLog,
    alarms: Vec<Alarm>,
    now: Instant,
}

impl Observer {
    fn new() -> Self {
        let mut observer = Self {
            log: EventLog::default(),
            alarms: Vec::new(),
            now: Instant::now(),
        };
        assert_eq!(observer.texts(healthy), ["the leader is n1"]);
        observer
    }

    fn poll(&mut self, state: impl FnOnce(&mut Survey)) -> Vec<Event> {
        let cluster = ClusterId::from_u128(7);
        let survey = Arc::new(survey(state));
        self.alarms = seen(cluster, Arc::clone(&survey), &self.alarms).alarms;
        self.now += Duration::from_secs(2);
        self.log.observe(&Observation {
            cluster,
            survey: &survey,
            problems: &survey.problems(),
            alarms: &self.alarms,
            at: self.now,
        })
    }

    fn texts(&mut self, state: impl FnOnce(&mut Survey)) -> Vec<String> {
        self.poll(state)
            .into_iter()
            .map(|event| event.text)
            .collect()
    }

    /// The texts of the moves alone.
    fn moves(&mut self, state: impl FnOnce(&mut Survey)) -> Vec<String> {
        let mut events = self.poll(state);
        events.retain(|event| matches!(event.transition, Transition::Changed));
        events.into_iter().map(|event| event.text).collect()
    }

    #[track_caller]
    fn expect(&mut self, state: impl FnOnce(&mut Survey), expected: &[&str]) {
        let lines: Vec<_> = self.poll(state).iter().map(summary).collect();
        assert_eq!(lines, expected);
    }
}

fn summary(event: &Event) -> String {
    let Topic { code, subject, .. } = &event.topic;
    let line = format!(
        "{:?} {code}({subject}) {:?}",
        event.priority, event.transition
    );
    match event.duration {
        Some(duration) => format!("{line} {duration:?}"),
        None => line,
    }
}

fn healthy(_: &mut Survey) {}

fn without_n3(survey: &mut Survey) {
    silence(survey, 3);
}

#[test]
fn a_healthy_idle_cluster_has_no_events() {
    let mut observer = Observer::new();
    for _ in 0..1800 {
        observer.expect(
            |survey| survey.outages = outages(Mode::Failback, 2, &[]),
            &[],
        );
    }
    // The status hides a file that is late for a moment.
    observer.expect(|survey| survey.stale_since = [(2, NOW)].into(), &[]);
    observer.expect(healthy, &[]);
}

#[test]
fn a_lasting_problem_has_one_beginning_and_one_end_with_its_duration() {
    let mut observer = Observer::new();
    observer.expect(without_n3, &["Warning NODE_SILENT(n3) Began"]);
    for _ in 1..500 {
        observer.expect(without_n3, &[]);
    }
    observer.expect(healthy, &["Info NODE_SILENT(n3) Ended 1000s"]);
    observer.expect(healthy, &[]);
}

#[test]
fn the_end_of_a_dead_address_does_not_deny_its_recovery() {
    let mut observer = Observer::new();
    observer.poll(|survey| survey.outages = outages(Mode::Failback, 2, &[1]));
    observer.poll(|survey| survey.outages = recovering());
    let texts = observer.texts(|survey| survey.outages = outages(Mode::Failback, 2, &[]));
    assert!(
        texts.contains(&"10.0.0.1 is up again".to_owned()),
        "{texts:?}"
    );
}

#[test]
fn a_removed_node_is_not_said_to_answer() {
    let mut observer = Observer::new();
    observer.poll(without_n3);
    let texts = observer.texts(|survey| {
        survey.nodes.truncate(2);
        survey.voters.truncate(2);
    });
    assert_eq!(texts, ["n3 was removed from the cluster"]);
}

#[test]
fn an_election_is_no_loss_of_quorum_unless_it_lasts() {
    let election = |survey: &mut Survey| survey.confirmed.clear();
    let led_by_n2 = |survey: &mut Survey| {
        node(survey, 1).role = Role::Voter.into();
        node(survey, 2).role = Role::Leader.into();
        survey.confirmed = vec![2];
        survey.followed = Some(2);
    };
    let mut observer = Observer::new();
    observer.expect(election, &[]);
    assert_eq!(
        observer.texts(led_by_n2),
        ["the leader is n2 (previously n1)"]
    );
    observer.expect(election, &[]);
    observer.expect(election, &["Error NO_MAJORITY() Began"]);
    observer.expect(led_by_n2, &["Info NO_MAJORITY() Ended 4s"]);
}

#[test]
fn only_problems_that_outlast_the_start_are_logged() {
    let mut observer = Observer::new();
    let starting = |survey: &mut Survey| {
        survey.starting = vec![1];
        silence(survey, 2);
        silence(survey, 3);
    };
    observer.expect(starting, &[]);
    observer.expect(without_n3, &["Warning NODE_SILENT(n3) Began"]);
    observer.expect(healthy, &["Info NODE_SILENT(n3) Ended 4s"]);
}

#[test]
fn problems_with_and_without_an_alarm_stay_open_while_their_node_is_silent() {
    let troubled = |survey: &mut Survey| {
        let n3 = node(survey, 3);
        n3.hooks = vec![failed_hook("reload", hook::Event::Success)];
        n3.services.get_or_insert_default().new_address = "10.0.0.9".into();
    };
    let mut observer = Observer::new();
    observer.expect(
        troubled,
        &[
            "Warning ADDRESS_LOST(n3) Began",
            "Warning HOOK_FAILS(n3) Began",
        ],
    );
    observer.expect(without_n3, &["Warning NODE_SILENT(n3) Began"]);
    observer.expect(
        |survey| survey.starting = vec![3],
        &["Info NODE_SILENT(n3) Ended 2s"],
    );
    observer.expect(
        healthy,
        &[
            "Info ADDRESS_LOST(n3) Ended 6s",
            "Info HOOK_FAILS(n3) Ended 6s",
        ],
    );
}

#[test]
fn a_virtual_ip_keeps_its_previous_holder_through_a_gap() {
    let mut observer = Observer::new();
    let mut moves = |states: [State; 2]| observer.moves(|survey| vips(survey, &states));
    assert_eq!(
        moves([State::Holds, State::Standby]),
        ["the virtual IP 10.0.0.53 is on n1"]
    );
    assert!(moves([State::Holds, State::Standby]).is_empty());
    assert!(moves([State::Standby, State::Standby]).is_empty());
    assert_eq!(
        moves([State::Standby, State::Holds]),
        ["the virtual IP 10.0.0.53 is on n2 (previously n1)"]
    );
}

#[test]
fn each_move_of_a_failover_name_has_both_addresses() {
    let mut observer = Observer::new();
    let mut moves =
        |down: &[u8]| observer.moves(|survey| survey.outages = outages(Mode::Failback, 3, down));
    assert!(moves(&[]).is_empty());
    assert_eq!(
        moves(&[1]),
        ["db.lan resolves to 10.0.0.2 (previously 10.0.0.1)"]
    );
    assert_eq!(
        moves(&[1, 2]),
        ["db.lan resolves to 10.0.0.3 (previously 10.0.0.2)"]
    );
    assert_eq!(
        moves(&[]),
        ["db.lan resolves to 10.0.0.1 (previously 10.0.0.3)"]
    );
}

#[test]
fn an_hour_of_flapping_is_bounded_counted_and_ends_with_the_true_state() {
    let mut observer = Observer::new();
    let mut events = Vec::new();
    for _ in 0..900 {
        events.extend(observer.poll(without_n3));
        events.extend(observer.poll(healthy));
    }
    for _ in 0..300 {
        events.extend(observer.poll(healthy));
    }

    assert_eq!(events.len(), 10 + 60);
    let counted: u32 = events.iter().map(|event| 1 + event.skipped).sum();
    assert_eq!(counted, 1800);
    assert!(
        events[10..]
            .iter()
            .all(|event| event.priority == Priority::Warning)
    );
    assert_eq!(events.last().unwrap().text, "n3 answers again");
    observer.expect(without_n3, &["Warning NODE_SILENT(n3) Began"]);
}

#[test]
fn a_flapping_node_does_not_delay_the_line_of_another() {
    let mut observer = Observer::new();
    for _ in 0..10 {
        observer.poll(without_n3);
        observer.poll(healthy);
    }
    observer.expect(without_n3, &[]);
    observer.expect(
        |survey| silence(survey, 2),
        &["Warning NODE_SILENT(n2) Began"],
    );
}

#[test]
fn many_events_at_once_are_spread_over_polls() {
    let many = |survey: &mut Survey| {
        let hooks = (0..450).map(|number| failed_hook(&format!("h{number}"), hook::Event::Success));
        node(survey, 2).hooks = hooks.collect();
    };
    let mut observer = Observer::new();
    let counts = [(); 4].map(|()| observer.poll(many).len());
    assert_eq!(counts, [200, 200, 50, 0]);
}

#[test]
fn a_resolver_that_notices_an_outage_later_is_named_too() {
    let failing = |count| {
        move |survey: &mut Survey| {
            vips(survey, &[State::Holds, State::Standby, State::Standby]);
            for id in 1..=count {
                node(survey, id).vips[0].upstream_answers = Some(false);
            }
        }
    };
    let mut observer = Observer::new();
    observer.poll(failing(2));
    let texts = observer.texts(failing(3));
    assert!(texts.concat().contains("n1, n2 and n3"), "{texts:?}");
    observer.expect(failing(3), &[]);
}

#[test]
fn the_states_of_a_setup_are_logged_only_if_they_last() {
    let unconnected: fn(&mut Survey) = |survey| {
        node(survey, 1).resolver.get_or_insert_default();
        node(survey, 2).published.get_or_insert_default().path = "/etc/hosts".into();
    };
    let first_vip: fn(&mut Survey) = |survey| {
        vips(survey, &[State::Stopped; 3]);
        for id in 1..=3 {
            node(survey, id).vips[0].seconds = 0;
        }
    };
    for (state, code, quiet_polls) in [
        (unconnected, "RESOLVER_UNCHECKED", 60),
        (first_vip, "DNS_IMPAIRED", 5),
    ] {
        let mut observer = Observer::new();
        let logged = (0..100).find(|_| {
            observer
                .poll(state)
                .iter()
                .any(|event| event.topic.code == code)
        });
        assert_eq!(logged, Some(quiet_polls), "{code}");
    }
}

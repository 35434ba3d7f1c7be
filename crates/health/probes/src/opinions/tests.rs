//! An observer on paused time, which passes only while it waits.

use super::super::test_support::{Names, Service, Services, name, target};
use super::*;
use cluster::tasks::Tasks;
use hosts::failover::{Check, FailoverCommand, Judgement, Mode, SetFailover, Site};
use node_config::config::AllowedNetworks;
use raft_store::raft::{CommittedLeaderId, Member, RaftLogId, StoredMembership};
use std::collections::BTreeSet;
use tokio::time::{advance, timeout};

const A: &str = "10.0.0.7";
const B: &str = "10.0.0.8";
const SECOND: Duration = Duration::from_secs(1);
const REFUSED: Opinion = Opinion::Down(Fault::Refused);

/// A running observer, node 1.
struct Node {
    names: Names,
    network: Arc<Services>,
    applied: watch::Sender<Arc<Applied>>,
    report: watch::Receiver<Arc<Report>>,
    started: Instant,
    _tasks: Tasks,
}

impl Node {
    /// Starts a member with `names` in its log.
    async fn start(names: Names, services: &[(&str, Service)]) -> Self {
        let logged = names.hosts.revision().get();
        let node = Self::start_empty(names, services, logged, None).await;
        node.admit(0).await;
        node
    }

    /// Starts a node that has applied nothing.
    async fn start_empty(
        names: Names,
        services: &[(&str, Service)],
        logged: u64,
        site: Option<Site>,
    ) -> Self {
        Self::start_with(names, services, logged, site, Reached::default()).await
    }

    async fn start_with(
        names: Names,
        services: &[(&str, Service)],
        logged: u64,
        site: Option<Site>,
        reached: Reached,
    ) -> Self {
        let network = Services::with(&[]);
        let applied = watch::Sender::new(Arc::default());
        let (reporting, report) = watch::channel(Arc::new(Report::new(site, false)));
        let observer = Observer {
            own: 1,
            prober: Prober::new(network.clone(), AllowedNetworks::default()),
            applied: applied.subscribe(),
            logged,
            found_down: Vec::new(),
            own_verdicts: watch::channel(None).1,
            reached,
            opinions: watch::Sender::default(),
            report: reporting,
            counts: Arc::default(),
        };
        let mut tasks = Tasks::default();
        tasks.spawn("probes", |stop| observer.run(stop));
        let node = Self {
            names,
            network,
            applied,
            report,
            started: Instant::now(),
            _tasks: tasks,
        };
        for (address, service) in services {
            node.serve(address, *service);
        }
        node.apply().await;
        node
    }

    /// Applies a membership with this node at `index`.
    async fn admit(&self, index: u64) {
        let member = Member {
            name: "n1".into(),
            address: "n1.test:1".into(),
        };
        let nodes = BTreeMap::from([(1, member)]);
        let membership = openraft::Membership::new(vec![BTreeSet::from([1])], nodes);
        let id = RaftLogId::new(CommittedLeaderId::new(1), index);
        let membership = StoredMembership::new(Some(id), membership.unwrap());
        self.applied
            .send_modify(|applied| Arc::make_mut(applied).membership = membership);
        tokio::task::yield_now().await;
    }

    async fn apply(&self) {
        let hosts = self.names.hosts.clone();
        self.applied
            .send_modify(|applied| *applied = applied.with_projection(hosts));
        tokio::task::yield_now().await;
    }

    async fn set(&mut self, pools: &[&[&str]], timing: Timing) {
        self.names.set(None, pools, timing);
        self.apply().await;
    }

    fn serve(&self, address: &str, service: Service) {
        self.network.set(&format!("{address}:1"), service);
    }

    /// Waits for this opinion, and returns the milliseconds from the start to its report.
    async fn until(&mut self, address: &str, opinion: Opinion) -> u128 {
        let target = target(address, "tcp:1");
        let has = |report: &Arc<Report>| report.opinions.get(&target) == Some(&opinion);
        let reported = timeout(100 * SECOND, self.report.wait_for(has)).await;
        drop(reported.unwrap().unwrap());
        self.started.elapsed().as_millis()
    }

    /// Lets the time pass until this many milliseconds after the start. The report must not change.
    async fn stays_until(&mut self, millis: u64) {
        self.report.mark_unchanged();
        sleep_until(self.started + Duration::from_millis(millis)).await;
        let has_changed = self.report.has_changed().unwrap();
        assert!(!has_changed, "{:?}", self.report.borrow());
    }

    /// The times of the probes of `address` since the last call, in milliseconds after the start.
    fn probes(&self, address: &str) -> Vec<u128> {
        let mut attempts = self.network.attempts.lock().unwrap();
        let taken = attempts.extract_if(.., |(to, _)| to.starts_with(address));
        taken
            .map(|(_, at)| (at - self.started).as_millis())
            .collect()
    }
}

fn every(interval: Duration) -> Timing {
    Timing::new(Some(interval), None).unwrap()
}

fn names(pools: &[&[&str]]) -> Names {
    let mut names = Names::default();
    names.set(None, pools, every(SECOND));
    names
}

/// A node that finds A and B up, 1.1 s after its start.
async fn both_up() -> Node {
    let services = [(A, Service::Accepts), (B, Service::Accepts)];
    let mut node = Node::start(names(&[&[A], &[B]]), &services).await;
    node.until(A, Opinion::Up).await;
    node.stays_until(1100).await;
    assert_eq!(node.probes(A), [0, 250, 1000]);
    node
}

#[tokio::test(start_paused = true)]
async fn a_port_that_refuses_is_down_a_quarter_interval_after_the_next_probe() {
    let mut node = both_up().await;
    node.serve(A, Service::Refuses);
    assert_eq!(node.until(A, REFUSED).await, 2270);
    node.serve(A, Service::Accepts);
    assert_eq!(node.until(A, Opinion::Up).await, 3270);
    assert_eq!(node.probes(A), [2000, 2250, 3000, 3250]);
}

#[tokio::test(start_paused = true)]
async fn with_down_after_a_restart_changes_no_opinion_and_an_outage_does() {
    let mut node = both_up().await;
    let timing = every(SECOND).with_down_after(5 * SECOND).unwrap();
    node.set(&[&[A], &[B]], timing).await;
    let (started, target) = (node.started, target(A, "tcp:1"));
    let seen_at = async |node: &Node, millis| {
        sleep_until(started + Duration::from_millis(millis)).await;
        let report = node.report.borrow();
        let failing = report.failing.get(&target);
        (
            report.opinions[&target],
            failing.map(|it| it.observation("n1").failing_ms),
        )
    };
    node.serve(A, Service::Refuses);
    assert_eq!(seen_at(&node, 6500).await, (Opinion::Up, Some(4500)));
    // One success begins the time again.
    node.serve(A, Service::Accepts);
    assert_eq!(seen_at(&node, 7500).await, (Opinion::Up, None));
    node.serve(A, Service::Refuses);
    node.probes(A);
    assert_eq!(node.until(A, REFUSED).await, 13_020);
    assert_eq!(
        node.probes(A),
        [8000, 8250, 9000, 10_000, 11_000, 12_000, 13_000]
    );
    assert_eq!(seen_at(&node, 14_500).await, (REFUSED, None));
}

#[tokio::test(start_paused = true)]
async fn with_down_after_a_new_target_that_fails_has_no_opinion_for_that_time() {
    let mut node = Node::start(Names::default(), &[(A, Service::Refuses)]).await;
    let timing = every(SECOND).with_down_after(5 * SECOND).unwrap();
    node.set(&[&[A]], timing).await;
    assert_eq!(node.until(A, Opinion::NeverUp(Fault::Refused)).await, 5020);
}

#[tokio::test(start_paused = true)]
async fn a_silent_machine_is_down_after_two_timeouts_and_delays_no_other_target() {
    let mut node = both_up().await;
    node.serve(A, Service::Silent);
    node.serve(B, Service::Refuses);
    assert_eq!(node.until(B, REFUSED).await, 2270);
    assert_eq!(node.until(A, Opinion::Down(Fault::Timeout)).await, 4020);
    node.stays_until(6500).await;
    assert_eq!(node.probes(A), [2000, 3000, 4000, 5000, 6000]);
}

#[tokio::test(start_paused = true)]
async fn one_failed_probe_changes_nothing() {
    let mut node = both_up().await;
    node.serve(A, Service::Refuses);
    node.stays_until(2100).await;
    node.serve(A, Service::Accepts);
    node.stays_until(3500).await;
    assert_eq!(node.probes(A), [2000, 2250, 3000]);
}

#[tokio::test(start_paused = true)]
async fn a_common_outage_is_one_report_also_for_a_target_that_was_added_later() {
    let services = [(A, Service::Accepts), (B, Service::Accepts)];
    let mut node = Node::start(names(&[&[A]]), &services).await;
    node.until(A, Opinion::Up).await;
    node.stays_until(400).await;
    node.set(&[&[A], &[B]], every(SECOND)).await;
    assert_eq!(node.until(B, Opinion::Up).await, 670);
    node.serve(A, Service::Refuses);
    node.serve(B, Service::RefusesAfter(Duration::from_millis(5)));
    assert_eq!(node.until(A, REFUSED).await, node.until(B, REFUSED).await);
}

#[tokio::test(start_paused = true)]
async fn timeouts_that_fire_after_a_pause_of_the_node_do_not_count() {
    let mut node = both_up().await;
    node.serve(A, Service::Silent);
    // The first probe has timed out, and the second one runs.
    node.stays_until(3500).await;
    node.serve(A, Service::Accepts);
    advance(5 * SECOND).await;
    node.stays_until(12_000).await;
}

#[tokio::test(start_paused = true)]
async fn failures_before_and_after_a_pause_of_the_node_are_not_two_equal_results() {
    let mut node = both_up().await;
    node.serve(A, Service::Refuses);
    node.stays_until(2100).await;
    advance(Duration::from_millis(5400)).await;
    node.stays_until(7900).await;
    assert_eq!(node.until(A, REFUSED).await, 8270);
}

#[tokio::test(start_paused = true)]
async fn after_its_start_a_node_gives_known_targets_a_minute_and_new_ones_no_time() {
    const NEVER_UP: Opinion = Opinion::NeverUp(Fault::Refused);
    let services = [(A, Service::Refuses), (B, Service::Refuses)];
    let restarted = Node::start(names(&[&[A]]), &services);
    let joined = async {
        let node = Node::start_empty(names(&[&[A]]), &services, 0, None).await;
        node.admit(1).await;
        node
    };
    let check = async |mut node: Node| {
        node.set(&[&[A], &[B]], every(SECOND)).await;
        assert_eq!(node.until(B, NEVER_UP).await, 270);
        assert_eq!(node.report.borrow().booting, [target(A, "tcp:1")].into());
        assert_eq!(node.until(A, NEVER_UP).await, 60_000);
        assert!(node.report.borrow().booting.is_empty());
    };
    check(restarted.await).await;
    check(joined.await).await;
}

#[tokio::test(start_paused = true)]
async fn a_new_interval_keeps_the_opinion_and_a_deleted_target_is_not_probed() {
    let mut node = both_up().await;
    node.serve(A, Service::Refuses);
    node.set(&[&[A]], every(SECOND / 5)).await;
    assert_eq!(node.until(A, REFUSED).await, 1170);
    node.stays_until(1500).await;
    assert_eq!(node.probes(A), [1100, 1150, 1200, 1400]);
    let (name, site) = (name(), None);
    node.names.change(FailoverCommand::Delete { name, site });
    node.apply().await;
    assert_eq!(**node.report.borrow(), Report::default());
    node.stays_until(5000).await;
    assert_eq!(
        (node.probes(A), node.probes(B)),
        (vec![], vec![0, 250, 1000])
    );
}

#[tokio::test(start_paused = true)]
async fn addresses_that_are_not_allowed_and_those_of_other_sites_never_reach_the_network() {
    let refused = ["192.0.2.1", "127.0.0.1", "100.100.100.200", "fd00:ec2::254"];
    let mut names = names(&[&refused]);
    names.set(Some("paris".parse().unwrap()), &[&[A]], every(SECOND));
    let berlin = Some("berlin".parse().unwrap());
    let mut node = Node::start_empty(names, &[], 0, berlin).await;
    for address in refused {
        node.until(address, Opinion::NotAllowed).await;
    }
    node.stays_until(70_000).await;
    assert_eq!(node.report.borrow().opinions.len(), refused.len());
    assert!(node.network.attempts.lock().unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn after_a_restart_a_reached_target_is_down_and_gets_its_minute_only_without_a_verdict() {
    const C: &str = "10.0.0.9";
    let mut names = names(&[&[A], &[B], &[C]]);
    let fall = |address| Judgement {
        target: target(address, "tcp:1"),
        fault: Some(Fault::Refused),
        observations: Vec::new(),
    };
    names.judge(vec![fall(A), fall(C)]);
    let reached = Reached::default();
    for address in [A, B] {
        reached.add(&target(address, "tcp:1"), [].iter());
    }
    let services = [A, B, C].map(|address| (address, Service::Refuses));
    let mut node = Node::start_with(names, &services, 2, None, reached).await;
    node.admit(0).await;
    assert_eq!(node.until(A, REFUSED).await, 270);
    assert_eq!(node.until(B, REFUSED).await, 60_000);
    assert_eq!(
        node.until(C, Opinion::NeverUp(Fault::Refused)).await,
        60_000
    );
}

#[tokio::test(start_paused = true)]
async fn an_address_that_another_site_has_found_down_gets_no_minute() {
    let [berlin, paris] = ["berlin", "paris"].map(|it| it.parse::<Site>().ok());
    let mut names = Names::default();
    names.set(berlin.clone(), &[&[B], &[A]], every(SECOND));
    names.set(paris.clone(), &[&[A], &[B]], every(SECOND));
    let at = |site: &Option<Site>, address| Target {
        site: site.clone(),
        ..target(address, "tcp:1")
    };
    names.judge(vec![Judgement {
        target: at(&berlin, A),
        fault: Some(Fault::Refused),
        observations: Vec::new(),
    }]);
    let services = [(A, Service::Refuses), (B, Service::Refuses)];
    let node = Node::start_empty(names, &services, 3, paris.clone()).await;
    node.admit(0).await;
    sleep_until(node.started + SECOND).await;
    let report = node.report.borrow();
    assert_eq!(
        report.opinions,
        [(at(&paris, A), Opinion::NeverUp(Fault::Refused))].into()
    );
    assert_eq!(report.booting, [at(&paris, B)].into());
}

#[tokio::test(start_paused = true)]
async fn a_target_gets_its_minute_only_while_no_address_answers_that_may_take_its_name() {
    for (mode, order, has_fallen, standby, expected) in [
        (Mode::Autonomous, [A, B], false, Service::Accepts, 270),
        (Mode::Autonomous, [A, B], false, Service::Refuses, 60_000),
        (Mode::Autonomous, [B, A], true, Service::Accepts, 270),
        (Mode::Autonomous, [A, B], true, Service::Accepts, 270),
        (Mode::Elected, [A, B], true, Service::Accepts, 270),
        (Mode::Elected, [B, A], true, Service::Accepts, 270),
        (Mode::Elected, [A, B], true, Service::Refuses, 60_000),
        (Mode::Failback, [A, B], false, Service::Accepts, 60_000),
        (Mode::Failback, [A, B], true, Service::Accepts, 60_000),
        (Mode::Failback, [B, A], true, Service::Accepts, 270),
        (Mode::STAY, [B, A], true, Service::Accepts, 60_000),
    ] {
        let pools = order.map(|address| vec![address.parse().unwrap()]);
        let check = Check {
            probe: Probe::tcp(1),
            timing: every(SECOND),
        };
        let set = SetFailover::new(name(), None, pools.into(), Some(check), mode);
        let mut names = Names::default();
        names.change(FailoverCommand::Set(set.unwrap()));
        if has_fallen {
            names.judge(vec![Judgement {
                target: target(B, "tcp:1"),
                fault: Some(Fault::Refused),
                observations: Vec::new(),
            }]);
        }
        let mut node = Node::start(names, &[(A, Service::Refuses), (B, standby)]).await;
        let reported = node.until(A, Opinion::NeverUp(Fault::Refused)).await;
        assert_eq!(reported, expected, "{mode:?} {order:?} {standby:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_checks_of_one_address_are_spread_and_the_addresses_of_one_check_are_not() {
    let mut node = Node::start(Names::default(), &[]).await;
    for port in 1..=13 {
        let pools = [A, B].map(|address| {
            node.network
                .set(&format!("{address}:{port}"), Service::Accepts);
            vec![address.parse().unwrap()]
        });
        let check = Check {
            probe: Probe::tcp(port),
            timing: every(SECOND),
        };
        let name = format!("s{port}.lan").parse().unwrap();
        let set = SetFailover::new(name, None, pools.into(), Some(check), Mode::Failback);
        node.names.change(FailoverCommand::Set(set.unwrap()));
    }
    node.apply().await;
    sleep_until(node.started + Duration::from_millis(2990)).await;
    let times = node.probes(A);
    assert_eq!(times, node.probes(B));
    // Only the repetition of a first probe can meet another probe.
    assert!(times.windows(3).all(|it| it[2] - it[0] >= 60), "{times:?}");
    let round = Vec::from_iter(times.into_iter().filter(|it| *it >= 2000));
    assert_eq!(round.len(), 13, "{round:?}");
    assert!(round.windows(2).all(|it| it[1] - it[0] >= 60), "{round:?}");
}

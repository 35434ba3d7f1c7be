//! Failover names move by themselves: real nodes probe services on the in-memory network.

mod lasting;
mod site_verdicts;
mod sites;
pub(crate) mod support;

use crate::alarms::until_noted;
use crate::support::{Cluster, address, until};
use proto::cluster::Verdict;
use support::{PRIMARY, STANDBY, Services, answer, opinions, set, show, until_answer, verdicts};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_moves_with_one_verdict_and_keeps_its_last_address() {
    let (cluster, services) = Services::with_nodes(Cluster::planned(3), 3).await;
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    until(async || opinions(&cluster, 2, PRIMARY).await == "n1: up, n2: up, n3: up").await;
    until(async || opinions(&cluster, 2, STANDBY).await == "n1: up, n2: up, n3: up").await;
    services.stop(PRIMARY);
    until_answer(&cluster, &[1, 2, 3], STANDBY).await;
    let down = "n1: down refused, n2: down refused, n3: down refused";
    until(async || opinions(&cluster, 3, PRIMARY).await == down).await;
    assert_eq!(verdicts(&cluster, 1).await, ["10.0.0.7 down"]);

    // The primary is held down while the standby works, and not a moment longer.
    services.start(PRIMARY);
    until(async || opinions(&cluster, 1, PRIMARY).await == "n1: up, n2: up, n3: up").await;
    assert_eq!(answer(&cluster, 1), [STANDBY]);
    services.stop(STANDBY);
    until_answer(&cluster, &[1, 2, 3], PRIMARY).await;

    services.stop(PRIMARY);
    let all = [
        "10.0.0.7 down",
        "10.0.0.8 down",
        "10.0.0.7 up",
        "10.0.0.7 down",
    ];
    until(async || verdicts(&cluster, 1).await == all).await;
    let name = show(&cluster, 1).await.names.remove(0).answer.unwrap();
    assert_eq!(
        (name.addresses, &*name.why),
        (vec![PRIMARY.into()], "all_down")
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_three_nodes_moves_no_name_even_as_the_leader() {
    let planned = Cluster::planned(3).keeping_leader();
    let (cluster, services) = Services::with_nodes(planned, 3).await;
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    for target in [PRIMARY, STANDBY] {
        until(async || opinions(&cluster, 1, target).await == "n1: up, n2: up, n3: up").await;
    }
    let leader = cluster.leader().await;
    services.hide(PRIMARY, leader);
    until(async || {
        opinions(&cluster, 1, PRIMARY)
            .await
            .contains("down timeout")
    })
    .await;
    // A later verdict shows that the leader has judged meanwhile.
    services.stop(STANDBY);
    until(async || !verdicts(&cluster, 1).await.is_empty()).await;
    assert_eq!(verdicts(&cluster, 1).await, ["10.0.0.8 down"]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_boxes_the_one_that_is_left_decides_alone() {
    for loses_leader in [false, true] {
        let planned = Cluster::planned(2);
        planned.use_folder(1);
        planned.use_folder(2);
        let (mut cluster, services) = Services::with_nodes(planned, 2).await;
        cluster.add_third_vote().await;
        set(&cluster, 1, &[PRIMARY, STANDBY]).await;
        until(async || opinions(&cluster, 1, PRIMARY).await == "n1: up, n2: up").await;
        let leader = cluster.leader().await;
        let other = cluster.others(leader)[0];
        let (lost, left) = if loses_leader {
            (leader, other)
        } else {
            (other, leader)
        };
        // The last word of the lost box is "up", and its stream stays open.
        cluster.network.isolate(&address(lost));
        cluster.folder_of(lost).disconnect(true);
        services.hide(PRIMARY, left);
        until_answer(&cluster, &[left], STANDBY).await;
        assert_eq!(verdicts(&cluster, left).await, ["10.0.0.7 down"]);
        let observers = show(&cluster, left).await.observers;
        let answers = observers.iter().map(|one| (one.id, one.problem.is_empty()));
        assert!(
            answers.eq([1, 2].map(|id| (id, id == left))),
            "{observers:?}"
        );
        cluster.lose(lost).await;
        cluster.end().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_witness_that_cannot_reach_the_services_blocks_no_verdict() {
    let mut planned = Cluster::planned(3);
    planned.witness = Some(3);
    let (mut cluster, services) = Services::with_nodes(planned, 3).await;
    services.hide(PRIMARY, 3);
    services.hide(STANDBY, 3);
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    for target in [PRIMARY, STANDBY] {
        let expected = "n1: up, n2: up, n3: never_up timeout";
        until(async || opinions(&cluster, 3, target).await == expected).await;
    }
    cluster.lose(1).await;
    services.stop(PRIMARY);
    until_answer(&cluster, &[2], STANDBY).await;
    assert_eq!(verdicts(&cluster, 2).await, ["10.0.0.7 down"]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_quorum_the_answer_stays_and_opinions_are_shown() {
    let (mut cluster, services) = Services::with_nodes(Cluster::planned(3), 3).await;
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    until(async || opinions(&cluster, 1, PRIMARY).await == "n1: up, n2: up, n3: up").await;
    let left = cluster.leader().await;
    until_answer(&cluster, &[left], PRIMARY).await;
    let lost = cluster.others(left);
    for id in &lost {
        cluster.lose(*id).await;
    }
    services.stop(PRIMARY);
    let alone = format!("n{left}: down refused");
    until(async || opinions(&cluster, left, PRIMARY).await == alone).await;
    assert_eq!(answer(&cluster, left), [PRIMARY]);

    // A node that has just started abstains.
    services.start_node(&mut cluster, lost[0]);
    until_answer(&cluster, &[left, lost[0]], STANDBY).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_power_cut_no_name_moves_but_one_that_is_set_later() {
    const LATER: &str = "10.0.0.9";
    let (mut cluster, services) = Services::with_nodes(Cluster::planned(1), 1).await;
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    cluster.stop(1).await.unwrap();
    services.stop(PRIMARY);
    services.stop(LATER);
    services.start_node(&mut cluster, 1);
    cluster.until_ready(1).await;
    set(&cluster, 1, &[PRIMARY, STANDBY, LATER]).await;
    until(async || !verdicts(&cluster, 1).await.is_empty()).await;
    assert_eq!(verdicts(&cluster, 1).await, ["10.0.0.9 down"]);
    assert_eq!(opinions(&cluster, 1, PRIMARY).await, "");
    until_answer(&cluster, &[1], PRIMARY).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_address_outside_the_allowed_networks_is_not_probed_and_gets_no_verdict() {
    let mut planned = Cluster::planned(1);
    planned.configure("[checks]\nallow = [\"10.0.0.8\"]\n");
    let (cluster, services) = Services::with_nodes(planned, 1).await;
    services.stop(PRIMARY);
    services.stop(STANDBY);
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    until(async || !verdicts(&cluster, 1).await.is_empty()).await;
    assert_eq!(verdicts(&cluster, 1).await, ["10.0.0.8 down"]);
    assert_eq!(opinions(&cluster, 1, PRIMARY).await, "n1: not_allowed");
    assert_eq!(services.probed(), [STANDBY]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_reports_names_at_once_and_the_cluster_stays_healthy() {
    let mut planned = Cluster::planned(3).keeping_leader();
    let notes = planned.home(1).join("alarms");
    planned.configure(&format!(
        "[[hooks.on_alarm]]\nname = \"note\"\nafter = \"1h\"\n\
         command = 'echo $ROUTER_HOSTS_NODE $ROUTER_HOSTS_ALARM \"$ROUTER_HOSTS_ALARM_TEXT\" >>{}'\n",
        notes.display()
    ));
    let (cluster, services) = Services::with_nodes(planned, 3).await;
    let leader = cluster.leader().await;
    services.stop(PRIMARY);
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    until_noted(
        &notes,
        &format!("n{leader} NAME_MOVED db.lan has moved to 10.0.0.8"),
    )
    .await;
    let status = cluster.status(cluster.others(leader)[0]).await;
    assert_eq!(status.verdict(), Verdict::Healthy, "{}", status.explanation);
    let listed = "db.lan has moved to 10.0.0.8; 10.0.0.7 is down (tcp:5432: refused)";
    assert!(
        status.explanation.ends_with(listed),
        "{}",
        status.explanation
    );
    services.stop(STANDBY);
    until_noted(
        &notes,
        &format!("n{leader} NAME_DOWN db.lan has no healthy address"),
    )
    .await;
    let noted = crate::support::text(&notes);
    let kinds = Vec::from_iter(noted.lines().filter_map(|it| it.split(' ').nth(1)));
    assert_eq!(
        kinds,
        ["ADDRESS_DOWN", "NAME_MOVED", "ADDRESS_DOWN", "NAME_DOWN"]
    );
    cluster.end().await;
}

//! Lists of sites, and nodes that decide alone.

use super::support::{
    PRIMARY, STANDBY, Services, answer, opinions, set_list, show, until_answer, verdicts,
};
use crate::alarms::until_noted;
use crate::monitoring::scrape;
use crate::support::{Cluster, EDITOR, address, all, health_address, reason, text, until};
use hosts::failover::Mode;
use proto::cluster::Verdict;
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::failover::{DeleteFailoverRequest, ExplainRequest, ShowFailoverRequest};
use proto::history::ListChangesRequest;
use proto::history::history_service_client::HistoryServiceClient;
use proto::v1;
use std::fs;

const DB: &str = "db.lan";
const PARIS: Option<&str> = Some("paris");

/// Nodes with these sites, whose alarm hooks append to the file `alarms` of node 1.
pub(super) async fn with_sites(mut planned: Cluster, sites: &[&str]) -> (Cluster, Services) {
    for (id, site) in (1..).zip(sites).filter(|(_, site)| !site.is_empty()) {
        planned.set_site(id, site);
    }
    planned.configure(&format!(
        "[[hooks.on_alarm]]\nname = \"note\"\nafter = \"1s\"\n\
         command = 'echo $ROUTER_HOSTS_NODE $ROUTER_HOSTS_ALARM \"$ROUTER_HOSTS_ALARM_TEXT\" >>{}'\n",
        planned.home(1).join("alarms").display()
    ));
    let (cluster, services) = Services::with_nodes(planned, sites.len() as u64).await;
    until(async || cluster.status(cluster.leader().await).await.usable_format >= 13).await;
    (cluster, services)
}

pub(super) async fn until_seen_up(cluster: &Cluster, node: u64) {
    for target in [PRIMARY, STANDBY] {
        until(async || {
            opinions(cluster, node, target)
                .await
                .contains(&format!("n{node}: up"))
        })
        .await;
    }
}

/// The sentences of the changes with which nodes have rejoined.
async fn rejoins(cluster: &Cluster) -> Vec<String> {
    let request = ListChangesRequest {
        failover: Some(String::new()),
        ..Default::default()
    };
    let mut client = HistoryServiceClient::new(cluster.channel(1, EDITOR));
    let listed = all(client.list_changes(request).await.unwrap())
        .await
        .into_iter();
    let sentences = listed.filter_map(|one| Some(one.change?.rejoined));
    sentences.filter(|sentence| !sentence.is_empty()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_majority_moves_its_name_survives_a_restart_and_rejoins() {
    let mut planned = Cluster::planned(3);
    planned.has_health = true;
    let (mut cluster, services) = with_sites(planned, &["berlin", "berlin", "paris"]).await;
    for list in [
        (DB, PARIS, Mode::Autonomous),
        ("mail.lan", PARIS, Mode::STAY),
    ] {
        set_list(&cluster, 1, list, &[PRIMARY, STANDBY])
            .await
            .unwrap();
    }
    until_seen_up(&cluster, 3).await;
    until_answer(&cluster, &[3], PRIMARY).await;
    until(async || text(&cluster.hosts_file(3)).contains("10.0.0.7 mail.lan")).await;
    let before = text(&cluster.hosts_file(3));
    cluster.network.isolate(&address(3));
    services.stop(PRIMARY);
    until_answer(&cluster, &[3], STANDBY).await;
    let alone = text(&cluster.hosts_file(3));
    assert!(
        alone.contains("\n# decided alone\n") && alone.contains("10.0.0.7 mail.lan"),
        "{alone}"
    );
    assert_eq!(
        alone.split(" sha256").next(),
        before.split(" sha256").next()
    );
    let status = cluster.status(3).await;
    assert_eq!(status.verdict(), Verdict::NoQuorum);
    let sentence = status
        .explanation
        .split_once("n3 decides alone since ")
        .unwrap()
        .1;
    let own = ", and has moved 1 name; db.lan in paris has moved to 10.0.0.8; 10.0.0.7 is down (tcp:5432: refused from paris)";
    // The name that stays is down, too, once its probes have failed for some seconds.
    let frozen = "; mail.lan in paris has no healthy answer: it stays on 10.0.0.7, which is down for all nodes that answer";
    assert!(sentence.replace(frozen, "").ends_with(own), "{sentence}");
    until(async || cluster.status(3).await.explanation.contains(frozen)).await;
    let request = ShowFailoverRequest {
        name: "mail.lan".into(),
        consistency: v1::Consistency::Local.into(),
    };
    let mut client = FailoverServiceClient::new(cluster.channel(3, EDITOR));
    let mut shown = client.show_failover(request).await.unwrap().into_inner();
    assert!(shown.names.remove(0).answer.unwrap().is_failing);
    let expected = "decided by n3 alone: the preferred address is down";
    assert_eq!(
        show(&cluster, 3)
            .await
            .names
            .remove(0)
            .answer
            .unwrap()
            .explanation,
        expected
    );
    let request = ExplainRequest {
        name: DB.into(),
        consistency: v1::Consistency::Local.into(),
        records: false,
    };
    let explained = FailoverServiceClient::new(cluster.channel(3, EDITOR))
        .explain(request)
        .await;
    assert_eq!(
        explained
            .unwrap()
            .into_inner()
            .nodes
            .remove(2)
            .answer
            .unwrap()
            .explanation,
        expected
    );
    until_noted(
        &cluster.home(1).join("alarms"),
        "n3 NAME_MOVED db.lan in paris has moved to 10.0.0.8",
    )
    .await;

    // The first file after the restart has the own answer, and no later one has the address that died.
    cluster.lose(3).await;
    cluster.network.isolate(&address(3));
    fs::remove_file(cluster.hosts_file(3)).unwrap();
    services.start_node(&mut cluster, 3);
    until(async || !answer(&cluster, 3).is_empty()).await;
    assert_eq!(text(&cluster.hosts_file(3)), alone);
    until(async || cluster.network.is_open(&health_address(3))).await;
    let metric = async || scrape(&cluster, 3).await["router_hosts_deciding_alone"].clone();
    assert_eq!(metric().await, "1");
    cluster.network.reconnect(&address(3));
    until(async || {
        assert_eq!(answer(&cluster, 3), [STANDBY]);
        !cluster.data(3).join("ALONE").exists() && !text(&cluster.hosts_file(3)).contains("alone")
    })
    .await;
    until(async || metric().await == "0").await;
    let [rejoined] = &rejoins(&cluster).await[..] else {
        panic!("not one entry");
    };
    assert!(
        rejoined.starts_with("n3 decided alone for ") && rejoined.ends_with(" s, with 1 move"),
        "{rejoined}"
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_ends_with_the_verdicts_of_a_site_that_only_a_follower_reaches() {
    let mut planned = Cluster::planned(3).keeping_leader();
    planned.remove_timeouts(2);
    planned.remove_timeouts(3);
    let (cluster, services) = with_sites(planned, &["berlin", "berlin", "paris"]).await;
    cluster.lead(1).await;
    set_list(
        &cluster,
        1,
        (DB, PARIS, Mode::Failback),
        &[PRIMARY, STANDBY],
    )
    .await
    .unwrap();
    until_seen_up(&cluster, 3).await;
    // Node 2 hears Paris, and the leader does not.
    cluster.network.reject(&address(1), &address(3), true);
    services.stop(PRIMARY);
    until(async || opinions(&cluster, 2, PRIMARY).await == "n3: down refused").await;
    let mut client = FailoverServiceClient::new(cluster.channel(2, EDITOR));
    let delete = DeleteFailoverRequest {
        name: DB.into(),
        site: String::new(),
    };
    until(async || client.delete_failover(delete.clone()).await.is_ok()).await;
    cluster.network.reject(&address(1), &address(3), false);
    until_answer(&cluster, &[3], STANDBY).await;
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_and_its_follower_without_a_majority_decide_alone_whatever_their_files_are() {
    let (mut cluster, services) = with_sites(Cluster::planned(5).keeping_leader(), &[""; 5]).await;
    set_list(
        &cluster,
        1,
        (DB, None, Mode::Autonomous),
        &[PRIMARY, STANDBY],
    )
    .await
    .unwrap();
    let leader = cluster.leader().await;
    let [follower, lost @ ..] = &cluster.others(leader)[..] else {
        panic!("no follower");
    };
    cluster.stop(*follower).await.unwrap();
    fs::write(cluster.data(*follower).join("ALONE"), b"\xff\xffdamaged").unwrap();
    services.start_node(&mut cluster, *follower);
    cluster.until_ready(*follower).await;
    // No file can replace a directory.
    fs::create_dir_all(cluster.data(leader).join("ALONE/full")).unwrap();
    for node in [leader, *follower] {
        until_seen_up(&cluster, node).await;
    }
    for node in lost {
        cluster.network.isolate(&address(*node));
    }
    services.stop(PRIMARY);
    until_answer(&cluster, &[leader, *follower], STANDBY).await;
    for node in lost {
        cluster.network.reconnect(&address(*node));
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_a_witness_and_a_cut_link_a_site_with_its_own_list_leaves_the_other_site() {
    let mut planned = Cluster::planned(3);
    planned.witness = Some(3);
    let (cluster, services) = with_sites(planned, &["berlin", "paris", ""]).await;
    set_list(&cluster, 1, (DB, None, Mode::Failback), &[PRIMARY, STANDBY])
        .await
        .unwrap();
    until(async || opinions(&cluster, 1, PRIMARY).await == "n1: up, n2: up, n3: up").await;
    services.hide(PRIMARY, 2);
    let words = "ADDRESS_DOWN 10.0.0.7, the answer for db.lan in paris, is down for all nodes of that site: repair";
    let notes = cluster.home(1).join("alarms");
    until(async || fs::read_to_string(&notes).is_ok_and(|text| text.contains(words))).await;
    assert_eq!(answer(&cluster, 2), [PRIMARY]);

    let typo = set_list(
        &cluster,
        1,
        (DB, Some("pariss"), Mode::Failback),
        &[PRIMARY],
    )
    .await;
    assert_eq!(reason(&typo.unwrap_err()), "UNKNOWN_SITE");
    set_list(
        &cluster,
        1,
        (DB, PARIS, Mode::Failback),
        &[PRIMARY, STANDBY],
    )
    .await
    .unwrap();
    until_answer(&cluster, &[2], STANDBY).await;
    assert_eq!(answer(&cluster, 1), [PRIMARY]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cut_the_status_at_the_witness_names_no_answer_that_a_site_has_left() {
    let mut planned = Cluster::planned(3);
    planned.witness = Some(3);
    let (cluster, services) = with_sites(planned, &["berlin", "paris", ""]).await;
    let list = (DB, None, Mode::Autonomous);
    set_list(&cluster, 1, list, &[PRIMARY, STANDBY])
        .await
        .unwrap();
    until(async || opinions(&cluster, 1, PRIMARY).await == "n1: up, n2: up, n3: up").await;
    until(async || cluster.leader().await != 3).await;
    let cut_off = if cluster.leader().await == 1 { 2 } else { 1 };
    let cut = |is_cut| {
        cluster.network.reject(&address(1), &address(2), is_cut);
        cluster.network.reject(&address(2), &address(1), is_cut);
    };
    cut(true);
    services.hide(PRIMARY, cut_off);
    until_answer(&cluster, &[cut_off], STANDBY).await;

    let explanation = cluster.status(3).await.explanation;
    assert!(
        !explanation.contains("10.0.0.7, the answer for"),
        "{explanation}"
    );
    let site = if cut_off == 1 { "berlin" } else { "paris" };
    until(async || {
        let mut names = show(&cluster, 3).await.names.into_iter();
        let answer = names
            .find(|name| name.site == site)
            .and_then(|name| name.answer);
        answer.is_some_and(|answer| answer.addresses == [STANDBY])
    })
    .await;
    cut(false);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn after_a_repair_a_node_keeps_the_address_that_has_recovered_during_the_cut() {
    let (cluster, services) = with_sites(Cluster::planned(3), &["berlin", "berlin", "paris"]).await;
    let list = (DB, PARIS, Mode::Autonomous);
    set_list(&cluster, 1, list, &[PRIMARY, STANDBY])
        .await
        .unwrap();
    until_seen_up(&cluster, 3).await;
    services.stop(PRIMARY);
    until_answer(&cluster, &[3], STANDBY).await;
    cluster.network.isolate(&address(3));
    services.stop(STANDBY);
    until(async || opinions(&cluster, 3, STANDBY).await.contains("n3: down")).await;
    services.start(PRIMARY);
    until_answer(&cluster, &[3], PRIMARY).await;
    services.start(STANDBY);
    until_seen_up(&cluster, 3).await;
    cluster.network.reconnect(&address(3));
    until(async || {
        let has_rejoined = !text(&cluster.hosts_file(3)).contains("alone");
        assert_eq!(answer(&cluster, 3), [PRIMARY]);
        has_rejoined
    })
    .await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_site_lacks_a_name_until_that_has_a_list_without_a_site() {
    let (cluster, _services) = with_sites(Cluster::planned(3), &["paris", "", "paris"]).await;
    for (site, is_lacking) in [(PARIS, true), (None, false)] {
        let list = (DB, site, Mode::Autonomous);
        set_list(&cluster, 1, list, &[PRIMARY]).await.unwrap();
        let warning = "n2 has no site, so it lacks db.lan:";
        until(async || cluster.status(1).await.explanation.contains(warning) == is_lacking).await;
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_side_of_a_cut_reports_its_own_verdicts_and_not_the_old_ones_of_the_other_side() {
    let mut planned = Cluster::planned(3);
    planned.has_health = true;
    let (cluster, services) = with_sites(planned, &["berlin", "berlin", "paris"]).await;
    for (site, addresses) in [
        (Some("berlin"), [STANDBY, PRIMARY]),
        (PARIS, [PRIMARY, STANDBY]),
    ] {
        let list = (DB, site, Mode::Autonomous);
        set_list(&cluster, 1, list, &addresses).await.unwrap();
    }
    let sites_in_metrics = async |node| {
        let names = Vec::from_iter(scrape(&cluster, node).await.into_keys());
        let has = |site| {
            names
                .iter()
                .any(|it| it.starts_with("router_hosts_target_up") && it.contains(site))
        };
        ["berlin", "paris"].map(has)
    };
    for node in 1..=3 {
        until_seen_up(&cluster, node).await;
    }
    until(async || sites_in_metrics(1).await == [true, true]).await;
    services.stop(PRIMARY);
    until(async || verdicts(&cluster, 1).await.concat().matches("down").count() == 2).await;
    until_answer(&cluster, &[3], STANDBY).await;
    cluster.network.isolate(&address(3));

    let old = "(last known; no node of paris answers)";
    let moved = format!("db.lan in paris has moved to 10.0.0.8 {old}");
    let local = "10.0.0.7 is down (tcp:5432: refused from berlin)";
    until(async || {
        let status = cluster.status(1).await;
        let blames_link = format!("{:?}", status.overview).contains("if the address is there");
        status.explanation.contains(&moved) && status.explanation.contains(local) && !blames_link
    })
    .await;
    let names = show(&cluster, 1).await.names.into_iter();
    let is_old = names.map(|it| it.answer.unwrap().explanation.ends_with(old));
    assert_eq!(Vec::from_iter(is_old), [false, true]);
    until(async || sites_in_metrics(1).await == [true, false]).await;

    services.stop(STANDBY);
    let own = "; db.lan in paris has no healthy address, and stays on 10.0.0.8; \
               10.0.0.7 is down (tcp:5432: refused from paris); 10.0.0.8 is down (tcp:5432: refused from paris)";
    until(async || cluster.status(3).await.explanation.ends_with(own)).await;
    let explanation = cluster.status(3).await.explanation;
    assert!(!explanation.contains("in berlin"), "{explanation}");
    until(async || sites_in_metrics(3).await == [false, true]).await;
    cluster.network.reconnect(&address(3));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_request_for_opinions_connects_again_after_a_broken_connection() {
    let (cluster, services) = Services::with_nodes(Cluster::planned(3).keeping_leader(), 3).await;
    let [from, to] = cluster.others(cluster.leader().await)[..] else {
        panic!("not two followers");
    };
    // The status has its own connection. Between followers, only the request for opinions opens another one.
    until(async || cluster.status(from).await.verdict() == Verdict::Healthy).await;
    services.reset_once(from, to);
    let observers = show(&cluster, from).await.observers;
    assert!(
        observers.iter().all(|it| it.problem.is_empty()),
        "{observers:?}"
    );
    assert!(!services.has_reset_left());
    cluster.end().await;
}

//! A site that has a quorum, and does not reach the first address of an autonomous name.

use super::sites::{until_seen_up, with_sites};
use super::support::{PRIMARY, STANDBY, answer, set, set_list, show, until_answer};
use crate::alarms::until_noted;
use crate::support::{Cluster, until};
use hosts::FormatLevel;
use hosts::failover::Mode;
use node_config::Environment;
use std::fs;
use std::time::Duration;
use tokio::time::sleep;

fn level(cluster: &Cluster) -> u32 {
    let state = cluster.state(1);
    state.projection.position().level.unwrap().format
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_reports_the_move_of_one_site_and_its_end() {
    let (cluster, services) = with_sites(Cluster::planned(3), &["berlin", "paris", ""]).await;
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    until_answer(&cluster, &[1, 2, 3], PRIMARY).await;

    let list = ("db.lan", None, Mode::Autonomous);
    set_list(&cluster, 1, list, &[PRIMARY, STANDBY])
        .await
        .unwrap();
    for node in 1..=3 {
        until_seen_up(&cluster, node).await;
    }

    services.hide(PRIMARY, 2);
    until_answer(&cluster, &[2], STANDBY).await;
    assert_eq!([answer(&cluster, 1), answer(&cluster, 3)], [[PRIMARY]; 2]);
    let moved =
        "db.lan in paris has moved to 10.0.0.8; paris does not reach 10.0.0.7 (tcp:5432: timeout)";
    for node in 1..=3 {
        until(async || cluster.status(node).await.explanation.ends_with(moved)).await;
    }
    let names = show(&cluster, 1).await.names;
    let [shared, paris] = &names[..] else {
        panic!("{names:?}");
    };
    assert_eq!(shared.answer.as_ref().unwrap().addresses, [PRIMARY]);
    assert_eq!(paris.answer.as_ref().unwrap().addresses, [STANDBY]);
    let observers = paris.candidates[0].observations.iter();
    assert_eq!(
        Vec::from_iter(observers.map(|seen| &*seen.observer)),
        ["n2"]
    );

    let alarms = cluster.home(1).join("alarms");
    let leader = cluster.leader().await;
    let begins =
        format!("n{leader} ADDRESS_DOWN paris does not reach 10.0.0.7 (tcp:5432: timeout): ");
    let remedy = until_noted(&alarms, &begins).await;
    assert!(remedy.starts_with("repair the link from paris"), "{remedy}");
    let begins = format!("n{leader} NAME_MOVED db.lan in paris has moved");
    until_noted(&alarms, &begins).await;

    services.stop(PRIMARY);
    until_answer(&cluster, &[1, 2, 3], STANDBY).await;
    let moved = "; db.lan has moved to 10.0.0.8; ";
    until(async || cluster.status(1).await.explanation.contains(moved)).await;
    until(async || show(&cluster, 1).await.names.len() == 1).await;

    // The move of the site has become that of the cluster, and its alarm goes on until the name has none.
    services.stop(STANDBY);
    let end = "db.lan in paris has lost its standby, too";
    until(async || fs::read_to_string(&alarms).unwrap().contains(end)).await;
    let notes = fs::read_to_string(&alarms).unwrap();
    assert_eq!(notes.matches("has moved to").count(), 1, "{notes}");
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn after_an_upgrade_the_level_rises_without_a_change_but_not_at_once() {
    let mut cluster = Cluster::planned(1);
    cluster.set_site(1, "paris");
    let earlier = Environment {
        newest_format: FormatLevel::SITE_VERDICTS - 1,
        ..cluster.environment(1)
    };
    cluster.start_on(1, earlier);
    cluster.until_ready(1).await;
    // No node may probe this address, so there is no verdict.
    let list = ("db.lan", None, Mode::Autonomous);
    set_list(&cluster, 1, list, &["192.0.2.7"]).await.unwrap();
    cluster.stop(1).await.unwrap();

    cluster.start(1);
    cluster.until_ready(1).await;
    sleep(Duration::from_secs(100)).await;
    assert_eq!(level(&cluster), FormatLevel::SITE_VERDICTS - 1);
    sleep(Duration::from_secs(20)).await;
    until(async || level(&cluster) >= FormatLevel::SITE_VERDICTS).await;
    cluster.end().await;
}

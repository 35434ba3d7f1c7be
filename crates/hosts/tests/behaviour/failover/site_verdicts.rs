//! The verdicts of single sites on the list without a site of an autonomous name.

use hosts::FormatLevel;

use super::*;

const WEB: &str = "web.lan";

/// `db.lan` is autonomous, and `web.lan` has the same targets. Both prefer [`A`].
fn at_level(format: u32) -> World {
    let mut world = World::new();
    world.raise(format, &Command::Withdraw);
    for (hostname, mode) in [(DB, Mode::Autonomous), (WEB, Mode::Failback)] {
        world
            .admin(&set(hostname, "", &[A, B], "tcp:443", mode))
            .unwrap();
    }
    world
}

/// Paris does not reach [`A`].
fn cut() -> World {
    let mut world = at_level(FormatLevel::SITE_VERDICTS);
    judge_in(&mut world, &[("paris", A, false)]);
    world
}

/// Commits verdicts as one change: the site, the address, and whether it is up.
fn judge_in(world: &mut World, verdicts: &[(&str, &str, bool)]) -> Outcome {
    let judgements = verdicts.iter().map(|(in_site, ip, is_up)| {
        let shared = world.db_at(ip).target().unwrap();
        judgement(shared.with_site(site(in_site).as_ref()), *is_up)
    });
    let command = Command::Judge(judgements.collect());
    world.run_as("node:1", &command).unwrap().outcome
}

fn answers(world: &World, hostname: &str) -> [String; 3] {
    ["berlin", "paris", ""].map(|site| resolve(&world.hosts, hostname, site))
}

fn site_verdicts(world: &World) -> usize {
    let verdicts = world.hosts.verdicts();
    verdicts
        .filter(|verdict| verdict.target.site.is_some())
        .count()
}

#[test]
fn a_site_verdict_moves_only_autonomous_names_and_only_at_that_site() {
    let world = cut();
    assert_eq!(answers(&world, DB), [A, B, A]);
    assert_eq!(answers(&world, WEB), [A, A, A]);
    assert_eq!(
        world.hosts.answering_sites(&name(DB)),
        [None, site("paris")]
    );
    world.assert_restorable();

    let change = world.hosts.history().next_back().unwrap();
    let moves = change
        .moves
        .iter()
        .map(|moved| (moved.name.as_str(), &moved.site));
    assert_eq!(Vec::from_iter(moves), [(DB, &site("paris"))]);
    assert!(change.is_about_failover(Some(&name(DB)), &world.hosts));
    assert!(!change.is_about_failover(Some(&name(WEB)), &world.hosts));
}

#[test]
fn no_site_verdict_is_taken_before_every_member_reads_it() {
    let mut world = at_level(FormatLevel::SITE_VERDICTS - 1);
    let outcome = judge_in(&mut world, &[("paris", A, false)]);
    assert_eq!(outcome, Outcome::Judged(0));
    assert_eq!(answers(&world, DB), [A, A, A]);
}

#[test]
fn a_site_verdict_ends_when_it_equals_the_shared_one() {
    for (verdict, answer) in [(("paris", A, true), A), (("", A, false), B)] {
        let mut world = cut();
        judge_in(&mut world, &[verdict]);
        assert_eq!(answers(&world, DB), [answer; 3]);
        assert_eq!(site_verdicts(&world), 0);
        world.assert_restorable();
    }
}

#[test]
fn a_site_can_keep_an_address_that_falls_for_the_others() {
    let mut world = at_level(FormatLevel::SITE_VERDICTS);
    judge_in(&mut world, &[("", A, false), ("berlin", A, true)]);
    assert_eq!(answers(&world, DB), [A, B, B]);
    assert_eq!(answers(&world, WEB), [B, B, B]);
    world.assert_restorable();
}

#[test]
fn a_site_verdict_on_a_standby_gives_the_site_no_answer_of_its_own() {
    let mut world = at_level(FormatLevel::SITE_VERDICTS);
    judge_in(&mut world, &[("berlin", B, false)]);
    assert_eq!(world.hosts.answering_sites(&name(DB)), [None]);
    assert_eq!(reason(world.run(&drain(A))), "LAST_ADDRESS");
}

#[test]
fn a_site_verdict_outlasts_a_new_check_and_ends_with_the_mode_or_the_name() {
    let mut world = cut();
    let with_mode = |mode| set(DB, "", &[A, B], "tcp:80", mode);
    world.admin(&with_mode(Mode::Autonomous)).unwrap();
    assert_eq!(answers(&world, DB), [A, B, A]);
    assert_eq!(site_verdicts(&world), 1);
    world.assert_restorable();

    for command in [with_mode(Mode::Failback), end(DB, "")] {
        let mut world = world.clone();
        world.admin(&command).unwrap();
        assert_eq!(answers(&world, DB), [A, A, A]);
        assert_eq!(site_verdicts(&world), 0);
        world.assert_restorable();
    }
}

#[test]
fn a_node_that_begins_to_decide_alone_keeps_the_verdicts_of_its_site() {
    let world = cut();
    let shared = world.db_at(A).target().unwrap();
    let is_down = |in_site| {
        let verdicts = world.hosts.verdicts_for(site(in_site).as_ref());
        verdicts
            .iter()
            .any(|verdict| verdict.target == shared && !verdict.is_up())
    };
    assert_eq!(["berlin", "paris", ""].map(is_down), [false, true, false]);
}

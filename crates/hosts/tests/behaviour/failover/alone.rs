//! Own verdicts: what a node without a majority answers, and its serial.

use std::time::Duration;

use hosts::failover::{OwnVerdicts, Rejoin};
use hosts::{RequestId, Timestamp};
use hosts_formats::Rendering;
use hosts_formats::render::verify;

use super::*;

/// Node 3 in Paris, which has just copied the verdicts.
struct Node {
    shared: World,
    own: OwnVerdicts,
}

impl Node {
    fn cut_off(shared: World) -> Self {
        let own = OwnVerdicts {
            node: 3,
            name: "b1".into(),
            site: site("paris"),
            since: Timestamp::default(),
            verdicts: shared.hosts.verdicts().cloned().collect(),
            offset: 0,
            request: RequestId::parse("rejoin-1").unwrap(),
        };
        Self { shared, own }
    }

    fn served(&self) -> Arc<Projection> {
        Arc::new(self.shared.hosts.clone()).served(&Some(Arc::new(self.own.clone())))
    }

    /// Judges with a clock that was never set.
    fn finds(&mut self, verdicts: &[(&str, bool)]) {
        let Command::Judge(due) = self.shared.verdicts(verdicts) else {
            unreachable!()
        };
        self.own = self.own.judged(&self.served(), &due, Timestamp::default());
    }

    fn answer(&self, hostname: &str) -> String {
        resolve(&self.served(), hostname, "paris")
    }
}

fn autonomous(pools: &[&str]) -> World {
    let mut world = upgraded();
    world
        .admin(&set(DB, "", pools, "tcp:80", Mode::Autonomous))
        .unwrap();
    world
}

#[test]
fn only_autonomous_and_elected_names_move_also_if_others_share_their_targets() {
    let mut world = autonomous(&[A, B]);
    let others = [
        ("stay.lan", Mode::STAY),
        ("elected.lan", Mode::Elected),
        ("web.lan", Mode::Failback),
        ("mixed.lan", Mode::Autonomous),
    ];
    for (hostname, mode) in others {
        world
            .admin(&set(hostname, "", &[A, B], "tcp:80", mode))
            .unwrap();
    }
    world
        .admin(&set("mixed.lan", "paris", &[C], "tcp:80", Mode::STAY))
        .unwrap();
    let mut node = Node::cut_off(world);
    node.finds(&[(A, false), (C, false)]);
    assert_eq!(node.answer(DB), B);
    assert_eq!(
        others.map(|(hostname, _)| node.answer(hostname)),
        [A, B, A, C]
    );
    assert_eq!(node.served().digest(), node.shared.hosts.digest());
}

#[test]
fn a_node_that_loses_its_network_keeps_its_answers_and_never_answers_a_drained_address() {
    let mut world = autonomous(&[A, B, C]);
    world.down(A);
    world.run(&drain(C)).unwrap();
    let mut node = Node::cut_off(world);
    node.finds(&[(B, false)]);
    assert_eq!((node.answer(DB), node.own.offset), (B.into(), 0));
    assert_eq!(
        file(&node.served(), "paris"),
        file(&node.shared.hosts, "paris")
    );
}

#[test]
fn the_file_says_that_it_was_decided_alone_and_keeps_its_revision() {
    let mut node = Node::cut_off(autonomous(&[A, B]));
    let (options, paris) = (RenderOptions::default(), site("paris"));
    let mut rendering = Rendering::new(&node.served().visible(paris.as_ref()), &options);
    let revision = rendering.header().revision;
    for (verdict, line) in [(false, "10.0.0.8 db.lan"), (true, "10.0.0.7 db.lan")] {
        node.finds(&[(A, verdict)]);
        assert_eq!(file(&node.served(), "paris"), ["# decided alone", line]);
        rendering.update(&node.served().visible(paris.as_ref()));
        assert!(verify(&rendering.text().to_vec()) && rendering.header().revision == revision);
    }
}

#[test]
fn the_serial_rises_with_each_own_move_and_again_when_the_node_rejoins() {
    let mut node = Node::cut_off(autonomous(&[A, B, C]));
    let start = node.shared.hosts.serial();
    for (ip, offset) in [(C, 0), (A, 1), (B, 1)] {
        node.finds(&[(ip, false)]);
        assert_eq!(node.served().serial(), start + offset, "{ip}");
    }
    node.finds(&[(C, true)]);
    assert_eq!(
        (node.answer(DB), node.served().serial()),
        (C.into(), start + 2)
    );
    let rejoin = Rejoin {
        node: "b1".into(),
        moves: node.own.offset,
        duration: Duration::from_mins(14),
    };
    assert_eq!(
        rejoin.to_string(),
        "b1 decided alone for 14 min, with 2 moves"
    );
    let command = Command::Rejoin(rejoin);
    assert_eq!(reason(node.shared.admin(&command)), "PERMISSION_DENIED");
    let stamp = Stamp {
        request: node.own.request.clone(),
        ..node.shared.stamp_of("node:3", &command)
    };
    let Ok(Decision::Commit(change)) = decide(&node.shared.hosts, &command, stamp) else {
        panic!("not a change");
    };
    node.shared.apply(&change).unwrap();
    // The change itself ends the own verdicts, so no query gets the raised serial with an offset.
    assert_eq!(
        (node.answer(DB), node.served().serial()),
        (A.into(), start + 3)
    );
    let hosts = &node.shared.hosts;
    assert!(
        hosts
            .history()
            .next_back()
            .unwrap()
            .is_about_failover(None, hosts)
    );
    node.shared.assert_restorable();
}

#[test]
fn a_shared_verdict_that_arrives_changes_no_own_answer_and_marks_the_difference() {
    let mut node = Node::cut_off(autonomous(&[A, B]));
    node.shared.down(A);
    assert_eq!(
        (node.answer(DB), node.served().serial_offset()),
        (A.into(), 1)
    );
}

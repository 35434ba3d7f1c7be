//! Two voters that can continue after a confirmation.

use super::*;

#[test]
fn a_sound_pair_has_no_danger_in_any_format() {
    let doctor = doctor(&pair());
    let expected = "\
Result: if one node fails, changes continue after a confirmation.
The DNS servers that devices get are unknown: run `sudo router-hosts doctor` as root on a node.

IF THIS FAILS  CHANGES               DNS    BACKUPS
a              after a confirmation  stays  end
b              after a confirmation  stays  continue

";
    let table = doctor.table(PAGE);
    assert!(table.starts_with(expected), "{table}");
    assert!(!table.contains("tiebreaker"), "{table}");

    assert_eq!(cells(&doctor)[1], "a,after a confirmation,stays,end");
    assert_eq!(doctor.critical, [""; 0]);
    assert!(
        doctor
            .todo
            .iter()
            .all(|advice| advice.level == Level::Suggestion)
    );
    assert_eq!(doctor.danger, None);
}

#[test]
fn failover_names_that_wait_for_a_person_are_a_danger() {
    for (mode, is_danger) in [("failback", true), ("autonomous", false)] {
        let table = examine(&pair(), Some(&[name("", mode)])).table(PAGE);
        assert_eq!(table.contains("Dangers"), is_danger, "{table}");
        assert_eq!(table.contains("tiebreaker"), is_danger, "{table}");
    }
}

#[test]
fn a_tiebreaker_takes_two_steps() {
    let doctor = examine(&pair(), Some(&[name("", "failback")]));
    let steps = [
        "cluster vote allow FOLDER [a, b]",
        "cluster vote add FOLDER []",
    ];
    assert_eq!(commands(&doctor)[..2], steps);
    assert!(doctor.todo[1].is_next_step);
}

#[test]
fn a_node_is_critical_if_the_other_one_cannot_continue() {
    let mut status = pair();
    edit(&mut status, |answer| answer.nodes[1].other_of_pair = 0);
    let doctor = doctor(&status);
    assert!(!doctor.failures[0].changes_after_confirmation);
    assert!(doctor.failures[1].changes_after_confirmation);
    assert_eq!(doctor.critical, ["a"]);
}

#[test]
fn only_the_node_that_continues_alone_is_critical_until_the_other_has_caught_up() {
    let mut status = pair();
    edit(&mut status, |answer| {
        answer.nodes[0]
            .continues_alone
            .get_or_insert_default()
            .absent = plain("b").id;
    });
    let doctor = doctor(&status);
    assert_eq!(doctor.critical, ["a"]);
    assert!(!doctor.table(PAGE).contains("confirmation"));
}

fn pair() -> Status {
    let nodes = [("a", "b"), ("b", "a")].map(|(own, other)| pb::NodeStatus {
        other_of_pair: plain(other).id,
        ..plain(own)
    });
    status(0, nodes.into(), None)
}

const PAGE: Page = Page {
    width: None,
    color: false,
};

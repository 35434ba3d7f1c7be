//! Two voters that can continue after a confirmation.

use super::*;

#[test]
fn a_pair_has_no_danger_for_people_and_the_released_values_for_scripts() {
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

    assert_eq!(cells(&doctor)[1], "a,end,stays,end");
    assert_eq!(doctor.critical, ["a", "b"]);
    assert_eq!(doctor.todo[0].level, Level::Risk);
    assert_eq!(doctor.danger.unwrap(), "changes end if a or b fails");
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
fn a_node_of_an_earlier_version_cannot_continue() {
    let mut status = pair();
    edit(&mut status, |answer| answer.nodes[1].other_of_pair = 0);
    let doctor = doctor(&status);
    assert!(!doctor.failures[0].changes_after_confirmation);
    assert!(doctor.failures[1].changes_after_confirmation);
    assert!(
        doctor
            .table(PAGE)
            .contains("Dangers\n  Changes need both nodes")
    );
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

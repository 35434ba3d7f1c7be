//! Policies and verdicts in the state store and in snapshots.

use hosts::{Command, Row};
use raft_store::record::FAILOVER;

use crate::driver::Machine;
use crate::history::History;

#[test]
fn policies_and_verdicts_are_read_back_from_state_and_snapshot() {
    let machine = Machine::default();
    let mut history = History::new();
    history.add(1);
    history.failover(2);
    let mut node = machine.open().unwrap();
    node.vote(1).unwrap();
    node.run(&history.entries).unwrap();
    let snapshot = node.snapshot().unwrap();
    node.close();

    let verdict_keys = || {
        let mut keys = Vec::new();
        machine.states.edit(&machine.state_path(), |rows| {
            keys = rows.keys().cloned().collect();
        });
        keys.retain(|key| key.starts_with(b"v/"));
        keys
    };
    let target = history.model.verdicts().next().unwrap().target.clone();
    assert_eq!(
        verdict_keys(),
        [[&b"v/"[..], target.key().as_bytes()].concat()]
    );
    let has_moves = |row| matches!(row, Row::Past(past) if !past.moves.is_empty());
    assert!(history.model.rows().any(has_moves));

    let other = Machine::default();
    let mut node = other.open().unwrap();
    node.vote(1).unwrap();
    node.install(&snapshot).unwrap();
    assert_eq!(node.applied().projection.as_ref(), &history.model);

    let mut node = machine.open().unwrap();
    assert_eq!(node.applied().projection.as_ref(), &history.model);
    let stored = history.last().index;
    let id = history.model.targets()[&target].hosts[0].id;
    history.command(&Command::DeleteHost { id, expected: None }, 9);
    node.run(history.after(Some(stored))).unwrap();
    node.close();
    assert_eq!(verdict_keys().len(), 0);

    // Only the history has a policy now. The position tells an earlier version not to read its rows.
    let mut position = None;
    machine.states.edit(&machine.state_path(), |rows| {
        position = rows.get(&b"a"[..]).cloned();
    });
    // After the checksum, the first field is the format.
    assert_eq!(
        position.unwrap()[4..6],
        [8, u8::try_from(FAILOVER).unwrap()]
    );
}

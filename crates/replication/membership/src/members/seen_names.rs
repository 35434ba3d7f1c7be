//! Remembers the names of members after their removal.

use ::third_vote::is_third_vote;
use raft_store::raft::Member;
use std::collections::BTreeMap;

/// The names of all members since the start of this node, by id.
///
/// A removal also revokes the administrator of the node, whose identity contains the name. If that is repeated after a
/// lost answer, the membership lacks the node already.
#[derive(Debug, Default)]
pub(super) struct SeenNames(parking_lot::Mutex<BTreeMap<u64, String>>);

/// How many names are kept. Later nodes have higher ids, so the lowest are forgotten first.
const NAMES_MAX: usize = 64;

impl SeenNames {
    pub(super) fn note(&self, members: &BTreeMap<u64, Member>) {
        let mut names = self.0.lock();
        let current = members.iter().filter(|(id, _)| !is_third_vote(**id));
        names.extend(current.map(|(id, member)| (*id, member.name.clone())));
        while names.len() > NAMES_MAX {
            names.pop_first();
        }
    }

    pub(super) fn get(&self, id: u64) -> Option<String> {
        let names = self.0.lock();
        names.get(&id).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_the_last_removed_members_are_known() {
        let seen = SeenNames::default();
        for id in 1..=100 {
            let name = format!("n{id}");
            let address = format!("{name}.test:50051");
            seen.note(&BTreeMap::from([(id, Member { name, address })]));
        }
        assert_eq!(seen.get(36), None);
        assert_eq!(seen.get(37).as_deref(), Some("n37"));
        assert_eq!(seen.get(100).as_deref(), Some("n100"));
    }
}

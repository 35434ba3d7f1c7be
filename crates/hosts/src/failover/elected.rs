//! The addresses of an elected name that must not pass their checks at the same time.

use super::policy::Mode;
use super::selection::{Candidate, Selection, Standing};
use super::verdict::Target;
use crate::value::Address;

impl Selection {
    /// The other servers of an elected list, beside the one with `target`. The IPv4 and the IPv6 address of a pool are one
    /// server, and a drained address is none.
    pub fn rivals_of(&self, target: &Target) -> Vec<&Candidate> {
        let mut servers = self.elected();
        let Some(own) = servers.find(|server| server.target().as_ref() == Some(target)) else {
            return Vec::new();
        };
        self.elected()
            .filter(|other| are_rivals(own, other))
            .collect()
    }

    /// The addresses of an elected list that pass their check while a rival does, too.
    pub fn rival_primaries(&self, passes: &dyn Fn(&Target) -> bool) -> Vec<Address> {
        let passing = self
            .elected()
            .filter(|server| server.target().is_some_and(|target| passes(&target)));
        let passing = Vec::from_iter(passing);
        let rivals = passing
            .iter()
            .filter(|server| passing.iter().any(|other| are_rivals(server, other)));
        rivals.filter_map(|server| server.host.address()).collect()
    }

    fn elected(&self) -> impl Iterator<Item = &Candidate> {
        self.candidates.iter().filter(|candidate| {
            matches!(
                candidate.standing,
                Standing::Answer | Standing::Standby | Standing::Down
            ) && candidate.host.mode() == Some(Mode::Elected)
        })
    }
}

fn are_rivals(one: &Candidate, other: &Candidate) -> bool {
    one.host.id != other.host.id
        && one.priority.site == other.priority.site
        && (one.priority.number != other.priority.number || one.family() == other.family())
}

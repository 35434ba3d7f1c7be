//! What the keeper needs to know of a kind of list.

use findings::ListFault;
use hosts::{Actor, ActorName, Projection, Role};
use shared_list::{Edit, Entries, List, Plan, Reading};
use tokio::time::Instant;

/// The list of one resolver. Its calls may block.
pub(super) trait ListAdapter: Send + 'static {
    /// The owner of the list, for the status.
    const PROGRAM: &'static str;
    /// The same for the history, in lower-case letters.
    const AUTHOR: &'static str;
    /// Whether the resolver gets its names only from the list, so that [`shared_list::complete`] applies.
    const IS_COMPLETE: bool;

    /// The entries of the cluster; one more than the limit at most. The `typed` CNAMEs keep their form.
    fn listed(&self, hosts: &Projection, typed: &Entries) -> Entries;

    /// The change for the `queue` of a list with this `reading`. `listed` is the result of [`Self::listed`].
    fn plan(
        &self,
        hosts: &Projection,
        queue: &[Edit],
        reading: &Reading,
        _listed: &Entries,
    ) -> Plan {
        shared_list::plan(hosts, queue, &reading.first_names)
    }

    /// The list that the resolver uses; `None` if there is nothing new.
    fn read(&mut self, now: Instant) -> Result<Option<Reading>, ListFault>;

    /// Makes the next [`Self::read`] return the list, even if it is unchanged.
    fn forget(&mut self);

    /// Whether the last reading is still valid, and no user, tool or hook seems to be at work.
    fn is_quiet(&self, now: Instant) -> bool;

    /// Whether the resolver has yet to load the last write.
    fn is_loading(&self) -> bool {
        false
    }

    /// Replaces the list, unless it has changed since the last reading.
    fn write(&mut self, list: &List, hosts: &Projection, now: Instant) -> Result<(), ListFault>;

    /// The caller of the changes that come from the list on `node`.
    fn author(node: &str) -> Actor {
        let name = ActorName::parse(&format!("{}-{node}", Self::AUTHOR))
            .or_else(|_| ActorName::parse(Self::AUTHOR));
        Actor {
            role: Role::Editor,
            name: name.expect("the second name has only letters"),
        }
    }
}

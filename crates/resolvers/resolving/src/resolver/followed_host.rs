//! Confirms a resolver whose hosts are all followed from its own files, so that the node publishes none for it.
//!
//! A wrong answer is no fault of a path: the user may not have reloaded the resolver, which the follower reports.

use hosts::HostFields;

use super::ResolverCheck;

impl ResolverCheck {
    /// Asks for some followed hosts, and notes the first one that the resolver answers rightly.
    pub(super) async fn confirm_followed_host(&self) {
        let address = self.state.borrow().address;
        let mut hosts = self.followed_hosts();
        let built_in = self.comparer.own_names();
        hosts.retain(|host| !built_in.contains(&host.hostname));

        for host in hosts.into_iter().take(SAMPLES_MAX) {
            let reply = self.comparer.ask(address, &host.hostname, host.data.kind());
            let Ok(answer) = reply.await else {
                return;
            };
            if answer.data.contains(&host.data) {
                self.state
                    .send_modify(|state| state.answered_host = Some(host.hostname));
                return;
            }
        }
    }

    /// The hosts in the files of a followed resolver. The name of a static lease has an answer only during the lease.
    pub(super) fn followed_hosts(&self) -> Vec<HostFields> {
        let followed = self.comparer.entries.borrow().followed.clone();
        let rows = followed
            .iter()
            .flat_map(|entries| entries.rows.iter().flatten());
        rows.filter(|row| !row.is_record() && row.mac.is_none())
            .cloned()
            .collect()
    }
}

/// One right answer is enough, because a view or `localise-queries` can hide an address from the node.
const SAMPLES_MAX: usize = 3;

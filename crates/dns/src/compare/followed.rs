//! What is compared of the names that a followed resolver answers from its own files.
//!
//! Their data are not judged: the cluster has them from those files. But for the top of a public domain, the other resolvers
//! may forward the types that the name lacks. The status must know whether this resolver does the same.

use super::{Cause, Compared, NAMES_MAX, is_blocked, is_loopback};
use crate::routes::is_top_of_public_domain;
use hosts::{Hostname, RecordName, ResolverEntries};

/// The first followed hosts that have the name of a public domain, such as `example.com`.
pub fn public_domains(entries: &ResolverEntries) -> Vec<RecordName> {
    let followed = entries.followed.iter().flat_map(|followed| &followed.rows);
    followed
        .flatten()
        .filter(|row| !row.is_record() && !is_blocked(&row.data) && !is_loopback(&row.data))
        .flat_map(|host| host.names())
        .filter(|name| is_public_domain(name))
        .take(NAMES_MAX)
        .map(|name| RecordName::from(name.clone()))
        .collect()
}

impl Compared {
    /// Marks the types for which a public domain gets the answer of the upstream server.
    pub(super) fn judge_followed(&mut self) {
        if self.name.wildcard || !is_public_domain(&self.name.hostname) {
            return;
        }
        for row in &mut self.rows {
            if row.cluster.data.is_empty() && row.further().next().is_some() {
                row.differs = true;
                self.cause = Some(Cause::Forwarded);
            }
        }
    }
}

fn is_public_domain(name: &Hostname) -> bool {
    name.as_str().contains('.') && is_top_of_public_domain(name.as_str())
}

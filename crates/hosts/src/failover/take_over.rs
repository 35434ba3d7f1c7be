//! What `failover set` does with the plain hosts that its name has already, so that no site and no alias loses its answer.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::command::SetFailover;
use super::policy::{Failover, Site};
use crate::host::{Host, HostFields};
use crate::projection::Projection;
use crate::value::{Aliases, Hostname};

/// The priority of a host in each of its lists.
pub(super) type Priorities = BTreeMap<Option<Site>, u8>;

/// The effects of one command on the plain hosts of its name.
pub(super) struct TakeOver {
    /// The aliases of a new host.
    pub(super) aliases: Aliases,
    /// Whether the plain hosts get exactly these aliases, too.
    aligns_aliases: bool,
    /// The other sites that answer a listed plain host, each with the last priority of its present list.
    lists: BTreeMap<Option<Site>, Option<u8>>,
}

impl TakeOver {
    /// `listed` are the existing hosts that `set` lists, and `fallbacks` those that its site falls back to.
    pub(super) fn new(
        hosts: &Projection,
        set: &SetFailover,
        listed: &[&Arc<Host>],
        fallbacks: &[&Arc<Host>],
    ) -> Self {
        let (name, site) = (set.name(), set.site());
        let taken = listed
            .iter()
            .filter(|host| is_plain(host) && host.site() != site);
        let lists = taken.map(|host| {
            let priorities = hosts
                .with_hostname(name)
                .filter_map(|other| other.priority_in(host.site())?.number);
            (host.site().cloned(), priorities.max())
        });
        let mut aliases = shared_aliases(hosts, name, site);
        let existing = || listed.iter().chain(fallbacks);
        let has_new_host = set.pools().iter().flatten().count() > listed.len();
        let all_aliases = Vec::from_iter(
            existing()
                .map(|host| &host.aliases)
                .chain(has_new_host.then_some(&aliases)),
        );
        let differ = all_aliases
            .iter()
            .any(|one| all_aliases.iter().any(|other| !has_all(one, other)));
        let aligns_aliases = differ && site.is_some() && existing().any(|host| is_plain(host));
        if aligns_aliases {
            aliases = match existing().find(|host| host.failover().is_some()) {
                Some(member) => member.aliases.clone(),
                None => {
                    // The short form of the name belongs to the name, and not to one machine.
                    let is_short_form =
                        |alias: &&Hostname| name.as_str().split('.').next() == Some(alias.as_str());
                    let short = existing()
                        .flat_map(|host| host.aliases.iter())
                        .find(is_short_form);
                    let more = short.filter(|short| !aliases.as_slice().contains(short));
                    Aliases::new(aliases.iter().chain(more).cloned().collect()).unwrap_or(aliases)
                }
            };
        }
        Self {
            aliases,
            aligns_aliases,
            lists: lists.collect(),
        }
    }

    /// The priorities in the lists of other sites for the host `old`, or a new one, that the command gives `priority`.
    ///
    /// A site without a list gets the whole list of the command: with one address, its name would be down while a standby works.
    /// A site with a list keeps only its own plain host, as the last choice.
    pub(super) fn priorities(&self, old: Option<&Host>, priority: u8) -> Priorities {
        let lists = self.lists.iter().filter_map(|(site, last)| {
            let is_own = old.is_some_and(|host| is_plain(host) && host.site() == site.as_ref());
            match last {
                None => Some((site.clone(), priority)),
                Some(last) => is_own.then(|| {
                    (
                        site.clone(),
                        Failover::priority_from(u32::from(*last) + 1).unwrap_or(*last),
                    )
                }),
            }
        });
        lists.collect()
    }

    /// The fields of an existing host after the command, except for its policy.
    pub(super) fn fields_of(&self, host: &Host) -> HostFields {
        let mut fields = host.fields.clone();
        if self.aligns_aliases && is_plain(host) {
            fields.aliases = self.aliases.clone();
        }
        fields
    }

    /// A new host with the aliases that `host` loses. They may be names of its machine, so they keep its address.
    pub(super) fn left_behind(&self, host: &Host) -> Option<HostFields> {
        let kept = self.fields_of(host).aliases;
        let mut lost = host
            .aliases
            .iter()
            .filter(|alias| !kept.as_slice().contains(alias))
            .cloned();
        Some(HostFields {
            hostname: lost.next()?,
            aliases: Aliases::new(lost.collect()).ok()?,
            mac: None,
            ..host.fields.clone()
        })
    }
}

/// Whether `host` is answered without being in a list.
fn is_plain(host: &Host) -> bool {
    host.enabled && host.failover().is_none()
}

/// The aliases for a new host of a name: those that its present hosts share. The aliases of a single host may be names of
/// its machine, which must not move.
fn shared_aliases(hosts: &Projection, name: &Hostname, site: Option<&Site>) -> Aliases {
    let present = hosts.with_hostname(name);
    let present = present.filter(|host| host.enabled && host.priority_for(site).is_some());
    match present.collect::<Vec<_>>().as_slice() {
        [first, others @ ..]
            if !others.is_empty()
                && others.iter().all(|it| has_all(&it.aliases, &first.aliases)) =>
        {
            first.aliases.clone()
        }
        _ => Aliases::default(),
    }
}

fn has_all(aliases: &Aliases, wanted: &Aliases) -> bool {
    wanted.iter().all(|it| aliases.as_slice().contains(it))
}

//! Holds: the last answers of names that stay, from format 13 on.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::policy::Site;
use crate::digest::{Canon, Fingerprint, Sum};
use crate::host::HostId;
use crate::projection::Projection;
use crate::value::Hostname;

/// The last answer for a list with [`Mode::Stay`](super::Mode::Stay). The pool of one of its hosts is preferred to all
/// others.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hold {
    /// The hostname.
    pub name: Hostname,
    /// The site of the list.
    pub site: Option<Site>,
    /// The hosts of the answer, by address. A host that gets another address keeps the name.
    pub hosts: Vec<HostId>,
}

impl Hold {
    /// The hash that is the key of its row.
    pub fn key(&self) -> Fingerprint {
        self.list().fingerprint()
    }

    pub(super) fn sum(&self) -> Sum {
        let mut canon = self.list();
        canon.list(&self.hosts, |canon, id| canon.id(*id)).sum()
    }

    fn list(&self) -> Canon {
        let mut canon = Canon::new(b"hold");
        canon.text(self.name.as_str()).site(self.site.as_ref());
        canon
    }
}

impl Projection {
    /// Brings the holds of `name` to its present answers; if `is_released`, to those that it has without holds. Returns the
    /// keys of the changed rows.
    pub(crate) fn update_holds(&mut self, name: &Hostname, is_released: bool) -> Vec<Fingerprint> {
        let held = self.failover().holds_of(name).map(|it| it.site.clone());
        let mut changed = Vec::new();
        // The list without a site comes first: the others fall back to it.
        for site in held.chain(self.sites_of(name)).collect::<BTreeSet<_>>() {
            let list = (name.clone(), site.clone());
            if is_released {
                changed.extend(self.failover_mut().set_hold(list.clone(), None));
            }
            let selection = self.select(name, site.as_ref());
            let mut own = selection
                .candidates
                .iter()
                .filter(|it| it.place.site == site);
            let stays = own.any(|it| it.stay_since().is_some());
            let hosts: Vec<_> = selection.answer().map(|it| it.host.id).collect();
            if !(stays && hosts.is_empty()) {
                let name = name.clone();
                let hold = stays.then(|| Arc::new(Hold { name, site, hosts }));
                changed.extend(self.failover_mut().set_hold(list, hold));
            }
        }
        changed
    }
}

//! Hosts that change what a failover name does, although they are outside its lists.

use crate::sort;
use std::sync::Arc;

use super::policy::{Mode, Priority};
use crate::host::Host;
use crate::limits::POLICY_NAME_HOSTS_MAX;
use crate::projection::Projection;
use crate::value::Hostname;

/// An enabled host that gives a failover name an unchecked address, or takes its autonomy.
#[derive(Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display("{fact}: {remedy}")]
pub struct Outsider {
    pub host: Arc<Host>,
    /// What it does to the name.
    pub fact: String,
    /// The step that ends this, and deletes no host.
    pub remedy: String,
    /// Whether it is only the fallback of a site, or the own address of a site without a list: the purpose of sites.
    pub is_usual: bool,
}

/// The outsiders of the failover name `name`, and of its aliases.
pub fn outsiders(hosts: &Projection, name: &Hostname) -> Vec<Outsider> {
    let members = hosts.failover().of_name(name);
    let members = Vec::from_iter(members.filter(|it| it.enabled && it.failover().is_some()));
    let mut found = Vec::new();
    for shared in sort::set(members.iter().flat_map(|it| it.names())) {
        let named = hosts.named(shared).into_iter().filter(|it| it.enabled);
        let named = named.filter_map(|host| outsider(host, shared, name, &members));
        found.extend(named.take(POLICY_NAME_HOSTS_MAX));
    }
    found
}

/// `host` has the name `shared`, which is `name` or an alias of its `members`.
fn outsider(
    host: &Arc<Host>,
    shared: &Hostname,
    name: &Hostname,
    members: &[&Arc<Host>],
) -> Option<Outsider> {
    let (hostname, address, is_plain) = (&host.hostname, &host.data, host.failover().is_none());
    let is_used = |list: &Priority| host.priority_for(list.site.as_ref()).is_some();
    let meets = |it: &Host| it.priorities().any(|it| it.site.is_none() || is_used(&it));
    let is_autonomous = |it: &Host| it.mode() == Some(Mode::Autonomous);
    let is_outside = |list: Priority| {
        is_used(&list) && (is_plain || host.priority_in(list.site.as_ref()).is_none())
    };
    let takes_autonomy = !is_autonomous(host)
        && (members.iter()).any(|it| is_autonomous(it) && it.priorities().any(is_outside));
    let update = format!("run `router-hosts host update {hostname}@{address}");
    let disable =
        format!("{update} --disable`, or list the address with `failover set` if it is needed");
    let (fact, remedy) = if hostname != name {
        ((is_plain || shared == name) && members.iter().any(|it| meets(it))).then_some(())?;
        let fact = format!(
            "{shared} gets {address} from the host {hostname}, whatever its checks and drains say"
        );
        match hostname == shared {
            true => (fact, format!("{update} --disable`")),
            false => (fact, format!("{update} --remove-alias {shared}`")),
        }
    } else if shared != name {
        return None;
    } else if takes_autonomy && is_plain {
        (
            format!("{name} is not autonomous, because its host {address} has no check"),
            disable,
        )
    } else if takes_autonomy {
        let fact = format!(
            "{name} is not autonomous, because {address} in its list without a site is not"
        );
        (
            fact,
            "give --check and --autonomous in the `failover set` of that list, too".to_owned(),
        )
    } else {
        (is_plain && members.iter().any(|it| it.check().is_some() && meets(it))).then_some(())?;
        (
            format!(
                "{name} can get {address} also while that is down, because this host has no check"
            ),
            disable,
        )
    };
    let has_list = members
        .iter()
        .any(|it| it.priority_in(host.site()).is_some());
    Some(Outsider {
        host: Arc::clone(host),
        fact,
        remedy,
        is_usual: hostname == name && !takes_autonomy && !has_list,
    })
}

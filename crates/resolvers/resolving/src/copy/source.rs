//! The own entries of a router, from the reply of its receiver.

use std::net::IpAddr;
use std::sync::Arc;

use dns::View;
use dnsmasq::Value;
use entries::{SettingsFile, Syntax};
use findings::faults::following::FollowFault;
use following::{EntryList, Location};
use hosts::trust::RouterKind;
use proto::cluster::RouterEntries;

use super::reply::Reply;
use crate::following::readings::Source;
use crate::own_entries::OwnEntries;

/// One reply, converted for the follower and for the warnings about the router's entries.
#[derive(PartialEq, Eq, Default)]
pub(super) struct RouterSource {
    pub(super) source: Arc<Source>,
    host_name: String,
    has_unread_names: bool,
}

impl RouterSource {
    pub(super) fn of(state: &Reply, kind: RouterKind) -> Self {
        let hosts = &state.own_hosts;
        let options = state.settings.directives();
        let rules = options.filter(|option| matches!(option.value(), Value::Rule(_)));
        let may_lack_rules = rules.count() >= RULES_MAX;
        let lists = lists(state, kind);
        let mut source = Source {
            own: Arc::new(OwnEntries::of_dnsmasq(&lists)),
            gap: cut(state),
            restored_at: hosts.restored_at.clone(),
            ..Source::default()
        };

        // The follower gets nothing from a reply that is cut: a part of a block list could pass for wildcards.
        if source.gap.is_none() && state.needs_restart {
            source.unloaded = Some(Location::Settings);
        } else if source.gap.is_none() {
            source.lists = Some(lists);
            let missing = hosts
                .missing
                .as_ref()
                .map(|path| Location::File(path.into()));
            source.gap = missing.map(|file| file.incomplete("it is missing"));
        }
        Self {
            source: Arc::new(source),
            host_name: hosts.machine.clone(),
            // Settings that are cut can name further files.
            has_unread_names: hosts.is_cut || state.cut.is_some() || may_lack_rules,
        }
    }

    /// Compares the entries of the router at `address` with the cluster.
    pub(super) fn report(&self, address: IpAddr, view: &View) -> RouterEntries {
        let own = &self.source.own;
        let of_router = own.machine_names(&self.host_name, address);
        RouterEntries {
            unmigrated_names: own.unshared(&of_router, view),
            has_unread_names: self.has_unread_names,
            entry_faults: own.faults(&of_router, view.visible()),
            host_name: self.host_name.clone(),
        }
    }
}

/// Why the reply may lack entries of the files that the receiver has found.
fn cut(state: &Reply) -> Option<FollowFault> {
    if let Some(path) = &state.cut {
        let file = Location::File(path.into());
        return Some(file.incomplete("it is beyond the limits of the receiver"));
    }
    if state.own_hosts.is_cut {
        return Some(Location::Settings.incomplete("they are beyond the limits of the receiver"));
    }
    None
}

fn lists(state: &Reply, kind: RouterKind) -> Vec<EntryList> {
    let hosts = &state.own_hosts;
    // OpenWrt generates a host with its host name for each of its addresses.
    let (location, generated) = if kind == RouterKind::OpenWrt {
        (Location::OpenWrtSettings, Some(hosts.machine.as_str()))
    } else {
        (Location::Settings, None)
    };
    let list = |syntax, text| EntryList {
        location: location.clone(),
        syntax,
        text,
    };

    let options = state.settings.directives();
    let options = options.map(|option| format!("{option}\n"));
    let mut lists = vec![
        list(Syntax::Dnsmasq, options.collect()),
        list(Syntax::Hosts, hosts.lines(generated)),
        list(Syntax::Dnsmasq, lease_options(&state.entries)),
        list(Syntax::Dnsmasq, state.marks.to_comments()),
    ];
    if hosts.has_dhcp_pool {
        lists.push(SettingsFile::of_dhcp_pool().into());
    }
    lists
}

/// The lines of `dhcp-hostsfile` have commas, and those of /etc/ethers spaces.
fn lease_options(entries: &str) -> String {
    let mut text = String::new();
    for line in entries.lines() {
        let entry = line.split('#').next().unwrap_or_default();
        let separator = if entry.contains(',') { " " } else { "," };
        let words: Vec<_> = entry.split_whitespace().collect();
        text.extend(["dhcp-host=", &words.join(separator), "\n"]);
    }
    text
}

/// The receiver leaves out further `address=` lines of a file.
const RULES_MAX: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::reply::read;
    use dns::Zones;
    use following::Entries;
    use hosts::Projection;

    async fn converted(facts: &str, kind: RouterKind) -> RouterSource {
        let state = read(&mut format!("{facts}ok\n").as_bytes()).await.unwrap();
        RouterSource::of(&state, kind)
    }

    async fn reported(facts: &str) -> RouterEntries {
        let view = View::new(&Projection::default(), None, Zones::new(Vec::new(), true));
        let source = converted(facts, RouterKind::Dnsmasq).await;
        source.report([10, 0, 0, 1].into(), &view)
    }

    #[tokio::test]
    async fn all_entries_count_but_blocked_names_and_those_of_the_router() {
        let facts = "named machine Hall\nnamed 10.0.0.1 hall\nnamed 10.0.0.7 TV\nnamed ff02::1 all\n\
            set expand-hosts\nset domain=lan\nset cname=film.lan,tv.lan\n\
            set address=/apps.lan/10.0.0.9\nset address=/ads.example/0.0.0.0\n";
        let entries = reported(facts).await;
        let expected = ["*.apps.lan", "film.lan", "tv", "tv.lan"];
        assert_eq!(entries.unmigrated_names, expected);
        assert!(!entries.has_unread_names);
    }

    #[tokio::test]
    async fn what_the_receiver_does_not_send_is_unknown() {
        let rules = "set address=/ads.example/\n".repeat(RULES_MAX);
        for cut in ["named cut\n", "cut /etc/dnsmasq.conf\n", &rules] {
            let entries = reported(&format!("named machine hall\n{cut}")).await;
            assert!(entries.has_unread_names, "{cut}");
        }
    }

    #[tokio::test]
    async fn the_marks_of_a_router_reach_its_entries() {
        let facts = "mark 41\nmark 42\nold-mark \toption name 'nas'\n";
        let source = converted(facts, RouterKind::OpenWrt).await.source;
        let entries = Entries::of(source.lists.as_ref().unwrap()).unwrap();
        assert_eq!(entries.marks, [41, 42].into());
        assert_eq!(entries.old_marks, ["option name 'nas'".to_owned()].into());
        assert_eq!(entries.rows, []);
    }

    #[tokio::test]
    async fn only_the_generated_hosts_of_openwrt_for_itself_are_not_followed() {
        let facts = "named machine Hall\nnamed 10.0.0.1 Hall\nnamed 10.0.0.20 hall.example.com\n";
        for (kind, count) in [(RouterKind::OpenWrt, 1), (RouterKind::Dnsmasq, 2)] {
            let source = converted(facts, kind).await.source;
            let keys = Entries::of(source.lists.as_ref().unwrap()).unwrap().keys();
            assert!(keys.contains("hall.example.com A"), "{keys:?}");
            assert_eq!(keys.len(), count, "{keys:?}");
        }
    }
}

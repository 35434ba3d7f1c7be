//! Reports the names that the user's files give to a router, and that the cluster lacks.

use super::reply::{Reply, printable};
use crate::resolver::unmigrated::{Entry, entry_of_line, missing, wildcards};
use dns::View;
use dns::own_lines::{Claim, canonical, of_dnsmasq};
use dnsmasq::{Settings, Switch, Value};
use hosts::Names;
use proto::cluster::RouterEntries;
use std::net::IpAddr;

/// What a receiver says about the user's hosts files.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct OwnHosts {
    /// The host name of the router; `None` from a receiver of version 0.7 or earlier.
    pub(super) machine: Option<String>,
    hosts: Vec<(String, IpAddr)>,
    pub(super) is_cut: bool,
    /// Whether the receiver reports `missing`, and wildcards that it leaves out. Those before version 0.9 do not.
    pub(super) reports_gaps: bool,
    /// Whether OpenWrt's settings turn DHCP on in a network. Receivers before version 0.9 do not tell.
    pub(super) has_dhcp_pool: bool,
    /// The first file that the settings name, and that does not exist.
    pub(super) missing: Option<String>,
}

impl OwnHosts {
    /// Those of `state`. Settings that are cut can name further files.
    pub(super) fn of(state: &Reply) -> Self {
        let mut own = state.own_hosts.clone();
        own.is_cut |= state.cut.is_some();
        own
    }

    /// Takes a line of the reply, without its tag.
    pub(super) fn add(&mut self, fact: &str) {
        match fact.split_once(' ') {
            Some(("machine", name)) => self.machine = Some(printable(name)),
            Some(("missing", path)) => _ = self.missing.get_or_insert_with(|| printable(path)),
            Some(("reports", "gaps")) => self.reports_gaps = true,
            Some(("has", "pool")) => self.has_dhcp_pool = true,
            Some((address, name)) => {
                if let Ok(address) = address.parse() {
                    self.hosts.push((canonical(name), address));
                }
            }
            None => self.is_cut |= fact == "cut",
        }
    }

    /// The hosts as lines of a hosts file, without the name `generated`. Neighbours with one address were most likely one line.
    pub(super) fn lines(&self, generated: Option<&str>) -> String {
        let mut hosts = Vec::from_iter(&self.hosts);
        if let Some(generated) = generated {
            hosts.retain(|(name, _)| !name.eq_ignore_ascii_case(generated));
        }

        let mut text = String::new();
        for line in hosts.chunk_by(|one, next| one.1 == next.1) {
            let names: Vec<_> = line.iter().map(|(name, _)| name.as_str()).collect();
            if let Some((_, address)) = line.first() {
                text += &format!("{address} {}\n", names.join(" "));
            }
        }
        text
    }

    /// Compares these hosts and the `settings` with the cluster. `None` if the receiver sends no hosts.
    pub(super) fn report(
        &self,
        settings: &Settings,
        names: &Names,
        view: &View,
    ) -> Option<RouterEntries> {
        let machine = self.machine.as_ref()?;
        let rules = settings
            .directives()
            .filter(|directive| matches!(directive.value(), Value::Rule(_)));
        Some(RouterEntries {
            unmigrated_names: missing(self.entries(settings, machine), names, view),
            has_unread_names: self.is_cut || rules.count() >= RULES_MAX,
            host_name: machine.clone(),
            entry_faults: Vec::new(),
        })
    }

    /// Completes short names as a node does for its own resolver, because the status compares the two lists.
    fn entries(&self, settings: &Settings, machine: &str) -> Vec<Entry> {
        let expands = settings.is_on(Switch::ExpandHosts);
        let domain = settings.domains().last().map(canonical);
        let mut claims = of_dnsmasq(settings);
        for (name, address) in &self.hosts {
            let claim = Claim::Address(*address);
            claims.push((name.clone(), claim));
            if let Some(domain) = &domain
                && expands
                && !name.contains('.')
            {
                claims.push((format!("{name}.{domain}"), claim));
            }
        }

        let mut entries = wildcards(settings);
        for (name, claim) in claims {
            entries.extend(entry_of_line(&name, claim, machine));
        }
        entries
    }
}

/// The receiver leaves out further `address=` lines of a file.
pub(super) const RULES_MAX: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::reply::read;
    use dns::Zones;
    use hosts::Projection;

    async fn reported(facts: &str) -> Option<RouterEntries> {
        let state = read(&mut format!("{facts}ok\n").as_bytes()).await.unwrap();
        let view = View::new(&Projection::default(), None, Zones::new(Vec::new(), true));
        OwnHosts::of(&state).report(&state.settings, &Names::default(), &view)
    }

    #[tokio::test]
    async fn all_entries_count_but_blocked_names_and_those_of_the_router() {
        let facts = "named machine Hall\nnamed 10.0.0.1 hall\nnamed 10.0.0.7 TV\nnamed ff02::1 all\n\
            set expand-hosts\nset domain=lan\nset cname=film.lan,tv.lan\n\
            set address=/apps.lan/10.0.0.9\nset address=/ads.example/0.0.0.0\n";
        let entries = reported(facts).await.unwrap();
        let expected = ["*.apps.lan", "film.lan", "tv", "tv.lan"];
        assert_eq!(entries.unmigrated_names, expected);
        assert!(!entries.has_unread_names);
    }

    #[tokio::test]
    async fn what_the_receiver_does_not_send_is_unknown() {
        assert_eq!(reported("set host-record=tv.lan,10.0.0.7\n").await, None);
        let rules = "set address=/ads.example/\n".repeat(RULES_MAX);
        for cut in ["named cut\n", "cut /etc/dnsmasq.conf\n", &rules] {
            let entries = reported(&format!("named machine hall\n{cut}")).await;
            assert!(entries.unwrap().has_unread_names, "{cut}");
        }
    }
}

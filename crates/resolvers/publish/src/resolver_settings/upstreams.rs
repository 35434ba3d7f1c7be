//! Finds the upstream servers of the dnsmasq that reads the node's servers file.

use super::{RESOLV_CONF, Reader, ResolverSettings, Search, modified, text};
use dns::relay::Upstreams;
use dnsmasq::{PathOption, Settings, Switch, resolv_conf};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

impl Search {
    /// Completes the last `set` of `reader`. A rule that was not read could send a name elsewhere, so an incomplete set
    /// gets no servers.
    pub(super) fn with_upstreams(
        &self,
        mut set: ResolverSettings,
        reader: &mut Reader<'_>,
    ) -> ResolverSettings {
        let servers_file = self.servers_file.as_deref();
        if set.problem.is_some() || !servers_file.is_some_and(|path| set.has_servers_file(path)) {
            return set;
        }
        // With resolvconf, Debian's service names the file with the servers in an argument.
        let mut settings = reader.arguments.clone();
        settings.extend(set.settings.clone());
        let listed = reader.listed_servers(&settings);
        set.upstreams = Arc::new(Upstreams::new(&settings, &listed));
        set
    }
}

impl Reader<'_> {
    /// The servers in the newest `resolv-file`, which is the one that dnsmasq uses (dnsmasq(8)).
    fn listed_servers(&mut self, settings: &Settings) -> Vec<SocketAddr> {
        if settings.is_on(Switch::NoResolv) {
            return Vec::new();
        }
        let mut files = Vec::from_iter(settings.paths_of(PathOption::ResolvFile));
        // A container has a resolv.conf of its own.
        if !settings.has_path(PathOption::ResolvFile) && self.container.is_none() {
            files.push(Path::new(RESOLV_CONF));
        }
        let files = files.into_iter().map(|file| self.look_at(file));
        let Some(newest) = files.max_by_key(|file| modified(file)) else {
            return Vec::new();
        };

        let text = text(&newest);
        let addresses = resolv_conf(&text, "nameserver").filter_map(|ip| ip.parse().ok());
        addresses.map(|ip| SocketAddr::new(ip, 53)).collect()
    }
}

//! Chooses fixed upstream servers for dnsmasq: ones that answer, outlast the provider's prefix, and lead to no member (ADR 82).

use super::Facts;
use super::site::{Peer, Site};
use crate::resolver::pinning::{follows_dhcp, gateways};
use crate::resolver::settings::{listed_servers, upstream_addresses};
use crate::resolver::{Connect, Kind};
use dns::domain_rules::is_lasting;
use dns::local_domain::is_private_server;
use dnsmasq::{PathOption, Settings, Switch};
use node_config::Environment;
use proto::concurrent::join_all;
use reports::failure::{Failure, reasons};
use resolving::resolver::forwards_back;
use std::net::{IpAddr, SocketAddr};
use vip::questions::upstream_answers;

/// The lines for dnsmasq that change its upstream servers. The default changes nothing.
#[derive(Clone, Default)]
pub(crate) struct Upstream {
    pub(crate) added: Vec<String>,
    /// Only lines of `dns connect`.
    pub(crate) removed: Vec<String>,
    /// The servers after the change.
    pub(crate) servers: Vec<IpAddr>,
    /// Why a new resolver gets no fixed server, although it needs one.
    pub(crate) lack: Option<String>,
    /// What the user must know about the change: which blocking it bypasses, and that a forwarding loop is not ruled out.
    pub(crate) notes: Vec<String>,
}

impl Upstream {
    /// # Errors
    /// The user has asked for fixed servers, and there are no usable ones.
    pub(super) async fn choose(
        facts: &Facts<'_>,
        wanted: &Connect,
        site: &Site,
    ) -> Result<Self, Failure> {
        let settings = &facts.resolver.settings;
        let own = settings.only(|option| !facts.additions.has_line(&option.to_string()));
        let choice = Choice {
            settings,
            own: &own,
            wanted,
            site,
        };
        if wanted.pin_upstream {
            let is_fresh = facts.is_new() && has_only_added_gateway(settings, &own, &gateways());
            return choice.make(is_fresh).await;
        }
        if !wanted.copies_site || !facts.is_new() || !facts.resolver.is_own_dnsmasq() {
            return Ok(Self::default());
        }

        // The installation has given it the gateway, untested.
        let is_provisional = settings.is_on(Switch::NoResolv) && !own.is_on(Switch::NoResolv);
        // The user may have named servers since the first connection.
        let is_pinned = facts.additions.defers_site()
            && is_provisional
            && !has_only_added_gateway(settings, &own, &gateways());
        let is_fresh = facts.resolver.kind == Kind::Dnsmasq
            && !is_pinned
            && !names_upstream(&own)
            && (is_provisional || !site.peers.is_empty() || !wanted.inherited_upstream.is_empty());
        let is_at_risk = follows_dhcp(settings);
        let asks_member = upstream_addresses(settings)
            .iter()
            .any(|ip| site.members.contains(ip));
        if !(is_fresh || (is_at_risk && asks_member)) {
            return Ok(Self::default());
        }
        match choice.make(is_fresh).await {
            Ok(chosen) => Ok(chosen),
            Err(failure) => {
                tracing::info!(
                    cause = failure.message,
                    "dnsmasq keeps its upstream servers"
                );
                let needs_server = is_provisional || is_at_risk || asks_member;
                Ok(Self {
                    lack: needs_server.then(|| failure.message.clone()),
                    ..Self::default()
                })
            }
        }
    }
}

/// Whether the user has chosen the upstream servers. The `resolv-file` among the arguments is from Debian's service.
fn names_upstream(own: &Settings) -> bool {
    own.servers().next().is_some()
        || own.forwards("#")
        || own.is_on(Switch::NoResolv)
        || own
            .only(|option| option.place().is_some())
            .has_path(PathOption::ResolvFile)
}

/// Whether the upstream servers are as the installation writes them.
fn has_only_added_gateway(settings: &Settings, own: &Settings, gateways: &[IpAddr]) -> bool {
    settings.is_on(Switch::NoResolv)
        && !names_upstream(own)
        && settings
            .servers()
            .all(|server| gateways.contains(&server.ip()))
}

/// The note for new `servers` that take queries away from a resolver in the LAN. dnsmasq may ask any of its servers.
fn bypassed(earlier: &[IpAddr], servers: &[SocketAddr], site: &Site) -> Option<String> {
    let stays = |ip: &IpAddr| servers.iter().any(|server| server.ip() == *ip);
    let has_new = servers.iter().any(|server| !earlier.contains(&server.ip()));
    let mut skipped = earlier.to_vec();
    skipped.retain(|ip| has_new || !stays(ip));

    let is_skipped = |peer: &&Peer| {
        peer.address
            .is_some_and(|address| skipped.contains(&address.ip()))
    };
    let mut names = Vec::from_iter(
        site.others()
            .filter(is_skipped)
            .map(|peer| peer.name.clone()),
    );
    // The further addresses of a member would name it twice.
    if names.is_empty() {
        skipped.retain(|ip| is_private_server(*ip) && !ip.is_loopback());
        names.extend(skipped.iter().map(ToString::to_string));
    }
    if names.is_empty() {
        return None;
    }
    Some(format!(
        "With these upstream servers, dnsmasq bypasses {}. Names that are blocked there resolve at this machine, unless you \
         block them here, too.",
        findings::listed(&names)
    ))
}

/// The note for private servers that may forward to AdGuard Home, which cannot answer the test for a loop.
fn untested(servers: &[SocketAddr], site: &Site) -> Option<String> {
    if !site.has_adguard {
        return None;
    }
    let private = servers
        .iter()
        .map(SocketAddr::ip)
        .filter(|ip| is_private_server(*ip) && !ip.is_loopback());
    let private = Vec::from_iter(private.map(|ip| ip.to_string()));
    if private.is_empty() {
        return None;
    }
    Some(format!(
        "Whether {} forwards queries back to the cluster is unknown, because AdGuard Home cannot answer the test. \
         Check that this server does not ask AdGuard Home.",
        private.join(" or ")
    ))
}

struct Choice<'a> {
    settings: &'a Settings,
    /// The settings without the lines of `dns connect`.
    own: &'a Settings,
    wanted: &'a Connect,
    site: &'a Site,
}

/// Why a server cannot be an upstream server. The text follows its address.
#[derive(Clone, Copy, PartialEq, Eq, derive_more::Display)]
enum Flaw {
    #[display("is an address of the cluster")]
    Member,
    #[display("forwards queries back to the cluster")]
    ForwardsBack,
    #[display("does not answer a query for a public name")]
    Silent,
}

impl Choice<'_> {
    async fn make(&self, is_fresh: bool) -> Result<Upstream, Failure> {
        // A fixed server stays, unless it is provisional, leads back, or gives way to one of the own site.
        let fixed = Vec::from_iter(self.settings.servers());
        let mut kept = Vec::new();
        // A first connection that finds no usable server leaves the provisional gateway, also a silent one.
        let must_answer = !self.wanted.upstream.is_empty()
            && has_only_added_gateway(self.settings, self.own, &gateways());
        let candidates: &[_] = if is_fresh { &[] } else { &fixed };
        let moves_home = self.moves_to_own_site(&fixed);
        for &server in candidates {
            let is_of_user = self.own.servers().any(|own| own == server);
            if moves_home && !is_of_user {
                continue;
            }
            let flaw = if must_answer {
                self.flaw(server).await
            } else {
                self.way_back(server).await
            };
            match flaw {
                None => kept.push(server),
                Some(flaw) if is_of_user => {
                    let ip = server.ip();
                    return Err(failure(format!(
                        "the settings of dnsmasq name {ip}, which {flaw}"
                    ))
                    .hint(format!(
                        "remove `server={ip}` there, restart dnsmasq, and run the command again"
                    )));
                }
                Some(_) => {}
            }
        }
        let new = if self.wanted.upstream.is_empty() {
            self.search(&kept, is_fresh).await?
        } else {
            self.typed().await?
        };

        let mut servers = kept;
        for server in new {
            if !servers.contains(&server) {
                servers.push(server);
            }
        }
        let mut added = lines_without(&servers, &fixed);
        if !self.settings.is_on(Switch::NoResolv) {
            added.push("no-resolv".to_owned());
        }
        let earlier = upstream_addresses(self.settings);
        let mut notes = Vec::new();
        // A new resolver that takes the servers of its site has its own note.
        if self.wanted.pin_upstream || !is_fresh {
            notes.extend(bypassed(&earlier, &servers, self.site));
        }
        notes.extend(untested(&servers, self.site));
        Ok(Upstream {
            added,
            removed: lines_without(&fixed, &servers),
            servers: servers.iter().map(SocketAddr::ip).collect(),
            lack: None,
            notes,
        })
    }

    /// Whether all `fixed` servers are at another site, and the user names one that is not. Beside the new server, an old one
    /// would still get queries, and lose them when the link fails.
    fn moves_to_own_site(&self, fixed: &[SocketAddr]) -> bool {
        let map = &self.site.map;
        let fixed = Vec::from_iter(fixed.iter().map(SocketAddr::ip));
        let mut typed = self.wanted.upstream.iter();
        map.other_site_of_all(&fixed).is_some() && typed.any(|ip| map.other_site(*ip).is_none())
    }

    async fn typed(&self) -> Result<Vec<SocketAddr>, Failure> {
        let typed = Vec::from_iter(
            self.wanted
                .upstream
                .iter()
                .map(|ip| SocketAddr::new(*ip, 53)),
        );
        for &server in &typed {
            let Some(flaw) = self.flaw(server).await else {
                continue;
            };
            let message = format!("{} {flaw}", server.ip());
            if flaw == Flaw::Member {
                return Err(Failure::usage(format!(
                    "{message}: name the router or a public server"
                )));
            }
            return Err(failure(message).hint("name another server"));
        }
        Ok(typed)
    }

    /// The usable servers of the first source that has any.
    async fn search(
        &self,
        kept: &[SocketAddr],
        is_fresh: bool,
    ) -> Result<Vec<SocketAddr>, Failure> {
        let mut inherited = lasting(self.wanted.inherited_upstream.iter().copied());
        let mut of_first = lasting(
            self.site
                .peers
                .iter()
                .take(1)
                .flat_map(|first| first.upstream.clone()),
        );
        // A copied server at another site is the last resort.
        let mut distant = Vec::new();
        for copied in [&mut inherited, &mut of_first] {
            distant.extend(
                copied.extract_if(.., |server| self.site.map.other_site(server.ip()).is_some()),
            );
        }
        let gateways = lasting(gateways());
        let mut present = kept.to_vec();
        present.extend(lasting(
            listed_servers(self.settings).iter().map(SocketAddr::ip),
        ));
        let sources = if is_fresh {
            [&inherited, &of_first, &gateways, &present, &distant]
        } else {
            [&inherited, &present, &of_first, &gateways, &distant]
        };

        let mut flawed = Vec::<(SocketAddr, Flaw)>::new();
        for source in sources {
            let mut untried = source.clone();
            untried.retain(|server| flawed.iter().all(|(tried, _)| tried != server));
            let flaws = join_all(untried.iter().map(|server| self.flaw(*server))).await;
            let mut usable = Vec::new();
            for (server, flaw) in untried.into_iter().zip(flaws) {
                match flaw {
                    Some(flaw) => flawed.push((server, flaw)),
                    None => usable.push(server),
                }
            }
            if !usable.is_empty() {
                return Ok(usable);
            }
        }

        // While the Internet is out, no server answers. Those of a replaced machine have worked here.
        let mut silent = inherited;
        silent.retain(|server| flawed.contains(&(*server, Flaw::Silent)));
        if !silent.is_empty() {
            return Ok(silent);
        }
        let mut message = "this machine knows no upstream server that it can use".to_owned();
        for (server, flaw) in flawed {
            message += &format!("; {} {flaw}", server.ip());
        }
        Err(failure(message)
            .hint("check the connection to the Internet, or name a server with `--upstream IP`"))
    }

    async fn flaw(&self, server: SocketAddr) -> Option<Flaw> {
        let answers = async { upstream_answers(server).await || upstream_answers(server).await };
        let (way_back, answers) = futures::future::join(self.way_back(server), answers).await;
        if way_back.is_none() && !answers {
            return Some(Flaw::Silent);
        }
        way_back
    }

    async fn way_back(&self, server: SocketAddr) -> Option<Flaw> {
        if server.port() != 53 {
            return None;
        }
        if self.site.members.contains(&server.ip()) {
            return Some(Flaw::Member);
        }
        let network = Environment::real().network;
        forwards_back(&*network, server.ip())
            .await?
            .then_some(Flaw::ForwardsBack)
    }
}

fn lasting(servers: impl IntoIterator<Item = IpAddr>) -> Vec<SocketAddr> {
    servers
        .into_iter()
        .filter(|ip| is_lasting(*ip))
        .map(|ip| SocketAddr::new(ip, 53))
        .collect()
}

fn lines_without(servers: &[SocketAddr], others: &[SocketAddr]) -> Vec<String> {
    let remaining = servers.iter().filter(|server| !others.contains(server));
    remaining
        .map(|server| format!("server={}", server.ip()))
        .collect()
}

fn failure(message: String) -> Failure {
    Failure::of(reasons::RESOLVER_SETUP, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_single_added_gateway_is_provisional() {
        for (added, own, expected) in [
            ("no-resolv\nserver=10.0.0.1", "", true),
            ("no-resolv\nserver=10.0.0.1\nserver=10.0.0.2", "", false),
            ("no-resolv", "server=10.0.0.1", false),
            ("", "", false),
        ] {
            let all = Settings::of_file(&format!("{added}\n{own}"));
            let found =
                has_only_added_gateway(&all, &Settings::of_file(own), &[[10, 0, 0, 1].into()]);
            assert_eq!(found, expected, "{added} {own}");
        }
    }

    #[test]
    fn a_change_names_the_resolver_in_the_lan_that_it_bypasses() {
        let mut site = Site::default();
        site.peers.push(Peer {
            name: "hall".to_owned(),
            address: Some(([10, 0, 0, 1], 53).into()),
            ..Peer::default()
        });
        for (earlier, servers, expected) in [
            ("10.0.0.1 fd00::1", "203.0.113.1", Some("bypasses hall.")),
            (
                "10.0.0.2",
                "10.0.0.2 203.0.113.1",
                Some("bypasses 10.0.0.2."),
            ),
            ("10.0.0.1 10.0.0.2", "10.0.0.2", Some("bypasses hall.")),
            ("10.0.0.2", "10.0.0.2", None),
            ("8.8.8.8 127.0.0.53", "9.9.9.9", None),
        ] {
            let ips = |text: &str| {
                Vec::from_iter(text.split(' ').map(|ip| ip.parse::<IpAddr>().unwrap()))
            };
            let servers = Vec::from_iter(ips(servers).into_iter().map(|ip| (ip, 53).into()));
            let note = bypassed(&ips(earlier), &servers, &site);
            assert_eq!(note.is_some(), expected.is_some(), "{earlier}");
            assert!(
                note.unwrap_or_default()
                    .contains(expected.unwrap_or_default()),
                "{earlier}"
            );
        }
    }

    #[test]
    fn a_private_server_is_untested_beside_adguard_home() {
        for (ip, has_adguard, expected) in [
            ([10, 0, 0, 1], true, true),
            ([10, 0, 0, 1], false, false),
            ([203, 0, 113, 1], true, false),
        ] {
            let site = Site {
                has_adguard,
                ..Site::default()
            };
            assert_eq!(untested(&[(ip, 53).into()], &site).is_some(), expected);
        }
    }
}

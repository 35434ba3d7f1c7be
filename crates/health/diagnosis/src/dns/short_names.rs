//! Finds the names that only some resolvers of a site make of short ones, as `tv.lan` of the host `tv`.

use super::Machine;
use crate::wire;
use dnsmasq::{Settings, Switch};
use findings::connection::ResolverKind;
use hosts::Hostname;
use proto::cluster::resolver_check::{SiteSettings, State};

/// A completed name that a resolver lacks.
#[derive(Debug)]
pub struct IncompleteName {
    pub name: Hostname,
    pub completion: Completion,
}

/// The step that gives a resolver a completed name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Completion {
    /// `dns connect` copies the domain.
    Connect,
    /// `dns follow` adds the name to the rewrites of AdGuard Home.
    Follow,
    /// The resolver cannot take the domain, so the host needs an alias.
    Alias,
}

impl Machine<'_> {
    /// `None` until the node has read them.
    pub fn site_settings(&self) -> Option<&SiteSettings> {
        let settings = self.node.resolver.as_ref()?.site_settings.as_ref();
        settings.filter(|settings| !settings.is_unread)
    }

    /// The first name that one of the `others` in this site makes of a short one, and that this resolver lacks.
    pub fn incomplete_name(&self, others: &[Machine<'_>]) -> Option<IncompleteName> {
        let check = self.node.resolver.as_ref()?;
        // A stopped resolver may report no rules, although it has some.
        if check.state() == State::Wrong {
            return None;
        }
        let own = Settings::of_file(&self.site_settings()?.domain_rules.join("\n"));
        let has_domain_of = |name: &Hostname| {
            let (_, domain) = name.as_str().split_once('.').unwrap_or_default();
            own.domains().any(|own| own == domain)
        };
        let name = others
            .iter()
            .filter(|other| other.site == self.site && other.node.id != self.node.id)
            .filter_map(Machine::site_settings)
            .flat_map(|settings| &settings.completed_names)
            .filter_map(|name| Hostname::parse(name).ok())
            .find(|name| !own.is_on(Switch::ExpandHosts) || !has_domain_of(name))?;

        let has_rewrites = self
            .node
            .shared_rewrites
            .iter()
            .any(|list| list.is_resolver);
        let kind = wire::machine(self.node).connection.kind;
        let takes_domain = check.is_unbound || kind.is_some_and(ResolverKind::has_dnsmasq);
        let completion = if has_rewrites && !own.has_domain() {
            Completion::Follow
        } else if takes_domain && (!own.has_domain() || has_domain_of(&name)) {
            Completion::Connect
        } else {
            Completion::Alias
        };
        Some(IncompleteName { name, completion })
    }
}

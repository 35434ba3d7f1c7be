//! The steps with which a resolver answers like the others of its site (ADR 82).

use super::Planner;
use crate::resolver::Kind;
use crate::resolver::editors::unbound::conf;
use crate::resolver::step::Step;
use crate::toml_text::quoted;
use dns::domain_rules::{DomainRules, Route};
use dns::local_domain::is_private;
use dnsmasq::Switch;
use hosts::Hostname;
use std::collections::BTreeMap;

impl Planner<'_> {
    pub(super) fn upstream_steps(&mut self) {
        let upstream = &self.facts.remote.upstream;
        for line in &upstream.removed {
            self.step(Step::RemoveLine {
                setting: self.plan.store,
                line: line.clone(),
            });
        }
        for line in &upstream.added {
            self.rule(line.clone(), "so DHCP cannot change the upstream servers");
        }
        self.plan.notes.extend_from_slice(&upstream.notes);
        self.note_own_upstream();
    }

    /// Says so if a resolver that has yet to take the settings of its site cannot learn them, or has no source in its network.
    pub(super) fn note_missing_source(&mut self) {
        let facts = self.facts;
        let kind = facts.resolver.kind;
        let takes_settings =
            self.wanted.copies_site && (kind.has_dnsmasq() || kind == Kind::Unbound);
        if !takes_settings || !facts.is_first_connection() {
            return;
        }
        let site = &facts.remote.site;
        if let Some(cause) = &site.unknown {
            self.plan.defers_site = true;
            self.note(format!(
                "The settings of the site's other resolvers are unknown: {cause}. When all nodes answer, take them with \
                 `router-hosts dns connect --apply`."
            ));
        } else if site.peers.is_empty()
            && let Some(distant) = site.distant.first()
        {
            self.note(format!(
                "{kind} takes no upstream servers or domain rules from {}, which is in another network.",
                distant.name
            ));
        }
    }

    /// Says so if a new resolver has no upstream servers in its settings, and takes none.
    pub(crate) fn note_own_upstream(&mut self) {
        let facts = self.facts;
        let Some(first) = facts.remote.site.peers.first() else {
            return;
        };
        if !facts.is_new() || self.settings.servers().next().is_some() {
            return;
        }
        let name = &first.name;
        match facts.resolver.kind {
Kind::Unbound if facts.installation.unbound.forwarders.is_empty() => self.note(format!(
"Unbound takes no upstream servers from {name}: without forwarders, it keeps its own recursion."
)),
Kind::Dnsmasq if facts.resolver.container.is_some() => self.note(format!(
"dnsmasq takes no upstream servers from {name}: it keeps those of its container."
)),
_ => {}
}
    }

    /// A new dnsmasq without rules about domains takes those of the first resolver. Each one completes short names if
    /// another resolver does, unless it has another domain.
    pub(super) fn site_rules(&mut self) {
        if !self.wanted.copies_site {
            return;
        }
        let facts = self.facts;
        // After a connection, the settings also have the rules that lead to the node.
        let servers_file = facts.planned_files().servers;
        let of_user = self.settings.only(|option| {
            !facts.additions.has_line(&option.to_string())
                && option
                    .place()
                    .is_none_or(|place| Some(&*place.file) != servers_file.as_deref())
        });
        let has_rules = of_user.has_domain()
            || of_user.is_on(Switch::ExpandHosts)
            || of_user.domain_rules().next().is_some();
        let mut rules = DomainRules::default();
        if facts.is_new() && facts.resolver.kind == Kind::Dnsmasq && !has_rules {
            rules = facts.remote.site.rules();
            rules.routes.retain(|(domain, route)| {
                *route != Route::Local
                    || (!self.wanted.no_local && self.keep_local(domain.as_str()))
            });
        }
        for line in rules.lines() {
            self.rule(line, "as at the first resolver of the site");
        }
        self.note_taken(rules != DomainRules::default());

        let Some(domains) = facts.remote.site.short_name_domains() else {
            return;
        };
        if !self.settings.has_domain() {
            for domain in domains {
                self.rule(format!("domain={domain}"), FOR_SHORT_NAMES);
            }
        }
        let own = DomainRules::of(&self.settings);
        if !own.completes && own.domains.iter().any(|domain| domains.contains(domain)) {
            self.rule("expand-hosts".to_owned(), FOR_SHORT_NAMES);
        }
    }

    /// Has the node give Unbound the completed names, if another resolver completes short names.
    pub(crate) fn unbound_short_names(&mut self) {
        let facts = self.facts;
        let Some(domains) = facts.remote.site.short_name_domains() else {
            return;
        };
        let value = format!(
            "[{}]",
            Vec::from_iter(domains.iter().map(quoted)).join(", ")
        );
        match &facts.node.config.unbound {
            Some(present) if present.short_names.domains().next().is_some() => {}
            Some(_) if facts.additions.table("unbound").is_none() => {
                self.ask_for_key("unbound", SHORT_NAME_KEY, &value)
            }
            _ => self.set_key("unbound", SHORT_NAME_KEY, value),
        }
    }

    /// Gives a new Unbound without zones the forwarded domains of the first resolver. `end` follows each clause.
    /// Returns the local domains, which need a zone of the node, and all forwarded ones, which must get none.
    pub(crate) fn unbound_site_rules(&mut self, end: &str) -> (Vec<Hostname>, Vec<String>) {
        let facts = self.facts;
        let mut own_zones = facts.installation.unbound.own_zones.iter();
        if !facts.is_new() || own_zones.any(|zone| !matches!(zone.as_str(), "" | ".")) {
            return (
                Vec::new(),
                conf::forwarded_zones(facts.additions.unbound_text()),
            );
        }

        let rules = facts.remote.site.rules();
        let mut local = Vec::new();
        let mut forwarded = BTreeMap::<String, Vec<_>>::new();
        for (domain, route) in &rules.routes {
            let name = domain.as_str();
            // A migration may have given it a zone of the node.
            if conf::has_zone(facts.additions.unbound_text(), &domain.clone().into()) {
                continue;
            }
            // A zone would hide the exceptions below it, and Unbound has its own zones for names such as `localhost`.
            let has_exception = rules.routes.iter().any(|(other, route)| {
                *route != Route::Local && dns::is_within(other.as_str(), name)
            });
            let takes_zone = !has_exception && (name.contains('.') || is_private(name));
            match route {
                Route::Server(server) => {
                    forwarded.entry(name.to_owned()).or_default().push(*server)
                }
                Route::Local if takes_zone && !self.wanted.no_local => local.push(domain.clone()),
                Route::Local | Route::Upstream => {}
            }
        }
        for (zone, servers) in &forwarded {
            self.step(Step::Unbound {
                text: conf::forwarding_clauses(zone, servers) + end,
                what: format!("forward-zone {zone}, as at the first resolver of the site"),
            });
        }
        self.note_taken(!local.is_empty() || !forwarded.is_empty());
        (local, forwarded.into_keys().collect())
    }

    /// Names the rules of a lost resolver that this one has not taken.
    pub(super) fn note_lost_rules(&mut self) {
        let facts = self.facts;
        let kind = facts.resolver.kind;
        // Unbound takes all forwarded domains or none.
        let has_taken_all = kind == Kind::Unbound && self.plan.takes_site_settings;
        if facts.is_first_connection() && !has_taken_all {
            let note = facts.remote.site.lost_rules_note(kind, &self.settings);
            self.plan.notes.extend(note);
        }
    }

    /// One sentence on what the resolver takes unasked, and what it does not take.
    fn note_taken(&mut self, takes_rules: bool) {
        let facts = self.facts;
        let first = facts.remote.site.first();
        let servers = Vec::from_iter(
            facts
                .remote
                .upstream
                .servers
                .iter()
                .map(ToString::to_string),
        );
        let mut taken = Vec::new();
        if !servers.is_empty() && !self.wanted.pin_upstream {
            taken.push(format!(
                "asks {} for Internet names",
                findings::listed(&servers)
            ));
        }
        if takes_rules && let Some(first) = first {
            taken.push(format!("takes the domain rules of {}", first.name));
        }
        if taken.is_empty() {
            return;
        }
        self.plan.takes_site_settings = true;
        let mut note = format!("{} {}.", facts.resolver.kind, taken.join(", and "));
        if !facts.remote.site.peers.is_empty() {
            note += " Ad blocking and encryption are not copied.";
        }
        self.note(note);
    }
}

const FOR_SHORT_NAMES: &str = "so it completes short names like the other resolvers of the site";
const SHORT_NAME_KEY: &str = "short_name_domains";

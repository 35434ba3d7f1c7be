//! Puts a compared name into words: its cause, and the remedy that fits this node.

use super::compare::Comparer;
use diagnosis::wire::set_difference;
use dns::Zone;
use dns::check::{Path, asked};
use dns::compare::{
    Cause, Compared, Row, forwarding_remedy, host_zone_remedy, rewrites, zone_remedy,
};
use dns::own_lines::{self, Claim, OwnLine};
use dns::query::Answer;
use dns::samples::Hosts;
use findings::connection::ResolverKind;
use findings::contradiction::Contradiction;
use findings::faults::resolver::Difference;
use hosts::{Address, Data, Lookup, RecordName, RecordType};
use proto::cluster::{ComparedAnswer, ComparedName};
use std::sync::Arc;

impl Comparer {
    /// The message for one name.
    pub fn report(&self, compared: &Compared) -> ComparedName {
        let answers = compared.rows.iter().map(|row| ComparedAnswer {
            r#type: row.kind.to_string(),
            cluster: row.cluster.to_string(),
            resolver: row.resolver.iter().map(Answer::to_string).collect(),
            differs: row.differs,
        });
        // Devices get the addresses of a rewrite, whatever it hides.
        let has_data =
            |row: &Row| row.kind.gives_address() && !row.cluster.data.is_empty() && !row.differs;
        let has_rewrite =
            compared.cause == Some(Cause::BehindRewrite) && compared.rows.iter().any(has_data);
        let mut name = ComparedName {
            name: compared.name.to_string(),
            answers: answers.collect(),
            cause: compared.cause.map_or("", |cause| cause.code()).to_owned(),
            // A deleted name has no data that could be missing, and may have a public answer.
            is_answered: compared.is_answered || !compared.exists() || has_rewrite,
            is_harmless: compared.is_harmless(),
            ..ComparedName::default()
        };
        if let Some(cause) = compared.cause {
            let known = self.difference_here(compared, cause);
            set_difference(
                &mut name,
                known.unwrap_or_else(|| cause.difference(&compared.name)),
            );
        }
        self.reword(compared, &mut name);
        name
    }

    /// What this node knows beyond `cause`.
    fn difference_here(&self, compared: &Compared, cause: Cause) -> Option<Difference> {
        let usual_fact = || cause.difference(&compared.name).fact;
        if cause == Cause::NoPort
            && let Some(obstacle) = self.connection.obstacle
        {
            return Some(Difference::by_hand(obstacle.fact(), obstacle.remedy()));
        }
        let for_kind = self
            .connection
            .asked()
            .and_then(|kind| remedy_for_kind(cause, kind));
        let for_kind = for_kind.map(|remedy| Difference::by_hand(usual_fact(), remedy));

        let state = self.state.as_ref();
        let is_unbound = self.connection.kind == Some(ResolverKind::Unbound);
        let job_serves = state.is_some_and(|state| state.borrow().job_serves(&compared.name));

        match cause {
            Cause::NoPort | Cause::NoZone if job_serves && is_unbound => Some(Difference::by_hand(
                Cause::NoZone.difference(&compared.name).fact,
                "wait some seconds, until that machine has restarted it with a zone",
            )),
            Cause::Validation if job_serves && !compared.is_answered => Some(Difference::by_hand(
                usual_fact(),
                "wait some seconds, until that machine has restarted it with a trust anchor",
            )),
            // `dns connect` would change the machine, and not this node.
            Cause::NoPort if self.is_dev && self.state.is_none() => Some(Difference::by_hand(
                usual_fact(),
                "start the cluster again with `router-hosts dev --dns 127.0.0.1:0`",
            )),
            Cause::NoPort | Cause::NoZone
                if self.paths.hosts == Hosts::LocalData && self.shares_domain(&compared.name) =>
            {
                let domain = &compared.name.hostname;
                Some(Difference::by_hand(
                    format!("without a zone, Unbound has one answer for {domain} and its wildcard"),
                    format!(
                        "give both the same addresses, or {}",
                        zone_remedy(&compared.name)
                    ),
                ))
            }
            // That command adds no zone in which the user's Unbound has names of its own.
            Cause::NoPort if self.paths.hosts == Hosts::LocalData => {
                Some(Cause::NoZone.difference(&compared.name))
            }
            Cause::NoZone if self.lacks_local_data && !needs_zone(compared) => {
                Some(Difference::until_connected(&usual_fact(), ""))
            }
            // That command cannot change settings that the node does not see, as in a container.
            Cause::Forwarded if self.settings.borrow().is_none() => {
                let remedy = forwarding_remedy(&compared.name.hostname, |domain| {
                    format!(
                        "add `local=/{domain}/` to its dnsmasq (for Pi-hole in a container, to FTLCONF_misc_dnsmasq_lines)"
                    )
                });
                for_kind.or_else(|| Some(Difference::by_hand(usual_fact(), remedy)))
            }
            Cause::NoZone
                if self.connection.kind == Some(ResolverKind::AdGuard)
                    && is_short_host(compared) =>
            {
                Some(Difference::by_hand(
                    usual_fact(),
                    "run `router-hosts dns follow` there, which shares the DNS rewrites of AdGuard Home",
                ))
            }
            Cause::NoZone if self.router.is_none() && !needs_zone(compared) => Some(
                Difference::by_hand(usual_fact(), host_zone_remedy(&compared.name)),
            ),
            Cause::BehindRewrite => {
                let rewrite =
                    rewrites::covering(&self.applied.borrow().projection, &asked(&compared.name)?)?;
                Some(Difference {
                    fact: format!("in AdGuard Home, the rewrite {rewrite} hides all other data"),
                    ..cause.difference(&compared.name)
                })
            }
            Cause::OwnData if self.paths.hosts == Hosts::Rewrites && compared.exists() => {
                Some(Difference::of_rewrites())
            }
            Cause::PathMissing(Path::HostsFile) if self.paths.hosts == Hosts::Rewrites => {
                Some(Difference::of_stopped_list())
            }
            Cause::Rebind if self.state.iter().any(|state| state.borrow().renews_lines) => {
                Some(Difference::by_hand(
                    usual_fact(),
                    "wait some seconds, until that machine has restarted it with an exemption",
                ))
            }
            Cause::NoTarget => {
                let mut rows = compared.rows.iter();
                let target = rows.find_map(|row| row.cluster.alias.as_ref())?;
                Some(Difference::by_hand(
                    usual_fact(),
                    format!("add {target} as a host"),
                ))
            }
            Cause::OwnData | Cause::OwnRule | Cause::NoWildcards | Cause::BlockList => self
                .own_line(compared)
                .or(for_kind)
                .or_else(|| self.unforwarded())
                .or_else(|| self.dropped_reverse_name(compared)),
            _ => for_kind,
        }
    }

    /// The likely cause if devices ask another program, which must forward to the resolver.
    fn unforwarded(&self) -> Option<Difference> {
        let front = self.connection.front?.name();
        let behind = self.settings.borrow().as_ref()?.settings.address()?;
        Some(Difference::by_hand(
            format!("devices ask {front}, which may not forward that name to {behind}"),
            format!("let {front} forward the domain to {behind}, and empty its cache"),
        ))
    }

    /// The likely cause if dnsmasq lacks the reverse name of a host. `dns/routes/reverse_names.rs` describes its fault.
    fn dropped_reverse_name(&self, compared: &Compared) -> Option<Difference> {
        let is_dnsmasq = self.settings.borrow().is_some();
        if !is_dnsmasq || self.paths.hosts != Hosts::File {
            return None;
        }
        if !compared.lacks_reverse_name(&self.applied.borrow().projection) {
            return None;
        }
        Some(Difference::by_hand(
            "a reload of dnsmasq can drop the reverse name of an address that was in its cache",
            "restart the resolver, because a reload is not enough",
        ))
    }

    /// Whether `name` is a wildcard whose domain has rows of its own.
    fn shares_domain(&self, name: &RecordName) -> bool {
        let applied = self.applied.borrow();
        name.wildcard
            && matches!(
                applied.projection.lookup(name.hostname.as_str()),
                Lookup::Rows(_)
            )
    }

    /// The line that makes the resolver answer `compared` wrongly.
    fn own_line(&self, compared: &Compared) -> Option<Difference> {
        if !compared.exists()
            && let Some((line, _)) = self.address_line(&compared.name.hostname)
        {
            return Some(line.difference());
        }

        let name = compared.name.hostname.as_str();
        let is_address = |kind| [RecordType::A, RecordType::AAAA].contains(&kind);
        let is_host = !needs_zone(compared)
            && compared
                .rows
                .iter()
                .any(|row| row.differs && is_address(row.kind) && !row.cluster.data.is_empty());
        let ours = match self.paths.hosts {
            Hosts::File if is_host => None,
            Hosts::LocalData if needs_zone(compared) => {
                Some(self.zones.find(name).map_or(name, Zone::as_str))
            }
            _ => Some(name),
        };
        let lines = self.queries.own_lines.lock();
        // Other data at its domain keep a wildcard out of the local data.
        let displaces_wildcard = |line: &&OwnLine| {
            self.paths.hosts == Hosts::LocalData
                && compared.name.wildcard
                && self.zones.find(name).is_none()
                && line.name == name
                && matches!(
                    line.claim,
                    Claim::Address(_) | Claim::Record(Some(RecordType::CNAME))
                )
        };
        let displacing = lines.iter().find(displaces_wildcard);
        let line = displacing.or_else(|| own_lines::cause(&lines, compared, ours))?;
        if self.second_file.as_deref() == Some(&line.place.file) {
            return Some(Difference::by_hand(
                "a file of the node lacks changes",
                "see `router-hosts status`",
            ));
        }

        let mut difference = line.difference();
        let data = match line.claim {
            Claim::Address(ip) => Some(Data::from(Address::new(ip))),
            Claim::Record(kind) => {
                let mut further = compared.rows.iter().flat_map(Row::further);
                further.find(|data| Some(data.kind()) == kind).cloned()
            }
            Claim::Domain => return Some(difference),
        };
        difference.by_hand = self.ways_out(compared, data.as_ref(), &difference.by_hand);
        Some(difference)
    }

    /// The remedy for an entry that gives the name `data`. A deleted name needs only the `removal` of that entry.
    pub(super) fn ways_out(
        &self,
        compared: &Compared,
        data: Option<&Data>,
        removal: &str,
    ) -> String {
        if !compared.exists() {
            return removal.to_owned();
        }
        let applied = Arc::clone(&self.applied.borrow());
        let name = &compared.name;
        let stored = applied.projection.stored_at(name);
        let rows = &Vec::from_iter(stored.into_iter().map(Arc::as_ref));

        // No command updates an answer that comes from a plan, a wildcard or a lease.
        let mut answered = compared.rows.iter().flat_map(|row| &row.cluster.data);
        let is_stored = answered.any(|data| rows.iter().any(|row| row.data == *data));
        let data = if is_stored { data } else { None };
        Contradiction { name, data, rows }.remedy(removal)
    }

    /// The line of the user that wins over the local data of Unbound for `name`, or over its zone with that name.
    pub(super) fn overriding_line(&self, name: &RecordName) -> Option<OwnLine> {
        let overrides = |line: &&OwnLine| {
            let is_alias = line.claim == Claim::Record(Some(RecordType::CNAME));
            line.name == name.hostname.as_str() && (is_alias || line.claim == Claim::Domain)
        };
        let lines = self.queries.own_lines.lock();
        lines
            .iter()
            .find(overrides)
            .filter(|_| self.paths.hosts == Hosts::LocalData)
            .cloned()
    }
}

/// Replaces a remedy whose usual words are about another resolver.
const fn remedy_for_kind(cause: Cause, kind: ResolverKind) -> Option<&'static str> {
    match cause {
        Cause::BlockList => Some(kind.unblocking()),
        Cause::Forwarded if !kind.has_dnsmasq() => {
            Some("add such an address to the name, or use a private domain such as lan")
        }
        Cause::Cached if !kind.has_dnsmasq() => Some("empty that cache"),
        _ => None,
    }
}

/// Whether the name has an address and no domain, so that no zone can hold it.
fn is_short_host(compared: &Compared) -> bool {
    let has_address = |row: &Row| row.kind.gives_address() && !row.cluster.data.is_empty();
    !compared.name.to_string().contains('.') && compared.rows.iter().any(has_address)
}

/// Whether the name is a wildcard or a CNAME record, which Unbound gets from a zone if it has one.
fn needs_zone(compared: &Compared) -> bool {
    compared.name.wildcard || compared.rows.iter().any(|row| row.cluster.alias.is_some())
}

//! The answers that a resolver will give for the names of a plan, as far as its settings and its state decide them.
//!
//! [`Compared::judge`] takes them in place of real answers. A query would not do: the resolver lacks the names until the
//! apply, and would cache that.

use super::{Compared, Context, Row, ip, select};
use crate::check::{Path, asked};
use crate::own_lines::{Claim, OwnLine};
use crate::query::Answer;
use crate::routes::directives;
use crate::samples::{Hosts, Records};
use crate::zone::is_within;
use dnsmasq::{Settings, Switch};
use hosts::{Address, Data, Host, Hostname, Lookup, Names, Projection, RecordType};
use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;

/// The rows that decide the answers for the names that are compared after the last change of `hosts`.
pub fn sample(hosts: &Projection, changed: &[&Host]) -> Vec<Host> {
    let mut sites = BTreeSet::from([None]);
    sites.extend(changed.iter().map(|row| row.site()));

    let mut ids = BTreeSet::new();
    let mut sample = Vec::new();
    for site in sites.into_iter().take(SITES_MAX) {
        let visible = hosts.visible(site);
        let selected = select(&Names::of(&visible), Some(hosts.revision()));
        let names = selected.iter().filter_map(asked);
        let mut open: VecDeque<_> = names.map(|name| name.to_string()).collect();
        let mut seen = BTreeSet::new();
        while let Some(name) = open.pop_front() {
            let (Lookup::Rows(rows) | Lookup::Wildcard(rows)) = visible.lookup(&name) else {
                continue;
            };
            if !seen.insert(name) {
                continue;
            }
            for row in rows {
                if let Some(target) = row.record().and_then(|record| record.target()) {
                    open.push_back(target.to_string());
                    // The resolver may add the domain to a short name.
                    open.extend(target.as_str().split('.').next().map(str::to_owned));
                }
                // The rows of the domain decide whether Unbound gets its wildcard.
                if row.data.is_wildcard() {
                    open.push_back(row.hostname.to_string());
                }
                if ids.insert(row.id) {
                    sample.push(Host::clone(row));
                }
            }
        }
    }
    sample
}

impl Compared {
    /// Fills in the answers of the resolver that has the own `lines`. Without a known obstacle, they are the cluster's.
    pub fn forecast(&mut self, context: &Context<'_>, lines: &[OwnLine]) {
        let Some(name) = asked(&self.name) else {
            return;
        };
        for row in &mut self.rows {
            row.resolver = Some(answer(context, lines, &name, row));
        }
    }
}

fn answer(context: &Context<'_>, lines: &[OwnLine], name: &Hostname, row: &Row) -> Answer {
    if context.failing.contains(&Path::Resolver) {
        return Answer::default();
    }
    let mut answer = row.cluster.clone();
    let is_record = matches!(context.view.lookup(name.as_str()), Lookup::Rows(rows) | Lookup::Wildcard(rows)
        if rows.iter().any(|own| own.is_record() && [row.kind, RecordType::CNAME].contains(&own.data.kind())));
    if context.failing_path(name, row.kind, false).is_some()
        || (is_record && !context.is_flattened(name) && loses_record(context, name, row))
    {
        answer.data.clear();
    }

    // dnsmasq answers with the addresses of all its hosts files and `host-record` lines.
    if context.paths.hosts == Hosts::File {
        for line in lines.iter().filter(|line| line.name == name.as_str()) {
            let Claim::Address(address) = line.claim else {
                continue;
            };
            let data = Data::from(Address::new(address));
            if data.kind() == row.kind {
                answer.data.insert(data);
            }
        }
    }
    answer
}

/// Whether the data of a record are lost on a way that works.
fn loses_record(context: &Context<'_>, name: &Hostname, row: &Row) -> bool {
    let hosts = context.view.visible();
    let zone = |name: &Hostname| context.view.zones().find(name.as_str());
    if context.paths.hosts == Hosts::Rewrites {
        let has_way = zone(name).is_some() && super::rewrites::covering(hosts, name).is_none();
        return !row.kind.gives_address() && !has_way;
    }
    match context.paths.records {
        Records::None => false,
        Records::Copied => {
            matches!(hosts.lookup(name.as_str()), Lookup::Rows(rows) | Lookup::Wildcard(rows)
            if rows.iter().any(|own| directives::obstacle(hosts, own).is_some()))
        }
        Records::Transferred => {
            // Unbound follows a CNAME neither into another zone nor to a wildcard.
            let is_unfollowed = |target: &Hostname| {
                zone(target) != zone(name)
                    || matches!(hosts.lookup(target.as_str()), Lookup::Wildcard(_))
            };
            row.kind != RecordType::CNAME && row.cluster.alias.as_ref().is_some_and(is_unfollowed)
        }
        Records::ByName | Records::ByZone => context
            .settings
            .is_some_and(|settings| is_filtered(settings, name, row)),
    }
}

/// Whether dnsmasq drops the query, or the answer of the DNS port.
fn is_filtered(settings: &Settings, name: &Hostname, row: &Row) -> bool {
    if row.kind == RecordType::SRV {
        return settings.is_on(Switch::Filterwin2k);
    }
    let is_private = |address| match address {
        IpAddr::V4(address) => address.is_private() || address.is_link_local(),
        IpAddr::V6(address) => address.is_unique_local() || address.is_unicast_link_local(),
    };
    let mut permitted = settings.rebind_domains();
    settings.is_on(Switch::StopDnsRebind)
        && row.cluster.data.iter().filter_map(ip).any(is_private)
        && !permitted.any(|domain| is_within(name.as_str(), domain.as_str()))
}

/// Each site costs a pass over all names.
const SITES_MAX: usize = 16;

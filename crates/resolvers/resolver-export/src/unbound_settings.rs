//! The settings of Unbound: the local data that a node writes, and what comes closest to wildcards and CNAME records.
//!
//! A wildcard is a `redirect` zone. Each other name is a `transparent` zone, so that no redirect zone above covers it.

use crate::{Loss, Losses};
use dns::local_data::{LocalData, can_hold, public_challenge};
use dns::local_domain::is_private;
use dns::{View, Zones};
use hosts::limits::CNAMES_MAX;
use hosts::{Data, Host, Lookup, Projection, RecordType, hex};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// A file for the `include` directory of Unbound.
pub(crate) fn render(published: &Projection, losses: &mut Losses) -> String {
    let no_zones = Zones::default();
    let mut file = LocalZones {
        published: published.with_own_entries(),
        records: LocalData::of(&View::new(published, None, no_zones.clone())).0,
        redirects: BTreeSet::new(),
    };
    for row in published.records() {
        if row.data.is_wildcard() || row.data.kind() == RecordType::CNAME {
            if let Err(loss) = file.add(row, losses) {
                losses.add(loss, row);
            }
        } else if !can_hold(&no_zones, &row.hostname, row) {
            losses.add(Loss::TooLong, row);
        }
    }
    for (_, _, host) in published.reservations(None) {
        losses.add(Loss::Reservation, host);
    }
    file.text()
}

struct LocalZones<'a> {
    /// All that the resolver answers, also from its own entries.
    published: &'a Projection,
    /// The lines of a zone file, by the name of their local zone.
    records: BTreeMap<String, Vec<String>>,
    redirects: BTreeSet<&'a str>,
}

impl<'a> LocalZones<'a> {
    /// Adds a wildcard or a CNAME. The error is the reason for leaving it out.
    fn add(&mut self, row: &'a Host, losses: &mut Losses) -> Result<(), Loss> {
        let name = row.hostname.as_str();
        let is_wildcard = row.data.is_wildcard();
        if is_wildcard && self.wildcard_conflicts(name) {
            return Err(Loss::WildcardConflict);
        }

        let mut redirects = is_wildcard;
        let data = match row
            .cname_target()
            .map(|target| resolve(self.published, target.as_str()))
        {
            None => vec![type_and_data(&row.data)],
            Some(End::Addresses(addresses)) => {
                losses.add(Loss::Flattened, row);
                addresses.into_iter().map(address_data).collect()
            }
            // Unbound follows a CNAME only in a redirect zone.
            Some(End::Public(target)) => {
                redirects = true;
                vec![format!("CNAME {target}.")]
            }
            Some(End::Nothing) => return Err(Loss::NoTarget),
        };

        let ttl = self.published.ttl(row).seconds();
        let records = self.records.entry(name.to_owned()).or_default();
        for data in data {
            let tail = format!(" IN {data}");
            if !records.iter().any(|record| record.ends_with(&tail)) {
                records.push(format!("{name}. {ttl}{tail}"));
            }
        }
        if redirects {
            losses.add(Loss::Redirect, row);
            self.redirect(name);
        }
        Ok(())
    }

    /// Whether `domain` has rows of its own whose answer the redirect zone of its wildcard would change.
    fn wildcard_conflicts(&self, domain: &str) -> bool {
        let Lookup::Rows(_) = self.published.lookup(domain) else {
            return false;
        };
        match (
            resolve(self.published, domain),
            resolve(self.published, &format!("*.{domain}")),
        ) {
            // A CNAME can have no other data beside it.
            (End::Nothing, below) => matches!(below, End::Public(_)),
            (own, below) => own != below,
        }
    }

    fn redirect(&mut self, domain: &'a str) {
        self.redirects.insert(domain);
        if let Some(challenge) = public_challenge(domain) {
            self.records.entry(challenge).or_default();
        }
    }

    fn text(&self) -> String {
        let mut text = HEADER.to_owned();
        for (name, records) in &self.records {
            let kind = if self.redirects.contains(name.as_str()) {
                "redirect"
            } else {
                dns::local_data::zone_type(name, records)
            };
            text += &format!("local-zone: \"{name}.\" {kind}\n");
            text.extend(
                records
                    .iter()
                    .map(|record| format!("local-data: \"{record}\"\n")),
            );
        }
        text
    }
}

/// The end of a chain of CNAME records.
#[derive(PartialEq)]
enum End {
    Addresses(BTreeSet<IpAddr>),
    /// A public name that the cluster does not have.
    Public(String),
    /// A loop, a name without an address, or an unknown private name, such as that of a lease.
    Nothing,
}

fn resolve(published: &Projection, start: &str) -> End {
    let mut name = start.to_owned();
    for _ in 0..=CNAMES_MAX {
        let rows = match published.lookup(&name) {
            Lookup::Rows(rows) | Lookup::Wildcard(rows) => rows,
            _ if is_private(&name) || !name.contains('.') => break,
            Lookup::Empty | Lookup::Absent => return End::Public(name),
        };
        if let Some(target) = rows.iter().find_map(|row| row.cname_target()) {
            target.as_str().clone_into(&mut name);
            continue;
        }
        let addresses: BTreeSet<_> = rows.iter().filter_map(|row| ip(&row.data)).collect();
        if addresses.is_empty() {
            break;
        }
        return End::Addresses(addresses);
    }
    End::Nothing
}

fn ip(data: &Data) -> Option<IpAddr> {
    match data {
        Data::Address(address) => Some(address.ip()),
        Data::Record(record) => record.ip(),
    }
}

/// All types but addresses have the generic form of RFC 3597, which needs no quotes.
fn type_and_data(data: &Data) -> String {
    if let Some(ip) = ip(data) {
        return address_data(ip);
    }
    let bytes = data.rdata();
    format!(
        r"TYPE{} \# {} {}",
        data.kind().number(),
        bytes.len(),
        hex(&bytes)
    )
}

fn address_data(ip: IpAddr) -> String {
    let kind = if ip.is_ipv4() { "A" } else { "AAAA" };
    format!("{kind} {ip}")
}

const HEADER: &str = "\
# Exported by router-hosts. Put this file into /etc/unbound/unbound.conf.d, run unbound-checkconf, and restart Unbound.
server:
";

//! The names that dnsmasq makes of short ones: with `expand-hosts` and `domain=lan`, it answers `tv.lan` for each line of
//! a hosts file that has `tv`. The domain can depend on the address (dnsmasq(8), `--domain`).
//!
//! A completed name has the hosts of the short name, beside its own rows. No wildcard covers it, and no lease gets it.

use dnsmasq::{Domain, DomainMap, Scope, Settings, Switch};
use hosts::limits::CNAMES_MAX;
use hosts::{Address, Host, Hostname, Lookup, Names, Projection, RecordType};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The domains with which a resolver completes short names. The default completes none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ShortNames {
    /// The options that count, the strongest first.
    rules: Vec<(Hostname, Scope)>,
    by_address: DomainMap<Hostname>,
}

type Rows<'a> = Vec<&'a Arc<Host>>;

impl ShortNames {
    /// Leaves out `domain=#` and the domains of interfaces, which the settings alone do not determine.
    pub fn of(settings: &Settings) -> Self {
        if !settings.is_on(Switch::ExpandHosts) {
            return Self::default();
        }
        Self::of_domains(settings)
    }

    /// Tells whether dnsmasq is sure to answer its lease of an address in `domain`, and not in that of a range or an
    /// interface. A wrong general domain is left to `dns connect`.
    pub fn names_lease(settings: &Settings, domain: &Hostname, address: Address) -> bool {
        let (determined, undetermined): (Vec<_>, Vec<_>) = settings
            .scoped_domains()
            .filter(|option| option.scope != Scope::All)
            .partition(|option| rule(*option).is_some());
        if determined.is_empty() && undetermined.is_empty() {
            return true;
        }
        if undetermined
            .iter()
            .any(|option| !option.name.eq_ignore_ascii_case(domain.as_str()))
        {
            return false;
        }
        match Self::of_domains(settings).domain(address) {
            Some(found) => found == domain,
            None => !undetermined.is_empty(),
        }
    }

    /// Completes with these values of `domain`; `None` if one is invalid, or names an interface.
    pub fn of_options(options: &[String]) -> Option<Self> {
        let rules = options.iter().map(|option| rule(Domain::parse(option)?));
        rules.collect::<Option<_>>().map(Self::of_rules)
    }

    /// The values of `domain` that give these rules.
    pub fn options(&self) -> Vec<String> {
        let option = |(domain, scope): &(Hostname, Scope)| match scope {
            Scope::Range(first, last) => format!("{},{first},{last}", domain.as_str()),
            Scope::All | Scope::Interface => domain.as_str().to_owned(),
        };
        self.rules.iter().rev().map(option).collect()
    }

    /// The names that completion may make of `name`; none unless it is short.
    pub fn full_names(&self, name: &str) -> impl Iterator<Item = String> {
        let domains = self.domains().filter(move |_| !name.contains('.'));
        domains.map(move |domain| format!("{name}.{domain}"))
    }

    /// The domains of its leases, which get them also without `expand-hosts`.
    pub fn of_domains(settings: &Settings) -> Self {
        Self::of_rules(settings.scoped_domains().filter_map(rule).collect())
    }

    fn of_rules(mut rules: Vec<(Hostname, Scope)>) -> Self {
        let mut by_address = DomainMap::default();
        for (domain, scope) in &rules {
            by_address.add(domain.clone(), *scope);
        }

        rules.reverse();
        let general = rules.iter().find(|it| it.1 == Scope::All).cloned();
        rules.retain(|it| it.1 != Scope::All);
        rules.extend(general);
        Self { rules, by_address }
    }

    /// The domain of the short names of an address.
    pub fn domain(&self, address: Address) -> Option<&Hostname> {
        self.by_address.of(address)
    }

    /// The domains of all addresses.
    pub fn domains(&self) -> impl Iterator<Item = &str> {
        self.rules.iter().map(|(domain, _)| domain.as_str())
    }

    /// At most `count_max` completed names that no row has, so that a resolver without these domains lacks them.
    pub fn added_names(&self, hosts: &Projection, count_max: usize) -> Vec<String> {
        if self.rules.is_empty() {
            return Vec::new();
        }
        let names = Names::of(hosts);
        let all = names.rows().flat_map(|row| row.names());
        let mut added = BTreeSet::new();
        for short in all.filter(|name| !name.as_str().contains('.')) {
            for domain in self.domains() {
                let name = format!("{short}.{domain}");
                let is_stored = matches!(hosts.lookup(&name), Lookup::Rows(_));
                if !is_stored && !self.completed(hosts, &name).is_empty() {
                    added.insert(name);
                }
            }
            if added.len() >= count_max {
                break;
            }
        }
        added.into_iter().take(count_max).collect()
    }

    /// The enabled hosts whose addresses `name` gets by completion: those of its first label, also behind CNAME records,
    /// which the second hosts file has as aliases.
    pub fn completed<'a>(&self, hosts: &'a Projection, name: &str) -> Rows<'a> {
        self.completed_within(hosts, name, CNAMES_MAX)
    }

    /// As [`Projection::lookup`], with the completed names. A CNAME stays alone at its name.
    pub fn lookup<'a>(&self, hosts: &'a Projection, name: &str) -> Lookup<'a> {
        self.lookup_within(hosts, name, CNAMES_MAX)
    }

    /// The hosts of a name, or of the name at which its CNAME records end. No wildcard counts.
    pub(crate) fn hosts<'a>(&self, hosts: &'a Projection, name: &str) -> Rows<'a> {
        self.hosts_within(hosts, name, CNAMES_MAX)
    }

    fn completed_within<'a>(&self, hosts: &'a Projection, name: &str, cnames: usize) -> Rows<'a> {
        let (label, domain) = name.split_once('.').unwrap_or_default();
        if self.domains().all(|it| it != domain) {
            return Vec::new();
        }
        let mut rows = self.hosts_within(hosts, label, cnames);
        rows.retain(|row| {
            let own = row.address().and_then(|address| self.domain(address));
            own.is_some_and(|own| own.as_str() == domain)
        });
        rows
    }

    fn lookup_within<'a>(&self, hosts: &'a Projection, name: &str, cnames: usize) -> Lookup<'a> {
        let stored = hosts.lookup(name);
        if matches!(&stored, Lookup::Rows(rows) if cname_target(rows).is_some()) {
            return stored;
        }
        let mut completed = self.completed_within(hosts, name, cnames);
        if completed.is_empty() {
            return stored;
        }
        if let Lookup::Rows(own) = stored {
            completed.extend(own);
            hosts::sort::by(&mut completed, |a, b| a.data.cmp(&b.data));
            completed.dedup_by(|a, b| a.data == b.data);
        }
        Lookup::Rows(completed)
    }

    /// Follows at most `cnames` CNAME records.
    fn hosts_within<'a>(&self, hosts: &'a Projection, name: &str, cnames: usize) -> Rows<'a> {
        let Lookup::Rows(mut rows) = self.lookup_within(hosts, name, cnames) else {
            return Vec::new();
        };
        if let Some(target) = cname_target(&rows).filter(|_| cnames > 0) {
            return self.hosts_within(hosts, target.as_str(), cnames - 1);
        }
        rows.retain(|row| !row.is_record());
        rows
    }
}

/// `None` unless the settings alone determine the domain and its addresses.
fn rule(Domain { name, scope }: Domain<'_>) -> Option<(Hostname, Scope)> {
    if scope == Scope::Interface {
        return None;
    }
    Some((Hostname::parse(name).ok()?, scope))
}

fn cname_target(rows: &[&Arc<Host>]) -> Option<Hostname> {
    let record = rows.first()?.record();
    record.filter(|it| it.kind() == RecordType::CNAME)?.target()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::projection;

    #[test]
    fn the_domain_is_that_of_the_last_option_with_the_address() {
        let options = "domain=old\ndomain=one,10.0.1.0/24,local\ndomain=two,10.0.1.100,10.0.1.250\n\
                       domain=single,10.0.2.5\ndomain=six,fd00::/64\ndomain=LAN\ndomain=guest,eth1\n";
        let with = ShortNames::of(&Settings::of_file(&format!("{options}expand-hosts")));
        for (address, domain) in [
            ("10.0.0.1", "lan"),
            ("10.0.1.1", "one"),
            ("10.0.1.200", "two"),
            ("10.0.2.5", "single"),
            ("fd00::1", "six"),
            ("fd01::1", "lan"),
        ] {
            let found = with.domain(Address::parse(address).unwrap());
            assert_eq!(found.unwrap().as_str(), domain, "{address}");
        }
        let (lan, address) = ("lan".parse().unwrap(), Address::parse("10.0.0.1").unwrap());
        let names = |text| ShortNames::names_lease(&Settings::of_file(text), &lan, address);
        assert!(names("domain=lan\ndomain=a,10.0.1.0/24") && names("domain=lan,eth0"));
        assert!(!names("domain=lan\ndomain=a,10.0.0.0/24") && !names(options));
        for options in [options, "expand-hosts"] {
            let without = ShortNames::of(&Settings::of_file(options));
            assert_eq!(without, ShortNames::default());
        }
    }

    #[test]
    fn only_completed_names_without_a_row_are_added() {
        let hosts = projection(
            "tv A 10.0.0.1; films CNAME tv; off old A 10.0.0.2; nas A 10.0.0.3; nas.lan A 10.0.0.3; note TXT a",
        );
        let short = ShortNames::of(&Settings::of_file("expand-hosts\ndomain=lan"));
        assert_eq!(short.added_names(&hosts, 9), ["films.lan", "tv.lan"]);
        assert_eq!(short.added_names(&hosts, 1).len(), 1);
    }

    #[test]
    fn a_completed_name_has_the_hosts_of_the_short_one_and_no_wildcard() {
        let hosts = projection(
            "*.lan A 10.0.0.9; tv A 10.0.0.1; tv A 10.0.1.1; off old A 10.0.0.2; nas A 10.0.0.3; nas.lan A 10.0.0.3;\
             nas.lan A 10.0.0.4; films CNAME tv.lan; loop CNAME loop.lan; note TXT a; pc A 10.0.0.5; pc.lan CNAME nas",
        );
        let options = "expand-hosts\ndomain=lan\ndomain=iot.lan,10.0.1.0/24";
        let short = ShortNames::of(&Settings::of_file(options));
        for (name, expected) in [
            ("tv.lan", "10.0.0.1"),
            ("tv.iot.lan", "10.0.1.1"),
            ("nas.lan", "10.0.0.3 10.0.0.4"),
            ("films.lan", "10.0.0.1"),
            ("pc.lan", "CNAME"),
            ("old.lan", "*"),
            ("loop.lan", "*"),
            ("note.lan", "*"),
            ("tv.home", ""),
        ] {
            let text = |row: &&Arc<Host>| match row.address() {
                Some(address) => address.to_string(),
                None => row.data.kind().to_string(),
            };
            let found = match short.lookup(&hosts, name) {
                Lookup::Rows(rows) => rows.iter().map(text).collect::<Vec<_>>().join(" "),
                Lookup::Wildcard(_) => "*".to_owned(),
                Lookup::Empty | Lookup::Absent => String::new(),
            };
            assert_eq!(found, expected, "{name}");
        }
    }
}

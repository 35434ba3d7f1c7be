//! The names that stand for the paths beside the hosts file: for the leases, and for the DNS port.

use crate::answer::PORT_SAMPLE_ADDRESS;
use crate::check::{Path, mismatch, port_sample};
use crate::codes::rcode;
use crate::compare::{fails_validation, is_blocked};
use crate::local_domain::is_public;
use crate::query::Answer;
use crate::relay::Upstreams;
use crate::zone::{View, Zone, Zones};
use dnsmasq::{Settings, Switch};
use hosts::{Address, Data, Host, Hostname, Names};
use std::cmp::Reverse;
use std::net::Ipv4Addr;

/// A name that only one path answers, with its address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sample {
    pub path: Path,
    pub name: Hostname,
    address: Ipv4Addr,
}

/// The paths from a node to a resolver.
#[derive(Copy, Clone, Debug)]
pub struct Paths {
    /// How the resolver gets the hosts.
    pub hosts: Hosts,
    /// How the resolver gets the answers of the DNS port.
    pub records: Records,
    /// The node writes the names of leases into a file.
    pub has_second_file: bool,
}

/// How a resolver gets the hosts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Hosts {
    /// The resolver reads the hosts file, or a copy of it.
    File,
    /// The resolver is an Unbound that gets local data from the node.
    LocalData,
    /// The resolver gets only the hosts in the zones, as it gets the records.
    Zones,
    /// The resolver is an AdGuard Home that gets hosts, wildcards and CNAMEs as its DNS rewrites.
    Rewrites,
}

/// How a resolver gets the answers of the DNS port.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Records {
    /// The node has no port.
    None,
    /// The resolver forwards the name of each record, because it reads the servers file.
    ByName,
    /// The resolver forwards zones.
    ByZone,
    /// The resolver is a secondary of the zones.
    Transferred,
    /// The resolver is a router that has the records in its settings.
    Copied,
}

/// The samples of one path of leases. The path works if one is right, so a single name that the resolver has from
/// elsewhere does not fail it.
const LEASES_MAX: usize = 2;

impl Paths {
    /// The samples of all paths that carry names. Those in `failed` stay as long as they are valid: a file is written
    /// some seconds after each lease, so it may always lack the newest one. Reads all leases, and may read all rows.
    pub fn samples(
        self,
        view: &View,
        settings: Option<&Settings>,
        failed: &[Sample],
    ) -> Vec<Sample> {
        // Beside rewrites, the other paths are optional.
        if self.hosts == Hosts::Rewrites {
            return Vec::new();
        }
        let (leases, mut all) = (view.leases(), Vec::new());
        let mut rows: Vec<_> = leases.rows().iter().filter(|row| row.is_used()).collect();
        let has_failed = |address| failed.iter().any(|sample| sample.address == address);
        hosts::sort::by_key(&mut rows, |row| {
            Reverse((has_failed(row.address), row.ends))
        });
        let mut of_port = Vec::new();
        for row in rows {
            // The resolver has its own leases by their names, and the others by their names below the node.
            let Some(name) = leases.sample_name(row.address) else {
                continue;
            };
            let path = match *name == row.name {
                // The lease file of a DHCP server that was switched off.
                true if settings.is_some_and(|settings| !settings.has_dhcp()) => continue,
                // Such a resolver is no DHCP server.
                true if self.hosts == Hosts::Zones => continue,
                true => Path::DhcpServer,
                false if self.has_second_file => Path::SecondFile,
                false => {
                    of_port.push(name);
                    continue;
                }
            };
            if all.iter().filter(|one: &&Sample| one.path == path).count() < LEASES_MAX {
                let (name, address) = (name.clone(), row.address);
                all.push(Sample {
                    path,
                    name,
                    address,
                });
            }
        }
        let name = self.port_name(view, settings, &of_port);
        all.extend(name.map(|name| Sample {
            path: Path::Port,
            name,
            address: PORT_SAMPLE_ADDRESS,
        }));
        all
    }

    /// The sample of the port; `None` if no name takes that path. A resolver that gets the hosts there, too, always has a
    /// sample: in an empty cluster, nothing else shows whether it forwards.
    fn port_name(
        self,
        view: &View,
        settings: Option<&Settings>,
        leases: &[&Hostname],
    ) -> Option<Hostname> {
        let names = Names::of(view.visible());
        let has_no_other_path = self.hosts == Hosts::Zones;
        let takes_path = |row: &&Host| row.is_record() || has_no_other_path;
        let rows = || names.rows().take_while(takes_path);
        match self.records {
            Records::None | Records::Transferred | Records::Copied => return None,
            Records::ByName => {
                let is_used = rows().next().is_some()
                    || settings.is_some_and(|settings| has_relayed_host(view, settings));
                return is_used.then(|| port_sample(view.zones()));
            }
            Records::ByZone => {}
        }
        let carries = |zone: &&Zone| {
            let mut names = rows()
                .map(|row| &row.hostname)
                .chain(leases.iter().copied());
            names.any(|name| zone.contains(name.as_str()))
        };

        let samples = view.zones().iter().filter(carries).filter_map(|zone| {
            let name = port_sample(&Zones::new(vec![zone.clone()], false));
            let is_forwarded = settings.is_some_and(|it| it.forwards(zone.as_str()));
            zone.contains(name.as_str())
                .then_some((!is_forwarded, name))
        });
        // Without a servers file, dnsmasq may forward only some zones.
        let of_used_zone = samples.min().map(|(_, name)| name);
        of_used_zone.or_else(|| has_no_other_path.then(|| port_sample(view.zones())))
    }
}

/// Whether the servers file may lead a host to the port, for its other types.
fn has_relayed_host(view: &View, settings: &Settings) -> bool {
    let upstreams = Upstreams::new(settings, &[]);
    let is_relayed = |name: &str| is_public(name) && upstreams.forwards(name);
    let mut rows = view.visible().with_own_entries().zone_rows("");
    rows.any(|(name, row)| {
        let mut completed = view.short_names().full_names(name.as_str());
        !is_blocked(&row.data)
            && (is_relayed(name.as_str()) || completed.any(|full| is_relayed(&full)))
    })
}

impl Sample {
    /// What is wrong with this answer, as the end of a sentence whose subject is the resolver.
    pub fn judge(&self, answer: &Answer, settings: Option<&Settings>) -> Option<String> {
        let expected = Data::from(Address::new(self.address.into()));
        // The port has answered, and the resolver has removed the address. That concerns only names in this domain.
        let is_filtered = self.path == Path::Port
            && (answer.code, answer.data.len()) == (Some(rcode::NOERROR), 0)
            && settings.is_some_and(|settings| settings.is_on(Switch::StopDnsRebind));
        let is_right = is_filtered || answer.data.contains(&expected);
        let why = match self.path == Path::Port && fails_validation(answer, settings) {
            true => ", because DNSSEC validation rejects the unsigned answer",
            false => "",
        };
        (!is_right).then(|| mismatch(&self.name.clone().into(), answer, &[expected].into()) + why)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::{leases::with_leases, projection};

    #[test]
    fn the_port_is_sampled_in_a_zone_whose_records_the_resolver_forwards() {
        let sample = |rows, records, settings| {
            let zones = ["10.in-addr.arpa", "home", "lan"].map(|zone| zone.parse().unwrap());
            let view = View::new(&projection(rows), None, Zones::new(zones.into(), true));
            let paths = Paths {
                hosts: Hosts::File,
                records,
                has_second_file: false,
            };
            let samples = paths.samples(&view, Some(&Settings::of_file(settings)), &[]);
            let name = samples.first().map_or("", |sample| sample.name.as_str());
            name.trim_start_matches("port.router-hosts-check.")
                .to_owned()
        };
        assert_eq!(
            sample("nas.lan A 10.0.0.5; off nas.lan TXT x", Records::ByName, ""),
            ""
        );
        assert_eq!(sample("example.org TXT x", Records::ByName, ""), "home");
        assert_eq!(
            sample(
                "example.org TXT x; 1.10.in-addr.arpa PTR a.lan",
                Records::ByZone,
                ""
            ),
            ""
        );
        assert_eq!(sample("a.lan TXT x", Records::ByZone, ""), "lan");
        let forwarded = "server=/*.lan/127.0.0.1#5300";
        assert_eq!(
            sample("a.home TXT x; a.lan TXT x", Records::ByZone, forwarded),
            "lan"
        );
    }

    #[test]
    fn the_own_leases_are_sampled_only_while_the_resolver_may_serve_dhcp() {
        let paths = Paths {
            hosts: Hosts::File,
            records: Records::None,
            has_second_file: true,
        };
        let count = |settings: Option<&str>| {
            let settings = settings.map(Settings::of_file);
            paths
                .samples(&with_leases(""), settings.as_ref(), &[])
                .len()
        };
        let all = [None, Some("dhcp-range=10.0.1.1,10.0.1.9"), Some("")];
        assert_eq!(all.map(count), [2, 2, 0]);
    }

    #[test]
    fn a_sample_that_fails_the_validation_names_dnssec() {
        let sample = Sample {
            path: Path::Port,
            name: port_sample(&Zones::default()),
            address: PORT_SAMPLE_ADDRESS,
        };
        let answer = Answer {
            code: Some(rcode::SERVFAIL),
            ..Answer::default()
        };
        let text = |settings| {
            sample
                .judge(&answer, Some(&Settings::of_file(settings)))
                .unwrap()
        };
        assert!(text("dnssec").contains("DNSSEC") && !text("").contains("DNSSEC"));
    }

    #[test]
    fn rebind_protection_does_not_fail_the_port() {
        let sample = Sample {
            path: Path::Port,
            name: port_sample(&Zones::default()),
            address: PORT_SAMPLE_ADDRESS,
        };
        let is_right = |code, settings| {
            let answer = Answer {
                code: Some(code),
                ..Answer::default()
            };
            sample
                .judge(&answer, Some(&Settings::of_file(settings)))
                .is_none()
        };
        assert!(is_right(rcode::NOERROR, "stop-dns-rebind"));
        assert!(!is_right(rcode::NOERROR, "") && !is_right(rcode::NXDOMAIN, "stop-dns-rebind"));
    }
}

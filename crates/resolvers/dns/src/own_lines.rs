//! The lines with which a user has given a resolver names of its own, and which of them explains a wrong answer.
//!
//! The lines only explain. The answers decide whether something is wrong.

use crate::compare::{Compared, Row};
use crate::short_names::ShortNames;
use crate::zone::is_within;
use dnsmasq::{Directive, Key, Page, Settings, Value};
use findings::faults::resolver::Difference;
use hosts::{Address, Data, RecordType};
use std::net::IpAddr;

pub use dnsmasq::Place;

/// What one line says about one name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnLine {
    pub place: Place,
    /// In lower case, without a final dot.
    pub name: String,
    pub claim: Claim,
}

/// What a line makes the resolver do with its name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Claim {
    /// The resolver answers this address.
    Address(IpAddr),
    /// The resolver answers a record of this type; `None` for a type that the cluster cannot have.
    Record(Option<RecordType>),
    /// The resolver answers, blocks or forwards the name and all names below it.
    Domain,
}

/// The names in options of dnsmasq, each with the claim of its option.
pub fn of_dnsmasq(settings: &Settings) -> Vec<(String, Claim)> {
    settings.directives().flat_map(claims).collect()
}

/// The lines with names, among the options of dnsmasq that come from a file.
pub fn lines_of_dnsmasq(settings: &Settings) -> Vec<OwnLine> {
    let mut lines = Vec::new();
    for directive in settings.directives() {
        let Some(place) = directive.place() else {
            continue;
        };
        for (name, claim) in claims(directive) {
            lines.push(OwnLine {
                place: place.clone(),
                name,
                claim,
            });
        }
    }
    lines
}

/// The names in a line of a hosts file, unless it blocks them. A name without a dot is also one in the domain of its address.
pub fn of_hosts_line(text: &str, short_names: &ShortNames) -> Vec<(String, Claim)> {
    let mut words = text.split('#').take(1).flat_map(str::split_whitespace);
    let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
    let Some(address) = address.filter(|address| !address.is_unspecified()) else {
        return Vec::new();
    };

    let claim = Claim::Address(address);
    let domain = short_names.domain(Address::new(address));
    let mut claims = Vec::new();
    for name in words {
        if let Some(domain) = domain
            && !name.contains('.')
        {
            claims.push((canonical(&format!("{name}.{domain}")), claim));
        }
        claims.push((canonical(name), claim));
    }
    claims
}

fn claims(directive: &Directive) -> Vec<(String, Claim)> {
    match directive.value() {
        Value::HostRecord(record) => record
            .answered()
            .filter_map(|address| address.parse().ok())
            .flat_map(|address| for_each_name(&record.names, Claim::Address(address)))
            .collect(),
        Value::Cname(cname) => {
            for_each_name(&cname.aliases, Claim::Record(Some(RecordType::CNAME)))
        }
        Value::Record { name, kind } => vec![(canonical(name), Claim::Record(kind))],
        Value::Rule(rule) => rule
            .domains()
            .map(|domain| (domain, Claim::Domain))
            .collect(),
        Value::Range(_) | Value::Port(_) | Value::Path { .. } | Value::Other => Vec::new(),
    }
}

fn for_each_name(names: &[&str], claim: Claim) -> Vec<(String, Claim)> {
    names.iter().map(|name| (canonical(name), claim)).collect()
}

/// A name as [`OwnLine`] has it.
pub fn canonical(name: &str) -> String {
    name.trim().trim_end_matches('.').to_ascii_lowercase()
}

/// The line that makes the resolver answer `compared` wrongly.
///
/// `ours` is the domain of the node's own rule for the name, which wins over lines for the domains above it. `None`: the
/// name is in a hosts file, which wins over all lines for domains.
pub fn cause<'a>(
    lines: &'a [OwnLine],
    compared: &Compared,
    ours: Option<&str>,
) -> Option<&'a OwnLine> {
    let name = compared.name.hostname.as_str();
    let wrong = || compared.rows.iter().filter(|row| row.differs);
    let is_lacking = wrong().any(Row::lacks_data);
    let explains = |line: &&OwnLine| match line.claim {
        Claim::Address(ip) if wrong().any(|row| has_further(row, ip)) => true,
        Claim::Record(kind) if wrong().any(|row| Some(row.kind) == kind) => true,
        Claim::Record(Some(RecordType::CNAME)) if wrong().any(has_other_target) => true,
        // Such a line hides the other types of its name, unless a hosts file has them.
        Claim::Address(_) | Claim::Record(_) => is_lacking && ours.is_some(),
        Claim::Domain => false,
    };
    let mut at_name = lines
        .iter()
        .filter(|line| line.name == name && !compared.name.wildcard);
    if let Some(line) = at_name.find(explains) {
        return Some(line);
    }
    let ours = ours.filter(|_| is_lacking)?;
    let domains = lines.iter().filter(|line| line.claim == Claim::Domain);
    let covering =
        domains.filter(|line| is_within(name, &line.name) && is_within(&line.name, ours));
    covering.max_by_key(|line| line.name.len())
}

/// Whether the resolver has followed a CNAME that the cluster lacks.
fn has_other_target(row: &Row) -> bool {
    let mut answers = row.resolver.iter();
    answers.any(|answer| answer.alias.is_some() && answer.alias != row.cluster.alias)
}

/// Whether only the resolver has this address.
fn has_further(row: &Row, ip: IpAddr) -> bool {
    let data = Data::from(Address::new(ip));
    row.further().any(|further| *further == data)
}

impl Claim {
    /// An option of dnsmasq with such a claim, as far as a [`Page`] depends on it.
    pub fn key(self) -> Key {
        if self == Self::Record(Some(RecordType::CNAME)) {
            return Key::Cname;
        }
        Key::Other
    }
}

impl OwnLine {
    /// The line as the cause of a wrong answer, with the remedy.
    pub fn difference(&self) -> Difference {
        let place = &self.place;
        let effect = match self.claim {
            Claim::Address(_) => "gives the name another address".to_owned(),
            Claim::Record(_) => "gives the name another record".to_owned(),
            Claim::Domain => format!("decides the answers in {}", self.name),
        };
        match Page::of(&place.file, self.claim.key()) {
            Some(page) => Difference::by_hand(
                format!("the resolver's own entry in {page} {effect}"),
                format!("delete that entry in {page}"),
            ),
            None => Difference::by_hand(
                format!("the resolver's own entry in {place} {effect}"),
                "delete that line, and restart the resolver",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::projection;
    use crate::query::Answer;
    use crate::zone::{View, Zones};

    /// The number of the line that explains why the resolver answers `address` for the type A of `name`.
    fn blamed(settings: &str, name: &str, address: &str, ours: Option<&str>) -> Option<usize> {
        let lines = lines_of_dnsmasq(&Settings::of_file_at(
            "/etc/dnsmasq.conf".as_ref(),
            settings,
        ));
        let rows = projection("nas.lan A 10.0.0.5; *.apps.lan A 10.0.0.9");
        let view = View::new(&rows, None, Zones::new(Vec::new(), true));
        let mut compared = Compared::new(&view, name.parse().unwrap());
        let data = address
            .split_whitespace()
            .map(|it| Address::parse(it).unwrap().into());
        compared.rows[0].resolver = Some(Answer {
            data: data.collect(),
            ..Answer::default()
        });
        compared.rows[0].differs = true;
        cause(&lines, &compared, ours).map(|it| it.place.line)
    }

    #[test]
    fn a_line_claims_each_name_and_address_that_dnsmasq_answers() {
        let cname = Claim::Record(Some(RecordType::CNAME));
        let address = |text: &str| Claim::Address(text.parse().unwrap());
        for (line, expected) in [
            ("cname=a,B,target", vec![("a", cname), ("b", cname)]),
            ("cname=a,b,target,60", vec![("a", cname), ("b", cname)]),
            ("cname=a,target,60", vec![("a", cname)]),
            (
                "host-record=a,10.0.0.1,10.0.0.2,fd00::1",
                vec![("a", address("10.0.0.2")), ("a", address("fd00::1"))],
            ),
            (
                "dns-rr=a,16,0161",
                vec![("a", Claim::Record(Some(RecordType::TXT)))],
            ),
        ] {
            let claims = of_dnsmasq(&Settings::of_file(line));
            let found: Vec<_> = claims
                .iter()
                .map(|(name, claim)| (name.as_str(), *claim))
                .collect();
            assert_eq!(found, expected, "{line}");
        }
    }

    #[test]
    fn a_short_name_gets_the_domain_of_its_network_in_either_order_of_the_options() {
        for options in [
            "expand-hosts\ndomain=lan\ndomain=iot.lan,10.2.0.0/24",
            "expand-hosts\ndomain=iot.lan,10.2.0.0/24\ndomain=lan",
        ] {
            let short_names = ShortNames::of(&Settings::of_file(options));
            let full_name = |line| of_hosts_line(line, &short_names).remove(0).0;
            assert_eq!(full_name("10.1.0.8 nas"), "nas.lan");
            assert_eq!(full_name("10.2.0.7 cam"), "cam.iot.lan");
        }
    }

    #[test]
    fn a_line_of_a_generated_file_is_named_by_its_page() {
        let line = OwnLine {
            place: Place {
                file: std::path::Path::new("/tmp/hosts/dhcp.cfg01411c").into(),
                line: 8,
            },
            name: "nas.lan".to_owned(),
            claim: Claim::Address([10, 0, 0, 7].into()),
        };
        let expected = Difference::by_hand(
            "the resolver's own entry in LuCI's Network > DHCP and DNS gives the name another address",
            "delete that entry in LuCI's Network > DHCP and DNS",
        );
        assert_eq!(line.difference(), expected);
    }

    #[test]
    fn only_a_line_that_can_cause_the_answer_is_named() {
        let settings = "local=/lan/\nhost-record=NAS.lan,10.0.0.5\nhost-record=nas,nas.lan.,10.0.0.6,60\naddress=/apps.lan/10.0.0.1";
        for (name, answer, ours, line) in [
            ("nas.lan", "10.0.0.5 10.0.0.6", None, Some(3)),
            ("nas.lan", "10.0.0.5 10.0.0.7", None, None),
            ("nas.lan", "", None, None),
            ("*.apps.lan", "10.0.0.1", Some("apps.lan"), Some(4)),
            ("*.apps.lan", "10.0.0.1 10.0.0.9", Some("apps.lan"), None),
        ] {
            assert_eq!(
                blamed(settings, name, answer, ours),
                line,
                "{name} {answer}"
            );
        }
        assert_eq!(
            blamed("local=/lan/", "*.apps.lan", "", Some("apps.lan")),
            None
        );
        assert_eq!(
            blamed("local=/lan/", "*.apps.lan", "", Some("lan")),
            Some(1)
        );
    }
}

//! The lines with which a user has given a resolver names of its own, and which of them explains a wrong answer.
//!
//! The lines only explain. The answers decide whether something is wrong.

use crate::compare::{Compared, Row};
use crate::zone::is_within;
use dnsmasq::Settings;
use findings::faults::resolver::Difference;
use hosts::{Address, Data, RecordType};
use std::fmt;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

/// What one line says about one name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnLine {
    pub place: Place,
    /// In lower case, without a final dot.
    pub name: String,
    pub claim: Claim,
}

/// A line of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    pub file: Arc<Path>,
    /// Counted from 1.
    pub line: usize,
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

/// The directories whose files Pi-hole and OpenWrt generate from their own settings.
const GENERATED: [&str; 3] = ["/etc/pihole", "/tmp/hosts", "/var/etc"];

/// The names in options of dnsmasq, each with the claim of its option.
pub fn of_dnsmasq(settings: &Settings) -> Vec<(String, Claim)> {
    let mut claims = Vec::new();
    let mut add = |name: &str, claim| claims.push((canonical(name), claim));
    for value in settings.values("host-record") {
        let words = || value.split(',').map(str::trim);
        let is_name = |word: &&str| word.parse::<IpAddr>().is_err() && word.parse::<u32>().is_err();
        // dnsmasq keeps one address of each family.
        for address in words().filter_map(|word| word.parse().ok()).take(2) {
            for name in words().filter(is_name) {
                add(name, Claim::Address(address));
            }
        }
    }
    for (option, kind) in [
        ("cname", "CNAME"),
        ("txt-record", "TXT"),
        ("mx-host", "MX"),
        ("srv-host", "SRV"),
        ("ptr-record", "PTR"),
        ("caa-record", "CAA"),
    ] {
        for name in settings
            .values(option)
            .filter_map(|it| it.split(',').next())
        {
            add(name, Claim::Record(kind.parse().ok()));
        }
    }
    for option in ["address", "server", "local"] {
        let rules = settings.values(option);
        let lists = rules.filter_map(|value| Some(value.strip_prefix('/')?.rsplit_once('/')?.0));
        for domain in lists.flat_map(|list| list.split('/')) {
            add(domain.trim_start_matches(['*', '.']), Claim::Domain);
        }
    }
    claims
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

/// Whether only the resolver has this address.
fn has_further(row: &Row, ip: IpAddr) -> bool {
    let data = Data::from(Address::new(ip));
    let is_answered = row
        .resolver
        .iter()
        .any(|answer| answer.data.contains(&data));
    is_answered && !row.cluster.data.contains(&data)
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
        // The directory of a Pi-hole in a container can be anywhere.
        let is_generated = GENERATED.iter().any(|it| place.file.starts_with(it))
            || place.file.ends_with("custom.list");
        let remedy = match is_generated {
            true => "delete that entry in the settings from which the file is generated",
            false => "delete that line, and restart the resolver",
        };
        Difference::by_hand(
            format!("the resolver's own entry in {place} {effect}"),
            remedy,
        )
    }
}

impl fmt::Display for Place {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{}", self.file.display(), self.line)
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
        let mut lines = Vec::new();
        for (line, text) in (1..).zip(settings.lines()) {
            let file = Path::new("/etc/dnsmasq.conf").into();
            let place = Place { file, line };
            let claims = of_dnsmasq(&Settings::of_file(text)).into_iter();
            lines.extend(claims.map(|(name, claim)| OwnLine {
                place: place.clone(),
                name,
                claim,
            }));
        }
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

//! What the resolver answers before `dns connect` changes it, so that the command finds an answer that it has broken.
//!
//! `dns_compare` asks and judges. But connecting is meant to bring the data of the cluster, so only a
//! difference that leaves a question without records counts here.

use super::find::Resolver;
use dns::check::{asked, shown};
use dns::own_lines::Claim;
use dns_compare::{Answer, Difference, NoReply, Questions, RateLimit, SavedAnswers, Server};
use hosts::{Hostname, RecordName, RecordType};
use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;

/// The answers of one resolver.
#[derive(Default)]
pub(super) struct Answers {
    saved: SavedAnswers,
    rate_limit: Option<RateLimit>,
}

/// An answer that is gone. The display is the end of a sentence whose subject is the resolver.
pub(super) struct Loss(Difference);

impl Answers {
    /// Asks for the first names in the settings of `resolver`, and for a public name. It leaves out the names that are
    /// `intended` to change; that function also learns whether the answer is from another server.
    pub(super) async fn of(
        resolver: &Resolver,
        address: SocketAddr,
        intended: impl Fn(&Hostname, bool) -> bool,
    ) -> Self {
        let Some(claims) = resolver.kind.adapter().claims(resolver) else {
            return Self::default();
        };
        let server = resolver.server(address);
        let mut saved = match SavedAnswers::ask(server, questions(claims), &|_, _| ()).await {
            Ok(saved) => saved,
            // A resolver without answers has none to lose.
            Err(NoReply { .. }) => return Self::default(),
        };
        // An empty answer matters only for a name that has data of another type.
        saved.retain_names(|name, answer| {
            let is_intended =
                Hostname::parse(name).is_ok_and(|name| intended(&name, !answer.is_authoritative));
            answer.has_records() && !is_intended
        });
        Self {
            saved,
            rate_limit: server.rate_limit,
        }
    }

    /// Asks again, and returns the worst loss.
    pub(super) async fn loss(&self, address: SocketAddr) -> Option<Loss> {
        let server = Server {
            address,
            rate_limit: self.rate_limit,
        };
        let comparison = self.saved.compare(server, &|_, _| ()).await;
        let mut differences = comparison.differences.into_iter();
        differences
            .find(|one| is_loss(&one.before, &one.after))
            .map(Loss)
    }
}

/// An empty answer that becomes NXDOMAIN has lost no data. dnsmasq gives either beside an `address=` line of the user.
fn is_loss(before: &Answer, after: &Answer) -> bool {
    !after.has_records() && (before.has_records() || after.is_failure())
}

/// The addresses and the own type of each name, and of one name below each domain.
fn questions(claims: Vec<(String, Claim)>) -> Questions {
    let mut questions = Vec::new();
    let mut counts = BTreeMap::<String, usize>::new();
    let mut taken = 0;
    let public = (PUBLIC_NAME.to_owned(), Claim::Record(None));
    for (text, claim) in [public].into_iter().chain(claims) {
        let Ok(hostname) = Hostname::parse(&text) else {
            continue;
        };
        let domain = text.split_once('.').map_or("", |(_, domain)| domain);
        let count = counts.entry(domain.to_owned()).or_default();
        if *count == NAMES_OF_DOMAIN_MAX || taken == NAMES_MAX {
            continue;
        }
        *count += 1;
        taken += 1;

        let mut names = vec![hostname.clone()];
        match claim {
            Claim::Record(Some(kind)) => questions.push((hostname, kind)),
            Claim::Domain => names.extend(asked(&RecordName {
                hostname,
                wildcard: true,
            })),
            _ => {}
        }
        for name in names {
            questions.extend([RecordType::A, RecordType::AAAA].map(|kind| (name.clone(), kind)));
        }
    }
    Questions::exactly(questions.into_iter().map(|(name, kind)| {
        (
            name.as_str().to_owned(),
            dns_compare::RecordType(kind.number()),
        )
    }))
}

impl Loss {
    /// The name that was asked for.
    pub(super) fn name(&self) -> &str {
        &self.0.name
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Difference {
            name,
            record_type,
            before,
            after,
            ..
        } = &self.0;
        write!(
            out,
            "answered {} {record_type} with {after} instead of {before}",
            shown(name)
        )
    }
}

/// The most names that are asked for, and the most in one domain. They share Pi-hole's rate limit with the questions
/// of a setup.
const NAMES_MAX: usize = 60;
const NAMES_OF_DOMAIN_MAX: usize = 8;

/// A name that exists on the Internet (RFC 2606).
const PUBLIC_NAME: &str = "example.com";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_answer_is_lost_only_by_a_failure() {
        let with_code = |code| Answer {
            code: Some(code),
            ..Answer::default()
        };
        let [empty, unknown, refused] = [0, 3, 5].map(with_code);
        let address = Answer {
            data: ["10.0.0.7".to_owned()].into(),
            ..empty.clone()
        };
        for (before, after, expected) in [
            (&empty, &unknown, false),
            (&empty, &refused, true),
            (&address, &empty, true),
            (&empty, &address, false),
        ] {
            assert_eq!(is_loss(before, after), expected, "{before} {after}");
        }
    }
}

//! Compares the resolver of a node that has joined with the first one of its site.

use super::facts::cluster;
use super::facts::site::{Peer, Site};
use super::find::Resolver;
use crate::User;
use crate::system::files::published;
use crate::system::own_node::OwnNode;
use dns::domain_rules::DomainRules;
use dns_compare::{
    Answer, Comparison, Difference, Questions, RateLimit, SavedAnswers, Server, Source,
};
use dnsmasq::Settings;
use findings::connection::ResolverKind;
use hosts::{Hostname, counted};
use node_config::config::Config;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::timeout;

/// Notes the result; nothing unless both nodes have a resolver. It cannot fail, because the setup must go on.
///
/// The names of the first machine are not compared, because a later step of the setup adds them.
pub(crate) async fn with_first(user: &impl User) {
    let Ok(OwnNode { config, .. }) = OwnNode::find() else {
        return;
    };
    let Some(own) = config.resolver else { return };
    let site = Site::ask(&config).await;
    let Some(first) = site.peers.first() else {
        if let Some(cause) = &site.unknown {
            user.note(&format!(
                "Whether this machine answers like the others is unknown: {cause}."
            ));
        }
        return;
    };

    let unknown = |cause: &str| {
        format!(
            "Whether this machine answers like {} is unknown: {cause}.",
            first.name
        )
    };
    let has_adguard = [config.connection.kind, first.kind].contains(&Some(ResolverKind::AdGuard));
    let text = match timeout(TIME_MAX, compare(&config, own, first, user)).await {
        Ok(Ok(comparison)) => summary(&comparison, first, has_adguard),
        Ok(Err(failure)) => unknown(&failure.message),
        Err(_) => unknown("the answers take too long"),
    };
    text.lines().for_each(|line| user.note(line));
}

async fn compare(
    config: &Config,
    own: SocketAddr,
    first: &Peer,
    user: &impl User,
) -> Result<Comparison, Failure> {
    let Some(address) = first.address else {
        return Err(Failure::of(
            reasons::RESOLVER_SILENT,
            "its node has a name instead of an IP address",
        ));
    };
    let resolver = Resolver::find(None);
    let questions = Questions::of(&[source(config, resolver.as_ref(), first).await?]);
    let progress = user.progress("comparing the answers");
    let theirs = Server {
        address,
        rate_limit: Some(RATE_LIMIT),
    };
    let saved = SavedAnswers::ask_briefly(theirs, questions, &progress).await;
    let mut saved = saved.map_err(|cause| Failure::of(reasons::RESOLVER_SILENT, cause))?;
    let unanswered = saved.unanswered();
    let machine_names = machine_names(resolver.as_ref(), first);
    saved.retain_names(|name, _| !machine_names.contains(name));
    let ours = Server {
        address: own,
        rate_limit: resolver.and_then(|resolver| resolver.server(own).rate_limit),
    };
    let mut comparison = saved.compare(ours, &progress).await;
    comparison.unanswered += unanswered;
    comparison
        .differences
        .retain(|difference| !points_to_machine(difference, &machine_names));
    Ok(comparison)
}

/// The names that one of the resolvers answers with its own machine, whatever its files say.
fn machine_names(own: Option<&Resolver>, first: &Peer) -> BTreeSet<String> {
    let mut names = Vec::new();
    if let Some(own) = own {
        names.extend(own.kind.adapter().reserved_names(own));
    }
    if first.kind == Some(ResolverKind::PiHole) {
        let settings = Settings::of_file(&first.rules.lines().join("\n"));
        names.extend(dns::compare::own_names(&settings, &first.name));
    }
    let names = names.iter().map(Hostname::as_str);
    names
        .chain(["localhost", "pi.hole"])
        .map(str::to_owned)
        .collect()
}

/// Whether it is about the reverse name that Pi-hole gives to the addresses of its machine.
fn points_to_machine(difference: &Difference, machine_names: &BTreeSet<String>) -> bool {
    let answers = [&difference.before, &difference.after];
    is_reverse(&difference.name)
        && answers
            .iter()
            .any(|answer| !answer.data.is_disjoint(machine_names))
}

/// The rules of both resolvers and the names of the cluster, as settings of dnsmasq. A sample prefers the first lines.
async fn source(config: &Config, own: Option<&Resolver>, first: &Peer) -> Result<Source, Failure> {
    let own = own.map(|resolver| DomainRules::of(&resolver.settings));
    let named = |name: &str| format!("host-record={name}");
    let mut lines = vec![named(AD_NAME)];
    for rules in own.iter().chain([&first.rules]) {
        lines.extend(rules.lines());
        lines.extend(
            rules
                .routes
                .iter()
                .map(|(domain, _)| domain.as_str())
                .filter(|domain| domain.contains('.'))
                .map(named),
        );
    }
    lines.extend(first.own_names.iter().map(|name| named(name)));
    lines.extend(
        cluster::records()
            .await?
            .iter()
            .map(|row| named(&row.name().to_string())),
    );
    for host in published(&config.hosts_path)? {
        lines.extend(
            host.names()
                .map(|name| format!("{} {}", host.data, name.as_str())),
        );
    }
    Ok(Source {
        file: "the names of the cluster".to_owned(),
        text: lines.join("\n"),
    })
}

fn summary(comparison: &Comparison, first: &Peer, has_adguard: bool) -> String {
    let name = &first.name;
    let mut lacks_blocking = false;
    let mut differing = BTreeSet::new();
    let mut lines = Vec::new();
    for difference in &comparison.differences {
        let Difference {
            name: asked,
            record_type,
            before,
            after,
            ..
        } = difference;
        let line = format!("  {asked} {record_type}: {before} at {name}, {after} here");
        tracing::info!("{line}");
        if asked == AD_NAME {
            lacks_blocking |= is_blocked(before) && has_real_address(after);
        } else if dns::is_within(asked, AD_NAME) {
            continue;
        }
        let is_expected = has_adguard && is_limit_of_rewrites(difference);
        if !is_expected && matters(difference) && differing.insert(asked) {
            lines.push(line);
        }
    }

    let result = match lines.len() {
        0 if comparison.is_same() => "the records are the same.".to_owned(),
        0 => "no difference that harms a device.".to_owned(),
        count @ ..=SHOWN_MAX => format!("they differ for {}.", counted(count, "name")),
        count => format!("they differ for {count} names, such as:"),
    };
    lines.truncate(SHOWN_MAX);
    lines.insert(
        0,
        format!(
            "Compared {} with {name}: {result}",
            counted(comparison.compared, "answer")
        ),
    );
    if comparison.unanswered > 0 {
        let questions = counted(comparison.unanswered, "question");
        lines.push(format!(
            "{questions} had no answer from {name}, and could not be compared."
        ));
    }
    if lacks_blocking && first.is_preferred {
        lines.push(format!("Only {name} blocks ads."));
    } else if lacks_blocking {
        lines.push(format!("Only {name} blocks ads. So that it holds the virtual IP whenever it can, use --prefer with `vip add` there."));
    }
    lines.join("\n")
}

/// Resolvers differ in how they deny a name, and in how many names they give an address.
fn matters(difference: &Difference) -> bool {
    let Difference {
        name,
        before,
        after,
        ..
    } = difference;
    if is_reverse(name) && !before.data.is_disjoint(&after.data) {
        return false;
    }
    before.has_records() || after.has_records()
}

/// Rewrites give no reverse names, which the setup has said, and only the addresses of a CNAME, which are compared.
fn is_limit_of_rewrites(difference: &Difference) -> bool {
    let is_cname = difference.record_type.0 == hosts::RecordType::CNAME.number();
    let is_one_sided = difference.before.data.is_empty() || difference.after.data.is_empty();
    is_one_sided && (is_cname || is_reverse(&difference.name))
}

fn is_reverse(name: &str) -> bool {
    name.ends_with(".in-addr.arpa") || name.ends_with(".ip6.arpa")
}

/// A denial or an error proves nothing, because it can come from another upstream server.
fn is_blocked(answer: &Answer) -> bool {
    answer.addresses().next().is_some() && !has_real_address(answer)
}

fn has_real_address(answer: &Answer) -> bool {
    answer
        .addresses()
        .any(|ip| !ip.is_unspecified() && !ip.is_loopback())
}

/// A name that the usual block lists have.
const AD_NAME: &str = "doubleclick.net";

/// Half of Pi-hole's default, because the limit of the other resolver is unknown. It also bounds the sample.
const RATE_LIMIT: RateLimit = RateLimit {
    queries: 500,
    interval: Duration::from_mins(1),
};

const TIME_MAX: Duration = Duration::from_secs(30);

/// The most differences that are shown without `-v`.
const SHOWN_MAX: usize = 5;

#[cfg(test)]
mod tests {
    use super::*;

    fn attic() -> Peer {
        Peer {
            name: "attic".to_owned(),
            ..Peer::default()
        }
    }

    #[test]
    fn the_summary_counts_the_unanswered_questions() {
        let comparison = Comparison {
            unanswered: 2,
            ..Comparison::default()
        };
        let text = summary(&comparison, &attic(), false);
        assert!(
            text.contains("2 questions had no answer from attic"),
            "{text}"
        );
    }

    #[test]
    fn the_limits_of_rewrites_are_no_differences() {
        let comparison = Comparison {
            differences: vec![
                lost("1.0.0.10.in-addr.arpa", hosts::RecordType::PTR, "nas.lan"),
                lost("files.lan", hosts::RecordType::CNAME, "nas.lan"),
                lost("printer.lan", hosts::RecordType::A, "10.0.0.2"),
            ],
            ..Comparison::default()
        };
        for (has_adguard, expected) in [(true, "for 1 name."), (false, "for 3 names.")] {
            let text = summary(&comparison, &attic(), has_adguard);
            assert!(
                text.contains(expected) && text.contains("printer.lan"),
                "{text}"
            );
        }
    }

    #[test]
    fn only_pi_hole_answers_the_names_of_its_machine_by_itself() {
        for (kind, expected) in [(ResolverKind::PiHole, true), (ResolverKind::Dnsmasq, false)] {
            let first = Peer {
                name: "attic".into(),
                kind: Some(kind),
                rules: DomainRules::parse(&["domain=lan".into()]),
                ..Peer::default()
            };
            let names = machine_names(None, &first);
            assert_eq!(names.contains("attic.lan"), expected);
            let pointer = lost("1.0.0.10.in-addr.arpa", hosts::RecordType::PTR, "attic");
            assert_eq!(points_to_machine(&pointer, &names), expected);
        }
    }

    fn lost(name: &str, kind: hosts::RecordType, data: &str) -> Difference {
        Difference {
            name: name.into(),
            record_type: dns_compare::RecordType(kind.number()),
            origin: None,
            before: Answer {
                data: [data.into()].into(),
                ..Answer::default()
            },
            after: Answer::default(),
            effect: dns_compare::Effect::Lost,
        }
    }

    #[test]
    fn only_a_null_address_shows_blocking() {
        for (address, expected) in [
            (Some("0.0.0.0"), true),
            (Some("203.0.113.1"), false),
            (None, false),
        ] {
            let mut answer = Answer::default();
            answer.data.extend(address.map(String::from));
            assert_eq!(is_blocked(&answer), expected);
        }
    }
}

//! The warnings about a router that transfers or forwards domains. Some need an answer of the router.

use super::row::is_within;
use cluster::network::Network;
use dns::local_domain::is_private;
use dns::query::{Answer, Question};
use dns::rcode;
use futures::future::join;
use hosts::trust::Router;
use hosts::{Hostname, Projection, RecordType};
use node_config::config::DNS_ZONES_MAX;
use proto::concurrent::join_all;
use std::time::Duration;
use tokio::time::timeout;

const ANSWER_TIME: Duration = Duration::from_secs(2);

/// The rows among which a host is looked for.
const ROWS_READ_MAX: usize = 1000;

/// The first label of a name that no host has.
const UNKNOWN: &str = "router-hosts-loop-test";

/// `omitted` are the domains with names that the router does not get.
pub(super) async fn find(
    network: &dyn Network,
    router: &Router,
    omitted: &[String],
    hosts: &Projection,
) -> Vec<String> {
    let (hidden, looping) = join(
        hidden_names(network, router),
        looping(network, router, hosts),
    )
    .await;
    let public = public_zones(router, &router.domains).map(|domains| {
        format!(
            "the router answers {domains} from the cluster alone, which hides all names that the Internet has there: if \
             there are any, add it again with only the subdomain of your hosts"
        )
    });
    let all = [left_out(router, omitted), public, hidden, looping];
    all.into_iter().flatten().collect()
}

fn left_out(router: &Router, omitted: &[String]) -> Option<String> {
    omitted.first()?;
    let all = [&router.domains[..], omitted].concat();
    let (more, remedy) = match all.len() > DNS_ZONES_MAX {
        true => (
            " and perhaps others",
            format!("a --domain for each of at most {DNS_ZONES_MAX} domains"),
        ),
        false => ("", format!("`--domain {}`", all.join(" --domain "))),
    };
    let price = public_zones(router, omitted)
        .map(|it| format!("; that hides the names that the Internet has in {it}"));
    Some(format!(
        "the router does not get the names in {}{more}: to include them, add it again with {remedy}{}",
        omitted.join(", "),
        price.unwrap_or_default()
    ))
}

/// The list of those `domains` in which a secondary would hide names of the Internet.
fn public_zones(router: &Router, domains: &[String]) -> Option<String> {
    let is_public = |domain: &&str| !is_private(domain) && !is_within(domain, "arpa");
    let public = Vec::from_iter(domains.iter().map(String::as_str).filter(is_public));
    (router.kind.is_secondary() && !public.is_empty()).then(|| public.join(", "))
}

/// A router's own name shows the domain in which its DHCP devices have theirs.
async fn hidden_names(network: &dyn Network, router: &Router) -> Option<String> {
    let question = Question::names(1, router.address.ip()).ok()?;
    let names = question
        .reply(&exchange(network, router, &question).await?)
        .ok()?
        .names;
    let (name, domain) = names
        .iter()
        .map(Hostname::as_str)
        .find_map(|name| Some((name, router.domains.iter().find(|it| is_within(name, it))?)))?;
    let effect = match router.kind.is_secondary() {
        true => "the cluster's zone hides",
        false => "forwarding can hide",
    };
    Some(format!(
        "the router calls itself {name}, and {effect} the names that its DHCP devices have in {domain}: give its DHCP \
         server another domain"
    ))
}

/// A resolver that has the router as its upstream server returns a query for an unknown name, and no answer comes.
async fn looping(network: &dyn Network, router: &Router, hosts: &Projection) -> Option<String> {
    // A router that is off, or does not forward yet, may be silent for other reasons.
    let rows = router
        .domains
        .iter()
        .flat_map(|it| hosts.zone_rows(it))
        .take(ROWS_READ_MAX);
    let mut plain = rows.filter(|(_, row)| !row.is_record() && row.policy.is_none());
    let (name, host) = plain.next().filter(|_| !router.kind.is_secondary())?;
    let known = ask(network, router, name.as_str(), host.data.kind()).await;
    known.filter(Answer::has_records)?;
    let answers = router.domains.iter().map(|domain| async move {
        let answer = ask(
            network,
            router,
            &format!("{UNKNOWN}.{domain}"),
            RecordType::A,
        )
        .await;
        let code = answer.and_then(|it| it.code);
        (!matches!(code, Some(rcode::NOERROR | rcode::NXDOMAIN))).then_some(domain.as_str())
    });
    let domains = Vec::from_iter(join_all(answers).await.into_iter().flatten());
    (!domains.is_empty()).then(|| {
        format!(
            "the router gives no answer for an unknown name in {}, as if the query loops between it and a node's \
             resolver: run `router-hosts dns connect --apply --local {}` on each machine that it forwards to",
            domains.join(", "),
            domains.join(" --local ")
        )
    })
}

async fn ask(
    network: &dyn Network,
    router: &Router,
    name: &str,
    kind: RecordType,
) -> Option<Answer> {
    let question = Question::records(1, &Hostname::parse(name).ok()?, kind).ok()?;
    question
        .answer(&exchange(network, router, &question).await?)
        .ok()
}

/// Asks over UDP, as a device does.
async fn exchange(network: &dyn Network, router: &Router, question: &Question) -> Option<Vec<u8>> {
    let reply = network.exchange(router.address, question.bytes());
    timeout(ANSWER_TIME, reply).await.ok()?.ok()
}

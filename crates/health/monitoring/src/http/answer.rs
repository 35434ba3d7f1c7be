//! Answers one request.

use crate::http::checks::{self, Check};
use crate::http::query::Query;
use crate::http::{Node, metrics, status};
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{ALLOW, CONTENT_TYPE, HOST, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};
use proto::metadata::{NEEDLESS_CLAIMS, PREFERRED, RESOLVER_LOADING};

pub(super) type Answer = Response<Full<Bytes>>;

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";
/// The text format of Prometheus.
const EXPOSITION: &str = "text/plain; version=0.0.4; charset=utf-8";

const PATHS: &str = "the paths are /livez, /readyz, /healthz, /status, /version and /metrics\n";

/// Answers the request with this head.
pub(super) async fn answer(node: &Node, head: Parts) -> Answer {
    if !is_for(node, &head) {
        let why = "the Host header is no name of this node\n";
        return answer_with(StatusCode::MISDIRECTED_REQUEST, TEXT, why);
    }
    if head.method != Method::GET && head.method != Method::HEAD {
        let mut refusal = answer_with(StatusCode::METHOD_NOT_ALLOWED, TEXT, "use GET\n");
        let allowed = HeaderValue::from_static("GET, HEAD");
        refusal.headers_mut().insert(ALLOW, allowed);
        return refusal;
    }
    let query = match Query::parse(head.uri.query().unwrap_or_default()) {
        Ok(query) => query,
        Err(why) => return answer_with(StatusCode::BAD_REQUEST, TEXT, format!("{why}\n")),
    };
    match head.uri.path() {
        "/livez" => checked(&query, checks::live(node).await),
        "/readyz" => checked(&query, checks::ready(node).await),
        "/healthz" => health(node, &query).await,
        "/status" => answer_with(StatusCode::OK, JSON, status::status(node)),
        "/version" => answer_with(StatusCode::OK, JSON, status::version()),
        "/metrics" => answer_with(StatusCode::OK, EXPOSITION, metrics::page(node).await),
        _ => answer_with(StatusCode::NOT_FOUND, TEXT, PATHS),
    }
}

/// The checks of the names. Headers tell `vip run` that a pause of the resolver is no failure now, which claims to end,
/// and which addresses prefer this machine.
async fn health(node: &Node, query: &Query) -> Answer {
    let mut answer = checked(query, checks::names(node, query).await);
    let cluster = &node.sources.cluster;
    let applied = cluster.handles.applied.borrow().projection.revision();
    if let Some(resolver) = &cluster.board.resolver
        && resolver.borrow().is_loading(applied)
    {
        let value = HeaderValue::from_static("true");
        answer.headers_mut().insert(RESOLVER_LOADING, value);
    }
    for (name, addresses) in [
        (NEEDLESS_CLAIMS, needless_claims(node)),
        (PREFERRED, preferred(node)),
    ] {
        if !addresses.is_empty()
            && let Ok(value) = HeaderValue::from_str(&addresses.join(","))
        {
            answer.headers_mut().insert(name, value);
        }
    }
    answer
}

/// The addresses that prefer this machine.
fn preferred(node: &Node) -> Vec<String> {
    let reports = node.sources.cluster.board.vips.borrow();
    let preferring = reports.iter().flatten().filter(|(own, _)| own.is_preferred);
    preferring.map(|(own, _)| own.address.clone()).collect()
}

/// The addresses that this machine has claimed from a holder whose resolver was silent. That holder's rank shows such a fault.
fn needless_claims(node: &Node) -> Vec<String> {
    let cluster = &node.sources.cluster;
    let reports = cluster.board.vips.borrow().clone().unwrap_or_default();
    let mut addresses = Vec::new();
    for (own, _) in reports {
        if own.rank < u32::from(diagnosis::rank::CLAIMED) {
            continue;
        }
        let is_explained = cluster
            .polled()
            .iter()
            .filter(|other| other.id != cluster.handles.id)
            .filter(|other| own.earlier_holder.is_empty() || other.name == own.earlier_holder)
            .flat_map(|other| &other.vips)
            .any(|report| report.address == own.address && report.was_silent_as_holder);
        if is_explained {
            addresses.push(own.address);
        }
    }
    addresses
}

/// Whether the request is for this node. A browser always sends a `Host` header; some load balancers do not.
fn is_for(node: &Node, head: &Parts) -> bool {
    let Some(host) = head.headers.get(HOST) else {
        return true;
    };
    let is_own = |host| node.sources.cluster.is_own_host(host, &[&node.listen]);
    host.to_str().is_ok_and(is_own)
}

/// The result of checks: 200 if all that count succeed, else 503. The text names failed ones, or all if it is verbose.
fn checked(query: &Query, checks: Vec<Check>) -> Answer {
    let names: Vec<_> = checks.iter().map(|check| check.name).collect();
    let mut excluded = query.exclude.iter();
    if let Some(unknown) = excluded.find(|name| !names.contains(&name.as_str())) {
        let why = format!(
            "`{unknown}` is unknown: the checks are {}\n",
            names.join(", ")
        );
        return answer_with(StatusCode::BAD_REQUEST, TEXT, why);
    }
    let counted = |check: &&Check| !query.exclude.iter().any(|name| name == check.name);
    let counted: Vec<_> = checks.iter().filter(counted).collect();
    let has_failed = counted.iter().any(|check| check.problem.is_some());
    let shown = counted
        .iter()
        .filter(|check| query.verbose || check.problem.is_some());
    let lines: String = shown.map(|check| format!("{check}\n")).collect();
    match has_failed {
        true => answer_with(StatusCode::SERVICE_UNAVAILABLE, TEXT, lines),
        false if query.verbose => answer_with(StatusCode::OK, TEXT, lines),
        false => answer_with(StatusCode::OK, TEXT, "ok\n"),
    }
}

fn answer_with(status: StatusCode, kind: &'static str, text: impl Into<Bytes>) -> Answer {
    let mut answer = Response::new(Full::new(text.into()));
    *answer.status_mut() = status;
    let kind = HeaderValue::from_static(kind);
    answer.headers_mut().insert(CONTENT_TYPE, kind);
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(query: &str) -> StatusCode {
        let check = |name, problem: Option<&str>| Check {
            name,
            problem: problem.map(str::to_owned),
        };
        let checks = vec![check("file", None), check("hooks", Some("exit status 1"))];
        checked(&Query::parse(query).unwrap(), checks).status()
    }

    #[test]
    fn an_excluded_check_does_not_count_and_an_unknown_one_is_refused() {
        assert_eq!(status("verbose"), StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(status("exclude=file"), StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(status("exclude=hooks"), StatusCode::OK);
        assert_eq!(status("exclude=hook"), StatusCode::BAD_REQUEST);
    }
}

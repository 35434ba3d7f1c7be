//! Has the nodes ask each resolver and router for an Internet name. The status has that result only for a virtual IP.

use crate::Client;
use proto::CheckPath;
use proto::cluster::{CompareRequest, Comparison, NodeStatus, Router, router_report};
use reports::doctor::{Advice, Doctor, Level};
use reports::failure::{Exit, Failure};
use reports::status::Status;
use std::time::Duration;

/// Adds an item to `doctor` for each resolver that gets no answer, or was not asked. The nodes reuse results that are
/// younger than `age_max`.
///
/// # Errors
/// The user has interrupted the call.
pub async fn try_internet(
    client: &mut Client,
    status: &Status,
    age_max: Duration,
    doctor: &mut Doctor,
) -> Result<(), Failure> {
    if !status.answer.nodes.iter().any(needs_test) && status.routers.is_empty() {
        return Ok(());
    }
    let request = CompareRequest {
        internet: true,
        age_seconds_max: age_max.as_secs(),
        ..CompareRequest::default()
    };
    match client.compare(request).await {
        Ok(results) => doctor.todo.extend(advice(status, &results)),
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        Err(failure) => {
            let text = format!("No Internet name was tried: {}", failure.message);
            doctor.todo.push(Advice::new(Level::Suggestion, text, None));
        }
    }
    hosts::sort::by_key(&mut doctor.todo, |item| item.level as u8);
    Ok(())
}

pub(super) fn advice(status: &Status, results: &[Comparison]) -> Vec<Advice> {
    let mut all = Vec::new();
    for node in status.answer.nodes.iter().filter(|node| needs_test(node)) {
        let result = results.iter().find(|result| result.id == node.id);
        let servers = node
            .resolver
            .iter()
            .flat_map(|check| &check.upstream_servers);
        all.extend(judge(
            &format!("The resolver of {}", node.name),
            result,
            servers,
        ));
    }
    for router in status
        .answer
        .routers
        .iter()
        .filter(|router| replies(router))
    {
        let mut of_routers = results.iter().flat_map(|result| &result.routers);
        let result = of_routers.find(|result| result.name == router.name);
        let copy = router.report.iter().flat_map(|report| &report.copy);
        let servers = copy.flat_map(|copy| &copy.upstream_servers);
        all.extend(judge(
            &format!("The router {}", router.name),
            result,
            servers,
        ));
    }
    all
}

/// False if the status already has the cause of a failure, or the user has said that the network has no Internet.
fn needs_test(node: &NodeStatus) -> bool {
    let Some(check) = &node.resolver else {
        return false;
    };
    let is_known = node
        .vips
        .iter()
        .any(|vip| vip.no_upstream_check || vip.upstream_answers == Some(false));
    !is_known && !check.lacks_upstream && check.failing_path() != CheckPath::Resolver
}

fn replies(router: &Router) -> bool {
    use router_report::State::{Silent, Unchecked};
    router
        .report
        .iter()
        .any(|report| !matches!(report.state(), Silent | Unchecked))
}

fn judge<'a>(
    subject: &str,
    result: Option<&Comparison>,
    servers: impl Iterator<Item = &'a String>,
) -> Option<Advice> {
    let Some(is_answered) = result.and_then(|result| result.upstream_answers) else {
        let text = format!("{subject} was not asked for an Internet name: its node is busy");
        return Some(Advice::new(Level::Suggestion, text, None));
    };
    if is_answered {
        return None;
    }
    let servers = Vec::from_iter(servers.map(String::as_str));
    let upstream = if servers.is_empty() {
        "the upstream servers in its settings".to_owned()
    } else {
        format!("its upstream servers ({})", servers.join(", "))
    };
    let text = format!(
        "{subject} gets no answer for an Internet name. Check {upstream}, and the connection to the Internet"
    );
    Some(Advice::new(Level::Risk, text, None))
}

//! The policy of a host in tables.

use hosts::format::PolicyRecord;
use hosts::limits::CHECK_INTERVAL;
use std::time::Duration;

/// The parts of a policy that differ from their defaults: `site berlin, order 2, tcp:5432, every 200ms, drained`.
pub(crate) fn summary(policy: &PolicyRecord) -> String {
    let PolicyRecord {
        policy_site: site,
        policy_priority: priority,
        policy_check: check,
        policy_interval_ms: interval,
        policy_timeout_ms: timeout,
        policy_mode: mode,
        policy_drained: drained,
    } = policy;
    let parts = [
        site.as_ref().map(|site| format!("site {site}")),
        priority.map(|order| format!("order {order}")),
        check.clone(),
    ];
    let parts = parts.into_iter().flatten();
    let parts = parts.chain(settings(*interval, *timeout, *mode));
    let drained = (*drained == Some(true)).then(|| "drained".to_owned());
    parts.chain(drained).collect::<Vec<_>>().join(", ")
}

/// The interval, the timeout and the mode, if they differ from their defaults.
pub(super) fn settings(
    interval_ms: Option<u32>,
    timeout_ms: Option<u32>,
    mode: Option<&str>,
) -> Vec<String> {
    let time = |millis: u32| Duration::from_millis(millis.into());
    let timeout = timeout_ms.filter(|_| timeout_ms != interval_ms).map(time);
    let interval = interval_ms.map(time).filter(|it| *it != CHECK_INTERVAL);
    let parts = [
        interval.map(|interval| format!("every {interval:?}")),
        timeout.map(|timeout| format!("timeout {timeout:?}")),
        mode.filter(|mode| *mode != "failback").map(str::to_owned),
    ];
    parts.into_iter().flatten().collect()
}

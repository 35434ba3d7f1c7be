//! The policy of a host in tables.

use hosts::format::PolicyRecord;
use hosts::limits::CHECK_INTERVAL;
use std::time::Duration;

/// The parts of a policy that differ from their defaults: `site berlin, order 2, tcp:5432, every 200ms, drained`.
pub(crate) fn summary(policy: &PolicyRecord) -> String {
    let (interval, timeout) = (policy.policy_interval_ms, policy.policy_timeout_ms);
    let mut parts = Vec::new();
    parts.extend(policy.policy_site.iter().map(|site| format!("site {site}")));
    parts.extend(policy.policy_priority.map(|order| format!("order {order}")));
    parts.extend(
        policy
            .policy_lists
            .iter()
            .map(|lists| format!("also {lists}")),
    );
    parts.extend(policy.policy_check.clone());
    parts.extend(settings(interval, timeout, policy.policy_mode));
    parts.extend((policy.policy_drained == Some(true)).then(|| "drained".to_owned()));
    parts.join(", ")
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

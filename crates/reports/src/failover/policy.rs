//! The policy of a host in tables, and the options of its check.

use super::FailoverMode;
use crate::status::some;
use hosts::limits::CHECK_INTERVAL;
use hosts_formats::PolicyRecord;
use proto::v1;
use serde::Serialize;
use std::time::Duration;

/// The options of a check that differ from their defaults.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct CheckOptions {
    /// The HTTP statuses that pass, such as `200-299,401`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<String>,
    /// The text that the reply must have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub contains: Option<String>,
    /// The `Host` and the TLS server name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// How long probes must fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub down_after_ms: Option<u32>,
    /// The text that a TCP check sends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send: Option<String>,
}

impl From<&v1::Check> for CheckOptions {
    fn from(check: &v1::Check) -> Self {
        let texts = [&check.status, &check.contains, &check.host, &check.send];
        Self::new(
            texts.map(|it| it.clone().unwrap_or_default()),
            check.down_after_ms,
        )
    }
}

impl CheckOptions {
    /// Its columns in CSV.
    pub(super) const FIELDS: [&str; 5] = ["status", "contains", "host", "down_after_ms", "send"];

    pub(super) fn new(texts: [String; 4], down_after_ms: Option<u32>) -> Self {
        let [status, contains, host, send] = texts.map(some);
        Self {
            status,
            contains,
            host,
            down_after_ms,
            send,
        }
    }

    /// A few words for each option.
    pub(super) fn words(&self) -> impl Iterator<Item = String> {
        let time = |millis: u32| Duration::from_millis(millis.into());
        let parts = [
            self.status.as_ref().map(|it| format!("status {it}")),
            self.send.as_ref().map(|text| format!("send `{text}`")),
            self.contains.as_ref().map(|it| format!("contains `{it}`")),
            self.host.as_ref().map(|it| format!("host {it}")),
            self.down_after_ms
                .map(|it| format!("down after {:?}", time(it))),
        ];
        parts.into_iter().flatten()
    }
}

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
    let options = policy.options.clone().unwrap_or_default();
    let options = CheckOptions {
        status: options.policy_status,
        contains: options.policy_contains,
        host: options.policy_host,
        down_after_ms: options.policy_down_after_ms,
        send: options.policy_send,
    };
    parts.extend(options.words());
    let mode = policy.policy_mode.map(FailoverMode::from);
    parts.extend(settings(interval, timeout, mode));
    parts.extend((policy.policy_drained == Some(true)).then(|| "drained".to_owned()));
    parts.join(", ")
}

/// The interval, the timeout and the mode, if they differ from their defaults.
pub(super) fn settings(
    interval_ms: Option<u32>,
    timeout_ms: Option<u32>,
    mode: Option<FailoverMode>,
) -> Vec<String> {
    let time = |millis: u32| Duration::from_millis(millis.into());
    let timeout = timeout_ms.filter(|_| timeout_ms != interval_ms).map(time);
    let interval = interval_ms.map(time).filter(|it| *it != CHECK_INTERVAL);
    let parts = [
        interval.map(|interval| format!("every {interval:?}")),
        timeout.map(|timeout| format!("timeout {timeout:?}")),
        mode.filter(|mode| *mode != FailoverMode::Failback)
            .map(String::from),
    ];
    parts.into_iter().flatten().collect()
}

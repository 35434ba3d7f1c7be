//! The status that a file sink reports.

use crate::v1;
use hosts::Timestamp;

/// The reported status of a sink. It is only displayed, so invalid numbers are dropped, and texts are truncated to 64
/// characters without control characters.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SinkState {
    /// The time of its last successful write.
    pub last_success: Option<Timestamp>,
    /// The number of failed writes since then.
    pub consecutive_failures: u32,
    /// The contract version of its renderer.
    pub contract_version: String,
    /// The `change_id` of the set in its file.
    pub rendered_change_id: String,
    /// Whether the last reload of its resolver failed.
    pub reload_failed: bool,
    /// The time of the last successful reload.
    pub last_reload_success: Option<Timestamp>,
}

impl SinkState {
    /// Whether its last write or reload failed.
    pub const fn is_failing(&self) -> bool {
        self.consecutive_failures > 0 || self.reload_failed
    }
}

impl From<v1::SinkStatus> for SinkState {
    fn from(
        v1::SinkStatus {
            last_success_unix,
            consecutive_failures,
            contract_version,
            rendered_change_id,
            reload_failed,
            last_reload_success_unix,
        }: v1::SinkStatus,
    ) -> Self {
        Self {
            last_success: unix_seconds(last_success_unix),
            consecutive_failures: u32::try_from(consecutive_failures).unwrap_or(0),
            contract_version: sanitized(&contract_version),
            rendered_change_id: sanitized(&rendered_change_id),
            reload_failed,
            last_reload_success: unix_seconds(last_reload_success_unix),
        }
    }
}

/// Converts seconds since 1970; 0 means never.
fn unix_seconds(seconds: i64) -> Option<Timestamp> {
    let seconds = u64::try_from(seconds).ok().filter(|seconds| *seconds > 0)?;
    seconds.checked_mul(1000).map(Timestamp::from_millis)
}

fn sanitized(text: &str) -> String {
    let shown = text.chars().filter(|c| !c.is_control());
    shown.take(TEXT_CHARS).collect()
}

/// The length of a `change_id`.
const TEXT_CHARS: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sink_status_is_converted() {
        let state = SinkState::from(v1::SinkStatus {
            last_success_unix: 1_795_197_600,
            consecutive_failures: 3,
            contract_version: "1".into(),
            rendered_change_id: "ab".into(),
            reload_failed: false,
            last_reload_success_unix: 0,
        });
        let at = Timestamp::from_millis(1_795_197_600_000);
        assert_eq!(
            (state.last_success, state.last_reload_success),
            (Some(at), None)
        );
        assert_eq!((state.consecutive_failures, state.is_failing()), (3, true));
        assert_eq!(
            (&*state.contract_version, &*state.rendered_change_id),
            ("1", "ab")
        );
        assert!(!SinkState::default().is_failing());
        let reload_failed = true;
        assert!(
            SinkState {
                reload_failed,
                ..Default::default()
            }
            .is_failing()
        );
    }

    #[test]
    fn invalid_values_are_dropped_or_truncated() {
        let state = SinkState::from(v1::SinkStatus {
            last_success_unix: -1,
            consecutive_failures: -1,
            contract_version: "1\u{1b}[2J\n".into(),
            rendered_change_id: "x".repeat(100_000),
            reload_failed: false,
            last_reload_success_unix: i64::MAX,
        });
        let expected = SinkState {
            contract_version: "1[2J".into(),
            rendered_change_id: "x".repeat(64),
            ..Default::default()
        };
        assert_eq!(state, expected);
    }
}

//! Disks with slow flushes. A change is answered only after a majority has flushed it.

use cluster::stalled_disk::STALLED_AFTER;
use proto::cluster::NodeStatus;
use std::time::Duration;

/// From this duration on, a user notices the wait for a flush.
const SLOW_MS: u32 = 100;

/// From this duration on, flushes are an alarm: some machines always need more than [`SLOW_MS`].
const ALARMING_MS: u32 = 500;

/// Returns the duration of a flush in milliseconds, if it is an alarm.
pub(super) fn alarming(node: &NodeStatus) -> Option<u32> {
    node.flush_ms.filter(|ms| *ms >= ALARMING_MS)
}

/// Returns a remark that names the node and the duration, if its flushes are slow. A disk that has stalled is a problem,
/// which its node reports.
pub(super) fn remark(node: &NodeStatus) -> Option<String> {
    let is_slow =
        |ms: &u32| *ms >= SLOW_MS && Duration::from_millis(u64::from(*ms)) < STALLED_AFTER;
    let flush_ms = node.flush_ms.filter(is_slow)?;
    Some(format!(
        "the disk of {} needs {flush_ms} ms per flush, which can delay changes",
        node.name
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_disk_is_named_with_the_duration_of_a_flush() {
        let remark_at = |flush_ms| {
            remark(&NodeStatus {
                name: "attic".into(),
                flush_ms,
                ..Default::default()
            })
        };
        assert_eq!(remark_at(None), None);
        assert_eq!(remark_at(Some(99)), None);
        assert_eq!(
            remark_at(Some(200)).as_deref(),
            Some("the disk of attic needs 200 ms per flush, which can delay changes")
        );
        assert_eq!(remark_at(Some(5000)), None);
    }

    #[test]
    fn a_disk_that_makes_changes_wait_is_an_alarm_also_if_it_has_stalled() {
        let alarming_at = |flush_ms| {
            alarming(&NodeStatus {
                flush_ms,
                ..Default::default()
            })
        };
        assert_eq!(alarming_at(Some(499)), None);
        assert_eq!(alarming_at(Some(500)), Some(500));
        assert_eq!(alarming_at(Some(60_000)), Some(60_000));
    }
}

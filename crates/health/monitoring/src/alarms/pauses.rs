//! Problems that come and go. A problem that returns within [`ALARM_OVER`] is the same one, and keeps its beginning.

use super::{Alarm, AlarmKind};
use crate::limits::ALARM_OVER;
use hosts::sort;
use std::collections::BTreeMap;
use tokio::time::Instant;

/// The problems that have just ended, each with the time of the first poll without it, by id.
#[derive(Debug, Default)]
pub(crate) struct Pauses(BTreeMap<String, (Alarm, Instant)>);

impl Pauses {
    /// Records the poll at `now`, and gives its `alarms` that have returned their earlier beginning.
    pub(crate) fn note(&mut self, before: &[Alarm], alarms: &mut [Alarm], now: Instant) {
        self.0.retain(|_, (_, over)| now < *over + ALARM_OVER);
        for alarm in &mut *alarms {
            if let Some((earlier, over)) = self.0.remove(&alarm.id) {
                let pause = (now - over).as_secs();
                (alarm.since, alarm.began) = (earlier.since, earlier.began);
                alarm.returns = earlier.returns;
                // This limits the list: an earlier pause matters only if it was longer.
                alarm.returns.retain(|(_, longer)| *longer > pause);
                alarm.returns.push((now, pause));
            }
        }
        let present = sort::set(alarms.iter().map(|it| &it.id));
        // A verdict has waited for its recovery already. Under load, a healthy hosts file is often late for a moment.
        let may_return = |it: &&Alarm| !it.kind.is_about_names() && it.kind != AlarmKind::FileLate;
        let ended = before.iter().filter(|it| !present.contains(&it.id));
        for alarm in ended.filter(may_return) {
            self.0.insert(alarm.id.clone(), (alarm.clone(), now));
        }
    }
}

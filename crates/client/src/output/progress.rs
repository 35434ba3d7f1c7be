//! Progress bars on standard error; hidden with `--quiet`, or if it is not a terminal.

use super::Output;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use std::io::{self, IsTerminal as _};
use std::time::Duration;

impl Output {
    /// A progress bar for sending `bytes`.
    pub fn progress(&self, bytes: u64) -> ProgressBar {
        self.bar(
            bytes,
            "{spinner} {msg} {bar:30} {bytes}/{total_bytes} {elapsed}",
        )
    }

    /// A progress bar for a run that takes `time`.
    pub fn running(&self, time: Duration) -> ProgressBar {
        self.bar(time.as_secs(), "{spinner} {pos}/{len} s  {msg}")
    }

    /// A progress bar for `count` items; `what` is its label.
    pub fn counting(&self, count: usize, what: &'static str) -> ProgressBar {
        let count = u64::try_from(count).unwrap_or(u64::MAX);
        let bar = self.bar(count, "{spinner} {msg} {bar:30} {pos}/{len}");
        bar.set_message(what);
        bar
    }

    /// A counter of bytes whose total is unknown; `what` is its label. It disappears when it is dropped.
    pub fn receiving(&self, what: &'static str) -> ProgressBar {
        let bar = self.bar(u64::MAX, "{spinner} {msg} {bytes} {elapsed}");
        bar.with_message(what).with_finish(ProgressFinish::AndClear)
    }

    /// A spinner with the label `what`. It disappears when it is dropped.
    pub fn waiting(&self, what: &'static str) -> ProgressBar {
        let bar = self.bar(1, "{spinner} {msg} {elapsed}");
        bar.with_message(what).with_finish(ProgressFinish::AndClear)
    }

    fn bar(&self, length: u64, template: &str) -> ProgressBar {
        if self.is_quiet() || !io::stderr().is_terminal() {
            return ProgressBar::hidden();
        }
        let bar = ProgressBar::new(length);
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style);
        }
        bar.enable_steady_tick(Duration::from_millis(120));
        bar
    }
}

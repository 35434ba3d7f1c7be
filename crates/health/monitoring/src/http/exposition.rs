//! Writes metrics in the text format of Prometheus, version 0.0.4.

use raft_store::histogram::{BOUNDS_MS, Histogram};
use std::fmt::Display;

/// The names and values of labels.
pub(super) type Labels<'a> = &'a [(&'a str, &'a str)];

/// A page with metrics. Samples belong to the metric that was begun last.
#[derive(Debug, Default)]
pub(super) struct Page {
    text: String,
    /// The full name of that metric.
    name: String,
}

impl Page {
    /// Begins a metric whose samples only grow.
    pub(super) fn counter(&mut self, name: &str, help: &str) -> &mut Self {
        self.begin("counter", format!("router_hosts_{name}"), help)
    }

    /// Begins a metric whose samples go up and down.
    pub(super) fn gauge(&mut self, name: &str, help: &str) -> &mut Self {
        self.begin("gauge", format!("router_hosts_{name}"), help)
    }

    /// Begins a histogram of durations.
    pub(super) fn histogram(&mut self, name: &str, help: &str) -> &mut Self {
        self.begin("histogram", format!("router_hosts_{name}"), help)
    }

    /// Begins a metric about the process, which has the name that all programs use.
    pub(super) fn process_gauge(&mut self, name: &str, help: &str) -> &mut Self {
        self.begin("gauge", format!("process_{name}"), help)
    }

    fn begin(&mut self, kind: &str, name: String, help: &str) -> &mut Self {
        self.text
            .push_str(&format!("# HELP {name} {help}\n# TYPE {name} {kind}\n"));
        self.name = name;
        self
    }

    /// Adds a sample.
    pub(super) fn sample(&mut self, labels: Labels<'_>, value: impl Display) -> &mut Self {
        self.line("", labels, value)
    }

    /// Adds a sample without labels.
    pub(super) fn value(&mut self, value: impl Display) -> &mut Self {
        self.sample(&[], value)
    }

    /// Adds a sample without labels: 1 or 0.
    pub(super) fn is(&mut self, holds: bool) -> &mut Self {
        self.value(u8::from(holds))
    }

    /// Adds the buckets, the sum and the number of durations.
    pub(super) fn durations(&mut self, labels: Labels<'_>, durations: &Histogram) -> &mut Self {
        let counts = durations.cumulative();
        let bounds = BOUNDS_MS.iter().map(|ms| seconds(*ms)).map(Some);
        for (bound, count) in bounds.chain([None]).zip(counts) {
            let bound = bound.map_or_else(|| "+Inf".to_owned(), |bound| bound.to_string());
            let mut labels = labels.to_vec();
            labels.push(("le", bound.as_str()));
            self.line("_bucket", &labels, count);
        }
        let [.., all] = counts;
        self.line("_sum", labels, durations.sum().as_secs_f64());
        self.line("_count", labels, all)
    }

    fn line(&mut self, suffix: &str, labels: Labels<'_>, value: impl Display) -> &mut Self {
        self.text.push_str(&self.name);
        self.text.push_str(suffix);
        for (n, (name, text)) in labels.iter().enumerate() {
            self.text.push(if n == 0 { '{' } else { ',' });
            self.text.push_str(&format!("{name}=\"{}\"", escaped(text)));
        }
        if !labels.is_empty() {
            self.text.push('}');
        }
        self.text.push_str(&format!(" {value}\n"));
        self
    }

    /// The complete text.
    pub(super) fn into_text(self) -> String {
        self.text
    }
}

/// Milliseconds as seconds.
pub(super) fn seconds(ms: u64) -> f64 {
    std::time::Duration::from_millis(ms).as_secs_f64()
}

fn escaped(text: &str) -> String {
    text.replace('\\', r"\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn labels_are_escaped() {
        let mut page = Page::default();
        page.gauge("hook_failing", "Whether it fails.")
            .sample(&[("hook", "a \"b\"\\\n"), ("n", "1")], 1);
        let text = "# HELP router_hosts_hook_failing Whether it fails.\n\
                    # TYPE router_hosts_hook_failing gauge\n\
                    router_hosts_hook_failing{hook=\"a \\\"b\\\"\\\\\\n\",n=\"1\"} 1\n";
        assert_eq!(page.into_text(), text);
    }

    #[test]
    fn a_histogram_has_its_buckets_sum_and_count() {
        let durations = Histogram::default();
        durations.observe(Duration::from_millis(20));
        durations.observe(Duration::from_secs(6));
        let mut page = Page::default();
        page.histogram("flush_seconds", "Flushes.")
            .durations(&[], &durations);
        let text = page.into_text();
        for line in [
            "router_hosts_flush_seconds_bucket{le=\"0.001\"} 0\n",
            "router_hosts_flush_seconds_bucket{le=\"0.025\"} 1\n",
            "router_hosts_flush_seconds_bucket{le=\"5\"} 1\n",
            "router_hosts_flush_seconds_bucket{le=\"+Inf\"} 2\n",
            "router_hosts_flush_seconds_sum 6.02\n",
            "router_hosts_flush_seconds_count 2\n",
        ] {
            assert!(text.contains(line), "{line} is not in {text}");
        }
    }
}

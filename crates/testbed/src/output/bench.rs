//! Reports of load tests and of the commands around them.

use reports::table::{Table, records};
use reports::{Csv, Page, Report};
use serde::Serialize;

/// The measurements of a load test.
#[derive(Serialize, Clone, PartialEq, Debug)]
pub(crate) struct BenchReport {
    pub(crate) ended: EndReason,
    /// Excludes the wait for calls in flight at the end.
    pub(crate) seconds: f64,
    pub(crate) writers: usize,
    pub(crate) readers: usize,
    pub(crate) via: String,
    pub(crate) nodes: Vec<String>,
    /// Per node.
    pub(crate) connections: usize,
    pub(crate) payload_bytes: usize,
    pub(crate) prefix: String,
    pub(crate) run: String,
    pub(crate) latency: Vec<Latency>,
    /// The longest time without an acknowledged write; `None` if the run had no writers.
    pub(crate) longest_gap_ms: Option<f64>,
    /// Start of the gap, in seconds from the start of the run.
    pub(crate) longest_gap_at_s: Option<f64>,
    /// Failed attempts, and calls that were given up.
    pub(crate) errors: Vec<BenchError>,
    /// Calls without an answer 5 s after the end.
    pub(crate) unfinished: usize,
    pub(crate) leader_changes: u64,
    /// The last term seen.
    pub(crate) term: Option<u64>,
}

/// Why a run ended.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug)]
#[serde(rename_all = "lowercase")]
pub(crate) enum EndReason {
    Time,
    Interrupted,
}

/// Latencies of the calls of one kind.
#[derive(Serialize, Clone, PartialEq, Debug)]
pub(crate) struct Latency {
    pub(crate) kind: &'static str,
    pub(crate) count: u64,
    pub(crate) per_second: f64,
    pub(crate) p50_ms: f64,
    pub(crate) p95_ms: f64,
    pub(crate) p99_ms: f64,
    pub(crate) max_ms: f64,
}

/// How often calls of one kind failed for one reason.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct BenchError {
    pub(crate) kind: &'static str,
    pub(crate) reason: String,
    pub(crate) count: u64,
}

impl Report for BenchReport {
    fn table(&self, page: Page) -> String {
        let Self {
            seconds,
            writers,
            readers,
            via,
            prefix,
            run,
            nodes,
            latency,
            errors,
            unfinished,
            leader_changes,
            ..
        } = self;
        let mut text = format!(
            "{writers} writers via {via}, {readers} readers, {} nodes, {seconds:.1} s{}; hosts {prefix}-{run}-…\n\n",
            nodes.len(),
            match self.ended {
                EndReason::Time => "",
                EndReason::Interrupted => " (interrupted)",
            }
        );
        text.push_str(&latencies(page, latency));
        text.push('\n');
        if let (Some(gap), Some(at)) = (self.longest_gap_ms, self.longest_gap_at_s) {
            text.push_str(&format!(
                "longest gap without an acknowledged write: {gap:.1} ms, at {at:.1} s\n"
            ));
        }
        text.push_str(&format!("leader changes seen: {leader_changes}\n"));
        if *unfinished > 0 {
            text.push_str(&format!(
                "calls without an answer at the end: {unfinished}\n"
            ));
        }
        match errors.is_empty() {
            true => text.push_str("errors: none\n"),
            false => text.push_str("errors:\n"),
        }
        for BenchError {
            kind,
            reason,
            count,
        } in errors
        {
            text.push_str(&format!("  {kind} {reason}: {count}\n"));
        }
        text
    }

    fn csv(&self) -> Vec<Vec<String>> {
        csv(&self.latency)
    }
}

/// The latency of fsync.
#[derive(Serialize, Clone, PartialEq, Debug)]
pub(crate) struct DiskReport {
    pub(crate) directory: String,
    /// Written before each fsync.
    pub(crate) bytes: usize,
    pub(crate) latency: Vec<Latency>,
}

impl Report for DiskReport {
    fn table(&self, page: Page) -> String {
        let (bytes, directory) = (self.bytes, &self.directory);
        let table = latencies(page, &self.latency);
        format!("appends of {bytes} bytes with fdatasync in {directory}\n\n{table}")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        csv(&self.latency)
    }
}

/// The result of `bench verify`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct VerifyReport {
    pub(crate) acknowledged: usize,
    pub(crate) found: usize,
    pub(crate) lost: Vec<LostWrite>,
}

/// An acknowledged write that is missing or differs.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct LostWrite {
    pub(crate) request_id: String,
    pub(crate) id: String,
    pub(crate) hostname: String,
    pub(crate) ip_address: String,
    pub(crate) revision: u64,
    /// `missing`, or what exists instead.
    pub(crate) problem: String,
}

impl Report for VerifyReport {
    fn table(&self, page: Page) -> String {
        let (found, acknowledged) = (self.found, self.acknowledged);
        let text = format!("{found} of {acknowledged} acknowledged writes are there\n");
        if self.lost.is_empty() {
            return text;
        }
        let table = Table::of(&self.lost)
            .fixed("HOSTNAME", |write| &write.hostname)
            .fixed("IP", |write| &write.ip_address)
            .fixed("ID", |write| &write.id)
            .fixed("REVISION", |write| write.revision)
            .spare("REQUEST", |write| &write.request_id)
            .flowing("PROBLEM", |write| &write.problem);
        format!("{text}\n{}", table.text(page))
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&LOST_WRITE, &self.lost)
    }
}

/// The fields of a [`LostWrite`], in the order of the columns.
const LOST_WRITE: [&str; 6] = [
    "hostname",
    "ip_address",
    "id",
    "revision",
    "request_id",
    "problem",
];

/// The result of `bench clean`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct CleanReport {
    pub(crate) prefix: String,
    pub(crate) deleted: usize,
}

impl Report for CleanReport {
    const CSV: Csv = Csv::Keys(&["prefix", "deleted"]);

    fn table(&self, _: Page) -> String {
        let Self { prefix, deleted } = self;
        format!("deleted {deleted} hosts of the prefix {prefix}\n")
    }
}

fn latencies(page: Page, rows: &[Latency]) -> String {
    Table::of(rows)
        .fixed("KIND", |row| row.kind)
        .fixed("COUNT", |row| row.count)
        .fixed("PER SECOND", |row| format!("{:.1}", row.per_second))
        .fixed("P50 MS", |row| format!("{:.2}", row.p50_ms))
        .fixed("P95 MS", |row| format!("{:.2}", row.p95_ms))
        .fixed("P99 MS", |row| format!("{:.2}", row.p99_ms))
        .fixed("MAX MS", |row| format!("{:.2}", row.max_ms))
        .text(page)
}

fn csv(rows: &[Latency]) -> Vec<Vec<String>> {
    Table::of(rows)
        .fixed("kind", |row| row.kind)
        .fixed("count", |row| row.count)
        .fixed("per_second", |row| format!("{:.3}", row.per_second))
        .fixed("p50_ms", |row| format!("{:.3}", row.p50_ms))
        .fixed("p95_ms", |row| format!("{:.3}", row.p95_ms))
        .fixed("p99_ms", |row| format!("{:.3}", row.p99_ms))
        .fixed("max_ms", |row| format!("{:.3}", row.max_ms))
        .csv()
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::{json, table};

    const PIPE: Page = Page {
        width: None,
        color: false,
    };

    fn report() -> BenchReport {
        BenchReport {
            ended: EndReason::Interrupted,
            seconds: 12.5,
            writers: 8,
            readers: 4,
            via: "leader".into(),
            nodes: vec!["a:1".into(), "b:2".into()],
            connections: 1,
            payload_bytes: 40,
            prefix: "bench".into(),
            run: "0000002a".into(),
            latency: vec![
                Latency {
                    kind: "add",
                    count: 12_345,
                    per_second: 987.654_321,
                    p50_ms: 1.234_5,
                    p95_ms: 2.0,
                    p99_ms: 33.337,
                    max_ms: 1200.0,
                },
                Latency {
                    kind: "get",
                    count: 7,
                    per_second: 0.56,
                    p50_ms: 0.5,
                    p95_ms: 0.5,
                    p99_ms: 0.5,
                    max_ms: 0.5,
                },
            ],
            longest_gap_ms: Some(1201.25),
            longest_gap_at_s: Some(3.0),
            errors: vec![BenchError {
                kind: "add",
                reason: "UNREACHABLE".into(),
                count: 3,
            }],
            unfinished: 1,
            leader_changes: 1,
            term: Some(3),
        }
    }

    fn verified() -> VerifyReport {
        VerifyReport {
            acknowledged: 3,
            found: 2,
            lost: vec![LostWrite {
                request_id: "bench-0000002a-7".into(),
                id: "01ARYZ6S41TSV4RRFFQ69G5FAV".into(),
                hostname: "bench-0000002a-7.test".into(),
                ip_address: "198.18.0.7".into(),
                revision: 41,
                problem: "missing".into(),
            }],
        }
    }

    #[test]
    fn a_report_matches_the_golden_files() {
        assert_eq!(report().table(PIPE), include_str!("golden/bench.txt"));
        assert_eq!(json(&report()), include_str!("golden/bench.json"));
        assert_eq!(
            table::csv(&report().csv()),
            include_str!("golden/bench.csv")
        );
    }

    #[test]
    fn a_run_without_errors_reports_none() {
        let calm = BenchReport {
            ended: EndReason::Time,
            writers: 0,
            longest_gap_ms: None,
            longest_gap_at_s: None,
            errors: Vec::new(),
            unfinished: 0,
            leader_changes: 0,
            ..report()
        };
        let text = calm.table(PIPE);
        assert!(
            text.ends_with("leader changes seen: 0\nerrors: none\n"),
            "{text}"
        );
        assert!(!text.contains("gap"));
    }

    #[test]
    fn lost_writes_are_listed() {
        assert_eq!(verified().table(PIPE), include_str!("golden/verified.txt"));
        assert_eq!(json(&verified()), include_str!("golden/verified.json"));
        let rows = verified().csv();
        assert_eq!(rows[0].len(), rows[1].len());
    }

    #[test]
    fn latencies_fit_into_80_columns() {
        let narrow = Page {
            width: Some(80),
            color: false,
        };
        let text = latencies(narrow, &report().latency);
        assert!(
            text.lines().all(|line| line.chars().count() <= 80),
            "{text}"
        );
    }
}

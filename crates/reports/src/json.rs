//! Reports and failures as JSON, which is complete and stable across versions.

use crate::Report;
use crate::failure::{Failure, FileLine, FileLines};
use serde::Serialize;
use std::io::{self, Write as _};

/// A report as indented JSON, with a line end.
pub fn json(report: &impl Report) -> String {
    as_json(serde_json::to_string_pretty(report))
}

/// Writes a report as indented JSON, with a line end.
///
/// # Errors
/// Those of `out`.
pub fn write_json(report: &impl Report, out: impl io::Write) -> io::Result<()> {
    let mut out = io::BufWriter::with_capacity(WRITE_BYTES, out);
    serde_json::to_writer_pretty(&mut out, report)?;
    out.write_all(b"\n")?;
    out.flush()
}

/// Size of one write: the capacity of a pipe on Linux.
const WRITE_BYTES: usize = 64 * 1024;

/// A value as one line of JSON, with a line end.
pub fn json_line(value: &impl Serialize) -> String {
    as_json(serde_json::to_string(value))
}

/// Serialization of reports cannot fail: their keys are strings.
fn as_json(text: serde_json::Result<String>) -> String {
    text.unwrap_or_else(|_| "null".to_owned()) + "\n"
}

/// A failure as one line of JSON, with a line end.
pub fn failure_as_json(failure: &Failure) -> String {
    #[derive(Serialize)]
    struct Whole<'a> {
        error: Parts<'a>,
    }
    #[derive(Serialize)]
    struct Parts<'a> {
        code: u8,
        reason: &'a str,
        message: &'a str,
        hint: Option<&'a str>,
        #[serde(flatten, skip_serializing_if = "Option::is_none")]
        lines: Option<Lines<'a>>,
    }
    #[derive(Serialize)]
    struct Lines<'a> {
        lines: &'a [FileLine],
        lines_total: usize,
    }
    let Failure {
        exit,
        reason,
        message,
        hint,
        lines: FileLines { shown, total },
    } = failure;
    let error = Parts {
        code: *exit as u8,
        reason,
        message,
        hint: hint.as_deref(),
        lines: (*total > 0).then_some(Lines {
            lines: shown,
            lines_total: *total,
        }),
    };
    as_json(serde_json::to_string(&Whole { error }))
}

//! The errors of an import, as statuses and as responses that name the lines of the file.

use super::{ImportFailure, wire};
use crate::api::call::Call;
use crate::api::{grpc_status, metadata};
use hosts::error_chain::chain;
use hosts::limits::LISTED_MAX;
use hosts_formats::{ParseError, ParseErrors, ParseFault, Place};
use node_config::limits;
use proto::Reason;
use proto::convert::import_line;
use proto::v1;
use std::fmt::{Display, Write as _};
use tonic::{Code, Status};

/// This node lacks the memory for an import. `NODE_TOO_SMALL` would also tell a client that no earlier attempt was
/// applied, which only the leader knows.
pub(super) fn too_small(call: &Call, why: impl Display) -> Status {
    let reason = match metadata::request_since(&call.metadata) {
        Ok(Some(_)) => Reason::TooLarge,
        _ => Reason::NodeTooSmall,
    };
    grpc_status::refused(Code::ResourceExhausted, reason, why)
}

/// The import can be sent to another node at once, because nothing was read.
pub(super) fn too_many_imports(memory: Option<u64>) -> Status {
    let message = format!(
        "this node is busy with {}; nothing was imported",
        hosts::counted(limits::imports_at_once(memory), "other import")
    );
    grpc_status::refused(Code::Unavailable, Reason::Busy, message)
}

pub(super) fn truncated(bytes: usize, how: &str) -> Status {
    grpc_status::refused(
        Code::InvalidArgument,
        Reason::Truncated,
        format!("the file {how} after {bytes} bytes, without a last chunk; nothing was imported"),
    )
}

pub(super) fn unreadable(errors: &ParseErrors) -> ImportFailure {
    let ParseErrors { shown, total } = errors;
    let lines = shown.iter().map(invalid_line);
    let response = error_response(&errors.to_string(), lines.collect(), *total);
    let message = with_lines(errors.to_string(), &response.lines);
    let too_large =
        |fault: &ParseFault| matches!(fault, ParseFault::FileTooLarge | ParseFault::TooManyRows);
    let status = if shown.iter().any(|error| too_large(&error.fault)) {
        grpc_status::too_large(message)
    } else {
        grpc_status::refused(Code::InvalidArgument, Reason::InvalidFile, message)
    };
    let lines = Some(Box::new(response));
    ImportFailure { lines, status }
}

pub(super) fn invalid_line(ParseError { place, fault }: &ParseError) -> v1::ImportLine {
    import_line(*place, fault.reason(), chain(fault))
}

/// The response for a rejected file. Earlier clients read only the texts.
pub(super) fn error_response(
    summary: &str,
    lines: Vec<v1::ImportLine>,
    total: usize,
) -> v1::ImportHostsResponse {
    let texts = lines.iter().take(LISTED_MAX).map(text);
    v1::ImportHostsResponse {
        failed: wire(total),
        error: Some(summary.to_owned()),
        validation_errors: texts.collect(),
        lines,
        lines_total: wire(total),
        ..Default::default()
    }
}

/// Appends the first lines to the summary, for clients that show only the status.
pub(super) fn with_lines(mut summary: String, lines: &[v1::ImportLine]) -> String {
    for line in lines.iter().take(PROBLEMS_IN_MESSAGE) {
        // Writing to a String cannot fail.
        let _infallible = write!(summary, "\n{}", text(line));
    }
    summary
}

fn text(line: &v1::ImportLine) -> String {
    let v1::ImportLine {
        line,
        record,
        reason: _,
        message,
    } = line;
    let (line, record) = (*line, *record);
    format!("{}: {message}", Place { line, record })
}

/// How many lines a status contains: it is sent in HTTP/2 headers, whose size is limited.
const PROBLEMS_IN_MESSAGE: usize = 10;

//! The lines in the `hosts` blocks of a Corefile, the configuration of `CoreDNS`.

use hosts::format::ParseFault;
use hosts::limits::FILE_LINE_BYTES_MAX;

use crate::records::{Records, WhyLeftOut};
use crate::text::statements;
use crate::unreadable;

/// Whether a text has a block, and the plugin `hosts` or `forward`.
pub(crate) fn recognises(text: &str) -> bool {
    let is_plugin = |line: &str| {
        let mut words = line.split_whitespace();
        matches!(
            (words.next(), words.next()),
            (Some("hosts"), _) | (Some("forward"), Some("."))
        )
    };
    text.contains('{') && statements(text).any(is_plugin)
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    let mut records = Records::of_lines(text);
    // The first line of the `hosts` block that is open.
    let mut block = None;
    for (line, text) in (1..).zip(text.lines()) {
        if records.is_rejected() {
            return Ok(records);
        } else if text.len() > FILE_LINE_BYTES_MAX {
            return Err((line, ParseFault::LineTooLong));
        }
        let (text, comment) = text.split_once('#').unwrap_or((text, ""));
        let words: Vec<_> = text
            .split_whitespace()
            .map(|word| word.trim_matches('"'))
            .collect();
        // Braces inside a word are those of a variable.
        for words in words.split_inclusive(|word| matches!(*word, "{" | "}")) {
            match (block, words.strip_suffix(&["}"]).unwrap_or(words)) {
                (_, [] | ["ttl" | "reload" | "no_reverse" | "fallthrough", ..])
                | (None, ["forward", ".", ..] | ["hosts", "{"]) => {}
                (Some(_), [address, names @ ..]) => {
                    records.host(line, address, names, Some(comment))
                }
                (None, ["hosts" | "file" | "auto" | "import", ..]) => {
                    records.leave_out(line, text, WhyLeftOut::OtherFile)
                }
                (None, ["template" | "rewrite", ..]) => {
                    records.leave_out(line, text, WhyLeftOut::Wildcard)
                }
                (None, ["forward", ..]) => records.leave_out(line, text, WhyLeftOut::Forwarder),
                (None, _) => {}
            }
            match words {
                ["hosts", .., "{"] => block = Some(line),
                [.., "}"] => block = None,
                _ => {}
            }
        }
    }
    block.map_or(Ok(records), |line| {
        Err(unreadable(
            line,
            "the block that opens here is never closed",
        ))
    })
}

//! The command line, with the parsers of its values: an error is short, and has no control characters for the terminal.

use std::ffi::OsString;
use std::iter;
use std::os::unix::ffi::OsStringExt as _;

/// Parses each line of the input as one argument. The byte 0 stands for a line break, and the first byte 1 for a long text.
pub fn run(bytes: &[u8]) {
    let parts: Vec<_> = bytes.splitn(2, |byte| *byte == 1).collect();
    let bytes = parts.join(&[b'x'; 10_000][..]);
    let lines = iter::once(&b"router-hosts"[..]).chain(bytes.split(|byte| *byte == b'\n'));
    let restore = |byte: &u8| if *byte == 0 { b'\n' } else { *byte };
    let arguments = lines.map(|line| OsString::from_vec(line.iter().map(restore).collect()));
    if let Some(failure) = router_hosts::usage_error(&arguments.collect::<Vec<_>>()) {
        let text = failure.message + &failure.hint.unwrap_or_default();
        assert!(
            !text.contains(|c: char| c.is_control() && !matches!(c, '\n' | '\t')),
            "{text:?}"
        );
        assert!((1..4096).contains(&text.len()), "{text}");
    }
}

//! Finds the lines that belong to one host in a rendering of this crate.
//!
//! `render` writes a host with many names as several lines, and the comment only on the first one. A line continues the
//! host of the line before if that line had no room for its first name. Two hosts of one address look the same if the
//! first one fills its line exactly. So exports have a line with [`HOST_END`] after such a host. In other files, the two
//! become one host, with the names of both.

use super::block;
use super::render::is_header;
use hosts::limits::{HOSTNAME_BYTES_MAX, RENDERED_LINE_BYTES_MAX, RENDERED_NAMES_MAX};
use hosts::{Address, Comment, Hostname};

/// The line after a host in an export if the next host could seem to continue it.
pub(super) const HOST_END: &str = "#";

/// Whether a further line could seem to continue the host whose lines are the last ones of `lines`.
pub(super) fn has_full_line(lines: &str) -> bool {
    let last = lines.lines().next_back().unwrap_or_default();
    let (words, _) = last.split_once(" #").unwrap_or((last, ""));
    // The first word is the address.
    words.split(' ').count() > RENDERED_NAMES_MAX
        || words.len() + HOSTNAME_BYTES_MAX >= RENDERED_LINE_BYTES_MAX
}

/// State while the lines of a hosts file are read.
#[derive(Default)]
pub(super) struct RenderedLines {
    /// Whether the current line is part of a rendering. It may have been edited since.
    is_inside: bool,
    last: Option<LastLine>,
}

/// The line before.
struct LastLine {
    address: Address,
    /// The first name of its host, which may be on an earlier line.
    hostname: Hostname,
    names: usize,
    /// The maximum of further bytes.
    space: usize,
}

impl RenderedLines {
    pub(super) const fn is_inside(&self) -> bool {
        self.is_inside
    }

    /// Reads a line without a host. A rendering begins with its header, and ends with its block or the file.
    pub(super) fn read_comment(&mut self, line: &str) {
        let line = line.trim();
        if is_header(line) {
            self.is_inside = true;
            self.last = None;
        } else if line == HOST_END {
            self.last = None;
        } else if line == block::END {
            self.is_inside = false;
        }
    }

    /// Reads a line with a host. Returns the hostname of its host if that began on an earlier line.
    pub(super) fn continued_host(
        &mut self,
        address: Address,
        first: &Hostname,
        others: &[Hostname],
        comment: &Option<Comment>,
    ) -> Option<Hostname> {
        if !self.is_inside {
            return None;
        }
        let last = self.last.take().filter(|last| {
            let is_full = last.names >= RENDERED_NAMES_MAX || first.as_str().len() >= last.space;
            last.address == address && comment.is_none() && is_full
        });
        let continued = last.map(|last| last.hostname);
        let names = [first].into_iter().chain(others);
        let bytes: usize = names.map(|name| 1 + name.as_str().len()).sum();
        self.last = Some(LastLine {
            address,
            hostname: continued.as_ref().unwrap_or(first).clone(),
            names: 1 + others.len(),
            space: RENDERED_LINE_BYTES_MAX.saturating_sub(address.to_string().len() + bytes),
        });
        continued
    }
}

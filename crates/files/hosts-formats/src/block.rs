//! The managed block: a rendering between two marker lines, in a hosts file that others edit, too.
//!
//! Only the bytes between the markers are replaced. All others stay: foreign lines, the marker lines themselves, CRLF,
//! invalid UTF-8, a missing last line end. A file whose markers do not form exactly one block is rejected with the
//! numbers of the wrong lines.

use std::collections::BTreeSet;
use std::iter;
use std::net::IpAddr;

use thiserror::Error;

use hosts::limits::LISTED_MAX;
use hosts::{Hostname, Projection};

/// The line before a block. White space around it is ignored, including the CR of a CRLF.
pub const BEGIN: &str = "# BEGIN router-hosts";

/// The line after a block.
pub const END: &str = "# END router-hosts";

/// The comment below the header in a block. The hash in the header covers it, so earlier versions accept the block.
pub const EDIT_NOTE: &str = "# Do not edit this block: it is overwritten. Use `router-hosts host add`, `host update` or `host delete`.\n";

/// The end of Debian's line for the machine's own name, after `dns connect` has given that line another address.
pub const OWN_NAME_MARK: &str = " # 127.0.1.1 before router-hosts dns connect";

/// A file in three parts, which together are its bytes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Block<'a> {
    /// Everything before the block, including the line of [`BEGIN`].
    pub before: &'a [u8],
    /// The managed part.
    pub inside: &'a [u8],
    /// Everything from the line of [`END`].
    pub after: &'a [u8],
}

/// Finds the block of a file; `None` if it has no markers.
///
/// # Errors
/// [`InvalidMarkers`] if there are markers, but not one of each in the right order.
pub fn find(file: &[u8]) -> Result<Option<Block<'_>>, InvalidMarkers> {
    let (mut begin, mut end) = (None, None);
    let mut start = 0;
    for (number, line) in (1..).zip(file.split_inclusive(|&b| b == b'\n')) {
        let next = start + line.len();
        let (seen, marker, edge) = match line.trim_ascii() {
            text if text == BEGIN.as_bytes() => (&mut begin, BEGIN, next),
            text if text == END.as_bytes() => (&mut end, END, start),
            _ => {
                start = next;
                continue;
            }
        };
        if let Some((first, _)) = seen.replace((number, edge)) {
            let second = number;
            return Err(InvalidMarkers::Doubled {
                marker,
                first,
                second,
            });
        }
        start = next;
    }
    match (begin, end) {
        (None, None) => Ok(None),
        (Some((line, _)), None) => Err(InvalidMarkers::NoEnd { line }),
        (None, Some((line, _))) => Err(InvalidMarkers::NoBegin { line }),
        (Some((begin, _)), Some((end, _))) if end < begin => {
            Err(InvalidMarkers::Reversed { begin, end })
        }
        (Some((_, inside)), Some((_, after))) => {
            let (head, after) = file.split_at(after);
            let (before, inside) = head.split_at(inside);
            Ok(Some(Block {
                before,
                inside,
                after,
            }))
        }
    }
}

/// Why the markers of a file do not form a block. Lines are counted from 1.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidMarkers {
    /// A marker occurs twice: two blocks, nested blocks, or a copied line.
    #[error("`{marker}` is on line {first} and again on line {second}")]
    Doubled {
        marker: &'static str,
        first: u32,
        /// The second line.
        second: u32,
    },
    /// The end marker is missing.
    #[error("line {line} has `{BEGIN}`, and no `{END}` follows")]
    NoEnd { line: u32 },
    /// The begin marker is missing.
    #[error("line {line} has `{END}`, and no `{BEGIN}` comes before it")]
    NoBegin { line: u32 },
    /// The end marker comes first.
    #[error("`{END}` on line {end} comes before `{BEGIN}` on line {begin}")]
    Reversed { begin: u32, end: u32 },
}

impl<'a> Block<'a> {
    /// The parts of the file with a new rendering, which has these parts, in its block.
    pub fn with(&self, rendering: &[&'a [u8]]) -> Vec<&'a [u8]> {
        let rendering = rendering.iter().copied();
        iter::once(self.before)
            .chain(rendering)
            .chain([self.after])
            .collect()
    }
}

/// The file with a block after its last line. A missing last line end is added.
pub fn append(file: &[u8], rendering: &[u8]) -> Vec<u8> {
    let whole_lines = file.is_empty() || file.ends_with(b"\n");
    let line_end: &[u8] = if whole_lines { b"" } else { b"\n" };
    let (begin, end) = (format!("{BEGIN}\n"), format!("{END}\n"));
    [file, line_end, begin.as_bytes(), rendering, end.as_bytes()].concat()
}

/// Names of the block to which other lines of the file give a further address. Resolvers return the addresses of both.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Shadows {
    /// The first 100 names, each with the first line outside the block that has it, counted from 1.
    pub shown: Vec<(usize, Hostname)>,
    /// The number of all such names.
    pub total: usize,
}

/// Finds names of enabled `hosts` before and after a block. `inside` is the number of lines in the block.
///
/// Debian's line for the machine's own name does not count. The system needs that line, and the resolver check reports it if
/// devices get its address.
pub fn shadows(block: Block<'_>, inside: usize, hosts: &Projection) -> Shadows {
    let is_end = |&b: &u8| b == b'\n';
    let before = block.before.split_inclusive(is_end);
    let next = 1 + before.clone().count() + inside;
    let after = (next..).zip(block.after.split_inclusive(is_end));
    let (mut shadows, mut seen) = (Shadows::default(), BTreeSet::new());
    for (number, line) in (1..).zip(before).chain(after) {
        for (ip, name) in names(line).filter(|(ip, _)| *ip != IpAddr::from([127, 0, 1, 1])) {
            let mut given = hosts.named(&name);
            given.retain(|host| host.enabled);
            let mut addresses = given.iter().filter_map(|host| host.address());
            if !given.is_empty() && addresses.all(|it| it.ip() != ip) && seen.insert(name.clone()) {
                shadows.total += 1;
                if shadows.shown.len() < LISTED_MAX {
                    shadows.shown.push((number, name));
                }
            }
        }
    }
    shadows
}

/// The names of a line with its address, as resolvers read it: none if it does not begin with an address.
fn names(line: &[u8]) -> impl Iterator<Item = (IpAddr, Hostname)> {
    let mut parts = line.split(|&b| b == b'#');
    let mut words = parts
        .next()
        .unwrap_or_default()
        .split(u8::is_ascii_whitespace)
        .filter(|word| !word.is_empty())
        .filter_map(|word| std::str::from_utf8(word).ok());
    let address = words
        .next()
        .and_then(|word| word.split('%').next())
        .and_then(|word| word.parse::<IpAddr>().ok());
    words.filter_map(move |word| Some((address?, Hostname::parse(word).ok()?)))
}

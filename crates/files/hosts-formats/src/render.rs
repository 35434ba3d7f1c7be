//! Renders the hosts file: equal projections and options give equal bytes, on every node and platform.
//!
//! The format suits the parsers that read it. Lines have at most 500 bytes (musl reads 511 at a time and treats the
//! rest as a new line, even inside a comment) and nine names (Windows ignores the tenth). They end in LF and are sorted
//! by address as a number, IPv4 first, then as in `line_order`. Further aliases are on further lines, `IP canonical a1`
//! then `IP a2 a3`: no address is returned twice, and the canonical name comes first.

use data_encoding::HEXLOWER;

use crate::block::EDIT_NOTE;
use crate::rendering::{DECIDED_ALONE, Rendering};
use hosts::{Hasher, HostId, Projection, RenderOptions, Revision, hex, sha256};

/// Renders the enabled hosts, under a header with the last revision that affected this rendering, and the SHA-256 of
/// everything after the header. An empty projection renders only the header.
pub fn render(hosts: &Projection, options: &RenderOptions) -> Vec<u8> {
    Rendering::new(hosts, options).text().to_vec()
}

/// The first line of a rendered file.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Header {
    /// The last revision that affected the content of the file, if it shows the current hosts.
    pub revision: Revision,
    /// The hash of everything after the first line.
    pub sha256: [u8; 32],
    /// The cluster's ULID, as in [`RenderOptions::cluster`].
    pub cluster: Option<u128>,
}

/// Parses the header; `None` if the first line is not one.
pub fn header(bytes: &[u8]) -> Option<Header> {
    split(bytes).map(|(header, _)| header)
}

/// Whether these bytes are a complete rendering: a header, and the body with its hash.
pub fn verify(bytes: &[u8]) -> bool {
    split(bytes).is_some_and(|(header, body)| sha256(body) == header.sha256)
}

/// Whether a line is the header of a rendering. Its hash may be wrong, because the file may have been edited since.
pub fn is_header(line: &str) -> bool {
    line.starts_with(TITLE)
}

/// The SHA-256 that the rendering with these parts has without [`EDIT_NOTE`]. Nodes of both modes and of all versions
/// compare it. The first part must have the header and the notes.
pub fn sha256_without_note(parts: &[&[u8]]) -> [u8; 32] {
    let Some((first, others)) = parts.split_first() else {
        return sha256_of(parts);
    };
    let Some((mut header, body)) = split(first) else {
        return sha256_of(parts);
    };
    let below = body.strip_prefix(DECIDED_ALONE.as_bytes()).unwrap_or(body);
    let Some(lines) = below.strip_prefix(EDIT_NOTE.as_bytes()) else {
        return sha256_of(parts);
    };

    let (above, _) = body.split_at(body.len() - below.len());
    let body = [&[above, lines], others].concat();
    header.sha256 = sha256_of(&body);
    sha256_of(&[&[header.line().as_bytes()], body.as_slice()].concat())
}

fn sha256_of(parts: &[&[u8]]) -> [u8; 32] {
    let mut digest = Hasher::new();
    for part in parts {
        digest.add(part);
    }
    digest.finish()
}

const TITLE: &str = "# router-hosts revision ";
const HASH: &str = " sha256 ";
const CLUSTER: &str = " cluster ";

impl Header {
    pub(super) fn line(&self) -> String {
        let Self {
            revision,
            sha256,
            cluster,
        } = self;
        let cluster = cluster.map(|bits| format!("{CLUSTER}{}", HostId::from_u128(bits)));
        let cluster = cluster.unwrap_or_default();
        format!("{TITLE}{revision}{HASH}{}{cluster}\n", hex(sha256))
    }
}

/// The header and the rest of the file.
fn split(bytes: &[u8]) -> Option<(Header, &[u8])> {
    let end = bytes.iter().take(256).position(|&b| b == b'\n')?;
    let (line, body) = bytes.split_at_checked(end + 1)?;
    let text = std::str::from_utf8(line).ok()?;
    let rest = text.strip_suffix('\n')?.strip_prefix(TITLE)?;
    let (revision, rest) = rest.split_once(HASH)?;
    let (hash, cluster) = match rest.split_once(CLUSTER) {
        None => (rest, None),
        Some((hash, ulid)) => (hash, Some(ulid.parse::<HostId>().ok()?.as_u128())),
    };
    let header = Header {
        revision: revision.parse().ok()?,
        sha256: HEXLOWER.decode(hash.as_bytes()).ok()?.try_into().ok()?,
        cluster,
    };
    // Accept only exactly what `line` writes: the same case, no leading zeros.
    (header.line() == text).then_some((header, body))
}

//! The lines of one host in the hosts file. An import compares comments with them; `hosts-formats` renders the file.

use std::fmt::Write as _;
use std::net::IpAddr;

use crate::host::Host;
use crate::limits::{RENDERED_LINE_BYTES_MAX, RENDERED_NAMES_MAX};
use crate::value::{Address, Comment};

/// Options of one rendering. Two nodes with equal options write equal bytes at equal revisions. The default writes
/// neither comments nor the cluster id.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct RenderOptions {
    /// Whether the comment of a host is written after its names, on its first line.
    pub comments: bool,
    /// The cluster's ULID, for the header; `None` omits it, as in an export. A node reads it back from its own file and
    /// ignores the revision of another cluster.
    pub cluster: Option<u128>,
}

/// Appends the lines of one host. A record has none.
pub fn write_host(body: &mut String, host: &Host, options: &RenderOptions) {
    let Some(address) = host.address() else {
        return;
    };
    let mut names = host.names().peekable();
    let mut canonical = true;
    while names.peek().is_some() {
        let start = body.len();
        write_address(body, address);
        for place in 0..RENDERED_NAMES_MAX {
            let space = RENDERED_LINE_BYTES_MAX - (body.len() - start);
            // The first name always fits: an address has at most 39 bytes, a name 253.
            let Some(name) = names.next_if(|name| place == 0 || name.as_str().len() < space) else {
                break;
            };
            body.push(' ');
            body.push_str(name.as_str());
        }
        if canonical && options.comments {
            let space = RENDERED_LINE_BYTES_MAX - (body.len() - start);
            write_comment(body, host, space);
        }
        body.push('\n');
        canonical = false;
    }
}

/// The comment of a host as its line has it: truncated if the line is full.
pub(crate) fn shown_comment(host: &Host) -> Option<Comment> {
    let options = RenderOptions {
        comments: true,
        cluster: None,
    };
    let mut text = String::new();
    write_host(&mut text, host, &options);
    let (_, comment) = text.lines().next()?.split_once('#')?;
    Comment::parse(comment.trim_start()).ok()
}

/// Appends an address. IPv4 is formatted by hand: `write!` took a tenth of the time of a rendering.
fn write_address(body: &mut String, address: Address) {
    let IpAddr::V4(ip) = address.ip() else {
        return write!(body, "{address}").expect("writing to a String does not fail");
    };
    for (place, octet) in ip.octets().into_iter().enumerate() {
        if place > 0 {
            body.push('.');
        }
        for unit in [100, 10, 1] {
            if octet >= unit || unit == 1 {
                body.push(char::from(b'0' + octet / unit % 10));
            }
        }
    }
}

/// Appends ` # comment`, truncated at a character boundary to `space` bytes; nothing if no character fits.
fn write_comment(body: &mut String, host: &Host, space: usize) {
    const LEAD: &str = " # ";
    let Some(comment) = host.comment.as_ref().and_then(Comment::for_file) else {
        return;
    };
    let text = comment.as_str();
    let end = text.floor_char_boundary(space.saturating_sub(LEAD.len()));
    let cut = text.get(..end).unwrap_or_default().trim_end();
    if !cut.is_empty() {
        body.push_str(LEAD);
        body.push_str(cut);
    }
}

//! One host as a line of text: `10.0.0.7 nas.lan files.lan tag:home # under the stairs`.

use super::{EditFault, NOTE};
use crate::hosts_file::split_comment;
use crate::text::is_blank;
use crate::{ParseFault, aliases_beside};
use hosts::{Address, Comment, HostFields, Hostname, Mac, Tag, Tags};

/// The prefix of a tag, as in a query. No host name contains a colon.
const TAG: &str = "tag:";

/// The prefix of the MAC address.
const MAC: &str = "mac:";

/// Formats a host as a line, without the line end. It has no policy, TTL or end, nor the tags of a followed resolver.
pub fn line(host: &HostFields) -> String {
    let HostFields {
        data,
        hostname: _,
        aliases: _,
        tags,
        comment,
        enabled,
        policy: _,
        ttl: _,
        expires: _,
        mac,
    } = host;
    let off = if *enabled { "" } else { "#" };
    // The width of the longest IPv4 address, so that names are aligned.
    let mut line = format!("{:<15}", format!("{off}{data}"));
    for name in host.names() {
        line.extend([" ", name.as_str()]);
    }
    line.extend(mac.map(|mac| format!(" {MAC}{mac}")));
    for tag in tags.iter().filter(|tag| !tag.marks_following()) {
        line.extend([" ", TAG, tag.as_str()]);
    }
    if let Some(comment) = comment.as_ref().and_then(Comment::for_file) {
        line.extend([" # ", comment.as_str()]);
    }
    line
}

/// Reads the host of a line; `None` for an empty line or a note.
pub(super) fn read(line: &str) -> Result<Option<HostFields>, EditFault> {
    let line = line.trim_start_matches(is_space);
    if line.is_empty() || is_note(line) {
        return Ok(None);
    }
    // Here, a cut end would delete hosts.
    if line.contains('\0') {
        return Err(ParseFault::Nul.into());
    }
    let (enabled, line) = match line.strip_prefix('#') {
        Some(rest) => (false, rest.trim_start_matches('#')),
        None => (true, line),
    };
    let (host, comment) = split_comment(line)?;
    let mut words = host.split(is_space).filter(|word| !word.is_empty());
    let address = words.next().map(Address::parse);
    let address = match address {
        Some(Ok(address)) => address,
        Some(Err(fault)) if enabled => return Err(ParseFault::from(fault).into()),
        // A line that begins with `#` and no address is a comment.
        Some(Err(_)) => return Err(EditFault::StandaloneComment),
        None if comment.trim().is_empty() => return Ok(None),
        None => return Err(EditFault::StandaloneComment),
    };
    parse_host(address, words, comment, enabled)
        .map(Some)
        .map_err(EditFault::Line)
}

fn is_space(c: char) -> bool {
    c.is_whitespace() || is_blank(c)
}

/// Whether a line is a note. `##` and an address is a disabled host, whose line was commented out once more.
fn is_note(line: &str) -> bool {
    let word = line.split(is_space).next().unwrap_or_default();
    line.starts_with(NOTE) && Address::parse(word.trim_start_matches('#')).is_err()
}

fn parse_host<'a>(
    address: Address,
    words: impl Iterator<Item = &'a str>,
    comment: &str,
    enabled: bool,
) -> Result<HostFields, ParseFault> {
    let (mut names, mut tags, mut mac) = (Vec::new(), Vec::new(), None);
    for word in words {
        match (word.strip_prefix(TAG), word.strip_prefix(MAC)) {
            (Some(tag), _) => tags.push(Tag::parse(tag)?),
            (_, Some(_)) if mac.is_some() => return Err(ParseFault::SeveralMacs),
            (_, Some(text)) => mac = Some(Mac::parse(text)?),
            (None, None) => names.push(Hostname::parse(word)?),
        }
    }
    let hostname = names.first().cloned();
    let hostname = hostname.ok_or(ParseFault::NoName(address))?;
    Ok(HostFields {
        data: address.into(),
        aliases: aliases_beside(&hostname, names)?,
        hostname,
        tags: Tags::new(tags)?,
        comment: Comment::parse_optional(comment)?,
        enabled,
        policy: None,
        ttl: None,
        expires: None,
        mac,
    })
}

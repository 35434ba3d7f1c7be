//! Reads the lines that this module writes, and no others. Root checks the files of a node with that.

use super::added_lines::LAST_CHARACTERS;
use super::{FALLBACK_MARK, MARK, RUNNING_MARK};
use hosts::Hostname;
use std::net::IpAddr;

/// The name in a line of a servers file, without its line break; `None` unless it is a route that a node can write.
pub fn name_in_route(line: &str) -> Option<Hostname> {
    let (pattern, rest) = line.strip_prefix("server=/")?.split_once('/')?;
    let mut marks = [MARK, FALLBACK_MARK, RUNNING_MARK].into_iter();
    let server = marks.find_map(|mark| rest.strip_suffix(mark));
    if !is_server(server.unwrap_or(rest)) {
        return None;
    }
    name_in_pattern(pattern)
}

/// The same for the lines of [`super::directives::for_router`].
pub fn name_in_directive(line: &str) -> Option<Hostname> {
    let is_number = |text: &str| {
        text.parse::<u16>()
            .is_ok_and(|number| number.to_string() == text)
    };
    let is_hex = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());

    let (option, value) = line.split_once('=')?;
    let fields = Vec::from_iter(value.split(','));
    let is_valid = match (option, fields.as_slice()) {
        ("server", _) => return name_in_route(line),
        ("address", _) => {
            let (pattern, ip) = value.strip_prefix('/')?.split_once('/')?;
            ip.parse::<IpAddr>().ok()?;
            return name_in_pattern(pattern);
        }
        ("txt-record", [_]) => true,
        ("cname" | "ptr-record", [_, target]) => Hostname::is_stored(target),
        ("mx-host", [_, target, preference]) => {
            Hostname::is_stored(target) && is_number(preference)
        }
        ("srv-host", [_, target, port, priority, weight]) => {
            Hostname::is_stored(target)
                && is_number(port)
                && is_number(priority)
                && is_number(weight)
        }
        ("dns-rr", [_, kind, data]) => is_number(kind) && is_hex(data),
        _ => false,
    };
    if !is_valid {
        return None;
    }
    Hostname::stored(fields.first()?).ok()
}

/// Whether `text` can be a server, with its port, source and interface. The boot script of OpenWrt gives it to `sed`.
pub(super) fn is_server(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".:#@%_-".contains(&byte);
    text.len() <= SERVER_BYTES_MAX && text.bytes().all(is_plain)
}

/// The name in `NAME`, `*.NAME` or `*a.NAME`.
fn name_in_pattern(pattern: &str) -> Option<Hostname> {
    let Some(rest) = pattern.strip_prefix('*') else {
        return Hostname::stored(pattern).ok();
    };
    let (last, name) = rest.split_once('.')?;
    if last.len() > 1 || !LAST_CHARACTERS.contains(last) {
        return None;
    }
    Hostname::stored(name).ok()
}

const SERVER_BYTES_MAX: usize = 320;

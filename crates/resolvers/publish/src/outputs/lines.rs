//! The lines that each kind of file can have. An error has the number of a line, and never its text.

use std::io::{self, ErrorKind, Write};
use std::mem;
use std::net::{IpAddr, Ipv4Addr};

use dns::local_data::{self, Line};
use dns::routes::{self, name_in_directive, name_in_route};
use hosts::limits::{DNSMASQ_LINE_BYTES_MAX, RENDERED_LINE_BYTES_MAX};
use hosts::{Hostname, Mac, breaks_a_line};
use hosts_formats::{DECIDED_ALONE, block, render};

use super::FileKind;
use crate::Content;

/// Checks that these parts together are a file of this kind.
///
/// # Errors
/// The first line that is of another kind, or gives `localhost` an answer.
pub fn check(output: FileKind, parts: &[&[u8]]) -> io::Result<()> {
    let content: Content<'_> = &|out| parts.iter().try_for_each(|part| out.write_all(part));
    copy(output, content, &mut io::sink())
}

/// Writes `content` to `out`, each line after its check.
pub(super) fn copy(output: FileKind, content: Content<'_>, out: &mut dyn Write) -> io::Result<()> {
    let mut checker = Checker {
        output,
        out,
        lines: 0,
        bytes: 0,
        unfinished: Vec::new(),
    };
    content(&mut checker)?;
    if !checker.unfinished.is_empty() || (output == FileKind::Hosts && checker.lines == 0) {
        return Err(refusal(checker.lines + 1));
    }
    Ok(())
}

/// Whether no file may have `name`. One below `localhost` can be a host with a loopback address.
pub fn is_localhost(name: &str) -> bool {
    hosts::is_loopback_name(name.trim_end_matches('.'))
}

struct Checker<'a> {
    output: FileKind,
    out: &'a mut dyn Write,
    /// The number of accepted lines.
    lines: u64,
    bytes: u64,
    /// The beginning of the next line.
    unfinished: Vec<u8>,
}

impl Checker<'_> {
    /// Checks and writes whole lines.
    fn accept(&mut self, lines: &[u8]) -> io::Result<()> {
        let text = str::from_utf8(lines).map_err(|invalid| {
            let valid = lines.iter().take(invalid.valid_up_to());
            refusal(self.lines + valid.filter(|byte| **byte == b'\n').count() as u64 + 1)
        })?;
        for line in text.split_inclusive('\n') {
            self.lines += 1;
            if !is_permitted(self.output, self.lines, line) {
                return Err(refusal(self.lines));
            }
        }
        self.out.write_all(lines)
    }
}

impl Write for Checker<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.bytes += bytes.len() as u64;
        let bytes_max = self.output.bytes_max();
        if self.bytes > bytes_max {
            let text = format!("the content has more than {bytes_max} bytes");
            return Err(io::Error::new(ErrorKind::InvalidData, text));
        }
        let last_break = bytes.iter().rposition(|byte| *byte == b'\n');
        let (finished, rest) = bytes.split_at(last_break.map_or(0, |at| at + 1));
        if !finished.is_empty() {
            match mem::take(&mut self.unfinished).as_slice() {
                [] => self.accept(finished)?,
                begun => self.accept(&[begun, finished].concat())?,
            }
        }
        self.unfinished.extend_from_slice(rest);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

fn refusal(number: u64) -> io::Error {
    let text = format!("line {number} of the new content is not permitted in that file");
    io::Error::new(ErrorKind::InvalidData, text)
}

/// `whole` is the line with this `number`, and ends with its line break.
fn is_permitted(output: FileKind, number: u64, whole: &str) -> bool {
    let line = whole.trim_end_matches('\n');
    let is_free = |name: Hostname| !is_localhost(name.as_str());
    let is_note_of_routes = || whole == routes::HEADER || whole == routes::BLOCKED_FOOTER;
    match output {
        FileKind::Hosts if number == 1 => render::header(whole.as_bytes()).is_some(),
        FileKind::Hosts if line.starts_with('#') => {
            whole == DECIDED_ALONE || whole == block::EDIT_NOTE
        }
        FileKind::Hosts => is_commented_host(line),
        FileKind::Leases => is_note(line) || is_host(line),
        FileKind::Reservations => is_note(line) || is_reservation(line),
        FileKind::Servers => is_note_of_routes() || name_in_route(line).is_some_and(is_free),
        FileKind::Records => {
            // dnsmasq would take the rest of a longer line for another option.
            let fits = line.len() <= DNSMASQ_LINE_BYTES_MAX;
            is_note_of_routes() || (fits && name_in_directive(line).is_some_and(is_free))
        }
        FileKind::LocalData => {
            let mut header = local_data::HEADER.lines().zip(1..);
            match header.find(|(_, place)| *place == number) {
                Some((expected, _)) => line == expected,
                None => is_local_data(line, whole),
            }
        }
    }
}

/// A reader with a small buffer would take the end of a long comment for a new line.
fn is_commented_host(line: &str) -> bool {
    let is_valid = match line.split_once('#') {
        Some((host, comment)) => {
            comment.starts_with(' ')
                && !comment.contains(breaks_a_line)
                && host.strip_suffix(' ').is_some_and(is_host)
        }
        None => is_host(line),
    };
    is_valid && line.len() <= RENDERED_LINE_BYTES_MAX
}

fn is_host(line: &str) -> bool {
    // With a single character as the pattern, each short word would cost a call of `memchr`.
    let Some((address, names)) = line.split_once([' ']) else {
        return false;
    };
    let is_name = |name| !is_localhost(name) && Hostname::is_stored(name);
    address.parse::<IpAddr>().is_ok() && names.split([' ']).all(is_name)
}

/// A short comment, which is no marker of a block.
fn is_note(line: &str) -> bool {
    let is_plain = |byte: u8| byte == b' ' || byte.is_ascii_graphic();
    line.starts_with("# ")
        && line.len() <= NOTE_BYTES_MAX
        && line.bytes().all(is_plain)
        && block::find(line.as_bytes()) == Ok(None)
}

fn is_reservation(line: &str) -> bool {
    line.split_once(',').is_some_and(|(mac, address)| {
        let is_mac = Mac::parse(mac).is_ok_and(|parsed| parsed.to_string() == mac);
        is_mac && address.parse::<Ipv4Addr>().is_ok()
    })
}

fn is_local_data(line: &str, whole: &str) -> bool {
    let Some(parsed) = Line::parse(line) else {
        return false;
    };
    match parsed {
        Line::Outdated(_) => true,
        _ if is_localhost(parsed.name()) => false,
        Line::Zone(_) | Line::Exception(_) => true,
        Line::Redirect(domain) => {
            let redirects = local_data::redirect_lines(domain);
            whole == local_data::ended_line(domain) || redirects.lines().any(|own| own == line)
        }
        Line::Record { record, .. } => is_record(record),
    }
}

/// The owner is valid. All data but addresses and reverse names have the generic form of RFC 3597.
fn is_record(record: &str) -> bool {
    let is_number = |text: &str| text.parse::<u32>().is_ok() && !text.starts_with('+');
    let words = Vec::from_iter(record.split(' '));
    let [_, ttl, "IN", data @ ..] = words.as_slice() else {
        return false;
    };
    let is_data = match *data {
        ["A" | "AAAA", address] => address.parse::<IpAddr>().is_ok(),
        ["PTR", target] => target.strip_suffix('.').is_some_and(Hostname::is_stored),
        [kind, r"\#", length, digits] => {
            kind.strip_prefix("TYPE").is_some_and(is_number)
                && *length == (digits.len() / 2).to_string()
                && digits.len() % 2 == 0
                && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
        }
        _ => false,
    };
    is_number(ttl) && is_data
}

const NOTE_BYTES_MAX: usize = 200;

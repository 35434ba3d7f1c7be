//! Parser for hosts files: each name gets the addresses that the readers of the file would return.
//!
//! Input is limited in size before it is parsed. `text` defines encodings, line ends and blanks. The last line may have
//! no end. All invalid lines are reported together.
//!
//! A line is a host, with these exceptions:
//! - Lines with names in common are merged: see `merge_lines`.
//! - Names that only concern the machine that the file is from are left out: see `local_lines`.
//! - A line with more names than a host may have becomes several hosts.
//! - In a rendering of this crate, several lines of one host become one host again, and all names are kept.
//! - Below the header of the earlier server, a comment may end with tags: see `earlier_server`.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::earlier_server::{self, respelling, split_tags};
use super::host_fields::aliases_beside;
use super::local_lines::{is_local_line, is_local_name, is_own_name, own_names};
use super::merge_lines::NameHashes;
use super::parsed::{Collector, Invalid, ParseErrors, ParseFault, Parsed, Place, Row, WarningKind};
use super::rendered_lines::RenderedLines;
use super::text::{is_blank, lines};
use hosts::limits::{ALIASES_MAX, FILE_LINE_BYTES_MAX};
use hosts::memory::ImportRoom;
use hosts::{Address, Comment, HostFields, Hostname, Tags, is_invisible};

/// Parses a hosts file.
///
/// A line has an address, a hostname and aliases; repeated names are ignored. Text after a `#` becomes the comment of
/// the host on that line; an invalid comment is dropped with a warning. A line without names is skipped with a warning.
///
/// # Errors
/// [`ParseErrors`] with the invalid lines.
pub fn parse(bytes: &[u8]) -> Result<Parsed, ParseErrors> {
    parse_lines(bytes, Invalid::Reject, ImportRoom::UNLIMITED)
}

/// Parses a hosts file that may have invalid lines.
pub(super) fn parse_lines(
    bytes: &[u8],
    invalid: Invalid,
    room: ImportRoom,
) -> Result<Parsed, ParseErrors> {
    let (collector, text) = Collector::read(bytes, invalid, room)?;
    let mut parser = Parser {
        collector,
        rendered: RenderedLines::default(),
        names: NameHashes::default(),
        is_of_earlier_server: false,
    };
    let mut words = Vec::new();
    for (line, text) in lines(&text) {
        let place = Place::line(line);
        if let Err(fault) = parser.parse_line(place, text, &mut words) {
            parser.collector.refuse(place, fault);
        }
        if parser.collector.is_rejected() {
            break;
        }
    }
    if !parser.collector.is_rejected() {
        parser.collector.merge_lines(&parser.names);
    }
    parser.collector.finish()
}

/// Splits a line into its words and its comment, which may be empty.
///
/// # Errors
/// It is too long.
pub(crate) fn split_comment(line: &str) -> Result<(&str, &str), ParseFault> {
    if line.len() > FILE_LINE_BYTES_MAX {
        return Err(ParseFault::LineTooLong);
    }
    Ok(line.split_once('#').unwrap_or((line, "")))
}

struct Parser {
    collector: Collector,
    rendered: RenderedLines,
    names: NameHashes,
    is_of_earlier_server: bool,
}

impl Parser {
    /// Adds the host of a line. A line without one is counted, or changes the state. `words` is a buffer for all lines.
    fn parse_line<'a>(
        &mut self,
        place: Place,
        line: &'a str,
        words: &mut Vec<&'a str>,
    ) -> Result<(), ParseFault> {
        let (text, mut remark) = split_comment(crate::mark::strip(line))?;
        // Splitting takes most of the time of a line, so it is done once.
        words.clear();
        if text.is_ascii() && !text.contains(FORM_FEED) {
            words.extend(text.split_ascii_whitespace()); // several times as fast, because it needs no characters
        } else {
            words.extend(text.split(is_blank).filter(|word| !word.is_empty()));
            // Text that was copied from a page may have invisible characters around it.
            for word in words.iter_mut() {
                *word = word.trim_matches(is_invisible);
            }
            words.retain(|word| !word.is_empty());
        }
        let Some((word, names)) = words.split_first() else {
            self.rendered.read_comment(line);
            self.is_of_earlier_server |= line == earlier_server::HEADER;
            return Ok(());
        };
        // In a rendering, these names were added on purpose.
        let keeps_all = self.rendered.is_inside();
        let own = own_names(word, names);
        let is_local = |name: &str| is_local_name(name) || is_own_name(name, &own);
        let has_local = !keeps_all && names.iter().any(|name| is_local(name));
        if !keeps_all && is_local_line(word, names, &own) {
            self.collector.skip_local(place);
            return Ok(());
        }
        let address = Address::parse(word)?;
        let mut kept = names
            .iter()
            .filter(|name| !has_local || !is_local(name))
            .map(|name| Hostname::parse(name));
        let Some(mut hostname) = kept.next().transpose()? else {
            self.collector.warn(place, WarningKind::NoName(address));
            return Ok(());
        };
        let mut aliases = kept.collect::<Result<Vec<_>, _>>()?;
        if has_local {
            self.collector.skip_local(place);
        }

        let mut tags = Tags::default();
        if self.is_of_earlier_server && !self.rendered.is_inside() {
            let mut warnings = Vec::from_iter(words.iter().copied().filter_map(respelling));
            (remark, tags) = split_tags(remark, &mut warnings);
            for warning in warnings {
                self.collector.warn(place, warning);
            }
        }
        let (comment, warning) = parse_comment(remark);

        let continued = self
            .rendered
            .continued_host(address, &hostname, &aliases, &comment);
        if let Some(first) = continued {
            aliases.insert(0, std::mem::replace(&mut hostname, first));
        }
        let mut further = Vec::new();
        if aliases.len() > ALIASES_MAX {
            let mut seen = BTreeSet::from([hostname.clone()]);
            aliases.retain(|name| seen.insert(name.clone()));
            further = aliases.split_off(aliases.len().min(ALIASES_MAX));
        }
        // `merge_lines` makes them aliases of the same host, as long as it has room.
        let further = further.chunks(ALIASES_MAX);
        let further: Vec<_> = further
            .map(|names| (hostname.clone(), names.to_vec()))
            .collect();
        self.add(
            place,
            address,
            (hostname, aliases),
            (comment, warning),
            tags,
        )?;
        for names in further {
            self.add(place, address, names, (None, None), Tags::default())?;
        }
        Ok(())
    }

    fn add(
        &mut self,
        place: Place,
        address: Address,
        (hostname, aliases): (Hostname, Vec<Hostname>),
        (comment, warning): (Option<Comment>, Option<WarningKind>),
        tags: Tags,
    ) -> Result<(), ParseFault> {
        let host = HostFields {
            data: address.into(),
            aliases: aliases_beside(&hostname, aliases)?,
            hostname,
            tags,
            comment,
            enabled: true,
            policy: None,
            ttl: None,
            expires: None,
            mac: None,
        };
        if !self.collector.is_full(place) {
            self.names.add(&host);
            self.collector.push(Row::new(place, None, host));
            if let Some(warning) = warning {
                self.collector.warn(place, warning);
            }
        }
        Ok(())
    }
}

/// It separates words in ASCII, and is an invalid character here.
const FORM_FEED: char = '\x0c';

/// The comment of a host, or a warning if it is invalid.
fn parse_comment(text: &str) -> (Option<Comment>, Option<WarningKind>) {
    if text.is_empty() {
        return (None, None);
    }
    let mut text = Cow::from(text);
    let is_other_space = |c| matches!(c, '\t' | '\u{feff}');
    if text.contains(is_other_space) {
        text = text.replace(is_other_space, " ").into();
    }
    match Comment::parse_optional(&text) {
        Ok(comment) => (comment, None),
        Err(why) => (None, Some(WarningKind::CommentDropped(why))),
    }
}

//! Reads and writes JSON: an array of objects, or objects one after the other (JSON Lines). Earlier clients write both.
//! An object that contains such an array, and no host itself, is accepted, too.
//!
//! | Key | Value |
//! |---|---|
//! | `ip_address`, `hostname` | text; required. A record with only an address is left out with a warning |
//! | `ipv6`, `domain` | addresses of further hosts with the same fields; the domain of a name without a dot |
//! | `aliases`, `tags` | list of texts, or one text with the items |
//! | `comment` | text |
//! | `disabled` | Boolean, also as text |
//! | `policy_site` and others | the policy, as in `policy_fields`; without these keys, a host keeps its own |
//! | `ttl`, `expires_at` | seconds, and a time as in exports; without them, a host keeps its own |
//! | `mac` | a MAC address; an invalid one is left out with a warning |
//! | `id` | the id of an exported host; those of other programs are ignored |
//! | `version`, `created_at`, `updated_at` | ignored: the cluster assigns its own |
//!
//! Keys have the same spellings as the columns of CSV. `null` means "empty", as does a key that only other objects have.
//! A host keeps the fields whose keys no object has. Unknown keys cause one
//! warning. Each record is separated before it is parsed, so an invalid record does not hide errors in others. Parsing
//! stops where the file is not JSON. Between values, any space is accepted: text that was copied from a web page may have
//! no-break spaces.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::iter::repeat_n;

use serde::Serialize;
use serde::de::{Deserializer as _, Error as _, SeqAccess, Visitor};
use serde_json::value::RawValue;

use self::object::{Entries, Field};
use super::columns::{Column, Columns};
use super::host_fields::{FieldTexts, HOSTNAME, NOT_TEXT, Record};
use super::parsed::{
    Collector, Invalid, ParseErrors, ParseFault, Parsed, ParsedRecord, Place, WarningKind,
};
use super::policy_fields::PolicyColumns;
use super::text::{LineCounter, is_blank};
use hosts::limits::{FILE_RECORD_BYTES_MAX, LISTED_MAX, PARSER_WORDS_CHARS_MAX};
use hosts::memory::ImportRoom;
use hosts::{Host, shorten_to};

mod object;

/// Parses a JSON file.
pub(super) fn parse(
    bytes: &[u8],
    invalid: Invalid,
    room: ImportRoom,
) -> Result<Parsed, ParseErrors> {
    let (collector, text) = Collector::read(bytes, invalid, room)?;
    let text = &*with_plain_spaces(&text);
    let mut records = Records {
        text,
        lines: LineCounter::of(text.as_bytes()),
        record: 0,
        collector,
        keys: Keys::default(),
        skipped: BTreeSet::new(),
        skipped_at: None,
        has_name_key: false,
        first_nameless: None,
    };
    let read = if text.trim_start().starts_with('[') {
        let mut json = serde_json::Deserializer::from_str(text);
        let list = json.deserialize_seq(&mut records);
        list.and_then(|()| json.end()).map_err(|error| (0, error))
    } else {
        records.take_objects()
    };
    if let Err((begins, error)) = read
        && !records.collector.is_rejected()
    {
        records.ends(begins, &error);
    }
    records.finish()
}

/// The only list of objects in an object that is not a host.
fn list_inside<'a>(entries: &[(Cow<'_, str>, &'a RawValue)]) -> Option<&'a RawValue> {
    let keys = Columns::named(entries.iter().map(|(key, _)| &**key)).ok()?;
    let is_host = keys.columns.contains(&Some(Column::Address));
    let mut lists = entries.iter().filter(|(_, value)| {
        let items = value.get().strip_prefix('[').map(str::trim_start);
        items.is_some_and(|items| items.starts_with(['{', ']']))
    });
    match (is_host, lists.next(), lists.next()) {
        (false, Some((_, list)), None) => Some(*list),
        _ => None,
    }
}

/// Replaces other spaces between values by as many ASCII spaces as they have bytes, so that positions do not change.
fn with_plain_spaces(text: &str) -> Cow<'_, str> {
    let is_other_space = |c: char| !c.is_ascii() && is_blank(c);
    // Most lines are ASCII, which is recognised in a fraction of the time.
    let mut lines = text.split('\n').filter(|line| !line.is_ascii());
    if !lines.any(|line| line.contains(is_other_space)) {
        return text.into();
    }
    let (mut quoted, mut escaped) = (false, false);
    let mut plain = String::with_capacity(text.len());
    for c in text.chars() {
        if !quoted && is_other_space(c) {
            plain.extend(repeat_n(' ', c.len_utf8()));
            continue;
        }
        (quoted, escaped) = match c {
            _ if escaped => (quoted, false),
            '"' => (!quoted, false),
            '\\' => (quoted, quoted),
            _ => (quoted, false),
        };
        plain.push(c);
    }
    plain.into()
}

/// Written before the first record, between two records, and after the last one.
pub(super) const HEAD: &[u8] = b"[\n";
pub(super) const BETWEEN: &[u8] = b",\n";
pub(super) const TAIL: &[u8] = b"\n]\n";
/// The file without records.
pub(super) const NOTHING: &[u8] = b"[]\n";

/// Appends a record on one line, without the line end.
pub(super) fn write(out: &mut Vec<u8>, host: &Host, policy: PolicyColumns) {
    append(out, &Record::new(host, policy));
}

fn append(out: &mut Vec<u8>, record: &impl Serialize) {
    let text = serde_json::to_string(record).expect("a record has text keys");
    out.extend_from_slice(hosts::direction::escaped(&text).as_bytes());
}

/// Appends a host with every key, so that an exact import also clears the fields that the host lacks.
pub(super) fn write_complete(out: &mut Vec<u8>, host: &Host) {
    write(out, host, PolicyColumns::WithoutSend);
    out.pop();
    if host.ttl.is_none() {
        out.extend_from_slice(br#","ttl":null"#);
    }
    if host.expires.is_none() {
        out.extend_from_slice(br#","expires_at":null"#);
    }
    if host.mac.is_none() {
        out.extend_from_slice(br#","mac":null"#);
    }
    out.push(b'}');
}

/// Appends a DNS record with all its fields.
pub(super) fn write_dns_record(out: &mut Vec<u8>, record: &Host) {
    #[derive(Serialize)]
    struct DnsRecord<'a> {
        name: String,
        r#type: String,
        data: String,
        ttl: Option<u32>,
        tags: Vec<&'a str>,
        comment: Option<&'a str>,
        disabled: bool,
    }
    let fields = Record::new(record, PolicyColumns::None);
    let record = DnsRecord {
        name: record.name().to_string(),
        r#type: record.data.kind().to_string(),
        data: record.data.to_string(),
        ttl: fields.ttl,
        tags: fields.tags,
        comment: fields.comment,
        disabled: fields.disabled,
    };
    append(out, &record);
}

/// State while the records of a file are parsed.
struct Records<'a> {
    text: &'a str,
    lines: LineCounter<'a>,
    /// The number of the current record.
    record: u32,
    collector: Collector,
    /// The keys of the last record; most files repeat them.
    keys: Keys,
    /// Keys that are not read, and the first record with one.
    skipped: BTreeSet<String>,
    skipped_at: Option<Place>,
    /// Whether any record has a key for its name. If none has, the names are probably under an unknown key.
    has_name_key: bool,
    /// The first record that was left out because it has no name.
    first_nameless: Option<Place>,
}

/// The keys of an object, and what they mean.
#[derive(Default)]
struct Keys {
    names: Vec<String>,
    columns: Columns,
}

impl<'a> Records<'a> {
    /// Parses objects that follow one another. The first one may contain the list of records.
    ///
    /// The first one is split into its values at once: if it is very large, finding its end takes most of the time.
    ///
    /// # Errors
    /// The text is not JSON, or the file is rejected. The line and column in the error are counted from the position
    /// beside it.
    fn take_objects(&mut self) -> Result<(), (usize, serde_json::Error)> {
        let text = self.text;
        let mut objects =
            serde_json::Deserializer::from_str(text).into_iter::<Entries<'_, &RawValue>>();
        let rest = match objects.next() {
            Some(Ok(Entries(entries))) => {
                let ends = objects.byte_offset();
                let (first, rest) = text.split_at_checked(ends).unwrap_or((text, ""));
                let taken = match list_inside(&entries) {
                    Some(list) => {
                        serde_json::Deserializer::from_str(list.get()).deserialize_seq(&mut *self)
                    }
                    None => self.take(first.trim_start()),
                };
                taken.map_err(|error| (0, error))?;
                rest
            }
            Some(Err(error)) if error.is_eof() => return Err((0, error)),
            // It is not an object, or has too many keys: it is reported as a record.
            Some(Err(_)) | None => text,
        };
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>();
        let taken = values.try_for_each(|value| self.take(value?.get()));
        taken.map_err(|error| (text.len() - rest.len(), error))
    }

    /// Parses one record.
    ///
    /// # Errors
    /// The file is rejected: parsing stops. The reason is already reported.
    fn take(&mut self, raw: &'a str) -> Result<(), serde_json::Error> {
        // `raw` is a slice of `text`.
        let offset = raw.as_ptr().addr() - self.text.as_ptr().addr();
        self.record += 1;
        let place = Place {
            line: self.lines.at(offset),
            record: Some(self.record),
        };
        if !self.collector.is_full(place) {
            match self.host(place, raw) {
                Ok(host) => self.collector.accept_record(place, host),
                Err(ParseFault::NoName(address)) => {
                    self.first_nameless.get_or_insert(place);
                    self.collector.warn(place, WarningKind::NoName(address));
                }
                Err(fault) => self.collector.refuse(place, fault),
            }
        }
        match self.collector.is_rejected() {
            true => Err(serde_json::Error::custom("the file is rejected")),
            false => Ok(()),
        }
    }

    fn host(&mut self, place: Place, raw: &str) -> Result<ParsedRecord, ParseFault> {
        if raw.len() > FILE_RECORD_BYTES_MAX {
            return Err(ParseFault::RecordTooLong);
        }
        let object = serde_json::from_str::<Entries<'_, Field<'_>>>(raw);
        let Entries(entries) = object.map_err(|error| fault(&error))?;
        let names = || entries.iter().map(|(name, _)| &**name);
        if !names().eq(self.keys.names.iter().map(String::as_str)) {
            let columns = Columns::named(names()).map_err(|name| ParseFault::Json {
                words: format!("`{name}` is repeated"),
            })?;
            if self.record == 1 && columns.are_of_list() {
                self.collector.found_list();
            }
            if !columns.skipped.is_empty() && self.skipped.len() < LISTED_MAX {
                self.skipped_at.get_or_insert(place);
                self.skipped.extend(columns.skipped.iter().cloned());
            }
            self.collector.found_columns(&columns);
            self.has_name_key |= columns.columns.contains(&Some(Column::Hostname));
            let names = names().map(str::to_owned).collect();
            self.keys = Keys { names, columns };
        }
        let mut host = FieldTexts::default();
        for ((key, value), column) in entries.iter().zip(&self.keys.columns.columns) {
            let text = || value.text().ok_or_else(|| expected("a text", key));
            let list = || value.list().ok_or_else(|| expected("a list of texts", key));
            match column {
                Some(Column::Id) => host.id = value.text().unwrap_or(NOT_TEXT),
                Some(Column::Address) => host.address = text()?,
                Some(Column::Ipv6) => host.ipv6 = value.list().unwrap_or_else(|| vec![NOT_TEXT]),
                Some(Column::Hostname) => host.hostname = text()?,
                Some(Column::Domain) => host.domain = value.text().unwrap_or(NOT_TEXT),
                Some(Column::Comment) => host.comment = text()?,
                Some(Column::OtherComment(name)) => {
                    let text = value.text().unwrap_or_default();
                    host.other_comments.push((*name, text.into()));
                }
                Some(Column::Tags) => {
                    host.tags = list()?;
                    host.has_tag_list = matches!(value, Field::List(_));
                }
                Some(Column::Aliases) => host.aliases = list()?,
                Some(Column::Disabled) => host.disabled = text()?,
                Some(Column::Enabled) => host.enabled = text()?,
                Some(Column::Policy(column)) => host.policy.set(*column, text()?),
                Some(Column::Ttl) => host.ttl = value.text().unwrap_or(NOT_TEXT),
                Some(Column::Expires) => host.expires = value.text().unwrap_or(NOT_TEXT),
                Some(Column::Version) => host.version = value.text().unwrap_or_default(),
                Some(Column::Mac) => host
                    .macs
                    .extend(value.list().unwrap_or_else(|| vec![NOT_TEXT])),
                Some(Column::Ignored | Column::Unnamed) | None => {}
            }
        }
        host.parse()
    }

    /// Adds the error where the text is not JSON. The error counts lines and columns from the byte `begins`.
    fn ends(&mut self, begins: usize, error: &serde_json::Error) {
        // The parser counts only LF, and columns in bytes.
        let lines = self.text.get(begins..).unwrap_or_default();
        let lines = lines.split_inclusive('\n');
        let before = lines.take(error.line().saturating_sub(1)).map(str::len);
        let offset = begins + before.sum::<usize>() + error.column().saturating_sub(1);
        let place = Place::line(LineCounter::of(self.text.as_bytes()).at(offset));
        let (before, rest) = self.text.split_at_checked(offset).unwrap_or_default();
        let json = |words: &str| ParseFault::Json {
            words: words.to_owned(),
        };
        let fault = match rest.chars().next() {
            Some('/' | '#') => json("JSON has no comments"),
            Some('}' | ']') if before.trim_end().ends_with(',') => {
                json("delete the trailing comma before this bracket")
            }
            Some('\'' | '‘' | '’' | '“' | '”' | '„') => {
                json("texts must be in straight quotes (\")")
            }
            _ => fault(error),
        };
        self.collector.refuse_file(place, fault);
    }

    fn finish(mut self) -> Result<Parsed, ParseErrors> {
        if let Some(place) = self.first_nameless.filter(|_| !self.has_name_key) {
            let fault = ParseFault::Missing { field: HOSTNAME };
            self.collector.refuse(place, fault);
        }
        if let Some(place) = self.skipped_at {
            let names: Vec<String> = self.skipped.into_iter().collect();
            self.collector.warn_skipped(place, &names);
        }
        self.collector.finish()
    }
}

impl<'a> Visitor<'a> for &mut Records<'a> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a list of hosts")
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut list: A) -> Result<(), A::Error> {
        while let Some(raw) = list.next_element::<&RawValue>()? {
            self.take(raw.get()).map_err(A::Error::custom)?;
        }
        Ok(())
    }
}

fn expected(what: &str, key: &str) -> ParseFault {
    let words = format!("`{key}` must be {what}");
    ParseFault::Json {
        words: shorten_to(&words, PARSER_WORDS_CHARS_MAX),
    }
}

fn fault(error: &serde_json::Error) -> ParseFault {
    let words = error.to_string();
    // The caller reports the line; the parser counts lines from the start of the record.
    let words = words
        .rsplit_once(" at line ")
        .map_or(&*words, |(words, _)| words);
    ParseFault::Json {
        words: shorten_to(words, PARSER_WORDS_CHARS_MAX),
    }
}

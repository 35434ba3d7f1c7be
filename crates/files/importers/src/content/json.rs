//! Takes the DNS records out of a JSON file: the objects with `name`, `type` and `data`, as `record export` writes them.

use hosts::error_chain::chain;
use hosts::limits::{FILE_RECORD_BYTES_MAX, LISTED_MAX, RECORDS_MAX};
use hosts::{Absent, Comment, HostFields, HostId, Hostname, Mac, Tag, Tags, Ttl};
use hosts_formats::cells::Meaning;
use hosts_formats::{Export, Place, on_one_line, plain_text};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;

use super::{ContentError, Note, Notes, invalid};
use entries::readers::lines::Lines;

/// A file with records.
#[derive(Default)]
pub(super) struct Split {
    /// Its other objects, each on its line of the file.
    pub(super) hosts: String,
    pub(super) records: Vec<HostFields>,
    /// The keys that some record has, as the bits of [`Absent`].
    pub(super) present: u16,
    pub(super) invalid: Notes,
}

/// Whether an object around the hosts says that the list has more of them: by its counts, or by a link to another page.
pub(super) fn is_page(file: &[u8]) -> bool {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Page {
        count: Option<usize>,
        total_count: Option<usize>,
        next: Option<String>,
        previous: Option<String>,
    }
    serde_json::from_slice(file).is_ok_and(|page: Page| {
        let mut links = page.next.iter().chain(&page.previous);
        links.any(|it| !it.is_empty()) || page.count.is_some() && page.total_count > page.count
    })
}

/// The optional keys of a record, with their fields.
const KEYS: [(&str, u16); 5] = [
    ("ttl", Absent::TTL),
    ("tags", Absent::TAGS),
    ("comment", Absent::COMMENT),
    ("enabled", Absent::STATE),
    ("disabled", Absent::STATE),
];

impl Split {
    /// The fields whose keys no record has.
    pub(super) fn absent(&self) -> Absent {
        Absent(KEYS.iter().fold(0, |all, (_, field)| all | field) & !self.present)
    }
}

/// The key that makes an object a record, also an invalid one.
#[derive(Deserialize)]
struct Mark {
    #[serde(rename = "type")]
    _kind: IgnoredAny,
}

/// The cluster assigns the id, the version and the times.
#[derive(Deserialize)]
struct Fields {
    name: String,
    #[serde(rename = "type")]
    kind: String,
    data: String,
    /// A number, or a text such as `5m`.
    ttl: Option<Value>,
    comment: Option<String>,
    tags: Option<Vec<String>>,
    enabled: Option<bool>,
    disabled: Option<bool>,
}

/// Splits an array of objects, or objects one after the other; `None` if the file is no JSON with a record, or with
/// [`Export::NO_RECORDS`].
///
/// # Errors
/// It has too many records, or stops being JSON after one.
pub(super) fn split(file: &[u8]) -> Result<Option<Split>, ContentError> {
    let Some(text) = plain_text(file)
        .ok()
        .filter(|text| text.contains("\"data\"") || text.contains("\"records\""))
    else {
        return Ok(None);
    };
    let list = text.trim_start().strip_prefix('[');
    let (lines, mut split) = (Lines::of(&text), Split::default());
    let (mut rest, mut hosts_line, mut records) = (list.unwrap_or(&text), 1, 0);
    let mut has_none = false;
    for number in 1.. {
        rest = rest.trim_start_matches(|c: char| c == ',' || c.is_whitespace());
        if rest.trim_end() == list.map_or("", |_| "]") {
            break;
        }
        let line = lines.at(text.len() - rest.len());
        let note = |message| {
            Note::new(
                Place {
                    line,
                    record: Some(number),
                },
                "INVALID_RECORD",
                message,
            )
        };
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>();
        let raw = match values.next() {
            Some(Ok(raw)) if raw.get().starts_with('{') => raw.get(),
            _ if records == 0 => return Ok(None),
            _ => {
                let note = note(
                    "a complete JSON object, or the `]` of the list, must follow here".to_owned(),
                );
                return Err(invalid("it cannot be read as JSON".to_owned(), note.into()));
            }
        };
        rest = rest.get(values.byte_offset()..).unwrap_or_default();
        let letters = raw.chars().filter(|c| !c.is_whitespace());
        if letters.eq(Export::NO_RECORDS.chars()) {
            has_none = true;
            continue;
        }
        let has_type =
            raw.len() <= FILE_RECORD_BYTES_MAX && serde_json::from_str::<Mark>(raw).is_ok();
        let parsed = has_type.then(|| record(raw));
        let parsed = parsed.filter(|record| record.is_ok() || !has_hosts(raw));
        records += usize::from(parsed.is_some());
        let host = match parsed {
            _ if records > RECORDS_MAX => {
                let why = format!("it has more than {RECORDS_MAX} records");
                return Err(invalid(why.clone(), note(why).into()));
            }
            None => raw.to_owned(),
            Some(Ok(host)) if !host.is_record() => as_host(raw, &host),
            Some(Ok(record)) => {
                let object = object(raw);
                let keys = KEYS.iter().filter(|(key, _)| object.get(key).is_some());
                split.present = keys.fold(split.present, |all, (_, field)| all | field);
                split.records.push(record);
                continue;
            }
            Some(Err(why)) => {
                split.invalid.total += 1;
                split
                    .invalid
                    .shown
                    .extend((split.invalid.total <= LISTED_MAX).then(|| note(why)));
                continue;
            }
        };
        split.hosts.extend((hosts_line..line).map(|_| '\n'));
        split.hosts.push_str(&host);
        hosts_line = line + u32::try_from(host.matches('\n').count()).unwrap_or(0);
    }
    if split.hosts.is_empty() {
        split.hosts.push_str("[]");
    }
    Ok((records > 0 || has_none).then_some(split))
}

/// Whether an object is a host of another program, or has a list of them. Its `type` then means something else.
fn has_hosts(raw: &str) -> bool {
    let Value::Object(fields) = object(raw) else {
        return false;
    };
    fields.iter().any(|(key, value)| {
        let is_address = matches!(Meaning::of_title(key), Meaning::Address | Meaning::Ipv6);
        is_address || value.get(0).is_some_and(Value::is_object)
    })
}

/// Parses an object again. `null` stands for one that is nested too deeply in a key that is not read.
fn object(raw: &str) -> Value {
    serde_json::from_str(raw).unwrap_or_default()
}

/// A host as an object of JSON.
pub(crate) fn json_object(id: Option<HostId>, host: &HostFields, mac: Option<Mac>) -> Value {
    let mut object = serde_json::json!({
        "hostname": host.hostname.as_str(),
        "ip_address": host.data.to_string(),
        "aliases": host.aliases.iter().map(Hostname::as_str).collect::<Vec<_>>(),
        "tags": host.tags.iter().map(Tag::as_str).collect::<Vec<_>>(),
        "comment": host.comment.as_ref().map(Comment::as_str),
        "id": id.map(|id| id.to_string()),
        "disabled": !host.enabled,
    });
    if let (Some(ttl), Some(keys)) = (host.ttl, object.as_object_mut()) {
        keys.insert("ttl".to_owned(), ttl.seconds().into());
    }
    if let (Some(mac), Some(keys)) = (mac, object.as_object_mut()) {
        keys.insert("mac".to_owned(), mac.to_string().into());
    }
    object
}

/// An A or AAAA record as the object of a host, without the keys that the record lacks.
fn as_host(raw: &str, host: &HostFields) -> String {
    let given = object(raw);
    let mut written = json_object(None, host, None);
    let has = |key: &str| given.get(key).is_some();
    if let Some(keys) = written.as_object_mut() {
        keys.retain(|key, _| match key.as_str() {
            "hostname" | "ip_address" => true,
            "disabled" => has("disabled") || has("enabled"),
            "aliases" | "id" => false,
            key => has(key),
        });
    }
    written.to_string()
}

fn record(raw: &str) -> Result<HostFields, String> {
    let Fields {
        name,
        kind,
        data,
        ttl,
        comment,
        tags,
        enabled,
        disabled,
    } = serde_json::from_str(raw).map_err(|error| {
        // The parser counts lines from the start of the object.
        let words = error.to_string();
        let words = words.split(" at line ").next().unwrap_or_default();
        words
            .chars()
            .take(hosts::limits::PARSER_WORDS_CHARS_MAX)
            .collect::<String>()
    })?;
    let record =
        HostFields::parse_record(name.trim(), kind.trim(), &data).map_err(|why| chain(&why))?;
    let ttl = ttl.map(|ttl| match ttl {
        Value::String(text) => text.trim().to_owned(),
        // Some programs write every number with a point.
        other => other.to_string().trim_end_matches(".0").to_owned(),
    });
    let comment = Comment::parse_optional(&on_one_line(&comment.unwrap_or_default()));
    let tags: Result<Vec<_>, _> = tags.iter().flatten().map(|tag| Tag::parse(tag)).collect();
    Ok(HostFields {
        ttl: ttl
            .as_deref()
            .map(str::parse::<Ttl>)
            .transpose()
            .map_err(|why| chain(&why))?,
        comment: comment.map_err(|why| chain(&why))?,
        tags: Tags::new(tags.map_err(|why| chain(&why))?).map_err(|why| chain(&why))?,
        enabled: enabled.unwrap_or(true) && disabled != Some(true),
        ..record
    })
}

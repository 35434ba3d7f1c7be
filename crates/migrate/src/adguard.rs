//! DNS rewrites and filter rules of `AdGuard` Home: its configuration `AdGuardHome.yaml`, and the answer of its API to
//! `/control/rewrite/list`, which is JSON and therefore also YAML.
//!
//! The file is read as a stream of events. References are rejected, so that no small file becomes a large one.

mod rules;

use std::collections::BTreeSet;
use std::net::IpAddr;

use hosts::format::ParseFault;
use hosts::limits::IMPORT_ROWS_MAX;
use saphyr_parser::{Event, Parser, ScanError};

use crate::limits::{CONFIG_BYTES_MAX, YAML_DEPTH_MAX};
use crate::records::{Records, WhyLeftOut};
use crate::text::check_config_size;
use crate::unreadable;

/// Whether a text is a configuration of `AdGuard` Home, valid or not, or has a list of its rewrites.
pub(crate) fn recognises(text: &str) -> bool {
    has_own_keys(text) || has_rewrites(text)
}

/// Whether a text has keys that no other program has.
fn has_own_keys(text: &str) -> bool {
    let has = |key: &&str| {
        let is_first = |(at, _): (usize, &str)| {
            let before = text.get(..at).unwrap_or_default();
            let before = before.trim_end_matches([' ', '\t']);
            before.is_empty() || before.ends_with('\n')
        };
        text.match_indices(*key).any(is_first)
    };
    let own = [
        "user_rules:",
        "whitelist_filters:",
        "upstream_dns:",
        "bootstrap_dns:",
        "bind_hosts:",
        "filtering_enabled:",
    ];
    own.iter().any(has)
        || ["rewrites:", "schema_version:"].iter().any(has)
            && ["filtering:", "dns:"].iter().any(has)
}

/// Whether a text has a list of rewrites in a place where `AdGuard` Home keeps it.
fn has_rewrites(text: &str) -> bool {
    // Other files are not parsed.
    if !text.contains("rewrites") && !text.contains("\"answer\"") {
        return false;
    }
    let mut reader = Reader::default();
    let begin = text.floor_char_boundary(CONFIG_BYTES_MAX);
    let begin = text.get(..begin).unwrap_or_default();
    let mut events = Parser::new_from_str(part_with_rewrites(begin)).map_while(Result::ok);
    let has_rewrites = events
        .any(|(event, _)| reader.read(event, 1).is_err() || reader.has_rewrites)
        && reader.has_rewrites;
    has_rewrites || has_rewrites_and_tabs(begin)
}

/// The text from the top-level key on that has the first rewrites. The lists of filters and rules before it may be long,
/// and [`records`] parses them anyway.
fn part_with_rewrites(text: &str) -> &str {
    // In brackets, a line may begin anywhere.
    if text.trim_start().starts_with(['{', '[']) {
        return text;
    }
    let before = text.split("rewrites").next().unwrap_or_default();
    let lines = before.rmatch_indices('\n').map(|(end, _)| end + 1);
    let mut parts = lines.filter_map(|begin| text.get(begin..));
    let is_key = |part: &&str| part.starts_with(|c: char| c.is_ascii_alphanumeric());
    parts.find(is_key).unwrap_or(text)
}

/// Whether a text that is not valid YAML, because tabs indent its lines, has rewrites.
fn has_rewrites_and_tabs(text: &str) -> bool {
    let has_key = |key: &&str| {
        let mut lines = text.lines();
        lines.any(|line| line.trim_start_matches([' ', '\t', '-']).starts_with(key))
    };
    text.lines().any(is_indented_by_tab) && ["rewrites:", "domain:", "answer:"].iter().all(has_key)
}

fn is_indented_by_tab(line: &str) -> bool {
    line.trim_start_matches(' ').starts_with('\t') && !line.trim().is_empty()
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    check_config_size(text.len())?;
    let mut reader = Reader::default();
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| invalid(text, &error))?;
        reader.read(event, line(span.start.line()))?;
    }
    Ok(reader.finish())
}

/// Rejects a text that is not valid YAML. A tab in the indentation is a common cause, which the parser's message does
/// not always name.
fn invalid(text: &str, error: &ScanError) -> (u32, ParseFault) {
    let at = error.marker().line();
    // A value may end with the line before the tab.
    let mut near = (1..).zip(text.lines()).skip(at.saturating_sub(1)).take(2);
    // In brackets, tabs are permitted.
    let is_block = !text.trim_start().starts_with(['{', '[']);
    match near.find(|(_, line)| is_block && is_indented_by_tab(line)) {
        Some((number, _)) => unreadable(
            number,
            "a tab indents this line, and YAML permits only spaces: replace the tabs",
        ),
        None => {
            let why = format!("it is not valid YAML: {}", error.info());
            unreadable(line(at), &why)
        }
    }
}

fn line(line: usize) -> u32 {
    u32::try_from(line).unwrap_or(u32::MAX)
}

#[derive(Default)]
struct Reader {
    /// The collections around the current position, the outermost first.
    levels: Vec<Level>,
    has_rewrites: bool,
    /// Whether all rewrites are switched off.
    are_disabled: bool,
    rewrites: Vec<Rewrite>,
    /// The filter rules that define or exempt names, with their lines.
    rules: Vec<(u32, String)>,
    /// Records that are neither rewrites nor rules.
    records: Records,
}

enum Level {
    /// A mapping, with its current key while the value is read.
    Mapping(Option<String>),
    Sequence,
}

#[derive(Default)]
struct Rewrite {
    line: u32,
    domain: String,
    /// An address or a name. `A` and `AAAA` mean that the answer of the upstream server is used.
    answer: String,
    is_disabled: bool,
}

/// Where the rewrites are: since version 0.107.37, before it, and in a part of the file or the JSON of the API.
const REWRITES: [&[&str]; 4] = [
    &["filtering", "rewrites", LIST],
    &["dns", "rewrites", LIST],
    &["rewrites", LIST],
    &[LIST],
];

/// An item of a sequence in a path.
const LIST: &str = "[]";

impl Reader {
    fn read(&mut self, event: Event<'_>, line: u32) -> Result<(), (u32, ParseFault)> {
        if self.levels.len() > YAML_DEPTH_MAX {
            let why = format!("it is nested more than {YAML_DEPTH_MAX} levels deep");
            return Err(unreadable(line, &why));
        }
        match event {
            Event::MappingStart(..) => {
                if REWRITES.iter().any(|path| is_at(&self.levels, path)) {
                    self.begin_rewrite(line);
                }
                self.levels.push(Level::Mapping(None));
            }
            Event::SequenceStart(..) => {
                self.levels.push(Level::Sequence);
                let of_program = REWRITES.iter().take(2);
                self.has_rewrites |= of_program.into_iter().any(|path| is_at(&self.levels, path));
            }
            Event::MappingEnd | Event::SequenceEnd => {
                self.levels.pop();
                self.end_value("");
            }
            Event::Scalar(text, ..) => {
                self.scalar(&text, line);
                self.end_value(&text);
            }
            Event::Alias(_) => {
                let why = "references (`*name`) are not supported: write out the value";
                return Err(unreadable(line, why));
            }
            _ => {}
        }
        Ok(())
    }

    /// In a mapping, keys and values alternate.
    fn end_value(&mut self, text: &str) {
        if let Some(Level::Mapping(key)) = self.levels.last_mut() {
            *key = match key {
                None => Some(text.to_owned()),
                Some(_) => None,
            };
        }
    }

    fn begin_rewrite(&mut self, line: u32) {
        if self.rewrites.len() == IMPORT_ROWS_MAX {
            self.records.reject_hosts_from(line);
            return;
        }
        self.rewrites.push(Rewrite {
            line,
            ..Rewrite::default()
        });
    }

    fn scalar(&mut self, text: &str, line: u32) {
        if is_at(&self.levels, &["filtering", "rewrites_enabled"]) {
            self.are_disabled = is_false(text);
        } else if is_at(&self.levels, &["user_rules", LIST]) {
            if rules::is_record(text.trim()) {
                self.rules.push((line, text.trim().to_owned()));
            }
        } else if is_at(&self.levels, &["dns", "upstream_dns", LIST]) {
            if text.trim_start().starts_with("[/") {
                self.records.leave_out(line, text, WhyLeftOut::Forwarder);
            }
        } else if is_at(&self.levels, &["dns", "upstream_dns_file"]) && !text.is_empty()
            || is_at(&self.levels, &["filters", LIST, "url"]) && text.starts_with('/')
        {
            self.records.leave_out(line, text, WhyLeftOut::OtherFile);
        } else if is_at(&self.levels, &["dhcp", "enabled"]) && text.eq_ignore_ascii_case("true") {
            let record = "dhcp.enabled: true, for data/leases.json";
            self.records.leave_out(line, record, WhyLeftOut::OtherFile);
        }
        let Some((Level::Mapping(Some(key)), list)) = self.levels.split_last() else {
            return;
        };
        if !REWRITES.iter().any(|path| is_at(list, path)) {
            return;
        }
        if let Some(rewrite) = self.rewrites.last_mut() {
            match key.as_str() {
                "domain" => text.trim().clone_into(&mut rewrite.domain),
                "answer" => text.trim().clone_into(&mut rewrite.answer),
                "enabled" => rewrite.is_disabled = is_false(text),
                _ => {}
            }
            self.has_rewrites |= !rewrite.domain.is_empty() && !rewrite.answer.is_empty();
        }
    }

    /// Adds the rules and the rewrites. If a name has one to another name, then `AdGuard` Home ignores those to addresses.
    fn finish(self) -> Records {
        let mut records = self.records;
        let answered = self.rewrites.iter().filter(|rewrite| {
            !self.are_disabled && !rewrite.is_disabled && !rewrite.is_exception()
        });
        let answered = answered.map(|rewrite| (rewrite.domain.as_str(), rewrite.answer.as_str()));
        rules::add(&mut records, &self.rules, answered);
        let aliases = self.rewrites.iter().filter(|rewrite| rewrite.is_alias());
        let aliases: BTreeSet<_> = aliases
            .map(|rewrite| rewrite.domain.to_lowercase())
            .collect();
        for rewrite in &self.rewrites {
            if records.is_rejected() {
                break;
            }
            let (line, domain, answer) = (rewrite.line, &rewrite.domain, &rewrite.answer);
            let why = match rewrite {
                _ if domain.is_empty() || answer.is_empty() => {
                    WhyLeftOut::Syntax("a rewrite needs a domain and an answer")
                }
                _ if rewrite.is_disabled || self.are_disabled => WhyLeftOut::Disabled,
                _ if domain.contains('*') => WhyLeftOut::Wildcard,
                _ if rewrite.is_exception() => WhyLeftOut::OtherRecord,
                _ if rewrite.is_alias() => {
                    records.alias(line, domain, answer);
                    continue;
                }
                _ if aliases.contains(&domain.to_lowercase()) => WhyLeftOut::Overridden,
                _ => {
                    records.host(line, answer, &[domain], None);
                    continue;
                }
            };
            let is_wildcard = why == WhyLeftOut::Wildcard && !rewrite.is_exception();
            records.leave_out(line, &format!("{domain} {answer}"), why);
            if let Some(domain) = domain.strip_prefix("*.").filter(|_| is_wildcard) {
                records.wildcard_instead(domain, answer);
            }
        }
        records
    }
}

impl Rewrite {
    /// Whether it leaves the answer to the upstream server.
    fn is_exception(&self) -> bool {
        matches!(self.answer.as_str(), "A" | "AAAA")
            || self.answer.eq_ignore_ascii_case(&self.domain)
    }

    /// Whether it is enabled, and leads to another name.
    fn is_alias(&self) -> bool {
        !self.is_disabled
            && !self.answer.is_empty()
            && !self.is_exception()
            && self.answer.parse::<IpAddr>().is_err()
    }
}

/// Whether a text is `false`, which YAML also accepts as `False` and `FALSE`.
fn is_false(text: &str) -> bool {
    text.eq_ignore_ascii_case("false")
}

fn is_at(levels: &[Level], path: &[&str]) -> bool {
    let is_name = |(level, name): (&Level, &&str)| match level {
        Level::Mapping(key) => key.as_deref() == Some(*name),
        Level::Sequence => *name == LIST,
    };
    levels.len() == path.len() && levels.iter().zip(path).all(is_name)
}

//! The statements of all files of a resolver as one list, without block lists and the lines of router-hosts.
//!
//! The importers read the position in this list as the number of a line.

use std::net::IpAddr;
use std::ops::RangeInclusive;

use dnsmasq::{Key, Line};
use hosts::Comment;
use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts_formats::unbound::{self, Clause, Directive, ZoneType};
use hosts_formats::{block, mark};

use super::commenting::is_statement;
use super::generated::{self, GeneratedHost};
use super::{SettingsFile, Syntax, Unreadable, holding, pihole_lists, uci_sections};
use crate::readers::limits::NAMES_MAX;
use crate::readers::records::{one_line, reverse_address};

pub(super) struct Items<'a>(Vec<Item<'a>>);

/// An entry, or a setting that may affect entries.
pub(super) struct Item<'a> {
    pub(super) file: &'a SettingsFile,
    pub(super) lines: RangeInclusive<u32>,
    /// Its list in pihole.toml, and its index there.
    pub(super) element: Option<(&'static str, usize)>,
    pub(super) form: Form,
    pub(super) text: String,
    /// `None` unless it is an entry.
    pub(super) kind: Option<EntryKind>,
    pub(super) comment: Option<Comment>,
    /// Its host, if the earlier server has written it.
    pub(super) generated: Option<Box<GeneratedHost>>,
    /// Why it cannot be disabled even if it is imported.
    pub(super) pinned: Option<&'static str>,
    /// Why it is neither imported nor disabled.
    pub(super) held: Option<&'static str>,
}

/// The syntax of [`Item::text`]. dnsmasq reads its forms in this order, and the first name of an address is the reverse name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Form {
    Option,
    HostsLine,
    /// A line of the hosts file that Pi-hole or OpenWrt generates.
    GeneratedHostsLine,
    Unbound,
}

#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum EntryKind {
    Host,
    Cname,
    Wildcard,
    Record,
    Lease,
}

impl<'a> Items<'a> {
    pub(super) fn of(files: &'a [SettingsFile]) -> Result<Self, Unreadable> {
        let in_views: Vec<_> = files.iter().flat_map(includes_of_views).collect();
        let mut items = Vec::new();
        for file in files {
            if file.is_ours() || in_views.iter().any(|start| file.path.contains(start)) {
                continue;
            }
            let unreadable = |why| Unreadable::new(&file.path, why);
            let mut found = match file.syntax {
                Syntax::PiHole => pihole_lists::items(file).map_err(unreadable)?,
                Syntax::Uci => uci_sections::items(file),
                _ => line_items(file),
            };
            holding::remove_block_lists(&mut found);
            generated::mark(file, &mut found);
            items.append(&mut found);
            if items.len() > NAMES_MAX {
                return Err(unreadable(format!(
                    "the settings have more than {NAMES_MAX} lines"
                )));
            }
        }
        holding::redirect_zones(&mut items);
        items.sort_by_key(|item| item.form);
        Ok(Self(items))
    }

    /// Each item after its number, from 1.
    pub(super) fn numbered(&self) -> impl Iterator<Item = (u32, &Item<'a>)> {
        (1..).zip(&self.0)
    }

    pub(super) fn get(&self, number: u32) -> Option<&Item<'a>> {
        self.0.get(usize::try_from(number).ok()?.checked_sub(1)?)
    }
}

impl<'a> Item<'a> {
    pub(super) fn new(file: &'a SettingsFile, line: u32, form: Form, text: &str) -> Self {
        let text = text.replace(['\n', '\r'], " ");
        let (statement, comment) = split_comment(&text, form);
        let kind = match form {
            Form::Option => kind_of_option(statement),
            Form::HostsLine | Form::GeneratedHostsLine => Some(EntryKind::Host),
            Form::Unbound => kind_of_attribute(statement),
        };
        Self {
            file,
            lines: line..=line,
            element: None,
            form,
            text: statement.trim().to_owned(),
            kind,
            comment: one_line(comment.trim_start_matches('#')),
            generated: None,
            pinned: None,
            held: None,
        }
    }

    /// Recognises it in a later version of its file.
    pub(super) fn identity(&self) -> String {
        identity(&self.file.path, &self.text)
    }

    /// Its names, addresses and other words, without final dots.
    pub(super) fn words(&self) -> impl Iterator<Item = &str> {
        let words = self
            .text
            .split([' ', '\t', ',', '=', '/', '"', '\'', '[', ']', '%']);
        words
            .map(|word| word.trim_matches('.'))
            .filter(|word| !word.is_empty())
    }

    pub(super) fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.words().filter_map(|word| word.parse().ok())
    }

    /// Whether it is the SOA or an NS record of a local zone of Unbound. No device needs these.
    pub(super) fn describes_zone(&self) -> bool {
        // The option and the name come first. A TTL and a class may precede the type.
        let mut words = self.words().skip(2).take(3);
        self.form == Form::Unbound
            && self.kind == Some(EntryKind::Record)
            && words.any(|word| word.eq_ignore_ascii_case("SOA") || word.eq_ignore_ascii_case("NS"))
    }

    /// Whether it blocks a name, or means another machine on each machine.
    pub(super) fn is_blocking_or_local(&self) -> bool {
        let is_local = |ip: IpAddr| ip.is_unspecified() || ip.is_loopback() || ip.is_multicast();
        match self.kind {
            Some(EntryKind::Host | EntryKind::Wildcard) => {
                self.text.ends_with(['/', '#'])
                    || self.text.starts_with("fe00::")
                    || self.addresses().any(is_local)
            }
            Some(EntryKind::Record) => {
                let is_pair = self.text.starts_with("local-data-ptr");
                let mut reversed = self.words().filter_map(reverse_address);
                reversed.any(|address| is_local(address.ip()))
                    || (is_pair && self.addresses().any(is_local))
                    || self.words().any(|word| word == "localhost")
            }
            Some(EntryKind::Cname | EntryKind::Lease) | None => false,
        }
    }
}

/// The [`Item::identity`] of an item with this `text`.
pub(super) fn identity(path: &str, text: &str) -> String {
    let words = Vec::from_iter(text.split_whitespace());
    format!("{path} {}", words.join(" "))
}

/// The items of a file with one statement on each line.
pub(super) fn line_items(file: &SettingsFile) -> Vec<Item<'_>> {
    let mut items = Vec::new();
    if file.syntax == Syntax::Unbound {
        // The last clause of the previous file does not continue here.
        items.push(Item::new(file, 1, Form::Unbound, "server:"));
    }
    let lines: Vec<_> = file.text.lines().map(str::trim).collect();
    let mut is_in_block = false;
    for (number, (index, &line)) in (1..).zip(lines.iter().enumerate()) {
        is_in_block = line == block::BEGIN || (is_in_block && line != block::END);
        // `dns connect` manages Debian's line for the machine's own name, and restores it when it is undone.
        let is_ours = is_in_block || line.ends_with(block::OWN_NAME_MARK);
        if is_ours || !is_statement(line) || line.len() > FILE_LINE_BYTES_MAX {
            continue;
        }
        let (form, text) = match file.syntax {
            Syntax::Hosts => (Form::HostsLine, line.to_owned()),
            Syntax::Unbound => (Form::Unbound, line.to_owned()),
            Syntax::DhcpHosts => (Form::Option, format!("dhcp-host={line}")),
            Syntax::Ethers => {
                let (entry, comment) = split_comment(line, Form::HostsLine);
                let words: Vec<_> = entry.split_whitespace().collect();
                (
                    Form::Option,
                    format!("dhcp-host={} {comment}", words.join(",")),
                )
            }
            Syntax::Dnsmasq | Syntax::PiHole | Syntax::Uci => (Form::Option, line.to_owned()),
        };
        let mut item = Item::new(file, number, form, &text);
        item.comment = item.comment.or_else(|| comment_above(&lines, index));
        if form == Form::Unbound && item.kind.is_none() {
            item.pinned = Some("it is not alone on one line");
        }
        items.push(item);
    }
    items
}

/// A comment of one line directly above a single entry. A heading of several entries is none, nor is a disabled entry.
fn comment_above(lines: &[&str], index: usize) -> Option<Comment> {
    let above = |distance| lines.get(index.checked_sub(distance)?);
    let is_paragraph = above(2).is_some_and(|line| line.starts_with('#'));
    let is_heading = lines.get(index + 1).is_some_and(|line| is_statement(line));
    let line = above(1)?;
    let text = line.strip_prefix('#')?.trim_matches('#');
    let is_entry =
        text.contains(['=', '"']) || text.split([' ', '\t', ',']).any(dnsmasq::is_address);
    let is_ours = mark::disabled_text(line).is_some() || *line == block::END;
    if is_paragraph || is_heading || is_entry || is_ours {
        return None;
    }
    one_line(text)
}

/// Splits a line before the `#` of its comment.
fn split_comment(line: &str, form: Form) -> (&str, &str) {
    let mut open_quote = None;
    let mut previous = ' ';
    for (at, letter) in line.char_indices() {
        let is_quote = letter == '"' || (letter == '\'' && form == Form::Unbound);
        if open_quote.is_some() {
            open_quote.take_if(|quote| *quote == letter && previous != '\\');
        } else if is_quote {
            open_quote = Some(letter);
        } else if letter == '#' && (previous.is_whitespace() || form != Form::Option) {
            return line.split_at(at);
        }
        previous = letter;
    }
    (line, "")
}

fn kind_of_option(text: &str) -> Option<EntryKind> {
    match Key::of(&Line::parse(text)?.name) {
        Key::HostRecord => Some(EntryKind::Host),
        Key::Cname => Some(EntryKind::Cname),
        Key::Address => Some(EntryKind::Wildcard),
        Key::Record(_) | Key::OtherRecords | Key::InterfaceName => Some(EntryKind::Record),
        Key::DhcpHost => Some(EntryKind::Lease),
        _ => None,
    }
}

/// `None` unless the line has exactly one attribute of Unbound, with its values.
fn kind_of_attribute(text: &str) -> Option<EntryKind> {
    let mut reader = unbound::Reader::default();
    let line = reader.line(1, text);
    let ([statement], None, None) = (line.statements.as_slice(), line.stray, reader.end()) else {
        return None;
    };
    match statement.directive() {
        Directive::LocalData(record) => match record.kind.to_ascii_uppercase().as_str() {
            "A" | "AAAA" => Some(EntryKind::Host),
            "CNAME" => Some(EntryKind::Cname),
            _ => Some(EntryKind::Record),
        },
        Directive::LocalDataPtr(_) => Some(EntryKind::Record),
        Directive::LocalZone(_, ZoneType::Redirect) => Some(EntryKind::Wildcard),
        _ => None,
    }
}

/// The paths that the views of Unbound include, up to the first wildcard. Their entries are only for some clients.
fn includes_of_views(file: &SettingsFile) -> Vec<String> {
    let mut paths = Vec::new();
    if file.syntax != Syntax::Unbound || !file.text.contains("view:") {
        return paths;
    }
    let mut reader = unbound::Reader::default();
    for (number, line) in (1..).zip(file.text.lines()) {
        for statement in reader.line(number, line).statements {
            if let (Clause::View, Directive::Include(pattern)) =
                (statement.clause, statement.directive())
                && !line.contains("include-toplevel")
            {
                paths.extend(pattern.split(['*', '?', '[']).next().map(str::to_owned));
            }
        }
    }
    paths
}

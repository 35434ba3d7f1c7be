//! All hosts as editable text, and the changes that an edited text makes.
//!
//! Each host is a line of a hosts file, with its MAC address and tags after its names, and with a `#` in front if it is
//! disabled. Lines have no ids: an edited line is matched to the host that it has most in common with. Nothing is
//! dropped silently: a line that cannot be kept is an error, which is marked in the text. Lines do not show policies,
//! and a changed host keeps its own.

mod commands;
mod line;
mod match_lines;
mod reapply;

use std::collections::BTreeSet;
use std::sync::Arc;

use thiserror::Error;

use crate::ParseFault;
use crate::text::{BYTE_ORDER_MARK, decode, lines};
use hosts::limits::LISTED_MAX;
use hosts::{Data, Host, HostFields, Hostname, Tags, counted};

pub use commands::commands;
pub use line::line;
pub use reapply::reapply;

/// The hosts that an editor was given.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EditableText {
    hosts: Vec<Arc<Host>>,
}

/// One difference between the edited text and the hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Edit {
    /// A new line.
    Add(HostFields),
    /// A changed line.
    Update {
        /// The host before the edit.
        old: Arc<Host>,
        /// The host after the edit.
        new: HostFields,
    },
    /// A deleted line.
    Delete(Arc<Host>),
}

/// Lines that cannot be read. The whole text is rejected then.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{} cannot be read", counted(total, "line"))]
pub struct EditErrors {
    /// The first 100, in the order of lines.
    pub shown: Vec<LineError>,
    /// The number of all errors.
    pub total: usize,
}

/// An error in one line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LineError {
    /// The line, counted from 1.
    pub line: u32,
    /// What is wrong with it.
    pub fault: EditFault,
}

/// What is wrong with a line.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum EditFault {
    /// It is not a line of a hosts file.
    #[error(transparent)]
    Line(#[from] ParseFault),
    /// A comment on a line of its own: a comment is stored as a field of a host.
    #[error(
        "a comment must follow a host on the same line: move it there, or begin the line with `##` and a space to ignore it"
    )]
    StandaloneComment,
    /// An earlier line has the same address and name, which may belong to one host only.
    #[error("duplicate of an earlier line: {address} {name}")]
    Duplicate { address: Data, name: Hostname },
}

impl EditFault {
    /// The reason code, stable across versions.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Line(fault) => fault.reason(),
            Self::StandaloneComment => "COMMENT_ALONE",
            Self::Duplicate { .. } => "TAKEN",
        }
    }
}

/// The start of a note: a line that is not read, unless an address follows the prefix directly.
pub const NOTE: &str = "##";

/// The start of an error note, which is removed when the text is marked again.
const MARK: &str = "##! ";

impl EditableText {
    /// The text of these hosts, in this order.
    pub const fn of(hosts: Vec<Arc<Host>>) -> Self {
        Self { hosts }
    }

    /// One line per host.
    pub fn text(&self) -> String {
        let lines = self.hosts.iter().map(|host| line(&host.fields) + "\n");
        lines.collect()
    }

    /// The differences between an edited text and the hosts, by address, then by name; empty if there are none. The new
    /// hosts of an address come last, in the order of their lines, which is that of the hosts file.
    ///
    /// # Errors
    /// [`EditErrors`] with all lines that cannot be read.
    pub fn read(&self, text: &[u8]) -> Result<Vec<Edit>, EditErrors> {
        let new = read_lines(text)?;
        // As their lines are read: another form of a stored tag or comment is no edit, and a line has no policy, TTL or end.
        let old = self.hosts.iter().map(|host| HostFields {
            tags: shown_tags(host),
            comment: host.comment.as_ref().and_then(hosts::Comment::for_file),
            policy: None,
            ttl: None,
            expires: None,
            ..host.fields.clone()
        });
        let old: Vec<_> = old.collect();
        let pairs = match_lines::match_lines(&old, &new);
        let mut gone = vec![true; old.len()];
        let mut edits = Vec::new();
        for (new, place) in new.into_iter().zip(pairs) {
            let Some((host, fields)) = place.and_then(|at| self.hosts.get(at).zip(old.get(at)))
            else {
                edits.push(Edit::Add(new));
                continue;
            };
            if let Some(gone) = place.and_then(|at| gone.get_mut(at)) {
                *gone = false;
            }
            if *fields != new {
                let (old, policy) = (host.clone(), host.policy.clone());
                let edited = if new.comment == fields.comment {
                    &host.fields
                } else {
                    &new
                };
                let new = HostFields {
                    comment: edited.comment.clone(),
                    tags: with_hidden_tags(new.tags.clone(), host),
                    policy,
                    ttl: old.ttl,
                    expires: old.expires,
                    ..new
                };
                edits.push(Edit::Update { old, new });
            }
        }
        let gone = self.hosts.iter().zip(gone).filter(|(_, gone)| *gone);
        edits.extend(gone.map(|(host, _)| Edit::Delete(host.clone())));
        edits.sort_by_cached_key(|edit| {
            let (address, name) = edit.place();
            let name = (!matches!(edit, Edit::Add(_))).then_some(name);
            (address, name.is_none(), name)
        });
        Ok(edits)
    }

    /// The number of deleted hosts if no host remains, or only disabled ones: the editor may have lost the text. `None`
    /// if the only host is replaced by others.
    pub fn all_deleted(&self, edits: &[Edit]) -> Option<usize> {
        let deleted = edits.iter().filter_map(|edit| match edit {
            Edit::Delete(host) => Some(host),
            Edit::Add(_) | Edit::Update { .. } => None,
        });
        let total = deleted.clone().count();
        let enabled = self.hosts.iter().filter(|host| host.enabled).count();
        let all_enabled = enabled > 0 && deleted.filter(|host| host.enabled).count() == enabled;
        let deletes_all = total > 0 && (all_enabled || total == self.hosts.len());
        let replaces_one = total == 1 && edits.len() > 1;
        (deletes_all && !replaces_one).then_some(total)
    }
}

/// The tags in the line of `host`.
fn shown_tags(host: &Host) -> Tags {
    let mut tags = host.tags.composed().as_slice().to_vec();
    tags.retain(|tag| !tag.marks_following());
    Tags::new(tags).expect("the list has not grown")
}

/// Adds the tags of a followed `host`, if there is room for them. Otherwise an edit would release it without a question.
fn with_hidden_tags(typed: Tags, host: &Host) -> Tags {
    let hidden = host.tags.iter().filter(|tag| tag.marks_following());
    let all = typed.iter().chain(hidden).cloned().collect();
    Tags::new(all).unwrap_or(typed)
}

impl Edit {
    /// Its position in a list: by address, then by name.
    fn place(&self) -> (Data, Hostname) {
        match self {
            Self::Add(host) | Self::Update { new: host, .. } => {
                (host.data.clone(), host.hostname.clone())
            }
            Self::Delete(host) => (host.data.clone(), host.hostname.clone()),
        }
    }

    /// The line before and after the edit; `None` where there is no host.
    pub fn lines(&self) -> (Option<String>, Option<String>) {
        match self {
            Self::Add(host) => (None, Some(line(host))),
            Self::Update { old, new } => (Some(line(&old.fields)), Some(line(new))),
            Self::Delete(host) => (Some(line(&host.fields)), None),
        }
    }
}

impl EditErrors {
    /// The text with a note above each line in `shown`; notes of an earlier call are removed. Lines end with LF, and
    /// the text becomes UTF-8, as the notes are. A text that is too large is returned as it is.
    pub fn marked(&self, text: &[u8]) -> Vec<u8> {
        let Ok(decoded) = decode(text) else {
            return text.to_vec();
        };
        let mut shown = self.shown.iter().peekable();
        let mut marked = Vec::with_capacity(decoded.len() + 128 * self.shown.len());
        if text.starts_with(BYTE_ORDER_MARK) {
            marked.extend_from_slice(BYTE_ORDER_MARK);
        }
        for (number, line) in lines(&decoded) {
            while let Some(error) = shown.next_if(|error| error.line == number) {
                marked.extend_from_slice(format!("{MARK}{}\n", error.fault).as_bytes());
            }
            if !line.starts_with(MARK) {
                marked.extend_from_slice(line.as_bytes());
                marked.push(b'\n');
            }
        }
        // The last line has no end.
        marked.pop_if(|byte| *byte == b'\n');
        marked
    }
}

/// Reads all lines. No two hosts may have an address and a name in common.
fn read_lines(text: &[u8]) -> Result<Vec<HostFields>, EditErrors> {
    let mut errors = EditErrors {
        shown: Vec::new(),
        total: 0,
    };
    let (mut hosts, mut taken) = (Vec::new(), BTreeSet::new());
    let text = match decode(text) {
        Ok(text) => text,
        Err((line, fault)) => {
            errors.add(line, fault.into());
            return Err(errors);
        }
    };
    for (number, text) in lines(&text) {
        let host = match line::read(text) {
            Ok(None) => continue,
            Ok(Some(host)) => host,
            Err(fault) => {
                errors.add(number, fault);
                continue;
            }
        };
        let names: Vec<_> = host
            .names()
            .map(|name| (host.data.clone(), name.clone()))
            .collect();
        match names.iter().find(|name| taken.contains(*name)).cloned() {
            Some((address, name)) => errors.add(number, EditFault::Duplicate { address, name }),
            None => taken.extend(names),
        }
        hosts.push(host);
    }
    match errors.total {
        0 => Ok(hosts),
        _ => Err(errors),
    }
}

impl EditErrors {
    fn add(&mut self, line: u32, fault: EditFault) {
        self.total += 1;
        if self.shown.len() < LISTED_MAX {
            self.shown.push(LineError { line, fault });
        }
    }
}

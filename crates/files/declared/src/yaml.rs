//! Reads YAML into a tree with line numbers, within the limits of size, depth and aliases.
//!
//! Every scalar stays a text, so `no`, `1.10` and `00:11:22:33:44:55` mean what the user has typed.

mod surrogates;

use std::collections::BTreeSet;
use std::error::Error;
use std::fmt::Display;
use std::rc::Rc;

use hosts::shorten;
use hosts_formats::yaml_flow::{ReadAhead, streamable};
use saphyr_parser::{Event, Parser, ScalarStyle, ScanError};

use crate::limits::{DEPTH_MAX, FILE_BYTES_MAX, NODES_MAX};

/// An error in a file.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct LineError {
    /// Counted from 1.
    pub line: u32,
    pub message: String,
}

impl LineError {
    pub(crate) fn new(line: u32, message: impl Display) -> Self {
        let message = message.to_string();
        Self { line, message }
    }
}

/// A key or a value.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub(crate) line: u32,
    value: Value,
}

#[derive(Clone, Debug)]
enum Value {
    Null,
    Text(Rc<str>),
    List(Rc<[Node]>),
    /// Keys and values alternate.
    Mapping(Rc<[Node]>),
}

/// Reads the only document of `text`.
pub(crate) fn read(text: &str) -> Result<Node, LineError> {
    let mut tree = Tree::default();
    let prepared = streamable(
        &surrogates::mask(text),
        &["hosts:", "records:", "failover:"],
    );
    let read_ahead = ReadAhead::default();
    let mut line = 1;
    for event in Parser::new_from_iter(read_ahead.limit(&prepared)) {
        read_ahead
            .restart()
            .map_err(|error| LineError::new(line, error))?;
        let (event, span) = event.map_err(|error| invalid(text, &error))?;
        line = line_number(span.start.line());
        tree.take(event, line)?;
    }
    let empty = "the file is empty: `router-hosts export --to yaml` writes a first one";
    tree.root.ok_or_else(|| LineError::new(1, empty))
}

impl Node {
    pub(crate) fn error(&self, message: impl Display) -> LineError {
        LineError::new(self.line, message)
    }

    /// An error with all its causes, at this line.
    pub(crate) fn invalid(&self, error: &dyn Error) -> LineError {
        let causes = std::iter::successors(Some(error), |&error| error.source());
        let causes: Vec<_> = causes.map(ToString::to_string).collect();
        self.error(causes.join(": "))
    }

    pub(crate) const fn is_mapping(&self) -> bool {
        matches!(self.value, Value::Mapping(_))
    }

    /// Whether the value is missing, or an empty list.
    pub(crate) fn is_blank(&self) -> bool {
        matches!(self.value, Value::Null) || self.items().is_empty()
    }

    pub(crate) fn is_text(&self, expected: &str) -> bool {
        matches!(&self.value, Value::Text(text) if **text == *expected)
    }

    pub(crate) fn text(&self) -> Result<&str, LineError> {
        match &self.value {
            Value::Text(text) => Ok(text),
            _ => Err(self.unexpected("a single value")),
        }
    }

    pub(crate) fn parse<T, E: Error>(
        &self,
        parse: impl FnOnce(&str) -> Result<T, E>,
    ) -> Result<T, LineError> {
        parse(self.text()?).map_err(|error| self.invalid(&error))
    }

    /// The items of a list. Any other value stands for a list of one.
    pub(crate) fn items(&self) -> &[Self] {
        match &self.value {
            Value::List(items) => items,
            _ => std::slice::from_ref(self),
        }
    }

    pub(crate) fn one_or_more(&self) -> Result<&[Self], LineError> {
        match self.items() {
            [] => Err(self.error("the list is empty: add a value, or remove the list")),
            items => Ok(items),
        }
    }

    /// The keys and values of a mapping.
    pub(crate) fn pairs(&self) -> Result<&[[Self; 2]], LineError> {
        match &self.value {
            Value::Mapping(nodes) => Ok(nodes.as_chunks().0),
            _ => Err(self.unexpected("a mapping (`key: value`, or `{}` for an empty one)")),
        }
    }

    fn unexpected(&self, expected: &str) -> LineError {
        let found = match &self.value {
            Value::Null => "nothing".to_owned(),
            Value::Text(text) => format!("`{}`", shorten(text)),
            Value::List(_) => "a list".to_owned(),
            Value::Mapping(_) => "a mapping".to_owned(),
        };
        self.error(format!("expected {expected}, found {found}"))
    }
}

/// A tree under construction.
#[derive(Default)]
struct Tree {
    root: Option<Node>,
    open: Vec<Collection>,
    /// By their number. A map would need twice the memory.
    anchors: Vec<Option<(Node, Size)>>,
    total: Size,
}

/// A list or mapping whose end has not been read.
struct Collection {
    line: u32,
    anchor: usize,
    nodes: Vec<Node>,
    size: Size,
}

/// The size of a node with its aliases expanded.
#[derive(Copy, Clone, Default)]
struct Size {
    nodes: usize,
    bytes: usize,
    depth: usize,
}

impl Size {
    const fn of_one(bytes: usize) -> Self {
        Self {
            nodes: 1,
            bytes,
            depth: 0,
        }
    }

    fn add_child(&mut self, child: Self) {
        self.nodes += child.nodes;
        self.bytes += child.bytes;
        self.depth = self.depth.max(child.depth + 1);
    }
}

impl Tree {
    fn take(&mut self, event: Event<'_>, line: u32) -> Result<(), LineError> {
        match event {
            Event::Scalar(.., Some(_))
            | Event::SequenceStart(_, Some(_))
            | Event::MappingStart(_, Some(_)) => Err(LineError::new(
                line,
                "YAML tags are not supported: put a text that begins with `!` in quotes",
            )),
            Event::Scalar(text, style, anchor, None) => {
                let text = surrogates::unmask(text, style);
                let size = self.count(Size::of_one(text.len()), line)?;
                if style == ScalarStyle::Plain && matches!(&*text, "" | "~" | "null") {
                    // The parser places a missing value at the next token, and users look for it beside its key.
                    let key = self.open.last().and_then(|parent| parent.nodes.last());
                    let line = key.map_or(line, |key| key.line);
                    let value = Value::Null;
                    return self.add(Node { line, value }, size, anchor);
                }
                let value = Value::Text(Rc::from(&*text));
                self.add(Node { line, value }, size, anchor)
            }
            Event::Alias(anchor) => {
                let known = self.anchors.get(anchor).cloned().flatten();
                let (node, size) =
                    known.ok_or_else(|| LineError::new(line, "a YAML alias contains itself"))?;
                self.count(size, line)?;
                self.add(Node { line, ..node }, size, NO_ANCHOR)
            }
            Event::SequenceStart(anchor, None) | Event::MappingStart(anchor, None) => {
                let size = self.count(Size::of_one(0), line)?;
                self.open.push(Collection {
                    line,
                    anchor,
                    nodes: Vec::new(),
                    size,
                });
                Ok(())
            }
            Event::SequenceEnd => self.close(Value::List),
            Event::MappingEnd => {
                self.expand_merge_key()?;
                self.close(Value::Mapping)
            }
            _ => Ok(()),
        }
    }

    /// Checks the limits for a further node.
    fn count(&mut self, size: Size, line: u32) -> Result<Size, LineError> {
        self.total.add_child(size);
        if self.open.len() + size.depth > DEPTH_MAX {
            let message = format!("the file is nested more than {DEPTH_MAX} levels deep");
            return Err(LineError::new(line, message));
        }
        self.check_total(line)?;
        Ok(size)
    }

    fn check_total(&self, line: u32) -> Result<(), LineError> {
        if self.total.nodes > NODES_MAX || self.total.bytes > FILE_BYTES_MAX {
            let message = format!(
                "with its YAML aliases expanded, the file has more than {NODES_MAX} values or {FILE_BYTES_MAX} bytes"
            );
            return Err(LineError::new(line, message));
        }
        Ok(())
    }

    /// Replaces `<<` in the innermost mapping by the pairs of the mappings that it names.
    /// An own key wins over a merged one, and an earlier mapping over a later one.
    fn expand_merge_key(&mut self) -> Result<(), LineError> {
        let Some(mapping) = self.open.last_mut() else {
            return Ok(());
        };
        let own: &[[Node; 2]] = mapping.nodes.as_chunks().0;
        let mut merges = own
            .iter()
            .enumerate()
            .filter(|(_, [key, _])| key.is_text("<<"));
        let Some((index, [_, sources])) = merges.next() else {
            return Ok(());
        };
        if let Some((_, [second, _])) = merges.next() {
            return Err(second.error("duplicate key `<<`: write `<<: [*first, *second]`"));
        }

        let mut taken = BTreeSet::new();
        let mut merged = Vec::new();
        let mut previous = own;
        for source in sources.items() {
            // A duplicate key within one mapping stays, so that it is reported.
            for [key, _] in previous {
                taken.insert(key.text()?);
            }
            previous = source.pairs()?;
            for pair @ [key, _] in previous {
                if !taken.contains(key.text()?) {
                    merged.extend_from_slice(pair);
                }
            }
        }

        // An anchor keeps these copies in memory, even if a further merge copies them again.
        if mapping.anchor != NO_ANCHOR {
            self.total.nodes += merged.len();
        }
        mapping.nodes.splice(2 * index..2 * index + 2, merged);
        let line = mapping.line;
        self.check_total(line)
    }

    fn close(&mut self, value: fn(Rc<[Node]>) -> Value) -> Result<(), LineError> {
        let Some(collection) = self.open.pop() else {
            return Ok(());
        };
        let node = Node {
            line: collection.line,
            value: value(collection.nodes.into()),
        };
        self.add(node, collection.size, collection.anchor)
    }

    fn add(&mut self, node: Node, size: Size, anchor: usize) -> Result<(), LineError> {
        if anchor != NO_ANCHOR {
            if self.anchors.len() <= anchor {
                self.anchors.resize(anchor + 1, None);
            }
            let slot = self.anchors.get_mut(anchor).expect("the list was extended");
            *slot = Some((node.clone(), size));
        }
        if let Some(parent) = self.open.last_mut() {
            parent.size.add_child(size);
            parent.nodes.push(node);
            return Ok(());
        }
        if matches!(node.value, Value::Null) {
            return Ok(());
        }
        if self.root.is_some() {
            return Err(node.error("a second YAML document begins: give each owner its own file"));
        }
        self.root = Some(node);
        Ok(())
    }
}

/// Adds the usual causes to the parser's message.
fn invalid(text: &str, error: &ScanError) -> LineError {
    let number = error.marker().line();
    // The parser stumbles over these leftovers of a web page only on a later line.
    for (earlier, line) in (1..).zip(text.lines().take(number)) {
        if line.starts_with("```") {
            return LineError::new(earlier, "not valid YAML: remove this Markdown fence");
        }
        if line.contains(":\u{a0}") || line.trim_start_matches(' ').starts_with('\u{a0}') {
            return LineError::new(
                earlier,
                "not valid YAML: replace the no-break space (U+00A0) by a space",
            );
        }
    }
    let line = text.lines().nth(number.saturating_sub(1)).unwrap_or("");
    let advice = match line.trim_start_matches(' ') {
        rest if rest.starts_with("*.") || rest.starts_with("*:") => "; put a wildcard in quotes",
        rest if rest.starts_with('@') => "; put `@` in quotes",
        rest if rest.starts_with('\t') => "; indent with spaces, not tabs",
        _ => "",
    };
    let message = format!("not valid YAML: {}{advice}", error.info());
    LineError::new(line_number(number), message)
}

fn line_number(line: usize) -> u32 {
    u32::try_from(line.max(1)).unwrap_or(u32::MAX)
}

/// The parser numbers anchors from 1.
const NO_ANCHOR: usize = 0;

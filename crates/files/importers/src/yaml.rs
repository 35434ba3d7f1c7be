//! Reads YAML as a stream of events. References are not followed, so that no small file becomes a large one.

use hosts_formats::ParseFault;
use hosts_formats::yaml_flow::{ReadAhead, streamable};
use saphyr_parser::{Event, Parser, ScanError};

use entries::readers::limits::YAML_DEPTH_MAX;
use entries::readers::text::check_config_size;
use entries::readers::unreadable;

/// A collection around an event.
pub(crate) enum Level {
    /// A mapping, with its current key while the value is read.
    Mapping(Option<String>),
    Sequence,
}

/// Calls `visit` for each event, with the collections around it, the outermost first, and its line.
pub(crate) fn walk(
    text: &str,
    mut visit: impl FnMut(&[Level], &Event<'_>, u32) -> Result<(), (u32, ParseFault)>,
) -> Result<(), (u32, ParseFault)> {
    check_config_size(text.len())?;
    let mut levels = Vec::new();
    let prepared = streamable(text, &[]);
    let read_ahead = ReadAhead::default();
    let mut line = 1;
    for event in Parser::new_from_iter(read_ahead.limit(&prepared)) {
        read_ahead
            .restart()
            .map_err(|error| unreadable(line, &error.to_string()))?;
        let (event, span) = event.map_err(|error| invalid(text, &error))?;
        line = line_number(span.start.line());
        if levels.len() > YAML_DEPTH_MAX {
            let why = format!("it is nested more than {YAML_DEPTH_MAX} levels deep");
            return Err(unreadable(line, &why));
        }
        visit(&levels, &event, line)?;
        match event {
            Event::MappingStart(..) => levels.push(Level::Mapping(None)),
            Event::SequenceStart(..) => levels.push(Level::Sequence),
            Event::MappingEnd | Event::SequenceEnd => {
                levels.pop();
                end_value(&mut levels, "");
            }
            Event::Scalar(text, ..) => end_value(&mut levels, &text),
            Event::Alias(_) => end_value(&mut levels, ""),
            _ => {}
        }
    }
    Ok(())
}

/// In a mapping, keys and values alternate.
fn end_value(levels: &mut [Level], text: &str) {
    if let Some(Level::Mapping(key)) = levels.last_mut() {
        *key = key.is_none().then(|| text.to_owned());
    }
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
            unreadable(line_number(at), &why)
        }
    }
}

fn line_number(line: usize) -> u32 {
    u32::try_from(line).unwrap_or(u32::MAX)
}

pub(crate) fn is_indented_by_tab(line: &str) -> bool {
    line.trim_start_matches(' ').starts_with('\t') && !line.trim().is_empty()
}

pub(crate) fn is_at(levels: &[Level], path: &[&str]) -> bool {
    let is_name = |(level, name): (&Level, &&str)| match level {
        Level::Mapping(key) => key.as_deref() == Some(*name),
        Level::Sequence => *name == LIST,
    };
    levels.len() == path.len() && levels.iter().zip(path).all(is_name)
}

/// An item of a sequence in a path.
pub(crate) const LIST: &str = "[]";

pub(crate) const NO_REFERENCES: &str =
    "references (`*name`) are not supported: write out the value";

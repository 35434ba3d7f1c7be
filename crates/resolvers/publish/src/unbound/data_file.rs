//! Writes the file with the local data, without holding its text in memory.
//!
//! The names are in the order of their bytes. A new file is a copy of the last one with new lines for the changed names.
//! All names are rendered only after a start, and if another program has changed the file.

use super::Places;
use super::pending::Pending;

use crate::{Content, FileMark, Files, ReadSeek};
use dns::local_data::{HEADER, Line, outdated_line};
use dns::name_set::NameSet;
use findings::faults::resolver::Difference;
use std::io::{self, BufRead, BufReader, Read, Write};

/// What is known of the file.
#[derive(Debug, Default)]
pub(super) struct DataFile {
    /// The names whose lines have changed since the last write.
    pub(super) changed: NameSet,
    /// The metadata after the last write. `None` before the first one, and after a failure.
    mark: Option<FileMark>,
    has_outdated_names: bool,
}

/// The bytes that are read at once.
const BUFFER_BYTES: usize = 64 * 1024;

impl DataFile {
    /// Replaces the file if its text is not the present one.
    pub(super) fn write(
        &mut self,
        files: &dyn Files,
        places: &Places,
        pending: &Pending,
        all_names: &dyn Fn() -> NameSet,
        lines_of: &dyn Fn(&str) -> String,
    ) -> Result<(), Difference> {
        // Without metadata, the file counts as changed, and the write reports the cause.
        let present_mark = || files.mark(&places.file).ok().flatten();
        let is_intact = self.mark.is_some() && self.mark == present_mark();
        let has_outdated_names = pending.outdated().next().is_some();
        // The outdated names change only with lines, or all at once. A failing delivery must not write at each attempt.
        if is_intact && self.changed.is_empty() && has_outdated_names == self.has_outdated_names {
            return Ok(());
        }
        self.mark = None;
        if !is_intact {
            self.changed = all_names();
        }

        let content = |out: &mut dyn Write| -> io::Result<()> {
            out.write_all(HEADER.as_bytes())?;
            for name in pending.outdated() {
                out.write_all(outdated_line(name).as_bytes())?;
            }
            if is_intact {
                splice(&mut open(files, places)?, &self.changed, lines_of, out)
            } else {
                splice(&mut io::empty(), &self.changed, lines_of, out)
            }
        };
        if is_intact || !has_content(files, places, &content) {
            replace(files, places, &content)?;
        }
        *self = Self {
            changed: NameSet::default(),
            mark: present_mark(),
            has_outdated_names,
        };
        Ok(())
    }
}

/// Opens the file. A container must not make the node copy the target of a link.
fn open(files: &dyn Files, places: &Places) -> io::Result<BufReader<Box<dyn ReadSeek>>> {
    let file: Box<dyn ReadSeek> = if places.mounts.is_empty() {
        files.open(&places.file)?.ok_or(io::ErrorKind::NotFound)?
    } else {
        files.open_contained(&places.file)?
    };
    Ok(BufReader::with_capacity(BUFFER_BYTES, file))
}

fn replace(files: &dyn Files, places: &Places, content: Content<'_>) -> Result<(), Difference> {
    let path = &places.file;
    let written = if places.mounts.is_empty() {
        if let Err(cause) = files.clean(path) {
            tracing::warn!(path = %path.display(), %cause, "cannot remove temporary files");
        }
        files
            .replace_with(path, content)
            .map_err(|cause| cause.report_for("[unbound] file"))
    } else {
        files
            .replace_contained(path, content)
            .map_err(|cause| format!("the node cannot write {}: {cause}", path.display()))
    };
    written.map_err(|fact| Difference::by_hand(fact, "let the node write that file again"))
}

/// Copies the zones and records of the `old` file, with new lines for the `changed` names.
fn splice(
    old: &mut dyn BufRead,
    changed: &NameSet,
    lines_of: &dyn Fn(&str) -> String,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut changed = changed.iter().peekable();
    let mut line = Vec::new();
    loop {
        line.clear();
        if old.read_until(b'\n', &mut line)? == 0 {
            return changed.try_for_each(|name| out.write_all(lines_of(name).as_bytes()));
        }
        let Some(name) = owner(&line) else {
            continue;
        };
        while let Some(earlier) = changed.next_if(|next| *next < name) {
            out.write_all(lines_of(earlier).as_bytes())?;
        }
        if changed.peek().is_some_and(|next| *next == name) {
            continue;
        }
        out.write_all(&line)?;

        // Most buffers end before the next changed name, and need no parsing.
        let buffer = old.fill_buf()?;
        let end = buffer
            .iter()
            .rposition(|byte| *byte == b'\n')
            .map_or(0, |place| place + 1);
        let (lines, _) = buffer.split_at(end);
        let last = lines
            .split_inclusive(|byte| *byte == b'\n')
            .next_back()
            .and_then(owner);
        if last.is_some_and(|last| changed.peek().is_none_or(|next| last < *next)) {
            out.write_all(lines)?;
            old.consume(end);
        }
    }
}

/// The name of the zone or the record in a line.
fn owner(line: &[u8]) -> Option<&str> {
    match Line::parse(str::from_utf8(line).ok()?.trim_end())? {
        Line::Outdated(_) => None,
        other => Some(other.name()),
    }
}

fn has_content(files: &dyn Files, places: &Places, content: Content<'_>) -> bool {
    let Ok(mut file) = open(files, places) else {
        return false;
    };
    content(&mut Comparison(&mut file)).is_ok() && file.fill_buf().is_ok_and(<[u8]>::is_empty)
}

/// A writer that fails unless it gets the next bytes of a reader.
struct Comparison<'a>(&'a mut dyn Read);

impl Write for Comparison<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut present = vec![0; bytes.len()];
        self.0.read_exact(&mut present)?;
        if present != bytes {
            return Err(io::ErrorKind::InvalidData.into());
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

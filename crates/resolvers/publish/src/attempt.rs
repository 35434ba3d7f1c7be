//! One attempt to write the hosts file. All of it blocks.
//!
//! The rendering is kept between attempts, and each one updates it. If the file must not be written, nothing is rendered.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use hosts::{Hostname, Names, Projection, RenderOptions};
use hosts_formats::Rendering;
use hosts_formats::block::{self, Block, InvalidMarkers, Shadows};
use hosts_formats::render::{self, Header};
use raft_store::failpoint;

use super::current_file::{self, CurrentFileError, Inside, Surroundings, check_new_block, read};
use super::output::edited_name;
use super::{FileHash, FileMark, Files, Mode, Overwrite, ReplaceError, Replaced};
use identity::uri_name::ClusterId;

/// The input of an attempt: the wanted state, and what is known of the file.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) files: Arc<dyn Files>,
    pub(super) path: PathBuf,
    pub(super) mode: Mode,
    pub(super) cluster: ClusterId,
    pub(super) render_options: RenderOptions,
    pub(super) projection: Arc<Projection>,
    /// The header of the rendering in the file when it was last read or written.
    pub(super) header: Option<Header>,
    /// The file's metadata at that time.
    pub(super) mark: Option<FileMark>,
    /// Where its block was at that time; `None` if that is unknown.
    pub(super) inside: Option<Inside>,
    /// Whether this process has seen a block in the file.
    pub(super) had_block: bool,
}

/// How often the node tries to write a block while another process changes the file, before it reports that.
const ATTEMPTS_MAX: u32 = 5;

/// The result of a successful attempt.
pub(super) struct AttemptResult {
    /// The header of the rendering, which is now in the file.
    pub(super) header: Header,
    pub(super) hash: FileHash,
    pub(super) mark: Option<FileMark>,
    /// Where the block is, if this is known.
    pub(super) inside: Option<Inside>,
    /// `None` if the file already had the rendering.
    pub(super) written: Option<Written>,
    /// Names that have a further address outside the block.
    pub(super) shadows: Shadows,
}

/// Details of a write.
pub(super) struct Written {
    /// Why the file was overwritten in place; `None` if it was replaced.
    pub(super) in_place: Option<io::Error>,
    /// Why its directory could not be flushed; `None` if it was.
    pub(super) not_flushed: Option<io::Error>,
    /// The length of the whole file.
    pub(super) bytes: usize,
    /// Whether another process had changed the block since this one wrote it.
    pub(super) repaired: bool,
    /// The edit of a line in the block that this write has undone.
    pub(super) undone: Option<BlockEdit>,
    /// The copy of the original file, if this write added a block to it.
    pub(super) copy: Option<PathBuf>,
}

/// An edit inside a block of this cluster.
pub(super) struct BlockEdit {
    /// The first name that it has changed, if that is known.
    pub(super) name: Option<Hostname>,
}

/// Why an attempt failed.
#[derive(Debug)]
pub(super) enum WriteFailure {
    /// The present file must not be replaced, or cannot be read.
    Present(CurrentFileError),
    /// The new file cannot be written.
    Replace(ReplaceError),
    /// The original file cannot be copied before its first block.
    Copy(ReplaceError),
    /// A block has appeared that this process has not read: its revision may be newer than the projection's.
    BlockAppeared,
}

impl WriteFailure {
    /// Whether a retry wears the disk and is not likely to succeed.
    pub(super) fn is_costly(&self) -> bool {
        matches!(self, Self::Replace(cause) | Self::Copy(cause) if cause.is_costly())
    }

    /// The failure, its cause and what the operator can do, in one line.
    pub(super) fn report(&self) -> String {
        match self {
            Self::Present(cause) => cause.report(),
            Self::Replace(cause) => cause.report(),
            Self::Copy(cause) => format!(
                "cannot copy the file before adding the first block: {}; or add the line `{}` and, below it, `{}` \
                 where the block belongs: then no copy is needed",
                cause.report(),
                block::BEGIN,
                block::END
            ),
            Self::BlockAppeared => "a block has appeared in the file".to_owned(),
        }
    }
}

impl From<CurrentFileError> for WriteFailure {
    fn from(cause: CurrentFileError) -> Self {
        Self::Present(cause)
    }
}

impl From<ReplaceError> for WriteFailure {
    fn from(cause: ReplaceError) -> Self {
        Self::Replace(cause)
    }
}

impl Attempt {
    /// The number of hosts in the rendering.
    pub(super) fn entries(&self) -> usize {
        self.projection.enabled_len()
    }

    /// The names in the rendering.
    pub(super) fn names(&self) -> Names {
        Names::of(&self.projection)
    }

    /// Renders the projection and writes the file, unless it already has these bytes. `rendering` is the one of the
    /// last attempt; `None` before the first.
    pub(super) fn run(
        &self,
        rendering: &mut Option<Rendering>,
    ) -> Result<AttemptResult, WriteFailure> {
        failpoint::PUBLISH.reach();
        match self.mode {
            Mode::Whole => self.whole(rendering),
            Mode::Block => {
                for _ in 1..ATTEMPTS_MAX {
                    match self.block(rendering) {
                        Err(WriteFailure::Replace(ReplaceError::Changed { .. })) => {}
                        done => return done,
                    }
                }
                self.block(rendering)
            }
        }
    }

    fn whole(&self, rendering: &mut Option<Rendering>) -> Result<AttemptResult, WriteFailure> {
        let rendering = self.render(rendering);
        let result = AttemptResult::unchanged(rendering, self.mark);
        let untouched = || matches!(self.files.mark(&self.path), Ok(mark) if mark == self.mark);
        if self.header == Some(result.header) && untouched() {
            return Ok(result);
        }
        let text = rendering.text();
        let parts: Vec<_> = text.parts().collect();
        let replaced = self
            .files
            .replace(&self.path, &parts, Overwrite::Anything)?;
        Ok(result.after_write(replaced, text.bytes()))
    }

    fn block(&self, rendering: &mut Option<Rendering>) -> Result<AttemptResult, WriteFailure> {
        let known = self.mark.zip(self.inside);
        let unchanged = match known {
            Some((mark, inside)) => Surroundings::read(&*self.files, &self.path, mark, inside)?,
            None => None,
        };
        let mut undone = None;
        let (mark, present, surroundings) = match unchanged {
            Some(surroundings) => (self.mark, self.header, surroundings),
            None => {
                let (mark, file) = read(&*self.files, &self.path)?.unzip();
                let file = file.unwrap_or_default();
                let markers = |cause: InvalidMarkers| CurrentFileError::Markers {
                    path: self.path.clone(),
                    cause,
                };
                let Some(found) = block::find(&file).map_err(markers)? else {
                    return self.first_block(mark, &file, rendering);
                };
                if !self.had_block {
                    return Err(WriteFailure::BlockAppeared);
                }
                let present = current_file::rendering(found.inside, self.cluster);
                if present.is_none() {
                    undone = self.edit_in(found.inside, rendering.as_ref());
                }
                let begin = found.before.len();
                let inside = begin..begin + found.inside.len();
                (mark, present, Surroundings::of(file, inside))
            }
        };
        let rendering = self.render(rendering);
        let (text, around) = (rendering.text(), surroundings.block());
        let begin = around.before.len() as u64;
        let mut result = AttemptResult {
            inside: Some(Inside {
                begin,
                end: begin + text.bytes() as u64,
            }),
            shadows: block::shadows(around, text.lines(), &self.projection),
            ..AttemptResult::unchanged(rendering, mark)
        };
        if present == Some(result.header) {
            return Ok(result);
        }
        let parts: Vec<_> = text.parts().collect();
        let file = around.with(&parts);
        let replaced =
            self.files
                .replace_block(&self.path, &file, &parts, Overwrite::Only(mark))?;
        let bytes = file.iter().map(|part| part.len()).sum();
        result = result.after_write(replaced, bytes);
        let repaired = mark != self.mark && self.header.is_some() && present != self.header;
        result.written = result.written.map(|written| Written {
            repaired,
            undone,
            ..written
        });
        Ok(result)
    }

    /// What has happened to a `block` that is no rendering; `None` unless it has the header of this cluster.
    fn edit_in(&self, block: &[u8], last: Option<&Rendering>) -> Option<BlockEdit> {
        let header = render::header(block)?;
        if header.cluster != Some(self.cluster.as_u128()) {
            return None;
        }
        let written = last.filter(|last| last.header() == header);
        let name = written.and_then(|written| edited_name(&written.text().to_vec(), block));
        Some(BlockEdit { name })
    }

    /// Adds a block to a file without one, or creates the file. Existing lines stay before the block; a file that was a
    /// whole rendering of this cluster has none to keep.
    fn first_block(
        &self,
        mark: Option<FileMark>,
        file: &[u8],
        rendering: &mut Option<Rendering>,
    ) -> Result<AttemptResult, WriteFailure> {
        let was_whole = !self.had_block && current_file::rendering(file, self.cluster).is_some();
        let others = if was_whole || mark.is_none() {
            b""
        } else {
            check_new_block(&*self.files, &self.path, file, self.had_block)?;
            file
        };
        let rendering = self.render(rendering);
        let inside = rendering.text().to_vec();
        let bytes = crate::own_name::with_block(others, &inside);
        let copy = if others.is_empty() {
            None
        } else {
            match self.files.keep_copy(&self.path, others) {
                Ok(copy) => Some(copy),
                Err(cause) => {
                    if matches!(cause, ReplaceError::SyncDirectory { .. }) {
                        // The copy exists all the same.
                        self.remove_copy()?;
                    }
                    return Err(WriteFailure::Copy(cause));
                }
            }
        };
        let replaced =
            self.files
                .replace_block(&self.path, &[&bytes], &[&inside], Overwrite::Only(mark));
        if let Err(failure) = &replaced
            && copy.is_some()
            && failure.keeps_old_file()
        {
            self.remove_copy()?;
        }
        let mut result =
            AttemptResult::unchanged(rendering, mark).after_write(replaced?, bytes.len());
        let others = Block {
            before: others,
            inside: b"",
            after: b"",
        };
        result.shadows = block::shadows(others, 0, &self.projection);
        result.written = result.written.map(|written| Written {
            repaired: self.had_block,
            copy,
            ..written
        });
        Ok(result)
    }

    /// Removes the copy if no block was written: a copy means that the file has had one.
    fn remove_copy(&self) -> Result<(), CurrentFileError> {
        let removed = self.files.remove_copy(&self.path);
        removed.map_err(|cause| CurrentFileError::Read {
            path: self.path.clone(),
            cause,
        })
    }

    /// Brings the rendering to the state of the projection.
    fn render<'r>(&self, rendering: &'r mut Option<Rendering>) -> &'r Rendering {
        let new = || match self.mode {
            Mode::Whole => Rendering::new(&self.projection, &self.render_options),
            Mode::Block => Rendering::for_block(&self.projection, &self.render_options),
        };
        let rendering = rendering.get_or_insert_with(new);
        rendering.update(&self.projection);
        rendering
    }
}

impl AttemptResult {
    /// The file with this metadata has the rendering.
    fn unchanged(rendering: &Rendering, mark: Option<FileMark>) -> Self {
        let header = rendering.header();
        Self {
            header,
            hash: FileHash::of(header, rendering.text()),
            mark,
            inside: None,
            written: None,
            shadows: Shadows::default(),
        }
    }

    /// The file was written and has so many bytes now.
    fn after_write(self, replaced: Replaced, bytes: usize) -> Self {
        let Replaced {
            mark,
            in_place,
            not_flushed,
        } = replaced;
        Self {
            mark: Some(mark),
            written: Some(Written {
                in_place,
                not_flushed,
                bytes,
                repaired: false,
                undone: None,
                copy: None,
            }),
            ..self
        }
    }
}

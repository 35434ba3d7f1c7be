//! Reads the file at the output path: nothing, lines of others, a rendering of this cluster with its revision, or
//! several.

use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};

use hosts::Revision;
use hosts_formats::block::{self, Block, InvalidMarkers};
use hosts_formats::render::{self, Header};

use super::file_system::{HOSTS_PATH, advice};
use super::{FileMark, Files, Mode};
use crate::limits::OUTPUT_BYTES_MAX;
use identity::uri_name::ClusterId;

/// The content of the present file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CurrentFile {
    /// The file's metadata before it was read, so that a later change is detected.
    pub(super) mark: FileMark,
    /// SHA-256 of the content in the place of the rendering: of the whole file, or of the inside of its block. `None`
    /// if that is empty.
    pub(super) sha256: Option<[u8; 32]>,
    /// The header of that content, if it is a complete, undamaged rendering of this cluster.
    pub(super) header: Option<Header>,
    /// The revision of a complete, undamaged rendering of this cluster. It is found as a whole file and as a block, in
    /// both modes: the other mode may have been configured before.
    pub(super) ours: Option<Revision>,
    /// Whether there is no rendering of this cluster in its place: then the content stays until the first change.
    pub(super) foreign: bool,
    /// Whether the file has a block.
    pub(super) block: bool,
}

/// Why the present file cannot be read, or must not be changed.
#[derive(Debug, thiserror::Error)]
pub(super) enum CurrentFileError {
    /// The file cannot be read.
    #[error("cannot read {path}")]
    Read {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// The markers do not enclose one block.
    #[error("{path} has no block that can be written")]
    Markers {
        path: PathBuf,
        #[source]
        cause: InvalidMarkers,
    },
    /// The markers are gone, and the lines between them are left.
    #[error("{path} has lost the two marker lines of its block")]
    Unmarked { path: PathBuf },
    /// The file has lost its end, or another program is still writing it.
    #[error("{path} is empty or incomplete")]
    Incomplete {
        path: PathBuf,
        /// The copy of the file from before its block was added.
        copy: PathBuf,
    },
    /// Writing the whole file would remove the entry of `localhost`.
    #[error(
        "{path} has lines of others, `localhost` among them, and mode \"whole\" would remove them"
    )]
    Localhost { path: PathBuf },
}

impl CurrentFileError {
    /// The problem, its cause and what the operator can do, in one line.
    pub(super) fn report(&self) -> String {
        let (begin, end) = (block::BEGIN, block::END);
        match self {
            Self::Read { cause, .. } => format!("{self}: {cause}; {}", advice(cause, HOSTS_PATH)),
            Self::Markers { cause, .. } => {
                format!("{self}: {cause}; leave one line `{begin}` and, below it, one line `{end}`")
            }
            Self::Unmarked { .. } => format!(
                "{self}; put back `{begin}` and, below it, `{end}`, or delete the lines that were between them"
            ),
            Self::Incomplete { copy, .. } => format!(
                "{self}; put back its lines from {}, and the node adds its block again",
                copy.display()
            ),
            Self::Localhost { .. } => {
                format!("{self}; set [hosts] mode = \"block\", or move the file to another place")
            }
        }
    }
}

/// Reads the file at `path`; `None` if there is none. `had_block`: whether this process has seen a block in it.
pub(super) fn inspect(
    files: &dyn Files,
    path: &Path,
    cluster: ClusterId,
    mode: Mode,
    had_block: bool,
) -> Result<Option<CurrentFile>, CurrentFileError> {
    let Some((mark, bytes)) = read(files, path)? else {
        return Ok(None);
    };
    let whole = rendering(&bytes, cluster);
    let found = match (block::find(&bytes), mode) {
        (Ok(found), _) => found,
        (Err(cause), Mode::Block) => {
            let path = path.to_owned();
            return Err(CurrentFileError::Markers { path, cause });
        }
        (Err(_), Mode::Whole) => None,
    };
    let inside = found.and_then(|block| rendering(block.inside, cluster));
    let part = match mode {
        Mode::Whole => Some(&bytes[..]),
        Mode::Block => found.map(|block| block.inside),
    };
    match mode {
        Mode::Whole if names_localhost(&bytes) && render::header(&bytes).is_none() => {
            let path = path.to_owned();
            return Err(CurrentFileError::Localhost { path });
        }
        Mode::Block if found.is_none() && whole.is_none() => {
            check_new_block(files, path, &bytes, had_block)?;
        }
        _ => {}
    }
    Ok(Some(CurrentFile {
        mark,
        sha256: part
            .filter(|part| !part.is_empty())
            .map(|part| render::sha256_without_note(&[part])),
        header: match mode {
            Mode::Whole => whole,
            Mode::Block => inside,
        },
        ours: whole.or(inside).map(|header| header.revision),
        foreign: match mode {
            Mode::Whole => whole.is_none(),
            Mode::Block => whole.or(inside).is_none(),
        },
        block: found.is_some(),
    }))
}

/// Where the inside of a block begins and ends, in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Inside {
    pub(super) begin: u64,
    pub(super) end: u64,
}

/// A file with a block, without the inside of the block.
#[derive(Debug)]
pub(super) struct Surroundings {
    bytes: Vec<u8>,
    /// Where the block is.
    place: usize,
}

impl Surroundings {
    /// Removes the inside of a block, which is a part of `bytes`.
    pub(super) fn of(mut bytes: Vec<u8>, inside: Range<usize>) -> Self {
        let place = inside.start;
        bytes.drain(inside);
        Self { bytes, place }
    }

    /// Reads the file at `path`, of which another part than `inside` may have changed. `None` if it has no block there,
    /// or no longer this metadata.
    pub(super) fn read(
        files: &dyn Files,
        path: &Path,
        mark: FileMark,
        inside: Inside,
    ) -> Result<Option<Self>, CurrentFileError> {
        let read = || -> io::Result<_> {
            if files.mark(path)? != Some(mark) {
                return Ok(None);
            }
            let Some(mut file) = files.open(path)? else {
                return Ok(None);
            };
            let mut bytes = Vec::new();
            let place = file.by_ref().take(inside.begin).read_to_end(&mut bytes)?;
            file.seek(SeekFrom::Start(inside.end))?;
            file.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes)?;
            Ok(Some(Self { bytes, place }))
        };
        let found = read().map_err(|cause| CurrentFileError::Read {
            path: path.to_owned(),
            cause,
        })?;
        Ok(found.filter(|found| block::find(&found.bytes) == Ok(Some(found.block()))))
    }

    /// The file with an empty block.
    pub(super) fn block(&self) -> Block<'_> {
        let (before, after) = self.bytes.split_at(self.place);
        Block {
            before,
            inside: b"",
            after,
        }
    }
}

/// Returns the file's metadata and bytes; `None` if there is none.
pub(super) fn read(
    files: &dyn Files,
    path: &Path,
) -> Result<Option<(FileMark, Vec<u8>)>, CurrentFileError> {
    let bytes = || -> io::Result<_> {
        let (Some(mark), Some(file)) = (files.mark(path)?, files.open(path)?) else {
            return Ok(None);
        };
        let mut bytes = Vec::new();
        file.take(OUTPUT_BYTES_MAX + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 > OUTPUT_BYTES_MAX {
            let text = format!("it is larger than {OUTPUT_BYTES_MAX} bytes");
            return Err(io::Error::new(ErrorKind::FileTooLarge, text));
        }
        Ok(Some((mark, bytes)))
    };
    bytes().map_err(|cause| CurrentFileError::Read {
        path: path.to_owned(),
        cause,
    })
}

/// Checks that a file without markers can get a block. One that another program has written anew gets it again, but not
/// one that still has the old rendering, whose names would stay for ever, or one that has lost its end. A later process
/// knows of an earlier block by the copy, unless the file still equals it: a process may end between the copy and the
/// block.
pub(super) fn check_new_block(
    files: &dyn Files,
    path: &Path,
    file: &[u8],
    had_block: bool,
) -> Result<(), CurrentFileError> {
    let path = path.to_owned();
    let copy = match files.copy_of(&path) {
        Ok(Some(copy)) => read(files, &copy)?.map(|(_, kept)| (copy, kept)),
        Ok(None) => None,
        Err(cause) => return Err(CurrentFileError::Read { path, cause }),
    };
    let changed = copy.filter(|(_, kept)| kept != file);
    let mut lines = file.split_inclusive(|&b| b == b'\n');
    if (had_block || changed.is_some())
        && lines.any(|line| str::from_utf8(line).is_ok_and(render::is_header))
    {
        return Err(CurrentFileError::Unmarked { path });
    }
    match changed {
        Some((copy, kept)) if kept.starts_with(file) && !file.ends_with(b"\n") => {
            Err(CurrentFileError::Incomplete { path, copy })
        }
        _ => Ok(()),
    }
}

/// The header of these bytes if they are a complete rendering of `cluster`.
pub(super) fn rendering(bytes: &[u8], cluster: ClusterId) -> Option<Header> {
    render::header(bytes)
        .filter(|header| header.cluster == Some(cluster.as_u128()) && render::verify(bytes))
}

fn names_localhost(bytes: &[u8]) -> bool {
    bytes.split(|&b| b == b'\n').any(|line| {
        let line = line.split(|&b| b == b'#').next().unwrap_or_default();
        let mut fields = line.split(u8::is_ascii_whitespace);
        fields.any(|field| field.eq_ignore_ascii_case(b"localhost"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::MemoryFiles;
    use hosts::{Projection, RenderOptions, sha256};

    const CLUSTER: ClusterId = ClusterId::from_u128(7);
    const PATH: &str = "/hosts";

    fn inspect_bytes(bytes: &[u8], mode: Mode) -> Result<CurrentFile, CurrentFileError> {
        let files = MemoryFiles::new();
        files.put(Path::new(PATH), bytes);
        inspect(&files, Path::new(PATH), CLUSTER, mode, false).map(Option::unwrap)
    }

    fn empty(cluster: Option<u128>) -> Vec<u8> {
        let view = RenderOptions {
            comments: false,
            cluster,
        };
        render::render(&Projection::new(), &view)
    }

    #[test]
    fn a_rendering_of_this_cluster_is_found_in_both_modes() {
        let rendering = empty(Some(7));
        let sha256 = sha256(&rendering);
        let block = block::append(b"127.0.0.1 router\r\n", &rendering);
        for (bytes, mode, expected, foreign) in [
            (&rendering, Mode::Whole, Some(sha256), false),
            (&rendering, Mode::Block, None, false),
            (&block, Mode::Block, Some(sha256), false),
        ] {
            let present = inspect_bytes(bytes, mode).unwrap();
            assert_eq!(present.ours, Some(Revision::new(0)));
            assert_eq!((present.sha256, present.foreign), (expected, foreign));
        }
        let present = inspect_bytes(&block, Mode::Whole).unwrap();
        assert_eq!(present.ours, Some(Revision::new(0)), "its revision counts");
        assert!(present.foreign, "the first line is not ours");
    }

    #[test]
    fn another_cluster_a_damaged_body_or_foreign_text_is_not_ours() {
        let mut longer = empty(Some(7));
        longer.extend_from_slice(b"192.0.2.1 added.by.hand\n");
        for bytes in [
            empty(Some(8)),
            empty(None),
            longer,
            b"127.0.0.1 router\n".to_vec(),
        ] {
            for (mode, bytes) in [
                (Mode::Whole, bytes.clone()),
                (Mode::Block, block::append(b"", &bytes)),
            ] {
                let present = inspect_bytes(&bytes, mode).unwrap();
                assert_eq!(present.ours, None, "{}", String::from_utf8_lossy(&bytes));
                assert!(present.foreign);
            }
        }
    }

    #[test]
    fn no_file_is_no_error() {
        let files = MemoryFiles::new();
        for mode in [Mode::Whole, Mode::Block] {
            let found = inspect(&files, Path::new(PATH), CLUSTER, mode, true).unwrap();
            assert_eq!(found, None);
        }
    }

    #[test]
    fn the_lines_around_a_block_are_read_only_where_the_block_was() {
        let (files, path) = (MemoryFiles::new(), Path::new(PATH));
        let file = b"127.0.0.1 localhost\n# BEGIN router-hosts\nours\n# END router-hosts\n::1 x\n";
        files.put(path, file);
        let mark = files.mark(path).unwrap().unwrap();
        let found = block::find(file).unwrap().unwrap();
        let begin = found.before.len() as u64;
        let read = |begin, end| {
            Surroundings::read(&files, path, mark, Inside { begin, end })
                .unwrap()
                .map(|around| around.block().with(&[b"new\n"]).concat())
        };
        let expected = found.with(&[b"new\n"]).concat();
        assert_eq!(read(begin, begin + 5), Some(expected));
        for (begin, end) in [
            (begin, begin + 4),
            (begin, begin + 6),
            (begin - 1, begin + 5),
            (begin, 1000),
            (1000, 1005),
        ] {
            assert_eq!(read(begin, end), None, "{begin}..{end}");
        }
        files.put(path, file);
        assert_eq!(read(begin, begin + 5), None, "another process wrote it");
    }

    #[test]
    fn the_error_of_a_file_that_must_not_be_written_says_why_and_what_to_do() {
        let localhost = inspect_bytes(b"::1 ip6 LocalHost # x\n", Mode::Whole).unwrap_err();
        assert!(
            localhost.report().contains("mode = \"block\""),
            "{localhost}"
        );
        assert!(inspect_bytes(b"127.0.0.1 a # localhost\n", Mode::Whole).is_ok());
        let markers = inspect_bytes(b"# END router-hosts\n", Mode::Block).unwrap_err();
        assert!(markers.report().contains("line 1"), "{}", markers.report());
    }
}

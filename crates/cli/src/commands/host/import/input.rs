//! Reads a file to import, or standard input.

use client::output::shell_word;
use reports::escape_controls;
use reports::failure::{Failure, reasons};
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// Maximum size of a file, here and on the node.
const FILE_BYTES_MAX: u64 = hosts::limits::FILE_BYTES_MAX as u64;

const CHUNK_BYTES: usize = 1024 * 1024;

/// A larger file is not read as YAML just for a hint, because that takes many times its size in memory.
const HINT_BYTES_MAX: usize = 1024 * 1024;

/// Reads the file; `-` is standard input.
///
/// # Errors
/// It cannot be read, or is too large.
pub(super) fn read(path: &Path, no_follow_symlinks: bool) -> Result<Vec<u8>, Failure> {
    let read = if path == Path::new("-") {
        read_limited(io::stdin().lock())
    } else {
        open(path, no_follow_symlinks).and_then(|file| {
            if file.metadata()?.len() > FILE_BYTES_MAX {
                return Ok(None);
            }
            read_limited(file)
        })
    };
    let bytes =
        read.map_err(|cause| Failure::usage(format!("cannot read {}: {cause}", path.display())))?;
    bytes.ok_or_else(|| {
        let message = format!("{} is larger than {FILE_BYTES_MAX} bytes", path.display());
        Failure::of(reasons::FILE_TOO_LARGE, message)
    })
}

/// Points to `apply` if the rejected file is meant for that command.
pub(super) fn with_apply_hint(failure: Failure, name: &str, bytes: &[u8]) -> Failure {
    if bytes.len() > HINT_BYTES_MAX || !declared::is_apply_file(bytes) {
        return failure;
    }
    let file = escape_controls(&shell_word(name));
    failure.hint(format!(
        "this is a file for `apply`: see its plan with `router-hosts apply {file} --dry-run`"
    ))
}

/// Reads all input; `None` if it exceeds the limit.
///
/// It is collected in chunks: a single buffer that doubles needs several times the limit before the excess shows.
fn read_limited(input: impl Read) -> io::Result<Option<Vec<u8>>> {
    let mut input = input.take(FILE_BYTES_MAX + 1);
    let mut chunks = Vec::new();
    loop {
        let mut chunk = Vec::new();
        chunk.try_reserve_exact(CHUNK_BYTES)?;
        let length = input
            .by_ref()
            .take(CHUNK_BYTES as u64)
            .read_to_end(&mut chunk)?;
        chunks.push(chunk);
        if length < CHUNK_BYTES {
            break;
        }
    }
    if input.limit() == 0 {
        return Ok(None);
    }

    let mut bytes = Vec::new();
    bytes.try_reserve_exact(chunks.iter().map(Vec::len).sum())?;
    for chunk in chunks {
        bytes.extend_from_slice(&chunk);
    }
    Ok(Some(bytes))
}

/// Opens the file. To reject symbolic links without a race, the open file is compared with the path afterwards.
fn open(path: &Path, no_follow_symlinks: bool) -> io::Result<File> {
    let file = File::open(path)?;
    if no_follow_symlinks {
        let (opened, named) = (file.metadata()?, fs::symlink_metadata(path)?);
        if (opened.dev(), opened.ino()) != (named.dev(), named.ino()) {
            return Err(io::Error::other("it is a symbolic link"));
        }
    }
    Ok(file)
}

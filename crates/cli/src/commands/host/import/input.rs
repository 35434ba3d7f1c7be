//! Reads a file to import, or standard input.

use client::output::shell_word;
use importers::LineCheck;
use reports::escape_controls;
use reports::failure::{Failure, reasons};
use reports::import::not_imported;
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
/// It cannot be read, is too large, or has an endless line.
pub(super) fn read(path: &Path, no_follow_symlinks: bool) -> Result<Vec<u8>, Failure> {
    if path == Path::new("-") {
        return read_limited(io::stdin().lock(), path);
    }
    let file = open(path, no_follow_symlinks).map_err(|cause| unreadable(path, &cause))?;
    let metadata = file.metadata().map_err(|cause| unreadable(path, &cause))?;
    if metadata.len() > FILE_BYTES_MAX {
        return Err(too_large(path));
    }
    read_limited(file, path)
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

/// Reads all input of the file at `path`, unless it exceeds a limit.
///
/// It is collected in chunks: a single buffer that doubles needs several times the limit before the excess shows.
fn read_limited(input: impl Read, path: &Path) -> Result<Vec<u8>, Failure> {
    let mut input = input.take(FILE_BYTES_MAX + 1);
    let mut lines = LineCheck::default();
    let mut chunks = Vec::new();
    loop {
        let chunk = read_chunk(&mut input).map_err(|cause| unreadable(path, &cause))?;
        let checked = lines.add(&chunk);
        checked.map_err(|error| not_imported(&path.display().to_string(), &error))?;
        let is_last = chunk.len() < CHUNK_BYTES;
        chunks.push(chunk);
        if is_last {
            break;
        }
    }
    if input.limit() == 0 {
        return Err(too_large(path));
    }

    let mut bytes = Vec::new();
    let reserved = bytes.try_reserve_exact(chunks.iter().map(Vec::len).sum());
    reserved.map_err(|cause| unreadable(path, &cause.into()))?;
    for chunk in chunks {
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

/// The next chunk. Only the last one is not full.
fn read_chunk(input: impl Read) -> io::Result<Vec<u8>> {
    let mut chunk = Vec::new();
    chunk.try_reserve_exact(CHUNK_BYTES)?;
    input.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
    Ok(chunk)
}

fn unreadable(path: &Path, cause: &io::Error) -> Failure {
    Failure::usage(format!("cannot read {}: {cause}", path.display()))
}

fn too_large(path: &Path) -> Failure {
    let message = format!("{} is larger than {FILE_BYTES_MAX} bytes", path.display());
    Failure::of(reasons::FILE_TOO_LARGE, message)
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

//! Files in archives: zip, and tar with or without gzip. They are unpacked in memory only, up to a limit.

use std::io::{self, Read};

use flate2::read::{DeflateDecoder, GzDecoder};
use hosts_formats::ParseFault;
use rawzip::{CompressionMethod, ZipArchive};

use entries::readers::limits::{ARCHIVE_FILES_MAX, UNPACKED_BYTES_MAX};
use entries::readers::{text, unreadable};

/// A file of an archive.
pub(crate) struct Member {
    pub(crate) path: String,
    pub(crate) text: String,
}

/// Whether a file is an archive, by its first bytes.
pub(crate) fn is_archive(file: &[u8]) -> bool {
    is_zip(file) || is_plain_tar(file) || file.starts_with(b"\x1f\x8b")
}

/// The first header has this mark after the name of the link, which ends with NUL.
fn is_plain_tar(file: &[u8]) -> bool {
    file.get(256..262) == Some(b"\0ustar")
}

fn is_zip(file: &[u8]) -> bool {
    file.starts_with(b"PK\x03\x04")
}

/// Reads the files whose paths are `needed`.
pub(crate) fn members(
    file: &[u8],
    needed: fn(&str) -> bool,
) -> Result<Vec<Member>, (u32, ParseFault)> {
    let unpacked = unpack(file, needed, &mut { UNPACKED_BYTES_MAX });
    let unpacked =
        unpacked.map_err(|error| unreadable(1, &format!("the archive cannot be read: {error}")))?;
    let members = unpacked.into_iter().map(|(path, bytes)| {
        let text = text::decode(&bytes)?;
        Ok(Member { path, text })
    });
    members.collect()
}

type Files = Vec<(String, Vec<u8>)>;

/// Whether `file` is an archive whose needed files have `bytes` or more. No more than these are unpacked.
pub(crate) fn exceeds(file: &[u8], needed: fn(&str) -> bool, mut bytes: usize) -> bool {
    let is_limited = is_archive(file) && bytes < UNPACKED_BYTES_MAX;
    is_limited && unpack(file, needed, &mut bytes).is_err() && bytes == 0
}

fn unpack(file: &[u8], needed: fn(&str) -> bool, bytes_left: &mut usize) -> io::Result<Files> {
    if is_zip(file) {
        unzip(file, needed, bytes_left)
    } else {
        untar(file, needed, bytes_left)
    }
}

fn unzip(file: &[u8], needed: fn(&str) -> bool, bytes_left: &mut usize) -> io::Result<Files> {
    let archive = ZipArchive::from_slice(file).map_err(io::Error::other)?;
    let mut files = Files::new();
    for (number, entry) in archive.entries().enumerate() {
        check_number(number)?;
        let entry = entry.map_err(io::Error::other)?;
        let path = path(entry.file_path().as_bytes());
        if !needed(&path) || entry.is_dir() {
            continue;
        }
        let content = archive
            .get_entry(entry.wayfinder())
            .map_err(io::Error::other)?;
        let bytes = match entry.compression_method() {
            CompressionMethod::STORE => read(content.verifying_reader(content.data()), bytes_left),
            CompressionMethod::DEFLATE => {
                let inflated = DeflateDecoder::new(content.data());
                read(content.verifying_reader(inflated), bytes_left)
            }
            _ => Err(io::Error::other("its compression is not supported")),
        };
        files.push((path, bytes?));
    }
    Ok(files)
}

fn untar(file: &[u8], needed: fn(&str) -> bool, bytes_left: &mut usize) -> io::Result<Files> {
    // Files that are not needed are unpacked, too.
    let limit = u64::try_from(UNPACKED_BYTES_MAX).unwrap_or(u64::MAX);
    let bytes: Box<dyn Read> = match is_plain_tar(file) {
        true => Box::new(file),
        false => Box::new(GzDecoder::new(file)),
    };
    let mut archive = tar::Archive::new(bytes.take(limit));
    let files = files_of_tar(&mut archive, needed, bytes_left);
    if archive.into_inner().limit() == 0 {
        return Err(too_large());
    }
    files
}

fn files_of_tar(
    archive: &mut tar::Archive<impl Read>,
    needed: fn(&str) -> bool,
    bytes_left: &mut usize,
) -> io::Result<Files> {
    let mut files = Files::new();
    for (number, entry) in archive.entries()?.enumerate() {
        check_number(number)?;
        let entry = entry?;
        let path = path(&entry.path_bytes());
        if needed(&path) && entry.header().entry_type().is_file() {
            files.push((path, read(entry, bytes_left)?));
        }
    }
    Ok(files)
}

/// A path as `needed` expects it: programs that pack a directory begin it with `./`.
fn path(path: &[u8]) -> String {
    let path = String::from_utf8_lossy(path);
    path.strip_prefix("./").unwrap_or(&path).to_owned()
}

fn check_number(files: usize) -> io::Result<()> {
    if files < ARCHIVE_FILES_MAX {
        return Ok(());
    }
    let why = format!("it has more than {ARCHIVE_FILES_MAX} files");
    Err(io::Error::other(why))
}

/// Reads a file, if it has at most `bytes_left`, which is reduced by its size.
fn read(file: impl Read, bytes_left: &mut usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let limit = u64::try_from(*bytes_left).unwrap_or(u64::MAX);
    file.take(limit.saturating_add(1)).read_to_end(&mut bytes)?;
    let left = bytes_left.checked_sub(bytes.len());
    *bytes_left = left.unwrap_or(0);
    left.map(|_| bytes).ok_or_else(too_large)
}

fn too_large() -> io::Error {
    let why = format!("it has more than {UNPACKED_BYTES_MAX} bytes when unpacked");
    io::Error::other(why)
}

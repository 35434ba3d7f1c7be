//! Tells whether Git tracks a file. It reads the index (gitformat-index(5)), because `git` runs what a repository configures.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use publish::root::{self, Request};

/// Whether Git tracks `file`, or the target of that link. Blocks.
///
/// If the index cannot be searched, each file in the repository counts. That is right for etckeeper, whose index only root
/// can read.
pub fn is_tracked(file: &Path) -> bool {
    // The repository may be in a home directory.
    if let Some(service) = root::service() {
        return service
            .ask(&Request::IsTracked(file.into()))
            .unwrap_or(false);
    }
    let Ok(file) = file.canonicalize() else {
        return false;
    };
    let mut directories = file.ancestors().skip(1);
    let Some(top) = directories.find(|directory| directory.join(".git").exists()) else {
        return false;
    };
    let name = file.strip_prefix(top).unwrap_or(&file);
    match read_index(top) {
        Ok(index) => may_list(&index, name.as_os_str().as_bytes()),
        Err(cause) => cause.kind() != ErrorKind::NotFound,
    }
}

fn read_index(top: &Path) -> io::Result<Vec<u8>> {
    let mut directory = top.join(".git");
    // A worktree or a submodule has a file that names its directory.
    if directory.is_file() {
        let text = fs::read_to_string(&directory)?;
        directory = top.join(text.trim_start_matches("gitdir:").trim());
    }
    let mut index = Vec::new();
    File::open(directory.join("index"))?
        .take(INDEX_BYTES_MAX)
        .read_to_end(&mut index)?;
    Ok(index)
}

/// An entry ends with the length of its path, the path, and a zero. Version 4 compresses the paths.
fn may_list(index: &[u8], name: &[u8]) -> bool {
    if index.starts_with(b"DIRC\0\0\0\x04") || index.len() as u64 >= INDEX_BYTES_MAX {
        return true;
    }
    let [low_byte_of_length, ..] = name.len().to_le_bytes();
    let end_of_entry = [&[low_byte_of_length], name, &[0]].concat();
    let mut windows = index.windows(end_of_entry.len());
    windows.any(|window| window == end_of_entry)
}

/// About 10,000 files.
const INDEX_BYTES_MAX: u64 = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_in_the_index_is_tracked_also_behind_a_link() {
        let top = tempfile::tempdir().unwrap();
        let path = |name: &str| top.path().join(name);
        for directory in [".git", "dns"] {
            fs::create_dir(path(directory)).unwrap();
        }
        for file in ["dns/hosts", "hosts"] {
            fs::write(path(file), "").unwrap();
        }
        std::os::unix::fs::symlink(path("dns/hosts"), path("link")).unwrap();
        assert!(!is_tracked(&path("dns/hosts")));

        fs::write(path(".git/index"), b"DIRC\0\0\0\x02...\0\x09dns/hosts\0").unwrap();
        assert!(is_tracked(&path("dns/hosts")));
        assert!(is_tracked(&path("link")));
        assert!(!is_tracked(&path("hosts")));
    }
}

//! Takes the names of a cluster out of a hosts file, when its node leaves.

use std::path::Path;

use hosts_formats::{block, render};

use super::current_file::{self, CurrentFileError};
use super::{Files, Overwrite};

/// The names cannot be taken out. The message has the cause and the next step.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct WithdrawError(String);

/// Removes the block with its markers, or empties a file that is a rendering, and removes the copy from before the
/// block. All other lines stay. Returns whether the file has changed. Blocks on the disk.
///
/// # Errors
/// The file cannot be read or replaced, or its markers do not enclose one block.
pub fn withdraw(files: &dyn Files, path: &Path) -> Result<bool, WithdrawError> {
    let unusable = |error: CurrentFileError| WithdrawError(error.report());
    let copies_stay = |cause| {
        let path = path.display();
        WithdrawError(format!("cannot remove the copies of {path}: {cause}"))
    };
    let Some((mark, file)) = current_file::read(files, path).map_err(unusable)? else {
        // A kill may have interrupted the first write.
        files.clean(path).map_err(copies_stay)?;
        return Ok(false);
    };
    let found = block::find(&file).map_err(|cause| {
        let path = path.to_owned();
        unusable(CurrentFileError::Markers { path, cause })
    })?;
    let others: Option<Vec<&[u8]>> = match found {
        Some(block) => {
            let is_end = |&b: &u8| b == b'\n';
            let mut before: Vec<_> = block.before.split_inclusive(is_end).collect();
            before.pop();
            before.extend(block.after.split_inclusive(is_end).skip(1));
            Some(before)
        }
        None => render::header(&file).map(|_| Vec::new()),
    };
    if let Some(others) = &others {
        let replaced = files.replace(path, &[&others.concat()], Overwrite::Only(Some(mark)));
        replaced.map_err(|error| WithdrawError(error.report()))?;
    }
    let removed = files.remove_copy(path).and_then(|()| files.clean(path));
    removed.map_err(copies_stay)?;
    Ok(others.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::MemoryFiles;
    use hosts::{Projection, RenderOptions};

    #[test]
    fn only_the_lines_of_the_node_are_removed() {
        let options = RenderOptions {
            comments: false,
            cluster: Some(7),
        };
        let rendering = render::render(&Projection::new(), &options);
        let theirs = &b"127.0.0.1 localhost\r\n"[..];
        let around = [&block::append(theirs, &rendering)[..], b"::1 x"].concat();
        let (files, path) = (MemoryFiles::new(), Path::new("/hosts"));
        assert!(!withdraw(&files, path).unwrap());
        for (file, left) in [
            (&around[..], &b"127.0.0.1 localhost\r\n::1 x"[..]),
            (&rendering[..], &b""[..]),
            (theirs, theirs),
        ] {
            files.put(path, file);
            files.keep_copy(path, theirs).unwrap();
            assert_eq!(withdraw(&files, path).unwrap(), file != left);
            assert_eq!(files.bytes(path).unwrap(), left);
            assert_eq!(files.copy_of(path).unwrap(), None);
        }
        files.put(path, b"# BEGIN router-hosts\n10.0.0.1 a.lan\n");
        let refusal = withdraw(&files, path).unwrap_err().to_string();
        assert!(refusal.contains("line 1"), "{refusal}");
    }
}

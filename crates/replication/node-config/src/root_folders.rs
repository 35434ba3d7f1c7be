//! Both sides of the work that the root service does in the folder of the third vote. Often only root may write in a share.

use std::io::{self, ErrorKind};
use std::path::Path;

use publish::root::{Client, Request, VoteOperation};
use serde::{Deserialize, Serialize};
use third_vote::{FolderAccess, SharedFolder, VoteFile, VoteFileId};

/// Has root work in the folders that it allows. In any other folder, the node has only its own rights.
#[derive(Debug)]
pub struct RootFolders(pub Client);

/// The result of a [`VoteOperation`].
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct VoteAnswer {
    names: Vec<String>,
    is_local: bool,
}

impl RootFolders {
    fn call(&self, folder: &Path, operation: VoteOperation) -> io::Result<VoteAnswer> {
        let request = Request::Vote(folder.into(), operation.clone());
        if let Some(answer) = self.0.ask(&request)? {
            return Ok(answer);
        }
        perform(folder, &operation).map_err(|cause| match cause.kind() {
            // For that kind, the user gets the command that allows the folder.
            ErrorKind::PermissionDenied => io::Error::new(ErrorKind::ReadOnlyFilesystem, cause),
            _ => cause,
        })
    }
}

impl FolderAccess for RootFolders {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        Ok(self.call(folder, VoteOperation::List)?.names)
    }

    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        let operation = VoteOperation::Rename {
            from: from.to_owned(),
            to: to.to_owned(),
        };
        self.call(folder, operation).map(drop)
    }

    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        let operation = VoteOperation::Create {
            name: name.to_owned(),
            text: text.to_owned(),
        };
        self.call(folder, operation).map(drop)
    }

    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        let name = name.to_owned();
        self.call(folder, VoteOperation::Remove { name }).map(drop)
    }

    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        Ok(self.call(folder, VoteOperation::IsLocal)?.is_local)
    }

    fn check_writable(&self, folder: &Path) -> io::Result<()> {
        self.call(folder, VoteOperation::CheckWritable).map(drop)
    }
}

/// Performs `operation` in `folder`, only on the files of a vote or of a race. Blocks, perhaps for ever.
///
/// # Errors
/// That of the folder, or it names another file.
pub fn perform(folder: &Path, operation: &VoteOperation) -> io::Result<VoteAnswer> {
    let mut answer = VoteAnswer::default();
    match operation {
        VoteOperation::List => answer.names = SharedFolder.list(folder)?,
        VoteOperation::IsLocal => answer.is_local = SharedFolder.is_local(folder)?,
        VoteOperation::CheckWritable => SharedFolder.check_writable(folder)?,
        VoteOperation::Rename { from, to } if is_ours(from) && is_new_name(to) => {
            SharedFolder.rename(folder, from, to)?;
        }
        VoteOperation::Create { name, text } if is_new_name(name) && is_note(text) => {
            SharedFolder.create(folder, name, text)?;
        }
        VoteOperation::Remove { name } if is_ours(name) => SharedFolder.remove(folder, name)?,
        VoteOperation::Rename { .. }
        | VoteOperation::Create { .. }
        | VoteOperation::Remove { .. } => {
            return Err(io::Error::other("that is no file of a tiebreaker"));
        }
    }
    Ok(answer)
}

/// Whether the name has the id of a vote or of a race. A program that copies files may have changed its end.
fn is_ours(name: &str) -> bool {
    let id = name
        .strip_prefix("router-hosts-")
        .and_then(|rest| rest.split('.').next());
    !name.contains('/')
        && (race_numbers(name).is_some() || id.is_some_and(|id| id.parse::<VoteFileId>().is_ok()))
}

fn is_new_name(name: &str) -> bool {
    let is_numeric = |text: &str| {
        text.bytes()
            .all(|byte| byte.is_ascii_digit() || byte == b'.')
    };
    VoteFile::parse(name).is_some() || race_numbers(name).is_some_and(is_numeric)
}

/// The text after the token in the name of a race's file.
fn race_numbers(name: &str) -> Option<&str> {
    let (token, numbers) = name.strip_prefix("router-hosts-test-")?.split_once('.')?;
    u128::from_str_radix(token, 16).is_ok().then_some(numbers)
}

fn is_note(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_graphic() || byte == b' ' || byte == b'\n';
    text.len() <= NOTE_BYTES_MAX && text.bytes().all(is_plain)
}

const NOTE_BYTES_MAX: usize = 1024;

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn only_the_files_of_a_tiebreaker_can_be_changed() {
        let folder = tempfile::tempdir().unwrap();
        let own = format!("router-hosts-test-{:032x}.0.1", 7);
        let create = |name: &str| VoteOperation::Create {
            name: name.into(),
            text: "a test\n".into(),
        };
        perform(folder.path(), &create(&own)).unwrap();

        for other in ["router-hosts-2027.backup", &format!("{own}/../x"), "../x"] {
            let rename = |from: &str, to: &str| VoteOperation::Rename {
                from: from.into(),
                to: to.into(),
            };
            let remove = VoteOperation::Remove { name: other.into() };
            for operation in [
                create(other),
                rename(&own, other),
                rename(other, &own),
                remove,
            ] {
                let refusal = perform(folder.path(), &operation).unwrap_err();
                assert_eq!(refusal.kind(), ErrorKind::Other, "{operation:?}");
            }
        }
        perform(folder.path(), &VoteOperation::Remove { name: own }).unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}

//! Writes and removes the ready files of a cluster.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use identity::issue::write_private;

use super::dns::DnsPorts;
use super::failure::io_failure;
use super::layout::{Layout, Member};
use super::web::{self, WebAccess};
use crate::ready_file::{READY_FILE, Ready, ReadyNode};
use reports::failure::{Failure, chain, reasons};

/// The files of one run. They are removed when this is dropped.
pub(super) struct ReadyFiles(Vec<PathBuf>);

impl ReadyFiles {
    /// Removes the files that a killed `dev` has left. The caller holds the lock of `root`.
    pub(super) fn new(root: &Path, named: Option<&Path>) -> Result<Self, Failure> {
        // The file in `root` is written last: `--detach` waits for it.
        let mut paths: Vec<_> = named.into_iter().map(Path::to_owned).collect();
        paths.push(root.join(READY_FILE));
        for path in &paths {
            // Such as /dev/stdout, which must not be replaced.
            if fs::symlink_metadata(path).is_ok_and(|found| !found.is_file()) {
                let message = format!(
                    "{} is no regular file: name one with --ready-file",
                    path.display()
                );
                return Err(Failure::usage(message));
            }
            match fs::remove_file(path) {
                Err(cause) if cause.kind() != ErrorKind::NotFound => {
                    let what = format!("cannot remove {}", path.display());
                    return Err(io_failure(reasons::DIRECTORY, &what, &cause));
                }
                _ => {}
            }
        }
        Ok(Self(paths))
    }

    /// Writes each file in one step. Other users cannot read it, because it has the token.
    pub(super) fn write(&self, ready: &Ready) -> Result<(), Failure> {
        for path in &self.0 {
            write_private(path, &reports::json_line(ready)).map_err(|error| {
                Failure::of(reasons::DIRECTORY, chain(&error))
                    .hint("name a file in an existing directory with --ready-file")
            })?;
        }
        Ok(())
    }
}

impl Drop for ReadyFiles {
    fn drop(&mut self) {
        for path in &self.0 {
            // The next start removes a file that remains.
            fs::remove_file(path).ok();
        }
    }
}

/// The content of the files.
pub(super) fn describe(layout: &Layout, web: Option<WebAccess>, dns: Option<&DnsPorts>) -> Ready {
    let node = |(index, member): (usize, &Member)| ReadyNode {
        name: member.name.clone(),
        address: member.address.clone(),
        health: member.health.clone(),
        dns: dns.and_then(|dns| dns.of_node(index)),
        web: web::url(member),
        hosts_file: layout.hosts(member),
    };
    Ready {
        pid: std::process::id(),
        dir: layout.root().to_owned(),
        config: layout.client_config(),
        dns: dns.map(DnsPorts::address),
        web: web.as_ref().map(|web| web.url.clone()),
        web_token: web.as_ref().map(|web| web.token.clone()),
        web_ca: web.map(|web| web.ca),
        nodes: layout.members().iter().enumerate().map(node).collect(),
    }
}

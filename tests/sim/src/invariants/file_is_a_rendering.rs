//! A hosts file is always complete, and equals the rendering of the revision in its header for the site of its node
//! (invariants 2 and 7 of ARCHITECTURE.md). A file that was decided alone may have other undrained addresses of
//! autonomous and elected names.

use super::{FinishedRun, Invariant, Step};
use crate::net::Site;
use hosts::failover::Mode;
use hosts::{RenderOptions, failover};
use hosts_formats::render::{header, render, verify};
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct FileIsARendering {
    /// By the revision in the header and the site: the first node with this file, and its content.
    files: BTreeMap<(u64, Option<failover::Site>), FirstFile>,
    /// The files that were decided alone, with the same key.
    marked: Vec<((u64, Option<failover::Site>), FirstFile)>,
    /// The number of the last checked content of each node.
    last_checked: BTreeMap<Site, u64>,
}

type FirstFile = (Site, Arc<[u8]>);

impl Invariant for FileIsARendering {
    fn name(&self) -> &'static str {
        "file is a rendering"
    }

    fn check_step(&mut self, step: &Step<'_>) -> Result<(), String> {
        let all = step.files.iter().flat_map(|file| {
            let contents = file.contents.iter();
            contents.map(|(number, bytes)| (file.node, &file.site, *number, bytes))
        });
        for (node, site, number, bytes) in all {
            if self.last_checked.insert(node, number) == Some(number) {
                continue;
            }
            let Some(header) = header(bytes).filter(|_| verify(bytes)) else {
                return Err(format!("the file of n{node} is incomplete"));
            };
            let revision = header.revision.get();
            if lines(bytes)
                .first()
                .is_some_and(|line| line == "# decided alone")
            {
                self.marked
                    .push(((revision, site.clone()), (node, Arc::clone(bytes))));
                continue;
            }
            let (first, known) = self
                .files
                .entry((revision, site.clone()))
                .or_insert_with(|| (node, Arc::clone(bytes)));
            if known != bytes {
                return Err(format!(
                    "n{first} and n{node} have different files of revision {revision}"
                ));
            }
        }
        Ok(())
    }

    fn check_run(&mut self, run: &FinishedRun<'_>) -> Result<(), String> {
        let options = RenderOptions {
            comments: false,
            cluster: Some(run.cluster),
        };
        for ((revision, site), (node, bytes)) in &self.files {
            let visible = run.replay.at(*revision).visible(site.as_ref());
            if render(&visible, &options) != **bytes {
                return Err(format!(
                    "the file of n{node} is not the rendering of revision {revision}"
                ));
            }
        }
        for ((revision, site), (node, bytes)) in &self.marked {
            let hosts = run.replay.at(*revision);
            let free = hosts.policy_hosts().filter(|host| {
                matches!(host.mode(), Some(Mode::Autonomous | Mode::Elected))
                    && !host.is_drained()
                    && host.priority_for(site.as_ref()).is_some()
            });
            let free: Vec<_> = free
                .map(|host| format!("{} {}", host.data, host.hostname))
                .collect();
            let [own, shared] =
                [&**bytes, &render(&hosts.visible(site.as_ref()), &options)].map(|file| {
                    let mut lines = lines(file);
                    lines.retain(|line| !line.starts_with('#') && !free.contains(line));
                    lines
                });
            if own != shared {
                return Err(format!(
                    "n{node} has moved a name alone at revision {revision} that needs a quorum"
                ));
            }
        }
        Ok(())
    }
}

/// The lines after the header.
fn lines(file: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(file)
        .lines()
        .skip(1)
        .map(str::to_owned)
        .collect()
}

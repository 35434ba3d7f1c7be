//! Stands in for inotify on other systems than Linux, where each watch polls.

use std::path::PathBuf;

use tokio::sync::watch;

use super::{OpenFiles, Writers};

#[derive(Debug)]
pub(super) enum Subscription {}

impl Subscription {
    pub(super) fn new(_: watch::Sender<OpenFiles>) -> Option<Self> {
        None
    }

    pub(super) const fn replace(&self, _: &[PathBuf], _: Writers) -> bool {
        match *self {}
    }
}

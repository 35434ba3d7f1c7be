//! Runs a [`Delivery`] as a hook.

use std::io;

use futures::future::BoxFuture;
use tokio::task::{JoinHandle, spawn_blocking};

use super::{Ended, ExitKind, Running};
use crate::container::Delivery;

/// A delivery on a thread, which ends as a command would.
#[derive(Debug)]
pub(super) struct Delivering(JoinHandle<Result<(), String>>);

impl Delivering {
    pub(super) fn start(delivery: Delivery) -> Box<dyn Running> {
        let deliver = move || delivery.deliver().map_err(|error| error.to_string());
        Box::new(Self(spawn_blocking(deliver)))
    }
}

impl Running for Delivering {
    fn ended(&mut self) -> BoxFuture<'_, io::Result<Ended>> {
        Box::pin(async {
            let error = (&mut self.0).await?.err();
            Ok(Ended {
                how: ExitKind::Exited(error.is_some().into()),
                output: error.clone().unwrap_or_default(),
                last_line: error.unwrap_or_default(),
                left_behind: false,
            })
        })
    }

    /// A thread cannot be killed. It ends when the disk responds.
    fn kill(&mut self) {}
}

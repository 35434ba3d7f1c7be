//! Runs `router-hosts dev` to its end.

use std::process::Command;
use std::time::Duration;

use crate::support::{ClusterPermit, CommandOutput, binary, free_ports, output_within};

pub(crate) const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// A `dev` for a new cluster.
pub(crate) fn new_dev() -> Command {
    binary(["dev", "--base-port", &free_ports().to_string()])
}

/// Runs `dev` in the repository's directory. The limit is above the sum of its own timeouts.
pub(crate) fn dev(words: &[&str]) -> CommandOutput {
    let _slot = ClusterPermit::take();
    let mut command = new_dev();
    command.args(words).current_dir(REPOSITORY);
    CommandOutput::of(output_within(&mut command, Duration::from_secs(180)))
}

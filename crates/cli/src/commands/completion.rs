//! Runs `router-hosts completion`: prints a completion script for a shell.

use crate::args::Cli;
use clap::CommandFactory as _;
use clap_complete::Shell;
use client::output;
use reports::failure::Failure;

pub(super) fn run(shell: Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "router-hosts", &mut script);
    match shell {
        Shell::Bash => output::bytes(fix_bash(&String::from_utf8_lossy(&script)).as_bytes()),
        _ => output::bytes(&script),
    }
}

/// Works around a bug of clap_complete 4.6: its bash script escapes the `-` in `router-hosts` in two ways, so that
/// subcommands such as `host` have no completion.
fn fix_bash(script: &str) -> String {
    script.replace("router__subcmd__hosts", "router__hosts")
}

//! The `router-hosts` command.
//!
//! One binary is client and node. `args` parses the command line, `commands` runs it, and `output` has the reports. The
//! exit status is one of [`reports::failure::Exit`], except for `serve`.

#[cfg(all(feature = "jemalloc", target_os = "linux", target_arch = "x86_64"))]
mod allocator;
mod args;
mod commands;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod name_lookup;
mod output;

use args::{Cli, errors};
use clap::{ColorChoice, CommandFactory as _, FromArgMatches as _};
use std::ffi::OsString;
use std::process::ExitCode;

fn main() -> ExitCode {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if cfg!(target_feature = "crt-static") {
        name_lookup::use_built_in_sources();
    }
    let arguments: Vec<OsString> = std::env::args_os().collect();
    // Read before parsing, so that it also applies to parse errors.
    let plain = arguments.iter().any(|argument| argument == "--no-color");
    let definition = || {
        Cli::command().color(match plain {
            true => ColorChoice::Never,
            false => ColorChoice::Auto,
        })
    };
    match parse(definition(), &arguments) {
        Ok(cli) => commands::run(cli),
        Err(error) => errors::report(error, definition(), &arguments),
    }
}

fn parse(mut definition: clap::Command, arguments: &[OsString]) -> Result<Cli, clap::Error> {
    let matches = definition.try_get_matches_from_mut(arguments)?;
    let cli = Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut definition))?;
    errors::check_new_host(&cli, arguments)?;
    #[cfg(feature = "testbed")]
    let cli = errors::check_conflicts(cli, &mut definition)?;
    Ok(cli)
}

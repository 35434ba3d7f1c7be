//! The `router-hosts` command.
//!
//! One binary is client and node. `args` parses the command line, `commands` runs it, and `output` has the reports. The
//! exit status is one of [`reports::failure::Exit`], except for `serve`.

mod args;
mod commands;
mod output;
mod placeholder;
mod refused_session;

use args::{Cli, errors};
use clap::{ColorChoice, CommandFactory as _, FromArgMatches as _};
use reports::failure::{Exit, Failure};
use std::ffi::OsString;
use std::process::ExitCode;

/// Runs a command line. The first argument is the name of the program.
pub fn run(arguments: &[OsString]) -> ExitCode {
    let arguments = match placeholder::filled(arguments) {
        Ok(filled) => filled,
        Err(failure) => {
            client::output::refused(&failure, arguments);
            return ExitCode::from(Exit::Usage as u8);
        }
    };
    let arguments = arguments.as_slice();
    // Read before parsing, so that it also applies to parse errors.
    let plain = arguments.iter().any(|argument| argument == "--no-color");
    let definition = || {
        Cli::command().color(match plain {
            true => ColorChoice::Never,
            false => ColorChoice::Auto,
        })
    };
    match parse_or_help(definition, arguments) {
        Ok(cli) => commands::run(cli),
        Err((error, arguments)) => {
            if error.use_stderr() && refused_session::is_start_for_eval(&arguments) {
                refused_session::stop_script();
            }
            errors::report(error, definition(), &arguments)
        }
    }
}

/// What [`run`] reports if the command line is invalid; `None` if it would run a command or print a help text.
pub fn usage_error(arguments: &[OsString]) -> Option<Failure> {
    let (error, arguments) = parse_or_help(Cli::command, arguments).err()?;
    let is_invalid = error.use_stderr() && !errors::is_help(&error);
    is_invalid.then(|| errors::failure(error, &Cli::command(), &arguments))
}

/// As [`parse`], with hidden aliases, and the word `help` as a command.
/// An error has the arguments that it is about.
fn parse_or_help(
    definition: impl Fn() -> clap::Command,
    arguments: &[OsString],
) -> Result<Cli, (clap::Error, Vec<OsString>)> {
    let expanded = args::hidden_aliases::expanded(arguments);
    let arguments = expanded.as_slice();
    let error = match parse(definition(), arguments) {
        Ok(cli) => return Ok(cli),
        Err(error) => error,
    };

    let line = errors::with_help_flag(&definition(), arguments);
    let help = line.and_then(|line| Some((parse(definition(), &line).err()?, line)));
    Err(help.unwrap_or_else(|| (error, arguments.to_vec())))
}

fn parse(mut definition: clap::Command, arguments: &[OsString]) -> Result<Cli, clap::Error> {
    let matches = definition.try_get_matches_from_mut(arguments)?;
    let cli = Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut definition))?;
    errors::check_new_host(&cli, arguments)?;
    // A clap definition cannot express this rule.
    #[cfg(feature = "testbed")]
    if matches!(&cli.command, args::Command::Bench(bench) if bench.contradicts()) {
        return Err(definition.error(
            clap::error::ErrorKind::ArgumentConflict,
            "the flags of a load test (--writers, --for, …) cannot be used with a subcommand of bench; \
             write flags of the subcommand after it",
        ));
    }
    Ok(cli)
}

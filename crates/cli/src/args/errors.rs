//! Reports invalid arguments safely: escaped and shortened.

use super::help::{self, Length};
use super::host::Host;
use super::session::Session;
use super::{Cli, Command, tips};
use clap::ValueEnum as _;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use client::choices::Wait;
use client::output;
use hosts::Address;
use identity::join_token::{InvalidJoinToken, JoinToken};
use reports::escape_controls;
use reports::failure::{Exit, Failure, escaped};
use std::ffi::OsString;
use std::process::ExitCode;

/// Longer than any message about arguments of a usual length.
const MESSAGE_BYTES_MAX: usize = 2000;

/// Prints the error, or the requested help, and returns the exit status.
pub(crate) fn report(
    error: clap::Error,
    definition: clap::Command,
    arguments: &[OsString],
) -> ExitCode {
    let error = with_arranged_help(error, &definition, arguments);
    if !error.use_stderr() {
        return match error.print() {
            Ok(()) => ExitCode::SUCCESS,
            // A closed pipe (`| head`) is no failure.
            Err(cause) if cause.kind() == std::io::ErrorKind::BrokenPipe => ExitCode::SUCCESS,
            Err(_) => ExitCode::from(Exit::Failed as u8),
        };
    }
    if is_help(&error) && !output::is_json_chosen(arguments.iter().cloned()) {
        // If standard error is closed, the exit status is all that remains.
        error.print().ok();
        return ExitCode::from(Exit::Usage as u8);
    }
    output::refused(&failure(error, &definition, arguments), arguments);
    ExitCode::from(Exit::Usage as u8)
}

/// The arguments with `--help` for the word `help` in the place of a command, as in `help host add` and `host help`.
/// They end with that flag, so they run no command.
pub(crate) fn with_help_flag(
    definition: &clap::Command,
    arguments: &[OsString],
) -> Option<Vec<OsString>> {
    let is_unknown = |line: &[OsString]| {
        let error = definition.clone().try_get_matches_from(line).err();
        let word = error
            .as_ref()
            .and_then(|it| it.get(ContextKind::InvalidSubcommand));
        word.is_some_and(|word| word.to_string() == "help")
    };
    let at = arguments.iter().position(|word| word == "help")?;
    let (before, rest) = arguments.split_at(at);
    let commands = rest.iter().filter(|word| *word != "help");
    let commands = commands.take_while(|word| !word.as_encoded_bytes().starts_with(b"-"));
    let line = before.iter().chain(commands).cloned();
    is_unknown(arguments).then(|| line.chain(["--help".into()]).collect())
}

/// Without a subcommand, clap returns the help as an error.
pub(crate) fn is_help(error: &clap::Error) -> bool {
    error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
}

/// The message and the hint for invalid arguments.
pub(crate) fn failure(
    mut error: clap::Error,
    definition: &clap::Command,
    arguments: &[OsString],
) -> Failure {
    let hint = hint(&error, definition, arguments);
    if hint.is_some() {
        // These are guesses from the spelling.
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::Suggested);
    }
    let is_help = is_help(&error);
    let rendered = bounded(error).render().to_string();
    let message = rendered.trim().trim_start_matches("error: ");
    let mut message = escape_controls(&without_invitation(message, arguments));
    // clap's tips and the reasons of value parsers may repeat an argument in full.
    if !is_help && message.len() > MESSAGE_BYTES_MAX {
        message.replace_range(message.floor_char_boundary(MESSAGE_BYTES_MAX).., "…");
    }
    Failure {
        hint: hint.map(|hint| without_invitation(&hint, arguments)),
        ..Failure::usage(message)
    }
}

/// Replaces a help text by the one in the layout of [`help`].
fn with_arranged_help(
    error: clap::Error,
    definition: &clap::Command,
    arguments: &[OsString],
) -> clap::Error {
    let is_long = arguments.iter().any(|argument| argument == "--help");
    let length = match error.kind() {
        ErrorKind::DisplayHelp if is_long => Length::Long,
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            Length::Short
        }
        _ => return error,
    };
    let arranged = help::arranged(definition.clone(), length);
    let parsed = arranged.try_get_matches_from(arguments);
    parsed.err().unwrap_or(error)
}

/// The right form, for mistakes that people often make.
fn hint(error: &clap::Error, definition: &clap::Command, arguments: &[OsString]) -> Option<String> {
    if let Some(state) = wait_without_equals(arguments) {
        return Some(format!("write it as --wait={state}"));
    }
    let words = arguments.iter().skip(1);
    let words: Vec<_> = words.filter_map(|word| word.to_str()).collect();
    let invalid = |kind| error.get(kind).map(ToString::to_string);
    match error.kind() {
        ErrorKind::InvalidSubcommand => {
            let unknown = invalid(ContextKind::InvalidSubcommand)?;
            let form = tips::right_form(definition, &words, &unknown)?;
            Some(format!("use `{form}`"))
        }
        ErrorKind::InvalidValue if words.contains(&"export") => {
            if !invalid(ContextKind::InvalidArg)?.starts_with("--to ") {
                return None;
            }
            let format = invalid(ContextKind::InvalidValue)?;
            let (content, command) = match format.as_str() {
                "csv" | "hosts" => ("only hosts", "host export"),
                "zone" => ("only records", "record export"),
                "yaml" => ("hosts and records", "export"),
                _ => return None,
            };
            Some(format!(
                "this format has {content}: use `router-hosts {command} --to {format}`"
            ))
        }
        ErrorKind::UnknownArgument => {
            let address = Address::parse(&invalid(ContextKind::InvalidArg)?).ok()?;
            let has = |commands: &[&str]| words.iter().any(|word| commands.contains(word));
            let select = format!("select a host by its address with NAME@{address}");
            if has(&["update"]) || (has(&["host"]) && has(&["set"])) {
                return Some(format!(
                    "set a new address with --ip {address}, or {select}"
                ));
            }
            let selects = has(&["get", "show", "history", "delete", "rm", "remove"]);
            (selects && has(&["host", "session"])).then_some(select)
        }
        _ => None,
    }
}

/// Checks that the arguments of `host add` and `session add` are one name and one address.
pub(crate) fn check_new_host(cli: &Cli, arguments: &[OsString]) -> Result<(), clap::Error> {
    let add = match &cli.command {
        Command::Host(command) => match &**command {
            Host::Add(add) => add,
            _ => return Ok(()),
        },
        Command::Session(command) => match &**command {
            Session::Add(add) => add,
            _ => return Ok(()),
        },
        _ => return Ok(()),
    };
    let problem = match (wait_without_equals(arguments), add.host()) {
        // The value would become the name of the host.
        (Some(state), _) => format!("unexpected argument '{state}' found"),
        (None, Err(invalid)) => invalid.to_string(),
        (None, Ok(_)) => return Ok(()),
    };
    Err(clap::Error::raw(ErrorKind::ValueValidation, problem))
}

/// The value after `--wait` without an equals sign, which clap reads as another argument.
fn wait_without_equals(arguments: &[OsString]) -> Option<&str> {
    arguments.windows(2).find_map(|pair| match pair {
        [flag, state] if flag == "--wait" => {
            let state = state.to_str()?;
            Wait::from_str(state, false).ok().map(|_| state)
        }
        _ => None,
    })
}

/// Hides an invitation among the arguments, which is a secret, also if it is broken into several of them.
fn without_invitation(message: &str, arguments: &[OsString]) -> String {
    let words: Vec<_> = arguments
        .iter()
        .skip(1)
        .map(|word| word.to_string_lossy())
        .collect();
    let typed = words.join(" ");
    if typed.parse::<JoinToken>() == Err(InvalidJoinToken::NotAToken) {
        return message.to_owned();
    }
    let is_border = |c: char| !c.is_ascii_alphanumeric();
    let is_part = |word: &str| {
        let has_digit = word.contains(|c: char| c.is_ascii_digit());
        word.len() >= if has_digit { 6 } else { 12 } && typed.contains(word)
    };
    let pieces = message.split_inclusive(is_border).map(|piece| {
        let word = piece.trim_end_matches(is_border);
        match is_part(word) {
            true => piece.replacen(word, "…", 1),
            false => piece.to_owned(),
        }
    });
    pieces.collect()
}

/// Escapes and shortens all values in the error, see [`escaped`].
fn bounded(mut error: clap::Error) -> clap::Error {
    let values: Vec<(ContextKind, ContextValue)> = error
        .context()
        .filter_map(|(kind, value)| {
            // These texts come from the definition.
            if matches!(kind, ContextKind::Usage | ContextKind::ValidValue) {
                return None;
            }
            let value = match value {
                ContextValue::String(text) => ContextValue::String(escaped(text)),
                ContextValue::Strings(texts) => {
                    ContextValue::Strings(texts.iter().map(|text| escaped(text)).collect())
                }
                _ => return None,
            };
            Some((kind, value))
        })
        .collect();
    for (kind, value) in values {
        error.insert(kind, value);
    }
    error
}

//! Command lines of the earlier single server's CLI (v0.13), which had the same name.
//!
//! Only a line that is invalid here gets to this module, so a valid line keeps its meaning. The help, the manual pages and the
//! completions show none of these forms.

mod line;

use super::{Cli, Command};
use clap::{Parser, ValueEnum};
use client::flags::Global;
use line::{Flag, Line};
use std::ffi::OsString;

/// The arguments in the words of this CLI; `None` if they have no word of the earlier one.
pub(crate) fn translated(
    definition: &clap::Command,
    arguments: &[OsString],
) -> Option<Vec<OsString>> {
    let mut line = Line::split(definition, arguments)?;
    let mut is_earlier = line.has_short_command;
    let mut flags = Vec::new();
    for flag in &line.flags {
        let replacement = replacement(&line.command, flag);
        is_earlier |= replacement.is_some();
        flags.extend(replacement.unwrap_or_else(|| vec![flag.clone()]));
    }
    if !is_earlier {
        return None;
    }

    // The earlier export had its own --format, for the file.
    if line.command == ["host", "export"] && !flags.iter().any(|flag| flag.name == "--to") {
        for flag in flags.iter_mut().filter(|flag| flag.name == "--format") {
            flag.name = "--to".to_owned();
        }
    }
    line.flags = flags;
    Some(line.into_arguments())
}

/// The flags that mean what `flag` meant to the earlier CLI; `None` if it needs no change.
fn replacement(command: &[&str], flag: &Flag) -> Option<Vec<Flag>> {
    let value = flag.value.as_ref().and_then(|value| value.to_str());
    let one = |name, value: &str| vec![Flag::new(name, value)];
    Some(match (command, flag.name.as_str(), value) {
        (["host", "update"], "--tags", Some("")) => vec![Flag::switch("--clear-tags")],
        (["host", "update"], "--aliases", Some("")) => vec![Flag::switch("--clear-aliases")],
        (["host", "add" | "update"], "--tags", Some(list)) => repeated("--tag", list),
        (["host", "add" | "update"], "--aliases", Some(list)) => repeated("--alias", list),
        (["host", "update"], "--version", Some(version)) => one("--if-version", version),
        // These values selected the default.
        (["host" | "snapshot", "list"], "--limit", Some("0"))
        | (["host", "import"], "--conflict-mode", Some(""))
        | (["snapshot", "create"], "--name" | "--trigger", Some("")) => Vec::new(),
        (["host", "import"], "--conflict-mode", Some(mode)) => one("--conflict", mode),
        // The earlier server ignored --force, also in the strict mode.
        (["host", "import"], "--force", _) | (["completion"], "--no-descriptions", _) => Vec::new(),
        (["host", "import"], "--format", Some("hosts")) => one("--from", "hosts"),
        (["host", "export"], "--format", Some("hosts")) => one("--to", "hosts"),
        (
            ["host" | "snapshot", _],
            "--format" | "-f",
            Some(format @ ("TABLE" | "JSON" | "CSV")),
        ) => one("--format", &format.to_lowercase()),
        _ => return None,
    })
}

/// One flag for each item of a list with commas.
fn repeated(name: &str, list: &str) -> Vec<Flag> {
    list.split_terminator(',')
        .map(|item| Flag::new(name, item.trim()))
        .collect()
}

/// Parses `server health`, `server liveness` and `server readiness`; `None` for any other line.
pub(crate) fn server_check(arguments: &[OsString]) -> Option<Cli> {
    #[derive(Parser)]
    struct ServerLine {
        #[arg(value_parser = ["server"])]
        _command: String,
        #[arg(value_enum)]
        check: ServerCheck,
        #[command(flatten)]
        global: Global,
    }

    let line = ServerLine::try_parse_from(arguments).ok()?;
    Some(Cli {
        global: line.global,
        command: Command::Server(line.check),
    })
}

/// Subcommands of the earlier `server`.
#[derive(ValueEnum, Copy, Clone, Debug)]
pub(crate) enum ServerCheck {
    Health,
    Liveness,
    Readiness,
}

/// What to use instead, if the arguments are an earlier command that this CLI lacks.
pub(super) fn hint(definition: &clap::Command, arguments: &[OsString]) -> Option<String> {
    let line = Line::split(definition, arguments)?;
    let operand = line.operands.first().and_then(|word| word.to_str());
    let has_template = line.flags.iter().any(|flag| flag.name == "--template");
    let advice = match (line.command.as_slice(), operand) {
        ([], Some("render")) => {
            "this binary has no templates: use `router-hosts host export`, `router-hosts export --to dnsmasq` or \
             `router-hosts export --to unbound`, or run the earlier binary, which works with a cluster"
        }
        (["watch"], _) if has_template => {
            "this binary has no templates: run this line with the earlier binary, which works with a cluster, or make \
             this machine a node, which writes the resolver's files (`router-hosts invite`)"
        }
        ([], Some("compact")) => {
            "delete this command from your scripts: each node compacts its log by itself"
        }
        ([], Some("server")) => {
            "check the cluster with `router-hosts status`; run a node with `router-hosts serve`, and the configuration \
             that `router-hosts init` writes"
        }
        _ => return None,
    };
    Some(format!("{advice}; see docs/guides/earlier-server.md"))
}

#[cfg(test)]
mod tests;

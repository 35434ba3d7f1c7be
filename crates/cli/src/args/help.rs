//! The layout of the help: the commands of the program in groups, and a short form for `-h` that fits on one screen.
//!
//! Both are derived from the definition of the command line, and only when help is requested.

use clap::builder::StyledStr;
use clap::{Arg, Command};

/// The commands of the program, everyday ones first. A test checks that none is missing.
pub(super) const GROUPS: &[Group] = &[
    Group::described(
        "Everyday",
        &["host", "record", "import", "export", "web", "status"],
    ),
    Group::named(
        "Setup",
        &[
            "init", "invite", "join", "dns", "vip", "router", "alarm", "backup",
        ],
    ),
    Group::named("Changes", &["edit", "log", "undo", "snapshot"]),
    Group::named("Resolving", &["explain", "failover", "lease"]),
    Group::named("Access", &["user", "token", "cert"]),
    Group::named("Operation", &["doctor", "cluster", "health", "config"]),
    Group::named(
        "Scripts",
        &["apply", "session", "watch", "completion", "man", "serve"],
    ),
    Group::named("Tests", &["dev", "chaos", "bench", "assert"]),
];

/// Flags that only `--help` lists.
const RARE: &[&str] = &[
    "allow-checks",
    "answer",
    "base",
    "base-port",
    "call-timeout",
    "clear-aliases",
    "clear-expires",
    "clear-mac",
    "clear-site",
    "clear-tags",
    "clear-ttl",
    "connections",
    "consistency",
    "contains",
    "delete-all",
    "dns-upstream",
    "exit-with",
    "hook",
    "host",
    "if-not-exists",
    "if-version",
    "install",
    "ip-column",
    "junit",
    "login-file",
    "mac-column",
    "move",
    "name-column",
    "no-connect",
    "no-follow-symlinks",
    "payload",
    "prefix",
    "ready-file",
    "recovery-key-file",
    "refused",
    "remove-alias",
    "remove-tag",
    "request-id",
    "request-since",
    "require-all",
    "require-faults",
    "send",
    "sites",
    "stale",
    "system-dns",
    "take-over",
    "truncate",
    "ttl",
    "zone",
];

/// Only `--help` lists the flags under this heading. Other commands need one of their names in `-h`.
const RARE_HEADING: &str = "Options of --test";

/// Commands under one heading. Those that this build does not have are left out.
pub(super) struct Group {
    heading: &'static str,
    pub(super) commands: &'static [&'static str],
    /// Whether `-h` has a line for each command, and not only one for the group.
    is_described: bool,
}

impl Group {
    const fn described(heading: &'static str, commands: &'static [&'static str]) -> Self {
        Self {
            heading,
            commands,
            is_described: true,
        }
    }

    const fn named(heading: &'static str, commands: &'static [&'static str]) -> Self {
        Self {
            is_described: false,
            ..Self::described(heading, commands)
        }
    }
}

/// Which help is requested.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Length {
    /// `-h`, or a missing subcommand: at most 24 lines of 80 characters.
    Short,
    /// `--help`.
    Long,
}

/// The definition with the layout of this help. It is only for help: it accepts more than the real one.
pub(crate) fn arranged(mut program: Command, length: Length) -> Command {
    program.build();
    let globals: Vec<Arg> = program.get_arguments().cloned().collect();
    let program = program.mut_subcommands(|command| subcommand(command, &globals, length));
    let program = grouped(program, length);
    match length {
        Length::Long => program,
        Length::Short => {
            let examples = examples(&program).take(EXAMPLES_OF_PROGRAM);
            let examples: String = examples.map(|line| format!("  {line}\n")).collect();
            program.after_help(format!("Examples:\n{examples}{MORE}"))
        }
    }
}

/// The program with its commands in [`GROUPS`].
pub(super) fn grouped(program: Command, length: Length) -> Command {
    let (bold, literal) = (
        program.get_styles().get_header(),
        program.get_styles().get_literal(),
    );
    let mut text = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    if length == Length::Short {
        text.push('\n');
    }
    for group in GROUPS {
        let commands = group.commands.iter();
        let commands: Vec<_> = commands
            .filter_map(|name| program.find_subcommand(name))
            .collect();
        if commands.is_empty() {
            continue;
        }
        if length == Length::Long {
            text.push('\n');
        }
        let heading = format!("{bold}{}:{bold:#}", group.heading);
        if length == Length::Short && !group.is_described {
            let names: Vec<_> = commands.iter().map(|command| command.get_name()).collect();
            let gap = " ".repeat((NAME_WIDTH + 1).saturating_sub(group.heading.len()));
            text.push_str(&format!("{heading}{gap}{}\n", names.join(", ")));
            continue;
        }
        text.push_str(&format!("{heading}\n"));
        for command in commands {
            let (name, about) = (command.get_name(), plain(command.get_about()));
            text.push_str(&format!(
                "  {literal}{name:NAME_WIDTH$}{literal:#}{about}\n"
            ));
        }
    }
    match length {
        // The text after the help starts with an empty line of its own.
        Length::Short => text = format!("{}{{after-help}}", text.trim_end()),
        Length::Long => text.push_str(&format!(
            "\n{bold}Global options:{bold:#}\n{{options}}{{after-help}}"
        )),
    }
    program.help_template(text)
}

/// A command without the options of the program, which only its help describes.
fn subcommand(command: Command, globals: &[Arg], length: Length) -> Command {
    let is_global = |arg: &Arg| {
        let mut globals = globals.iter();
        globals.any(|global| global.get_id() == arg.get_id() && global.get_help() == arg.get_help())
    };
    let mut command = command
        .mut_subcommands(|command| subcommand(command, globals, length))
        .mut_args(|arg| match is_global(&arg) || arg.get_id() == "help" {
            true => arg.hide(true),
            false => arg,
        });
    // The usage would list every flag of a required group.
    let groups: Vec<_> = command.get_groups().map(|it| it.get_id().clone()).collect();
    for group in groups {
        command = command.mut_group(group, |group| group.required(false));
    }
    match length {
        Length::Long => {
            let text = plain(command.get_after_help());
            command.after_help(format!("{text}\n\n{GLOBAL_OPTIONS}"))
        }
        Length::Short => {
            let example = examples(&command).next().unwrap_or_default();
            let about = first_part(command.get_about());
            command
                .about(about)
                .mut_args(short_argument)
                .after_help(format!("Example: {example}\n{MORE}"))
        }
    }
}

/// An argument as `-h` lists it.
fn short_argument(arg: Arg) -> Arg {
    let help = first_part(arg.get_help());
    let is_rare = arg.get_long().is_some_and(|flag| RARE.contains(&flag));
    let is_hidden = arg.is_hide_set() || is_rare || arg.get_help_heading() == Some(RARE_HEADING);
    let value_is_optional = arg.is_require_equals_set();
    let has_many_values = arg.get_possible_values().len() > VALUES_MAX;
    arg.help(help)
        .hide(is_hidden)
        .hide_possible_values(value_is_optional || has_many_values)
}

/// A description without details and defaults, which follow a `;` or are in brackets.
fn first_part(description: Option<&StyledStr>) -> String {
    let mut text = plain(description);
    let ends = ["; ", " ["].iter().filter_map(|mark| text.find(mark));
    let end = ends.min().unwrap_or(text.len());
    text.truncate(end);
    text
}

/// The command lines among the examples of a command.
fn examples(command: &Command) -> impl Iterator<Item = String> + use<> {
    let text = plain(command.get_after_help());
    let lines = text.lines().skip_while(|line| !line.starts_with("Example"));
    let lines: Vec<_> = lines.skip(1).map(|line| line.trim().to_owned()).collect();
    lines.into_iter().take_while(|line| !line.is_empty())
}

fn plain(text: Option<&StyledStr>) -> String {
    text.map(ToString::to_string).unwrap_or_default()
}

/// Width of the column of command names.
const NAME_WIDTH: usize = 12;

/// The longest list of values that `-h` shows.
const VALUES_MAX: usize = 5;

const EXAMPLES_OF_PROGRAM: usize = 3;

const MORE: &str = "All options and more examples: --help";

const GLOBAL_OPTIONS: &str =
    "Global options, such as --server and --format: see `router-hosts --help`.";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::{Cli, example_check};
    use clap::CommandFactory as _;

    #[test]
    fn every_command_is_in_one_group() {
        let listed = GROUPS.iter().flat_map(|group| group.commands);
        let mut listed: Vec<&str> = listed.copied().collect();
        let program = Cli::command();
        if cfg!(not(all(feature = "node", feature = "testbed"))) {
            listed.retain(|name| program.find_subcommand(name).is_some());
        }
        let shown = program.get_subcommands().filter(|it| !it.is_hide_set());
        let mut all: Vec<&str> = shown.map(Command::get_name).collect();
        listed.sort_unstable();
        all.sort_unstable();
        assert_eq!(listed, all, "add new commands to GROUPS");
    }

    #[test]
    fn the_short_help_of_every_command_fits_on_one_screen() {
        let program = arranged(Cli::command().term_width(80), Length::Short);
        let mut too_large = String::new();
        for (words, _) in example_check::commands() {
            let line = words.split(' ').chain(["-h"]);
            let help = program.clone().try_get_matches_from(line).unwrap_err();
            let help = help.to_string();
            assert!(help.contains("Example"), "{help}");
            if help.lines().count() > 24 || help.lines().any(|line| line.chars().count() > 80) {
                too_large.push_str(&format!("{words}:\n{help}\n"));
            }
        }
        assert!(
            too_large.is_empty(),
            "{too_large}Shorten these texts, put details after a `;`, or add flags to RARE"
        );
    }
}

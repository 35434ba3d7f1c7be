//! Splits a command line that clap has refused into its command, flags and operands.

use clap::Command;
use std::ffi::OsString;

/// A command line that may mix the words of both CLIs.
pub(super) struct Line<'a> {
    program: OsString,
    /// The full names of the command and its subcommands.
    pub(super) command: Vec<&'a str>,
    /// Whether the command was typed as `h`, `s` or `snap`.
    pub(super) has_short_command: bool,
    pub(super) flags: Vec<Flag>,
    /// The other words; the first one may be an unknown command.
    pub(super) operands: Vec<OsString>,
}

impl<'a> Line<'a> {
    /// Splits `arguments`, of which the first is the name of the program; `None` if a flag lacks its value.
    pub(super) fn split(definition: &'a Command, arguments: &[OsString]) -> Option<Self> {
        let mut words = arguments.iter().cloned();
        let mut line = Self {
            program: words.next()?,
            command: Vec::new(),
            has_short_command: false,
            flags: Vec::new(),
            operands: Vec::new(),
        };
        let mut current = definition;
        while let Some(word) = words.next() {
            let text = word.to_str().unwrap_or_default();
            if text == "--" {
                line.operands.push(word);
                line.operands.extend(words);
                break;
            }

            if text.starts_with('-') && text != "-" {
                let needs_value = EARLIER_FLAGS_WITH_VALUE.contains(&text)
                    || takes_value(definition, text)
                    || takes_value(current, text);
                line.flags.push(match text.split_once('=') {
                    Some((name, value)) => Flag::new(name, value),
                    None if needs_value => Flag::new(text, words.next()?),
                    None => Flag::switch(text),
                });
                continue;
            }

            let name = match text {
                "h" => "host",
                "s" | "snap" => "snapshot",
                other => other,
            };
            match current.find_subcommand(name) {
                Some(command) if line.operands.is_empty() => {
                    line.has_short_command |= name != text;
                    line.command.push(command.get_name());
                    current = command;
                }
                None if name == "help" && current.has_subcommands() => {
                    line.flags.push(Flag::switch("--help"))
                }
                _ => line.operands.push(word),
            }
        }
        Some(line)
    }

    /// The arguments, with all flags after the command.
    pub(super) fn into_arguments(self) -> Vec<OsString> {
        let mut arguments = vec![self.program];
        arguments.extend(self.command.into_iter().map(OsString::from));
        for Flag { name, value } in self.flags {
            let mut word = OsString::from(name);
            if let Some(value) = value {
                word.push("=");
                word.push(value);
            }
            arguments.push(word);
        }
        arguments.extend(self.operands);
        arguments
    }
}

/// A flag as it is typed, with its hyphens.
#[derive(Clone)]
pub(super) struct Flag {
    pub(super) name: String,
    pub(super) value: Option<OsString>,
}

impl Flag {
    pub(super) fn new(name: &str, value: impl Into<OsString>) -> Self {
        Self {
            name: name.to_owned(),
            value: Some(value.into()),
        }
    }

    pub(super) fn switch(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            value: None,
        }
    }
}

/// Whether the word after `flag` is its value, for `command`.
fn takes_value(command: &Command, flag: &str) -> bool {
    let mut with_value = command.get_arguments().filter(|argument| {
        argument.get_action().takes_values() && !argument.is_require_equals_set()
    });
    if let Some(long) = flag.strip_prefix("--") {
        return with_value.any(|argument| {
            let names = argument.get_long_and_visible_aliases().unwrap_or_default();
            names.contains(&long)
        });
    }
    // Switches may come first, as in `-qf json`.
    let letters = flag.trim_start_matches(['-', 'q', 'v']);
    with_value
        .filter_map(clap::Arg::get_short)
        .any(|short| letters.chars().eq([short]))
}

const EARLIER_FLAGS_WITH_VALUE: [&str; 4] = ["--aliases", "--conflict-mode", "--tags", "--version"];

//! Validates the commands quoted in help texts, hints and documents (tests only).

use super::{Cli, short_form};
use clap::error::ErrorKind;
use clap::{Arg, Command, CommandFactory as _};
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

/// The definition, including what clap adds, such as `--help`. Thousands of lines are checked against it.
static DEFINITION: LazyLock<Command> = LazyLock::new(|| {
    let mut definition = Cli::command();
    definition.build();
    definition
});

/// Every command with its full name, the program itself first.
pub(crate) fn commands() -> Vec<(String, Command)> {
    fn collect(command: &Command, words: &str, into: &mut Vec<(String, Command)>) {
        into.push((words.to_owned(), command.clone()));
        for sub in command.get_subcommands().filter(|sub| !sub.is_hide_set()) {
            collect(sub, &format!("{words} {}", sub.get_name()), into);
        }
    }
    let mut all = Vec::new();
    collect(&DEFINITION, "router-hosts", &mut all);
    all
}

/// The errors of all commands in a text. A command is inline, as `` `router-hosts …` ``, or a line that is indented or
/// in a fenced block.
pub(crate) fn problems_of_text(text: &str) -> Vec<String> {
    let inline = text.split('`').skip(1).step_by(2);
    let mut fenced = false;
    let lines = text.lines().filter(|line| {
        fenced ^= line.starts_with("```");
        fenced || line.starts_with("  ") || line.starts_with("$ ")
    });
    let lines: Vec<&str> = lines.flat_map(|line| line.split(['|', ';', '&'])).collect();
    let alone = lines
        .into_iter()
        .map(|line| line.trim().trim_start_matches("$ "));
    inline
        .chain(alone)
        .filter_map(|line| line.strip_prefix("router-hosts "))
        .filter_map(problem)
        .collect()
}

/// The error of a command line without the program's name; `None` also for prose about the program.
fn problem(line: &str) -> Option<String> {
    let line = line.split(['#', '>']).next().unwrap_or(line);
    let mut here = &*DEFINITION;
    let mut value_next = false;
    let mut words = words(line).into_iter().peekable();
    while let Some(word) = words.next() {
        let word = word.trim_matches(['[', ']', '(', ')', ',']);
        if std::mem::take(&mut value_next) || word == "--" {
            continue;
        }
        if let Some(flag) = word.strip_prefix('-').filter(|flag| !flag.is_empty()) {
            let name = flag.split('=').next().unwrap_or(flag);
            let Some(found) = here.get_arguments().find(|arg| is_called(arg, name)) else {
                return Some(format!("`{line}`: no flag {word} of {}", here.get_name()));
            };
            // After `--run` comes the command line of another program.
            if found.get_id() == "run" {
                return None;
            }
            let may_be_value = !found.is_require_equals_set()
                && words.peek().is_some_and(|next| !next.starts_with('-'));
            let count = found.get_num_args().unwrap_or_default();
            let takes = count.min_values() > 0 || (count.takes_values() && may_be_value);
            value_next = takes && !word.contains('=') && !stuck_together(word);
            continue;
        }
        match here.find_subcommand(word) {
            Some(next) => here = next,
            None if here.get_positionals().next().is_some() => {}
            None if is_placeholder(word) => return None,
            None => {
                return Some(format!(
                    "`{line}`: no command {word} of {}",
                    here.get_name()
                ));
            }
        }
    }
    None
}

/// Splits a shell command into words; blanks within quotes do not separate.
fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let (mut word, mut quote) = (String::new(), None);
    for c in line.chars() {
        match quote {
            Some(open) if open == c => quote = None,
            None if matches!(c, '\'' | '"') => quote = Some(c),
            None if c.is_whitespace() => words.push(std::mem::take(&mut word)),
            _ => word.push(c),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

fn is_called(arg: &Arg, name: &str) -> bool {
    match name.strip_prefix('-') {
        Some(long) => arg
            .get_long_and_visible_aliases()
            .is_some_and(|names| names.contains(&long)),
        None => arg.get_short() == name.chars().next(),
    }
}

/// Whether a short flag contains its value: `-fjson`.
fn stuck_together(word: &str) -> bool {
    !word.starts_with("--") && word.len() > 2
}

fn is_placeholder(word: &str) -> bool {
    word.contains(['…', '►', '$', '\\']) || word.chars().all(|c| c.is_ascii_uppercase())
}

#[test]
fn unknown_commands_and_flags_are_found() {
    for (text, found) in [
        ("see `router-hosts cluster status`", None),
        (
            "run\n  router-hosts -f json host list --limit 3 # three\n",
            None,
        ),
        (
            "  $ cat x | router-hosts host import - --wait=published",
            None,
        ),
        ("`router-hosts completion SHELL`", None),
        ("`router-hosts repair`", Some("no command repair")),
        ("`router-hosts host list --tags`", Some("no flag --tags")),
        (
            "```sh\nrouter-hosts host purge\n```\n",
            Some("no command purge"),
        ),
        ("$ x | router-hosts -Z host list", Some("no flag -Z")),
        ("router-hosts keeps records.", None),
    ] {
        let problems = problems_of_text(text);
        match found {
            None => assert_eq!(problems, [""; 0]),
            Some(found) => assert!(problems[0].contains(found), "{problems:?}"),
        }
    }
}

/// The commands in backticks in a source file, without the program's name. A value in braces becomes a placeholder.
fn quoted_commands(source: &str) -> Vec<String> {
    let lines = source.lines().map(|line| {
        line.trim()
            .trim_start_matches(['/', '!', '#'])
            .trim_end_matches('\\')
    });
    let text = Vec::from_iter(lines)
        .join(" ")
        .replace("`sudo router-hosts ", "`router-hosts ");
    let commands = text.split("`router-hosts ").skip(1);
    let commands = commands.filter_map(|rest| Some(rest.split_once('`')?.0));
    let with_placeholders = |command: &str| {
        // These are the flags for the directory of a node, or nothing.
        let command = command.replace("{flags}", "");
        let parts = command.trim_end_matches('\\').split(['{', '}']).step_by(2);
        let line = Vec::from_iter(parts).join("X");
        // A value directly after a flag stands for further flags.
        let words = line.split(' ').map(|it| {
            if it.starts_with("--") && !it.contains('=') {
                it.trim_end_matches('X')
            } else {
                it
            }
        });
        Vec::from_iter(words).join(" ")
    };
    commands.map(with_placeholders).collect()
}

/// The error of clap for a command. A text may name a command without its arguments, and a placeholder has no valid value.
fn rejection(line: &str) -> Option<String> {
    let words = words(line);
    let has_placeholder = line.contains(|c: char| c.is_ascii_uppercase() || c == '…');
    let program = std::iter::once("router-hosts".to_owned());
    let error = Cli::command()
        .try_get_matches_from(program.chain(words))
        .err()?;
    match error.kind() {
        ErrorKind::MissingRequiredArgument
        | ErrorKind::MissingSubcommand
        | ErrorKind::DisplayHelp
        | ErrorKind::DisplayVersion
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => None,
        ErrorKind::InvalidValue if error.to_string().contains("a value is required") => None,
        // clap has stopped at the placeholder, so only the names of commands and flags can be checked.
        _ if has_placeholder => problem(line),
        _ => Some(format!("`{line}`: {error}")),
    }
}

/// The error for the long form of a command that the manual spells without `cluster`.
fn long_form(line: &str) -> Option<String> {
    let name = line.strip_prefix("cluster ")?.split(' ').next()?;
    short_form::NAMES
        .contains(&name)
        .then(|| format!("`{line}`: write it without `cluster`"))
}

#[test]
fn each_command_that_a_source_file_quotes_is_valid() {
    let wrong = "run `router-hosts host \\\n purge` or `sudo router-hosts vip add {ip} --fast`, `router-hosts vip add 10.0.0.256`";
    assert_eq!(
        quoted_commands(wrong)
            .iter()
            .filter_map(|it| rejection(it))
            .count(),
        3
    );
    assert!(long_form("cluster invite --witness").is_some());

    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut paths = Vec::from(["crates", "proto", "deploy", "dist"].map(|it| root.join(it)));
    let (mut count, mut errors) = (0, Vec::new());
    while let Some(path) = paths.pop() {
        let name = path.file_name().unwrap().to_str().unwrap();
        // Tests have wrong commands on purpose, and the page has patterns.
        if name.starts_with("tests") || ["example_check.rs", "messages.js"].contains(&name) {
            continue;
        }
        if path.is_dir() {
            paths.extend(fs::read_dir(path).unwrap().map(|it| it.unwrap().path()));
            continue;
        }
        let commands = quoted_commands(&String::from_utf8_lossy(&fs::read(&path).unwrap()));
        count += commands.len();
        for command in &commands {
            let error = rejection(command).or_else(|| long_form(command));
            errors.extend(error.map(|error| format!("{}: {error}", path.display())));
        }
    }
    assert!(
        count > 200 && errors.is_empty(),
        "{count} commands\n{}",
        errors.join("\n")
    );
}

//! Finds the right form of a command that is in the wrong place, or has the name that other programs use.

use super::help::GROUPS;
use clap::Command;

/// Words of other programs, and their command here.
const SYNONYMS: &[(&str, &str)] = &[
    ("add", "create"),
    ("change", "update"),
    ("create", "add"),
    ("del", "delete"),
    ("delete", "remove"),
    ("find", "search"),
    ("get", "show"),
    ("new", "add"),
    ("rename", "update"),
    ("restore", "rollback"),
    ("rm", "remove"),
    ("set", "update"),
    ("show", "get"),
];

/// The command that was probably meant by `unknown`, one of these `words`: `router-hosts host add` for `add`.
pub(super) fn right_form(program: &Command, words: &[&str], unknown: &str) -> Option<String> {
    let mut words = words.iter().copied();
    let mut path = Vec::new();
    let mut parent = program;
    for word in words.by_ref().take_while(|word| *word != unknown) {
        if let Some(command) = parent.find_subcommand(word) {
            path.push(command.get_name());
            parent = command;
        }
    }
    let line = |words: &[&str]| format!("router-hosts {}", words.join(" "));
    let next = words.next().unwrap_or_default();
    // As in `add host` and `list snapshots`.
    let object = program.find_subcommand(next.strip_suffix('s').unwrap_or(next));
    let object = object.or_else(|| program.find_subcommand(next));
    match unknown {
        "help" => {
            path.extend(parent.find_subcommand(next).map(Command::get_name));
            return Some(line(&[&path[..], &["--help"]].concat()));
        }
        "version" => return Some(line(&["--version"])),
        "restore" if matches!(path[..], ["backup" | "cluster"]) || next.contains("backup") => {
            return Some(line(&["cluster", "init", "--restore", "FILE"]));
        }
        _ => {}
    }
    if let Some(name) = child(parent, unknown) {
        return Some(line(&[&path[..], &[name]].concat()));
    }
    // Backups are files: `host list` and `host delete` are not what `backup list` and `backup delete` mean.
    let is_elsewhere = |command| child(command, unknown).is_some();
    if path == ["backup"] && program.get_subcommands().chain([program]).any(is_elsewhere) {
        return Some(line(&["backup", "--help"]));
    }
    if let Some(command) = program.find_subcommand(unknown) {
        return Some(line(&[command.get_name()]));
    }
    let everyday_first = GROUPS.iter().flat_map(|group| group.commands);
    let others = everyday_first.filter_map(|name| program.find_subcommand(name));
    object.into_iter().chain(others).find_map(|command| {
        let name = child(command, unknown)?;
        Some(line(&[command.get_name(), name]))
    })
}

/// The name of the subcommand for a word, or for its synonym.
fn child<'a>(command: &'a Command, word: &str) -> Option<&'a str> {
    let synonym = SYNONYMS.iter().find(|(typed, _)| *typed == word);
    let synonym = synonym.and_then(|(_, name)| command.find_subcommand(name));
    let found = command.find_subcommand(word).or(synonym);
    found.map(Command::get_name)
}

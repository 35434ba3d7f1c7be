//! Other words for commands: the aliases that every group has, and the right form of a command that is in the wrong
//! place, or has the name that other programs use.

use super::help::GROUPS;
use clap::Command;

/// Words of other programs, and the commands that they may mean here.
const SYNONYMS: &[(&str, &[&str])] = &[
    ("add", &["create", "set", "keep", "invite"]),
    ("change", &["update", "set"]),
    ("create", &["add", "set"]),
    ("del", &["rm"]),
    ("find", &["search"]),
    ("get", &["show", "list"]),
    ("list", &["status"]),
    ("ls", &["status"]),
    ("new", &["add", "create"]),
    ("rename", &["update"]),
    ("restore", &["rollback"]),
    ("set", &["update"]),
    ("show", &["get", "list"]),
    ("update", &["set"]),
];

/// Gives every list below `command` the alias `ls`, and every deletion the aliases `rm`, `delete` and `remove`.
pub(super) fn with_aliases(command: Command) -> Command {
    let command = command.mut_subcommands(with_aliases);
    match command.get_name() {
        "list" => command.visible_alias("ls"),
        "delete" => command.visible_alias("rm").alias("remove"),
        "remove" => command.visible_alias("rm").alias("delete"),
        "revoke" => command.visible_alias("rm").alias("delete").alias("remove"),
        _ => command,
    }
}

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
        "version" => return Some(line(&["--version"])),
        "restore" if matches!(path[..], ["backup" | "cluster"]) || next.contains("backup") => {
            return Some(line(&["init", "--restore", "FILE"]));
        }
        _ => {}
    }
    if let Some(group) = path.first() {
        if let Some(name) = child(parent, unknown) {
            return Some(line(&[&path[..], &[name]].concat()));
        }
        // The commands without a group are about hosts, records or the cluster.
        let general = program.find_subcommand(unknown);
        if let Some(command) = general.filter(|_| ["host", "record", "cluster"].contains(group)) {
            return Some(line(&[command.get_name()]));
        }
        // For a misspelled word, the suggestion of clap is better.
        let mut groups = program.get_subcommands().chain([program]);
        let is_known = groups.any(|command| child(command, unknown).is_some());
        return is_known.then(|| line(&[&path[..], &["--help"]].concat()));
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
    let synonyms = SYNONYMS.iter().filter(|(typed, _)| *typed == word);
    let mut names = [&word]
        .into_iter()
        .chain(synonyms.flat_map(|(_, names)| *names));
    let found = names.find_map(|name| command.find_subcommand(name));
    found.map(Command::get_name)
}

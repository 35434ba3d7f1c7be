//! Generates docs/reference/commands.md from the help of every command (tests only).

use super::example_check;
use super::help::{self, Length};
use super::short_form::ShortForm;
use clap::builder::PossibleValue;
use clap::{Arg, Command, Subcommand as _};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{env, fs};

const HEAD: &str = "\
# Commands

The output of `-h` for every command, generated from the binary. A test runs every example
(`tests/system/examples.rs`), except those with a comment that says why not. The [common options](#common-options) are
described once, at the end.
";

const COMMON_OPTIONS_HEAD: &str = "
## Common options

| Option | Meaning |
|---|---|
";

/// An option is common if at least this many commands have it, with the same description.
const COMMON_USES_MIN: usize = 7;

/// Commands whose examples no test runs, and why.
const NOT_RUN: &[(&str, &str)] = &[
    (
        "router-hosts",
        "it sets up this machine; the others are run below",
    ),
    ("router-hosts serve", "it runs until it is stopped"),
    (
        "router-hosts dev",
        "each is a cluster of its own; tests/cluster/dev.rs has three of them",
    ),
    ("router-hosts dev stop", DEV_DNS),
    ("router-hosts chaos dns", DEV_DNS),
    ("router-hosts assert resolves", DEV_DNS),
    ("router-hosts assert queried", DEV_DNS),
    ("router-hosts chaos", "they are run below"),
    ("router-hosts session", "they are run below"),
    ("router-hosts chaos run", "it takes a minute"),
    ("router-hosts assert", "they are run below"),
    (
        "router-hosts health",
        "it checks the node of this machine; tests/cluster/monitoring.rs runs it",
    ),
    (
        "router-hosts cert renew",
        "it needs an invited client; crates/cli/tests/client/certificates.rs runs it",
    ),
    ("router-hosts doctor", DOCTOR),
    ("router-hosts config set", RESTARTS),
    ("router-hosts config set site", RESTARTS),
    ("router-hosts config set address", RESTARTS),
    ("router-hosts config unset", RESTARTS),
    ("router-hosts config unset site", RESTARTS),
    (
        "router-hosts dns follow",
        "it restarts a service; tests/system/hand_overs.rs runs it",
    ),
    ("router-hosts init", SETS_UP),
    ("router-hosts join", SETS_UP),
    ("router-hosts cluster rejoin", SETS_UP),
    ("router-hosts cluster recover", SETS_UP),
    ("router-hosts cluster leave", SETS_UP),
    ("router-hosts backup create", BACKS_UP),
    ("router-hosts backup verify", BACKS_UP),
    (
        "router-hosts backup schedule",
        "it changes services; tests/packages runs it",
    ),
    ("router-hosts alarm", SENDS),
    ("router-hosts alarm add", SENDS),
    ("router-hosts alarm remove", SENDS),
    ("router-hosts router remove", "it needs a router"),
    (
        "router-hosts router add",
        "it needs a router; tests/system/router_settings.rs runs it",
    ),
    ("router-hosts alarm test", SENDS),
    ("router-hosts vip add", MOVES),
    ("router-hosts vip remove", MOVES),
    ("router-hosts vip run", MOVES),
    ("router-hosts dns connect", CONNECTS),
    (
        "router-hosts config install-service",
        "it needs a service manager; tests/system/node_user.rs runs it",
    ),
    ("router-hosts dns withdraw", CONNECTS),
    ("router-hosts cluster vote", NEEDS_TWO),
    ("router-hosts cluster vote add", NEEDS_TWO),
    ("router-hosts cluster vote allow", NEEDS_TWO),
    ("router-hosts cluster vote check", NEEDS_TWO),
    ("router-hosts cluster vote remove", NEEDS_TWO),
];

const SETS_UP: &str = "tests/cluster/joining.rs sets up machines";
const DOCTOR: &str = "its exit status depends on the cluster; tests/system/doctor.rs runs it";
const RESTARTS: &str = "it restarts a service; tests/system/doctor.rs runs it";
const BACKS_UP: &str = "it needs a share or a saved key; tests/system/backup.rs runs it";
const CONNECTS: &str = "it changes services; tests/system/dns_connect.rs runs it";
const DEV_DNS: &str = "it needs a cluster of its own; tests/cluster/dev_dns.rs runs it";
const SENDS: &str = "it needs a receiver of alarms; the cluster tests have one on loopback";
const MOVES: &str = "it changes the machine's addresses; the cluster tests run it in namespaces";
const NEEDS_TWO: &str = "it needs two nodes; tests/cluster/two_boxes.rs has them";

fn reference() -> String {
    let mut commands = example_check::commands();
    // A command with a short form is listed only as that.
    commands.retain(|(words, _)| {
        !ShortForm::has_subcommand(words.trim_start_matches("router-hosts cluster "))
    });
    let common_rows = common_option_rows(&commands);
    let is_common = |arg: &Arg| option_row(arg).is_some_and(|row| common_rows.contains(&row));

    let mut text = HEAD.to_owned();
    for (words, command) in commands {
        // Global flags are listed only for the program itself.
        let first = words == "router-hosts";
        let command = match first {
            true => help::grouped(command, Length::Long),
            false => command,
        };
        let after = command.get_after_help().map(ToString::to_string);
        let after = after.unwrap_or_default();
        let (more, examples) = after.split_once("Example").unwrap_or((&after, ""));
        let more = more.trim_end().to_owned();
        let help = command
            .clone()
            .mut_args(|arg| {
                let everywhere = arg.is_global_set() && !first;
                let of_clap = matches!(arg.get_id().as_str(), "help" | "version");
                let hidden = arg.is_hide_set() || is_common(&arg);
                arg.hide(hidden || everywhere || of_clap)
            })
            .after_help(more)
            .term_width(100)
            .render_help()
            .to_string();
        text.push_str(&format!(
            "\n## {words}\n\n```text\n{}\n```\n",
            help.trim_end()
        ));

        let common_flags: Vec<String> = command
            .get_arguments()
            .filter(|arg| is_common(arg))
            .filter_map(Arg::get_long)
            .map(|flag| format!("`--{flag}`"))
            .collect();
        if !common_flags.is_empty() {
            let flags = common_flags.join(", ");
            text.push_str(&format!("[Common options](#common-options): {flags}\n"));
        }

        if let Some((_, lines)) = examples.split_once('\n') {
            let (lines, rest) = lines.split_once("\n\n").unwrap_or((lines, ""));
            let lines = lines.lines().map(|line| format!("{}\n", line.trim_start()));
            text.push('\n');
            if let Some((_, why)) = NOT_RUN.iter().find(|(not_run, _)| *not_run == words) {
                text.push_str(&format!("<!-- not run: {why} -->\n"));
            }
            text.push_str(&format!("```sh\n{}```\n", lines.collect::<String>()));
            if !rest.is_empty() {
                text.push_str(&format!("\n```text\n{}\n```\n", rest.trim_end()));
            }
        }
    }
    text.push_str(COMMON_OPTIONS_HEAD);
    text.extend(common_rows);
    text
}

fn common_option_rows(commands: &[(String, Command)]) -> BTreeSet<String> {
    let mut uses = BTreeMap::<String, usize>::new();
    for (_, command) in commands {
        for row in command.get_arguments().filter_map(option_row) {
            *uses.entry(row).or_default() += 1;
        }
    }
    uses.retain(|_, count| *count >= COMMON_USES_MIN);
    uses.into_keys().collect()
}

/// The table row of a command's own option; `None` for positional, hidden and global arguments.
fn option_row(arg: &Arg) -> Option<String> {
    if arg.is_positional() || arg.is_hide_set() || arg.is_global_set() || arg.get_id() == "help" {
        return None;
    }
    let mut meaning = arg.get_help()?.to_string();
    if arg.get_action().takes_values() {
        for default in arg.get_default_values() {
            meaning.push_str(&format!("; default: {}", default.display()));
        }
        let values = arg.get_possible_values();
        let shown = values.iter().filter(|value| !value.is_hide_set());
        let names: Vec<&str> = shown.map(PossibleValue::get_name).collect();
        if !names.is_empty() {
            meaning.push_str(&format!("; values: {}", names.join(", ")));
        }
    }
    let usage = arg.to_string().replace('|', "\\|");
    Some(format!("| `{usage}` | {meaning} |\n"))
}

#[test]
fn commands_md_equals_the_help() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/commands.md");
    let reference = reference();
    if env::var_os("ROUTER_HOSTS_WRITE").is_some() {
        fs::write(&path, &reference).unwrap();
    }
    let there = fs::read_to_string(&path).unwrap_or_default();
    assert!(
        there == reference,
        "docs/reference/commands.md differs from the help: generate it with\n  \
         ROUTER_HOSTS_WRITE=1 cargo test --workspace --all-features --lib commands_md"
    );
}

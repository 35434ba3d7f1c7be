use super::host::{Host, HostRef};
use super::*;
use clap::CommandFactory as _;
use clap::error::ErrorKind;
use client::choices::Wait;
use std::path::Path;
use std::time::Duration;

fn parse(line: &str) -> Result<Cli, clap::Error> {
    Cli::try_parse_from(std::iter::once("router-hosts").chain(line.split_whitespace()))
}

fn refused(line: &str) -> clap::Error {
    parse(line).expect_err(line)
}

#[test]
fn the_definition_is_valid() {
    Cli::command().debug_assert();
}

#[test]
fn invalid_values_are_usage_errors() {
    for line in [
        "host add --ip 10.0.0.256 --hostname nas.lan",
        "host add --ip 10.0.0.7 --hostname a*.lan",
        "host add --ip 10.0.0.7 --hostname nas.lan --tag a*b",
        "host get 10.0.0.7",
        "host list --limit=-1",
        "host list --offset -1",
        "host list --timeout soon",
        "host list --timeout 0s",
        "host list -f yaml",
    ] {
        let error = refused(line);
        assert_eq!(error.exit_code(), 2, "{line}");
    }
}

#[test]
fn an_update_needs_a_field() {
    let error = refused("host update nas.lan --if-version 4");
    assert_eq!(error.kind(), ErrorKind::MissingRequiredArgument);
}

#[test]
fn conflicting_flags_are_refused() {
    for line in [
        "host update nas.lan --enable --disable",
        "host update nas.lan --alias a.lan --clear-aliases",
        "host update nas.lan --tag a --clear-tags",
        "host list -q -v",
    ] {
        assert_eq!(refused(line).kind(), ErrorKind::ArgumentConflict, "{line}");
    }
}

#[test]
fn global_flags_may_precede_or_follow_the_command() {
    for line in [
        "-s a:1,b:2 --timeout 2s host list",
        "host -s a:1,b:2 list --timeout 2s",
        "host list --server a:1 -s b:2 --timeout 2000ms",
    ] {
        let global = parse(line).unwrap().global;
        assert_eq!(global.server, ["a:1", "b:2"], "{line}");
        assert_eq!(global.timeout, Some(Duration::from_secs(2)), "{line}");
    }
}

#[test]
fn wait_alone_means_published() {
    let wait = |line: &str| match parse(line).unwrap().command {
        Command::Host(host) => match *host {
            Host::Delete(delete) => delete.change.waits.wait,
            other => panic!("{other:?}"),
        },
        other => panic!("{other:?}"),
    };
    assert_eq!(wait("host delete nas.lan"), None);
    assert_eq!(wait("host delete --wait nas.lan"), Some(Wait::Published));
    assert_eq!(
        wait("host delete --wait=committed nas.lan"),
        Some(Wait::Committed)
    );
}

#[test]
fn a_host_is_identified_by_id_or_name() {
    let id = "01ARYZ6S41TSV4RRFFQ69G5FAV";
    assert!(matches!(id.parse(), Ok(HostRef::Either(..))));
    let digits = "01234567890123456789012345";
    assert!(matches!(digits.parse(), Ok(HostRef::Id(_))));
    assert!(matches!("nas.lan".parse(), Ok(HostRef::Name(_))));
    assert!("a b".parse::<HostRef>().is_err());
}

#[test]
fn every_command_has_a_description_and_examples() {
    for (words, command) in example_check::commands() {
        let about = command.get_about().map(ToString::to_string);
        assert!(about.is_some_and(|about| !about.is_empty()), "{words}");
        let examples = command.get_after_help().map(ToString::to_string);
        let examples = examples.unwrap_or_else(|| panic!("{words} has no examples"));
        let (_, examples) = examples
            .split_once("Example")
            .unwrap_or_else(|| panic!("{words} has no examples: {examples}"));
        assert!(
            examples.contains(&format!("{words} "))
                || examples.contains(&format!("{words}\n"))
                || examples.ends_with(&words),
            "{words}: {examples}"
        );
        for argument in command.get_arguments() {
            let help = argument.get_help().map(ToString::to_string);
            let id = argument.get_id();
            assert!(help.is_some_and(|help| !help.is_empty()), "{words}: {id}");
        }
    }
}

#[test]
fn examples_in_help_texts_are_valid_commands() {
    for (words, command) in example_check::commands() {
        let help = command.clone().render_long_help().to_string();
        assert_eq!(example_check::problems_of_text(&help), [""; 0], "{words}");
    }
}

/// Regression: documents of an earlier version named commands and flags that did not exist.
#[test]
fn documents_name_only_commands_that_exist() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut read = 0;
    let mut folders = vec![
        root.clone(),
        root.join("docs"),
        root.join("deploy"),
        root.join("examples"),
    ];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() && folder != root {
                folders.push(path);
            } else if let Ok(text) = std::fs::read_to_string(&path)
                && path.is_file()
            {
                let problems = example_check::problems_of_text(&text);
                assert_eq!(problems, [""; 0], "{}", path.display());
                read += usize::from(text.contains("router-hosts "));
            }
        }
    }
    assert!(read > 5, "{read} documents were read");
}

/// Regression: a flag without a test had no effect.
#[test]
fn every_flag_is_typed_in_a_test() {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let tests = ["tests/client", "../../tests/cluster", "../../tests/system"]
        .map(|tests| texts_below(&here.join(tests)));
    let typed = tests.concat();
    for (words, command) in example_check::commands() {
        for flag in command.get_arguments().filter_map(|arg| arg.get_long()) {
            assert!(typed.contains(&format!("--{flag}")), "{words} --{flag}");
        }
    }
}

/// The concatenated content of all files below a directory.
fn texts_below(directory: &Path) -> String {
    let entries = std::fs::read_dir(directory).unwrap();
    let texts = entries.map(|entry| match entry.unwrap().path() {
        directory if directory.is_dir() => texts_below(&directory),
        file => String::from_utf8_lossy(&std::fs::read(file).unwrap()).into_owned(),
    });
    texts.collect()
}

#[test]
fn hints_name_existing_commands_and_flags() {
    for row in reports::failure::reasons::all() {
        let hint = row.hint();
        assert_eq!(example_check::problems_of_text(hint), [""; 0], "{hint}");
        assert!(!hint.ends_with(['.', '\n', ' ']), "{hint}");
    }
}

#[test]
fn every_command_that_adds_or_creates_has_if_not_exists() {
    let mut checked = 0;
    for (words, command) in example_check::commands() {
        let about = command.get_about().unwrap().to_string().to_lowercase();
        let creates = ["add", "create", "init", "join", "new", "schedule"]
            .contains(&command.get_name())
            || about.starts_with("add ")
            || about.starts_with("create ");
        if creates && !command.has_subcommands() {
            let mut flags = command.get_arguments().filter_map(clap::Arg::get_long);
            assert!(flags.any(|flag| flag == "if-not-exists"), "{words}");
            checked += 1;
        }
    }
    assert!(checked > 10, "{checked} commands were checked");
}

#[test]
fn every_list_is_also_ls_and_every_deletion_rm() {
    for (words, command) in example_check::commands() {
        let aliases: Vec<_> = command.get_visible_aliases().collect();
        match command.get_name() {
            "list" => assert_eq!(aliases, ["ls"], "{words}"),
            "delete" | "remove" | "revoke" => assert_eq!(aliases, ["rm"], "{words}"),
            _ => {}
        }
    }
    for line in [
        "lease ls",
        "token rm ci",
        "token delete ci",
        "user delete ann",
        "dns key ls",
        "invite",
    ] {
        parse(line).expect(line);
    }
}

#[test]
fn a_ttl_may_be_written_as_any_duration() {
    for (text, seconds) in [
        ("300", 300),
        ("1w", 604_800),
        ("2 hours", 7200),
        ("5min", 300),
        ("1M", 60),
    ] {
        assert_eq!(host::ttl(text).unwrap().seconds(), seconds, "{text}");
    }
    for text in ["", "500ms", "100 years", "soon"] {
        assert!(host::ttl(text).is_err(), "{text}");
    }
}

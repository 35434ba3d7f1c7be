use crate::args::{Cli, example_check};
use clap::{CommandFactory as _, Parser as _};
use std::ffi::OsString;

fn arguments(line: &str) -> Vec<OsString> {
    let line = format!("router-hosts {line}");
    line.split(' ')
        .map(|word| word.replace("''", "").into())
        .collect()
}

/// Asserts that `typed` has the meaning that clap alone gives to `ours`.
fn assert_means(typed: &str, ours: &str) {
    let parsed = crate::parse_or_help(Cli::command, &arguments(typed)).expect(typed);
    let expected = Cli::try_parse_from(arguments(ours)).expect(ours);
    assert_eq!(format!("{parsed:?}"), format!("{expected:?}"), "{typed}");
}

#[test]
fn an_earlier_line_keeps_its_meaning() {
    for (earlier, ours) in [
        (
            "h add a ::2 --tags b,c --tags=d",
            "host add a ::2 --tag b --tag c --tag d",
        ),
        (
            "host add a ::2 --aliases b,c --tags ''",
            "host add a ::2 --alias b --alias c",
        ),
        (
            "host update a --tags b --version 3",
            "host update a --tag b --if-version 3",
        ),
        ("host update a --tags ''", "host update a --clear-tags"),
        ("host update a --aliases=", "host update a --clear-aliases"),
        (
            "host import f --conflict-mode strict",
            "host import f --conflict strict",
        ),
        ("host import --force f", "host import f"),
        ("host import - --format hosts", "host import - --from hosts"),
        ("--format hosts host export", "host export --to hosts"),
        ("h export --format json -o f", "host export --to json -o f"),
        ("host list --limit 0 -f JSON", "host list -f json"),
        ("-qf csv snap list --limit 0", "snapshot list -q -f csv"),
        ("s create --name '' --trigger ''", "snapshot create"),
        ("completion zsh --no-descriptions", "completion zsh"),
    ] {
        assert_means(earlier, ours);
    }
}

#[test]
fn values_and_operands_are_not_translated() {
    for rest in [
        "get s",
        "get help",
        "search -- --tags h",
        "update h --comment --tags",
        "update h --comment ''",
        "update h --comment =a=b --name s",
        "delete --wait h",
        "export -ofile --to csv --format json",
    ] {
        assert_means(&format!("--ca s h {rest}"), &format!("--ca s host {rest}"));
    }
}

#[test]
fn a_valid_line_is_not_translated() {
    for line in [
        "host export --format json",
        "host import f --format csv",
        "apply f --force",
    ] {
        assert_means(line, line);
    }
}

#[test]
fn an_error_is_about_what_is_wrong_in_both_clis() {
    for (line, problem) in [
        ("host add a ::2 --tags a*b", "a*b"),
        ("host update a --tags", "--tags"),
        ("host update a --tags ,", "--tag"),
        ("host import f --conflict-mode merge", "merge"),
        ("host delete a --force", "--force"),
        ("h add --wait published ::2", "published"),
        ("h add --wait published ::2 --tags a -q", "published"),
        ("h lst", "lst"),
    ] {
        let failure = crate::usage_error(&arguments(line)).expect(line);
        assert!(failure.message.contains(problem), "{line}: {failure:?}");
    }
    assert!(crate::usage_error(&arguments("help snap create")).is_none());
}

#[test]
fn a_command_without_an_equivalent_says_what_to_use() {
    for (line, advice) in [
        ("render --template t", "`router-hosts host export`"),
        ("watch --out f --template=t", "the earlier binary"),
        ("--ca f compact --over 5", "compacts its log by itself"),
        ("server", "`router-hosts status`"),
    ] {
        let hint = crate::usage_error(&arguments(line)).unwrap().hint.unwrap();
        assert!(hint.contains(advice), "{line}: {hint}");
        assert_eq!(example_check::problems_of_text(&hint), [""; 0]);
    }
}

//! Generates docs/reference/configuration.md from the samples in `deploy/`, and compares the node's sample with its parser.

use std::fmt::Write as _;
use std::path::Path;
use std::{env, fs};

use super::sample::{self, KeyDefault, SampleTable};
use super::{EXAMPLE, parse};
use crate::config::file::File;

const CLIENT_EXAMPLE: &str = include_str!("../../../../../../deploy/client.toml");

const INTRODUCTION: &str = "\
# Configuration

<!-- Generated from deploy/node.toml and deploy/client.toml: edit their comments, not this file. -->

| Config file | Written by |
|---|---|
| [`/etc/router-hosts/node.toml`](#nodetoml) | `init`, `join` and `dns connect` |
| [`~/.config/router-hosts/client.toml`](#clienttoml) | `join` with a client's invitation |
| `/etc/router-hosts/vip.toml` | [`vip add`](commands.md#router-hosts-vip-add); change it with the options of that command |

Relative paths start at the directory of the file. Complete samples are in `/usr/share/doc/router-hosts/examples`.

## node.toml

After an edit, [check the file and restart the node](../operate/service.md). Unknown keys are errors. A required key is needed only if
its table is present. `${VAR}` and `${VAR:-default}` insert environment variables.
";

const CLIENT_INTRODUCTION: &str = "
## client.toml

The settings of the [command-line client](../use/cli.md). Flags override environment variables, which override this file. `~/` is your
home directory.
";

#[test]
fn configuration_md_equals_the_samples() {
    let mut page = INTRODUCTION.to_owned();
    for table in &sample::read(EXAMPLE)[1..] {
        assert!(
            !table.description.is_empty(),
            "{} needs a comment",
            table.header
        );
        let description = with_link(&table.description);
        writeln!(page, "\n### `{}`\n\n{description}", table.header).unwrap();
        write_keys(&mut page, table);
    }
    page.push_str(CLIENT_INTRODUCTION);
    write_keys(&mut page, &sample::read(CLIENT_EXAMPLE)[0]);

    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/configuration.md");
    if env::var_os("ROUTER_HOSTS_WRITE").is_some() {
        fs::write(&path, &page).unwrap();
    }
    assert!(
        fs::read_to_string(&path).unwrap() == page,
        "docs/reference/configuration.md differs from the samples: generate it with\n  \
         ROUTER_HOSTS_WRITE=1 cargo test --workspace --all-features --lib configuration_md"
    );
}

#[test]
fn the_sample_has_exactly_the_tables_and_keys_that_a_node_accepts() {
    let tables = sample::read(EXAMPLE);
    let complete: String = tables.iter().map(SampleTable::toml).collect();
    toml::from_str::<File>(&complete).unwrap();

    for table in &tables {
        // The error about an unknown key lists the known ones.
        let header = format!("{}\n", table.header);
        let unknown = complete.replacen(&header, &format!("{header}no-such = 1\n"), 1);
        let error = toml::from_str::<File>(&unknown).err().unwrap();
        let (_, known) = error.message().split_once("`no-such`, expected").unwrap();

        for name in known.split('`').skip(1).step_by(2) {
            let path = format!("{}.{name}", table.header.trim_matches(['[', ']']));
            let is_key = table.keys.iter().any(|key| key.name == name);
            let is_table = complete.contains(&format!("[{}]", path.trim_start_matches('.')));
            assert!(is_key || is_table, "{path} is not in deploy/node.toml");
        }
    }
}

#[test]
fn a_required_key_cannot_be_omitted_and_a_shown_default_can() {
    let mut tables = sample::read(EXAMPLE);
    // This key is invalid with the default of `proxy`.
    for table in &mut tables {
        table.keys.retain(|key| key.name != "user_header");
    }
    let complete: String = tables.iter().map(SampleTable::toml).collect();
    let load = |text: &str| parse(text).map(|config| format!("{config:?}"));
    let expected = load(&complete).unwrap();

    for table in &tables {
        for key in &table.keys {
            let shorter = table.toml().replace(&format!("\n{}", key.toml()), "\n");
            let without = complete.replace(&table.toml(), &shorter);
            let is_as_documented = match key.default {
                KeyDefault::Required => load(&without).is_err(),
                KeyDefault::Shown => load(&without).as_ref() == Ok(&expected),
                KeyDefault::Described(_) => toml::from_str::<File>(&without).is_ok(),
            };
            assert!(is_as_documented, "{} {}", table.header, key.name);
        }
    }
}

fn write_keys(page: &mut String, table: &SampleTable) {
    page.push_str("\n| Key | Default | Description |\n|---|---|---|\n");
    for key in &table.keys {
        let default = match &key.default {
            KeyDefault::Required => "required".to_owned(),
            KeyDefault::Described(words) => words.clone(),
            KeyDefault::Shown => format!("`{}`", key.value),
        };
        let description = with_link(&key.description);
        writeln!(page, "| `{}` | {default} | {description} |", key.name).unwrap();
    }
    writeln!(page, "\n```toml\n{}\n```", table.toml().trim()).unwrap();
}

/// Turns the path of a page, in parentheses, into a link.
fn with_link(comment: &str) -> String {
    let Some((before, rest)) = comment.split_once("(docs/") else {
        return comment.to_owned();
    };
    let (page, after) = rest.split_once(')').unwrap();
    format!("{before}([details](../{page})){after}")
}

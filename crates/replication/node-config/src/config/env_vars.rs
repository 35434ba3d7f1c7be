//! Expands environment variables in TOML: `${VAR}` and `${VAR:-default}` in strings.
//!
//! Variables are expanded after parsing, so a value cannot change the structure of the file. A `command` is not
//! expanded: the shell that runs it has the same variables.

use hosts_formats::TomlCharacter;
use serde::de::DeserializeOwned;
use toml::de::{DeTable, DeValue, Deserializer};

use super::escape;

/// Parses `text` as a `T`. The error is one message with the line.
pub(super) fn read<T: DeserializeOwned>(
    text: &str,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<T, String> {
    let mut table = DeTable::parse(text).map_err(|error| {
        let character = error
            .span()
            .and_then(|at| TomlCharacter::at(text, at.start));
        character.map_or_else(|| explain(&error), |character| character.to_string())
    })?;
    let server = table.get_ref().get("server");
    if server.is_some_and(|server| server.get_ref().get("bind_address").is_some()) {
        return Err(OF_EARLIER_SERVER.to_owned());
    }
    for (_, value) in table.get_mut().iter_mut() {
        expand(value.get_mut(), &variable)?;
    }
    T::deserialize(Deserializer::from(table)).map_err(|mut error| {
        // The message then quotes the line.
        error.set_input(Some(text));
        explain(&error)
    })
}

const OF_EARLIER_SERVER: &str = "this is the configuration of the earlier single server. A node needs the one that \
    `router-hosts init` writes: see docs/guides/earlier-server.md";

/// The key whose value the shell expands.
const SHELL_KEY: &str = "command";

fn expand(
    value: &mut DeValue<'_>,
    variable: &impl Fn(&str) -> Option<String>,
) -> Result<(), String> {
    match value {
        DeValue::String(text) => *text = substitute(text, variable)?.into(),
        DeValue::Array(values) => {
            for value in values.iter_mut() {
                expand(value.get_mut(), variable)?;
            }
        }
        DeValue::Table(table) => {
            for (_, value) in table
                .iter_mut()
                .filter(|(key, _)| key.get_ref() != SHELL_KEY)
            {
                expand(value.get_mut(), variable)?;
            }
        }
        _ => {}
    }
    Ok(())
}

fn substitute(text: &str, variable: &impl Fn(&str) -> Option<String>) -> Result<String, String> {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("${") {
        out.push_str(before);
        let Some((inner, after)) = after.split_once('}') else {
            return Err(format!("`{text}`: `${{` without `}}`"));
        };
        let (name, default) = match inner.split_once(":-") {
            Some((name, default)) => (name, Some(default)),
            None => (inner, None),
        };
        // As in a shell, `:-` also replaces an empty value.
        let value = variable(name).filter(|value| default.is_none() || !value.is_empty());
        match (value, default) {
            (Some(value), _) => out.push_str(&value),
            (None, Some(default)) => out.push_str(default),
            (None, None) => {
                return Err(format!(
                    "`{text}`: the environment variable `{name}` is not set: set it, or write `${{{name}:-default}}`"
                ));
            }
        }
        rest = after;
    }
    out.push_str(rest);
    Ok(out)
}

/// Escapes and shortens a message: the parser quotes whole lines of the file.
fn bounded(message: &str) -> String {
    let message = escape::escaped(message);
    if message.len() <= MESSAGE_BYTES_MAX {
        return message;
    }
    let lines = message.lines().take(LINES_MAX).map(|line| {
        let mut short: String = line.chars().take(LINE_CHARS_MAX).collect();
        if line.chars().nth(LINE_CHARS_MAX).is_some() {
            short.push('…');
        }
        short
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Messages up to this length are not shortened.
const MESSAGE_BYTES_MAX: usize = 2048;
/// Lines kept of a longer message: the position, the line of the file and the problem.
const LINES_MAX: usize = 8;
/// Characters kept of each of these lines.
const LINE_CHARS_MAX: usize = 120;

/// The parser's message. For an unknown key it suggests the most similar known one.
fn explain(error: &toml::de::Error) -> String {
    let message = bounded(&error.to_string());
    let mut quoted = error.message().split('`').skip(1).step_by(2);
    let nearest = error.message().starts_with("unknown").then(|| {
        let unknown = quoted.next()?;
        quoted.max_by(|a, b| {
            strsim::jaro_winkler(unknown, a).total_cmp(&strsim::jaro_winkler(unknown, b))
        })
    });
    match nearest.flatten() {
        Some(key) => format!("{}\ndid you mean `{key}`?", message.trim_end()),
        None => message.trim_end().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use toml::Table;

    #[test]
    fn the_configuration_of_the_earlier_server_is_recognised() {
        let text = "[server]\nbind_address = '0.0.0.0:50051'\n[database]\npath = '${UNSET}'\n";
        assert_eq!(
            read::<Table>(text, |_| None).unwrap_err(),
            OF_EARLIER_SERVER
        );
    }

    #[test]
    fn a_message_shortens_a_long_line() {
        let text = format!("key {}\n", "\u{e9}".repeat(9000));
        let error = toml::from_str::<Table>(&text).unwrap_err();
        assert!(
            error.to_string().len() > 9000,
            "the parser quotes the whole line"
        );
        let short = explain(&error);
        assert!(short.len() < 4096, "{} bytes", short.len());
        assert!(
            short.starts_with("TOML parse error at line 1, column 5"),
            "{short}"
        );
        assert!(short.contains('…'), "{short}");
    }

    #[test]
    fn a_message_is_short_after_escaping_and_keeps_the_reason() {
        let text = format!("\"\"\"{}\n", "\u{1}".repeat(900));
        let message = explain(&toml::from_str::<Table>(&text).unwrap_err());
        assert!(message.len() < 2048, "{} bytes", message.len());
        assert!(
            message.contains("expected") || message.contains("invalid"),
            "{message}"
        );
    }
}

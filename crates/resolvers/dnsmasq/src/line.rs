//! One line of a configuration file.

use std::borrow::Cow;

/// An option and its value, without quotes and comment. Both are empty for a blank line or a comment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line<'a> {
    /// The long name of the option. In a file for `dhcp-hostsfile`, the whole entry.
    pub name: Cow<'a, str>,
    /// Empty for a switch.
    pub value: Cow<'a, str>,
    /// The text after the `#` that ends the option.
    pub comment: Option<&'a str>,
}

impl<'a> Line<'a> {
    /// `None` if the line has an open quote, which dnsmasq rejects.
    pub fn parse(text: &'a str) -> Option<Self> {
        let (plain, comment) = without_quotes(text)?;
        let (name, value) = match plain {
            Cow::Borrowed(plain) => {
                let (name, value) = name_and_value(plain);
                (name.into(), value.into())
            }
            Cow::Owned(plain) => {
                let (name, value) = name_and_value(&plain);
                (name.to_owned().into(), value.to_owned().into())
            }
        };
        Some(Self {
            name,
            value,
            comment,
        })
    }
}

/// The parts of a value between commas, without empty ones.
pub(crate) fn words(value: &str) -> impl Iterator<Item = &str> {
    value
        .split(',')
        .map(str::trim)
        .filter(|word| !word.is_empty())
}

fn name_and_value(plain: &str) -> (&str, &str) {
    let plain = plain.trim();
    let plain = plain.strip_prefix("--").unwrap_or(plain);
    let (name, value) = plain.split_once('=').unwrap_or((plain, ""));
    (name.trim(), value.trim())
}

/// Removes the quotes of a line, and splits off its comment. A `#` begins a comment only after a blank. `None` if a quote
/// is not closed.
fn without_quotes(line: &str) -> Option<(Cow<'_, str>, Option<&str>)> {
    // Most lines have none. Comparing bytes takes a fraction of the time.
    if !line.bytes().any(|byte| matches!(byte, b'"' | b'#')) {
        return Some((line.into(), None));
    }
    let mut plain = String::with_capacity(line.len());
    let mut after_blank = true;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            '#' if after_blank => {
                return Some((plain.into(), Some(chars.as_str().trim_start_matches('#'))));
            }
            '"' => loop {
                match chars.next()? {
                    '"' => break,
                    '\\' if chars.as_str().starts_with(['"', '\\']) => plain.extend(chars.next()),
                    c => plain.push(c),
                }
            },
            c => plain.push(c),
        }
        after_blank = c.is_whitespace();
    }
    Some((plain.into(), None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_begins_only_after_a_blank_and_outside_of_quotes() {
        for (text, expected) in [
            (" port = 54 # not 53", Some(("port", "54"))),
            ("dhcp-ignore=#known", Some(("dhcp-ignore", "#known"))),
            (
                r#"txt-record=a,"b # \"c\"""#,
                Some(("txt-record", r#"a,b # "c""#)),
            ),
            ("# no-resolv", Some(("", ""))),
            ("domain=\"lan", None),
        ] {
            let line = Line::parse(text);
            assert_eq!(
                line.as_ref().map(|it| (&*it.name, &*it.value)),
                expected,
                "{text}"
            );
        }
    }
}

//! The parts of the scripting language of `RouterOS` that tell where a statement ends, and what it concerns.

use entries::readers::known::Known;

/// The statements of a line, which `;` separates. A block stays in its statement.
pub(super) fn split(line: &str) -> Vec<&str> {
    let (mut parts, mut start, mut depth) = (Vec::new(), 0, 0_usize);
    for (at, c) in unquoted(line) {
        let part = line.get(start..at).unwrap_or_default();
        match c {
            '#' if part.trim_end().is_empty() => break,
            '{' | '[' | '(' => depth += 1,
            '}' | ']' | ')' => depth = depth.saturating_sub(1),
            ';' if depth == 0 => {
                parts.push(part);
                start = at + 1;
            }
            _ => {}
        }
    }
    parts.extend(line.get(start..));
    parts
}

/// The open blocks of a script.
#[derive(Default)]
pub(super) struct Blocks {
    depth: usize,
    /// The depth of the outermost block that is the value of an argument, such as `do={`.
    first_argument: Option<usize>,
}

impl Blocks {
    /// Passes a statement, and returns whether it begins in a block that may run never or several times.
    pub(super) fn pass(&mut self, statement: &str) -> bool {
        let is_conditional = self.first_argument.is_some();
        let code = unquoted(statement).take_while(|_| !statement.starts_with('#'));
        let mut before = ' ';
        for (_, c) in code.filter(|(_, c)| !c.is_whitespace()) {
            if c == '{' {
                self.depth += 1;
                self.first_argument = self
                    .first_argument
                    .or((before == '=').then_some(self.depth));
            } else if c == '}' {
                self.first_argument = self.first_argument.filter(|it| *it < self.depth);
                self.depth = self.depth.saturating_sub(1);
            }
            before = c;
        }
        is_conditional
    }
}

/// Whether a statement has only literal values, and closes its quotes.
pub(super) fn is_literal(statement: &str) -> bool {
    let plain: String = unquoted(statement).map(|(_, c)| c).collect();
    !plain.contains(['{', '}', '[', '(', '$'])
        && !plain.contains(" #")
        && plain.matches('"').count().is_multiple_of(2)
}

/// Whether a statement with a path only enters that menu. A command after the path leaves the current menu as it is.
pub(super) fn is_path(statement: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-/ \t".contains(c);
    let is_command = |word| [&CHANGES, &READS, &ACTIONS].iter().any(|it| it.has(word));
    statement.chars().all(is_plain) && !words(statement).any(is_command)
}

/// Whether a text names the menu of static entries or of leases, which may be abbreviated, and does more than read it.
pub(super) fn touches_entries(text: &str) -> bool {
    let is = |word: &str, full: &str| word.len() > 1 && full.starts_with(word);
    let mut pairs = words(text).zip(words(text).skip(1));
    pairs.any(|(a, b)| {
        is(a, "dns") && is(b, "static")
            || is(a, "dhcp-server") && is(b, "lease")
            || matches!(a, "static" | "lease") && CHANGES.has(b)
    }) && (changes(text) || !words(text).any(|word| READS.has(word)))
}

pub(super) fn changes(text: &str) -> bool {
    words(text).any(|word| CHANGES.has(word))
}

pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    words.filter(|word| !word.is_empty())
}

/// The characters of a text with their positions, without those between quotes.
fn unquoted(text: &str) -> impl Iterator<Item = (usize, char)> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    text.char_indices().filter(move |(_, c)| {
        let is_quote = *c == '"' && !is_escaped;
        is_quoted ^= is_quote;
        is_escaped = *c == '\\' && !is_escaped;
        is_quote || !is_quoted
    })
}

static CHANGES: Known = Known::new("add disable edit enable make-static move remove set unset");
static READS: Known = Known::new("export find get print");
static ACTIONS: Known = Known::new(
    "beep delay error flush force-update import info ping put reboot release renew run save warning",
);

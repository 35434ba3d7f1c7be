//! The marks that a resolver has, in the form of [`hosts_formats::mark`].
//!
//! `uci commit` drops comments, so a section of router-hosts repeats the last numbers in /etc/config/dhcp.

use std::collections::{BTreeMap, BTreeSet};

use hosts_formats::mark;

use super::Syntax;

/// The marks in some files.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Marks {
    /// Those of disabled and of enabled lines.
    pub numbers: BTreeSet<u64>,
    /// The lines that version 0.10.0 has disabled, without its prefix and without indentation.
    pub old: BTreeSet<String>,
}

impl Marks {
    /// Adds the marks in the `text` of a file.
    pub fn add(&mut self, syntax: Syntax, text: &str) {
        for line in text.lines() {
            self.numbers.extend(mark::number(line));
            if let Some(entry) = line.trim_start().strip_prefix(mark::OLD_PREFIX) {
                self.old.insert(entry.trim().to_owned());
            }
            if syntax == Syntax::Uci {
                self.numbers.extend(listed(line).into_iter().flatten());
            }
        }
    }

    /// A text that has these marks and no entry, in any syntax.
    pub fn to_comments(&self) -> String {
        let mut text = String::new();
        for &number in &self.numbers {
            text += &mark::disabled("", number);
            text.push('\n');
        }
        for entry in &self.old {
            text.extend([mark::OLD_PREFIX, entry, "\n"]);
        }
        text
    }
}

/// The `text` with its marked entries enabled, and the mark of each of these lines by its number.
pub fn with_marked_lines(text: &str) -> (String, BTreeMap<u32, u64>) {
    let mut enabled = String::new();
    let mut marks = BTreeMap::new();
    for (line_number, line) in (1..).zip(text.lines()) {
        match mark::disabled_text(line).zip(mark::number(line)) {
            Some((entry, number)) if !entry.is_empty() => {
                marks.insert(line_number, number);
                enabled += entry;
            }
            _ => enabled += line,
        }
        enabled.push('\n');
    }
    (enabled, marks)
}

/// The `text` of /etc/config/dhcp with `number` in our section. Each line keeps its position.
pub(super) fn with_uci_mark(text: &str, number: u64) -> String {
    let changed = with_changed_list(text, |numbers| {
        numbers.retain(|other| *other != number);
        numbers.push(number);
        numbers.drain(..numbers.len().saturating_sub(UCI_MARKS_MAX));
    });
    changed.unwrap_or_else(|| {
        let line_end = if text.ends_with('\n') { "" } else { "\n" };
        format!("{text}{line_end}{}", section(number))
    })
}

/// The reverse of [`with_uci_mark`].
pub(super) fn without_uci_mark(text: &str, number: u64) -> String {
    let text = text.replacen(&section(number), "", 1);
    with_changed_list(&text, |numbers| numbers.retain(|other| *other != number)).unwrap_or(text)
}

/// `None` if the text has no list of marks.
fn with_changed_list(text: &str, change: impl FnOnce(&mut Vec<u64>)) -> Option<String> {
    let mut lines = Vec::from_iter(text.split_inclusive('\n'));
    let (line, mut numbers) = lines
        .iter_mut()
        .find_map(|line| listed(line).map(|numbers| (line, numbers)))?;
    change(&mut numbers);
    let changed = list_line(&numbers);
    *line = &changed;
    Some(lines.concat())
}

/// The numbers of a line with our option, the oldest first.
fn listed(line: &str) -> Option<Vec<u64>> {
    let mut words = line
        .split_whitespace()
        .map(|word| word.trim_matches(['\'', '"']));
    if words.next()? != "option" || words.next()? != UCI_OPTION {
        return None;
    }
    Some(words.filter_map(|word| word.parse().ok()).collect())
}

fn section(number: u64) -> String {
    let list = list_line(&[number]);
    format!("\nconfig {UCI_SECTION} '{UCI_SECTION}'\n{list}")
}

fn list_line(numbers: &[u64]) -> String {
    let words = Vec::from_iter(numbers.iter().map(u64::to_string));
    format!("\toption {UCI_OPTION} '{}'\n", words.join(" "))
}

/// The type and the name of our section.
pub(super) const UCI_SECTION: &str = "router_hosts";
const UCI_OPTION: &str = "router_hosts_marks";

/// The most numbers in that section. The receiver has the same limit.
const UCI_MARKS_MAX: usize = 100;

#[cfg(test)]
mod tests {
    use super::*;

    fn marks(syntax: Syntax, text: &str) -> Marks {
        let mut marks = Marks::default();
        marks.add(syntax, text);
        marks
    }

    #[test]
    fn disabled_and_enabled_lines_have_marks() {
        let text = "#10.0.0.7 tv # router-hosts 41: to enable it, remove only the first #\r\n\
            10.0.0.8 nas # attic # router-hosts 42: to enable it, remove only the first #\n\
            # moved to router-hosts: \t10.0.0.9 pc\n#10.0.0.10 fax\n";
        let found = marks(Syntax::Hosts, text);
        assert_eq!(found.numbers, [41, 42].into());
        assert_eq!(found.old, ["10.0.0.9 pc".to_owned()].into());
        assert_eq!(marks(Syntax::Dnsmasq, &found.to_comments()), found);
    }

    #[test]
    fn the_section_keeps_the_last_marks() {
        let mut text = "config dnsmasq".to_owned();
        for number in (1..=101).chain([101]) {
            text = with_uci_mark(&text, number);
        }
        assert_eq!(text.lines().count(), 4);
        assert_eq!(marks(Syntax::Uci, &text).numbers, (2..=101).collect());
    }

    #[test]
    fn a_mark_that_is_taken_back_leaves_the_earlier_text() {
        let plain = "config dnsmasq\n";
        for text in [plain, &with_uci_mark(plain, 41)] {
            assert_eq!(without_uci_mark(&with_uci_mark(text, 42), 42), text);
        }
    }
}

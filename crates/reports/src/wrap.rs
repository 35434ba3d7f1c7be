//! Breaks long lines between words. What a user may copy stays on one line.

/// Breaks the sentences of a text that may also have commands, settings, differences and tables.
pub fn wrap_prose(text: &str, width: usize) -> String {
    let mut out = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        if !is_prose(line) {
            out += line;
            continue;
        }
        if line.starts_with(' ') {
            out += &wrapped(line, width);
        } else {
            // An indented continuation would look like a part of the command below it.
            out += &wrapped(line, width).replace("\n  ", "\n");
        }
        // The answer to a question is typed on its last line.
        if !line.ends_with('\n') {
            out.pop();
        }
    }
    out
}

/// Whether `line` has the punctuation of a sentence, and no sign of code outside backticks.
fn is_prose(line: &str) -> bool {
    let line = line.trim();
    let has = |marks: &[&str]| {
        let mut unquoted = line.split('`').step_by(2);
        unquoted.any(|part| marks.iter().any(|mark| part.contains(mark)))
    };
    let starts = ["sudo ", "router-hosts ", "#", "+", "-"];
    let code = ["\"", " '", "='", "  ", ": sudo ", ": router-hosts "];
    if starts.iter().any(|start| line.starts_with(start)) || has(&code) {
        return false;
    }
    line.ends_with(['.', ':']) || has(&[": ", ":\x1b", ", ", ". ", "? "])
}

/// Breaks lines between words, and indents their continuations. A longer word stays whole: it may be a path to copy.
/// So does a command.
pub(crate) fn wrapped(text: &str, width: usize) -> String {
    let mut out = String::new();
    for line in text.lines() {
        if line.starts_with(COMMAND_INDENT) {
            out.extend([line, "\n"]);
            continue;
        }
        let words = line.trim_start();
        let indent = line.strip_suffix(words).unwrap_or_default();
        out.push_str(indent);
        let mut used = 0;
        for word in words_and_commands(words) {
            let length = visible_length(word);
            if used > 0 && indent.len() + used + 1 + length > width {
                out.extend(["\n ", indent]);
                used = 1;
            }
            if used > 0 {
                out.push(' ');
                used += 1;
            }
            out.push_str(word);
            used += length;
        }
        out.push('\n');
    }
    out
}

/// Gives each clause of a `line` that is longer than `width` a line of its own, indented like a continuation.
pub(crate) fn by_clauses(line: &str, width: usize) -> String {
    if visible_length(line) <= width {
        return line.to_owned();
    }
    let words = line.trim_start();
    let indent = line.strip_suffix(words).unwrap_or_default();
    let mut out = indent.to_owned();
    for word in words_and_commands(words) {
        out.push_str(word);
        // A clause that needs two lines may have only one word on the second, so the next clause continues there.
        let clause = out.lines().last().unwrap_or_default();
        if word.ends_with(';') && visible_length(clause) <= width {
            out.extend(["\n  ", indent]);
        } else {
            out.push(' ');
        }
    }
    out.trim_end().to_owned()
}

/// Splits `line` at the spaces that are not between backticks.
fn words_and_commands(line: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    line.split(move |character| {
        is_quoted ^= character == '`';
        character == ' ' && !is_quoted
    })
}

/// The characters of `word` without its colour codes.
fn visible_length(word: &str) -> usize {
    let codes = word.split('\x1b').skip(1);
    let hidden: usize = codes
        .filter_map(|code| code.chars().position(|letter| letter == 'm'))
        .map(|end| end + 2)
        .sum();
    word.chars().count() - hidden
}

/// Begins a line that is never broken.
pub(crate) const COMMAND_INDENT: &str = "      ";

#[cfg(test)]
mod tests {
    use super::{by_clauses, wrap_prose, wrapped};

    #[test]
    fn a_line_is_not_broken_inside_a_command() {
        let text = wrapped("if it is gone, run `sed -i 1d leases; reboot` there", 20);
        assert_eq!(
            text,
            "if it is gone, run\n  `sed -i 1d leases; reboot`\n  there\n"
        );
    }

    #[test]
    fn a_break_after_a_clause_leaves_no_word_alone() {
        let lines = |text| wrapped(&by_clauses(text, 20), 20);
        assert_eq!(lines("start it; if the disk"), "start it;\n  if the disk\n");
        assert_eq!(
            lines("check that its disk is full; or wait"),
            "check that its disk\n  is full; or wait\n"
        );
    }

    #[test]
    fn sentences_and_questions_break_between_words() {
        for (text, expected) in [
            (
                "  a.conf: lets it send signals\n",
                "  a.conf: lets it\n    send signals\n",
            ),
            (
                "Connect the resolver now? [Y/n] ",
                "Connect the resolver\nnow? [Y/n] ",
            ),
            (
                "\x1b[1;31merror:\x1b[0m no such host here\n",
                "\x1b[1;31merror:\x1b[0m no such host\nhere\n",
            ),
        ] {
            assert_eq!(wrap_prose(text, 20), expected);
        }
    }

    #[test]
    fn what_a_user_may_copy_stays_on_its_line() {
        for line in [
            "  sudo router-hosts record add a.lan CNAME b.lan.\n",
            "To go back: sudo router-hosts dns follow --off\n",
            "To go back: router-hosts dns follow --off\n",
            "  uci commit dhcp; service dnsmasq restart\n",
            "  local-data: \"nas.lan. A 10.0.0.7\"\n",
            "# Written by router-hosts. Do not edit.\n",
            "10.0.0.7  nas.lan  media, upstairs\n",
        ] {
            assert_eq!(wrap_prose(line, 20), line);
        }
    }
}

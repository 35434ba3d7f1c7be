//! The lines of a router's own files, as its receiver lists them for `disable`.

use std::iter::repeat_n;

use dnsmasq::{Key, Line};
use entries::{Edit, SettingsFile, Syntax, is_statement};

use super::reply::printable;

/// The reply to `entries`.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct Listing {
    /// Each statement is on its own line number. The other lines are empty.
    pub(super) files: Vec<SettingsFile>,
    /// The SHA-256 by which the receiver recognises this listing.
    pub(super) sum: String,
    /// Whether a fact was invalid, or beyond the limits.
    pub(super) is_damaged: bool,
    /// The number of lines in the last file.
    line_count: usize,
    /// The same for all files.
    line_total: usize,
}

impl Listing {
    /// Takes `SYNTAX ACCESS PATH`.
    pub(super) fn add_file(&mut self, fact: &str) {
        let file = parse_file(fact);
        self.is_damaged |= file.is_none();
        self.files.extend(file);
        self.line_count = 0;
    }

    /// Takes `NUMBER TEXT`.
    pub(super) fn add_line(&mut self, fact: &str) {
        self.is_damaged |= self.try_add_line(fact).is_none();
    }

    fn try_add_line(&mut self, fact: &str) -> Option<()> {
        let (number, text) = fact.split_once(' ')?;
        let number: usize = number.parse().ok()?;
        let skipped = number.checked_sub(self.line_count + 1)?;
        if skipped >= LINES_MAX - self.line_total {
            return None;
        }
        let file = self.files.last_mut()?;
        file.text.extend(repeat_n('\n', skipped));
        file.text.extend([text, "\n"]);
        self.line_count = number;
        self.line_total += skipped + 1;
        Some(())
    }

    /// The lines that `edits` turn into comments, as `FILE:LINE,…`. Both count from 1. The receiver writes the marks itself.
    pub(super) fn places(&self, edits: &[Edit]) -> String {
        let mut places = Vec::new();
        for (file_number, file) in (1_usize..).zip(&self.files) {
            let Some(edit) = edits.iter().find(|edit| edit.path == file.path) else {
                continue;
            };
            let lines = edit.before.lines().zip(edit.after.lines());
            for (line_number, (before, after)) in (1_usize..).zip(lines) {
                if before != after && !is_statement(after) && !is_local_rule(before) {
                    places.push(format!("{file_number}:{line_number}"));
                }
            }
        }
        places.join(",")
    }
}

fn parse_file(fact: &str) -> Option<SettingsFile> {
    let (syntax, rest) = fact.split_once(' ')?;
    let (access, path) = rest.split_once(' ')?;
    let syntax = match syntax {
        "uci" => Syntax::Uci,
        "options" => Syntax::Dnsmasq,
        "hosts" => Syntax::Hosts,
        "dhcp-hosts" => Syntax::DhcpHosts,
        "ethers" => Syntax::Ethers,
        _ => return None,
    };
    Some(SettingsFile {
        path: printable(path),
        syntax,
        text: String::new(),
        is_writable: access == "writable",
    })
}

/// Such a rule can also block a name, so the receiver disables none. It hides no line of a copy.
fn is_local_rule(line: &str) -> bool {
    Line::parse(line).is_some_and(|option| Key::of(&option.name) == Key::Server)
}

/// The most lines of all files.
const LINES_MAX: usize = 1 << 20;

#[cfg(test)]
mod tests {
    use crate::copy::reply::read;

    #[tokio::test]
    async fn each_line_keeps_its_number_or_the_listing_is_damaged() {
        let file = "file hosts writable /etc/my hosts\nline 2 10.0.0.7 nas\n";
        for (more, is_damaged) in [
            ("", false),
            ("line 2 10.0.0.8 tv\n", true),
            ("line 99999999999 10.0.0.8 tv\n", true),
            ("file toml writable /etc/other\n", true),
        ] {
            let reply = read(&mut format!("{file}{more}ok\n").as_bytes()).await;
            let listing = reply.unwrap().listing;
            assert_eq!(listing.files[0].path, "/etc/my hosts");
            assert_eq!(listing.files[0].text, "\n10.0.0.7 nas\n");
            assert_eq!(listing.is_damaged, is_damaged, "{more}");
        }
    }
}

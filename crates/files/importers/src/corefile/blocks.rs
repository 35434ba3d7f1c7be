//! The syntax of a Corefile: server blocks with plugins, which may have a block of options.

use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts_formats::ParseFault;

use entries::readers::unreadable;

/// A server block, a snippet, or the plugins between those in a part of a file.
#[derive(Default)]
pub(super) struct Block<'a> {
    /// The words before its brace.
    keys: Vec<&'a str>,
    pub(super) plugins: Vec<Plugin<'a>>,
}

pub(super) struct Plugin<'a> {
    pub(super) head: Directive<'a>,
    /// The lines in its braces.
    pub(super) body: Vec<Directive<'a>>,
}

pub(super) struct Directive<'a> {
    pub(super) line: u32,
    /// Its line, without the comment.
    pub(super) text: &'a str,
    pub(super) comment: &'a str,
    /// Without quotes and braces.
    pub(super) words: Vec<&'a str>,
}

impl<'a> Block<'a> {
    /// The name of a snippet, `(NAME) { … }`.
    pub(super) fn snippet(&self) -> Option<&'a str> {
        self.keys.first()?.strip_prefix('(')?.strip_suffix(')')
    }

    /// Its zones, without scheme and port. The root is empty.
    pub(super) fn zones(&self) -> impl Iterator<Item = &'a str> {
        let keys = self.keys.iter().filter(|_| self.snippet().is_none());
        keys.map(|&key| {
            let key = key.split_once("://").map_or(key, |(_, rest)| rest);
            let zone = key.split_once(':').map_or(key, |(zone, _)| zone);
            zone.trim_end_matches([',', '.'])
        })
    }

    /// The arguments of each use of a plugin.
    pub(super) fn uses(&self, name: &'static str) -> impl Iterator<Item = &[&'a str]> {
        let heads = self
            .plugins
            .iter()
            .map(|plugin| plugin.head.words.as_slice());
        heads.filter_map(move |words| words.strip_prefix(&[name]))
    }
}

pub(super) fn parse(text: &str) -> Result<Vec<Block<'_>>, (u32, ParseFault)> {
    let (mut blocks, mut block) = (Vec::new(), Block::default());
    // Whether a server block is open, and the number of open braces of a plugin.
    let (mut in_server, mut depth) = (false, 0_usize);
    for (line, text) in (1..).zip(text.lines()) {
        if text.len() > FILE_LINE_BYTES_MAX {
            return Err((line, ParseFault::LineTooLong));
        }
        let (text, comment) = text.split_once('#').unwrap_or((text, ""));
        let words = text.split_whitespace().map(|word| word.trim_matches('"'));
        let words: Vec<_> = words.collect();
        // Braces inside a word are those of a variable.
        for words in words.split_inclusive(|word| matches!(*word, "{" | "}")) {
            let (words, opens, closes) = match words {
                [words @ .., "{"] => (words.to_vec(), true, false),
                [words @ .., "}"] => (words.to_vec(), false, true),
                _ => (words.to_vec(), false, false),
            };
            let name = words.first().copied();
            let head = Directive {
                line,
                text,
                comment,
                words,
            };
            // A missing brace of another plugin must not hide the hosts.
            if depth > 0 && !(opens && name == Some("hosts")) {
                if let Some(plugin) = block.plugins.last_mut().filter(|_| name.is_some()) {
                    plugin.body.push(head);
                }
                depth = depth + usize::from(opens) - usize::from(closes);
                continue;
            }
            if opens && !in_server && !matches!(name, Some("hosts" | "template" | "forward")) {
                blocks.push(std::mem::take(&mut block));
                (block.keys, in_server) = (head.words, true);
                continue;
            }
            if opens || name.is_some() {
                let body = Vec::new();
                block.plugins.push(Plugin { head, body });
            }
            depth = usize::from(opens);
            if closes && std::mem::take(&mut in_server) {
                blocks.push(std::mem::take(&mut block));
            }
        }
    }
    match block.plugins.last() {
        Some(Plugin { head, .. }) if depth > 0 && head.words.first() == Some(&"hosts") => {
            let why = "the block that opens here is never closed";
            Err(unreadable(head.line, why))
        }
        _ => {
            blocks.push(block);
            Ok(blocks)
        }
    }
}

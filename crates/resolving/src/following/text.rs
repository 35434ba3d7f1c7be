//! Reads one file of a resolver without the node's block and without the bulk of a block list. All reading blocks.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read as _};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dnsmasq::fallback::MARKER_NAME;
use hosts_formats::block;
use migrate::entries::Syntax;
use publish::{FileMark, Files as _, RealFiles};

/// The texts of the last walk through the files, so that a block list is read again only if it has changed.
#[derive(Default)]
pub(super) struct Texts {
    known: BTreeMap<PathBuf, (Option<FileMark>, Arc<str>)>,
    /// The paths of the present walk, with their metadata before the reading.
    marks: BTreeMap<PathBuf, Option<FileMark>>,
}

impl Texts {
    /// Whether a path of the last walk has changed.
    pub(super) fn is_changed(&self) -> bool {
        self.marks.iter().any(|(path, last)| mark(path) != *last)
    }

    pub(super) fn begin_walk(&mut self) {
        self.known.retain(|path, _| self.marks.contains_key(path));
        self.marks.clear();
    }

    /// The number of paths in the present walk.
    pub(super) fn paths(&self) -> usize {
        self.marks.len()
    }

    /// Makes `path` a part of the present walk.
    pub(super) fn watch(&mut self, path: &Path) -> Option<FileMark> {
        let present = self.marks.entry(path.to_owned());
        *present.or_insert_with(|| mark(path))
    }

    /// The text of `path`; `None` unless it is a regular file. Each line keeps its number.
    pub(super) fn read(&mut self, path: &Path, syntax: Syntax) -> io::Result<Option<Arc<str>>> {
        let present = self.watch(path);
        if let Some((last, text)) = self.known.get(path)
            && *last == present
        {
            return Ok(Some(Arc::clone(text)));
        }
        // Opening a pipe would block.
        if !path.metadata()?.is_file() {
            return Ok(None);
        }
        let text: Arc<str> = filtered(BufReader::new(File::open(path)?), syntax)?.into();
        self.known
            .insert(path.to_owned(), (present, Arc::clone(&text)));
        Ok(Some(text))
    }
}

fn mark(path: &Path) -> Option<FileMark> {
    RealFiles::new().mark(path).ok().flatten()
}

/// The text with empty lines in place of those that are left out.
fn filtered(input: impl BufRead, syntax: Syntax) -> io::Result<String> {
    let mut input = input.take(FILE_BYTES_MAX);
    let mut text = String::new();
    let mut bytes = Vec::new();
    let mut is_in_block = false;
    let mut blocking_lines = 0;
    let mut empty_lines = 0;
    loop {
        bytes.clear();
        let mut rest = input.by_ref().take(TEXT_BYTES_MAX as u64);
        if rest.read_until(b'\n', &mut bytes)? == 0 {
            break;
        }
        let line = String::from_utf8_lossy(&bytes);
        let line = line.trim();
        let is_ours = is_in_block || line == block::BEGIN || line.contains(MARKER_NAME);
        is_in_block = line == block::BEGIN || (is_in_block && line != block::END);

        // The first ones stay: a rule such as `local=/lan/` decides what a wildcard covers.
        let is_blocking = is_blocking(line, syntax);
        blocking_lines += usize::from(is_blocking);
        let is_surplus = is_blocking && blocking_lines > BLOCKING_LINES_MAX;
        if is_surplus && line.starts_with("local-data") {
            empty_lines += remove_redirect_zone(&mut text, line);
        }
        if is_ours || is_surplus || line.is_empty() {
            empty_lines += 1;
            continue;
        }

        if text.len() + empty_lines + line.len() >= TEXT_BYTES_MAX {
            return Err(io::Error::other(TOO_LARGE));
        }
        text.extend(std::iter::repeat_n('\n', empty_lines));
        text.extend([line, "\n"]);
        empty_lines = 0;
    }
    if input.limit() == 0 {
        return Err(io::Error::other(TOO_LARGE));
    }
    Ok(text)
}

fn is_blocking(line: &str, syntax: Syntax) -> bool {
    let is_sink = |word: &str| {
        let ip = word.parse::<IpAddr>();
        ip.is_ok_and(|ip| ip.is_unspecified() || ip.is_loopback())
    };
    match syntax {
        Syntax::Hosts => line.split_whitespace().next().is_some_and(is_sink),
        Syntax::Dnsmasq => {
            let target = line.rsplit('/').next().unwrap_or_default();
            let is_rule = |key| line.starts_with(key);
            is_rule("server=/")
                || is_rule("local=/")
                || (is_rule("address=/") && (matches!(target, "" | "#") || is_sink(target)))
        }
        Syntax::Unbound => {
            let last = line
                .trim_end_matches(['"', '\''])
                .rsplit([' ', '\t'])
                .next();
            let last = last.unwrap_or_default();
            (line.starts_with("local-zone:") && !line.contains("redirect"))
                || (line.starts_with("local-data:") && is_sink(last))
        }
        Syntax::DhcpHosts | Syntax::Ethers | Syntax::PiHole | Syntax::Uci => false,
    }
}

/// Removes the last line of `text` if it declares the zone of the blocking `data`. Returns the number of removed lines.
fn remove_redirect_zone(text: &mut String, data: &str) -> usize {
    let name = |line: &str| {
        let word = line.split_whitespace().nth(1).unwrap_or_default();
        word.trim_matches(['"', '\'', '.']).to_owned()
    };
    let lines = text.trim_end();
    let start = lines.rfind('\n').map_or(0, |end| end + 1);
    let (_, last) = lines.split_at(start);
    if !last.starts_with("local-zone:") || name(last) != name(data) {
        return 0;
    }
    text.truncate(start);
    1
}

/// The blocking lines of one file that are kept.
const BLOCKING_LINES_MAX: usize = 256;

/// The most bytes of a file, and of the lines that are kept.
const FILE_BYTES_MAX: u64 = 256 << 20;
const TEXT_BYTES_MAX: usize = 8 << 20;

const TOO_LARGE: &str = "the limits are 256 MiB, and 8 MiB without blocking lines";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_list_is_left_out_and_the_next_entry_keeps_its_line() {
        for (syntax, blocking, entry) in [
            (Syntax::Hosts, "0.0.0.0 NAME", "10.0.0.7 nas.lan"),
            (
                Syntax::Dnsmasq,
                "address=/NAME/#",
                "address=/a.lan/10.0.0.7",
            ),
            (Syntax::Dnsmasq, "local=/NAME/", "cname=a.lan,nas.lan"),
            (
                Syntax::Unbound,
                "local-zone: \"NAME\" redirect\nlocal-data: \"NAME A 0.0.0.0\"",
                "local-zone: \"a.lan\" redirect",
            ),
        ] {
            let lines =
                (0..2000).map(|number| blocking.replace("NAME", &format!("ad{number}.test")));
            let file = format!("{}\n{entry}\n", lines.collect::<Vec<_>>().join("\n"));
            let text = filtered(file.as_bytes(), syntax).unwrap();
            assert_eq!(text.lines().count(), file.lines().count());
            assert_eq!(text.lines().last(), Some(entry));
            let kept = text.lines().filter(|line| line.contains(".test")).count();
            assert_eq!(kept, BLOCKING_LINES_MAX * blocking.lines().count());
        }
    }

    #[test]
    fn a_file_is_read_again_only_after_a_change() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("hosts");
        std::fs::write(&path, "10.0.0.7 nas\n").unwrap();
        let mut texts = Texts::default();
        let walk = |texts: &mut Texts| {
            texts.begin_walk();
            texts.read(&path, Syntax::Hosts).unwrap().unwrap()
        };
        let first = walk(&mut texts);
        assert!(!texts.is_changed());
        assert!(Arc::ptr_eq(&first, &walk(&mut texts)));

        std::fs::write(&path, "10.0.0.17 nas\n").unwrap();
        assert!(texts.is_changed());
        assert_eq!(&*walk(&mut texts), "10.0.0.17 nas\n");
    }

    #[test]
    fn the_lines_of_the_node_are_no_entries() {
        let file = format!(
            "{}\n10.0.0.7 nas\n{}\n10.0.0.8 tv\n",
            block::BEGIN,
            block::END
        );
        let text = filtered(file.as_bytes(), Syntax::Hosts).unwrap();
        assert_eq!(text, "\n\n\n10.0.0.8 tv\n");
    }

    #[test]
    fn a_file_beyond_the_limit_is_not_read_in_part() {
        assert!(filtered(BufReader::new(io::repeat(b'x')), Syntax::Hosts).is_err());
    }
}

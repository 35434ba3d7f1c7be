//! Reads one file of a resolver without the node's block and without the bulk of a block list. All reading blocks.

use std::collections::BTreeMap;

use std::io::{self, BufRead, BufReader, Read as _};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dnsmasq::fallback::MARKER_NAME;
use dnsmasq::{DomainRule, Key, Line, Target};
use entries::Syntax;
use hosts_formats::block;
use hosts_formats::unbound::{self, Directive, ZoneType};
use publish::{FileMark, Files as _, RealFiles, readable};

/// The texts of the last walk through the files, so that a block list is read again only if it has changed.
#[derive(Default)]
pub(super) struct Texts {
    extent: Extent,
    known: BTreeMap<PathBuf, (Option<FileMark>, Arc<str>)>,
    /// The paths of the present walk, with their metadata before the reading.
    marks: BTreeMap<PathBuf, Option<FileMark>>,
}

/// How much of a file is read.
#[derive(Copy, Clone, PartialEq, Eq, Default)]
pub(super) enum Extent {
    /// A file beyond the limits is an error, because a missing entry would delete its name.
    #[default]
    Whole,
    /// Enough for the warnings about a resolver that is not followed, and little enough for a small router.
    Beginning,
}

impl Texts {
    pub(super) fn new(extent: Extent) -> Self {
        Self {
            extent,
            ..Self::default()
        }
    }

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

    /// The paths of the last walk.
    pub(super) fn watched(&self) -> impl Iterator<Item = PathBuf> {
        self.marks.keys().cloned()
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
        if !readable::status(path)?.is_file() {
            return Ok(None);
        }
        let input = BufReader::new(readable::open(path)?);
        let text: Arc<str> = filtered(input, syntax, self.extent)?.into();
        self.known
            .insert(path.to_owned(), (present, Arc::clone(&text)));
        Ok(Some(text))
    }
}

fn mark(path: &Path) -> Option<FileMark> {
    RealFiles::new().mark(path).ok().flatten()
}

/// The text with empty lines in place of those that are left out.
fn filtered(input: impl BufRead, syntax: Syntax, extent: Extent) -> io::Result<String> {
    let (file_bytes_max, mut bytes_wanted) = match extent {
        Extent::Whole => (FILE_BYTES_MAX, usize::MAX),
        Extent::Beginning => (BEGINNING_FILE_BYTES, BEGINNING_TEXT_BYTES),
    };
    let mut input = input.take(file_bytes_max);
    let mut text = String::new();
    let mut bytes = Vec::new();
    let mut is_in_block = false;
    let mut blocking_lines = 0;
    let mut empty_lines = 0;
    while bytes_wanted > 0 {
        bytes.clear();
        let mut rest = input.by_ref().take(TEXT_BYTES_MAX as u64);
        if rest.read_until(b'\n', &mut bytes)? == 0 {
            break;
        }
        let line = String::from_utf8_lossy(&bytes);
        let line = line.trim();
        let is_ours = is_in_block
            || line == block::BEGIN
            || line.contains(MARKER_NAME)
            || line.ends_with(block::OWN_NAME_MARK);
        is_in_block = line == block::BEGIN || (is_in_block && line != block::END);

        // The first ones stay: a rule such as `local=/lan/` decides what a wildcard covers.
        let meaning = Meaning::of(line, syntax);
        let is_blocking = matches!(meaning, Meaning::Blocks | Meaning::SinkData(_));
        blocking_lines += usize::from(is_blocking);
        let is_surplus = is_blocking && blocking_lines > BLOCKING_LINES_MAX;
        if is_surplus && let Meaning::SinkData(name) = meaning {
            empty_lines += remove_redirect_zone(&mut text, name);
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
        bytes_wanted = bytes_wanted.saturating_sub(line.len());
    }
    if input.limit() == 0 && extent == Extent::Whole {
        return Err(io::Error::other(TOO_LARGE));
    }
    Ok(text)
}

/// What a line means for a block list.
#[derive(PartialEq, Eq)]
enum Meaning {
    /// It blocks or forwards names.
    Blocks,
    /// Unbound's `local-data` that blocks this name.
    SinkData(String),
    /// Unbound's `redirect` zone with this name: a wildcard, unless its data block it.
    Redirect(String),
    Other,
}

impl Meaning {
    fn of(line: &str, syntax: Syntax) -> Self {
        let blocks = match syntax {
            Syntax::Unbound => return Self::of_unbound(line),
            Syntax::Hosts => line.split_whitespace().next().is_some_and(is_sink),
            Syntax::Dnsmasq => Line::parse(line).is_some_and(|option| is_blocking_rule(&option)),
            Syntax::DhcpHosts | Syntax::Ethers | Syntax::PiHole | Syntax::Uci => false,
        };
        if blocks { Self::Blocks } else { Self::Other }
    }

    fn of_unbound(line: &str) -> Self {
        let statements = unbound::Reader::default().line(1, line).statements;
        let [statement] = statements.as_slice() else {
            return Self::Other;
        };
        let directive = statement.directive();
        let owner = || directive.owner().unwrap_or_default();
        match directive {
            Directive::LocalZone(_, ZoneType::Redirect) => Self::Redirect(owner()),
            Directive::LocalZone(..) => Self::Blocks,
            Directive::LocalData(record) if is_sink(record.data) => Self::SinkData(owner()),
            _ => Self::Other,
        }
    }
}

fn is_blocking_rule(option: &Line<'_>) -> bool {
    let key = Key::of(&option.name);
    if !matches!(key, Key::Server | Key::Address) {
        return false;
    }
    DomainRule::parse(key, &option.value).is_some_and(|rule| match rule.target {
        Target::Local | Target::Server(_) => true,
        Target::Address(address) => address == "#" || is_sink(address),
    })
}

fn is_sink(address: &str) -> bool {
    let ip = address.parse::<IpAddr>();
    ip.is_ok_and(|ip| ip.is_unspecified() || ip.is_loopback())
}

/// Removes the last line of `text` if it declares the `redirect` zone `name`. Returns the number of removed lines.
fn remove_redirect_zone(text: &mut String, name: String) -> usize {
    let lines = text.trim_end();
    let start = lines.rfind('\n').map_or(0, |end| end + 1);
    let (_, last) = lines.split_at(start);
    if Meaning::of_unbound(last) != Meaning::Redirect(name) {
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

/// The same for [`Extent::Beginning`], which then has about 10,000 entries.
const BEGINNING_FILE_BYTES: u64 = 16 << 20;
const BEGINNING_TEXT_BYTES: usize = 256 << 10;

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
            let text = filtered(file.as_bytes(), syntax, Extent::Whole).unwrap();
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
        let text = filtered(file.as_bytes(), Syntax::Hosts, Extent::Whole).unwrap();
        assert_eq!(text, "\n\n\n10.0.0.8 tv\n");
    }

    #[test]
    fn a_file_beyond_the_limit_is_not_read_in_part() {
        let endless = BufReader::new(io::repeat(b'x'));
        assert!(filtered(endless, Syntax::Hosts, Extent::Whole).is_err());
    }

    #[test]
    fn the_beginning_of_a_large_file_has_whole_lines() {
        let file = "10.0.0.7 nas.lan\n".repeat(50_000);
        let text = filtered(file.as_bytes(), Syntax::Hosts, Extent::Beginning).unwrap();
        assert_eq!(text, "10.0.0.7 nas.lan\n".repeat(BEGINNING_TEXT_BYTES / 16));
    }
}

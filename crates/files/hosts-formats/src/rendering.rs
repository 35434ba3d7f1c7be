//! A rendered hosts file that is updated at the cost of the changes, not of the whole file.
//!
//! The lines are in pieces of some hundred hosts. An update finds the changed hosts by comparing two persistent maps,
//! which skips the parts that both share. Only the lines of changed hosts are written anew; the other lines of their
//! pieces are copied. The SHA-256 in the header continues from the state before the first changed piece.

use std::sync::Arc;
use std::{iter, mem};

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use super::block::EDIT_NOTE;
use super::line_order::{LineOrder, compare, first_level};
use super::render::{Header, sha256_without_note};
use hosts::{Hasher, Host, HostId, Projection, RenderOptions, Timestamp, write_host};

/// A rendered hosts file, which [`Rendering::update`] brings to another state of the same cluster. Its bytes are always
/// those of [`render`](super::render::render), unless it is for a block.
#[derive(Debug)]
pub struct Rendering {
    options: RenderOptions,
    /// All hosts of the rendered state, to find those that have changed since.
    hosts: OrdMap<HostId, Arc<Host>>,
    /// The result of [`first_level`] for that state.
    since: Option<Timestamp>,
    /// The text between the header and the hosts.
    note: String,
    is_for_block: bool,
    header: Header,
    /// In the order of the lines; none is empty.
    pieces: Vec<Piece>,
}

/// The lines of consecutive hosts.
#[derive(Debug)]
struct Piece {
    hosts: Vec<ShownHost>,
    text: Arc<str>,
    /// The SHA-256 of all lines up to the last one of this piece.
    digest: Hasher,
}

/// A host in the file.
#[derive(Clone, Debug)]
struct ShownHost {
    host: Arc<Host>,
    /// The length of its lines in bytes.
    bytes: usize,
}

/// A host that appears in the file, or disappears from it. A changed host does both.
#[derive(Copy, Clone)]
struct Difference<'a> {
    host: &'a Arc<Host>,
    appears: bool,
}

/// Hosts in a piece of a new rendering, about 12 KB of text. Larger pieces are copied for longer after a change, and each
/// needs 300 bytes in addition to its lines.
const PIECE_HOSTS: usize = 256;

/// With more differences than an eighth of the hosts, all are rendered: finding the place of each one would take longer.
const UPDATED_PART: usize = 8;

impl Rendering {
    /// Renders the enabled hosts.
    pub fn new(hosts: &Projection, options: &RenderOptions) -> Self {
        Self::render(hosts, options, false)
    }

    /// Renders the enabled hosts below [`EDIT_NOTE`].
    pub fn for_block(hosts: &Projection, options: &RenderOptions) -> Self {
        Self::render(hosts, options, true)
    }

    fn render(hosts: &Projection, options: &RenderOptions, is_for_block: bool) -> Self {
        let mut order = LineOrder::new(hosts.clone()).filter(|host| host.enabled);
        let (mut pieces, mut lines) = (Vec::new(), Lines::default());
        loop {
            for host in order.by_ref().take(PIECE_HOSTS) {
                lines.push(host, options);
            }
            if lines.hosts.is_empty() {
                break;
            }
            lines.split_into(&mut pieces);
        }
        let note = note(hosts, is_for_block);
        let header = sealed(&mut pieces, 0, &note, hosts, options);
        Self {
            options: *options,
            hosts: hosts.by_id().clone(),
            since: first_level(hosts),
            note,
            is_for_block,
            header,
            pieces,
        }
    }

    /// Renders another state of the hosts.
    pub fn update(&mut self, hosts: &Projection) {
        let before = mem::replace(&mut self.hosts, hosts.by_id().clone());
        let few = hosts.enabled_len() / UPDATED_PART;
        let differences = differences_between(&before, hosts.by_id());
        let mut differences: Vec<_> = differences.take(few + 1).collect();
        // Deleted hosts can leave many small pieces.
        let pieces_max = 1 + 4 * hosts.enabled_len() / PIECE_HOSTS;
        if differences.len() > few
            || self.pieces.len() > pieces_max
            || self.since != first_level(hosts)
            || self.note != note(hosts, self.is_for_block)
            || self.has_old_records(hosts)
        {
            // Free the memory before a new rendering needs it.
            drop(differences);
            drop(before);
            self.pieces.clear();
            *self = Self::render(hosts, &self.options, self.is_for_block);
            return;
        }
        let since = self.since;
        // A changed host disappears first.
        differences.sort_unstable_by(|a, b| {
            let by_place = compare(a.host, b.host, since);
            by_place.then(a.appears.cmp(&b.appears))
        });
        let changed = self.apply(&differences);
        self.header = sealed(&mut self.pieces, changed, &self.note, hosts, &self.options);
    }

    /// Its first line.
    pub const fn header(&self) -> Header {
        self.header
    }

    /// Its bytes. This costs little, because the parts are shared.
    pub fn text(&self) -> RenderedText {
        let header: Arc<str> = (self.header.line() + &self.note).into();
        let pieces = self.pieces.iter().map(|piece| Arc::clone(&piece.text));
        RenderedText(iter::once(header).chain(pieces).collect())
    }

    /// Whether `hosts` was restored from rows since the last update. Then its records are equal to those of the rendering
    /// but not the same, and the old ones must not stay in memory.
    fn has_old_records(&self, hosts: &Projection) -> bool {
        let first = self.pieces.first().and_then(|piece| piece.hosts.first());
        first.is_some_and(|ShownHost { host, .. }| {
            let now = hosts.host(host.id);
            now.is_some_and(|now| now == host && !Arc::ptr_eq(now, host))
        })
    }

    /// Applies differences, which are in the order of their lines. Returns the index of the first changed piece.
    fn apply(&mut self, differences: &[Difference<'_>]) -> usize {
        let mut rest = differences;
        let mut changed = None;
        let mut old = mem::take(&mut self.pieces).into_iter().peekable();
        while let Some(piece) = old.next() {
            // All before the next piece belong to this one.
            let next = old.peek().and_then(|next| next.hosts.first());
            let count = match next {
                Some(next) => rest
                    .partition_point(|other| compare(other.host, &next.host, self.since).is_lt()),
                None => rest.len(),
            };
            let (own, others) = rest.split_at(count);
            rest = others;
            if own.is_empty() {
                self.pieces.push(piece);
            } else {
                changed.get_or_insert(self.pieces.len());
                let mut lines = piece.with(own, self.since, &self.options);
                lines.split_into(&mut self.pieces);
            }
        }
        debug_assert!(
            rest.is_empty(),
            "without pieces there are too many differences"
        );
        changed.unwrap_or(self.pieces.len())
    }
}

/// The enabled hosts that differ between two states.
fn differences_between<'a>(
    before: &'a OrdMap<HostId, Arc<Host>>,
    after: &'a OrdMap<HostId, Arc<Host>>,
) -> impl Iterator<Item = Difference<'a>> {
    let changed = before.diff(after).map(|item| match item {
        DiffItem::Add(_, new) => (None, Some(new)),
        DiffItem::Update { old, new } => (Some(old.1), Some(new.1)),
        DiffItem::Remove(_, old) => (Some(old), None),
    });
    let changed = changed.flat_map(|(old, new)| [(old, false), (new, true)]);
    changed.filter_map(|(host, appears)| {
        let host = host.filter(|host| host.enabled && !host.is_record())?;
        Some(Difference { host, appears })
    })
}

/// The second line of a file whose answers may differ from those of its revision. Earlier versions accept no other header.
pub const DECIDED_ALONE: &str = "# decided alone\n";

fn note(hosts: &Projection, is_for_block: bool) -> String {
    let mut note = String::new();
    if hosts.serial_offset() > 0 {
        note += DECIDED_ALONE;
    }
    if is_for_block {
        note += EDIT_NOTE;
    }
    note
}

/// Calculates the hashes from the piece at the index `changed` on, and returns the header.
fn sealed(
    pieces: &mut [Piece],
    changed: usize,
    note: &str,
    hosts: &Projection,
    options: &RenderOptions,
) -> Header {
    let (same, changed) = pieces.split_at_mut(changed);
    let mut start = Hasher::new();
    start.add(note.as_bytes());
    let mut digest = same.last().map_or(start, |piece| piece.digest.clone());
    for piece in changed {
        digest.add(piece.text.as_bytes());
        piece.digest = digest.clone();
    }
    Header {
        revision: hosts.rendered(options),
        sha256: digest.finish(),
        cluster: options.cluster,
    }
}

impl Piece {
    /// Its lines after these differences.
    fn with(
        &self,
        differences: &[Difference<'_>],
        since: Option<Timestamp>,
        options: &RenderOptions,
    ) -> Lines {
        let mut lines = Lines::default();
        let (mut hosts, mut text) = (self.hosts.as_slice(), &*self.text);
        for &Difference { host, appears } in differences {
            let place = hosts.partition_point(|other| compare(&other.host, host, since).is_lt());
            let (before, rest) = hosts.split_at(place);
            text = lines.copy(before, text);
            hosts = rest;
            if appears {
                lines.push(Arc::clone(host), options);
            } else if let Some((gone, rest)) = hosts.split_first() {
                debug_assert_eq!(gone.host.id, host.id, "the piece has every old host");
                text = text.split_at(gone.bytes).1;
                hosts = rest;
            }
        }
        lines.copy(hosts, text);
        lines
    }
}

/// Lines that are being written.
#[derive(Default)]
struct Lines {
    hosts: Vec<ShownHost>,
    text: String,
}

impl Lines {
    /// Writes the lines of a host.
    fn push(&mut self, host: Arc<Host>, options: &RenderOptions) {
        let begin = self.text.len();
        write_host(&mut self.text, &host, options);
        let bytes = self.text.len() - begin;
        self.hosts.push(ShownHost { host, bytes });
    }

    /// Copies the lines of these hosts, with which `text` begins. Returns the rest of it.
    fn copy<'t>(&mut self, hosts: &[ShownHost], text: &'t str) -> &'t str {
        let (lines, rest) = text.split_at(bytes(hosts));
        self.text.push_str(lines);
        self.hosts.extend_from_slice(hosts);
        rest
    }

    /// Moves the lines to `pieces`, as several pieces of similar size if there are many hosts.
    fn split_into(&mut self, pieces: &mut Vec<Piece>) {
        let count = (self.hosts.len() / PIECE_HOSTS).max(1);
        let each = self.hosts.len().div_ceil(count);
        let mut hosts = self.hosts.drain(..);
        let mut text = self.text.as_str();
        while hosts.len() > 0 {
            let hosts: Vec<_> = hosts.by_ref().take(each).collect();
            let (lines, rest) = text.split_at(bytes(&hosts));
            text = rest;
            pieces.push(Piece {
                hosts,
                text: lines.into(),
                digest: Hasher::new(),
            });
        }
        self.text.clear();
    }
}

fn bytes(hosts: &[ShownHost]) -> usize {
    hosts.iter().map(|host| host.bytes).sum()
}

/// The bytes of a rendered hosts file. A clone shares them.
#[derive(Clone, Debug)]
pub struct RenderedText(Arc<[Arc<str>]>);

impl RenderedText {
    /// The parts that form the file.
    pub fn parts(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().map(|part| part.as_bytes())
    }

    /// The length of the file in bytes.
    pub fn bytes(&self) -> usize {
        self.parts().map(<[u8]>::len).sum()
    }

    /// The number of its lines.
    pub fn lines(&self) -> usize {
        let ends = |part: &[u8]| part.iter().filter(|&&byte| byte == b'\n').count();
        self.parts().map(ends).sum()
    }

    /// The SHA-256 of the whole file, as by [`sha256_without_note`].
    pub fn sha256(&self) -> [u8; 32] {
        sha256_without_note(&Vec::from_iter(self.parts()))
    }

    /// The file in one piece.
    pub fn to_vec(&self) -> Vec<u8> {
        self.parts().collect::<Vec<_>>().concat()
    }
}

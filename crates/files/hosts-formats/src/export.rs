//! Exports all hosts, or all rows, as a file, in pieces. The export is a consistent snapshot, and only about one piece of text is in
//! memory.

use std::sync::Arc;
use std::vec;

use super::file_format::FileFormat;
use super::line_order::LineOrder;
use super::rendered_lines::{HOST_END, has_full_line};
use super::{csv, json, render};
use hosts::limits::EXPORT_PIECE_BYTES;
use hosts::{Hasher, Host, Projection, RenderOptions};

/// The pieces of an exported file, with the hosts in the order of the lines of a hosts file: an import of it into another
/// cluster keeps this order.
///
/// JSON and CSV contain all fields of all hosts; policies, TTLs and ends only if a host has one. A hosts file contains
/// the enabled hosts and their comments, so it should be made of [`Projection::visible`]. They are under a
/// header with the revision and the digest; without hosts it is empty. Unlike in a published file, a line `#` follows a
/// host that fills its last line: an import could take the next host for a part of it. Every piece has 64 KiB except the
/// last. An empty file is one empty piece.
#[derive(Debug)]
pub struct Export {
    hosts: Projection,
    /// The hosts that are not written yet.
    rest: LineOrder,
    /// The records that are not written yet; `None` if the file has only hosts.
    records: Option<vec::IntoIter<Arc<Host>>>,
    format: FileFormat,
    state: State,
    columns: csv::OptionalColumns,
    /// The lines of one host in a hosts file; kept for its memory.
    lines: String,
    /// Text that was not returned yet.
    text: Vec<u8>,
    pieces: usize,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum State {
    Begin,
    /// A host is written.
    Inside,
    End,
}

/// Exports include the comments.
const OPTIONS: RenderOptions = RenderOptions {
    comments: true,
    cluster: None,
};

impl Export {
    /// The name of the format of [`Export::complete`] in requests.
    pub const ALL: &str = "all";

    /// The item that a complete export has in place of records, so that an exact import deletes those of the cluster.
    pub const NO_RECORDS: &str = r#"{"records":[]}"#;

    /// An export of every kind of row with every field, as one JSON array: the hosts, then the records.
    pub fn complete(hosts: Projection) -> Self {
        let records: Vec<_> = hosts.records().cloned().collect();
        Self {
            records: Some(records.into_iter()),
            ..Self::new(hosts, FileFormat::Json)
        }
    }

    /// Adds the next row of a complete export, or the end of the file.
    fn write_next_row(&mut self) {
        let row = self.rest.next().or_else(|| self.records.as_mut()?.next());
        let (text, is_first) = (&mut self.text, self.state == State::Begin);
        if row.is_some() || self.hosts.records_len() == 0 {
            text.extend_from_slice(if is_first { json::HEAD } else { json::BETWEEN });
        }
        self.state = State::Inside;
        match row {
            Some(row) if row.is_record() => json::write_dns_record(text, &row),
            Some(row) => json::write_complete(text, &row),
            None => {
                if self.hosts.records_len() == 0 {
                    text.extend_from_slice(Self::NO_RECORDS.as_bytes());
                }
                text.extend_from_slice(json::TAIL);
                self.state = State::End;
            }
        }
    }

    /// An export of these hosts. Pass a clone of the projection, which costs a few pointers.
    pub fn new(hosts: Projection, format: FileFormat) -> Self {
        Self {
            rest: LineOrder::new(hosts.clone()),
            records: None,
            hosts,
            format,
            state: State::Begin,
            columns: csv::OptionalColumns::default(),
            lines: String::new(),
            text: Vec::new(),
            pieces: 0,
        }
    }

    /// Adds the next host, after the head or what separates it from the last one, or the end of the file. The first
    /// call for a hosts file writes the lines of all hosts once more, for the digest in the header.
    fn write_next(&mut self) {
        let Self {
            hosts,
            rest,
            format,
            state,
            columns,
            lines,
            text,
            ..
        } = self;
        if *state == State::Begin {
            if *format == FileFormat::Csv {
                *columns = csv::OptionalColumns::of(hosts);
                csv::write_header(text, *columns);
            }
            columns.policy = super::PolicyColumns::of(hosts);
            write_head(text, *format, hosts, rest);
        }
        let Some(host) = rest.next() else {
            if *format == FileFormat::Json && !hosts.is_empty() {
                text.extend_from_slice(json::TAIL);
            }
            *state = State::End;
            return;
        };
        match format {
            FileFormat::Hosts => {
                lines.clear();
                write_lines(lines, &host);
                text.extend_from_slice(lines.as_bytes());
            }
            FileFormat::Json => {
                if *state == State::Inside {
                    text.extend_from_slice(json::BETWEEN);
                }
                json::write(text, &host, columns.policy);
            }
            FileFormat::Csv => csv::write(text, &host, *columns),
        }
        *state = State::Inside;
    }
}

impl Iterator for Export {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        while self.text.len() < EXPORT_PIECE_BYTES && self.state != State::End {
            match self.records {
                Some(_) => self.write_next_row(),
                None => self.write_next(),
            }
        }
        if self.text.is_empty() && self.pieces > 0 {
            return None;
        }
        self.pieces += 1;
        let rest = self.text.split_off(self.text.len().min(EXPORT_PIECE_BYTES));
        Some(std::mem::replace(&mut self.text, rest))
    }
}

fn write_head(text: &mut Vec<u8>, format: FileFormat, hosts: &Projection, rest: &mut LineOrder) {
    match format {
        FileFormat::Hosts if hosts.is_empty() => {}
        FileFormat::Hosts => {
            let enabled = rest.by_ref().filter(|host| host.enabled);
            let enabled: Vec<_> = enabled.collect();
            let mut digest = Hasher::new();
            let mut lines = String::new();
            for host in &enabled {
                write_lines(&mut lines, host);
                if lines.len() >= EXPORT_PIECE_BYTES {
                    digest.add(lines.as_bytes());
                    lines.clear();
                }
            }
            digest.add(lines.as_bytes());
            // Sorting them again would take as long as writing their lines.
            *rest = LineOrder::of_sorted(enabled);
            let header = render::Header {
                revision: hosts.rendered(&OPTIONS),
                sha256: digest.finish(),
                cluster: OPTIONS.cluster,
            };
            text.extend_from_slice(header.line().as_bytes());
        }
        FileFormat::Json if hosts.is_empty() => text.extend_from_slice(json::NOTHING),
        FileFormat::Json => text.extend_from_slice(json::HEAD),
        FileFormat::Csv => {}
    }
}

/// Appends the lines of one host in a hosts file.
fn write_lines(lines: &mut String, host: &Host) {
    hosts::write_host(lines, host, &OPTIONS);
    if has_full_line(lines) {
        lines.push_str(HOST_END);
        lines.push('\n');
    }
}

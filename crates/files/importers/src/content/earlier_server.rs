//! Imports the generated files and the exports of the earlier single server.

use std::collections::BTreeMap;
use std::mem;

use hosts::{Absent, Revision, sort};
use hosts_formats::earlier_server::{HEADER, has_header};
use hosts_formats::{FileFormat, Invalid, Parsed, Place, Row, parse};

use super::{Content, ContentError, Note, json_object, rejected};
use entries::is_statement;
use entries::readers::earlier_server::{LACKS_ALIASES, zone_entries};

/// Its file for dnsmasq or Unbound as a hosts file with the same line numbers; `None` if `file` has other settings.
pub(super) fn as_hosts_file(file: &[u8]) -> Option<Vec<u8>> {
    if !has_header(file) {
        return None;
    }
    let text = str::from_utf8(file).ok()?;
    let entries = zone_entries(text);
    let zone_lines = sort::set(entries.values().map(|entry| entry.zone_line));
    let mut hosts = HEADER.to_owned();
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(entry) = entries.get(&number) {
            hosts += &entry.hosts_line();
        } else if is_statement(line) && line != "server:" && !zone_lines.contains(&number) {
            return None;
        }
        hosts.push('\n');
        // Only a long comment above many addresses makes it larger, which the memory limit has not allowed for.
        if hosts.len() > 2 * file.len() {
            return None;
        }
    }
    (!entries.is_empty()).then(|| hosts.into_bytes())
}

impl Content {
    /// Adds the warnings for the result of [`as_hosts_file`].
    pub(super) fn with_zone_warnings(mut self) -> Self {
        self.summary.detected = Some("resolver file of the earlier server");
        self.warn_first(Place::line(1), LACKS_ALIASES.to_owned());
        self.warn_first(Place::line(1), STILL_ANSWERS.to_owned());
        self
    }

    /// Warns if `rows` are its JSON or CSV export, and change a reverse name. Its hosts file is sorted by name, and such
    /// an export by age.
    pub(super) fn with_reverse_name_warning(mut self, rows: &[Row]) -> Self {
        let is_exported = |row: &Row| {
            row.id.is_some()
                && row.version == Revision::default()
                && row.absent.includes(Absent::STATE)
        };
        if !rows.iter().all(is_exported) {
            return self;
        }
        let mut by_address = BTreeMap::new();
        for row in rows {
            let (_, smallest) = by_address
                .entry(&row.host.data)
                .or_insert((row, &row.host.hostname));
            if row.host.hostname.as_str() < smallest.as_str() {
                *smallest = &row.host.hostname;
            }
        }
        by_address.retain(|_, (first, smallest)| first.host.hostname != **smallest);
        if let Some((address, (first, smallest))) = by_address.first_key_value() {
            let message = format!(
                "if this is an export of the earlier server, its order changes {}, such as that of {address} from `{smallest}` \
                 to `{}`. To avoid that, import its export as a hosts file instead (docs/guides/earlier-server.md)",
                hosts::counted(by_address.len(), "reverse name"),
                first.host.hostname
            );
            self.warn_first(first.place, message);
        }
        self
    }

    /// Makes JSON of its hosts file, with the same line numbers: a line never replaces the tags of a host, and a node
    /// of version 0.7 takes them for a part of the comment.
    pub(super) fn with_tags_as_json(mut self) -> Result<Self, ContentError> {
        if self.format != FileFormat::Hosts || !has_header(&self.bytes) || self.summary.hosts == 0 {
            return Ok(self);
        }
        let parsed = parse(FileFormat::Hosts, &self.bytes, Invalid::Skip)
            .map_err(|errors| rejected(FileFormat::Hosts, &self.bytes, &errors))?;
        if parsed.repeated > 0 {
            self.warn_of_repeated_lines(&parsed);
        }

        let mut text = String::new();
        let mut line = 1;
        for row in &parsed.rows {
            let mut object = json_object(None, &row.host, None);
            if let Some(keys) = object.as_object_mut() {
                keys.remove("disabled");
            }
            text.extend((line..row.place.line).map(|_| '\n'));
            text += &object.to_string();
            line = row.place.line;
        }
        self.earlier_hosts_file = Some(mem::replace(&mut self.bytes, text.into_bytes()));
        self.format = FileFormat::Json;
        self.absent = Absent(Absent::STATE);
        Ok(self)
    }

    /// Warns of each valid line without a row. That server has let a host have the name of another one at its address.
    fn warn_of_repeated_lines(&mut self, parsed: &Parsed) {
        let imported = sort::set(parsed.rows.iter().map(|row| row.place.line));
        for (number, line) in (1..).zip(self.bytes.split(|byte| *byte == b'\n')) {
            if !imported.contains(&number)
                && let Ok(alone) = parse(FileFormat::Hosts, line, Invalid::Reject)
                && let Some(row) = alone.rows.first()
            {
                let message = format!(
                    "`{}` gets no host of its own, and loses its tags: an earlier line has this name and address",
                    row.host.hostname
                );
                let note = Note::new(Place::line(number), "WARNING", message);
                self.warnings.push(note);
            }
        }
    }

    fn warn_first(&mut self, place: Place, message: String) {
        self.warnings
            .shown
            .insert(0, Note::new(place, "WARNING", message));
        self.warnings.total += 1;
    }
}

const STILL_ANSWERS: &str = "a resolver with this file ignores later changes in the cluster: run `router-hosts dns follow` on its machine, or delete the file";

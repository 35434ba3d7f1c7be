//! Converts the file of another program.

use super::format::ImportFormat;
use super::notes::{Note, Notes, Origin};
use super::wording::{
    HOST_TTL, count_of, invalid, invalid_lines, not_understood, omitted, skipped,
};
use super::{Content, ContentError, Options, Take, json_object};
use crate::Program;
use entries::readers::{Existing, WhyLeftOut};
use hosts::limits::{LISTED_MAX, TEXT_BYTES_MAX};
use hosts::memory::ImportRoom;
use hosts::{Data, HostFields, Hostname, Tags, sort};
use hosts_formats::{FileFormat, Invalid, Place, Row, editor_text, parse_within};

impl Content {
    /// Converts a file of another program.
    pub(super) fn convert(
        file: Vec<u8>,
        program: Program,
        existing: Existing<'_>,
        options: Options,
        room: ImportRoom,
    ) -> Result<Self, ContentError> {
        if file.len() > TEXT_BYTES_MAX {
            return Err(ContentError::TooLarge);
        }
        let unreadable = |(line, fault)| {
            let format = ImportFormat::Program(program).words();
            let note = Note::of_fault(Place::line(line), &fault);
            invalid(format!("it cannot be read as {format}"), note.into())
        };
        let mut migrated =
            crate::read_part(program, &file, existing, options, room).map_err(unreadable)?;
        let may_repeat_hosts = migrated.has_reverse_records && options.take == Take::All;
        let records = match options.take {
            Take::Hosts => Vec::new(),
            Take::Records | Take::All => migrated.take_records().map_err(unreadable)?,
        };
        migrated.change_aliases(existing, &records);
        // This is the format of `record export`, in which no line is foreign.
        let invalid_records = match (options.take, program) {
            (Take::Records, Program::Zone) => skipped(invalid_lines(&mut migrated), options)?,
            _ => Notes::default(),
        };
        let (by_id, by_line) = match existing.mode.skips() {
            true => (migrated.changed.as_slice(), [].as_slice()),
            false => ([].as_slice(), migrated.changed.as_slice()),
        };
        let has_macs = migrated.has_macs;
        let mut macs = Vec::new();
        let mut text = String::new();
        let mut lines = Vec::with_capacity(migrated.hosts.len());
        for row in migrated.hosts.iter().chain(by_line) {
            // A line has no tags and no MAC, and keeps those of the host that it replaces.
            text.push_str(&editor_text::line(&HostFields {
                tags: Tags::default(),
                mac: None,
                ..row.host.clone()
            }));
            text.push('\n');
            lines.push(row.place);
            macs.push(row.host.mac);
        }
        let parsed = parse_within(FileFormat::Hosts, text.as_bytes(), Invalid::Reject, room);
        let origin = Origin(&lines);
        let parsed = parsed.map_err(|errors| {
            let lines = origin.translate(Notes::from(&errors));
            invalid(count_of(&errors), lines)
        })?;
        // The parser leaves out a host that concerns only the machine of the file, so its entry must stay.
        if parsed.skipped_local > 0 {
            let taken = sort::set(parsed.rows.iter().map(|row| row.place.line));
            for (_, place) in (1..).zip(&lines).filter(|(line, _)| !taken.contains(line)) {
                migrated.fates.leave_out(place.line);
            }
        }
        let mut content = Self::new(text.into_bytes(), FileFormat::Hosts, &parsed);
        content.warnings = origin.translate(content.warnings);
        for (line, message) in [
            (migrated.host_ttl, HOST_TTL),
            (migrated.short_lease, SHORT_LEASE),
            (migrated.device_alias, DEVICE_ALIAS),
        ] {
            let Some(line) = line else { continue };
            content.warnings.shown.insert(
                0,
                Note::new(Place::line(line), "WARNING", message.to_owned()),
            );
            content.warnings.total += 1;
        }
        if let Some((line, message)) = migrated.one_family.warning() {
            content.warnings.shown.push(Note::new(
                Place::line(line),
                "HIDES_PUBLIC_ADDRESS",
                message,
            ));
            content.warnings.total += 1;
        }
        content.summary.omitted.shown = migrated
            .first_left_out(LISTED_MAX)
            .map(|record| omitted(record, options.take))
            .collect();
        content.summary.omitted.total = migrated.left_out_total;
        content.summary.reservations = migrated.reservations;
        content.summary.invalid = invalid_records;
        content.summary.leaves_records = migrated.has_records();
        content.summary.records = (options.take != Take::Hosts).then_some(records.len());
        content.records = records;
        if has_macs || !by_id.is_empty() {
            let place = |row: &Row| origin.of(row.place.line).unwrap_or(row.place);
            let places = parsed.rows.iter().map(place);
            lines = places.chain(by_id.iter().map(|row| row.place)).collect();
            let mac = |row: &Row| *macs.get(usize::try_from(row.place.line).ok()? - 1)?;
            let rows = parsed.rows.iter().map(|row| (row, mac(row)));
            let records: String = rows
                .chain(
                    by_id
                        .iter()
                        .map(|row| (row, row.host.mac.filter(|_| has_macs))),
                )
                .map(|(row, mac)| json_object(row.id, &row.host, mac).to_string() + "\n")
                .collect();
            (content.bytes, content.format) = (records.into_bytes(), FileFormat::Json);
            let sent = sort::set(by_id.iter().flat_map(names));
            let is_doubled = |row: &&Row| names(row).any(|name| sent.contains(&name));
            content.doubled = parsed.rows.iter().filter(is_doubled).count();
            content.summary.hosts = parsed.rows.len() - content.doubled + by_id.len();
        }
        content.lines = Some(lines);
        let shown = migrated.invalid().take(LISTED_MAX);
        let invalid_entries = Notes {
            shown: shown.map(|entry| omitted(entry, options.take)).collect(),
            total: migrated.invalid().count(),
        };
        content.exact_error = skipped(invalid_entries, options).err();
        if content.exact_error.is_none() && options.invalid == Invalid::Reject {
            content.exact_error = not_understood(&migrated, options.take);
        }
        if (migrated.left_out.iter()).any(|it| it.why == WhyLeftOut::OnePage) {
            content.exact_error = Some(ContentError::OnePage);
        }
        (content.has_macs, content.lists_macs) = (has_macs, migrated.lists_macs);
        let depends_on_hosts = migrated.has_aliases || may_repeat_hosts || has_macs;
        content.fates = Some((program, migrated.fates));
        content.unresolved = depends_on_hosts.then_some((program, file, options));
        Ok(content)
    }
}

/// Each name of a row, with its address.
fn names(row: &Row) -> impl Iterator<Item = (&Data, &Hostname)> {
    row.host.names().map(|name| (&row.host.data, name))
}

const SHORT_LEASE: &str = "the hosts of these leases have no domain: add it with `host update NAME --add-alias NAME.DOMAIN`, or use `lease keep` instead of this import";
const DEVICE_ALIAS: &str = "each CNAME of a reserved device becomes an alias, which lacks the IPv6 addresses that only the DHCP server knows: if the device has a fixed one, add it with `host add NAME IPV6_ADDRESS --alias ALIAS`";

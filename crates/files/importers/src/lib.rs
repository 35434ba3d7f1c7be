//! Reads the host records in files of other programs, such as dnsmasq and Pi-hole.
//!
//! [`Content`] finds out the format of a file, and converts it to one that the nodes read.
//!
//! Each program has a reader, here or in [`entries::readers`], which has the rules for all of them.
#![forbid(unsafe_code)]

mod adguard;
mod archive;
mod blocky;
mod cleanup;
mod config_xml;
mod content;
mod corefile;
mod journals;
mod mikrotik;
mod names_first;
mod pihole;
mod program;
mod sheet;
mod unifi;
mod yaml;

pub use cleanup::{Cleanup, Means};
pub use content::{Content, ContentError, ImportFormat, LineCheck, Note, Notes, Options, Summary};
pub use entries::readers::memory::FILE_COPIES;
pub use entries::readers::{
    Existing, LeftOut, Migrated, Needed, ReservationCounts, Take, WhyLeftOut, limits,
};
use entries::readers::{memory, text, unreadable};
use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts::memory::ImportRoom;
use hosts_formats::ParseFault;
use limits::DETECTED_BYTES_MAX;
pub use program::{Program, UnknownProgram};
pub use sheet::{SheetField, SheetOptions, SheetSummary, TakenColumn};

/// The program that a file belongs to, by its first [`DETECTED_BYTES_MAX`]; `None` for a hosts file, CSV, JSON and
/// unknown content.
pub fn detect(file: &[u8]) -> Option<Program> {
    if archive::is_archive(file) {
        // One that cannot be read is reported by `read`.
        let members = archive::members(file, pihole::needs);
        let is_other = members.is_ok_and(|members| members.is_empty());
        return (!is_other).then_some(Program::PiHole);
    }
    let begin = file.get(..DETECTED_BYTES_MAX);
    let text = text::decode(begin.unwrap_or(file)).ok()?;
    // The last line may not be complete.
    let complete = begin.and_then(|_| Some(text.rsplit_once('\n')?.0));
    let text = complete.unwrap_or(&text);
    // Files such as JSON without line ends, in which the other programs would search for the end of a word.
    let has_long_line = text.lines().next()?.len() > FILE_LINE_BYTES_MAX;
    // Elements may contain lines of the programs that a firewall runs.
    let is_xml = text.trim_start().starts_with('<') && text.contains("</");
    Program::ALL
        .into_iter()
        .filter(|program| !(has_long_line || is_xml) || program.has_long_lines())
        .find(|program| program.recognises(text))
}

/// Reads the records of a file.
///
/// # Errors
/// The line of the first error, counted from 1, and the error: the file is too large, is not a text, or does not follow
/// the format.
pub fn read(program: Program, file: &[u8]) -> Result<Migrated, (u32, ParseFault)> {
    read_beside(program, file, Existing::default())
}

/// Reads the records of a file, whose aliases may have their targets among existing hosts.
///
/// # Errors
/// As [`read`].
pub fn read_beside(
    program: Program,
    file: &[u8],
    existing: Existing<'_>,
) -> Result<Migrated, (u32, ParseFault)> {
    let options = Options {
        take: Take::All,
        ..Options::default()
    };
    read_part(program, file, existing, options, ImportRoom::UNLIMITED)
}

/// As [`read_beside`]. With [`Take::Records`], aliases and reverse names do not become a part of hosts.
fn read_part(
    program: Program,
    file: &[u8],
    existing: Existing<'_>,
    options: Options,
    mut room: ImportRoom,
) -> Result<Migrated, (u32, ParseFault)> {
    let mut lists_macs = true;
    let mut records = if program == Program::PiHole && archive::is_archive(file) {
        let members = archive::members(file, pihole::needs)?;
        if members.is_empty() {
            let why = "the archive has no file of Pi-hole that defines names";
            return Err(unreadable(1, why));
        }
        for member in &members {
            room = memory::after_text(room, &member.text)?;
        }
        pihole::archive_records(&members)?
    } else {
        let text = text::decode(file)?;
        let is_toml = program == Program::PiHole && pihole::recognises(&text);
        if is_toml
            || matches!(
                program,
                Program::AdGuardHome | Program::Blocky | Program::UniFi
            )
        {
            text::check_config_size(file.len())?;
        }
        room = memory::after_text(room, &text)?;
        lists_macs = program.lists_macs(&text);
        program.records(&text, options)?
    };
    records.room = Some(room);
    let mut migrated = records.finish(existing, options.take)?;
    migrated.lists_macs = lists_macs;
    Ok(migrated)
}

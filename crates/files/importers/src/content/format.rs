//! The formats of files that can be imported, and how their content tells them apart.

use std::str::FromStr;

use hosts::memory::ImportRoom;
use hosts_formats::{FileFormat, Invalid, ParseFault, Place, parse, parse_within, plain_text};

use super::{ContentError, Note};
use crate::{Program, UnknownProgram, names_first};
use entries::readers::limits::DETECTED_BYTES_MAX;
use entries::readers::text::statements;

/// The format of an imported file.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ImportFormat {
    /// A format that the nodes read.
    File(FileFormat),
    /// A file of another program, which is converted.
    Program(Program),
}

impl ImportFormat {
    /// All formats, those of the nodes first.
    pub fn all() -> impl Iterator<Item = Self> {
        let formats = FileFormat::ALL.into_iter().map(Self::File);
        formats.chain(Program::ALL.into_iter().map(Self::Program))
    }

    /// Its name on the command line.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::File(format) => format.as_str(),
            Self::Program(program) => program.as_str(),
        }
    }

    /// Its name in a sentence.
    pub fn words(self) -> &'static str {
        match self.as_str() {
            "hosts" => "hosts file",
            "json" => "JSON",
            "csv" => "CSV",
            "dnsmasq" => "dnsmasq configuration",
            "pihole" => "Pi-hole configuration",
            "adguard" => "AdGuard Home configuration",
            "openwrt" => "OpenWrt configuration",
            "unbound" => "Unbound configuration",
            "opnsense" => "OPNsense configuration",
            "pfsense" => "pfSense configuration",
            "mikrotik" => "MikroTik export",
            "zone" => "zone file",
            "kea" => "lease file of Kea",
            "dhcpd" => "lease file of ISC dhcpd",
            "blocky" => "Blocky configuration",
            "coredns" => "Corefile",
            "unifi" => "static DNS list of UniFi",
            "names-first" => "list of names before addresses",
            other => other,
        }
    }
}

impl FromStr for ImportFormat {
    type Err = UnknownProgram;

    fn from_str(name: &str) -> Result<Self, UnknownProgram> {
        let named = Self::all().find(|one| one.as_str() == name);
        named.ok_or(UnknownProgram)
    }
}

/// The format of a file that does not fit its suffix; `None` if the content does not tell.
pub(super) fn detect(file: &[u8], by_suffix: FileFormat, room: ImportRoom) -> Option<ImportFormat> {
    // First, because some programs write JSON, too.
    if let Some(program) = crate::detect(file) {
        return Some(ImportFormat::Program(program));
    }
    if let Some(format) = json_or_csv(file) {
        return Some(ImportFormat::File(format));
    }
    let is_hosts_file = || match parse_within(FileFormat::Hosts, file, Invalid::Reject, room) {
        Ok(parsed) => !parsed.rows.is_empty(),
        Err(errors) => errors.shown.iter().any(|it| it.fault == ParseFault::NoRoom),
    };
    (by_suffix != FileFormat::Hosts && is_hosts_file())
        .then_some(ImportFormat::File(FileFormat::Hosts))
}

/// Whether a file is a text in which no line begins with an address, not even with a mistyped one.
pub(super) fn has_no_host(file: &[u8]) -> bool {
    let is_host = |line: &str| {
        line.split_whitespace()
            .next()
            .is_some_and(names_first::is_address)
    };
    let text = plain_text(file.get(..DETECTED_BYTES_MAX).unwrap_or(file));
    text.is_ok_and(|text| !statements(&text).any(is_host))
}

/// The error for a file of no format. `first` is about its first line; a line that `--from` makes valid is named instead.
pub(super) fn unknown(file: &[u8], first: Note) -> ContentError {
    let text = plain_text(file.get(..DETECTED_BYTES_MAX).unwrap_or(file)).ok();
    let line = text.and_then(|text| names_first::line_with_short_names(&text));
    ContentError::UnknownFormat(match line {
        Some(line) => Note::new(
            Place::line(line),
            &first.reason,
            names_first::SHORT_NAMES.to_owned(),
        ),
        None => first,
    })
}

/// Whether a file is XLSX, ODS or XLS: by its container, and the name of a part in that.
pub(super) fn is_spreadsheet(file: &[u8]) -> bool {
    let has = |name: &[u8]| file.windows(name.len()).any(|bytes| bytes == name);
    match file {
        [b'P', b'K', 3, 4, ..] => has(b"xl/workbook.") || has(b"opendocument.spreadsheet"),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => has(b"W\0o\0r\0k\0b\0o\0o\0k"),
        _ => false,
    }
}

/// The error for the configuration of a DHCP server, by the start of the file.
pub(super) fn dhcp_configuration(file: &[u8]) -> Option<ContentError> {
    let begin = String::from_utf8_lossy(file.get(..16 * 1024).unwrap_or(file));
    if begin.contains("\"Dhcp4\":") {
        return Some(ContentError::KeaConfiguration);
    }
    let is_dhcpd = |line: &str| {
        line.starts_with("subnet ") && line.contains(" netmask ")
            || line.contains("hardware ethernet ") && line.contains(';')
    };
    (statements(&begin).any(is_dhcpd) && !::leases::is_isc(&begin))
        .then_some(ContentError::DhcpdConfiguration)
}

/// The format of a file that begins like JSON, or with the column names of CSV.
pub(super) fn json_or_csv(file: &[u8]) -> Option<FileFormat> {
    let text = plain_text(file.get(..DETECTED_BYTES_MAX).unwrap_or(file)).ok()?;
    let mut first = text.chars().filter(|c| !c.is_whitespace());
    if let (Some('{'), Some('"' | '}')) | (Some('['), Some('{' | ']')) =
        (first.next(), first.next())
    {
        return Some(FileFormat::Json);
    }
    // A comment in a hosts file may name its columns, too.
    let is_data = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with('#');
    let lines = text.lines().filter(is_data).take(LINES_TO_HEADER);
    let begin: String = lines.flat_map(|line| [line, "\n"]).collect();
    let has_header = !begin.is_empty() && {
        let parsed = parse(FileFormat::Csv, begin.as_bytes(), Invalid::Skip);
        parsed.is_ok()
    };
    has_header.then_some(FileFormat::Csv)
}

/// Maximum number of lines up to the column names of a CSV file: a title, and the line `sep=;`.
const LINES_TO_HEADER: usize = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_format_has_a_name_of_its_own_and_words() {
        for format in ImportFormat::all() {
            assert_eq!(format.as_str().parse(), Ok(format));
            assert_ne!(format.words(), format.as_str());
        }
    }
}

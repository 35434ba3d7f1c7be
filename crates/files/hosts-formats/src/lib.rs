//! File formats of hosts: the hosts file, JSON, CSV and the text for an editor.
//!
//! Pure functions, as in `hosts`: equal projections render to equal bytes. Input is limited in size before it is parsed.
#![forbid(unsafe_code)]

pub mod block;
mod columns;
mod conflict_code;
mod csv;
pub mod earlier_server;
pub mod editor_text;
mod export;
mod file_format;
mod host_fields;
pub mod hosts_file;
mod json;
mod line_order;
mod local_lines;
pub mod mark;
mod merge_lines;
mod parsed;
mod policy_fields;
pub mod render;
mod rendered_lines;
mod rendering;
mod text;
mod toml_text;
pub mod unbound;
pub mod yaml_flow;

pub use conflict_code::ConflictCode;
pub use csv::{cells, escape_formula};
pub use export::Export;
pub use file_format::{FileFormat, UnknownFormat};
pub(crate) use host_fields::aliases_beside;
pub use host_fields::on_one_line;
use hosts::memory::ImportRoom;
pub use local_lines::is_local_name;
pub use parsed::{
    Invalid, ParseError, ParseErrors, ParseFault, Parsed, Place, Row, Warning, WarningKind,
};
pub use policy_fields::{OptionsRecord, PolicyColumns, PolicyRecord};
pub use rendering::{DECIDED_ALONE, RenderedText, Rendering};
pub use text::plain_text;
pub use toml_text::TomlCharacter;

/// Reads a file in `format`.
///
/// # Errors
/// [`ParseErrors`] with the errors of the file, which is rejected as a whole. With [`Invalid::Skip`], only an error that
/// concerns the whole file: its size, encoding or header.
pub fn parse(format: FileFormat, bytes: &[u8], invalid: Invalid) -> Result<Parsed, ParseErrors> {
    parse_within(format, bytes, invalid, ImportRoom::UNLIMITED)
}

/// As [`parse`], and stops with [`ParseFault::NoRoom`] as the only error when the rows fill `room`.
///
/// # Errors
/// As [`parse`].
pub fn parse_within(
    format: FileFormat,
    bytes: &[u8],
    invalid: Invalid,
    room: ImportRoom,
) -> Result<Parsed, ParseErrors> {
    match format {
        FileFormat::Hosts => hosts_file::parse_lines(bytes, invalid, room),
        FileFormat::Json => json::parse(bytes, invalid, room),
        FileFormat::Csv => csv::parse(bytes, invalid, room),
    }
}

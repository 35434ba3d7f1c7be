//! File formats of hosts: the hosts file, JSON and CSV.
//!
//! Input is limited in size before it is parsed. No other module of this crate serialises.

pub mod block;
mod columns;
mod csv;
mod export;
mod file_format;
mod host_fields;
pub mod hosts_file;
mod json;
mod line_order;
mod local_lines;
mod merge_lines;
mod parsed;
mod policy_fields;
pub mod render;
mod rendered_lines;
mod rendering;
pub(crate) mod text;
mod toml_text;

use crate::memory::ImportRoom;
pub use csv::escape_formula;
pub use export::Export;
pub use file_format::{FileFormat, UnknownFormat};
pub(crate) use host_fields::aliases_beside;
pub use host_fields::on_one_line;
pub use parsed::{
    Invalid, ParseError, ParseErrors, ParseFault, Parsed, Place, Row, Warning, WarningKind,
};
pub use policy_fields::{OptionsRecord, PolicyColumns, PolicyRecord};
pub use rendering::{RenderedText, Rendering};
pub use text::plain_text;
pub use toml_text::{TomlCharacter, toml_text};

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

/// Options of one rendering. Two nodes with equal options write equal bytes at equal revisions. The default writes
/// neither comments nor the cluster id.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct RenderOptions {
    /// Whether the comment of a host is written after its names, on its first line.
    pub comments: bool,
    /// The cluster's ULID, for the header; `None` omits it, as in an export. A node reads it back from its own file and
    /// ignores the revision of another cluster.
    pub cluster: Option<u128>,
}

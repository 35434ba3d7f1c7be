//! The names of the file formats.

use std::str::FromStr;

use thiserror::Error;

/// A format of imported and exported files.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, derive_more::Display)]
#[display("{}", self.as_str())]
pub enum FileFormat {
    /// Lines of `ADDRESS NAME…`, as in `/etc/hosts`: enabled hosts and their comments, without tags, ids and versions.
    #[default]
    Hosts,
    /// An array of objects, or objects one after the other, with all fields of every host.
    Json,
    /// A header and records (RFC 4180), with all fields of every host.
    Csv,
}

impl FileFormat {
    /// All formats.
    pub const ALL: [Self; 3] = [Self::Hosts, Self::Json, Self::Csv];

    /// Its name: `hosts`, `json` or `csv`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Hosts => "hosts",
            Self::Json => "json",
            Self::Csv => "csv",
        }
    }

    /// The format for the suffix of a file name, in either case: `.json`, `.jsonl` and `.ndjson` are JSON, `.csv` is
    /// CSV. Everything else is a hosts file, which has no suffix of its own.
    pub fn of_suffix(suffix: Option<&str>) -> Self {
        match suffix.map(str::to_ascii_lowercase).as_deref() {
            Some("json" | "jsonl" | "ndjson") => Self::Json,
            Some("csv") => Self::Csv,
            _ => Self::Hosts,
        }
    }
}

/// The name of a format is unknown.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error("the format must be hosts, json or csv")]
pub struct UnknownFormat;

impl FromStr for FileFormat {
    type Err = UnknownFormat;

    fn from_str(name: &str) -> Result<Self, UnknownFormat> {
        let named = Self::ALL.into_iter().find(|format| format.as_str() == name);
        named.ok_or(UnknownFormat)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_format_parses_its_name() {
        for format in FileFormat::ALL {
            assert_eq!(format.to_string().parse(), Ok(format));
            assert_eq!(FileFormat::of_suffix(Some(format.as_str())), format);
        }
        assert_eq!("yaml".parse::<FileFormat>(), Err(UnknownFormat));
    }

    #[test]
    fn a_suffix_determines_the_format_in_either_case() {
        for (suffix, format) in [
            (None, FileFormat::Hosts),
            (Some("lan"), FileFormat::Hosts),
            (Some("JSON"), FileFormat::Json),
            (Some("jsonl"), FileFormat::Json),
            (Some("ndjson"), FileFormat::Json),
            (Some("Csv"), FileFormat::Csv),
        ] {
            assert_eq!(FileFormat::of_suffix(suffix), format, "{suffix:?}");
        }
    }
}

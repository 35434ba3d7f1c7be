//! The format of an export, if `-f` or the suffix of a file suggests one.

use crate::args::Command;
use crate::args::host::{ExportKind, FileKind, Host};
use crate::args::record::{Record, RecordFile};
use client::output::Format;
use hosts_formats::FileFormat;
use reports::failure::escaped;
use std::path::Path;

/// Lets `flag`, the value of `-f`, stand for `--to` in an export to standard output.
pub(super) fn take_from_flag(command: &mut Command, flag: Option<Format>) {
    match command {
        Command::Host(command) => {
            if let Host::Export {
                to: to @ None,
                output,
                ..
            } = command.as_mut()
                && named_file(output.as_deref()).is_none()
            {
                *to = match flag {
                    Some(Format::Json) => Some(FileKind::Json),
                    Some(Format::Csv) => Some(FileKind::Csv),
                    Some(Format::Table) | None => None,
                };
            }
        }
        Command::Record(command) => {
            if let Record::Export {
                to: to @ None,
                output,
                ..
            } = command.as_mut()
                && named_file(output.as_deref()).is_none()
                && flag == Some(Format::Json)
            {
                *to = Some(RecordFile::Json);
            }
        }
        _ => {}
    }
}

/// The warning for an export that has another format than `flag` or the suffix of its file suggests.
pub(super) fn mismatch(command: &Command, flag: Option<Format>) -> Option<String> {
    let (written, output) = written(command)?;
    let (cause, suggested) = match (named_file(output), flag) {
        // With a file, `-f` is the format of the report about that file.
        (Some(path), _) => (
            escaped(&path.display().to_string()),
            Syntax::of_suffix(path)?,
        ),
        (None, Some(Format::Json)) => ("-f".to_owned(), Syntax::Json),
        (None, Some(Format::Csv)) => ("-f".to_owned(), Syntax::Csv),
        (None, Some(Format::Table) | None) => return None,
    };
    if suggested == written {
        return None;
    }
    Some(format!(
        "the export is {}, although {cause} suggests {}: for that, use {}",
        written.name(),
        suggested.name(),
        suggested.how_to_export()
    ))
}

/// The value of `--output`, unless it stands for standard output.
fn named_file(output: Option<&Path>) -> Option<&Path> {
    output.filter(|path| *path != Path::new("-"))
}

fn written(command: &Command) -> Option<(Syntax, Option<&Path>)> {
    match command {
        Command::Export(export) => {
            let syntax = match export.to {
                ExportKind::Json => Syntax::Json,
                ExportKind::Dnsmasq | ExportKind::Unbound => Syntax::Conf,
                ExportKind::Yaml => Syntax::Yaml,
                ExportKind::Pihole => Syntax::Toml,
            };
            Some((syntax, export.output.as_deref()))
        }
        Command::Host(command) => {
            let Host::Export { to, output, .. } = command.as_ref() else {
                return None;
            };
            let syntax = match FileKind::of(*to, output.as_deref()) {
                FileFormat::Hosts => Syntax::Hosts,
                FileFormat::Json => Syntax::Json,
                FileFormat::Csv => Syntax::Csv,
            };
            Some((syntax, output.as_deref()))
        }
        Command::Record(command) => {
            let Record::Export { to, output, .. } = command.as_ref() else {
                return None;
            };
            let syntax = match RecordFile::of(*to, output.as_deref()) {
                RecordFile::Zone => Syntax::Zone,
                RecordFile::Json => Syntax::Json,
            };
            Some((syntax, output.as_deref()))
        }
        _ => None,
    }
}

/// The formats of all exports, as far as a suffix tells them apart.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Syntax {
    Json,
    Csv,
    Hosts,
    Zone,
    Conf,
    Toml,
    Yaml,
}

impl Syntax {
    fn of_suffix(path: &Path) -> Option<Self> {
        Some(match path.extension()?.to_ascii_lowercase().to_str()? {
            "json" | "jsonl" | "ndjson" => Self::Json,
            "csv" => Self::Csv,
            "hosts" => Self::Hosts,
            "zone" => Self::Zone,
            "conf" => Self::Conf,
            "yaml" | "yml" => Self::Yaml,
            "toml" => Self::Toml,
            _ => return None,
        })
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Json => "JSON",
            Self::Csv => "CSV",
            Self::Hosts => "a hosts file",
            Self::Zone => "a zone file",
            Self::Conf => "a resolver's configuration",
            Self::Toml => "TOML",
            Self::Yaml => "YAML",
        }
    }

    const fn how_to_export(self) -> &'static str {
        match self {
            Self::Json => "--to json",
            Self::Csv => "`router-hosts host export --to csv`",
            Self::Hosts => "`router-hosts host export --to hosts`",
            Self::Zone => "`router-hosts record export --to zone`",
            Self::Conf => "`router-hosts export --to dnsmasq`, or --to unbound",
            Self::Toml => "`router-hosts export --to pihole`",
            Self::Yaml => "`router-hosts export --to yaml`",
        }
    }
}

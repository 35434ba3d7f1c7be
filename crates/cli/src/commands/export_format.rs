//! Warns if `-f` or the suffix of a file suggests another format than the one that an export has.

use crate::args::Command;
use crate::args::host::{ExportKind, FileKind, Host};
use crate::args::record::{Record, RecordFile};
use client::output::{Format, Output, to_stderr};
use hosts_formats::FileFormat;
use reports::failure::escaped;
use reports::user_command;
use std::path::Path;

/// The warning about such an export.
pub(super) struct Mismatch {
    text: String,
    /// The earlier CLI wrote the suggested format for this line, so a backup script may lose tags.
    is_earlier_line: bool,
}

/// The warning for `command`, if it is such an export. `flag` is the value of `-f`.
pub(super) fn mismatch(command: &Command, flag: Option<Format>) -> Option<Mismatch> {
    let (written, file) = written(command)?;
    let is_earlier_line =
        matches!(command, Command::Host(host) if matches!(**host, Host::Export { to: None, .. }));
    let file = file.filter(|path| *path != Path::new("-"));
    let (cause, suggested) = match (file, file.and_then(Syntax::of_suffix)) {
        (Some(path), Some(syntax)) => (escaped(&path.display().to_string()), syntax),
        // With a file, `-f` is the format of the report about that file.
        (Some(_), None) if !is_earlier_line => return None,
        _ => match flag? {
            Format::Json => ("-f".to_owned(), Syntax::Json),
            Format::Csv => ("-f".to_owned(), Syntax::Csv),
            Format::Table => return None,
        },
    };
    if suggested == written {
        return None;
    }
    let text = format!(
        "the export is {}, although {cause} suggests {}: for that, use {}",
        written.name(),
        suggested.name(),
        suggested.how_to_export()
    );
    Some(Mismatch {
        text,
        is_earlier_line,
    })
}

/// Prints the warning; for a line of the earlier CLI also with `--quiet`.
pub(super) fn warn(mismatch: Option<Mismatch>, output: &Output) {
    let Some(Mismatch {
        text,
        is_earlier_line,
    }) = mismatch
    else {
        return;
    };
    if is_earlier_line {
        to_stderr(&user_command::in_message(format!("warning: {text}\n")));
    } else {
        output.warn([text]);
    }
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

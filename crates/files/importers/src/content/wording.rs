//! The wording of errors and warnings about a file.

use super::format::json_or_csv;
use super::{ContentError, Note, Notes, Options, Take};
use entries::readers::{LeftOut, Migrated, WhyLeftOut};
use hosts::{Mac, error_chain::chain, limits::LISTED_MAX};
use hosts_formats::{FileFormat, Invalid, ParseError, ParseErrors, ParseFault, Parsed, Place};

pub(super) const HOST_TTL: &str =
    "the TTLs of addresses are not imported: set one with `host update NAME --ttl SECONDS`";

/// The warning for the first alias that looks like a MAC address: the file may be a table with a column of them.
pub(super) fn mac_as_alias(parsed: &Parsed) -> Option<Note> {
    parsed.rows.iter().find_map(|row| {
        let mut aliases = row.host.aliases.iter();
        let alias = aliases.find(|it| Mac::parse(it.as_str()).is_ok())?;
        let message = format!(
            "`{alias}` becomes an alias, as does each MAC address in a hosts file: for reservations, import CSV with \
             the columns ip, name and mac"
        );
        Some(Note::new(row.place, "WARNING", message))
    })
}

/// The error for a file with invalid lines.
pub(super) fn rejected(format: FileFormat, file: &[u8], errors: &ParseErrors) -> ContentError {
    let is_binary = |error: &&ParseError| matches!(error.fault, ParseFault::Nul);
    if let Some(first) = errors.shown.iter().find(is_binary) {
        // In a binary file, line numbers mean little: one error is enough.
        let first = Note::of_fault(first.place, &first.fault);
        return invalid("it is not a text file".to_owned(), first.into());
    }
    ContentError::Invalid {
        why: count_of(errors),
        lines: errors.into(),
        is_other_format: format == FileFormat::Hosts && json_or_csv(file).is_some(),
    }
}

pub(super) fn count_of(errors: &ParseErrors) -> String {
    let rest = errors.unchecked_rest();
    match errors.total {
        1 => format!("1 line is not valid{rest}"),
        total => format!("{total} lines are not valid{rest}"),
    }
}

pub(super) const fn invalid(why: String, lines: Notes) -> ContentError {
    ContentError::Invalid {
        why,
        lines,
        is_other_format: false,
    }
}

/// A record of another program that is not imported, or only in part.
pub(super) fn omitted(LeftOut { line, record, why }: &LeftOut, take: Take) -> Note {
    let reason = match why {
        WhyLeftOut::Invalid(fault) => fault.reason(),
        WhyLeftOut::InvalidRecord(_) => "INVALID_RECORD",
        WhyLeftOut::NotAlone(_) => "CNAME_CONFLICT",
        WhyLeftOut::Disabled | WhyLeftOut::Ignores => "DISABLED",
        WhyLeftOut::Exists | WhyLeftOut::OtherTarget | WhyLeftOut::ReverseOfHost => "EXISTS",
        _ => "NOT_SUPPORTED",
    };
    let why = match take {
        Take::Hosts => chain(why),
        Take::Records | Take::All => why.beside_records(),
    };
    Note::new(Place::line(*line), reason, format!("`{record}`: {why}"))
}

/// Takes the invalid lines out of those that are left out.
pub(super) fn invalid_lines(migrated: &mut Migrated) -> Notes {
    let is_invalid = |one: &mut LeftOut| one.why.is_invalid();
    let lines: Vec<_> = migrated.left_out.extract_if(.., is_invalid).collect();
    migrated.left_out_total -= lines.len();
    let shown = lines
        .iter()
        .take(LISTED_MAX)
        .map(|line| omitted(line, Take::Records));
    Notes {
        shown: shown.collect(),
        total: lines.len(),
    }
}

/// Rejects a file with invalid records, unless they are skipped.
pub(super) fn skipped(lines: Notes, options: Options) -> Result<Notes, ContentError> {
    match (lines.total, options.invalid) {
        (0, _) | (_, Invalid::Skip) => Ok(lines),
        (1, Invalid::Reject) => Err(invalid("1 record is not valid".to_owned(), lines)),
        (total, Invalid::Reject) => Err(invalid(format!("{total} records are not valid"), lines)),
    }
}

/// The error of an exact import for a file with statements that may hold names, and that the reader has not understood.
pub(super) fn not_understood(migrated: &Migrated, take: Take) -> Option<ContentError> {
    let doubtful = || {
        migrated
            .left_out
            .iter()
            .filter(|it| it.why.may_hold_names())
    };
    let lines = Notes {
        shown: doubtful()
            .take(LISTED_MAX)
            .map(|it| omitted(it, take))
            .collect(),
        total: doubtful().count(),
    };
    (lines.total > 0).then_some(ContentError::NotUnderstood(lines))
}

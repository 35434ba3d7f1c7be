//! The value of `--from`: a format of this program, or another program.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use migrate::ImportFormat;

pub(super) fn parser() -> impl TypedValueParser<Value = ImportFormat> {
    let value = |format: ImportFormat| PossibleValue::new(format.as_str()).help(format.words());
    PossibleValuesParser::new(ImportFormat::all().map(value)).try_map(|name| name.parse())
}

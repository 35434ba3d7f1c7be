//! The text of a file, as all readers get it, and what its lines say about the format.

use hosts_formats::{ParseFault, plain_text};

use crate::readers::limits::CONFIG_BYTES_MAX;
use crate::readers::unreadable;

/// Decodes a file. Text that was copied from a web page has other spaces, which become plain ones, and characters without
/// width, which are removed. Inside a word they stay, so that such a name is reported.
pub fn decode(file: &[u8]) -> Result<String, (u32, ParseFault)> {
    let text = plain_text(file)?;
    let is_space = |c: char| !c.is_ascii() && c.is_whitespace() && !c.is_control();
    let has_no_width = |c: char| matches!(c, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}');
    if text.is_ascii() || !text.contains(|c| is_space(c) || has_no_width(c)) {
        return Ok(text);
    }
    let mut plain = String::with_capacity(text.len());
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        let is_in_word = plain.ends_with(|c: char| !c.is_ascii() || c.is_alphanumeric())
            && chars
                .peek()
                .is_some_and(|c| !c.is_ascii() || c.is_alphanumeric());
        match c {
            _ if has_no_width(c) && !is_in_word => {}
            _ if is_space(c) || c == '\u{feff}' => plain.push(' '),
            _ => plain.push(c),
        }
    }
    Ok(plain)
}

/// Rejects a TOML or YAML file that is too large.
pub fn check_config_size(bytes: usize) -> Result<(), (u32, ParseFault)> {
    if bytes <= CONFIG_BYTES_MAX {
        return Ok(());
    }
    let why = format!("the file is larger than {CONFIG_BYTES_MAX} bytes");
    Err(unreadable(1, &why))
}

/// How a line or section fits a format.
#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Fit {
    /// No other format has it.
    Distinctive,
    Valid,
    Odd,
}

/// Whether a text has a format: one of its parts is distinctive, and at most half of them are odd.
pub fn fits(parts: impl Iterator<Item = Fit>) -> bool {
    // Enough to tell that a large file has another format, without reading all of it.
    const ODD_LEAD_MAX: usize = 1000;
    let (mut valid, mut odd, mut is_distinctive) = (0, 0, false);
    for part in parts {
        is_distinctive |= part == Fit::Distinctive;
        match part {
            Fit::Odd if odd > valid + ODD_LEAD_MAX => return false,
            Fit::Odd => odd += 1,
            Fit::Distinctive | Fit::Valid => valid += 1,
        }
    }
    is_distinctive && odd <= valid
}

/// The lines that are neither blank nor comments, without their indentation.
pub fn statements(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().map(str::trim_start);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#'))
}

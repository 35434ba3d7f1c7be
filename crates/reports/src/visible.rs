//! Escapes characters that hide text or change its direction. A comment with U+202E would reverse the rest of its row.

/// The text with these characters as `\u{202e}`.
pub fn visible(text: String) -> String {
    if text.is_ascii() || !text.contains(is_invisible) {
        return text;
    }
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        match is_invisible(c) {
            true => shown.extend(c.escape_unicode()),
            false => shown.push(c),
        }
    }
    shown
}

/// Whether the character has no shape, or controls the direction of text. Joiners and variation selectors are not among
/// them: Persian, Indic scripts and emoji need those.
pub const fn is_invisible(c: char) -> bool {
    matches!(
        c,
        // Soft hyphen, Arabic letter mark, Mongolian vowel separator, zero width space, and direction marks.
        '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}' | '\u{200e}' | '\u{200f}'
        // Line and paragraph separators, embeddings and overrides.
        | '\u{2028}'..='\u{202e}'
        // Word joiner, invisible operators, isolates, and deprecated format characters.
        | '\u{2060}'..='\u{206f}'
        // Byte order mark, annotations, and tag characters.
        | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}'
    )
}

/// Escapes all control characters but line ends and tabs, and those of [`visible`]: text from a file or a node must not
/// control the terminal.
pub fn harmless(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c.is_control() && c != '\n' && c != '\t' || is_invisible(c) {
            true => out.extend(c.escape_default()),
            false => out.push(c),
        }
    }
    out
}

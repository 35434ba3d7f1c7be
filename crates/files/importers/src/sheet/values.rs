//! The meaning of single cells and titles, as people type them.

use hosts::limits::HOSTNAME_INPUT_BYTES_MAX;
use hosts::{Hostname, Mac, composed};

/// The host name for a description: `office-pc` for `Office PC`.
///
/// `None` for a cell that may be a list of names, a wildcard, a mistyped full name or the error of a formula.
pub(super) fn name_of_description(cell: &str) -> Option<Hostname> {
    if cell.len() > HOSTNAME_INPUT_BYTES_MAX || cell.starts_with('#') || is_placeholder(cell) {
        return None;
    }
    let cell = composed(cell).replace(['\'', '’'], "");
    let is_letter = |c: char| c.is_alphanumeric() || c == '_';
    let is_gap = |c: char| c.is_whitespace() || "-–—.:/&+#()[]\"“”".contains(c);
    let mut after_dots = cell.split('.').skip(1);
    let has_domain = after_dots.any(|rest| rest.starts_with(char::is_alphabetic));
    let is_description = cell.contains(char::is_alphabetic)
        && cell.chars().all(|c| is_letter(c) || is_gap(c))
        && !cell.contains("::")
        && mac(&cell).is_none();
    if has_domain || !is_description {
        return None;
    }
    let words: Vec<&str> = cell.split(is_gap).filter(|word| !word.is_empty()).collect();
    Hostname::parse(&words.join("-")).ok()
}

/// Whether a cell could name a device.
pub(super) fn is_name(cell: &str) -> bool {
    let is_flag = FLAGS.iter().any(|flag| flag.eq_ignore_ascii_case(cell));
    let is_valid = Hostname::parse(cell).is_ok() || name_of_description(cell).is_some();
    is_valid && !is_flag && cell.contains(char::is_alphabetic) && mac(cell).is_none()
}

/// The name in a cell, if it has a domain.
pub(super) fn full_name(cell: &str) -> Option<Hostname> {
    Hostname::parse(cell).ok().filter(has_domain)
}

pub(super) fn has_domain(name: &Hostname) -> bool {
    name.as_str().contains('.')
}

/// Whether a cell is empty, or stands for no value: `-`, `?`, `n/a`.
pub(super) fn is_placeholder(cell: &str) -> bool {
    cell.chars().all(|c| "-–—?*. ".contains(c)) || cell.eq_ignore_ascii_case("n/a")
}

/// Whether a cell says that there is no name, as a network scanner does with `Unknown` or `<none>`.
pub(super) fn is_no_name(cell: &str) -> bool {
    let word = cell.trim_matches(['<', '>', '(', ')', '[', ']']);
    is_placeholder(word)
        || word.eq_ignore_ascii_case("unknown")
        || word.eq_ignore_ascii_case("none")
}

/// Whether a cell says that the device has no fixed address. Any other text may be the error of a script.
pub(super) fn is_no_address(cell: &str) -> bool {
    is_placeholder(cell) || cell.eq_ignore_ascii_case("dhcp")
}

/// Whether a cell is empty or has words, and so is not even a mistyped address.
pub(super) fn is_remark(cell: &str) -> bool {
    let is_words = !cell.contains(char::is_numeric) || has_word(cell, &["dhcp"]);
    is_placeholder(cell) || (is_words && !cell.contains(['.', ':', '#']))
}

/// Reads a MAC address as six numbers, or as twelve digits in equal groups.
pub(super) fn mac(cell: &str) -> Option<Mac> {
    let groups = cell.split(|c: char| c.is_whitespace() || ":-.".contains(c));
    let groups: Vec<&str> = groups.collect();
    let width = groups.first()?.len();
    if groups.len() == 6 && groups.iter().all(|group| matches!(group.len(), 1 | 2)) {
        let octets: Vec<String> = groups.iter().map(|group| format!("{group:0>2}")).collect();
        return Mac::parse(&octets.concat()).ok();
    }
    // Four groups of three digits are an IPv4 address.
    if width % 2 == 1 || groups.iter().any(|group| group.len() != width) {
        return None;
    }
    Mac::parse(&groups.concat()).ok()
}

/// Whether a title has one of these lower-case words.
pub(super) fn has_word(title: &str, words: &[&str]) -> bool {
    let title = composed(title).to_lowercase();
    let mut own = title.split(|c: char| !c.is_alphanumeric());
    own.any(|word| words.contains(&word))
}

/// The letters and digits of a title, in lower case.
pub(super) fn title_key(title: &str) -> String {
    let title = composed(title).to_lowercase();
    title.replace(|c: char| !c.is_alphanumeric(), "")
}

/// The values of columns that describe a state.
const FLAGS: &[&str] = &[
    "yes", "no", "true", "false", "x", "[x]", "on", "off", "up", "down", "online", "offline",
    "static", "dhcp",
];

//! The line of /etc/hosts that gives the name of a Debian machine the address 127.0.1.1, which a resolver passes on to
//! devices. `dns connect` writes the address of the node there.

use hosts_formats::block::OWN_NAME_MARK;
use hosts_formats::block::{self, BEGIN, END};

/// The address that Debian writes.
pub const LOOPBACK: &str = "127.0.1.1";

/// The address and the first name of the line, also after its correction.
pub fn find(text: &str) -> Option<(&str, &str)> {
    let mut words = line(text)?.1.split_whitespace();
    words.next().zip(words.next())
}

/// Whether the line has one of these `names`, with any domain.
pub fn has_name(text: &str, names: &[&str]) -> bool {
    let first_label = |name: &str| name.split('.').next().map(str::to_ascii_lowercase);
    let wanted = Vec::from_iter(names.iter().map(|name| first_label(name)));
    let entry = line(text).and_then(|(_, line)| line.split('#').next());
    let mut present = entry.unwrap_or_default().split_whitespace().skip(1);
    present.any(|name| wanted.contains(&first_label(name)))
}

/// The text in which the line is a comment, with Debian's line for `name` below it; `None` without such a line.
pub fn with_name(text: &str, name: &str) -> Option<String> {
    let text = moved_back(text)?;
    let (start, line) = line(&text)?;
    let (before, rest) = text.split_at(start);
    let after = rest.strip_prefix(line)?;
    let entry = line.trim_end_matches(OWN_NAME_MARK);
    Some(format!(
        "{before}#{entry}{OF_OTHER_MACHINE}\n{LOOPBACK} {name}{after}"
    ))
}

const OF_OTHER_MACHINE: &str = " # disabled by router-hosts: the line of another machine";

/// The comment in the place of a line that has moved.
const MOVED: &str = "# router-hosts dns connect has moved the line of 127.0.1.1 to the end\n";

/// The text in which the line has this address, or else its first one; `None` without such a line.
///
/// The first line of an address gives its reverse name. So the line moves to the end if another one has the address.
pub fn with_address(text: &str, address: Option<&str>) -> Option<String> {
    if address.is_some() && address == line(text)?.1.split_whitespace().next() {
        return Some(text.to_owned());
    }
    rewritten(text, address)
}

/// The text with the corrected line at the end, if it had moved there in an `earlier` text; otherwise `None`.
pub fn in_order_of(text: &str, earlier: &str) -> Option<String> {
    let (address, _) = find(text)?;
    if address == LOOPBACK || !earlier.contains(MOVED) {
        return None;
    }
    rewritten(text, Some(address))
}

/// As [`with_address`], but also moves a line that already has the address.
fn rewritten(text: &str, address: Option<&str>) -> Option<String> {
    let text = moved_back(text)?;
    let (start, line) = line(&text)?;
    let (before, rest) = text.split_at(start);
    let after = rest.strip_prefix(line)?;
    let names = line.trim_end_matches(OWN_NAME_MARK);
    let names = names.trim_start_matches(|c: char| !c.is_whitespace());
    let Some(address) = address else {
        return Some(format!("{before}{LOOPBACK}{names}{after}"));
    };

    let new = format!("{address}{names}{OWN_NAME_MARK}");
    let has_address = |other: &str| other.split_whitespace().next() == Some(address);
    if !text.lines().any(has_address) {
        return Some(format!("{before}{new}{after}"));
    }
    let (spaces, below) = after.split_once('\n').unwrap_or((after, ""));
    let gap = if below.is_empty() || below.ends_with('\n') {
        ""
    } else {
        "\n"
    };
    Some(format!("{before}{MOVED}{below}{gap}{new}{spaces}\n"))
}

/// The file with a new block around `rendering`.
pub fn with_block(file: &[u8], rendering: &[u8]) -> Vec<u8> {
    let (above, below) = split_for_block(file);
    let mut bytes = block::append(above, rendering);
    bytes.extend_from_slice(below);
    bytes
}

/// Splits a file where a new block belongs: above a line that has moved, or else at the end.
fn split_for_block(file: &[u8]) -> (&[u8], &[u8]) {
    if let Ok(text) = str::from_utf8(file)
        && text.contains(MOVED)
        && let Some((start, own)) = line(text)
        && own.ends_with(OWN_NAME_MARK)
    {
        return file.split_at(start);
    }
    (file, b"")
}

/// The text with the line in its original place.
fn moved_back(text: &str) -> Option<String> {
    let (before, rest) = text.split_at(line(text)?.0);
    if !before.contains(MOVED) {
        return Some(text.to_owned());
    }
    let (own, after) = rest.split_once('\n').unwrap_or((rest, ""));
    Some(before.replacen(MOVED, &format!("{own}\n"), 1) + after)
}

/// The first such line outside of the node's block, without its end, and its offset.
fn line(text: &str) -> Option<(usize, &str)> {
    let (mut start, mut is_inside) = (0, false);
    for whole in text.split_inclusive('\n') {
        let line = whole.trim_end();
        is_inside = line == BEGIN || (is_inside && line != END);
        let is_loopback = line.split(char::is_whitespace).next() == Some(LOOPBACK);
        if !is_inside && (is_loopback || line.ends_with(OWN_NAME_MARK)) {
            return Some((start, line));
        }
        start += whole.len();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_address_of_the_own_line_changes_and_it_returns() {
        let block = format!("{BEGIN}\n127.0.1.1 a.lan\n{END}\n");
        assert_eq!(with_address(&block, Some("10.0.0.2")), None);
        let before =
            format!("# 127.0.1.1 b\n127.0.1.10 c\n{block}127.0.1.1\tattic.lan attic # x\r\n::1 d");
        let first = with_address(&before, Some("10.0.0.2")).unwrap();
        let moved = with_address(&first, Some("10.0.0.3")).unwrap();
        assert_eq!(find(&moved), Some(("10.0.0.3", "attic.lan")));
        assert_eq!(with_address(&moved, None), Some(before));
    }

    #[test]
    fn the_line_of_another_machine_stays_as_a_comment() {
        let of_attic = format!("10.0.0.2 Attic.lan nas # shed{OWN_NAME_MARK}\n::1 d\n");
        assert!(has_name(&of_attic, &["shed", "attic"]));
        assert!(!has_name(&of_attic, &["shed"]));

        let of_shed = with_name(&of_attic, "shed").unwrap();
        let comment = format!("#10.0.0.2 Attic.lan nas # shed{OF_OTHER_MACHINE}");
        assert_eq!(of_shed, format!("{comment}\n127.0.1.1 shed\n::1 d\n"));
        assert_eq!(find(&of_shed), Some((LOOPBACK, "shed")));
    }
}

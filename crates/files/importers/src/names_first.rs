//! Lists in which each line has names and then their address: `nas.lan 10.0.0.5`.

use hosts::{Address, Hostname, sort};
use hosts_formats::{FileFormat, Invalid, parse};

use entries::readers::limits::NAMES_MAX;
use entries::readers::records::{Records, WhyLeftOut};

/// Whether one line is valid, and all have this order but one that is no line of a hosts file or of CSV. The lines of
/// `resolv.conf` have this order, too.
pub(crate) fn recognises(text: &str) -> bool {
    let (mut valid, mut odd, mut has_dot) = (0, 0, false);
    for (_, text) in entries(text) {
        let (names, address, _) = split(text);
        let first = text.split_whitespace().next().unwrap_or_default();
        // A cell with blanks is an invalid name. Without a separator, the words may be a command.
        let is_cells = text.contains([',', ';', '\t']);
        if first == "nameserver" || Address::parse(first).is_ok() {
            return false;
        } else if !is_address(address) || names.is_empty() || !is_cells && !are_names(&names) {
            odd += 1;
            if odd > 1
                || is_address(first)
                || parse(FileFormat::Csv, text.as_bytes(), Invalid::Skip).is_ok()
            {
                return false;
            }
        } else if are_names(&names)
            && Address::parse(address).is_ok()
            && names.iter().all(|name| Hostname::parse(name).is_ok())
        {
            valid += 1;
            has_dot |= names.iter().any(|name| name.contains('.'));
        }
    }
    // Many configurations have one line such as `HostName 10.0.0.5`.
    valid > odd || has_dot
}

/// With `is_named`, the user has named the format, so several words need no dots to be names.
pub(crate) fn records(text: &str, is_named: bool) -> Records {
    let mut records = Records::default();
    for (line, text) in entries(text) {
        if records.is_rejected() {
            break;
        }
        let (mut names, address, comment) = split(text);
        let other_family = names
            .pop_if(|it| Address::parse(it).is_ok() && it.contains(':') != address.contains(':'));
        if is_address(address) && are_names(&names) || is_named && may_be_entry(text) {
            for address in other_family.into_iter().chain([address]) {
                records.host(line, address, &names, Some(comment));
            }
        } else if may_be_entry(text) {
            records.leave_out(line, text, WhyLeftOut::Syntax(SHORT_NAMES));
        } else {
            records.leave_out(line, text, NO_ENTRY);
        }
    }
    records
}

/// The first line that is an entry only if the user names the format.
pub(crate) fn line_with_short_names(text: &str) -> Option<u32> {
    let found = entries(text).find(|(_, it)| may_be_entry(it) && !are_names(&split(it).0));
    found.map(|(line, _)| line)
}

/// Whether a line has words before an address, and is neither a command nor has a cell with blanks before a tab.
fn may_be_entry(line: &str) -> bool {
    let (names, address, _) = split(line);
    let text = line.split('#').next().unwrap_or_default().trim();
    let mut cells = text.rsplit('\t').skip(1);
    is_address(address)
        && names.first().is_some_and(|first| !COMMANDS.contains(first))
        && !cells.any(|cell| cell.trim().contains(char::is_whitespace))
}

/// The first words of commands of routers that define a name.
const COMMANDS: [&str; 6] = ["add", "dns", "ip", "ipv6", "set", "uci"];

pub(crate) const SHORT_NAMES: &str = "several names before an address need dots: if each word is a name, import the file with `--from names-first`";

const NO_ENTRY: WhyLeftOut =
    WhyLeftOut::Syntax("it is not one name, or several with dots, and then an address");

/// Whether a word is meant as an address, possibly with a typing error.
pub(crate) fn is_address(word: &str) -> bool {
    let numbers = word.split('.').filter(|part| part.parse::<u16>().is_ok());
    word.contains("::") || Address::parse(word).is_ok() || numbers.count() > 2
}

/// Whether words are names, and no sentence: one, or several that have a dot or are the first label of one that has.
fn are_names(words: &[&str]) -> bool {
    let labels = words
        .iter()
        .filter_map(|word| Some(word.split_once('.')?.0.to_lowercase()));
    words.len() < 2 || {
        let labels = sort::set(labels);
        words
            .iter()
            .all(|word| word.contains('.') || labels.contains(&word.to_lowercase()))
    }
}

/// The lines with their numbers, without empty ones, comments and a title.
fn entries(text: &str) -> impl Iterator<Item = (u32, &str)> {
    let lines = (1..).zip(text.lines());
    let mut lines = lines.filter(|(_, it)| !split(it).1.is_empty()).peekable();
    lines.next_if(|(_, line)| is_title(line));
    lines
}

/// Whether a line is like `Name  IP`. With another separator than spaces, it begins a CSV file.
fn is_title(line: &str) -> bool {
    let last = split(line).1.rsplit('-').next().unwrap_or_default();
    let is_last = |word: &&str| word.eq_ignore_ascii_case(last);
    !line.contains([',', ';', '\t']) && ["ip", "address", "adresse"].iter().any(is_last)
}

/// The names, the address and the comment of a line. A comma or semicolon follows exactly one name: a cell with spaces,
/// or a further cell, may be a description.
fn split(line: &str) -> (Vec<&str>, &str, &str) {
    let (text, comment) = line.split_once('#').unwrap_or((line, ""));
    let text = text.trim_end().trim_end_matches([',', ';']);
    if let Some((name, address)) = text.rsplit_once([',', ';']) {
        return (vec![name.trim()], address.trim(), comment);
    }
    let mut words = text.split_whitespace();
    let address = words.next_back().unwrap_or_default();
    (words.take(NAMES_MAX).collect(), address, comment)
}

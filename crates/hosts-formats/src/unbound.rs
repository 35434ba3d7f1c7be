//! The words of a line in the settings of Unbound (`unbound.conf(5)`).

/// The parts of a file.
pub const CLAUSES: [&str; 13] = [
    "auth-zone",
    "cachedb",
    "dnscrypt",
    "dnstap",
    "dynlib",
    "forward-zone",
    "ipset",
    "python",
    "remote-control",
    "rpz",
    "server",
    "stub-zone",
    "view",
];

/// The key at the start of `key: values`, and the rest of the line.
pub fn attribute(line: &str) -> Option<(&str, &str)> {
    let line = line.trim_start();
    let is_key = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let (key, rest) = line.split_at(line.find(|c| !is_key(c))?);
    let rest = rest.strip_prefix(':')?;
    // An IPv6 address begins with digits and a colon, too.
    (!key.bytes().all(|b| b.is_ascii_hexdigit())).then_some((key, rest))
}

/// The next value with its quotes, and the rest of the line. A `#` begins a comment only after a blank.
pub fn value(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start();
    let end = match text.chars().next()? {
        '#' => return None,
        quote @ ('"' | '\'') => {
            let mut is_escaped = false;
            let end = text.get(1..)?.find(|c| {
                let protected = std::mem::take(&mut is_escaped);
                is_escaped = !protected && c == '\\';
                !protected && c == quote
            });
            end.map(|end| end + 2)
        }
        _ => text.find(char::is_whitespace),
    };
    Some(text.split_at(end.unwrap_or(text.len())))
}

/// A value without its quotes.
pub fn without_quotes(value: &str) -> &str {
    // The data of a TXT record has quotes of the other kind.
    let inner = |quote| {
        value
            .strip_prefix(quote)?
            .strip_suffix(quote)
            .filter(|inner| inner.contains(' '))
    };
    inner('\'').unwrap_or_else(|| value.trim_matches(['"', '\'']))
}

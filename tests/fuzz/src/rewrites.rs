//! AdGuard Home's list of DNS rewrites: what a node reads from a row, it also reads from its own spelling of that row.

use resolving::adguard::{Login, Row, rows};

/// Reads the input as a reply, and as a login.
pub fn run(bytes: &[u8]) {
    let login = Login::parse(&String::from_utf8_lossy(bytes));
    assert!(login.is_none() || bytes.contains(&b':'));
    let Ok(list) = rows::parse(bytes) else {
        return;
    };
    assert!(bytes.trim_ascii().starts_with(b"["));
    for row in &list {
        if let Some(entry) = row.entry() {
            assert_eq!(Row::from(entry).entry(), row.entry());
            assert_eq!(row.marker(), None);
        }
        if let Some(marker) = row.marker() {
            assert_eq!(Row::from(marker).domain, row.domain);
        }
    }
    assert!(rows::shareable(&list, &[]).len() <= list.len());
}

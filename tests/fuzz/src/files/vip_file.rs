//! The file of the virtual addresses: an accepted one is written and read without a change, and no interface can change
//! the form of the configuration of keepalived.

use vip::{ADDRESSES_MAX, parse, text};

/// Parses the input as `vip.toml`.
pub fn run(bytes: &[u8]) {
    let Ok(all) = parse(&String::from_utf8_lossy(bytes)) else {
        return;
    };
    assert!(all.len() <= ADDRESSES_MAX);
    for vip in &all {
        let is_plain = |c: char| c.is_ascii_graphic() && !"\"'{}#!$/\\".contains(c);
        assert!(vip.interface.chars().all(is_plain), "{vip:?}");
    }
    assert_eq!(parse(&text(&all).unwrap()), Ok(all));
}

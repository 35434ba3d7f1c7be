//! Our own parser finds every name of the published file with its own addresses and no others.

use std::fs;

use super::samples::{Answers, assert_finds, expected, publish, sets, system};
use super::support::History;
use hosts_formats::{block, hosts_file};
use publish::Mode;

#[test]
fn our_own_parser_reads_back_what_was_published() {
    for (set, text) in sets() {
        let history = History::of_lines(&text);
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("hosts");
        fs::write(&path, system()).unwrap();
        publish(&path, Mode::Block, &history);
        let file = fs::read(&path).unwrap();
        let inside = block::find(&file).unwrap().unwrap().inside;
        let mut found = Answers::new();
        for row in hosts_file::parse(inside).unwrap().rows {
            for name in row.host.names() {
                let addresses = found.entry(name.as_str().to_owned()).or_default();
                addresses.insert(row.host.address().unwrap().ip());
            }
        }
        assert_eq!(found.len(), expected(&history).len());
        assert_finds(set, &found, &expected(&history));
    }
}

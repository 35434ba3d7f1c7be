//! Hosts files: an import and a rendering keep the addresses of all names, and the first name of each address.

use std::collections::{BTreeMap, BTreeSet};

use hosts::limits::{RENDERED_LINE_BYTES_MAX, RENDERED_NAMES_MAX};
use hosts::{Data, Hostname, Projection, RenderOptions};
use hosts_formats::{FileFormat, Invalid, Parsed, hosts_file, parse, render};

use crate::round_trip::{
    check_encodings, check_error, check_skipped, exported, imported, is_of_localhost,
};

/// Imports a file, and renders it with and without comments.
pub fn run(bytes: &[u8]) {
    if let Some(header) = render::header(bytes) {
        assert!(bytes.starts_with(b"# router-hosts revision "), "{header:?}");
    }
    let valid_lines = parse(FileFormat::Hosts, bytes, Invalid::Skip);
    let parsed = match hosts_file::parse(bytes) {
        Ok(parsed) => parsed,
        Err(errors) => {
            if let Ok(parsed) = valid_lines {
                check_names(&parsed);
            }
            return check_skipped(bytes, FileFormat::Hosts, &errors);
        }
    };
    assert_eq!(valid_lines.as_ref(), Ok(&parsed));
    check_names(&parsed);
    for warning in &parsed.warnings {
        check_error(&warning.kind);
    }
    check_encodings(bytes, FileFormat::Hosts, &parsed);
    let hosts = imported(&parsed.rows);
    assert!(hosts.is_empty() == parsed.rows.iter().all(is_of_localhost));
    for comments in [false, true] {
        check_rendering(&hosts, comments);
    }
    let file = exported(&hosts, FileFormat::Hosts);
    assert!(file.is_empty() || render::verify(&file));
}

/// Checks that a name of an address belongs to one host.
fn check_names(parsed: &Parsed) {
    let mut names = BTreeSet::new();
    for row in &parsed.rows {
        for name in row.host.names() {
            assert!(names.insert((row.host.data.clone(), name)), "{name}");
        }
    }
}

/// Checks that a rendering follows the format and gives the same names and addresses when it is read.
pub(crate) fn check_rendering(hosts: &Projection, comments: bool) {
    let options = RenderOptions {
        comments,
        cluster: Some(7),
    };
    let bytes = render::render(hosts, &options);
    assert!(render::verify(&bytes));
    assert_eq!(bytes, render::render(&hosts.clone(), &options));
    let text = std::str::from_utf8(&bytes).unwrap();
    assert!(text.ends_with('\n') && !text.contains('\r'));
    for line in text.lines() {
        assert!(line.len() <= RENDERED_LINE_BYTES_MAX, "{line}");
        assert!(!line.contains(|c: char| c.is_control()), "{line:?}");
        let names = line
            .split('#')
            .next()
            .unwrap()
            .split(' ')
            .filter(|field| !field.is_empty());
        assert!(names.count() <= 1 + RENDERED_NAMES_MAX, "{line}");
    }
    let read = hosts_file::parse(&bytes).unwrap();
    assert_eq!(
        read.warnings_total,
        read.warnings.len().max(read.warnings_total)
    );
    let again = imported(&read.rows);
    assert_eq!(pairs(&again), pairs(hosts));
    let rendered = render::render(&again, &options);
    let rendered = std::str::from_utf8(&rendered).unwrap();
    assert_eq!(reverse_names(rendered), reverse_names(text));
}

/// The first name of each address, which is the answer to a reverse lookup.
fn reverse_names(text: &str) -> BTreeMap<&str, &str> {
    let mut names = BTreeMap::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        let mut words = line.split(' ');
        let (address, name) = (words.next().unwrap(), words.next().unwrap());
        names.entry(address).or_insert(name);
    }
    names
}

/// All pairs of address and name of the enabled hosts.
fn pairs(hosts: &Projection) -> BTreeSet<(Data, Hostname)> {
    let enabled = hosts.hosts().filter(|host| host.enabled);
    enabled
        .flat_map(|host| host.names().map(|name| (host.data.clone(), name.clone())))
        .collect()
}

//! Finds the settings that give a resolver names from a source that the importers do not read.

use dnsmasq::{Key, Line};
use hosts_formats::unbound::{Clause, Directive, Reader, Statement};

use super::{Remark, SettingsFile, Syntax, shown};
use crate::readers::left_out::is_of_node;

/// One remark for each such setting in `files`.
pub fn unread_sources(files: &[SettingsFile]) -> Vec<Remark> {
    let mut remarks = Vec::new();
    for file in files.iter().filter(|file| !file.is_ours()) {
        match file.syntax {
            Syntax::Dnsmasq => remarks.extend(of_dnsmasq(file)),
            Syntax::Unbound => remarks.extend(of_unbound(file)),
            Syntax::Hosts | Syntax::DhcpHosts | Syntax::Ethers | Syntax::PiHole | Syntax::Uci => {}
        }
    }
    remarks
}

fn of_dnsmasq(file: &SettingsFile) -> Vec<Remark> {
    let mut remarks = Vec::new();
    for (number, text) in (1..).zip(file.text.lines()) {
        if Line::parse(text).is_some_and(|line| Key::of(&line.name) == Key::ConfScript) {
            remarks.push(remark(file, number, text, SCRIPT));
        }
    }
    remarks
}

fn of_unbound(file: &SettingsFile) -> Vec<Remark> {
    let mut reader = Reader::default();
    let mut statements = Vec::new();
    for (number, text) in (1..).zip(file.text.lines()) {
        let mut found = reader.line(number, text).statements;
        // Block lists have millions of statements in the server clause.
        found.retain(|statement| matches!(statement.clause, Clause::AuthZone | Clause::View));
        statements.append(&mut found);
    }

    let mut remarks = Vec::new();
    for clause in statements.chunk_by(|_, next| next.directive() != Directive::Clause) {
        for statement in clause {
            let text = statement.to_string();
            let why = match (statement.clause, statement.directive()) {
                (_, Directive::ZoneFile(path) | Directive::Include(path)) if is_of_node(path) => {
                    continue;
                }
                (Clause::AuthZone, Directive::ZoneFile(_)) if !clause.iter().any(is_of_copy) => {
                    ZONE_FILE
                }
                (Clause::View, Directive::Include(_)) if !text.starts_with("include-toplevel") => {
                    VIEW
                }
                _ => continue,
            };
            remarks.push(remark(file, statement.line, &text, why));
        }
    }
    remarks
}

/// Whether the statement shows that its `auth-zone` is the copy of another server's zone, as that of the root.
fn is_of_copy(statement: &Statement) -> bool {
    match statement.directive() {
        Directive::Name(zone) => zone == ".",
        Directive::Other { key, .. } => matches!(key, "primary" | "master" | "url"),
        _ => false,
    }
}

fn remark(file: &SettingsFile, line: u32, text: &str, why: &str) -> Remark {
    Remark {
        path: file.path.clone(),
        line,
        text: shown(text),
        why: why.to_owned(),
    }
}

const SCRIPT: &str = "router-hosts runs no script, and so lacks any names that this one prints";
const ZONE_FILE: &str = "only `router-hosts import` reads the names of a zone file";
const VIEW: &str = "the names in the files of a view are only for some clients";

#[cfg(test)]
mod tests {
    use super::super::own_rows;
    use super::*;

    /// The lines that the follower reports.
    fn reported(syntax: Syntax, text: &str) -> Vec<u32> {
        let files = [SettingsFile {
            path: "/etc/settings".to_owned(),
            syntax,
            text: text.to_owned(),
            is_writable: true,
        }];
        let local = own_rows(&files).unwrap().local;
        local.iter().map(|remark| remark.line).collect()
    }

    #[test]
    fn a_zone_file_is_reported_unless_its_zone_is_a_copy() {
        let zone = "auth-zone:\n name: home.example.com\n zonefile: /etc/unbound/home.zone\n";
        assert_eq!(reported(Syntax::Unbound, zone), [3]);
        let with_copy = format!("{zone} primary: 10.0.0.2\n{zone}");
        assert_eq!(reported(Syntax::Unbound, &with_copy), [7]);
        for other in [
            "auth-zone:\n name: \".\"\n zonefile: root.zone\n",
            "rpz:\n name: ads\n zonefile: ads.zone\n",
        ] {
            assert!(reported(Syntax::Unbound, other).is_empty(), "{other}");
        }
    }

    #[test]
    fn a_script_and_the_files_of_a_view_are_reported() {
        let script = "domain=lan\nconf-script=/usr/local/bin/names\n";
        assert_eq!(reported(Syntax::Dnsmasq, script), [2]);
        let view =
            "view:\n name: guests\n include: /etc/guests.conf\ninclude-toplevel: /etc/more.conf\n";
        assert_eq!(reported(Syntax::Unbound, view), [3]);
    }
}

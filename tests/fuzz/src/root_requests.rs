//! What a node sends to its root service: no accepted input puts a line of another kind into a file.
//!
//! The judges are the readers of the resolvers' own formats, and not the parsers of the service.

use std::net::IpAddr;

use dnsmasq::{Key, Line};
use hosts_formats::block;
use hosts_formats::unbound::Reader;
use pihole::{Document, HOSTS};
use publish::outputs::{FileKind, check};
use publish::root::message;
use publish::unbound::Command;
use resolving::sharing::pihole_files;

/// Takes the input as a request, and as the content of each kind of file and command.
pub fn run(bytes: &[u8]) {
    if let Ok(request) = message::read_request(&mut &*bytes) {
        let mut sent = Vec::new();
        message::write_request(&mut sent, &request, &|out| out.write_all(bytes)).unwrap();
        let mut input = sent.as_slice();
        // Escapes can make the head too long.
        if let Ok(received) = message::read_request(&mut input) {
            assert_eq!(received, request);
            assert_eq!(
                message::read_body(&mut input, bytes.len() as u64).unwrap(),
                bytes
            );
        }
    }
    for output in FileKind::ALL {
        if check(output, &[bytes]).is_ok() {
            judge_file(output, str::from_utf8(bytes).unwrap());
        }
    }
    let text = String::from_utf8_lossy(bytes);
    let lines = Vec::from_iter(text.split('|').map(str::to_owned));
    judge_commands(&lines);
    judge_rows(&lines);
}

fn judge_file(output: FileKind, text: &str) {
    let file = block::append(b"", text.as_bytes());
    assert_eq!(block::find(&file).unwrap().unwrap().inside, text.as_bytes());
    assert!(!text.contains(|letter: char| letter.is_control() && letter != '\n'));

    let mut unbound = Reader::default();
    for (number, line) in (1..).zip(text.lines()) {
        if line.starts_with('#') {
            continue;
        }
        match output {
            FileKind::Hosts | FileKind::Leases => {
                let mut words = line.split('#').take(1).flat_map(str::split_whitespace);
                words.next().unwrap().parse::<IpAddr>().unwrap();
                assert!(
                    words.all(|name| !name.eq_ignore_ascii_case("localhost")),
                    "{line}"
                );
            }
            FileKind::Servers => assert_eq!(Line::parse(line).unwrap().name, "server"),
            FileKind::Records => {
                let key = Key::of(&Line::parse(line).unwrap().name);
                assert!(
                    matches!(
                        key,
                        Key::Server | Key::Address | Key::Cname | Key::Record(_)
                    ),
                    "{line}"
                );
                assert!(line.len() < 1024, "dnsmasq would split it");
            }
            FileKind::Reservations => {
                let is_plain = |byte: u8| byte.is_ascii_hexdigit() || b":,.".contains(&byte);
                assert!(
                    line.bytes().all(is_plain) && line.split(',').count() == 2,
                    "{line}"
                );
            }
            FileKind::LocalData => {
                for statement in unbound.line(number, line).statements {
                    let text = statement.to_string();
                    assert!(
                        text.starts_with("local-") || text.starts_with("server:"),
                        "{line}"
                    );
                }
            }
        }
    }
}

fn judge_commands(lines: &[String]) {
    for command in [
        Command::AddZones,
        Command::RemoveZones,
        Command::AddData,
        Command::RemoveData,
    ] {
        if let Some(request) = command.request(lines) {
            assert_eq!(request.lines().count(), lines.len() + 2);
            assert_eq!(request.find('\x04'), Some(request.len() - 2));
        }
    }
}

fn judge_rows(rows: &[String]) {
    let before = "[dns]\n  hosts = []\n[misc]\n  dnsmasq_lines = []\n";
    let Ok(after) = pihole_files::with_rows(before, rows) else {
        return;
    };
    let document = Document::parse(&after).unwrap();
    assert_eq!(document.list(HOSTS), rows);
    assert_eq!(document.with_rows(&[]).unwrap(), before);
    for row in rows {
        assert!(!row.contains('\n'));
        row.split(' ').next().unwrap().parse::<IpAddr>().unwrap();
    }
}

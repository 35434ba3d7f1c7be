use super::*;
use crate::unbound::Command;
use dns::local_data::{self, ended_line, exception_line, outdated_line, redirect_lines};
use hosts::{Projection, RenderOptions};

fn is_accepted(output: FileKind, lines: &str) -> bool {
    let header = match output {
        FileKind::Hosts => render::render(&Projection::default(), &RenderOptions::default()),
        FileKind::LocalData => local_data::HEADER.into(),
        _ => Vec::new(),
    };
    // The parts need not end with their lines.
    let (first, second) = lines.as_bytes().split_at(lines.len() / 2);
    check(output, &[&header, first, second]).is_ok()
}

#[test]
fn each_kind_of_file_takes_its_own_lines_and_none_of_another_kind() {
    let local_data = [
        outdated_line("old.lan"),
        local_data::lines_of("nas.lan", &["nas.lan. 60 IN A 10.0.0.7".into()], true),
        local_data::lines_of(
            "nas.lan",
            &[r"nas.lan. 60 IN TYPE16 \# 2 0161".into()],
            false,
        ),
        redirect_lines("ci.lan"),
        exception_line("a.ci.lan"),
        ended_line("dev.lan"),
    ];
    let samples = [
        (
            FileKind::Hosts,
            "10.0.0.7 nas.lan nas # the NAS\nfd00::7 nas.lan\n".to_owned(),
        ),
        (
            FileKind::Leases,
            "# Names of DHCP devices.\n10.0.0.9 tv.lan tv\n".to_owned(),
        ),
        (
            FileKind::Servers,
            "server=/**.ci.lan/127.0.0.1#5300 # covers an address line\nserver=/*.nas.lan/#\n"
                .to_owned(),
        ),
        (
            FileKind::Records,
            "address=/*.ci.lan/10.0.0.9\nsrv-host=_a._tcp.lan,nas.lan,80,0,0\n".to_owned(),
        ),
        (
            FileKind::Reservations,
            "02:00:00:00:00:07,10.0.0.7\n".to_owned(),
        ),
        (FileKind::LocalData, local_data.concat()),
    ];
    for (kind, lines) in &samples {
        for output in FileKind::ALL {
            // The records of OpenWrt are followed by the routes.
            let is_expected =
                output == *kind || (output, *kind) == (FileKind::Records, FileKind::Servers);
            assert_eq!(
                is_accepted(output, lines),
                is_expected,
                "{output:?}: {lines}"
            );
        }
    }
}

#[test]
fn a_setting_and_an_answer_for_localhost_are_refused() {
    let long_comment = format!("10.0.0.7 nas.lan # {}10.0.0.8 localhost\n", " ".repeat(500));
    for (output, lines) in [
        (FileKind::Hosts, "10.0.0.7 nas.lan localhost\n"),
        (
            FileKind::Hosts,
            "10.0.0.7 nas.lan # a\r10.0.0.8 localhost\n",
        ),
        (FileKind::Hosts, &long_comment),
        (FileKind::Hosts, "10.0.0.7 nas.lan"),
        (FileKind::Hosts, "10.0.0.7 nas.lan# a\n"),
        (FileKind::Hosts, "10.0.0.7 nas.lan #a\n"),
        (FileKind::Hosts, "10.0.0.7 NAS.lan\n"),
        (FileKind::Hosts, "10.0.0.7 ip6-loopback # a\n"),
        (FileKind::Leases, "# BEGIN router-hosts\n"),
        (FileKind::Servers, "server=/localhost/10.0.0.7\n"),
        (FileKind::Servers, "server=/a.lan/1|w x\n"),
        (FileKind::Records, "dhcp-script=/tmp/x\n"),
        (FileKind::Records, "cname=localhost,nas.lan\n"),
        (
            FileKind::Reservations,
            "02:00:00:00:00:07,10.0.0.7,ignore\n",
        ),
        (
            FileKind::LocalData,
            "local-data: \"a.lan. 60 IN A 10.0.0.7\" username: \"root\"\n",
        ),
        (
            FileKind::LocalData,
            "local-zone-override: \"a.lan.\" ::/0 redirect chroot: \"\"\n",
        ),
        (
            FileKind::LocalData,
            "local-data: \"localhost. 60 IN A 10.0.0.7\"\n",
        ),
    ] {
        assert!(!is_accepted(output, lines), "{output:?}: {lines}");
    }
}

#[test]
fn a_refusal_names_the_same_line_wherever_the_parts_end() {
    let good = "10.0.0.7 nas.lan\n".as_bytes();
    for bad in [b"10.0.0.8 n\xe4s.lan\n".as_slice(), b"10.0.0.8 localhost\n"] {
        let file = [good, good, bad, good].concat();
        for size in 1..=file.len() {
            let parts = Vec::from_iter(file.chunks(size));
            let refusal = check(FileKind::Leases, &parts).unwrap_err().to_string();
            assert!(refusal.starts_with("line 3 "), "{size}: {refusal}");
        }
    }
}

#[test]
fn a_line_for_unbound_cannot_end_its_command() {
    let request = |command: Command, line: &str| command.request(&[line.to_owned()]);
    let expected = "UBCT1 local_zones\na.lan. static\n\x04\n";
    assert_eq!(
        request(Command::AddZones, "a.lan. static").unwrap(),
        expected
    );
    assert_eq!(
        request(Command::AddData, "a.lan. A 10.0.0.7\n\x04\nUBCT1 stop"),
        None
    );
    assert_eq!(request(Command::AddData, "LocalHost. A 10.0.0.7"), None);
    assert_eq!(request(Command::Status, "stop"), None);
}

//! Teleporter archives of Pi-hole.

use std::io::Write;

use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder};
use importers::Program;
use rawzip::{CompressionMethod, ZipArchiveWriter};

use crate::{read, rejected};

pub(crate) fn zip(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = Vec::new();
    let mut archive = ZipArchiveWriter::new(&mut zip);
    for (path, content) in files {
        let file = archive.new_file(path);
        let (mut entry, config) = file
            .compression_method(CompressionMethod::DEFLATE)
            .start()
            .unwrap();
        let mut writer = config.wrap(DeflateEncoder::new(&mut entry, Compression::fast()));
        writer.write_all(content).unwrap();
        let (encoder, descriptor) = writer.finish().unwrap();
        encoder.finish().unwrap();
        entry.finish(descriptor).unwrap();
    }
    archive.finish().unwrap();
    zip
}

pub(crate) fn tar_gz(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut tar = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (path, content) in files {
        let mut header = tar::Header::new_ustar();
        header.set_size(content.len().try_into().unwrap());
        header.set_mode(0o644);
        tar.append_data(&mut header, path, *content).unwrap();
    }
    tar.into_inner().unwrap().finish().unwrap()
}

#[test]
fn an_archive_of_version_6_is_read_like_its_configuration() {
    let toml = include_str!("../samples/pihole.toml");
    let archive = zip(&[
        ("etc/pihole/gravity.db", b"SQLite format 3\0"),
        ("etc/hosts", b"127.0.0.1\tlocalhost\n::1 ip6-localhost\n192.168.1.2 pi.home.lan # itself\n127.0.1.1 pi\n"),
        ("etc/dnsmasq.d/99-old.conf", b"host-record=old.lan,10.0.0.1\n"),
        ("etc/pihole/pihole.toml", toml.as_bytes()),
    ]);
    assert_eq!(importers::detect(&archive), Some(Program::PiHole));
    let (hosts, left_out) = read(Program::PiHole, archive);
    let (mut expected, expected_left_out) = read(Program::PiHole, toml);
    expected.push("192.168.1.2 pi.home.lan # itself".into());
    assert_eq!((hosts, left_out), (expected, expected_left_out));
}

#[test]
fn an_archive_of_version_5_has_several_files() {
    let archive = tar_gz(&[
        ("adlist.json", b"[]"),
        (
            "custom.list",
            b"192.168.1.10 nas.home.lan\n192.168.1.20 printer\n",
        ),
        (
            "dnsmasq.d/01-pihole.conf",
            b"addn-hosts=/etc/pihole/local.list\nexpand-hosts\nserver=9.9.9.9\n",
        ),
        (
            "dnsmasq.d/02-pihole-dhcp.conf",
            b"dhcp-authoritative\ndomain=home.lan\n",
        ),
        (
            "dnsmasq.d/05-pihole-custom-cname.conf",
            b"cname=photos.home.lan,nas.home.lan\n",
        ),
    ]);
    assert_eq!(importers::detect(&archive), Some(Program::PiHole));
    let (hosts, left_out) = read(Program::PiHole, archive);
    assert_eq!(
        hosts,
        [
            "192.168.1.10 nas.home.lan photos.home.lan",
            "192.168.1.20 printer.home.lan printer"
        ]
    );
    assert!(left_out.is_empty(), "{left_out:?}");
}

#[test]
fn other_archives_are_not_taken() {
    let spreadsheet = zip(&[("xl/workbook.xml", b"<workbook/>")]);
    let backup = tar_gz(&[("etc/config/dhcp", b"config domain\n")]);
    for archive in [spreadsheet, backup] {
        assert_eq!(importers::detect(&archive), None);
        let (_, message) = rejected(Program::PiHole, archive);
        assert!(message.contains("no file of Pi-hole"), "{message}");
    }
    let damaged = &zip(&[("custom.list", b"10.0.0.5 nas.lan")])[..40];
    let (_, message) = rejected(Program::PiHole, damaged);
    assert!(
        message.starts_with("the archive cannot be read"),
        "{message}"
    );
}

#[test]
fn version_5_reserves_addresses_only_while_it_serves_dhcp() {
    let files: [(&str, &[u8]); 2] = [
        (
            "dnsmasq.d/04-pihole-static-dhcp.conf",
            b"dhcp-host=02:00:00:00:00:07,10.0.0.7,tv\n",
        ),
        (
            "dnsmasq.d/02-pihole-dhcp.conf",
            b"dhcp-range=10.0.0.100,10.0.0.200,24h\n",
        ),
    ];
    for (files, is_on) in [(&files[..], true), (&files[..1], false)] {
        let migrated = importers::read(Program::PiHole, &tar_gz(files)).unwrap();
        assert_eq!(migrated.hosts[0].host.mac.is_some(), is_on);
        assert_eq!(migrated.left_out.is_empty(), is_on);
    }
}

#[test]
fn version_6_reads_the_directory_of_dnsmasq_if_it_is_switched_on() {
    let toml =
        "[dns]\ndomain = 'lan'\nhosts = ['10.0.0.5 nas.lan']\n[misc]\netc_dnsmasq_d = true\n";
    let files: [(&str, &[u8]); 4] = [
        (
            "etc/dnsmasq.d/01-mine.conf",
            b"host-record=git.lan,10.0.0.6\ncname=www.lan,nas.lan\n",
        ),
        (
            "etc/dnsmasq.d/04-static.conf",
            b"dhcp-host=02:00:00:00:00:07,10.0.0.7,tv\n",
        ),
        (
            "etc/dnsmasq.d/04-static.conf~",
            b"host-record=old.lan,10.0.0.8\n",
        ),
        ("etc/pihole/pihole.toml", toml.as_bytes()),
    ];
    for archive in [zip(&files), tar_gz(&files)] {
        let (hosts, left_out) = read(Program::PiHole, archive);
        let expected = [
            "10.0.0.5 nas.lan www.lan",
            "10.0.0.6 git.lan",
            "10.0.0.7 tv.lan tv",
        ];
        assert_eq!(hosts, expected);
        assert_eq!(left_out, [""; 0]);
    }
    for (toml, line) in [(toml, 5), ("misc.etc_dnsmasq_d=true", 1)] {
        let (_, left_out) = read(Program::PiHole, toml);
        let expected =
            format!("{line}: etc_dnsmasq_d = true, for /etc/dnsmasq.d: it refers to other files");
        assert!(left_out.concat().starts_with(&expected), "{left_out:?}");
    }
}

#[test]
fn version_5_reads_files_whose_numbers_pi_hole_uses_too() {
    let archive = tar_gz(&[("dnsmasq.d/06-lan.conf", b"host-record=git.lan,10.0.0.6\n")]);
    assert_eq!(read(Program::PiHole, archive).0, ["10.0.0.6 git.lan"]);
}

#[test]
fn a_node_converts_only_the_files_that_it_has_room_for() {
    use hosts::memory::ImportRoom;
    use importers::{Content, Options};

    let room = ImportRoom::beside(&hosts::Projection::new(), Some(16 << 20));
    let lines = |count: u32, line: &str| -> String {
        let numbered = |n: u32| line.replace('N', &n.to_string()) + "\n";
        (0..count).map(numbered).collect()
    };
    let list = |count| lines(count, "10.0.0.1 nN.lan");
    let aliases =
        |count| lines(count, "host-record=a.lan,fd00::N") + &lines(count, "cname=cN.lan,a.lan");
    let packed = |text: String| zip(&[("custom.list", text.as_bytes())]);
    let settings = |count| lines(count, "host-record=nN.lan,10.0.0.1");
    for (name, small, large) in [
        ("hosts", list(2000).into(), list(15_000).into()),
        ("hosts.csv", list(2000).into(), list(15_000).into()),
        ("dnsmasq.conf", settings(2000).into(), settings(6000).into()),
        ("aliases.conf", aliases(20).into(), aliases(200).into()),
        ("words.zip", packed(list(2000)), packed(list(15_000))),
        ("bytes.zip", packed(list(1)), packed(" ".repeat(1 << 20))),
    ] {
        let read = |file: Vec<u8>| Content::read_within(name, file, Options::default(), room);
        assert_eq!(read(small).map(drop), Ok(()), "{name}");
        assert!(read(large).is_err_and(|error| error.is_no_room()), "{name}");
    }
}

#[test]
fn an_archive_is_read_after_gunzip_too() {
    let packed = tar_gz(&[("custom.list", b"10.0.0.5 nas.lan\n")]);
    let mut tar = Vec::new();
    std::io::copy(&mut flate2::read::GzDecoder::new(&*packed), &mut tar).unwrap();
    assert_eq!(importers::detect(&tar), Some(Program::PiHole));
    assert_eq!(read(Program::PiHole, tar).0, ["10.0.0.5 nas.lan"]);
}

//! Hosts files that this program has written, when they are read again.

use hosts::ConflictMode::{ReplaceLine, Skip};
use hosts::{Command, ConflictMode, HostFields, RenderOptions, Tag, Tags};
use hosts_formats::render::{render, verify};
use hosts_formats::{Export, FileFormat, Row, block, hosts_file};

use crate::world::{World, name, row};

const THIRTEEN: &str = "10.0.0.5 nas.lan a1 a2 a3 a4 a5 a6 a7 a8 a9 a10 a11 a12 # in the attic";

/// A tagged host with 13 names, and others of the same address.
fn world() -> World {
    let mut world = World::new();
    let tags = Tags::new(vec![Tag::parse("home").unwrap()]).unwrap();
    let tagged = HostFields {
        tags,
        ..row(THIRTEEN)
    };
    world.run(&Command::AddHost(tagged)).unwrap();
    for line in ["10.0.0.5 photos.lan", "10.0.0.6 tv.lan"] {
        world.add(line);
    }
    world
}

fn exported(world: &World) -> String {
    let file = Export::new(world.hosts.clone(), FileFormat::Hosts);
    String::from_utf8(file.flatten().collect()).unwrap()
}

fn rows(text: &str) -> Vec<Row> {
    hosts_file::parse(text.as_bytes()).unwrap().rows
}

/// The names of each host, separated by spaces.
fn names(text: &str) -> Vec<String> {
    let rows = rows(text);
    let names = rows.iter().map(|row| {
        let names: Vec<_> = row.host.names().map(|name| name.as_str()).collect();
        names.join(" ")
    });
    names.collect()
}

#[test]
fn an_exported_host_with_13_names_is_unchanged_when_it_is_imported() {
    let text = exported(&world());
    assert_eq!(text.lines().count(), 5);
    for mode in [Skip, ReplaceLine] {
        let mut world = world();
        let before = world.hosts.clone();
        let counts = import(&mut world, &text, mode);
        assert_eq!(
            (counts.processed, counts.skipped, counts.left_out.total),
            (3, 3, 0)
        );
        assert_eq!(world.hosts, before, "{mode:?}");
    }
}

fn import(world: &mut World, text: &str, mode: ConflictMode) -> hosts::ImportCounts {
    let lines: Vec<String> = rows(text)
        .iter()
        .map(|Row { host, .. }| {
            let names: Vec<_> = host.names().map(|name| name.as_str()).collect();
            let comment = host.comment.as_ref().map_or("", |comment| comment.as_str());
            format!("{} {} # {comment}", host.data, names.join(" "))
        })
        .collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    world.import(&lines, mode).unwrap()
}

#[test]
fn the_lines_of_a_host_are_recognised_in_saved_and_edited_files() {
    let text = exported(&world());
    let expected = names(&text);
    let nas = THIRTEEN
        .split_once(' ')
        .unwrap()
        .1
        .split_once(" #")
        .unwrap()
        .0;
    assert_eq!(expected, [nas, "photos.lan", "tv.lan"]);

    let (header, body) = text.split_once('\n').unwrap();
    let block = block::append(b"127.0.0.1 localhost attic\n", text.as_bytes());
    let block = String::from_utf8(block).unwrap();
    for same in [
        text.replace('\n', "\r\n"),
        text.replace('\n', "\r"),
        format!("{header}\n{}", body.replace(' ', "\t ")),
        format!("\u{feff}{text}"),
        format!("# my copy\n\n{text}"),
        // The hash and the revision are no longer right.
        format!("{}\n{body}", header.replace(char::is_numeric, "7")),
        block,
    ] {
        assert_eq!(names(&same), expected, "{same}");
    }
    let marked = format!("\u{feff}{text}");
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let parsed = hosts_file::parse(&utf16).unwrap();
    assert_eq!(parsed.rows.len(), 3);

    // The user has added a name to the first line of the host, and a host.
    let edited = text
        .replace(" a8", " a8 new")
        .replace("10.0.0.6 tv", "10.0.0.6 b\n10.0.0.6 tv");
    let mut names = names(&edited);
    assert_eq!(names.remove(0), nas.replace(" a8", " a8 new"));
    assert_eq!(names, ["photos.lan", "b", "tv.lan"]);
}

#[test]
fn lines_that_are_cut_because_of_their_length_are_one_host() {
    let long = |n: u8| format!("{n}{}.{}.lan", "x".repeat(60), "y".repeat(60));
    let names: Vec<String> = (0..9).map(long).collect();
    let mut world = World::new();
    let host = world.add(&format!("10.0.0.5 {} # cut", names.join(" ")));
    let text = exported(&world);
    // The header, three lines, and the mark after a full line.
    assert_eq!(text.lines().count(), 5);
    let [Row { host: again, .. }] = &rows(&text)[..] else {
        panic!("several hosts: {text}");
    };
    assert_eq!(
        (&again.hostname, &again.aliases),
        (&host.hostname, &host.aliases)
    );
}

#[test]
fn hosts_that_fill_their_lines_stay_apart_in_an_export() {
    let nine = "a1 a2 a3 a4 a5 a6 a7 a8 a9";
    let long = |first: &str| format!("{first}.{0}.{0}.{0}.lan", "x".repeat(60));
    for (names, next) in [
        (nine.to_owned(), "b.lan".to_owned()),
        (format!("{nine} # attic"), "b.lan".to_owned()),
        (
            format!("{nine} c1 c2 c3 c4 c5 c6 c7 c8 c9"),
            "b.lan".to_owned(),
        ),
        (format!("{} {}", long("a"), long("c")), long("b")),
    ] {
        let mut world = World::new();
        world.add(&format!("10.0.0.5 {names}"));
        world.add(&format!("10.0.0.5 {next}"));
        let expected: Vec<HostFields> = world
            .hosts
            .hosts()
            .map(|host| host.fields.clone())
            .collect();
        let text = exported(&world);
        let found: Vec<HostFields> = rows(&text).into_iter().map(|row| row.host).collect();
        assert_eq!(found, expected, "{text}");
        assert!(verify(text.as_bytes()));

        // The published file and earlier exports have no mark.
        let options = RenderOptions {
            comments: true,
            cluster: None,
        };
        let published = String::from_utf8(render(&world.hosts, &options)).unwrap();
        assert!(published.lines().all(|line| line != "#"), "{published}");
        assert_eq!(rows(&published).len(), 1, "{published}");
    }
}

#[test]
fn a_line_of_another_file_is_a_host_of_its_own() {
    let text = exported(&world());
    let (_, body) = text.split_once('\n').unwrap();
    assert_eq!(names(body).len(), 4);
    // After the block, the file is not ours.
    let file = String::from_utf8(block::append(b"", text.as_bytes())).unwrap();
    let file = [
        &file,
        "10.0.0.9 1a 2a 3a 4a 5a 6a 7a 8a 9a\n10.0.0.9 b\n127.0.0.1 localhost\n",
    ]
    .concat();
    assert_eq!(names(&file).len(), 5);
}

#[test]
fn local_names_that_were_added_on_purpose_are_kept() {
    let mut world = World::new();
    let at = |address: &str, hostname| {
        HostFields::new(address.parse::<hosts::Address>().unwrap(), name(hostname))
    };
    for host in [
        at("127.0.0.1", "app.localhost"),
        at("127.0.1.1", "attic"),
        at("10.0.0.1", "host.docker.internal"),
    ] {
        world.run(&Command::AddHost(host)).unwrap();
    }
    let text = exported(&world);
    assert_eq!(
        names(&text),
        ["host.docker.internal", "app.localhost", "attic"]
    );
    let options = RenderOptions::default();
    let rendered = String::from_utf8(render(&world.hosts, &options)).unwrap();
    let file = block::append(
        b"127.0.0.1 localhost\n127.0.1.1 garage\n",
        rendered.as_bytes(),
    );
    let parsed = hosts_file::parse(&file).unwrap();
    assert_eq!((parsed.rows.len(), parsed.skipped_local), (3, 2));
}

//! Editable text: parsing, and the commands that result from it.

use std::collections::BTreeSet;
use std::sync::Arc;

use hosts::{Command, ConflictMode, Host, HostFields, HostPatch, Tag, Tags};
use hosts_formats::editor_text::{
    Edit, EditErrors, EditFault, EditableText, commands, line, reapply,
};
use proptest::prelude::*;

use crate::formats::any_host;
use crate::world::{World, address, aliases, name};

fn world(lines: &[&str]) -> World {
    let text = lines.join("\n");
    let mut world = World::new();
    save(&mut world, &text);
    world
}

fn draft(world: &World) -> EditableText {
    EditableText::of(world.hosts.hosts().cloned().collect())
}

/// Applies the edited text, command by command.
fn save(world: &mut World, text: &str) {
    let edits = draft(world).read(text.as_bytes()).expect("no errors");
    for command in commands(&edits) {
        let made = world.run(&command);
        made.unwrap_or_else(|rejection| panic!("{command:?}: {rejection} in\n{text}"));
    }
}

fn errors(text: &str) -> EditErrors {
    EditableText::default()
        .read(text.as_bytes())
        .expect_err("errors")
}

fn hosts(world: &World) -> Vec<Arc<Host>> {
    world.hosts.hosts().cloned().collect()
}

#[test]
fn a_line_has_all_fields_of_a_host() {
    let text = "10.0.0.7        nas.lan files.lan tag:home tag:lab # under # the stairs\n\
                #10.0.0.8       tv.lan\n\
                fd00::7         nas.lan\n";
    let mut world = World::new();
    save(&mut world, text);
    assert_eq!(draft(&world).text(), text);
    let [nas, tv, _] = &hosts(&world)[..] else {
        panic!("three hosts");
    };
    assert_eq!(nas.tags.len(), 2);
    assert_eq!(nas.comment.as_ref().unwrap().as_str(), "under # the stairs");
    assert!(!tv.enabled);
}

#[test]
fn common_variants_of_editors_are_parsed() {
    let edited = "\u{feff}## a note\r\n10.0.0.7\tNAS.lan  tag:lab files.lan nas.lan#attic\r\n\n#\n#  10.0.0.8 tv.lan\n \t\n";
    let world = world(&[edited]);
    let expected = "10.0.0.7        nas.lan files.lan tag:lab # attic\n#10.0.0.8       tv.lan\n";
    assert_eq!(draft(&world).text(), expected);
}

#[test]
fn a_line_is_matched_to_the_host_with_most_in_common() {
    let before = [
        "10.0.0.7 nas.lan files.lan # attic",
        "10.0.0.8 tv.lan",
        "10.0.0.9 printer.lan",
    ];
    for (after, kept) in [
        // Any single change of a line.
        ("10.0.0.77 nas.lan files.lan # attic", [0].as_slice()),
        ("10.0.0.7 box.lan files.lan # attic", &[0]),
        ("10.0.0.7 box.lan", &[0]),
        ("10.0.1.1 files.lan", &[0]),
        ("#10.0.0.8 tv.lan tag:off", &[1]),
        // Another order, with new lines.
        (
            "10.0.0.9 printer.lan\n10.0.0.1 new.lan\n10.0.0.8 radio.lan",
            &[2, 9, 1],
        ),
        // Address and domain of all hosts.
        (
            "10.1.0.7 nas.home\n10.1.0.8 tv.home\n10.1.0.9 printer.home",
            &[0, 1, 2],
        ),
        // A line without anything in common is a new host, even in the same place.
        (
            "10.0.0.7 nas.lan\n10.1.0.8 camera.lan\n10.0.0.9 printer.lan",
            &[0, 9, 2],
        ),
    ] {
        let mut world = world(&before);
        let old: Vec<_> = hosts(&world).iter().map(|host| host.id).collect();
        save(&mut world, after);
        let now = hosts(&world);
        let ids = after.lines().map(|edited| {
            let edited = edited.trim_start_matches('#');
            let address = address(edited.split(' ').next().unwrap());
            let host = now.iter().find(|host| host.data == address).unwrap();
            old.iter().position(|id| *id == host.id).unwrap_or(9)
        });
        assert_eq!(ids.collect::<Vec<_>>(), kept, "{after}");
        assert_eq!(now.len(), kept.len(), "{after}");
    }
}

#[test]
fn of_many_names_at_one_address_only_changed_ones_are_edited() {
    let blocked: Vec<_> = (0..50).map(|n| format!("0.0.0.0 ad{n}.example")).collect();
    let world = world(&blocked.iter().map(String::as_str).collect::<Vec<_>>());
    let text = draft(&world)
        .text()
        .replace("ad7.example", "ad7.example.com");
    let edits = draft(&world).read(text.as_bytes()).unwrap();
    assert!(matches!(&edits[..], [Edit::Update { .. }]), "{edits:?}");
    let text = draft(&world)
        .text()
        .replace("0.0.0.0         ad7.example\n", "")
        + "0.0.0.0 new.example";
    let edits = draft(&world).read(text.as_bytes()).unwrap();
    assert!(
        matches!(&edits[..], [Edit::Delete(_), Edit::Add(_)]),
        "{edits:?}"
    );
}

#[test]
fn new_hosts_of_an_address_keep_the_order_of_their_lines() {
    let world = world(&["10.0.0.7 nas.lan"]);
    let text =
        "10.0.0.7 photos.lan\n10.0.0.7 files.lan\n10.0.0.7 nas.lan # attic\n10.0.0.6 z.lan\n";
    let edits = draft(&world).read(text.as_bytes()).unwrap();
    let names = edits.iter().map(|edit| {
        let (_, after) = edit.lines();
        let after = after.unwrap();
        after.split_whitespace().nth(1).unwrap().to_owned()
    });
    let names: Vec<String> = names.collect();
    assert_eq!(names, ["z.lan", "nas.lan", "photos.lan", "files.lan"]);
}

#[test]
fn another_form_of_a_stored_tag_is_no_edit() {
    let mut world = world(&["10.0.0.7 nas.lan"]);
    let stored = Tag::stored("\u{1112}\u{1161}").unwrap();
    let patch = HostPatch {
        tags: Some(Tags::new(vec![stored]).unwrap()),
        ..HostPatch::default()
    };
    let id = hosts(&world)[0].id;
    world.update(id, patch).unwrap();
    let draft = draft(&world);
    assert_eq!(draft.read(draft.text().as_bytes()), Ok(vec![]));
}

#[test]
fn hosts_can_exchange_names_in_a_circle() {
    let mut world = world(&["10.0.0.1 a x", "10.0.0.1 b y", "10.0.0.1 c z # stays"]);
    let ids = |world: &World| -> BTreeSet<_> { hosts(world).iter().map(|host| host.id).collect() };
    let before = ids(&world);
    for text in [
        "10.0.0.1 a y\n10.0.0.1 b x\n10.0.0.1 c z # stays",
        "10.0.0.1 y b\n10.0.0.1 x a\n10.0.0.1 c z # stays",
        "10.0.0.1 a b c\n10.0.0.1 x\n10.0.0.1 y z",
    ] {
        save(&mut world, text);
        let lines: BTreeSet<_> = hosts(&world)
            .iter()
            .map(|host| line(&host.fields))
            .collect();
        let edited = text.lines().map(|text| text.replacen(' ', "        ", 1));
        assert_eq!(lines, edited.collect(), "{text}");
        assert_eq!(ids(&world), before, "{text}");
    }
}

#[test]
fn every_error_is_marked_above_its_line_until_it_is_fixed() {
    let text = "10.0.0.7 nas.lan\n10.0.0.300 tv.lan\n# printers\n10.0.0.8\n10.0.0.7 x nas.lan\n\
                #10.0.0.9 a!b\n10.0.0.9 c tag:a,b\n10.0.0.9 d # \u{1}";
    let found = errors(text);
    let lines: Vec<_> = found.shown.iter().map(|error| error.line).collect();
    assert_eq!((lines, found.total), (vec![2, 3, 4, 5, 6, 7, 8], 7));
    assert_eq!(found.shown[1].fault, EditFault::StandaloneComment);
    let marked = String::from_utf8(found.marked(text.as_bytes())).unwrap();
    let notes: Vec<_> = marked.lines().step_by(2).skip(1).collect();
    for (note, words) in marked.lines().filter(|line| line.starts_with("##! ")).zip([
        "10.0.0.300",
        "begin the line with `##` and a space",
        "10.0.0.8 has no name",
        "duplicate of an earlier line: 10.0.0.7 nas.lan",
        "a!b",
        "a,b",
        "comment",
    ]) {
        assert!(note.contains(words), "{note}");
    }
    assert_eq!(notes.len(), 7, "{marked}");
    // Marking it again does not repeat the notes; without notes it is the original text.
    let again = errors(&marked);
    assert_eq!(again.total, 7);
    assert_eq!(again.marked(marked.as_bytes()).len(), marked.len());
    let edited: Vec<_> = marked
        .lines()
        .filter(|line| !line.starts_with("##!"))
        .collect();
    assert_eq!(edited.join("\n"), text);
}

#[test]
fn invalid_utf8_is_an_error_of_its_line() {
    let found = EditableText::default()
        .read(b"10.0.0.7 a\n\xff\n\0\n")
        .unwrap_err();
    assert_eq!(found.total, 2);
    let reason = |text: &[u8]| {
        let errors = EditableText::default().read(text).unwrap_err();
        errors.shown[0].fault.reason()
    };
    assert_eq!(reason(b"# K\xfcche"), "COMMENT_ALONE");
    let large = vec![b'\n'; 128 * 1024 * 1024 + 1];
    assert_eq!(EditableText::default().read(&large).unwrap_err().total, 1);
}

#[test]
fn a_text_is_read_as_the_editor_saves_it() {
    let draft = draft(&world(&[
        "10.0.0.7 nas.lan tag:lab # Küche",
        "#10.0.0.8 tv.lan",
    ]));
    let text = format!("## a note\n{}", draft.text());
    for end in ["\r", "\r\n", "\r\r\n"] {
        assert_eq!(draft.read(text.replace('\n', end).as_bytes()), Ok(vec![]));
    }
    for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
        let text = format!("\u{feff}{text}");
        let text: Vec<u8> = text.encode_utf16().flat_map(bytes).collect();
        assert_eq!(draft.read(&text), Ok(vec![]));
        // An error is marked in UTF-8.
        let wrong = "10.0.0.300 a.lan\r".encode_utf16().flat_map(bytes);
        let text: Vec<u8> = text.into_iter().chain(wrong).collect();
        let errors = draft.read(&text).unwrap_err();
        let marked = String::from_utf8(errors.marked(&text)).unwrap();
        let (before, after) = marked.split_once("##! ").unwrap();
        assert!(before.ends_with("#10.0.0.8       tv.lan\n"), "{marked}");
        assert!(after.ends_with("\n10.0.0.300 a.lan\n"), "{marked}");
    }
    let latin: Vec<u8> = text.chars().map(|c| u8::try_from(c).unwrap()).collect();
    assert_eq!(draft.read(&latin), Ok(vec![]));
    for space in ["\u{a0}", "\u{202f}", "\u{feff}"] {
        let text = text
            .replace("  ", space)
            .replace(" tag", &format!("{space}tag"));
        assert_eq!(draft.read(text.as_bytes()), Ok(vec![]), "{space:?}");
    }
}

/// After an import of such a file, hosts may be missing; an edit would delete them.
#[test]
fn a_text_that_ends_with_nuls_or_has_mixed_encodings_is_rejected() {
    let draft = draft(&world(&["10.0.0.7 nas.lan", "10.0.0.8 tv.lan"]));
    let utf16: Vec<u8> = "\u{feff}10.0.0.7 nas.lan\n"
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    for (text, line, reason) in [
        (b"10.0.0.7 nas.lan\n\0\0\0".to_vec(), 2, "NUL"),
        (
            [&utf16[..], b"10.0.0.8 tv.lan\n"].concat(),
            2,
            "INVALID_ADDRESS",
        ),
    ] {
        let errors = draft.read(&text).unwrap_err();
        let found = (errors.shown[0].line, errors.shown[0].fault.reason());
        assert_eq!((found, errors.total), ((line, reason), 1));
        assert_eq!(draft.read(&errors.marked(&text)).unwrap_err().total, 1);
    }
}

#[test]
fn edits_are_reapplied_to_hosts_that_others_changed() {
    let mut world = world(&[
        "10.0.0.1 mine.lan",
        "10.0.0.2 theirs.lan",
        "10.0.0.3 both.lan",
        "10.0.0.4 dropped.lan",
        "10.0.0.5 gone.lan",
        "10.0.0.6 dropped-and-changed.lan",
    ]);
    let given = draft(&world);
    let edited = "10.0.0.1 mine.lan tag:lab\n10.0.0.2 theirs.lan\n10.0.0.3 both.lan # mine\n\
                 10.0.0.5 gone.lan # mine\n10.0.0.7 new.lan\n10.0.0.8 taken.lan\n";
    let edits = given.read(edited.as_bytes()).unwrap();
    for id in [1, 2, 5].map(|place| hosts(&world)[place].id) {
        let tags = Tags::new(vec![Tag::parse("theirs").unwrap()]).unwrap();
        let patch = HostPatch {
            tags: Some(tags),
            ..HostPatch::default()
        };
        world.update(id, patch).unwrap();
    }
    let gone = hosts(&world)[4].id;
    world.run(&crate::world::delete(gone)).unwrap();
    world.add("10.0.0.8 taken.lan # theirs");

    let now = draft(&world);
    let text = String::from_utf8(reapply(&edits, &now)).unwrap();
    assert_eq!(
        text,
        "10.0.0.1        mine.lan tag:lab\n\
         10.0.0.2        theirs.lan tag:theirs\n\
         ## others have changed it meanwhile: 10.0.0.3        both.lan tag:theirs\n\
         10.0.0.3        both.lan tag:theirs # mine\n\
         ## others have deleted it meanwhile\n\
         10.0.0.5        gone.lan # mine\n\
         ## you have deleted it, and others have changed it meanwhile\n\
         10.0.0.6        dropped-and-changed.lan tag:theirs\n\
         10.0.0.7        new.lan\n\
         10.0.0.8        taken.lan\n\
         ##! duplicate of an earlier line: 10.0.0.8 taken.lan\n\
         10.0.0.8        taken.lan # theirs\n"
    );
    let fixed = text.replace("10.0.0.8        taken.lan\n", "");
    save(&mut world, &fixed);
    assert_eq!(hosts(&world).len(), 7);
}

#[test]
fn a_host_that_others_have_also_added_is_listed_once() {
    let mut world = world(&["10.0.0.1 a.lan"]);
    let edits = draft(&world).read(b"10.0.0.1 a.lan\n10.0.0.2 b.lan # new\n");
    world.add("10.0.0.2 b.lan # new");
    let now = draft(&world);
    let text = reapply(&edits.unwrap(), &now);
    assert_eq!(String::from_utf8(text).unwrap(), now.text());
}

#[test]
fn an_error_on_the_first_line_can_be_fixed_despite_a_byte_order_mark() {
    let edited = "\u{feff}10.0.0.300 a.lan\n";
    let marked = errors(edited).marked(edited.as_bytes());
    let fixed = String::from_utf8(marked)
        .unwrap()
        .replace(".300 a", ".30 a");
    assert_eq!(world(&[&fixed]).lines(), ["10.0.0.30 a.lan"]);
}

/// Few addresses and names, so that hosts often exchange them.
fn near_host() -> impl Strategy<Value = HostFields> {
    let names = Just(["a", "b", "c", "d", "e"]).prop_shuffle();
    (1..4_u8, names, 1..5_usize, any::<bool>()).prop_map(|(ip, names, count, enabled)| HostFields {
        aliases: aliases(&names[1..count].join(" ")),
        enabled,
        ..HostFields::new(address(&format!("10.0.0.{ip}")), name(names[0]))
    })
}

/// The hosts without conflicts among them.
fn together(hosts: Vec<HostFields>) -> Vec<HostFields> {
    let mut taken = BTreeSet::new();
    let mut free = |host: &HostFields| {
        let names: Vec<_> = host
            .names()
            .map(|name| (host.address().unwrap(), name.clone()))
            .collect();
        let free = names.iter().all(|name| !taken.contains(name));
        if free {
            taken.extend(names);
        }
        free
    };
    hosts.into_iter().filter(|host| free(host)).collect()
}

proptest! {
    #![proptest_config(test_support::cases(200))]

    #[test]
    fn an_unchanged_text_has_no_edits(rows in prop::collection::vec(any_host(), 0..12)) {
        let mut world = World::new();
        let mode = ConflictMode::Skip;
        world.run(&Command::import(rows, mode)).expect("a valid import");
        let draft = draft(&world);
        prop_assert_eq!(draft.read(draft.text().as_bytes()), Ok(Vec::new()));
    }

    #[test]
    fn the_commands_produce_the_edited_text(
        before in prop::collection::vec(near_host(), 0..8),
        after in prop::collection::vec(near_host(), 0..8),
    ) {
        let text = |hosts: Vec<HostFields>| -> Vec<String> { together(hosts).iter().map(line).collect() };
        let mut world = World::new();
        save(&mut world, &text(before).join("\n"));
        let after = text(after);
        save(&mut world, &after.join("\n"));
        let now: BTreeSet<_> = hosts(&world).iter().map(|host| line(&host.fields)).collect();
        prop_assert_eq!(now, after.iter().cloned().collect());
    }
}

#[test]
fn the_deletion_of_all_enabled_hosts_is_recognised() {
    let three = ["10.0.0.1 a.lan", "10.0.0.2 b.lan", "#10.0.0.3 c.lan"];
    for (before, after, all) in [
        (&three[..], "## nothing\n", Some(3)),
        (&three, "10.9.9.9 other.example\n", Some(3)),
        (&three, "#10.0.0.3 c.lan\n", Some(2)),
        (&three, "10.0.0.1 a.lan\n", None),
        (&three, "#10.0.0.1 a.lan\n", None),
        (&three[2..], "\n", Some(1)),
        (&three[..1], "\n", Some(1)),
        (&three[..1], "10.9.9.9 other.example\n", None),
        (&[], "10.0.0.1 a.lan\n", None),
    ] {
        let draft = draft(&world(before));
        let edits = draft.read(after.as_bytes()).unwrap();
        assert_eq!(draft.all_deleted(&edits), all, "{before:?} {after}");
    }
}

//! A comment cannot reverse the text of a file, and loses nothing when the file is read back.

use hosts::{ConflictMode, RenderOptions};
use hosts_formats::editor_text::{Edit, EditableText};
use hosts_formats::{Export, FileFormat, render};

use crate::world::World;

const LINE: &str = "10.0.0.7 nas.lan # a\u{202e}b\u{2067} \u{5d0}\u{200f}";
const IN_FILE: &str = "10.0.0.7 nas.lan # ab \u{5d0}\u{200f}";

#[test]
fn a_hosts_file_lacks_the_characters_and_its_import_keeps_them() {
    let mut world = World::new();
    world.add(LINE);
    let options = RenderOptions {
        comments: true,
        cluster: None,
    };
    let file = String::from_utf8(render::render(&world.hosts, &options)).unwrap();
    assert_eq!(file.lines().nth(1), Some(IN_FILE));
    world.import(&[IN_FILE], ConflictMode::ReplaceLine).unwrap();
    assert_eq!(world.lines(), [LINE]);
}

#[test]
fn the_text_for_an_editor_lacks_them_and_an_edit_of_another_field_keeps_them() {
    let host = World::new().add(LINE);
    let editable = EditableText::of(vec![host.clone()]);
    let text = editable.text();
    assert!(text.contains("# ab "), "{text}");
    assert!(editable.read(text.as_bytes()).unwrap().is_empty());

    let edits = editable.read(text.replace(".7", ".8").as_bytes()).unwrap();
    let [Edit::Update { new, .. }] = edits.as_slice() else {
        panic!("{edits:?}");
    };
    assert_eq!(new.comment, host.comment);
}

#[test]
fn json_has_them_as_escapes() {
    let mut world = World::new();
    world.add(LINE);
    let file: Vec<u8> = Export::new(world.hosts, FileFormat::Json)
        .flatten()
        .collect();
    let file = String::from_utf8(file).unwrap();
    assert!(file.contains(r"a\u202eb\u2067"), "{file}");
}

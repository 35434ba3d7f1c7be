//! What the marker tells the follower of a Pi-hole. The test plays that follower.

use super::*;
use crate::following::readings::{Provenance, Source};

#[test]
fn a_list_that_never_had_a_marker_is_no_sync() {
    let mut home = Home::new(keeper);
    fs::create_dir(home.path("hosts")).unwrap();
    home.replace("pihole.toml", "[dns]\nhosts = []");
    let mut follower = Follower::of(&home);
    assert_eq!(follower.reader.read(|| Some(Source::default())), None);

    for _ in 0..8 {
        home.load();
        home.round();
        assert_eq!(follower.look(), Provenance::Edited);
    }
    assert!(home.shown().is_empty());
}

#[test]
fn the_marker_of_a_copy_stays_until_the_follower_has_finished() {
    for expected in [Provenance::Restored, Provenance::Synced] {
        let mut home = Home::with(&[NAS]);
        let mut copy = home.rows();
        if expected == Provenance::Synced {
            copy[1] = rows::marker_row("C", "primary");
        }
        home.as_admin(&Command::AddHost(host("tv.lan")));
        home.settle();
        let mut follower = Follower::of(&home);
        assert_eq!(follower.look(), Provenance::Edited);

        home.edit(|rows| rows.clone_from(&copy));
        assert_eq!(follower.look(), expected);
        home.settle();
        assert_eq!(home.rows(), copy);

        follower.finish();
        home.round();
        assert_ne!(home.rows(), copy);
        assert_eq!(follower.look(), expected, "Pi-hole still has the copy");
        home.settle();
        follower.finish();
        assert_eq!(follower.look(), Provenance::Edited);
    }
}

#[test]
fn a_follower_without_a_quorum_still_knows_of_a_sync_whose_marker_is_replaced() {
    let mut home = Home::with(&[NAS]);
    let mut follower = Follower::of(&home);
    home.edit(|rows| drop(rows.pop()));
    assert_eq!(follower.look(), Provenance::Synced);

    home.pause();
    assert_eq!(home.shown(), [NAS]);
    assert_eq!(follower.look(), Provenance::Synced);
    follower.finish();
    assert_eq!(follower.look(), Provenance::Edited);
}

#[test]
fn new_entries_wait_one_call_for_the_settings_that_they_were_generated_from() {
    let mut home = Home::with(&[NAS]);
    let mut follower = Follower::of(&home);
    follower.look();
    let generated = Source {
        lists: Some(Vec::new()),
        ..Source::default()
    };
    assert_eq!(follower.reader.read(|| Some(generated)), None);

    home.round();
    home.edit(|rows| rows[1] = rows::marker_row("C", "primary"));
    let source = follower.reader.read(|| None).unwrap();
    assert_eq!(source.lists, Some(Vec::new()));
    assert_eq!(source.provenance, Provenance::Synced);
}

#[test]
fn a_locked_list_shows_no_sync() {
    let mut home = Home::with(&[NAS]);
    let mut follower = Follower::of(&home);
    home.replace("pihole.toml", "[dns]\nhosts = [] ### CHANGED (env)");
    assert_eq!(home.settle(), [Code::ListLocked]);
    assert_eq!(follower.look(), Provenance::Edited);
}

#[test]
fn a_backup_from_before_a_new_cname_is_older_after_a_quiet_minute() {
    let mut home = Home::with(&[NAS]);
    let mut follower = Follower::of(&home);
    let backup = home.rows();
    let settings = format!("[dns]\nhosts = {backup:?}\ncnameRecords = ['files.lan,nas.lan']");
    home.replace("pihole.toml", &settings);
    home.settle();
    assert_eq!(home.rows(), backup);

    home.pause();
    let renewed = home.rows();
    assert_ne!(renewed, backup);
    home.pause();
    assert_eq!(home.rows(), renewed);
    assert_eq!(follower.look(), Provenance::Edited);

    home.edit(|rows| *rows = backup);
    assert_eq!(follower.look(), Provenance::Restored);
}

struct Follower {
    link: MarkerLink,
    reader: MarkerReader,
    /// The newest one.
    source: Option<Source>,
}

impl Follower {
    fn of(home: &Home<PiholeList>) -> Self {
        let link = home.keeper.markers.clone();
        Self {
            reader: MarkerReader::new(link.clone(), home.directory.path().into()),
            link,
            source: None,
        }
    }

    /// Polls files whose entries never change.
    fn look(&mut self) -> Provenance {
        let first = self.source.is_none().then(Source::default);
        if let Some(source) = self.reader.read(|| first) {
            self.source = Some(source);
        }
        self.source.as_ref().unwrap().provenance
    }

    /// Ends a round with the newest source, and polls again.
    fn finish(&mut self) {
        self.link.finish(self.source.as_ref().unwrap().copy_number);
        self.look();
    }
}

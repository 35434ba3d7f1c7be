//! The rounds of a node on real files, beside an imitated Pi-hole and leader. The test sets the time.

mod lease_rows;
mod provenance;
mod restores;
mod rewrites;

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use findings::Code;
use hosts::{
    Actor, Address, Command, HostEdit, HostFields, Hostname, Mac, Projection, RequestId, Stamp,
    decide, preview,
};
use pihole::{Document, HOSTS, rows};
use raft_store::disk::RealDisk;

use super::adapter::ListAdapter;
use super::rounds::COMMIT_STEPS_MAX;
use super::*;

const NAS: &str = "10.0.0.1 nas.lan";
const TV: &str = "10.0.0.2 tv.lan";

#[test]
fn a_typed_row_is_one_change_that_can_be_undone_and_then_nothing_is_written() {
    let mut home = Home::with(&[NAS]);
    home.edit(|rows| rows.push("10.0.0.2 TV.lan # mine".into()));
    home.settle();
    assert_eq!(home.names(), [NAS, TV]);
    assert_eq!(home.shown(), [NAS, "10.0.0.2 TV.lan # mine"]);

    home.undo();
    home.settle();
    assert_eq!(home.shown(), [NAS]);

    let files = [SHARED_LIST, "pihole.toml"].map(|name| home.path(name));
    let times = || {
        files
            .each_ref()
            .map(|file| file.metadata().unwrap().modified().unwrap())
    };
    let before = times();
    home.restart();
    assert_eq!(home.settle(), []);
    assert!(home.round().is_current);
    assert_eq!(times(), before);
}

#[test]
fn rows_become_hosts_in_the_order_of_the_list() {
    let rows = ["10.0.0.9 ha.lan", "10.0.0.3 proxy.lan", "10.0.0.3 ha.lan"];
    let mut home = Home::with(&rows);
    let later = ["10.0.0.4 tv.lan", "10.0.0.4 films.lan"];
    home.edit(|rows| rows.extend(later.map(str::to_owned)));
    home.settle();

    let oldest_first = home.hosts.by_id().values();
    let lines = oldest_first.map(|host| format!("{} {}", host.data, host.hostname));
    assert_eq!(Vec::from_iter(lines), [&rows[..], &later[..]].concat());
}

#[test]
fn a_list_that_is_right_gets_a_new_marker_only_after_a_quiet_minute() {
    let mut home = Home::with(&[NAS, TV, "10.0.0.3 old.lan"]);
    for _ in 0..2 {
        home.edit(|rows| drop(rows.remove(0)));
        let edited = home.text("pihole.toml");
        for _ in 0..7 {
            assert_eq!(home.settle(), []);
        }
        assert_eq!(home.text("pihole.toml"), edited);
        assert!(home.round().is_current);
    }
    assert_eq!(home.names(), ["10.0.0.3 old.lan"]);

    let edited = home.rows();
    home.restart();
    home.pause();
    let renewed = home.rows();
    assert_ne!(renewed, edited);
    home.pause();
    assert_eq!(home.rows(), renewed);
}

#[test]
fn the_marker_of_another_node_is_replaced_at_once() {
    let mut home = Home::with(&[NAS]);
    let foreign = rows::marker_row("C", "primary");
    home.edit(|rows| rows[1].clone_from(&foreign));
    home.settle();
    assert!(!home.rows().contains(&foreign));
}

#[test]
fn a_row_for_localhost_stays_on_its_pihole() {
    let local = ["10.0.0.5 localhost", "10.0.0.5 app.localhost"];
    let mut home = Home::with(&local[..1]);
    home.edit(|rows| rows.extend([local[1].into(), TV.into()]));
    assert_eq!(home.pause(), []);
    assert_eq!(home.names(), [TV]);
    assert_eq!(home.shown(), [local[0], local[1], TV]);

    let foreign = rows::marker_row("C", "primary");
    home.edit(|rows| *rows = vec!["10.0.0.6 localhost".into(), TV.into(), foreign]);
    assert_eq!(home.settle(), []);
    assert_eq!(home.names(), [TV]);
    assert_eq!(home.shown(), ["10.0.0.6 localhost", TV]);
}

#[test]
fn a_request_with_an_unknown_outcome_takes_effect_once() {
    for has_arrived in [false, true] {
        let mut home = Home::with(&[NAS]);
        home.edit(|rows| rows.push(TV.into()));
        home.round();
        let (request, command) = home.keeper.next_request(&home.hosts, 0, home.now).unwrap();
        if has_arrived {
            home.apply(PiholeList::author("attic"), request, &command);
            home.undo();
        }
        home.restart();
        home.settle();
        assert_eq!(home.names().contains(&TV.to_owned()), !has_arrived);
        assert_eq!(home.shown(), home.names());
    }
}

#[test]
fn edits_without_quorum_survive_a_copy_and_a_restart() {
    let mut home = Home::with(&[NAS]);
    home.has_quorum = false;
    home.edit(|rows| rows.push(TV.into()));
    home.round();
    home.edit(Vec::clear);
    home.restart();
    assert_eq!(home.settle(), [Code::ListEditsWaiting]);
    assert_eq!(home.shown(), [NAS, TV]);

    home.has_quorum = true;
    assert_eq!(home.settle(), []);
    assert_eq!(home.names(), [NAS, TV]);
}

#[test]
fn only_edits_that_the_cluster_cannot_take_now_but_will_accept_are_published() {
    let others = Vec::from_iter((3..10).map(|number| format!("10.0.0.{number} h{number}.lan")));
    let mut rows = vec![NAS, TV];
    rows.extend(others.iter().map(String::as_str));
    let mut home = Home::with(&rows);
    let waiting = |home: &mut Home<PiholeList>| {
        let edits = home.keeper.waiting_edits(&home.hosts, home.now);
        [&edits.deleted, &edits.added].map(|rows| {
            let lines = rows
                .iter()
                .map(|row| format!("{} {}", row.data, row.hostname));
            Vec::from_iter(lines).join(", ")
        })
    };

    home.edit(|rows| rows.retain(|row| row != TV));
    home.round();
    assert_eq!(waiting(&mut home), ["", ""]);

    home.has_quorum = false;
    home.edit(|rows| rows[0] = "10.0.0.21 nas.lan".into());
    home.settle();
    let [deleted, added] = waiting(&mut home);
    assert!(deleted.contains(NAS) && deleted.contains(TV), "{deleted}");
    assert_eq!(added, "10.0.0.21 nas.lan");

    home.edit(|rows| rows.retain(|row| !others.contains(row)));
    home.settle();
    assert_eq!(waiting(&mut home), [NAS, "10.0.0.21 nas.lan"]);

    home.has_quorum = true;
    home.settle();
    assert_eq!(waiting(&mut home), ["", ""]);
}

#[test]
fn the_loaded_rows_are_those_of_the_list_and_none_after_a_failure() {
    let mut home = Home::with(&[NAS]);
    assert_eq!(*home.keeper.loaded_rows(), [host("nas.lan")]);

    home.edit(Vec::clear);
    home.round();
    assert!(home.keeper.loaded_rows().is_empty());
    home.settle();
    assert_eq!(home.keeper.loaded_rows().len(), 1);

    fs::remove_file(home.path("pihole.toml")).unwrap();
    home.round();
    assert!(home.keeper.loaded_rows().is_empty());
}

#[test]
fn the_replaced_rows_of_a_copy_are_saved() {
    let mut home = Home::with(&[NAS]);
    let copy = [
        "10.0.0.8 old.lan",
        &rows::marker_row("C", "other"),
        "10.0.0.9 nas.lan",
        TV,
    ];
    home.edit(|rows| *rows = copy.map(str::to_owned).into());
    assert_eq!(home.settle(), [Code::ListRowsReplaced]);
    assert_eq!(home.names(), [NAS, TV]);
    assert_eq!(
        home.text(REPLACED_ROWS),
        "10.0.0.8 old.lan\n10.0.0.9 nas.lan\n"
    );

    fs::remove_file(home.path(REPLACED_ROWS)).unwrap();
    assert_eq!(home.settle(), []);
}

#[test]
fn an_alias_is_reported_only_until_its_host_returns() {
    let mut home = Home::with(&["10.0.0.1 nas files", "10.0.0.2 tv films"]);
    home.edit(|rows| rows[0] = "10.0.0.1 files".into());
    home.settle();
    home.edit(|rows| rows[0] = "10.0.0.2 films".into());
    home.settle();
    assert_eq!(home.text(REPLACED_ROWS), "10.0.0.1 files\n10.0.0.2 films\n");

    home.undo();
    home.restart();
    assert_eq!(home.settle(), [Code::ListRowsReplaced]);
    assert_eq!(home.text(REPLACED_ROWS), "10.0.0.1 files\n");

    home.edit(|rows| rows.push("10.0.0.9 nas".into()));
    assert_eq!(home.settle(), []);
    assert!(home.shown().contains(&"10.0.0.9 files".to_owned()));
}

#[test]
fn a_deletion_just_after_a_sync_counts() {
    let mut home = Home::with(&[NAS, TV]);
    home.edit(|rows| rows[2] = rows::marker_row("C", "primary"));
    home.round();
    home.edit(|rows| rows.retain(|row| row != TV));
    home.settle();
    assert_eq!(home.names(), [NAS]);
}

#[test]
fn a_refused_edit_is_reported_while_the_list_shows_it() {
    let mut home = Home::with(&[]);
    let mut leased = host("nas.lan");
    leased.mac = Some(Mac::parse("02:00:00:00:00:01").unwrap());
    home.as_admin(&Command::AddHost(leased));
    home.settle();
    home.edit(|rows| rows[0] = "10.0.0.9 nas.lan".into());
    home.settle();
    home.restart();
    assert_eq!(home.settle(), [Code::ListEditRefused]);
    assert_eq!(home.shown(), ["10.0.0.9 nas.lan"]);

    home.edit(|rows| *rows = vec![NAS.into()]);
    assert_eq!(home.settle(), []);
}

#[test]
fn the_rows_of_a_mass_deletion_return() {
    let mut home = Home::with(&["10.0.0.1 a b c d e f"]);
    home.edit(|rows| drop(rows.remove(0)));
    assert_eq!(home.settle(), [Code::ListDeletionRefused]);
    assert_eq!(home.shown().len(), 6);
}

#[test]
fn a_write_that_pihole_misses_is_repeated_and_then_reported() {
    let mut home = Home::with(&[]);
    home.as_admin(&Command::AddHost(host("nas.lan")));
    let mut versions = Vec::new();
    for _ in 0..60 {
        home.round();
        versions.push(home.text("pihole.toml"));
    }
    versions.dedup();
    assert_eq!(versions.len(), 5);
    assert_eq!(codes(&home.round()), [Code::ListUnusable]);
    assert_eq!(home.settle(), []);
}

#[test]
fn an_empty_variable_ends_the_writes() {
    let mut home = Home::with(&[NAS]);
    home.edit(Vec::clear);
    let mut writes = 0;
    for _ in 0..30 {
        home.round();
        if !home.rows().is_empty() {
            writes += 1;
            home.edit(Vec::clear);
        }
    }
    assert_eq!(writes, 3);
    assert_eq!(home.settle(), [Code::ListLocked]);
    assert_eq!(home.names(), [NAS]);
}

#[test]
fn a_locked_or_linked_file_is_neither_taken_nor_written() {
    let mut home = Home::with(&[]);
    for lock in ["### CHANGED (env)", "\n[misc]\nreadOnly = true"] {
        fs::write(
            home.path("pihole.toml"),
            format!("[dns]\nhosts = ['{TV}'] {lock}"),
        )
        .unwrap();
        assert_eq!(home.settle(), [Code::ListLocked]);
    }
    fs::write(home.path("other"), format!("[dns]\nhosts = ['{TV}']")).unwrap();
    fs::remove_file(home.path("pihole.toml")).unwrap();
    symlink("other", home.path("pihole.toml")).unwrap();
    assert_eq!(home.settle(), [Code::ListUnusable]);
    assert_eq!(home.rows(), [TV]);
    assert!(home.hosts.is_empty());
}

#[test]
fn above_the_limit_the_rows_of_the_cluster_leave_the_list() {
    let blocking = "0.0.0.0 ads.example";
    let mut home = Home::with(&[blocking]);
    let hosts = (0..ENTRIES_MAX).map(|number| host(&format!("n{number}")));
    home.as_admin(&Command::Edits(hosts.map(HostEdit::Add).collect()));
    assert_eq!(home.settle(), []);

    home.edit(|rows| rows.push(TV.into()));
    assert_eq!(home.settle(), [Code::ListTooLarge]);
    assert_eq!(home.rows(), [blocking]);
    assert_eq!(home.hosts.len(), 1001);

    home.undo();
    assert_eq!(home.settle(), []);
    assert_eq!(home.shown().len(), 1001);
}

#[test]
fn a_node_that_is_behind_its_list_does_not_write() {
    let mut home = Home::with(&[NAS]);
    home.hosts = Projection::new();
    home.has_quorum = false;
    home.restart();
    home.settle();
    assert_eq!(home.shown(), [NAS]);
}

#[test]
fn the_hooks_get_their_turn_between_the_load_of_one_write_and_the_next_write() {
    let mut home = Home::with(&[]);
    for name in ["nas.lan", "tv.lan"] {
        home.as_admin(&Command::AddHost(host(name)));
        home.round();
        assert!(home.keeper.is_loading());
    }

    home.load();
    home.round();
    assert!(!home.keeper.is_loading());
    assert_eq!(home.shown(), [NAS]);

    home.round();
    assert_eq!(home.shown().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn the_hooks_wait_for_the_list_but_not_for_long() {
    for (listed, wait) in [(6, HOLD_TIME), (7, Duration::ZERO)] {
        let mut file = Published::nothing("/hosts".into());
        let (for_hooks, held) = watch::channel(file.clone());
        file.revision = Revision::new(7);
        let handled = watch::Sender::new(Revision::new(listed));
        let written = watch::channel(file).1;
        let began = Instant::now();
        hold_hooks(written, handled.subscribe(), for_hooks).await;
        assert_eq!((began.elapsed(), held.borrow().revision.get()), (wait, 7));
    }
}

struct Home<L> {
    directory: tempfile::TempDir,
    keeper: Keeper<L>,
    hosts: Projection,
    has_quorum: bool,
    now: Instant,
    random: u128,
}

impl<L: ListAdapter> Home<L> {
    fn new(keeper: fn(PathBuf) -> Keeper<L>) -> Self {
        let directory = tempfile::tempdir().unwrap();
        Self {
            keeper: keeper(directory.path().into()),
            directory,
            hosts: Projection::new(),
            has_quorum: true,
            now: Instant::now(),
            random: 0,
        }
    }

    /// As [`Rounds::round`], one second later.
    fn round(&mut self) -> Report {
        self.now += Duration::from_secs(1);
        if self.keeper.read(&self.hosts, self.now) {
            let outcome = self.commit();
            self.keeper.note_contact(outcome, self.now);
        }
        self.random += 1;
        self.keeper.write(&self.hosts, self.random, self.now)
    }

    fn commit(&mut self) -> Result<(), String> {
        if !self.has_quorum {
            return Err("no leader".into());
        }
        for _ in 0..COMMIT_STEPS_MAX {
            self.random += 1;
            if let Some((request, command)) =
                self.keeper.next_request(&self.hosts, self.random, self.now)
            {
                self.apply(L::author("attic"), request, &command);
            }
        }
        Ok(())
    }

    fn apply(&mut self, by: Actor, request: RequestId, command: &Command) {
        let stamp = Stamp {
            at: self.hosts.last_stamp(),
            clock: None,
            by,
            from: None,
            request,
            since: None,
            fingerprint: command.fingerprint(),
            seed: self.random,
        };
        let decision = decide(&self.hosts, command, stamp).unwrap();
        self.hosts = preview(&self.hosts, &decision).unwrap().hosts;
    }

    fn as_admin(&mut self, command: &Command) {
        let request = RequestId::parse(&self.hosts.revision().to_string()).unwrap();
        self.apply("admin:root".parse().unwrap(), request, command);
    }

    fn undo(&mut self) {
        self.as_admin(&Command::Undo {
            revision: self.hosts.revision(),
            partial: false,
        });
    }
}

impl Home<PiholeList> {
    /// A Pi-hole that has begun to share these rows.
    fn with(rows: &[&str]) -> Self {
        let mut home = Self::new(keeper);
        fs::create_dir(home.path("hosts")).unwrap();
        fs::write(home.path("pihole.toml"), format!("[dns]\nhosts = {rows:?}")).unwrap();
        assert_eq!(home.settle(), []);
        home
    }

    fn restart(&mut self) {
        self.keeper = keeper(self.directory.path().into());
    }

    fn settle(&mut self) -> Vec<Code> {
        for _ in 0..6 {
            self.load();
            self.round();
        }
        codes(&self.round())
    }

    /// A user changes the list in Pi-hole.
    fn edit(&self, change: impl FnOnce(&mut Vec<String>)) {
        let mut rows = self.rows();
        change(&mut rows);
        self.replace("pihole.toml", &format!("[dns]\nhosts = {rows:?}"));
        self.load();
    }

    fn load(&self) {
        self.replace("hosts/custom.list", &self.rows().join("\n"));
    }

    /// The file gets a new time, although the test is faster than the clock of the file system.
    fn replace(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
        let time = std::time::UNIX_EPOCH + Duration::from_secs(self.random.try_into().unwrap());
        fs::File::open(self.path(name))
            .unwrap()
            .set_modified(time)
            .unwrap();
    }

    fn rows(&self) -> Vec<String> {
        let text = self.text("pihole.toml");
        let document = Document::parse(&text).unwrap();
        document
            .list(HOSTS)
            .into_iter()
            .map(str::to_owned)
            .collect()
    }

    /// The rows beside the one marker.
    fn shown(&self) -> Vec<String> {
        let (markers, others): (Vec<_>, _) = self
            .rows()
            .into_iter()
            .partition(|row| rows::is_marker(row));
        assert_eq!(markers.len(), 1);
        others
    }

    /// Nobody edits for a minute.
    fn pause(&mut self) -> Vec<Code> {
        self.settle();
        self.now += Duration::from_mins(1);
        self.settle()
    }

    fn names(&self) -> Vec<String> {
        shared_list::listed(&self.hosts)
            .map(|entry| entry.to_string())
            .collect()
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }
}

fn keeper(directory: PathBuf) -> Keeper<PiholeList> {
    let list = PiholeList::new(directory.clone(), "C".into());
    Keeper::new(list, store(&directory), "C".into(), "attic")
}

fn store(directory: &Path) -> Store {
    Store::new(
        Arc::new(RealDisk),
        directory.join(SHARED_LIST),
        directory.join(REPLACED_ROWS),
    )
}

fn host(name: &str) -> HostFields {
    HostFields::new(
        Address::parse("10.0.0.1").unwrap(),
        Hostname::parse(name).unwrap(),
    )
}

fn codes(report: &Report) -> Vec<Code> {
    list_faults(report).iter().map(ListFault::code).collect()
}

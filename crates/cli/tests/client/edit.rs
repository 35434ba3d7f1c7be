//! Tests of `edit`, with shell scripts as editors.

mod terminal;

use crate::run::{Finished, Setup, end, on_terminal, signal};
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

/// A setup with three hosts and a directory for edited texts.
struct Desk {
    bench: Setup,
    config: PathBuf,
}

impl Desk {
    fn new() -> Self {
        let bench = Setup::new();
        bench.add("10.0.0.7", "nas.lan", "--alias files.lan --tag lab");
        bench.add("10.0.0.8", "tv.lan", "");
        bench.add("10.0.0.9", "old.lan", "");
        fs::create_dir(bench.place.path("texts")).unwrap();
        let config = bench
            .place
            .configure(std::slice::from_ref(&bench.node.address));
        Self { bench, config }
    }

    /// Runs `edit` with this editor and without a terminal.
    fn edit(&self, words: &[&str], variable: &str, editor: impl AsRef<OsStr>) -> Finished {
        end(self.begin(words, variable, editor))
    }

    fn begin(&self, words: &[&str], variable: &str, editor: impl AsRef<OsStr>) -> Child {
        let edit = Command::new(env!("CARGO_BIN_EXE_router-hosts"))
            .args([&["edit", "-f", "json"], words].concat())
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("ROUTER_HOSTS_CONFIG", &self.config)
            .env("TMPDIR", self.bench.place.path("texts"))
            .env(variable, editor)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        edit.unwrap()
    }

    /// Runs `edit` with a shell script as the editor; `$1` is the file with the text.
    fn type_in(&self, lines: &str) -> Finished {
        let editor = self.bench.place.write("editor", lines);
        self.edit(
            &["--yes"],
            "EDITOR",
            format!("sh -eu '{}'", editor.display()),
        )
    }

    /// Runs `edit` on a terminal, as [`on_terminal`].
    fn ask(&self, lines: &str, answers: &str) -> String {
        self.ask_with("", lines, answers)
    }

    /// The same with flags.
    fn ask_with(&self, flags: &str, lines: &str, answers: &str) -> String {
        let editor = self.bench.place.write("editor", lines);
        let editor = format!("sh -eu '{}'", editor.display());
        let texts = self.bench.place.path("texts");
        let environment = [("TMPDIR", texts.as_os_str()), ("VISUAL", editor.as_ref())];
        on_terminal(
            &self.config,
            &format!("edit {flags}"),
            &environment,
            answers,
        )
    }

    fn hosts(&self) -> Vec<Value> {
        let hosts = self.bench.run("host list").json();
        hosts.as_array().unwrap().clone()
    }

    fn names(&self) -> Vec<String> {
        let names = self.hosts().into_iter().map(|host| {
            let name = host["hostname"].as_str().unwrap();
            format!("{} {name}", host["ip_address"].as_str().unwrap())
        });
        names.collect()
    }

    /// The files with edited texts that remain.
    fn kept(&self) -> Vec<PathBuf> {
        let texts = fs::read_dir(self.bench.place.path("texts")).unwrap();
        texts.map(|text| text.unwrap().path()).collect()
    }

    /// The only edited text that remains.
    #[track_caller]
    fn kept_text(&self) -> String {
        let [text] = &self.kept()[..] else {
            panic!("{:?}", self.kept());
        };
        fs::read_to_string(text).unwrap()
    }

    fn finished(&self) -> usize {
        self.called("FinishEdit")
    }

    fn called(&self, method: &str) -> usize {
        let calls = self.bench.node.calls();
        calls.iter().filter(|(call, _)| *call == method).count()
    }
}

#[test]
fn an_edit_is_one_change_and_keeps_the_ids_of_hosts() {
    let desk = Desk::new();
    let before = desk.hosts();
    let ended = desk.type_in(
        "sed -i 's/tv.lan/telly.lan # attic/; /old.lan/d; s/^10.0.0.7 /#&/' \"$1\"\n\
         echo '10.0.0.10 new.lan tag:lab' >>\"$1\"",
    );
    let done = ended.json();
    let counts = (&done["created"], &done["updated"], &done["deleted"]);
    assert_eq!(counts, (&json!(1), &json!(2), &json!(1)));
    assert_eq!(done["revision"], 4, "three hosts, and one change more");
    for line in [
        "- 10.0.0.8        tv.lan\n+ 10.0.0.8        telly.lan # attic\n",
        "- 10.0.0.9        old.lan\n",
        "+ #10.0.0.7       nas.lan files.lan tag:lab\n",
        "+ 10.0.0.10       new.lan tag:lab\n",
    ] {
        assert!(ended.stderr.contains(line), "{line}: {}", ended.stderr);
    }
    let after = desk.hosts();
    let names = [
        "10.0.0.7 nas.lan",
        "10.0.0.8 telly.lan",
        "10.0.0.10 new.lan",
    ];
    assert_eq!(desk.names(), names);
    assert_eq!(
        (&after[0]["id"], &after[1]["id"]),
        (&before[0]["id"], &before[1]["id"])
    );
    assert_eq!(
        (&after[0]["disabled"], &after[1]["comment"]),
        (&json!(true), &json!("attic"))
    );
    assert_eq!((desk.finished(), desk.kept().len()), (1, 0));
}

#[test]
fn an_editor_may_have_arguments_and_visual_takes_precedence() {
    let desk = Desk::new();
    let done = desk
        .edit(&["--yes"], "VISUAL", "sed -i s/[.]lan/.home/g")
        .json();
    assert_eq!(done["updated"], 3);
    let names = ["10.0.0.7 nas.home", "10.0.0.8 tv.home", "10.0.0.9 old.home"];
    assert_eq!(desk.names(), names);
}

#[test]
fn commenting_out_every_line_disables_all_hosts() {
    let desk = Desk::new();
    for updated in [3, 0] {
        let done = desk.edit(&["--yes"], "EDITOR", "sed -i s/^/#/").json();
        let counts = (&done["updated"], &done["deleted"]);
        assert_eq!(counts, (&json!(updated), &json!(0)));
    }
    assert_eq!(desk.hosts().len(), 3);
}

#[test]
fn an_unchanged_text_opens_no_session() {
    let desk = Desk::new();
    for editor in ["true", "touch", "sed -i s/^##.*//"] {
        let done = desk.edit(&["--yes"], "EDITOR", editor).json();
        assert_eq!(
            done,
            json!({"created": 0, "updated": 0, "deleted": 0}),
            "{editor}"
        );
    }
    assert_eq!((desk.finished(), desk.kept().len()), (0, 0));
    assert!(
        desk.bench
            .node
            .calls()
            .iter()
            .all(|(call, _)| *call != "StartEdit")
    );
    // The editor may have returned while its window is still open.
    let printed = desk.ask("true", "");
    assert!(printed.contains("code --wait"), "{printed}");
}

#[test]
fn an_edited_text_that_is_not_committed_is_kept() {
    let desk = Desk::new();
    let add = "grep -q ' b.lan' \"$1\" || printf '%s\\n' \"$TYPED\" '10.0.0.31 b.lan' >>\"$1\"";
    for (lines, status, reason) in [
        // An invalid line.
        (
            format!("TYPED='10.0.0.300 a.lan'\n{add}"),
            2,
            "INVALID_FILE",
        ),
        // An editor that changes the text and fails.
        (
            format!("TYPED='10.0.0.30 a.lan'\n{add}\nexit 3"),
            1,
            "EDITOR",
        ),
    ] {
        let ended = desk.type_in(&lines);
        ended.refused(status, reason);
        let [text] = &desk.kept()[..] else {
            panic!("{:?}", desk.kept());
        };
        let printed = ended.error()["message"].as_str().unwrap().to_owned();
        assert!(
            printed.ends_with(&format!("kept in {}", text.display())),
            "{printed}"
        );
        assert!(
            fs::read_to_string(text)
                .unwrap()
                .contains("10.0.0.31 b.lan")
        );
        let mode = fs::metadata(text).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "for its user alone");
        fs::remove_file(text).unwrap();
    }
    assert_eq!((desk.hosts().len(), desk.finished()), (3, 0));
}

#[test]
fn an_editor_that_fails_or_empties_the_file_changes_nothing() {
    let desk = Desk::new();
    for (editor, status, words) in [
        ("false", 1, "`false` has ended with exit status: 1"),
        ("no-such-editor", 1, "name another editor in VISUAL"),
        ("truncate -s 0", 2, "keep a line that begins with ##"),
    ] {
        let ended = desk.edit(&["--yes"], "EDITOR", editor);
        assert_eq!(ended.status, status, "{editor}: {}", ended.stderr);
        assert!(ended.stderr.contains(words), "{editor}: {}", ended.stderr);
    }
    assert_eq!((desk.hosts().len(), desk.finished()), (3, 0));
}

#[test]
fn the_deletion_of_all_hosts_needs_its_own_flag_without_a_terminal() {
    let desk = Desk::new();
    for editor in [
        "sed -i /^[0-9]/d",
        // Hosts in place of the old ones.
        "sed -i -e /^[0-9]/d -e '$a 192.0.2.1 other.example'",
    ] {
        let ended = desk.edit(&["--yes"], "EDITOR", editor);
        ended.refused(2, "DELETES_ALL");
        for words in ["deletes all 3 hosts", "--delete-all", "kept in"] {
            assert!(ended.stderr.contains(words), "{words}: {}", ended.stderr);
        }
        fs::remove_file(&desk.kept()[0]).unwrap();
    }
    assert_eq!((desk.hosts().len(), desk.called("StartEdit")), (3, 0));
    // The flag alone does not confirm a change.
    let ended = desk.edit(&["--delete-all"], "EDITOR", "sed -i /^[0-9]/d");
    ended.refused(2, "INVALID_ARGUMENT");

    let done = desk.edit(&["--yes"], "EDITOR", "sed -i /^10.0.0.[89]/d");
    assert_eq!(done.json()["deleted"], 2);
    let last = desk.edit(&["--yes"], "EDITOR", "sed -i /^[0-9]/d");
    last.refused(2, "DELETES_ALL");
    assert!(
        last.stderr.contains("deletes the only host"),
        "{}",
        last.stderr
    );
    let desk = Desk::new();
    let words = ["--yes", "--delete-all"];
    let done = desk.edit(&words, "EDITOR", "sed -i /^[0-9]/d").json();
    assert_eq!((&done["deleted"], desk.hosts().len()), (&json!(3), 0));
}

#[test]
fn an_editor_may_save_other_line_ends() {
    let desk = Desk::new();
    let after = |command: &str| format!("{command} <\"$1\" >\"$1.new\"; mv \"$1.new\" \"$1\"");
    for (n, command) in ["tr '\\n' '\\r'", "sed 's/$/\\r/'", "sed 's/$/\\r\\r/'"]
        .into_iter()
        .enumerate()
    {
        let unchanged = desk.type_in(&after(command)).json();
        let nothing = json!({"created": 0, "updated": 0, "deleted": 0});
        assert_eq!(unchanged, nothing, "{command}");
        let add = format!("echo '10.0.1.{n} n{n}.lan' >>\"$1\"\n{}", after(command));
        let done = desk.type_in(&add).json();
        let counts = [&done["created"], &done["updated"], &done["deleted"]];
        assert_eq!(counts, [&json!(1), &json!(0), &json!(0)], "{command}");
    }
    assert_eq!(desk.hosts().len(), 6);
}

#[test]
fn without_a_terminal_edit_needs_yes_and_an_editor() {
    let desk = Desk::new();
    let before = desk.bench.node.calls().len();
    let ended = desk.edit(&[], "EDITOR", "true");
    ended.refused(2, "INVALID_ARGUMENT");
    assert!(ended.stderr.contains("--yes"), "{}", ended.stderr);
    let vi = desk.edit(&["--yes"], "EDITOR", "");
    vi.refused(1, "EDITOR");
    assert!(vi.stderr.contains("vi needs a terminal"), "{}", vi.stderr);
    assert_eq!(desk.bench.node.calls().len(), before);
}

#[test]
fn concurrent_edits_are_committed_one_after_the_other() {
    let desk = Desk::new();
    let edits = (20..25).map(|n| {
        let editor = format!("sed -i '$a 10.0.0.{n} n{n}.lan'");
        desk.begin(&["--yes"], "EDITOR", editor)
    });
    for edit in edits.collect::<Vec<_>>() {
        end(edit).json();
    }
    assert_eq!((desk.hosts().len(), desk.finished()), (8, 5));
}

#[test]
fn too_many_changes_are_refused_before_any_is_staged() {
    let desk = Desk::new();
    let many =
        "for n in $(seq 10001); do echo 10.$((n/62500)).$((n/250%250)).$((n%250+1)) h$n.lan; done";
    let ended = desk.type_in(&format!("{many} >>\"$1\""));
    assert_eq!(ended.status, 2, "{}", ended.stderr);
    assert!(ended.stderr.contains("10001 changes"), "{}", ended.stderr);
    assert_eq!((desk.kept().len(), desk.finished()), (1, 0));
}

#[test]
fn a_text_above_the_size_limit_is_kept_completely() {
    let desk = Desk::new();
    let ended = desk.type_in("yes '## a note' | head -c 34000000 >>\"$1\"");
    ended.refused(2, "FILE_TOO_LARGE");
    let [text] = &desk.kept()[..] else {
        panic!("{:?}", desk.kept());
    };
    assert!(fs::metadata(text).unwrap().len() > 34_000_000);
    assert!(ended.stderr.contains("kept in"), "{}", ended.stderr);
}

#[test]
fn with_yes_the_editor_runs_only_once() {
    let desk = Desk::new();
    let ended = desk.edit(&["--yes"], "EDITOR", "sed -i '$a 10.0.0.300 new.lan'");
    ended.refused(2, "INVALID_FILE");
    assert_eq!(ended.error()["lines"][0]["line"], 8, "{}", ended.stderr);
    assert_eq!(desk.kept_text().matches("new.lan").count(), 1);
    fs::remove_file(&desk.kept()[0]).unwrap();

    // Another client changes or deletes the edited host.
    let program = env!("CARGO_BIN_EXE_router-hosts");
    let type_in = |lines: String| {
        let editor = desk.bench.place.write("editor", lines);
        let editor = format!("sh -eu '{}'", editor.display());
        desk.edit(&["--yes", "-q"], "EDITOR", editor)
    };
    for others in ["update nas.lan --comment theirs", "delete nas.lan"] {
        let ended = type_in(format!(
            "{program} host {others} >/dev/null\nsed -i 's/nas/nas-old/' \"$1\""
        ));
        ended.refused(3, "OVERTAKEN");
        assert!(
            ended
                .stderr
                .contains("others changed these hosts meanwhile")
        );
        assert!(desk.kept_text().contains(" nas-old.lan"));
        assert!(!desk.names().concat().contains("nas-old"));
        fs::remove_file(&desk.kept()[0]).unwrap();
    }
    assert_eq!(desk.bench.run("session list").json(), json!([]));

    // Changes of other hosts are no conflict.
    let ended = type_in(format!(
        "{program} host delete old.lan >/dev/null\nsed -i 's/tv/telly/' \"$1\""
    ));
    assert_eq!(ended.json()["updated"], 1);
    assert_eq!(desk.names(), ["10.0.0.8 telly.lan"]);
}

#[test]
fn edit_is_refused_within_an_edit_session() {
    let desk = Desk::new();
    let started = desk.bench.run("session start").json();
    let token = started["edit_token"].as_str().unwrap();
    let ended = desk.edit(
        &["--yes", "--session", token],
        "EDITOR",
        "touch seen; false",
    );
    ended.refused(2, "INVALID_ARGUMENT");
    assert!(ended.stderr.contains("session finish"), "{}", ended.stderr);
}

#[test]
fn a_sigterm_ends_an_edit_and_nothing_is_committed() {
    let desk = Desk::new();
    // While the editor is open; it receives the signal, too.
    let editor = desk.bench.place.write(
        "editor",
        "trap 'echo 10.0.0.31 late.lan >>\"$1\"; exit 0' TERM\n\
         echo 10.0.0.30 new.lan >>\"$1\"; touch \"$TMPDIR/../typed\"\n\
         while :; do sleep 0.05; done",
    );
    let edit = desk.begin(
        &["--yes", "-q"],
        "EDITOR",
        format!("exec sh '{}'", editor.display()),
    );
    while !desk.bench.place.path("typed").exists() {
        std::thread::yield_now();
    }
    signal(&edit, "-TERM");
    end(edit).refused(130, "INTERRUPTED");
    assert!(
        desk.kept_text()
            .ends_with("10.0.0.30 new.lan\n10.0.0.31 late.lan\n")
    );
    fs::remove_file(&desk.kept()[0]).unwrap();

    // While the changes are staged.
    let editor = "for n in $(seq 5000); do echo 10.1.$((n/250)).$((n%250+1)) h$n.lan; done >>";
    let edit = desk.begin(&["--yes", "-q"], "EDITOR", editor);
    desk.bench.node.until_called_for("StartEdit");
    desk.bench.node.until_called_for("AddHost");
    signal(&edit, "-TERM");
    end(edit).refused(130, "INTERRUPTED");
    assert!(desk.kept_text().contains("h5000.lan"));
    assert_eq!((desk.hosts().len(), desk.finished()), (3, 0));
    assert_eq!(desk.bench.run("session list").json(), json!([]));
}

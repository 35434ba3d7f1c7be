//! Tests of the commands on a machine that is, was or is to become a node, without a running one.

use crate::fake_server::unused_address;
use crate::joining::{free_address, run_in, token};
use crate::run::{Finished, Setup, on_terminal, run};
use identity::join_token::Invitee;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Sets up a node in `home`, and returns its directory.
fn init(home: &Path, more: &str) -> PathBuf {
    let address = free_address();
    let line = format!(
        "cluster init --dir DIR/n1 --name attic --address {address} --no-service -f json {more}"
    );
    assert_eq!(run_in(home, &line).json()["address"], address);
    home.join("n1")
}

fn append(path: &Path, text: &str) {
    fs::write(path, fs::read_to_string(path).unwrap() + text).unwrap();
}

#[test]
fn other_users_can_reach_the_hosts_file_and_nothing_else() {
    let home = tempfile::tempdir().unwrap();
    fs::set_permissions(home.path(), Permissions::from_mode(0o700)).unwrap();
    let line = format!(
        "cluster init --dir DIR/new/n1 --address {} --no-service",
        free_address()
    );
    let ended = run_in(home.path(), &line);
    let step = format!("`chmod o+x {}", home.path().display());
    assert!(ended.stderr.contains(&step), "{}", ended.stderr);
    let others = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o077;
    let place = home.path().join("new/n1");
    assert_eq!(
        [others(&place), others(&home.path().join("new"))],
        [0o055; 2]
    );
    for entry in fs::read_dir(place).unwrap() {
        let path = entry.unwrap().path();
        assert_eq!(others(&path), 0, "{}", path.display());
    }
}

#[test]
fn a_printed_command_works_with_any_directory() {
    let home = tempfile::tempdir().unwrap();
    let place = home.path().join("it's \u{1b}[2J $x");
    let (place, address) = (place.to_str().unwrap(), free_address());
    let words = [
        "cluster",
        "init",
        "--no-service",
        "-f",
        "table",
        "--dir",
        place,
        "--address",
        &address,
    ];
    let Finished { stdout, stderr, .. } = run(Path::new("/dev/null"), &words, b"");
    assert!(
        !format!("{stdout}{stderr}").contains('\u{1b}'),
        "{stdout:?}"
    );
    let word = stdout
        .lines()
        .find_map(|line| line.strip_prefix("  router-hosts serve --config "));
    let echo = Command::new("sh")
        .args(["-c", &format!("printf %s {}", word.unwrap())])
        .output();
    assert_eq!(
        echo.unwrap().stdout,
        format!("{place}/node.toml").as_bytes()
    );
}

#[test]
fn a_broken_invitation_is_accepted_and_no_error_repeats_it() {
    let home = tempfile::tempdir().unwrap();
    let good = token(Invitee::Client, &unused_address());
    let (start, end) = good.split_at(40);
    let hyphen = start.replace('-', "\u{2011}");
    for (words, status) in [
        (format!("join {start} \u{200b}{end}"), 5),
        (format!("join \u{201c}{hyphen} {end}\u{201d}."), 5),
        (format!("join {start} --{end}"), 2),
        (format!("join --address {start}/ {end}"), 2),
        (format!("rejoin {good}"), 2),
        (good.clone(), 2),
    ] {
        let ended = run_in(home.path(), &format!("cluster {words} --dir DIR/new"));
        assert_eq!(ended.status, status, "{words}: {}", ended.stderr);
        for part in [&start[10..20], &end[..10]] {
            assert!(!ended.stderr.contains(part), "{}", ended.stderr);
        }
    }
    let place = home.path().join("new");
    let words = [
        "cluster",
        "join",
        "-",
        "-f",
        "json",
        "--dir",
        place.to_str().unwrap(),
    ];
    run(Path::new("/dev/null"), &words, good.as_bytes()).refused(5, "UNAVAILABLE");
}

#[test]
fn leave_asks_and_undoes_init() {
    let home = tempfile::tempdir().unwrap();
    let hosts = home.path().join("shared");
    fs::write(&hosts, "127.0.0.1 localhost\n").unwrap();
    let place = init(home.path(), "--hosts DIR/shared");
    append(
        &hosts,
        "# BEGIN router-hosts\n10.0.0.7 nas.lan\n# END router-hosts\n::1 x\n",
    );
    let hook =
        "[[hooks.on_success]]\nname = 'reload'\ncommand = 'touch \"$ROUTER_HOSTS_FILE.told\"'\n";
    append(&place.join("node.toml"), hook);
    fs::write(place.join("data/NOTES"), "not of the node").unwrap();

    let leave = format!("cluster leave --dir {} -f json", place.display());
    run_in(home.path(), &leave).refused(2, "INVALID_ARGUMENT");
    for (flags, words) in [("", "saved in a file"), (" --drop-names", "ALL HOSTS")] {
        let command = format!("{leave}{flags}");
        let shown = on_terminal(Path::new("/dev/null"), &command, &[], "n\n");
        assert!(
            shown.contains(words) && shown.contains("status 130"),
            "{shown}"
        );
    }
    assert!(place.join("data/MEMBER").exists());

    let left = run_in(home.path(), &format!("{leave} --yes")).json();
    assert_eq!(left["name"], "attic");
    assert_eq!(
        fs::read_to_string(&hosts).unwrap(),
        "127.0.0.1 localhost\n::1 x\n"
    );
    assert!(home.path().join("shared.told").exists());
    let names = |path: &Path| {
        let names = fs::read_dir(path)
            .unwrap()
            .map(|entry| entry.unwrap().file_name());
        let mut names: Vec<_> = names.collect();
        names.sort();
        names
    };
    assert_eq!(names(&place), ["data", "node.toml.old1"]);
    assert_eq!(names(&place.join("data")), ["NOTES"]);
    run_in(home.path(), &format!("{leave} --yes")).refused(2, "SETUP");
    init(home.path(), "");
}

#[test]
fn config_check_on_a_node_also_checks_the_node() {
    let home = tempfile::tempdir().unwrap();
    let config = init(home.path(), "").join("node.toml");
    let good = fs::read_to_string(&config).unwrap();
    let check = |node: &str| {
        fs::write(
            &config,
            good.replace("[node]\n", &format!("[node]\n{node}\n")),
        )
        .unwrap();
        run_in(
            home.path(),
            "config check --config DIR/n1/client.toml -f json",
        )
    };
    assert_eq!(check("").json()["node_config"], config.to_str().unwrap());
    check("lisen = 1").refused(2, "CONFIG");
    let renamed = check("name = 'garage'");
    assert!(
        renamed.stderr.contains("cluster leave"),
        "{}",
        renamed.stderr
    );

    let moved = check("advertise = '127.0.0.9:50051'");
    moved.json();
    assert!(
        moved.stderr.contains("new address: restart the node"),
        "{}",
        moved.stderr
    );
    // The certificate has the name of its own machine, and no other.
    check("advertise = 'attic.lan:50051'").json();
    let named = check("advertise = 'garage.lan:50051'");
    named.refused(6, "TLS_WRONG_NAME");
    assert_eq!(named.error()["hint"], "write an IP address as `advertise`");
}

#[test]
fn a_test_alarm_runs_the_hooks_for_its_beginning_and_end() {
    let home = tempfile::tempdir().unwrap();
    let config = init(home.path(), "").join("node.toml");
    let test = || {
        run_in(
            home.path(),
            "alarm test --config DIR/n1/client.toml -f json",
        )
    };
    test().refused(2, "INVALID_ARGUMENT");
    let sent = home.path().join("sent");
    let command = format!(
        "echo $ROUTER_HOSTS_ALARM $ROUTER_HOSTS_ALARM_STATE $ROUTER_HOSTS_NODE >>{}",
        sent.display()
    );
    append(
        &config,
        &format!("[[hooks.on_alarm]]\nname = 'note'\ncommand = '{command}'\n"),
    );
    assert_eq!(test().json()["hooks"][0], "note");
    assert_eq!(
        fs::read_to_string(sent).unwrap(),
        "TEST begins attic\nTEST ends attic\n"
    );
    append(
        &config,
        "[[hooks.on_alarm]]\nname = 'bad'\ncommand = 'echo no topic; false'\n",
    );
    let failed = test();
    failed.refused(1, "HOOK_FAILED");
    assert!(failed.stderr.contains("no topic"), "{}", failed.stderr);
}

#[test]
fn a_rejoin_that_cannot_work_names_the_way_out() {
    let home = tempfile::tempdir().unwrap();
    let has_hint = |words: &str| {
        let error = run_in(
            home.path(),
            "cluster rejoin --dir DIR/n1 --no-service -f json",
        )
        .error();
        assert!(error["hint"].as_str().unwrap().contains(words), "{error}");
    };
    has_hint("invite --replaces");
    let place = init(home.path(), "");
    has_hint("cluster recover");
    fs::remove_dir_all(place.join("data")).unwrap();
    has_hint("invite --replaces");
}

#[test]
fn an_import_of_the_file_of_the_system_says_to_delete_its_lines() {
    let setup = Setup::new();
    fs::create_dir(setup.place.path("etc")).unwrap();
    for (name, is_noted) in [("etc/hosts", true), ("etc/lan.hosts", false)] {
        let file = setup.place.write(name, "10.0.0.7 nas.lan\n");
        let ended = setup.run(&format!("host import {} -f json", file.display()));
        ended.json();
        assert_eq!(ended.stderr.contains("delete the imported lines"), is_noted);
    }
    let file = setup.place.path("etc/lan.hosts");
    let said = setup
        .run(&format!("host import {} -f table", file.display()))
        .stderr;
    assert!(!said.contains("delete"), "{said}");
    let block = "127.0.0.1 localhost\n# BEGIN router-hosts\n10.0.0.7 nas.lan\n# END router-hosts\n";
    for (own_line, is_noted) in [("", false), ("10.0.0.8 tv.lan\n", true)] {
        let file = setup.place.write("etc/hosts", format!("{block}{own_line}"));
        let said = setup
            .run(&format!("host import {} -f json", file.display()))
            .stderr;
        assert_eq!(
            said.contains("delete the imported lines"),
            is_noted,
            "{said}"
        );
        assert_eq!(
            said.contains("Keep the lines from `# BEGIN"),
            is_noted,
            "{said}"
        );
    }
}

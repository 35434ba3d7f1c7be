//! Edits of followed names on the command line. The test sets the tags of a follower themselves.

use std::fs;
use std::process::Command;

use test_support::on_terminal;

use crate::support::{Cli, Cluster, Editor};

#[test]
fn a_script_needs_the_option_and_a_terminal_is_asked_once() {
    let cluster = Cluster::of(2);
    // This node forwards its changes.
    let client = cluster.via(&cluster.others(&cluster.leader())[0]);
    follow(&client);

    let update = "host update apps.lan --ip 10.0.0.19";
    let refusal = client.line(update).refused(3, "FOLLOWED_NAME").message;
    assert!(refusal.contains("`--move`"), "{refusal}");
    let fixed = client.line("host delete tv.lan");
    let refusal = fixed.refused(3, "FOLLOWED_NAME").message;
    assert!(
        refusal.contains("--entries follow --router gw`"),
        "{refusal}"
    );
    asks_once(&client, update, "n\n", 130);
    let file = cluster.scratch("apps.hosts");
    fs::write(&file, "10.0.0.19 apps.lan\n").unwrap();
    let import = format!("import {} --conflict move --dry-run --move", file.display());
    let changes = client.line(&import).json()["changes"].take();
    assert_eq!(changes[1]["after"]["hostname"], "*.apps.lan");
    assert_eq!(
        followed(&client),
        "apps.lan nas.lan pc.lan tv.lan *.apps.lan"
    );

    asks_once(&client, update, "y\n", 0);
    assert_eq!(client.line("record list").json()[0]["data"], "10.0.0.19");
    let rename = "host rename nas.lan files.lan --move --request-id rename";
    let revision = client.line(rename).json()["revision"].take();
    assert_eq!(client.line(rename).json()["revision"], revision);
    assert_eq!(followed(&client), "pc.lan tv.lan");

    let edited = edit(&cluster, &client, "edit --yes", "s/pc.lan/pc.lan tag:lab/").output();
    assert_eq!(edited.unwrap().status.code(), Some(3));

    let session = Editor::start(client.clone());
    session
        .run(&["session", "delete", "pc.lan", "--move"])
        .json();
    assert_eq!(followed(&client), "pc.lan tv.lan");
    session.run(&["session", "finish"]).json();
    client.line(&format!("undo {revision}")).json();
    client.get("nas.lan").json();
    assert_eq!(followed(&client), "tv.lan");

    for line in ["host list", "host get tv.lan", "log"] {
        let shown = client.line(&format!("{line} -f table")).stdout;
        assert!(shown.contains("router gw"), "{shown}");
        assert!(
            !shown.contains("applied-by") && !shown.contains("movable"),
            "{shown}"
        );
    }
}

#[test]
fn the_own_question_of_a_command_covers_all_names_that_it_moves() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    follow(&client);
    let all = followed(&client);

    let fixed = on_terminal(
        &edit(&cluster, &client, "edit --yes", "/pc.lan\\|tv.lan/d"),
        "y\n",
        0,
    );
    assert!(fixed.1 == Some(3) && !fixed.0.contains("[y"), "{fixed:?}");
    let two = "s/10.0.0.\\([78]\\)/10.0.1.\\1/";
    for line in ["edit", "edit --yes"] {
        let shown = answer_once(&edit(&cluster, &client, line, two), "n\n", 130);
        assert!(shown.contains("nas.lan and pc.lan live in"), "{shown}");
    }
    let shown = answer_once(&client.command("undo"), "n\n", 130);
    assert!(
        shown.contains("A yes undoes that change.\npc.lan lives in"),
        "{shown}"
    );
    asks_once(&client, "host add apps.lan 10.0.0.2", "\n", 130);
    assert_eq!(followed(&client), all);

    answer_once(&edit(&cluster, &client, "edit", two), "y\n", 0);
    assert_eq!(client.get("pc.lan").json()["ip_address"], "10.0.1.8");
    asks_once(&client, "host add apps.lan 10.0.0.2", "b\n", 0);
    client.get("apps.lan@10.0.0.1").json();
    client.get("apps.lan@10.0.0.2").json();
    assert_eq!(followed(&client), "tv.lan");
}

#[test]
fn in_a_paused_pair_one_question_also_continues_alone() {
    let (cluster, client) = paused_pair();
    let last = client.line("host get pc.lan --consistency local").json()["version"].take();

    for command in [
        edit(&cluster, &client, "edit", "/pc.lan/d"),
        edit(&cluster, &client, "edit --yes", "/pc.lan/d"),
        client.command("undo"),
        client.command(&format!("undo {}", last.as_str().unwrap())),
        client.command("host add pc.lan 10.0.1.8"),
        client.command(&import_of_pc(&cluster)),
    ] {
        let shown = answer_once(&command, "n\n", 130);
        for words in ["a yes also continues without it", "pc.lan lives in"] {
            assert!(shown.contains(words), "{shown}");
        }
    }
    // No answer has let the node continue.
    client.line("host list").refused(5, "NO_QUORUM");

    answer_once(&edit(&cluster, &client, "edit", "/nas.lan/d"), "y\n", 0);
    assert_eq!(followed(&client), "apps.lan pc.lan tv.lan *.apps.lan");
}

#[test]
fn in_a_paused_pair_one_yes_imports_a_followed_name() {
    let (cluster, client) = paused_pair();
    asks_once(&client, &import_of_pc(&cluster), "y\n", 0);
    assert_eq!(client.get("pc.lan").json()["ip_address"], "10.0.1.8");
}

#[test]
fn the_commands_for_hosts_accept_a_wildcard() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    let added = client.line("host add *.dev.lan 10.0.0.9 --tag lab").json();
    assert_eq!(added["hostname"], "*.dev.lan");
    assert_eq!(added["ip_address"], "10.0.0.9");
    let again = "host add 10.0.0.9 --name *.dev.lan --tag lab --if-not-exists";
    assert_eq!(client.line(again).json()["changed"], false);

    let update = "host update *.dev.lan --ip 10.0.0.10 --add-tag web --request-id once";
    let revision = client.line(update).json()["revision"].take();
    assert_eq!(client.line(update).json()["revision"], revision);
    let record = client.line("record list").json()[0].take();
    assert_eq!(record["data"], "10.0.0.10");
    assert_eq!(record["tags"], serde_json::json!(["lab", "web"]));
    on_terminal(&client.command("host add *.dev.lan 10.0.0.11"), "\n", 0);
    assert_eq!(client.get("*.dev.lan").json()["ip_address"], "10.0.0.11");
    assert_eq!(
        client
            .line("host history *.dev.lan")
            .json()
            .as_array()
            .unwrap()
            .len(),
        3
    );

    client.line("host add *.dev.lan fd00::9").json();
    for (line, status, reason) in [
        (
            "host add *.a.lan 10.0.0.9 --alias a.lan",
            2,
            "INVALID_ARGUMENT",
        ),
        (
            "host update *.dev.lan@fd00::9 --ip 10.0.0.9",
            2,
            "INVALID_ARGUMENT",
        ),
        ("host delete *.dev.lan", 2, "AMBIGUOUS"),
        (
            "host delete *.dev.lan@fd00::9 --if-version 1",
            3,
            "VERSION_MISMATCH",
        ),
        ("host delete *.a.lan", 4, "NOT_FOUND"),
    ] {
        client.line(line).refused(status, reason);
    }
    client.line("host delete *.dev.lan@fd00::9").json();
    for line in ["host list", "host search dev", "host search 10.0.0.0/8"] {
        let shown = client.on_terminal(line);
        assert!(shown.contains("10.0.0.11  *.dev.lan"), "{shown}");
    }
    client.add("nas.lan", "10.0.0.7");
    client.add("tv.lan", "10.0.0.12");
    for (flags, expected) in [
        ("", &["nas.lan", "*.dev.lan", "tv.lan"][..]),
        (" --offset 1 --limit 1", &["*.dev.lan"]),
        (" --offset 2", &["tv.lan"]),
    ] {
        let listed = client.line(&format!("host list{flags}")).json();
        let rows = listed.as_array().unwrap().iter();
        assert_eq!(Vec::from_iter(rows.map(|row| &row["hostname"])), expected);
    }
    assert_eq!(
        client.line("host search dev").json()[0]["ip_address"],
        "10.0.0.11"
    );
    for name in ["nas.lan", "tv.lan"] {
        client.line(&format!("host delete {name}")).json();
    }

    follow(&client);
    client
        .line("host delete *.apps.lan")
        .refused(3, "FOLLOWED_NAME");
    client
        .line("host update *.apps.lan --ip 10.0.0.2 --move")
        .json();
    assert_eq!(client.get("apps.lan").json()["ip_address"], "10.0.0.2");
}

#[test]
fn a_list_has_one_line_for_each_host_in_100_columns() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    follow(&client);
    let comment = "under the stairs, behind the boiler; ask Ann for the key";
    let line = "host add storage.home.arpa 10.0.0.20 --alias photos.home.arpa --alias music.home.arpa --tag backup \
        --tag always-on --tag applied-by:office --mac 02:00:00:00:00:01 --ttl 5m --comment";
    client
        .run(&Vec::from_iter(line.split(' ').chain([comment])))
        .json();

    let addresses = ["10.0.0.21", "2001:db8:1234:5678:abcd:ef01:2345:6789"];
    for (address, rows) in addresses.into_iter().zip(7..) {
        client
            .line(&format!("host add printer.home.arpa {address}"))
            .json();
        let shown = client.on_terminal_with(100, "host list");
        // With the titles and the note.
        assert_eq!(shown.lines().count(), rows + 2, "{shown}");
        assert!(
            shown.lines().all(|line| line.chars().count() <= 100),
            "{shown}"
        );
        for words in [
            address,
            "storage.home.arpa",
            "router gw",
            "file office",
            "…",
            "--wide",
        ] {
            assert!(shown.contains(words), "{shown}");
        }
    }
    assert!(
        client
            .on_terminal_with(100, "host list --wide")
            .contains(comment)
    );
    for line in [
        "host list --wide",
        "host show storage.home.arpa",
        "record list",
        "log",
    ] {
        let shown = client.on_terminal(line);
        assert!(!shown.contains("applied-by"), "{shown}");
    }
}

/// A pair with followed names whose second node is dead, and a client of the first.
fn paused_pair() -> (Cluster, Cli) {
    let cluster = Cluster::of(2);
    let attic = cluster.leader();
    let client = cluster.via(&attic);
    follow(&client);
    cluster.kill(cluster.others(&attic));
    client.until_without_quorum();
    (cluster, client)
}

/// The command line of an import that gives pc.lan another address.
fn import_of_pc(cluster: &Cluster) -> String {
    let file = cluster.scratch("pc.hosts");
    fs::write(&file, "10.0.1.8 pc.lan\n").unwrap();
    format!("import {} --conflict move", file.display())
}

/// A command whose editor runs this script of `sed`.
fn edit(cluster: &Cluster, client: &Cli, line: &str, script: &str) -> Command {
    let mut command = client.command(line);
    command.env("TMPDIR", cluster.scratch("text").parent().unwrap());
    command.env("VISUAL", format!("sed -i '{script}'"));
    command
}

/// Adds a router that no node follows, and rows of it. Only tv.lan is not movable.
fn follow(client: &Cli) {
    client
        .line("router add 127.0.0.82:5399 --name gw --kind other --domain lan --print")
        .json();
    let owner = "--tag applied-by:resolver=router.gw";
    client
        .line(&format!("host add tv.lan 10.0.0.10 {owner}"))
        .json();
    for row in [
        "host add apps.lan 10.0.0.1",
        "record add *.apps.lan 10.0.0.1",
        "host add nas.lan 10.0.0.7",
        "host add pc.lan 10.0.0.8",
    ] {
        client
            .line(&format!("{row} {owner} --tag resolver:movable"))
            .json();
    }
}

/// The names of the rows that have tags, and so follow the resolver.
fn followed(client: &Cli) -> String {
    let mut names = Vec::new();
    for row in client.line("host list").json().as_array().unwrap() {
        if !row["tags"].as_array().unwrap().is_empty() {
            names.push(row["hostname"].as_str().unwrap().to_owned());
        }
    }
    names.sort_by_key(|name| name.starts_with('*'));
    names.join(" ")
}

/// Runs a command on a terminal, which must exit with `status`.
#[track_caller]
fn asks_once(client: &Cli, line: &str, keys: &str, status: i32) {
    answer_once(&client.command(line), keys, status);
}

/// As [`asks_once`]. Returns what the terminal shows.
#[track_caller]
fn answer_once(command: &Command, keys: &str, status: i32) -> String {
    let (shown, found) = on_terminal(command, keys, 0);
    assert_eq!(found, Some(status), "{command:?}: {shown}");
    let questions = shown.to_lowercase().matches("? [y").count();
    assert_eq!(questions, 1, "{command:?}: {shown}");
    shown
}

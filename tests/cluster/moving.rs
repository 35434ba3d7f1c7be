//! Edits of followed names on the command line. The test sets the tags of a follower themselves.

use std::fs;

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
    let fixed = client.line("host delete tv.lan --move");
    let refusal = fixed.refused(3, "FOLLOWED_NAME").message;
    assert!(refusal.contains("--allow-edits --router gw`"), "{refusal}");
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

    let mut edit = client.command("edit --yes");
    edit.env("TMPDIR", file.parent().unwrap());
    let edited = edit
        .env("VISUAL", "sed -i 's/pc.lan/pc.lan tag:lab/'")
        .output();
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
    for (line, key) in [("host list", "hostname"), ("record list", "name")] {
        for row in client.line(line).json().as_array().unwrap() {
            if !row["tags"].as_array().unwrap().is_empty() {
                names.push(row[key].as_str().unwrap().to_owned());
            }
        }
    }
    names.join(" ")
}

/// Runs a command on a terminal, which must exit with `status`.
#[track_caller]
fn asks_once(client: &Cli, line: &str, keys: &str, status: i32) {
    let (shown, found) = on_terminal(&client.command(line), keys, 0);
    assert_eq!(found, Some(status), "{line}: {shown}");
    assert_eq!(shown.matches("[y/N]").count(), 1, "{line}: {shown}");
}

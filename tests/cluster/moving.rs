//! Edits of followed names on the command line. The tests set the tags of a follower themselves.

use test_support::on_terminal;

use crate::support::{Cli, Cluster, Editor};

#[test]
fn a_script_needs_the_option_and_a_terminal_is_asked_once() {
    let cluster = Cluster::of(2);
    let attic = cluster.leader();
    // This node forwards its changes.
    let client = cluster.via(&cluster.others(&attic)[0]);
    follow(&client, &attic);

    let update = "host update apps.lan --ip 10.0.0.19";
    let refusal = client.line(update).refused(3, "FOLLOWED_NAME").message;
    assert!(refusal.contains("`--move`"), "{refusal}");
    let fixed = client.line("host delete tv.lan --move");
    let refusal = fixed.refused(3, "FOLLOWED_NAME").message;
    let consent = format!("`router-hosts dns follow --allow-edits` on {attic}");
    assert!(refusal.ends_with(&consent), "{refusal}");
    assert_eq!(questions(&client, update, "n\n", 1).len(), 1);
    assert_eq!(
        followed(&client),
        "apps.lan nas.lan pc.lan tv.lan *.apps.lan"
    );

    assert_eq!(questions(&client, update, "y\n", 0).len(), 1);
    assert_eq!(client.line("record list").json()[0]["data"], "10.0.0.19");
    let rename = "host rename nas.lan files.lan --move --request-id rename";
    let revision = client.line(rename).json()["revision"].take();
    assert_eq!(client.line(rename).json()["revision"], revision);
    assert_eq!(followed(&client), "pc.lan tv.lan");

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
        assert!(shown.contains(&attic), "{shown}");
        assert!(
            !shown.contains("applied-by") && !shown.contains("movable"),
            "{shown}"
        );
    }
}

#[test]
fn in_a_pair_the_question_about_the_move_also_continues_alone() {
    let cluster = Cluster::of(2);
    let cellar = cluster.leader();
    let attic = cluster.others(&cellar).remove(0);
    let client = cluster.via(&cellar);
    follow(&client, &attic);
    cluster.kill([&attic]);
    client.until_without_quorum();

    assert!(questions(&client, "host delete tv.lan", "y\n", 3).is_empty());
    let asked = questions(&client, "host rename nas.lan files.lan", "n\n", 1);
    assert!(asked[0].starts_with("nas.lan lives in"), "{asked:?}");
    client.line("host list").refused(5, "NO_QUORUM");

    let update = client.command("record update *.apps.lan 10.0.0.19");
    let (shown, status) = on_terminal(&update, "y\n", 0);
    assert_eq!(
        (status, shown.matches("[y/N]").count()),
        (Some(0), 1),
        "{shown}"
    );
    assert!(shown.contains("a yes also continues without it"), "{shown}");
    assert!(shown.contains("keeps its entry for"), "{shown}");
    assert_eq!(client.get("apps.lan").json()["ip_address"], "10.0.0.19");
}

/// Adds rows of the resolver on `node`. Only tv.lan is not movable.
fn follow(client: &Cli, node: &str) {
    let owner = format!("--tag applied-by:resolver={node}");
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

/// Runs a command on a terminal, which must exit with `status`. Returns the lines with a question.
#[track_caller]
fn questions(client: &Cli, line: &str, keys: &str, status: i32) -> Vec<String> {
    let (shown, found) = on_terminal(&client.command(line), keys, 0);
    assert_eq!(found, Some(status), "{line}: {shown}");
    let asked = shown.lines().filter(|line| line.contains("[y/N]"));
    asked.map(str::to_owned).collect()
}

//! The commands about DNS records, and the TTL of hosts.

use serde_json::json;

use crate::support::{Cli, Cluster, wait_for};

#[track_caller]
fn assert_shows(client: &Cli, line: &str, expected: &str) {
    let output = client.line(&format!("{line} -f table"));
    let text = format!("{}{}", output.stdout, output.stderr);
    assert!(
        output.status == 0 && text.contains(expected),
        "{line}: {output:?}"
    );
}

#[test]
fn records_are_added_explained_rolled_back_and_survive_a_restart() {
    let cluster = Cluster::of(3);
    cluster.until_healthy();
    let follower = cluster.others(&cluster.leader()).remove(0);
    let client = cluster.via(&follower);
    let shows = |line, expected| assert_shows(&client, line, expected);

    let refused = client.line("host add apps.lan 10.0.0.9 --alias *.apps.lan");
    assert!(
        refused.status == 2 && refused.stderr.contains("record add"),
        "{refused:?}"
    );
    assert_eq!(
        client.line("host add nas.lan 10.0.0.7 --ttl 5m").json()["ttl"],
        300
    );
    assert_eq!(
        client.line("host update nas.lan --tag a").json()["ttl"],
        300
    );
    assert_eq!(
        client
            .line("host update nas.lan --clear-ttl")
            .json()
            .get("ttl"),
        None
    );

    shows(
        "record add *.apps.lan A 10.0.0.9",
        "added *.apps.lan A 10.0.0.9 (",
    );
    let added = client
        .line("record add _smb._tcp.lan SRV 0 0 445 NAS.lan --ttl 5m")
        .json();
    assert_eq!(
        (&added["data"], &added["ttl"]),
        (&json!("0 0 445 nas.lan."), &json!(300))
    );
    let id = added["id"].as_str().unwrap();
    client
        .line(&format!("host get {id}"))
        .refused(4, "NOT_FOUND");
    client
        .line("record add nas.lan CNAME a.lan")
        .refused(3, "CNAME_CONFLICT");
    client
        .line("record add *.apps.lan A 10.0.0.9")
        .refused(3, "DUPLICATE_RECORD");
    shows("explain web.apps.lan", "the wildcard *.apps.lan");

    let kept = client.line("record list").json();
    let snapshot = client.line("snapshot create").json();
    let snapshot = snapshot["snapshot_id"].as_str().unwrap();
    shows(
        "record add a.web.apps.lan TXT token",
        "warning: web.apps.lan exists now",
    );
    shows("explain web.apps.lan", "because a.web.apps.lan exists");
    shows("log", "+ a.web.apps.lan TXT \"token\"");
    assert_eq!(
        client.line("record list apps.lan --type txt").json()[0]["data"],
        "\"token\""
    );
    assert_eq!(
        client.line("record delete *.apps.lan A").json()["deleted"],
        1
    );
    client
        .line("record delete *.apps.lan A")
        .refused(4, "RECORD_NOT_FOUND");
    shows(
        "record delete *.apps.lan A --missing-ok",
        "nothing to delete",
    );

    assert_eq!(
        client.line(&format!("snapshot show {snapshot}")).json()["records"],
        kept
    );
    assert_shows(&client, &format!("snapshot diff {snapshot}"), "A 10.0.0.9");
    let back = client.line(&format!("snapshot rollback {snapshot}")).json();
    assert_eq!(
        back["records"],
        json!({"created": 1, "updated": 0, "deleted": 1})
    );
    assert_eq!(
        (&back["created"], &back["restored_entry_count"]),
        (&json!(0), &json!(1))
    );

    let session = client.line("session start").json();
    let token = session["edit_token"].as_str().unwrap();
    let in_session = |line: &str| client.line(&format!("{line} --session {token}")).json();
    in_session("record add files.lan CNAME nas.lan");
    assert_eq!(client.line("record list files.lan").json(), json!([]));
    assert_eq!(in_session("session diff")[0]["after"]["type"], "CNAME");
    assert_eq!(in_session("session finish --wait")["records"]["created"], 1);

    let all = client.line("record list").json();
    cluster.kill([&follower]);
    cluster.restart([&follower]);
    assert_eq!(client.line("record list").json(), all);
    assert!(!cluster.file(&follower).contains("apps.lan"));
}

#[test]
fn changes_that_leave_a_record_without_an_address_get_a_warning() {
    let cluster = Cluster::of(1);
    let lease = "0 02:00:00:00:00:01 10.0.0.120 laptop *\n";
    std::fs::write(cluster.node_dir("n1").join("dhcp.leases"), lease).unwrap();
    let client = cluster.via("n1");
    let warnings = |line: &str| {
        let done = client.line(line);
        let all = done.json()["warnings"]
            .as_array()
            .cloned()
            .unwrap_or_default();
        let all: Vec<_> = all.iter().map(|it| it.as_str().unwrap()).collect();
        assert!(all.iter().all(|it| done.stderr.contains(it)), "{done:?}");
        all.join("\n")
    };
    wait_for("the node has the lease", || {
        let list = client.line("lease list").stdout;
        list.contains("laptop.lan").then_some(()).ok_or(list)
    });
    assert!(!warnings("record add work.lan CNAME laptop.lan").contains("without an address"));
    assert!(warnings("record add home.lan CNAME tablet.lan").contains("without an address"));
    assert!(warnings("record add *.web.lan CNAME proxy.web.lan").contains("form a loop"));

    client.add("nas.lan", "10.0.0.5");
    warnings("record add backup.lan CNAME nas.lan");
    warnings("record add _smb._tcp.lan SRV 0 0 445 nas.lan");
    for (change, undo) in [
        (
            "update nas.lan --hostname storage.lan",
            "update storage.lan --hostname nas.lan",
        ),
        ("update nas.lan --disable", "update nas.lan --enable"),
        ("delete nas.lan", "add nas.lan 10.0.0.5"),
    ] {
        let text = warnings(&format!("host {change}"));
        let names_both = text.contains("CNAME record of backup.lan")
            && text.contains("SRV record of _smb._tcp.lan");
        assert!(names_both, "{change}: {text}");
        assert_eq!(warnings(&format!("host {undo}")), "");
    }
}

#[test]
fn an_export_has_hosts_and_records_and_a_check_notices_drift() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    let file = cluster.scratch("all.json").display().to_string();
    let status = |line: &str| {
        client
            .line(&format!("{line} {file} --exact --check"))
            .status
    };
    client.line("host add nas.lan 10.0.0.7 --ttl 5m").json();
    client.line(&format!("export -o {file}")).json();
    assert_eq!(status("import"), 0);

    client.line("record add *.apps.lan A 10.0.0.9").json();
    assert_eq!(
        ["import", "record import", "host import"].map(status),
        [3, 3, 0]
    );
    assert_shows(&client, "host export --to csv", "left out: 1 DNS record;");
    assert_shows(
        &client,
        "host export",
        "hosts with a TTL or an expiry time: 1;",
    );
    assert_shows(&client, "record export", "left out: all hosts;");

    client.line(&format!("export -o {file}")).json();
    client.line("record delete *.apps.lan A").json();
    client
        .line("host update nas.lan --clear-ttl --tag new")
        .json();
    client.line(&format!("import {file} --exact --yes")).json();
    assert_eq!(
        ["import", "record import", "host import"].map(status),
        [0; 3]
    );
    assert_shows(&client, "record list", "*.apps.lan");
    assert_eq!(client.get("nas.lan").json()["ttl"], 300);
}

#[test]
fn a_record_and_the_end_of_a_host_are_updated_through_a_follower() {
    let cluster = Cluster::of(2);
    cluster.until_healthy();
    let client = cluster.via(&cluster.others(&cluster.leader()).remove(0));
    let shows = |line, expected| assert_shows(&client, line, expected);
    let added = client.line("record add *.apps.lan 10.0.0.9").json();
    let line = "record update *.apps.lan 10.0.0.10 --ttl 1w --comment proxy --request-id r";
    let moved = client.line(&format!("{line} --old 10.0.0.9")).json();
    assert_eq!((&moved["id"], &moved["type"]), (&added["id"], &json!("A")));
    let fields = json!([moved["data"], moved["ttl"], moved["comment"]]);
    assert_eq!(fields, json!(["10.0.0.10", 604_800, "proxy"]));
    let retried = client.line(&format!("{line} --old 10.0.0.9")).json();
    assert_eq!(retried["revision"], moved["revision"]);
    shows(
        "log",
        "*.apps.lan: A 10.0.0.9 → A 10.0.0.10, comment none → proxy",
    );
    shows("record update *.apps.lan 10.0.0.10", "no change: ");

    client.line("record add *.apps.lan 10.0.0.11").json();
    for (words, status, reason) in [
        ("*.apps.lan 10.0.0.12", 2, "AMBIGUOUS"),
        (
            "*.apps.lan 10.0.0.11 --old 10.0.0.10",
            3,
            "DUPLICATE_RECORD",
        ),
        ("*.apps.lan 10.0.0.12 --old 10.0.0.9", 4, "RECORD_NOT_FOUND"),
        (
            "*.apps.lan 10.0.0.10 --old 10.0.0.9 --request-id s",
            4,
            "RECORD_NOT_FOUND",
        ),
        ("*.apps.lan A x --old 10.0.0.11", 2, "INVALID_ARGUMENT"),
        ("*.apps.lan", 2, "INVALID_ARGUMENT"),
        ("apps.lan --disable", 4, "RECORD_NOT_FOUND"),
    ] {
        let ended = client.line(&format!("record update {words}"));
        ended.refused(status, reason);
    }
    client.line("record rm *.apps.lan 10.0.0.11").json();
    let session = client.line("session start").json();
    let token = session["edit_token"].as_str().unwrap();
    for line in [
        "record update *.apps.lan 10.0.0.13 --clear-ttl",
        "session finish",
    ] {
        client.line(&format!("{line} --session {token}")).json();
    }
    let all = client.line("record ls").json();
    assert_eq!(
        json!([all[0]["data"], all[0]["ttl"]]),
        json!(["10.0.0.13", null])
    );
    client.line("record add a.lan CNAME b.apps.lan").json();
    shows(
        "record update a.lan CNAME b.lan",
        "b.lan is no host or record here",
    );

    client.line("record add lock.lan TXT free").json();
    let take = |n| {
        client
            .line(&format!("record update lock.lan TXT t{n} --old free"))
            .status
    };
    let ends = std::thread::scope(|scope| {
        [0, 1, 2, 3, 4, 5, 6, 7]
            .map(|n| scope.spawn(move || take(n)))
            .map(|it| it.join().unwrap())
    });
    let count = |codes: &[_]| ends.iter().filter(|it| codes.contains(*it)).count();
    assert_eq!([count(&[0]), count(&[3, 4])], [1, 7], "{ends:?}");
    let line = "record update lock.lan --ttl 5 --request-id t --old";
    let line = format!("{line} t{}", ends.iter().position(|it| *it == 0).unwrap());
    let [first, again] = [(); 2].map(|()| client.line(&line).json());
    assert_eq!(first["revision"], again["revision"]);

    let guest = client
        .line("host add guest.lan 10.0.0.80 --expires 1h")
        .json();
    let later = client.run(&["host", "update", "guest.lan", "--expires", "2 hours"]);
    assert!(later.json()["expires_at"].as_str() > guest["expires_at"].as_str());
    shows("host update guest.lan --clear-expires", "removed end 20");
    assert_eq!(client.get("guest.lan").json().get("expires_at"), None);
}

#[test]
fn records_in_their_usual_notation_are_shown_so_and_survive_every_export() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    let (https, caa) = (
        r#"1 . alpn="h2" port=8443"#,
        r#"0 issue "ca.example; id=7""#,
    );
    assert_shows(
        &client,
        "record add nas.lan HTTPS 1 . port=8443 alpn=h2",
        https,
    );
    let added = client
        .line("record add lan CAA 0 issue ca.example; id=7")
        .json();
    assert_eq!(added["notation"], caa);
    assert!(added["data"].as_str().unwrap().starts_with(r"\# 23 0005"));
    assert_shows(&client, "record export", &format!("lan. IN CAA {caa}\n"));
    for (group, name) in [
        ("record ", "a.zone"),
        ("record ", "a.json"),
        ("", "all.json"),
    ] {
        let file = cluster.scratch(name).display().to_string();
        client.line(&format!("{group}export -o {file}")).json();
        client
            .line("record delete nas.lan HTTPS 1 . alpn=h2 port=8443")
            .json();
        client.line("record delete lan CAA").json();
        let import = format!("{group}import {file}");
        assert_shows(&client, &format!("{import} --dry-run"), https);
        client.line(&import).json();
        assert_shows(&client, "record list nas.lan", https);
        assert_eq!(client.line("record list").json()[0]["notation"], caa);
    }
}

//! Conditions, previews and whole names in the REST API. Each request goes through a follower.

use super::curl::Web;
use super::nas;
use crate::support::{Cluster, wire};
use serde_json::{Value, json};

fn through_follower() -> (Cluster, Web) {
    let cluster = Cluster::of(2);
    let web = Web::of(&cluster, &cluster.others(&cluster.leader())[0]);
    (cluster, web)
}

fn having(web: &Web, version: &Value) -> Web {
    web.with(&format!("if-match: {version}"))
}

#[test]
fn a_failover_list_is_replaced_only_at_its_version() {
    let (cluster, web) = through_follower();
    let path = "/failover/db.lan";
    let put = |web: &Web, first: &str, second: &str| {
        let list = json!({ "addresses": [[first], [second]], "mode": "stay", "site": "berlin" });
        web.send("PUT", path, &list)
    };
    let version = || web.get("/failover").json(200)["names"][0]["version"].take();
    let create = web.with("if-none-match: *");
    put(&create, "10.0.0.1", "10.0.0.2").json(200);
    let error = put(&create, "10.0.0.3", "10.0.0.4").refused(409, "FAILOVER_EXISTS");
    assert_eq!(error["name"], "db.lan");

    let first = version();
    let read = having(&web, &first);
    put(&read, "10.0.0.2", "10.0.0.1").json(200);
    put(&read, "10.0.0.1", "10.0.0.3").refused(412, "VERSION_MISMATCH");
    let set = format!(
        "failover set db.lan --site berlin --to 10.0.0.1 --if-version {}",
        first.as_str().unwrap()
    );
    cluster.via_any().line(&set).refused(3, "VERSION_MISMATCH");

    let back = |query: &str| web.call("POST", &format!("{path}/return?{query}"), &[]);
    back("site=").refused(404, "NO_FAILOVER");
    assert_eq!(
        back("site=berlin").json(200)["names"][0]["addresses"],
        json!(["10.0.0.2"])
    );

    let end = |web: &Web| web.call("DELETE", &format!("{path}?site=berlin"), &[]);
    end(&read).refused(412, "VERSION_MISMATCH");
    let current = having(&web, &version());
    end(&current).json(200);
    end(&current).refused(412, "VERSION_MISMATCH");
}

#[test]
fn a_role_and_a_rollback_need_the_state_that_was_read() {
    let (_cluster, web) = through_follower();
    for (list, name) in [("/users", "bob"), ("/tokens", "ci")] {
        web.post(list, &json!({ "name": name, "role": "editor" }))
            .json(201);
        let read = having(&web, &web.get(list).json(200)[0]["version"]);
        let set = |role| read.send("PATCH", &format!("{list}/{name}"), &json!({ "role": role }));
        set("viewer").json(200);
        set("admin").refused(412, "VERSION_MISMATCH");
    }

    let snapshot = web.post("/snapshots", &json!({})).json(201);
    let path = format!(
        "/snapshots/{}/rollback",
        snapshot["snapshot_id"].as_str().unwrap()
    );
    let added = web.post("/hosts", &nas()).json(201);
    let roll_back = |seen: &Value| having(&web, &seen["revision"]).call("POST", &path, &[]);
    roll_back(&snapshot).refused(412, "VERSION_MISMATCH");
    roll_back(&added).json(200);
    assert_eq!(web.get("/hosts").json(200), json!([]));
}

#[test]
fn adding_a_router_or_a_destination_again_replaces_nothing() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let address = wire::free_port().to_string();
    let router = |domain| json!({ "address": address, "kind": "other", "domains": [domain] });
    web.post("/routers", &router("lan")).json(200);
    web.post("/routers", &router("home"))
        .refused(409, "ROUTER_EXISTS");

    let url = format!("http://{address}/");
    let add = |after| {
        web.post(
            "/alarms/destinations",
            &json!({ "url": url, "after_seconds": after }),
        )
    };
    add(60).json(200);
    add(5).refused(409, "ALREADY_EXISTS");
}

#[test]
fn a_list_has_exactly_one_name_or_whole_names() {
    let (_cluster, web) = through_follower();
    for (name, ip) in [
        ("nas.lan", "10.0.0.1"),
        ("my-nas.lan", "10.0.0.2"),
        ("nas.lan", "fd00::1"),
    ] {
        web.post("/hosts", &json!({ "hostname": name, "ip_address": ip }))
            .json(201);
    }
    for (query, expected) in [
        ("name=nas.lan", "10.0.0.1 fd00::1"),
        ("whole_names=true&limit=1", "10.0.0.1 fd00::1"),
        ("whole_names=true&query=fd00::1", "fd00::1 10.0.0.1"),
        ("whole_names=true", "10.0.0.1 10.0.0.2 fd00::1"),
    ] {
        let hosts = web.get(&format!("/hosts?{query}")).json(200);
        let hosts = hosts.as_array().unwrap().iter();
        let addresses = Vec::from_iter(hosts.map(|host| host["ip_address"].as_str().unwrap()));
        assert_eq!(addresses.join(" "), expected, "{query}");
    }
}

#[test]
fn edits_take_the_fields_and_give_the_warnings_of_single_calls() {
    let (_cluster, web) = through_follower();
    let host = web.post("/hosts", &nas()).json(201);
    let cname = |target| json!({ "name": "files.lan", "type": "CNAME", "data": target });
    let tried = web
        .post("/records?dry_run=true", &cname("gone.lan"))
        .json(200);
    assert_eq!(web.get("/records").json(200), json!([]));
    let record = web.post("/records", &cname("gone.lan")).json(201);
    assert_eq!(
        tried,
        json!({ "dry_run": true, "warnings": [record["warnings"][0]] })
    );

    let edits = |data| {
        json!({ "edits": [
            { "update": { "id": record["id"], "data": data, "ttl": 5, "comment": "new" } },
            { "add": { "hostname": "guest.lan", "ip_address": "10.0.0.9", "expires_in_seconds": 3600 } },
        ]})
    };
    let error = web
        .post("/edits", &edits("a b"))
        .refused(400, "INVALID_ARGUMENT");
    assert_eq!(error["field"], "data");
    let done = web.post("/edits", &edits("nas.lan")).json(200);
    assert_eq!([&done["created"], &done["records"]["updated"]], [1, 1]);
    assert!(web.get("/hosts/guest.lan").json(200)["expires_at"].is_string());

    let reserved =
        json!({ "id": host["id"], "ip_address": "127.0.0.9", "mac": "00:00:5e:00:53:01" });
    web.post(
        "/edits?dry_run=true",
        &json!({ "edits": [{ "update": reserved }] }),
    )
    .refused(409, "MAC_NOT_POSSIBLE");
    let deletion = json!({ "edits": [{ "delete": { "id": host["id"] } }] });
    let tried = web
        .post("/edits?dry_run=true&move=true", &deletion)
        .json(200);
    let deleted = web.call("DELETE", "/hosts/nas.lan", &[]).json(200);
    assert_eq!(tried["warnings"].as_array().unwrap().len(), 1);
    assert_eq!(tried["warnings"], deleted["warnings"]);
}

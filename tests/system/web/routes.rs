//! The routes of the JSON API: roles, bodies, retries and invalid requests.

use super::curl::Web;
use super::nas;
use crate::support::{Cluster, wait_for};
use serde_json::{Value, json};
use std::fs;

#[test]
fn every_route_needs_the_role_that_its_description_names() {
    let cluster = Cluster::of(1);
    let roles = ["viewer", "editor", "admin"];
    let callers = roles.map(|role| Web::as_role(&cluster, role));
    let nobody = Web::of(&cluster, "n1").without_token();
    let wrong = nobody.with(&format!("authorization: Bearer {:x<32}", "wrong"));
    let document = nobody.get("/openapi.json").json(200);
    let mut public = Vec::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let Some(least) = roles.iter().position(|role| operation["x-role"] == *role) else {
                public.push(path.as_str());
                continue;
            };
            let is_for_admins = ["/backup", "/certificates", "/cluster/", "/tokens"]
                .iter()
                .any(|start| path.starts_with(start));
            let may_view = method == "get" || path == "/qr" || path.ends_with("/password");
            assert!(
                least
                    >= if is_for_admins {
                        2
                    } else {
                        usize::from(!may_view)
                    },
                "{method} {path}"
            );

            // The parameter is refused after the role is checked, so no request has an effect.
            let (method, path) = (
                method.to_uppercase(),
                path.replace(['{', '}'], "") + "?unknown=1",
            );
            let status = |caller: &Web| caller.call(&method, &path, &[]).status;
            assert_eq!(status(&nobody), 401, "{method} {path}");
            for (rank, caller) in callers.iter().enumerate() {
                assert_eq!(
                    status(caller),
                    if rank < least { 403 } else { 400 },
                    "{method} {path} as {}",
                    roles[rank]
                );
            }
        }
    }
    assert_eq!(public, ["/login", "/logout", "/me", "/openapi.json"]);
    wrong.get("/hosts").refused(401, "UNAUTHENTICATED");
    // The services decide what depends on the request: only an admin may add a check.
    let checked = json!({ "addresses": [["127.0.0.1"], ["127.0.0.2"]], "check": "tcp:1" });
    callers[1]
        .send("PUT", "/failover/db.lan", &checked)
        .refused(403, "PERMISSION_DENIED");
}

/// The keys of an object.
fn keys(value: &Value) -> Vec<&String> {
    value.as_object().unwrap().keys().collect()
}

#[test]
fn bodies_equal_the_json_of_the_commands() {
    let cluster = Cluster::of(1);
    let (web, cli) = (Web::of(&cluster, "n1"), cluster.via("n1"));
    let run = |line: &str| cli.line(line).json();
    // A command with the same request id gets the first answer again.
    let same = |id: &str, method, path: &str, body: Value, status, line: &str| {
        let answer = web
            .with(&format!("idempotency-key: {id}"))
            .send(method, path, &body)
            .json(status);
        assert_eq!(
            answer,
            run(&format!("{line} --request-id {id} --request-since 0")),
            "{method} {path}"
        );
        answer
    };
    let host = json!({ "ip_address": "10.0.0.7", "hostname": "nas.lan", "tags": ["lab"], "comment": "<b>&amp;" });
    same(
        "a",
        "POST",
        "/hosts?wait=published",
        host,
        201,
        "host add nas.lan 10.0.0.7 --tag lab --comment <b>&amp; --wait=published",
    );
    let snapshot = same(
        "b",
        "POST",
        "/snapshots",
        json!({ "name": "one" }),
        201,
        "snapshot create --name one",
    );
    let id = snapshot["snapshot_id"].as_str().unwrap();
    same(
        "c",
        "PATCH",
        "/hosts/nas.lan",
        json!({ "ip_address": "10.0.0.8" }),
        200,
        "host update nas.lan --ip 10.0.0.8",
    );
    let pools = json!({ "addresses": [["10.0.1.1"], ["10.0.1.2"]] });
    same(
        "d",
        "PUT",
        "/failover/db.lan",
        pools,
        200,
        "failover set db.lan --to 10.0.1.1 --to 10.0.1.2",
    );
    run("session start");
    let invitation = web
        .post(
            "/cluster/invitations",
            &json!({ "role": "viewer", "name": "bob" }),
        )
        .json(201);
    assert_eq!(
        keys(&invitation),
        keys(&run("cluster invite --role viewer carol"))
    );
    cluster.until_settled();

    for (path, line) in [
        ("/hosts", "host list"),
        ("/hosts?query=tag:lab", "host search tag:lab"),
        ("/hosts/nas.lan", "host get nas.lan"),
        ("/explain/db.lan", "explain db.lan"),
        ("/failover", "failover show"),
        ("/failover/db.lan", "failover show db.lan"),
        ("/changes", "log"),
        ("/changes?host=nas.lan", "host history nas.lan"),
        ("/snapshots", "snapshot list"),
        (&format!("/snapshots/{id}/diff"), "snapshot diff one"),
        ("/certificates", "cert list"),
    ] {
        assert_eq!(web.get(path).json(200), run(line), "{path}");
    }
    let doctor = cli.line("doctor");
    assert_eq!(doctor.status, 1, "{doctor:?}");
    let doctor: Value = serde_json::from_str(&doctor.stdout).unwrap();
    assert_eq!(web.get("/doctor").json(200)["failures"], doctor["failures"]);
    let status = web.get("/cluster").json(200);
    assert_eq!(keys(&status), keys(&run("cluster status")));
    assert_eq!(
        (
            &status["spare_voters"],
            &status["queued"],
            &status["nodes"][0]["behind"]
        ),
        (&json!(0), &json!(0), &json!(0))
    );
    assert!(status["leader_since"].is_string(), "{status}");
    assert_eq!(
        web.get("/export?format=all").body,
        cli.run(&["export"]).stdout
    );
    let export = web.get("/export?format=csv");
    assert_eq!(export.header("router-hosts-left-out"), "records");
    assert_eq!(
        export.body,
        cli.run(&["host", "export", "--to", "csv"]).stdout
    );
    assert!(
        export
            .header("content-disposition")
            .starts_with("attachment;")
    );

    let session = &web.get("/edit-sessions").json(200)[0];
    assert_eq!(keys(session), keys(&run("session list")[0]));
    web.call(
        "DELETE",
        &format!("/edit-sessions/{}", session["session_id"].as_str().unwrap()),
        &[],
    )
    .json(200);
    assert_eq!(run("session list"), json!([]));
    let open = &web.get("/cluster/invitations").json(200)[0];
    let path = format!("/cluster/invitations/{}", open["id"].as_str().unwrap());
    assert_eq!(
        web.call("DELETE", &path, &[]).json(200)["cancelled"]["name"],
        "bob"
    );
    web.call("DELETE", &path, &[])
        .refused(404, "INVITATION_UNKNOWN");

    let file = cluster.scratch("new.hosts");
    fs::write(&file, "\u{feff}10.0.2.1 a.lan\r\nnonsense\r\n").unwrap();
    let (upload, file) = (format!("@{}", file.display()), file.display());
    let import = |options: &str| {
        web.with("idempotency-key: e").call(
            "POST",
            &format!("/import?{options}"),
            &["--data-binary", &upload],
        )
    };
    assert_eq!(
        import("").refused(400, "INVALID_FILE")["lines"][0]["line"],
        2
    );
    assert_eq!(
        keys(&import("invalid=skip&dry_run=true").json(200)),
        keys(&run(&format!("import {file} --invalid skip --dry-run")))
    );
    assert_eq!(
        import("invalid=skip").json(200),
        run(&format!("import {file} --invalid skip --request-id e"))
    );

    same(
        "f",
        "DELETE",
        "/hosts/a.lan",
        json!({}),
        200,
        "host delete a.lan",
    );
    same(
        "g",
        "DELETE",
        "/failover/db.lan",
        json!({}),
        200,
        "failover delete db.lan",
    );
    let guest =
        json!({"hostname": "guest.lan", "ip_address": "10.0.0.80", "expires_in_seconds": 7200});
    let guest = same(
        "expiring",
        "POST",
        "/hosts",
        guest,
        201,
        "host add guest.lan 10.0.0.80 --expires 2h",
    );
    let (undo, line) = (
        format!("/changes/{}/undo", guest["revision"]),
        format!("undo {}", guest["revision"]),
    );
    assert_eq!(
        web.call("POST", &format!("{undo}?dry_run=true"), &[])
            .json(200),
        run(&format!("{line} --dry-run"))
    );
    same(
        "undo",
        "POST",
        &format!("{undo}?partial=true"),
        json!({}),
        200,
        &format!("{line} --partial"),
    );
    web.call("POST", &undo, &[]).json(409);
    let rollback = format!("/snapshots/{id}/rollback");
    assert_eq!(
        web.call("POST", &format!("{rollback}?dry_run=true"), &[])
            .json(200),
        run("snapshot rollback one --dry-run")
    );
    same(
        "h",
        "POST",
        &rollback,
        json!({}),
        200,
        "snapshot rollback one",
    );
    same(
        "i",
        "DELETE",
        &format!("/snapshots/{id}"),
        json!({}),
        200,
        &format!("snapshot delete {id}"),
    );
}

#[test]
fn pages_of_a_list_are_of_one_revision() {
    let cluster = Cluster::of(1);
    let (web, cli) = (Web::of(&cluster, "n1"), cluster.via("n1"));
    for (name, ip) in [
        ("b.lan", "10.0.0.2"),
        ("c.lan", "10.0.0.3"),
        ("d.lan", "10.0.0.4"),
    ] {
        cli.add(name, ip);
    }
    let next = |link: &str| {
        let path = link
            .strip_prefix('<')
            .unwrap()
            .strip_suffix(">; rel=\"next\"")
            .unwrap();
        web.fetch(path, &[])
    };
    let first = web.get("/hosts?query=lan&limit=2");
    cli.add("a.lan", "10.0.0.1");
    let last = next(first.header("link"));
    assert_eq!(first.json(200).as_array().unwrap().len(), 2);
    assert_eq!(
        (&last.json(200)[0]["hostname"], last.header("link")),
        (&json!("d.lan"), "")
    );

    let older = next(web.get("/changes?limit=2").header("link")).json(200);
    assert_eq!(older[1]["differences"][0]["after"]["hostname"], "c.lan");
}

#[test]
fn a_value_of_a_wrong_type_names_its_field() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    for line in [
        r#"ttl POST /hosts {"ip_address":"10.0.0.1","hostname":"a.lan","ttl":"300"}"#,
        r#"ttl POST /hosts {"ttl":"unknown field `x`"}"#,
        r#"ttl POST /hosts {"ttl":1,"ttl":2}"#,
        r#"hostname POST /hosts {"hostname":null}"#,
        r#"aliases PATCH /hosts/a.lan {"aliases":["b.lan",7]}"#,
        r#"type POST /records {"type":5}"#,
        r#"addresses PUT /failover/db.lan {"addresses":["10.0.0.1"]}"#,
        r#"role POST /tokens {"name":"a","role":"owner"}"#,
        r#"edits POST /edits {"edits":null}"#,
        r#"tags POST /edits {"edits":[{"add":{"tags":"a"}}]}"#,
        r#"version POST /edits {"edits":[{"update":{"id":"a","version":4}}]}"#,
        r#"disabled POST /edits {"edits":[{"update":{"id":"a","disabled":"yes"}}]}"#,
        r#"tag POST /edits {"edits":[{"update":{"id":"a","tag":"a"}}]}"#,
        "dry_run POST /edits?dry_run=1 {}",
        "wait POST /hosts?wait=long {}",
        "tag POST /hosts?tag=a {}",
    ] {
        let [field, method, path, body] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let refused = web.call(method, path, &["--json", body]);
        let error = refused.refused(400, "INVALID_ARGUMENT");
        assert_eq!(error["field"], field, "{line}: {error}");
    }
    let cut = web.call("POST", "/hosts", &["--json", r#"{"ttl":3 00}"#]);
    assert_eq!(cut.refused(400, "INVALID_ARGUMENT")["field"], json!(null));
}

#[test]
fn an_invalid_value_names_its_field() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    for line in [
        r#"name POST /records {"name":"a..lan","type":"CNAME","data":"b.lan"}"#,
        r#"data POST /records {"name":"a.lan","type":"CNAME","data":"b..lan"}"#,
        r#"data POST /records {"name":"a.lan","type":"CNAME","data":"a.lan"}"#,
        r#"data POST /records {"name":"a.lan","type":"MX","data":"x"}"#,
        r#"type POST /records {"name":"a.lan","type":"X","data":"x"}"#,
        r#"mac POST /edits {"edits":[{"add":{"hostname":"a.lan","ip_address":"10.0.0.1","mac":"x"}}]}"#,
        r#"addresses PUT /failover/db.lan {"addresses":[["x"]]}"#,
        r#"address POST /routers {"address":"x","kind":"unbound"}"#,
        r#"url POST /alarms/destinations {"url":"x"}"#,
        r#"name POST /cluster/invitations {"role":"viewer","name":"a b/"}"#,
    ] {
        let [field, method, path, body] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let refused = web.call(method, path, &["--json", body]);
        let error = refused.refused(400, "INVALID_ARGUMENT");
        assert_eq!(error["field"], field, "{line}: {error}");
    }
    let refused = web.post("/hosts", &json!({ "hostname": "a.lan", "ip_address": "x" }));
    let cause = hosts::Address::parse("x").unwrap_err().to_string();
    assert_eq!(refused.refused(400, "INVALID_ARGUMENT")["detail"], cause);
}

#[test]
fn an_error_about_a_name_in_use_has_that_name() {
    let cluster = Cluster::of(3);
    let web = Web::of(&cluster, "n2");
    for line in [
        r#"- POST /hosts {"hostname":"a.lan","ip_address":"10.0.0.1","aliases":["b.lan"]}"#,
        r#"DUPLICATE POST /hosts {"hostname":"a.lan","ip_address":"10.0.0.1"}"#,
        r#"- POST /records {"name":"a.lan","type":"TXT","data":"x"}"#,
        r#"DUPLICATE_RECORD POST /records {"name":"a.lan","type":"TXT","data":"x"}"#,
        r#"CNAME_CONFLICT POST /records {"name":"a.lan","type":"CNAME","data":"c.lan"}"#,
        r#"OTHER_ADDRESS PUT /failover/a.lan {"addresses":[["10.0.0.2"]]}"#,
        r#"- POST /hosts {"hostname":"a.lan","ip_address":"10.0.0.2"}"#,
        r#"DIFFERENT_ALIASES PUT /failover/a.lan {"addresses":[["10.0.0.1"],["10.0.0.2"]]}"#,
    ] {
        let [reason, method, path, body] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let answer = web.call(method, path, &["--json", body]);
        if reason == "-" {
            answer.json(201);
        } else {
            assert_eq!(answer.refused(409, reason)["name"], "a.lan", "{line}");
        }
    }
}

#[test]
fn the_routes_of_failover_take_machines_and_name_their_own_fields() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let set = |addresses| {
        web.send(
            "PUT",
            "/failover/db.lan",
            &json!({ "addresses": addresses }),
        )
    };
    let empty = set(json!([])).refused(400, "INVALID_ARGUMENT");
    assert!(
        empty["message"]
            .as_str()
            .unwrap()
            .starts_with("addresses is not valid"),
        "{empty}"
    );
    set(json!([["10.0.1.1", "fd00::1"], ["10.0.1.2", "fd00::2"]])).json(200);
    for path in ["10.0.1.1,fd00::1/drain", "db.lan/resume"] {
        let changed = web
            .call("POST", &format!("/addresses/{path}"), &[])
            .json(200);
        assert_eq!(changed["updated"], 2, "{changed}");
    }
    let many = format!("/addresses/{}/drain", ["10.0.1.1"; 65].join(","));
    web.call("POST", &many, &[])
        .refused(400, "INVALID_ARGUMENT");
    let document = web.get("/openapi.json").json(200);
    assert_eq!(
        document["paths"]["/failover/{name}"]["put"]["tags"],
        json!(["failover"])
    );
}

#[test]
fn null_is_an_empty_list() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let lists = || {
        let host = web.get("/hosts/nas.lan").json(200);
        json!([host["aliases"], host["tags"]])
    };
    let new =
        json!({ "ip_address": "10.0.0.7", "hostname": "nas.lan", "aliases": null, "tags": null });
    web.post("/hosts", &new).json(201);
    assert_eq!(lists(), json!([[], []]));
    for (patch, expected) in [
        (
            json!({ "aliases": ["a"], "tags": ["b"] }),
            json!([["a"], ["b"]]),
        ),
        (json!({ "tags": null }), json!([["a"], []])),
        (json!({ "aliases": null }), json!([[], []])),
    ] {
        web.send("PATCH", "/hosts/nas.lan", &patch).json(200);
        assert_eq!(lists(), expected, "{patch}");
    }
    let new = json!({ "name": "a.lan", "type": "TXT", "data": "a", "tags": null });
    let added = web.post("/records", &new).json(201);
    let path = format!("/records/{}", added["id"].as_str().unwrap());
    for (tags, expected) in [(json!(["a"]), json!(["a"])), (json!(null), json!([]))] {
        let changed = web.send("PATCH", &path, &json!({ "tags": tags }));
        assert_eq!(changed.json(200)["tags"], expected);
    }
}

#[test]
fn an_invalid_request_names_its_field_and_changes_nothing() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    for (body, field) in [
        (
            json!({ "ip_address": "10.0.0.300", "hostname": "a.lan" }),
            "ip_address",
        ),
        (
            json!({ "ip_address": "10.0.0.1", "hostname": "a.lan", "aliases": ["a..b"] }),
            "aliases",
        ),
        (
            json!({ "ip_address": "10.0.0.1", "hostname": "a.lan", "tag": "x" }),
            "tag",
        ),
        (json!({ "ip_address": "10.0.0.1" }), "hostname"),
    ] {
        assert_eq!(
            web.post("/hosts", &body).refused(400, "INVALID_ARGUMENT")["field"],
            field
        );
    }
    web.post("/hosts?dry_run=true", &nas())
        .refused(400, "INVALID_ARGUMENT");
    web.call("POST", "/hosts", &["--json", "{"])
        .refused(400, "INVALID_ARGUMENT");
    web.call("POST", "/hosts", &["--data", &nas().to_string()])
        .refused(415, "NOT_JSON");
    web.call("PUT", "/hosts", &[]).refused(405, "WRONG_METHOD");
    web.get("/hosts/%ff").refused(400, "INVALID_ARGUMENT");
    web.get("/hosts/nas.lan").refused(404, "NOT_FOUND");

    let large = cluster.scratch("large");
    fs::File::create(&large).unwrap().set_len(1 << 30).unwrap();
    let before = cluster.memory("n1");
    let upload = [
        "--upload-file",
        large.to_str().unwrap(),
        "--header",
        "content-type: application/json",
    ];
    for path in ["/hosts", "/import", "/login"] {
        web.call("POST", path, &upload).refused(413, "TOO_LARGE");
    }
    // Without a length.
    web.with("content-length:")
        .call("POST", "/hosts", &upload)
        .refused(413, "TOO_LARGE");
    assert!(cluster.memory("n1") < before + (8 << 20));
    assert_eq!(web.get("/hosts").json(200), json!([]));

    // The second of two people who edit one host.
    let seen = format!("if-match: {}", web.post("/hosts", &nas()).header("etag"));
    let edit = |comment| {
        web.with(&seen)
            .send("PATCH", "/hosts/nas.lan", &json!({ "comment": comment }))
    };
    assert_eq!(edit("first").json(200)["changed"], true);
    edit("second").refused(412, "VERSION_MISMATCH");
    web.with(&seen)
        .call("DELETE", "/hosts/nas.lan", &[])
        .refused(412, "VERSION_MISMATCH");
    let clear = || {
        web.send("PATCH", "/hosts/nas.lan", &json!({ "comment": null }))
            .json(200)
    };
    assert_eq!([&clear()["changed"], &clear()["changed"]], [true, false]);
    for seconds in [Some(60), None] {
        let patch = json!({ "expires_in_seconds": seconds });
        let host = web.send("PATCH", "/hosts/nas.lan", &patch).json(200);
        assert_eq!(host["expires_at"].is_string(), seconds.is_some());
    }
}

#[test]
fn a_change_is_applied_once_across_leaders_and_refused_without_a_majority() {
    let cluster = Cluster::of(3);
    let leader = cluster.leader();
    let [other, last] = <[String; 2]>::try_from(cluster.others(&leader)).unwrap();
    let (first, second) = (Web::of(&cluster, &leader), Web::of(&cluster, &other));
    let since = format!(
        "router-hosts-request-since: {}",
        first.get("/hosts").header("router-hosts-applied")
    );
    let added = first
        .with("idempotency-key: save")
        .post("/hosts", &nas())
        .json(201);
    cluster.kill([&leader]);
    let retry = second.with("idempotency-key: save").with(&since);
    let again = wait_for("the retry is answered", || {
        match retry.post("/hosts", &nas()) {
            answer if matches!(answer.status, 503 | 504) => Err(answer.body),
            answer => Ok(answer.json(201)),
        }
    });
    assert_eq!(again, added);

    cluster.kill([&last]);
    wait_for("the node knows that it is alone", || {
        match second.get("/hosts") {
            answer if answer.body.contains("NO_QUORUM") => Ok(()),
            answer => Err(answer.body),
        }
    });
    second
        .call("DELETE", "/hosts/nas.lan", &[])
        .refused(503, "NO_QUORUM");
    assert_eq!(
        second
            .get("/hosts?consistency=local")
            .json(200)
            .as_array()
            .unwrap()
            .len(),
        1
    );
    let link = cluster.via(&other).run(&["web"]).json();
    let (_, code) = link["url"].as_str().unwrap().split_once('=').unwrap();
    second.post("/login", &json!({ "link": code })).json(200);
    assert_eq!(
        super::events::Events::open(&second).next("status").1["verdict"],
        "no quorum"
    );
}

#[test]
fn edits_and_a_previewed_import_are_decided_by_the_leader_as_a_whole() {
    let cluster = Cluster::of(2);
    let web = Web::of(&cluster, &cluster.others(&cluster.leader())[0]);
    let add = |name, ip| {
        web.post("/hosts", &json!({ "hostname": name, "ip_address": ip }))
            .json(201)
    };
    let (a, b) = (add("a.lan", "10.0.0.1"), add("b.lan", "10.0.0.1"));
    let record = web
        .post(
            "/records",
            &json!({ "name": "files.lan", "type": "CNAME", "data": "a.lan" }),
        )
        .json(201);
    assert_eq!(
        web.get("/records").json(200),
        cluster.via_any().run(&["record", "list"]).json()
    );
    // An alias that exists as a record stays one.
    let file = "host-record=a.lan,10.0.0.1\ncname=files.lan,a.lan\n";
    let path = "/import?from=dnsmasq&conflict=replace&dry_run=true";
    let same = web.call("POST", path, &["--data-binary", file]).json(200);
    assert_eq!(same["updated"], 0, "{same}");
    let body = |version: &Value| {
        json!({ "edits": [
            { "update": { "id": a["id"], "hostname": "b.lan" } },
            { "update": { "id": b["id"], "version": version, "hostname": "a.lan" } },
            { "add": { "hostname": "c.lan", "ip_address": "10.0.0.3" } },
            { "add": { "hostname": "d.lan", "ip_address": "10.0.0.4" } },
            { "delete": { "id": record["id"] } },
        ]})
    };
    web.post("/edits", &body(&a["version"]))
        .refused(412, "VERSION_MISMATCH");
    let tried = web
        .post("/edits?dry_run=true", &body(&b["version"]))
        .json(200);
    assert_eq!(
        (
            tried["differences"].as_array().unwrap().len(),
            &tried["revision"]
        ),
        (5, &record["revision"])
    );
    let edit = || {
        web.with("idempotency-key: swap")
            .post("/edits", &body(&b["version"]))
            .json(200)
    };
    let done = edit();
    assert_eq!(
        [
            &done["created"],
            &done["updated"],
            &done["records"]["deleted"]
        ],
        [2, 2, 1]
    );
    assert_eq!(edit(), done);
    assert_eq!(web.get("/hosts/a.lan").json(200)["id"], b["id"]);
    assert_eq!(
        web.get("/changes?limit=1").json(200)[0]["differences"]
            .as_array()
            .unwrap()
            .len(),
        5
    );
    let second = json!({ "edits": [{ "add": { "hostname": "c.lan", "ip_address": "10.0.0.5" } }] });
    let warnings = json!(["c.lan has 2 IPv4 addresses now: 10.0.0.5 and 10.0.0.3"]);
    for path in ["/edits?dry_run=true", "/edits"] {
        assert_eq!(web.post(path, &second).json(200)["warnings"], warnings);
    }
    for edits in [
        json!([{ "delete": { "id": a["id"] } }, { "update": { "id": a["id"] } }]),
        json!([{ "update": { "id": a["id"], "tag": "x" } }]),
    ] {
        web.post("/edits", &json!({ "edits": edits }))
            .refused(400, "INVALID_ARGUMENT");
    }

    let import = |web: &Web, options| {
        web.call(
            "POST",
            &format!("/import?exact=true&delete_all=true{options}"),
            &["--data-binary", "10.0.0.9 e.lan"],
        )
    };
    let preview = || {
        web.with(&format!(
            "if-match: \"{}\"",
            import(&web, "&dry_run=true").json(200)["revision"]
        ))
    };
    let outdated = preview();
    add("f.lan", "10.0.0.6");
    import(&outdated, "").refused(412, "VERSION_MISMATCH");
    let current = preview().with("idempotency-key: import");
    // It changes no host.
    web.post("/snapshots", &json!({})).json(201);
    assert_eq!(
        [
            &import(&current, "").json(200)["deleted"],
            &import(&current, "").json(200)["deleted"]
        ],
        [6, 6]
    );

    let record = web
        .post(
            "/records",
            &json!({ "name": "*.lan", "type": "A", "data": "10.0.0.9", "ttl": 5 }),
        )
        .json(201);
    let path = format!("/records/{}", record["id"].as_str().unwrap());
    assert_eq!(
        web.send("PATCH", &path, &json!({ "ttl": null })).json(200)["ttl"],
        Value::Null
    );
    let moved = web.send("PATCH", &path, &json!({ "data": "10.0.0.10" }));
    assert_eq!(moved.json(200)["data"], "10.0.0.10");
    let seen = web.with(&format!("if-match: {}", record["version"]));
    seen.call("DELETE", &path, &[])
        .refused(412, "VERSION_MISMATCH");
    web.call("DELETE", &path, &[]).json(200);
    web.send("PATCH", &path, &json!({ "data": "10.0.0.11" }))
        .refused(404, "RECORD_NOT_FOUND");
}

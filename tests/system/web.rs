//! The page and the JSON API, through curl: the port, signing in, and refusals.

mod access;
mod certificate;
pub(crate) mod curl;
mod edits;
pub(crate) mod events;
mod nginx;
mod outcomes;
mod routes;

use crate::support::{Cluster, wait_for};
use curl::Web;
use serde_json::{Value, json};
use std::fs;
use std::net::TcpListener;

fn nas() -> Value {
    json!({ "ip_address": "10.0.0.7", "hostname": "nas.lan" })
}

/// The code of a new sign-in link.
fn link(cluster: &Cluster) -> String {
    let link = cluster.via("n1").run(&["web"]).json();
    let (_, code) = link["url"]
        .as_str()
        .unwrap()
        .split_once("/#login=")
        .unwrap();
    code.to_owned()
}

/// A browser that is signed in with a link.
fn browser(cluster: &Cluster) -> Web {
    Web::by_link(
        &cluster.via("n1").run(&["web"]).json(),
        cluster.dir().join("ca/ca.pem"),
    )
}

#[test]
fn a_link_signs_in_once_and_its_session_ends_with_the_certificate() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1").without_token();
    web.get("/me").refused(401, "UNAUTHENTICATED");
    assert_eq!(web.get("/me?optional=true").json(200), Value::Null);

    let code = link(&cluster);
    // A chat program that fetches the link does not use it up.
    assert_eq!(web.fetch(&format!("/#login={code}"), &[]).status, 200);
    let answer = web.post("/login", &json!({ "link": code }));
    assert_eq!(answer.json(200)["identity"], "admin:dev");
    web.post("/login", &json!({ "link": code }))
        .refused(401, "LINK_UNKNOWN");
    let (cookie, attributes) = answer.header("set-cookie").split_once("; ").unwrap();
    assert!(cookie.starts_with("__Host-rh-1="), "{cookie}");
    assert_eq!(attributes, "HttpOnly; SameSite=Strict; Secure; Path=/");

    let forged = web.with(&format!("cookie: {}", cookie.replace("dev", "eve")));
    forged.get("/hosts").refused(401, "UNAUTHENTICATED");
    let signed_in = web.with(&format!("cookie: {cookie}"));
    signed_in.post("/hosts", &nas()).json(201);
    let change = &signed_in.get("/changes?host=nas.lan").json(200)[0];
    assert_eq!(
        (&change["changed_by"], &change["changed_from"]),
        (&json!("admin:dev"), &json!("127.0.0.1"))
    );

    cluster.restart(["n1"]);
    let admin = Web::as_role(&cluster, "admin");
    signed_in.get("/me").json(200);
    admin
        .call("DELETE", "/certificates/admin:dev", &[])
        .json(200);
    wait_for("the session ends", || match signed_in.get("/me").status {
        401 => Ok(()),
        status => Err(status.to_string()),
    });
}

#[test]
fn requests_for_other_hosts_and_from_other_sites_are_refused() {
    let cluster = Cluster::of(1);
    cluster.configure(
        "n1",
        "[web]\n",
        "[web]\nnames = ['hosts.example']\norigins = ['https://dash.lan']\n",
    );
    cluster.restart(["n1"]);
    let (web, browser) = (Web::of(&cluster, "n1"), browser(&cluster));
    web.post(
        "/hosts",
        &json!({ "ip_address": "127.0.0.1", "hostname": "router.lan" }),
    )
    .json(201);
    for version in ["--http1.1", "--http2"] {
        let at = |host| {
            web.with(&format!("host: {host}:8053"))
                .call("GET", "/me", &[version])
        };
        at("rebound.example").refused(421, "WRONG_HOST");
        for own in ["router.lan", "hosts.example", "localhost", "[::1]"] {
            at(own).json(200);
        }
    }

    // A form on another port of this machine has the cookie.
    for header in ["sec-fetch-site: same-site", "origin: https://127.0.0.1:1"] {
        browser
            .with(header)
            .post("/hosts", &nas())
            .refused(403, "CROSS_ORIGIN");
    }
    let dash = "origin: https://dash.lan";
    browser
        .with(dash)
        .post("/hosts", &nas())
        .refused(401, "UNAUTHENTICATED");
    let allowed = web
        .with(dash)
        .with("sec-fetch-site: cross-site")
        .post("/hosts", &nas());
    allowed.json(201);
    assert_eq!(
        allowed.header("access-control-allow-origin"),
        "https://dash.lan"
    );
    assert_eq!(allowed.header("access-control-allow-credentials"), "");
    browser
        .with("sec-fetch-site: same-origin")
        .call("DELETE", "/hosts/nas.lan", &[])
        .json(200);

    let plain = web.without_tls().get("/hosts?limit=1");
    assert_eq!(
        (plain.status, plain.header("location")),
        (307, &*format!("{}/api/v1/hosts?limit=1", web.url))
    );
}

#[test]
fn files_have_a_policy_and_are_checked_at_each_load() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1").without_token();
    let index = web.fetch("/", &["--compressed"]);
    assert!(index.body.contains("importmap"), "{}", index.body);
    let policy = index.header("content-security-policy");
    assert!(
        policy.starts_with("default-src 'none'; script-src 'self' 'sha256-"),
        "{policy}"
    );
    for (name, value) in [
        ("content-encoding", "gzip"),
        ("cache-control", "no-cache"),
        ("x-content-type-options", "nosniff"),
        // It would apply to all ports of the machine.
        ("strict-transport-security", ""),
    ] {
        assert_eq!(index.header(name), value, "{name}");
    }
    assert!(
        index
            .header("router-hosts-version")
            .starts_with(concat!(env!("CARGO_PKG_VERSION"), "+"))
    );
    let again = web.with(&format!("if-none-match: {}", index.header("etag")));
    assert_eq!(again.fetch("/", &[]).status, 304);
    assert_eq!(again.fetch("/style.css", &[]).status, 200);
    web.fetch("/../Cargo.toml", &["--path-as-is"])
        .refused(404, "NO_ROUTE");
}

#[test]
fn a_node_whose_port_is_taken_runs_and_opens_it_later() {
    let cluster = Cluster::of(2);
    let [first, second] = ["n1", "n2"].map(|name| Web::of(&cluster, name));
    cluster.kill(["n1"]);
    let taken = TcpListener::bind(first.address()).unwrap();
    cluster.restart(["n1"]);
    cluster.until_healthy();
    let status = cluster.via("n2").run(&["cluster", "status"]).json();
    let problem = status["nodes"][0]["web_problem"].as_str().unwrap();
    assert!(problem.contains(first.address()), "{problem}");

    let link = cluster.via("n1").run(&["web"]).json();
    assert!(
        link["url"]
            .as_str()
            .unwrap()
            .starts_with(&format!("{}/#login=", second.url)),
        "{link}"
    );
    let error = cluster
        .via("n2")
        .run(&["web", "--node", "n1"])
        .refused(4, "NO_PAGE");
    assert!(error.message.contains(problem), "{error:?}");

    drop(taken);
    Web::of(&cluster, "n1").get("/me").json(200);
}

#[test]
fn the_command_shows_a_qr_code_or_says_how_to_get_a_page() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let shown = cluster.via("n1").on_terminal_with(80, "web");
    assert!(
        shown.contains("/#login=") && shown.contains("▄▄▄▄▄"),
        "{shown}"
    );

    cluster.configure("n1", "[web]\n", "[web]\nallow = ['10.0.0.0/8']\n");
    cluster.restart(["n1"]);
    assert_eq!(Web::of(&cluster, "n1").get("/me").status, 0);

    let path = cluster.node_dir("n1").join("config.toml");
    let text = fs::read_to_string(&path).unwrap();
    let tables = text
        .split("\n\n")
        .filter(|table| !table.starts_with("[web]"));
    fs::write(&path, tables.collect::<Vec<_>>().join("\n\n")).unwrap();
    cluster.restart(["n1"]);
    let error = cluster.via("n1").run(&["web"]).refused(4, "NO_PAGE");
    assert!(error.hint.contains("[web]"), "{error:?}");
    TcpListener::bind(web.address()).unwrap();
}

#[test]
fn after_a_sign_out_no_node_accepts_the_cookie_also_without_quorum_and_after_a_restart() {
    let cluster = Cluster::of(3);
    let others = ["n2", "n3"].map(|node| Web::of(&cluster, node).without_token());
    let web = Web::of(&cluster, "n1").without_token();
    let sign_in = || {
        let link = cluster.via("n1").run(&["web"]).json();
        let (_, code) = link["url"].as_str().unwrap().split_once("#login=").unwrap();
        let answer = web.post("/login", &json!({ "link": code }));
        let (cookie, _) = answer.header("set-cookie").split_once(';').unwrap();
        cookie.to_owned()
    };
    let [ending, staying] = [sign_in(), sign_in()];
    let status = |web: &Web, cookie: &str| web.with(&format!("cookie: {cookie}")).get("/me").status;
    assert_eq!(status(&web, &ending), 200);
    for (id, other) in (2..).zip(&others) {
        let renamed = ending.replace("rh-1=", &format!("rh-{id}="));
        assert_eq!(status(other, &renamed), 401);
    }

    cluster.kill(["n2", "n3"]);
    let browser = web.with(&format!("cookie: {ending}; __Host-rh-2=other; theirs=1"));
    let answer = browser.call("POST", "/logout", &[]);
    assert_eq!(answer.status, 204);
    let removed = answer
        .head
        .lines()
        .filter(|line| line.contains("Max-Age=0"));
    let mut removed = Vec::from_iter(removed.map(|line| line.split('=').next().unwrap()));
    removed.sort_unstable();
    assert_eq!(
        removed,
        ["set-cookie: __Host-rh-1", "set-cookie: __Host-rh-2"]
    );
    assert_eq!([status(&web, &ending), status(&web, &staying)], [401, 200]);

    cluster.restart(["n1"]);
    wait_for("the other session counts", || {
        match status(&web, &staying) {
            200 => Ok(()),
            other => Err(other.to_string()),
        }
    });
    assert_eq!(status(&web, &ending), 401);
}

#[test]
fn an_import_of_a_line_of_100_mib_is_refused_before_the_node_has_all_of_it() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let file = cluster.scratch("line");
    fs::write(&file, vec![b'a'; 100 << 20]).unwrap();
    let before = cluster.memory("n1");

    let upload = ["--upload-file", file.to_str().unwrap()];
    let error = web
        .call("POST", "/import", &upload)
        .refused(400, "INVALID_FILE");
    assert_eq!(error["lines"][0]["reason"], "TOO_LONG", "{error}");
    let grown = cluster.memory("n1") - before;
    assert!(grown < 80 << 20, "{grown}");
}

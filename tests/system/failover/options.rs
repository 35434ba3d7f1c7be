//! The options of checks, against a real nginx.

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command};

use serde_json::Value;
use test_support::needs;

use crate::support::failover::{published, table};
use crate::support::{Cli, Cluster, free_ports, wait_for};

/// A proxy at one address. On `port`, it redirects `/health` to HTTPS, and sends `/page` in chunks that split `is up`. On
/// the next port, it speaks TLS for app.lan only, and the backend of `/health` is dead.
struct Nginx {
    dir: PathBuf,
    process: Child,
}

impl Nginx {
    fn start(cluster: &Cluster, address: &str, port: u16) -> Self {
        let (dir, tls) = (cluster.scratch(address), port + 1);
        fs::create_dir_all(&dir).unwrap();
        let issued = rcgen::generate_simple_self_signed(["app.lan".to_owned()]).unwrap();
        let pem = issued.cert.pem() + &issued.signing_key.serialize_pem();
        fs::write(dir.join("tls.pem"), pem).unwrap();
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let temporary = temporary.map(|it| format!("{it}_temp_path tmp;")).concat();
        let config = format!(
            "daemon off; master_process off; pid pid; events {{}}
            http {{
                access_log off; {temporary}
                server {{
                    listen {address}:{port};
                    gzip on; gzip_min_length 1; default_type text/html;
                    location /health {{ return 301 https://$host$request_uri; }}
                    location /page {{ ssi on; return 200 'it is <!--# include virtual=\"/rest\" -->'; }}
                    location /rest {{ return 200 up; }}
                }}
                server {{ listen {address}:{tls} ssl default_server; ssl_reject_handshake on; }}
                server {{
                    listen {address}:{tls} ssl; server_name app.lan;
                    ssl_certificate tls.pem; ssl_certificate_key tls.pem;
                    location /health {{ proxy_pass http://unix:{}/dead; }}
                    location / {{ return 200 'host $host'; }}
                }}
            }}",
            dir.display()
        );
        fs::write(dir.join("nginx.conf"), config).unwrap();
        let mut nginx = Command::new("nginx");
        let nginx = nginx
            .args(["-c", "nginx.conf", "-e", "log", "-p"])
            .arg(&dir);
        let process = nginx.spawn().unwrap();
        let nginx = Self { dir, process };
        wait_for("nginx listens", || {
            let log = || fs::read_to_string(nginx.dir.join("log")).unwrap_or_default();
            std::net::TcpStream::connect((address, tls)).map_err(|_| log())
        });
        nginx
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

/// Sets www.lan, and returns what `failover set --wait` prints. With the long timeout, load fails no probe.
fn set(client: &Cli, check: &str, more: &[&str]) -> String {
    let line = format!(
        "failover set www.lan --to 127.0.0.2 --interval 200ms --timeout 20s --wait -f table --check {check}"
    );
    let words: Vec<_> = line.split(' ').chain(more.iter().copied()).collect();
    let output = client.run(&words);
    assert_eq!(output.status, 0, "{output:?}");
    output.stdout + &output.stderr
}

#[track_caller]
fn assert_has(text: &str, words: &[&str]) {
    for words in words {
        assert!(text.contains(words), "`{words}` is missing: {text}");
    }
}

#[test]
fn options_see_a_dead_backend_a_virtual_host_and_a_chunked_body() {
    needs::programs(&["nginx"]);
    let (cluster, port) = (Cluster::of(1), free_ports());
    let (client, tls) = (cluster.via_any(), port + 1);
    let _nginx = Nginx::start(&cluster, "127.0.0.2", port);
    let shown = || table(&client, "failover show www.lan");
    let passes = |printed: String| {
        assert!(
            !printed.contains("warning") && !printed.contains("own"),
            "{printed}"
        )
    };

    let printed = set(&client, &format!("http:{port}/health"), &[]);
    assert_has(&printed, &["redirect 301", "--status 200", "--status 301"]);
    assert_has(&shown(), &["n1: up (301)"]);
    let printed = set(&client, &format!("http:{port}/health --status 200"), &[]);
    assert_has(
        &printed,
        &[
            "answers 301",
            "All addresses are down, so",
            "Down: 127.0.0.2",
        ],
    );
    // The report has the state after the probes, and not the verdict of the replaced check.
    passes(set(
        &client,
        &format!("http:{port}/health --status 301"),
        &[],
    ));
    assert!(!shown().contains("(301)"));

    assert_has(
        &set(&client, &format!("https:{tls}/"), &[]),
        &["never up, tls"],
    );
    let printed = set(&client, &format!("https:{tls}/health --host app.lan"), &[]);
    assert_has(&printed, &["answers 502"]);
    passes(set(
        &client,
        &format!("https:{tls}/ --host app.lan"),
        &["--contains", "host app.lan"],
    ));

    let page = format!("http:{port}/page");
    passes(set(&client, &page, &["--contains", "is up"]));
    let printed = set(&client, &page, &["--contains", "is well"]);
    assert_has(&printed, &["never up, content"]);
    let log = table(&client, "log");
    assert_has(&log, &["(contains `is well`) is down"]);
    let json = client.line("log").json().to_string();
    assert_has(&json, &[r#""contains":"is well""#, r#""reason":"content""#]);
    let csv = super::text(&client, "failover show -f csv");
    assert_has(
        &csv,
        &[
            "observations,status,contains,host,down_after_ms",
            ",is well,",
        ],
    );
    assert_has(
        &super::text(&client, "host list -f csv"),
        &["policy_contains", ",is well,"],
    );
    let changes = client.line("log").json();
    let mut changes = changes.as_array().unwrap().iter();
    let edit = changes.rfind(|it| it["action"] == "edit").unwrap();
    client.line(&format!("undo {}", edit["revision"])).json();
    assert_has(&shown(), &["settings: contains `is up`, every 200ms"]);
}

#[test]
fn a_restart_of_2_s_moves_nothing_with_down_after_5_s_and_an_outage_does() {
    needs::programs(&["nginx"]);
    let (cluster, port) = (Cluster::of(3), free_ports());
    let client = cluster.via_any();
    let primary = Nginx::start(&cluster, "127.0.0.2", port);
    let _standby = Nginx::start(&cluster, "127.0.0.3", port);
    let check = format!("http:{port}/page --status 200 --down-after 5s --stay --to 127.0.0.3");
    set(&client, &check, &[]);
    let until_all = |what: &str, holds: &dyn Fn(&Value) -> bool| {
        wait_for(what, || {
            let shown = client.line("failover show www.lan").json();
            let seen = shown["names"][0]["candidates"][0]["observations"]
                .as_array()
                .unwrap();
            (seen.len() == 3 && seen.iter().all(holds))
                .then_some(())
                .ok_or(shown.to_string())
        });
    };
    until_all("all nodes find the primary up", &|it| it["opinion"] == "up");

    drop(primary);
    until_all("all probes have failed for 2 s", &|it| {
        it["failing_ms"].as_u64() >= Some(2000)
    });
    let primary = Nginx::start(&cluster, "127.0.0.2", port);
    until_all("the probes pass again", &|it| it["opinion"] == "up");
    let log = client.line("log --failover").json();
    assert_eq!(log.as_array().unwrap().len(), 1, "{log}");

    drop(primary);
    let began = std::time::Instant::now();
    until_all("all probes fail", &|it| it["opinion"] == "failing");
    assert_has(
        &table(&client, "failover show www.lan"),
        &["failing for ", " s of 5 s, refused"],
    );
    wait_for("the name moves", || {
        match published(&cluster, "n1", "www.lan") {
            answer if answer == ["127.0.0.3"] => Ok(()),
            answer => Err(format!("{answer:?}")),
        }
    });
    assert!(began.elapsed().as_millis() >= 4800);
}

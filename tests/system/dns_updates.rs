//! Dynamic updates and signed queries, with the real nsupdate and dig.

mod acme;
mod knot;

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use test_support::needs;

use crate::support::dns_port::address;
use crate::support::dns_updates::{Key, NOERROR, SERVFAIL, YXDOMAIN, send};
use crate::support::{Cluster, CommandOutput, output_within, wait_for, wire};

const SETTINGS: &str = "[dns]\nzones = [\"lan\", \"home\"]\nlisten = [\"127.0.0.1:0\"]\n";

/// Runs a program of BIND, and returns all its output.
fn bind_tool(program: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(program);
    let output = output_within(command.args(arguments), Duration::from_secs(60));
    let CommandOutput { stdout, stderr, .. } = CommandOutput::of(output);
    stdout + &stderr
}

/// Sends one update with nsupdate. It prints nothing if the update succeeds and the signature of the answer is right.
fn nsupdate(dir: &Path, server: SocketAddr, options: &[&str], lines: &str) -> String {
    let (script, ip, port) = (dir.join("script"), server.ip(), server.port());
    fs::write(&script, format!("server {ip} {port}\n{lines}\nsend\n")).unwrap();
    bind_tool("nsupdate", &[options, &[script.to_str().unwrap()]].concat())
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no `{part}` in: {text}");
}

fn metrics(cluster: &Cluster, node: &str) -> String {
    let mut health = wire::connect(cluster.health(node).parse().unwrap());
    write!(health, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    let mut metrics = String::new();
    health.read_to_string(&mut metrics).unwrap();
    metrics
}

#[test]
fn nsupdate_changes_only_the_names_of_its_key_through_a_follower() {
    needs::programs(&["nsupdate"]);
    let cluster = Cluster::with(3, SETTINGS);
    let follower = cluster.others(&cluster.leader()).remove(0);
    let (admin, server) = (cluster.via(&follower), address(&cluster, &follower));
    let (dir, file) = (cluster.scratch(""), cluster.scratch("laptop.key"));
    let create = || {
        let words = "dns key create laptop --domain lan --for nsupdate -f table";
        let created = admin.line(words);
        assert_has(&created.stderr, "created the key laptop.lan");
        fs::write(&file, created.stdout).unwrap();
    };
    create();
    let signed = ["-k", file.to_str().unwrap()];
    let update = |lines: &str| nsupdate(&dir, server, &signed, lines);
    let dig = |question: &[&str]| {
        let port = server.port().to_string();
        bind_tool(
            "dig",
            &[&["@127.0.0.1", "-p", &port], &signed[..], question].concat(),
        )
    };
    let replace = |ip| format!("update delete app.lan A\nupdate add app.lan 300 A {ip}");
    admin.add("nas.lan", "10.0.0.7");

    assert_eq!(update(&replace("10.0.0.1")), "");
    let created = admin.get("app.lan").json();
    assert_eq!(created["tags"][0], "tsig:laptop.lan");
    assert_eq!(update(&replace("10.0.0.1")), "");
    assert_eq!(admin.get("app.lan").json(), created);
    assert_eq!(update(&replace("10.0.0.2")), "");
    assert_eq!(admin.get("app.lan").json()["id"], created["id"]);
    assert_eq!(dig(&["+short", "app.lan"]), "10.0.0.2\n");
    assert_has(&admin.run(&["log"]).stdout, "tsig.laptop.lan");

    // An alias takes the host from its key. Updates of other names do not end that problem.
    let status = || admin.line("status -f json").stdout;
    let aliased = admin.line("host update app.lan --add-alias www.lan -f table");
    assert_has(&aliased.stderr, "laptop.lan can no longer change it");
    for _ in 0..3 {
        assert_has(
            &update("prereq nxdomain nas.lan\nupdate delete b.lan"),
            "YXDOMAIN",
        );
        assert!(!status().contains("KEY_REFUSED"));
        assert_has(&update(&replace("10.0.0.3")), "REFUSED");
        assert_eq!(update("update delete b.lan"), "");
    }
    assert_has(&status(), "because app.lan has a host with an alias");
    admin
        .line("host update app.lan --remove-alias www.lan")
        .json();
    wait_for("the end of the problem", || {
        let status = status();
        (!status.contains("KEY_REFUSED"))
            .then_some(())
            .ok_or(status)
    });

    // With its signature, the answer is too long for UDP. The transfer has several messages.
    let text = |name, len| format!("update add {name}.lan 5 TXT {0} {0}\n", "x".repeat(len));
    let texts: String = (0..40).map(|number| text(number, 220)).collect();
    assert_eq!(update(texts.trim_end()), "");
    assert_has(&dig(&["+noedns", "+ignore", "0.lan", "TXT"]), " tc ");
    let transfer = dig(&["lan", "AXFR"]);
    assert_has(&transfer, "45 records (messages 2,");
    assert!(
        !transfer.contains("WARNING") && !transfer.contains("verify"),
        "{transfer}"
    );
    assert_has(&dig(&["home", "AXFR"]), "Transfer failed");
    assert_has(&metrics(&cluster, &follower), "dns_transfers_total 1\n");

    let key = admin.run(&["dns", "key", "show", "laptop.lan"]).json();
    let with = |algorithm| format!("{algorithm}:laptop.lan:{}", key["secret"].as_str().unwrap());
    let (md5, sha512, wrong) = (
        with("hmac-md5"),
        with("hmac-sha512"),
        "hmac-sha256:laptop.lan:AAAA",
    );
    let delete = "zone lan\nupdate delete app.lan";
    for (options, lines, answer, logged) in [
        (
            &signed[..],
            "update delete app.lan\nupdate delete nas.lan",
            "REFUSED",
            "nas.lan does not belong",
        ),
        (
            &signed,
            "update add a.home 5 A 10.0.0.1",
            "REFUSED",
            "a.home is outside",
        ),
        (&[], delete, "REFUSED", "no signature"),
        (&["-y", &md5], delete, "BADKEY", "hmac-md5"),
        (&["-y", wrong], delete, "BADSIG", "signature is wrong"),
    ] {
        assert_has(&nsupdate(&dir, server, options, lines), answer);
        wait_for("the reason in the log", || {
            let log = cluster.log(&follower);
            log.contains(logged).then_some(()).ok_or(log)
        });
    }
    assert_eq!(admin.get("app.lan").json()["id"], created["id"]);
    assert_eq!(
        nsupdate(&dir, server, &["-v", "-y", &sha512], "update delete 0.lan"),
        ""
    );

    assert_has(
        &admin.run(&["cert", "list", "-f", "table"]).stdout,
        "DNS key",
    );
    admin
        .run(&["dns", "key", "create", "laptop.lan"])
        .refused(3, "NAME_TAKEN");
    admin
        .run(&["dns", "key", "revoke", "other.lan"])
        .refused(4, "KEY_NOT_FOUND");
    admin.run(&["dns", "key", "revoke", "laptop"]).json();
    assert_eq!(
        admin.run(&["dns", "key", "list"]).json()[0]["state"],
        "revoked"
    );
    admin
        .run(&["dns", "key", "show", "laptop.lan"])
        .refused(4, "KEY_NOT_FOUND");
    assert_has(&update(delete), "BADKEY");
    create();
    assert_has(&nsupdate(&dir, server, &["-y", &sha512], delete), "BADSIG");
    assert_eq!(update(delete), "");
    admin.get("app.lan").refused(4, "NOT_FOUND");
}

#[test]
fn of_two_updates_for_a_free_name_one_succeeds_and_a_replay_changes_nothing() {
    needs::programs(&["dig"]);
    let cluster = Cluster::with(3, SETTINGS);
    cluster.until_healthy();
    let (admin, names) = (cluster.via_any(), cluster.names());
    let key = Key::create(&admin);
    let ports: Vec<_> = names.iter().map(|node| address(&cluster, node)).collect();

    // All have one message id.
    let add = key.update(7, &["60 app.lan A 10.0.0.1"]);
    assert_eq!(send(ports[0], &add), NOERROR);
    assert_eq!(
        send(ports[1], &key.update(7, &["clear app.lan ANY"])),
        NOERROR
    );
    assert_eq!(send(ports[2], &add), NOERROR);
    admin.get("app.lan").refused(4, "NOT_FOUND");
    let metrics = metrics(&cluster, &names[0]);
    assert_has(&metrics, "dns_updates_total{rcode=\"NOERROR\"} 1\n");

    let claim = |name: &str, node: usize| {
        let steps = [
            format!("absent {name} ANY"),
            format!("60 {name} A 10.0.0.{node}"),
        ];
        let update = key.update(7, &steps);
        wait_for("a decision", || match send(ports[node], &update) {
            SERVFAIL => Err("SERVFAIL".to_owned()),
            code => Ok(code),
        })
    };
    thread::scope(|scope| {
        let elections = scope.spawn(|| {
            for node in &names {
                admin.run(&["cluster", "transfer-leader", node]).json();
            }
        });
        for round in (0..).take_while(|round| *round < 20 || !elections.is_finished()) {
            let name = format!("n{round}.lan");
            let other = scope.spawn({
                let (claim, name) = (&claim, name.clone());
                move || claim(&name, round % 3)
            });
            let mut codes = [claim(&name, (round + 1) % 3), other.join().unwrap()];
            codes.sort_unstable();
            assert_eq!(codes, [NOERROR, YXDOMAIN], "{name}");
        }
    });

    // Without a majority, a node does not even say that a prerequisite fails, or answer a signed query.
    cluster.kill(&names[1..]);
    let (port, secret) = (
        ports[0].port().to_string(),
        format!("hmac-sha256:{}:{}", key.name, key.secret),
    );
    thread::scope(|scope| {
        let dig = ["@127.0.0.1", "-p", &port, "-y", &secret, "n0.lan"];
        scope.spawn(move || assert_has(&bind_tool("dig", &dig), "SERVFAIL"));
        assert_eq!(
            send(ports[0], &key.update(7, &["absent n0.lan ANY"])),
            SERVFAIL
        );
    });
}

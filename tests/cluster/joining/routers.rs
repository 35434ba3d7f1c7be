//! The rows of routers: their limits, their secret keys, and what a backup and an export have of them.

use std::net::TcpListener;

use identity::recovery_key::RecoveryKey;
use serde_json::json;

use super::restore::Saved;
use super::*;
use crate::support::Cluster;
use crate::support::installed::first_node;

/// Addresses whose ports this test holds, and at which nothing answers.
fn silent<const N: usize>() -> [(String, TcpListener); N] {
    [(); N].map(|()| {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        (listener.local_addr().unwrap().to_string(), listener)
    })
}

#[test]
fn a_refused_router_is_not_stored_and_a_second_add_keeps_the_options_of_the_first() {
    let cluster = Cluster::of(1);
    let (cli, routers) = (cluster.via_any(), silent::<17>());
    let add = |n: usize, options: &str| {
        cli.line(&format!("router add {} --no-wait {options}", routers[n].0))
    };
    let refusal = add(0, "--kind unifi")
        .refused(2, "INVALID_ARGUMENT")
        .message;
    assert!(refusal.contains("add a host"), "{refusal}");
    cli.add("nas.home.arpa", "10.0.0.7");
    cli.add("www.example.com", "10.0.0.8");
    add(0, "--kind unifi --port 22").refused(2, "INVALID_ARGUMENT");
    add(0, "--kind openwrt --print --domain lan").refused(2, "INVALID_ARGUMENT");
    assert_eq!(cli.line("router list").json(), json!([]));

    add(0, "--kind unifi --name Gate --site cabin").json();
    let refusal = add(0, "--kind unifi")
        .refused(2, "INVALID_ARGUMENT")
        .message;
    assert!(
        refusal.contains("gate has this address in the site cabin"),
        "{refusal}"
    );
    let again = &add(0, "--kind routeros --site cabin").json()["router"];
    assert_eq!(
        (&again["name"], &again["domains"]),
        (&json!("gate"), &json!(["home.arpa"]))
    );
    add(0, "--kind openwrt --print --site cabin").refused(3, "ROUTER_EXISTS");
    add(1, "--kind unifi --name gate").refused(3, "ROUTER_EXISTS");
    for n in 1..16 {
        add(n, "--kind other").json();
    }
    // Without --print, this would run ssh if the cluster did not refuse first.
    let port = routers[16].1.local_addr().unwrap().port();
    add(16, &format!("--kind openwrt --port {port}")).refused(1, "TOO_MANY_ROUTERS");

    let csv = cli.command("router list -f csv").output().unwrap();
    let csv = String::from_utf8(csv.stdout).unwrap();
    assert!(
        csv.starts_with("name,address,kind,site,node,state,detail") && csv.lines().count() == 17,
        "{csv}"
    );
    assert_eq!(
        cli.line(&format!("router remove {}", routers[0].0)).json()["removed"],
        "gate"
    );
    cli.line("router remove gate")
        .refused(4, "ROUTER_NOT_FOUND");
    assert!(cli.line("log").stdout.contains("\"remove router\""));
}

#[test]
fn a_failed_installation_keeps_a_printed_router_and_a_host_key_needs_one() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    // Nothing listens there, so ssh fails at once.
    let port = free_ports();
    let add = format!("router add 127.0.0.1:{port} --kind openwrt --port {port}");
    cli.line(&format!("{add} --host-key KEY"))
        .refused(4, "ROUTER_NOT_FOUND");
    let fails = || assert!(!cli.command(&add).output().unwrap().status.success());
    fails();
    assert_eq!(cli.line("router list").json(), json!([]));

    let steps = || cli.line(&format!("{add} --print")).json()["steps"].take();
    let printed = steps();
    fails();
    assert_eq!(steps(), printed, "the key stays");
}

#[test]
fn only_a_backup_has_the_key_and_a_restore_without_the_recovery_key_names_the_lost_router() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut attic = first_node(&home);
    attic.add_settings("\n[checks]\nallow = ['127.0.0.0/8']\n");
    until_voters(&[&attic]);
    let (cli, [(address, _port)]) = (attic.client(), silent());
    // Without a host key, no node logs in.
    let add = format!("router add {address} --kind openwrt --name small --port 2222");
    let printed = cli.line(&format!("{add} --print -vvv"));
    assert_eq!(
        printed.json()["warnings"],
        serde_json::json!([]),
        "{printed:?}"
    );
    assert_eq!(
        cli.line(&format!("{add} --print")).json()["steps"],
        printed.json()["steps"],
        "the key stays"
    );
    let warnings = cli.line("record add *.apps.lan TXT text").json()["warnings"].to_string();
    assert!(
        warnings.contains("not copied to the router small"),
        "{warnings}"
    );
    assert_eq!(cli.line("host add tv.lan 10.0.0.8").stderr, "");
    assert!(
        cli.line("export")
            .stderr
            .contains("an export has no routers")
    );

    let saved = Saved::of(&home, &cli);
    let file = saved.with_key()[2];
    cli.run(&["backup", "create", file]).json();
    let key = RecoveryKey::find(cli.line("backup key").stdout.as_bytes()).unwrap();
    let backup = membership::recovery::backup::open(file.as_ref(), Some(&key), None).unwrap();
    let routers = backup.state.projection.routers();
    let seed = &routers[0].login.as_ref().unwrap().key.0[..32];
    let as_numbers = format!("{:?}", &seed[..6]).replace(['[', ']'], "");
    let mut shown = vec![
        printed.stdout,
        printed.stderr,
        fs::read_to_string(attic.dir.join("log")).unwrap(),
    ];
    for line in ["router list", "status", "log", "doctor", "export"] {
        let output = cli.line(&format!("{line} -vvv"));
        shown.extend([output.stdout, output.stderr]);
    }
    for secret in [&hosts::hex(&seed[..8]), &as_numbers] {
        assert_eq!(shown.iter().find(|text| text.contains(secret)), None);
    }

    attic.kill();
    let [copy, mut shed] = ["copy", "shed"].map(|name| Machine::new(&home, name));
    let separate = copy.set_up(&["init", "--restore", file]);
    assert!(
        separate.stderr.contains(&format!("  router-hosts {add}\n")),
        "{separate:?}"
    );
    let restored = shed.set_up(&saved.with_key());
    assert!(
        restored.stderr.contains("added later: small"),
        "{restored:?}"
    );
    shed.serve();
    let removed = wait_for("the restored cluster has the router", || {
        let removed = shed.client().line("router remove small");
        (removed.status == 0)
            .then(|| removed.json())
            .ok_or(removed.stderr)
    });
    assert!(
        removed["steps"].to_string().contains("/setup remove"),
        "{removed}"
    );
}

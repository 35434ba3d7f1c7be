//! An elected name whose check asks for the role, beside a web name on the same servers.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use crate::support::failover::{published, table};
use crate::support::{Cluster, wait_for};

/// Answers the line `ROLE` at `listener`, with the role that the result sets.
fn serve(listener: TcpListener) -> Arc<AtomicBool> {
    let is_primary = Arc::new(AtomicBool::new(true));
    let role = Arc::clone(&is_primary);
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut line = String::new();
            if BufReader::new(&stream).read_line(&mut line).is_ok() && line == "ROLE\r\n" {
                let reply = if role.load(Ordering::Relaxed) {
                    "master"
                } else {
                    "slave"
                };
                // The probe may have ended.
                drop(stream.write_all(reply.as_bytes()));
            }
        }
    });
    is_primary
}

#[test]
fn two_primaries_are_a_warning_and_one_name_of_a_server_is_drained() {
    let first = TcpListener::bind("127.0.0.61:0").unwrap();
    let port = first.local_addr().unwrap().port();
    let second = TcpListener::bind(("127.0.0.62", port)).unwrap();
    let [first_is_primary, _] = [first, second].map(serve);
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    let servers = "--to 127.0.0.61 --to 127.0.0.62";

    let set = format!(
        r"failover set db.lan {servers} --check tcp:{port} --send ROLE\r\n --contains master --elected"
    );
    let warnings = client.line(&set).json()["warnings"].to_string();
    assert!(
        warnings.contains("127.0.0.61 and 127.0.0.62 pass the check of db.lan"),
        "{warnings}"
    );
    first_is_primary.store(false, Ordering::Relaxed);
    wait_for("the name follows the role", || {
        match published(&cluster, "n1", "db.lan") {
            answer if answer == ["127.0.0.62"] => Ok(()),
            answer => Err(answer.join(" ")),
        }
    });
    let shown = table(&client, "failover show db.lan");
    assert!(
        shown.contains(r"settings: send `ROLE\r\n`, contains `master`, elected"),
        "{shown}"
    );

    client
        .line("failover set www.lan --to 127.0.0.62 --to 127.0.0.61")
        .json();
    client
        .line("failover drain 127.0.0.62")
        .refused(3, "LAST_ADDRESS");
    client
        .line("failover drain 127.0.0.63 --name www.lan")
        .refused(4, "NO_FAILOVER");
    let drained = table(&client, "failover drain 127.0.0.62 --name www.lan --wait");
    assert!(
        drained.starts_with("127.0.0.62 is drained for www.lan"),
        "{drained}"
    );
    assert_eq!(published(&cluster, "n1", "www.lan"), ["127.0.0.61"]);
    assert_eq!(published(&cluster, "n1", "db.lan"), ["127.0.0.62"]);
    client
        .line("failover resume 127.0.0.62 --name www.lan --wait")
        .json();
    assert_eq!(published(&cluster, "n1", "www.lan"), ["127.0.0.62"]);

    // Both forms of an export bring the check back.
    for file in ["names.json", "names.csv"] {
        let file = cluster.scratch(file).display().to_string();
        client.line(&format!("host export -o {file}")).json();
        client.line("failover delete db.lan").json();
        client
            .line(&format!("host import {file} --conflict replace --yes"))
            .json();
        let candidate = &client.line("failover show db.lan").json()["names"][0]["candidates"][0];
        assert_eq!(candidate["send"], r"ROLE\r\n");
    }
}

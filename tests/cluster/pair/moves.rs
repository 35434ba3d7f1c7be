//! The question names the failover names that a confirmation would move.

use std::net::TcpListener;

use test_support::wait_for;

use super::{QUESTION, confirm, typed};
use crate::support::Cluster;

#[test]
fn the_question_names_the_failover_name_that_then_moves() {
    let cluster = Cluster::of(2);
    let attic = cluster.leader();
    let client = cluster.via(&attic);
    let primary = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = primary.local_addr().unwrap().port();
    let _standby = TcpListener::bind(("127.0.0.2", port)).unwrap();
    let set = format!(
        "failover set db.lan --to 127.0.0.1 --to 127.0.0.2 --check tcp:{port} --stay --wait"
    );
    client.line(&set).json();

    cluster.kill(cluster.others(&attic));
    client.until_without_quorum();
    let shown = typed(&client, "host add tv.lan 10.0.0.8", "n\n", 5);
    assert!(
        shown.contains(QUESTION) && !shown.contains("db.lan"),
        "{shown}"
    );

    drop(primary);
    let line = "db.lan from 127.0.0.1 to 127.0.0.2, where it stays";
    wait_for("the question names the move", || {
        containing(typed(&client, "cluster continue", "n\n", 130), line)
    });
    assert!(confirm(&client, "host add tv.lan 10.0.0.8").contains(line));
    wait_for("the name has moved", || {
        containing(cluster.file(&attic), "127.0.0.2 db.lan")
    });
}

fn containing(text: String, part: &str) -> Result<(), String> {
    if text.contains(part) {
        Ok(())
    } else {
        Err(text)
    }
}

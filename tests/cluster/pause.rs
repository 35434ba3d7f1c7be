//! SIGSTOP: a leader that was paused during an election must not act as leader when it resumes.

use tonic::Code;

use crate::support::{Cli, Cluster, Connection, Writers, wait_for};

#[test]
fn a_paused_leader_is_replaced_and_follows_when_it_resumes() {
    let cluster = Cluster::of(3);
    let writers = Writers::start(0, cluster.clients(6));
    writers.until_more(12);
    let old = cluster.leader();
    cluster.pause([&old]);
    let new = cluster.leader();
    assert_ne!(new, old);
    writers.until_more(24);
    cluster.resume([&old]);
    wait_for(&format!("{old} follows"), || {
        let seen = cluster.via(&old).status()?;
        let term = seen.node(&old).term;
        match seen.leader() {
            Some(leader) if leader.name != old && leader.term == term => Ok(()),
            _ => Err(format!("{seen:?}")),
        }
    });
    writers.until_more(12);
    let written = writers.stop();
    cluster.assert_true_everywhere(&written);
}

#[test]
fn a_paused_leader_is_replaced_with_the_other_timings_of_the_manual() {
    let manual = include_str!("../../docs/operate/service.md");
    for network in ["| Wired", "| Metered"] {
        let row = manual.lines().find(|line| line.starts_with(network));
        let cells: Vec<_> = row.unwrap().split('`').collect();
        let (heartbeat, timeout) = (cells[1], cells[3]);
        let settings = format!("\n[raft]\nheartbeat = {heartbeat}\nelection_timeout = {timeout}\n");
        let cluster = Cluster::with(3, &settings);
        let old = cluster.leader();
        cluster.pause([&old]);
        crate::two_boxes::add_soon(&cluster.via_all(&cluster.others(&old)), "nas.lan");
        cluster.resume([&old]);
        cluster.until_settled();
        assert!(cluster.file(&old).contains("nas.lan"), "{network}");
    }
}

/// Detects a deposed leader that answers from its own state: the reads arrive while it is paused, and are the first
/// thing that it handles when it resumes.
#[test]
fn a_resumed_leader_returns_no_value_that_was_overwritten_meanwhile() {
    let cluster = Cluster::of(3);
    let added = cluster.via_any().try_add("nas.lan", "10.0.0.1", &[]).json();
    let id = added["id"].as_str().unwrap();
    for round in 2..6 {
        let old = cluster.leader();
        let line = Connection::open(&cluster.dir(), &cluster.address(&old));
        assert!(line.read(id, 1).finish()[0].is_ok());
        cluster.pause([&old]);
        let newest = format!("10.0.0.{round}");
        let others = cluster.via_all(&cluster.others(&old));
        let revision = others.update("nas.lan", &newest);

        let waiting = line.read(id, 64);
        cluster.resume([&old]);
        for read in waiting.finish() {
            match read {
                Ok(address) => assert_eq!(address, newest),
                // The read may fail, but must not return an old value.
                Err(status) => assert_eq!(status.code(), Code::Unavailable, "{status:?}"),
            }
        }
        let read = wait_for(&format!("{old} reads"), || {
            let read = cluster.via(&old).get("nas.lan");
            match read.status {
                5 => Err(read.stderr),
                _ => Ok(read.json()),
            }
        });
        assert_eq!(read["ip_address"], newest);
        cluster.until_all_at(revision);
        cluster.assert_same_file_everywhere();
    }
}

#[test]
fn a_write_that_loses_its_majority_is_unknown_and_applied_once_when_repeated() {
    // On a busy machine, the default lease of the leader ends before the command has started.
    let cluster = Cluster::with(3, "\n[raft]\nelection_timeout = \"1s\"\n");
    let request = wait_for("a write is in flight when the majority is lost", || {
        let leader = cluster.leader();
        let followers = cluster.others(&leader);
        cluster.pause(&followers);
        let add = cluster.via(&leader);
        // Longer than two leases, after which the leader gives up.
        let output = add.try_add("nas.lan", "10.0.0.7", &["--timeout", "4s"]);
        cluster.resume(&followers);
        if output.status == 5 {
            // The leader stepped down before the write was sent.
            cluster.until_healthy();
            return Err(output.stderr);
        }
        let refusal = output.refused(7, "OUTCOME_UNKNOWN");
        assert!(refusal.message.contains("nas.lan"), "{refusal:?}");
        let (_, after) = refusal.hint.split_once("--request-id ").unwrap();
        let end = after.find([':', ' ', ',']).unwrap_or(after.len());
        Ok(after[..end].to_owned())
    });

    let repeat = |client: Cli| client.try_add("nas.lan", "10.0.0.7", &["--request-id", &request]);
    let first = wait_for("the repeated write succeeds", || {
        let output = repeat(cluster.via_any());
        match output.status {
            5 | 7 => Err(output.stderr),
            _ => Ok(output.json()),
        }
    });
    for name in cluster.names() {
        let again = repeat(cluster.via(&name)).json();
        assert_eq!(
            (&again["id"], &again["revision"]),
            (&first["id"], &first["revision"])
        );
        assert_eq!(cluster.via(&name).list("linearizable").len(), 1);
    }
    let status = cluster.until_all_at(first["revision"].as_u64().unwrap());
    assert!(
        status.nodes.iter().all(|node| node.hosts == 1),
        "{status:?}"
    );
}

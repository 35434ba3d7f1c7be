//! The job or `cluster leave` restarts the resolver of the holder.

use super::{A, ADD, B, HOLDS, Lan, RESTART_RESOLVER, has_rank, until};
use crate::support::wait_for;
use test_support::needs;

/// Counts the queries that have met a closed port at the address.
const COUNT_REFUSALS: &str =
    "nft 'add table ip test; add chain ip test input { type filter hook input priority 0; }
    add rule ip test input ip saddr 192.168.1.53 icmp type destination-unreachable counter'";

#[test]
fn a_standby_answers_while_the_job_restarts_the_resolver() {
    needs::programs(&["keepalived", "nft"]);
    let lan = Lan::with_nodes(2);
    lan.run(A, &format!(
        "sed -i '/who.test/c host-record=tv.lan,10.0.0.55' /etc/dnsmasq.conf; {RESTART_RESOLVER}"
    ));
    // Without a preference, the address would stay on the standby after each handover.
    lan.run(A, &format!("{ADD} --prefer"));
    lan.run(A, "router-hosts dns follow --entries follow");
    until(
        &lan.machines[A],
        "grep 'renewed the derived lines' /var/lib/log",
    );
    until(
        &lan.machines[A],
        "router-hosts host get tv.lan | grep resolver:movable",
    );
    until(&lan.machines[A], &has_rank(224));
    until(
        &lan.machines[A],
        "router-hosts status -f table | grep 'n11 holds it; n12 stands by'",
    );
    lan.moves();
    lan.device.run(COUNT_REFUSALS);
    lan.ask_for(r"\2tv\3lan");

    until(
        &lan.machines[A],
        "router-hosts host update tv.lan --ip 10.0.1.55 --move",
    );
    until(&lan.machines[A], "grep 'to enable it' /etc/dnsmasq.conf");
    wait_for("the address has moved", || {
        if lan.moves() == 0 {
            return Err("it has not moved".to_owned());
        }
        Ok(())
    });
    until(&lan.machines[A], HOLDS);
    let refusals = lan.device.run("nft list table ip test");
    assert!(refusals.contains("packets 0 "), "{refusals}");
    // 55 is the code of this digit.
    assert_eq!(lan.last_bytes(), "7\n");
}

#[test]
fn a_holder_that_leaves_moves_the_address_once() {
    needs::programs(&["keepalived", "nft"]);
    let lan = Lan::with_nodes(2);
    lan.run(A, &format!("{ADD} --prefer"));
    until(&lan.machines[A], &has_rank(224));
    lan.until_proven();

    lan.moves();
    lan.device.run(COUNT_REFUSALS);
    lan.run(A, "router-hosts cluster leave --yes");
    lan.answers_from(B);
    assert_eq!(lan.moves(), 1);
    let refusals = lan.device.run("nft list table ip test");
    assert!(refusals.contains("packets 0 "), "{refusals}");
}

#[test]
fn leaving_asks_before_it_takes_the_lock_that_the_node_must_report() {
    needs::programs(&["keepalived", "nft"]);
    let lan = Lan::with_nodes(2);
    lan.until_proven();
    let locked =
        "flock /etc/router-hosts/vip.toml timeout --foreground 30 router-hosts cluster leave";
    let (shown, _) = lan.machines[A].type_keys(locked, "n\n");
    assert!(shown.contains("Delete its data and keys"), "{shown}");
}

//! A command restarts the resolver of the holder.

use super::{A, HOLDS, Lan, RESTART_RESOLVER, until};
use test_support::needs;

/// Counts the queries that have met a closed port at the address.
const COUNT_REFUSALS: &str =
    "nft 'add table ip test; add chain ip test input { type filter hook input priority 0; }
    add rule ip test input ip saddr 192.168.1.53 icmp type destination-unreachable counter'";

#[test]
fn a_standby_answers_during_a_migration_and_its_undo() {
    needs::programs(&["keepalived", "nft"]);
    let lan = Lan::with_nodes(2);
    lan.run(A, &format!(
        "sed -i '/who.test/c host-record=tv.lan,10.0.0.55' /etc/dnsmasq.conf; {RESTART_RESOLVER}"
    ));
    lan.until_status_has(A, "tv.lan");
    until(
        &lan.machines[A],
        "router-hosts status -f table | grep 'n11 holds it; n12 stands by'",
    );
    lan.device.run(COUNT_REFUSALS);
    lan.ask_for(r"\2tv\3lan");

    for command in ["router-hosts migrate --yes", "router-hosts migrate --undo"] {
        let printed = lan.run(A, &format!("{command} -v; {HOLDS}"));
        let refusals = lan.device.run("nft list table ip test");
        assert!(
            refusals.contains("packets 0 "),
            "{command}: {printed}{refusals}"
        );
        assert!(lan.moves() >= 2, "{command}");
        // 55 is the code of this digit.
        assert_eq!(lan.last_bytes(), "7\n", "{command}");
    }
}

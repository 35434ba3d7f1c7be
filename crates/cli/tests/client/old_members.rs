//! Tests of sites and failover with nodes of an earlier version. Like those, the fake server reports no record format,
//! ignores unknown fields and has no `FailoverService`.

use crate::run::Setup;

#[test]
fn no_policy_is_sent_to_a_cluster_with_an_older_member() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "");
    let file = "ip_address,hostname,policy_site\n10.0.0.8,tv.lan,berlin\n";
    let file = bench.place.write("sites.csv", file);
    for line in [
        "host add tv.lan 10.0.0.8 --site berlin",
        "host update nas.lan --site berlin",
        &format!("host import {}", file.display()),
        &format!("host import {} --dry-run", file.display()),
        "failover set db.lan --to 10.0.0.8",
        "failover show",
        "explain nas.lan",
    ] {
        let refused = bench.run(&format!("{line} -f json"));
        refused.refused(1, "OLD_MEMBER");
        let message = refused.error()["message"].to_string();
        assert!(message.contains("on n1:"), "{message}");
    }
    let changes = |line| bench.run(line).json().as_array().unwrap().len();
    assert_eq!(changes("log -f json"), 1);
    assert_eq!(changes("log --failover -f json"), 0);
}

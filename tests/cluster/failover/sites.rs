//! Sites: `dev --sites`, `--site` of hosts and names, and `explain`.

use std::time::Duration;

use crate::support::failover::{published, table};
use crate::support::{Cluster, CommandOutput, binary, output_within};

#[test]
fn each_site_gets_its_own_address_and_explain_says_why() {
    let cluster = Cluster::started(3, "", &["--sites", "berlin,berlin,paris"]);
    let client = cluster.via_any();
    let answers =
        || ["n1", "n2", "n3"].map(|node| published(&cluster, node, "files.lan").join(" "));
    client.add("files.lan", "10.1.0.7");
    let added = client.line("host add files.lan 10.2.0.7 --site Berlin --wait");
    assert_eq!(added.json()["policy_site"], "berlin");
    assert_eq!(answers(), ["10.2.0.7", "10.2.0.7", "10.1.0.7"]);
    assert_eq!(
        table(&client, "explain files.lan")
            .split_once("\n\n")
            .unwrap()
            .0,
        "NODE  SITE    ANSWER    DNS  WHY\n\
         n1    berlin  10.2.0.7  -    address of this site\n\
         n2    berlin  10.2.0.7  -    address of this site\n\
         n3    paris   10.1.0.7  -    address without a site"
    );
    let dir = cluster.dir();
    for assertion in ["equal", "converged"] {
        let dir = dir.to_str().unwrap();
        let words = ["assert", assertion, "--within", "1m", "--dir", dir];
        client.run(&words).json();
    }

    let update = "host update files.lan@10.2.0.7 --wait";
    let moved = client.line(&format!("{update} --site paris -f table"));
    assert_eq!(moved.stderr, "site: berlin → paris\n");
    assert_eq!(answers(), ["10.1.0.7", "10.1.0.7", "10.2.0.7"]);
    let set = "failover set files.lan --site berlin --to 10.3.0.7 --to 10.3.0.8 --wait";
    client.line(set).json();
    assert_eq!(answers(), ["10.3.0.7", "10.3.0.7", "10.2.0.7"]);
    client
        .line("failover delete files.lan --site berlin")
        .json();
    client.line(&format!("{update} --clear-site")).json();
    assert_eq!(answers(), ["10.3.0.7", "10.3.0.7", "10.1.0.7 10.2.0.7"]);

    let set = "failover set app.lan --site paris --to 10.4.0.7 --to 10.4.0.8";
    assert!(client.line(set).json()["warnings"].is_null());
    let set = "failover set web.lan --site paris --to 127.0.0.7";
    client
        .line(&format!("{set} --to 127.0.0.8 --check tcp:9"))
        .json();
    cluster.kill(["n3"]);
    let (rest, delete) = (cluster.via_any(), "failover delete web.lan");
    rest.line(delete).refused(3, "SITE_SILENT");
    rest.line(set).json();
    rest.line(delete).json();
    let drained = cluster.via_any().line("failover drain 10.4.0.7").json();
    let start = "no answer from n3, so this change is not confirmed in paris";
    assert!(drained["warnings"].to_string().contains(start), "{drained}");
    let explained = cluster
        .via_any()
        .line("explain files.lan --consistency local")
        .json();
    assert_eq!(explained["nodes"][2]["why"], "unreachable");
    let cluster_of = |node: usize| &explained["nodes"][node]["comparison"]["answers"][0]["cluster"];
    assert_eq!(cluster_of(0), "10.3.0.7");
    assert!(cluster_of(2).is_null() && explained["nodes"][2]["not_compared"].is_string());
    client
        .line("explain nobody.lan --consistency local")
        .refused(4, "NOT_FOUND");
}

#[test]
fn dev_rejects_invalid_sites_and_networks() {
    for (words, error) in [
        (["--nodes=3", "--sites=a,b"], "one site for each node"),
        (["--once", "--sites=a,a,a,a,a,a,a,a,a,a"], "at most 9"),
        (["--once", "--sites=a,b c"], "`b c` is not a site"),
        (["--once", "--allow-checks=10.0.0.0/33"], "is not a network"),
    ] {
        let output = output_within(binary(["dev"]).args(words), Duration::from_secs(60));
        let output = CommandOutput::of(output);
        assert!(
            output.status == 2 && output.stderr.contains(error),
            "{output:?}"
        );
    }
}

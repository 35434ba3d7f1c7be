//! Renaming a device frees its name, also at a dnsmasq that completes short names.

use serde_json::json;
use test_support::Dnsmasq;

use crate::support::Cluster;

#[test]
fn the_successor_of_a_renamed_device_has_only_its_own_address() {
    let cluster = Cluster::of(1);
    let cli = cluster.via("n1");
    cli.line("host add tv.lan 10.0.0.21 --alias tv --alias video.lan")
        .json();
    cli.line("host add tv.lan fd00::21 --alias tv").json();
    cli.line("host rename radio.lan tuner.lan")
        .refused(4, "NOT_FOUND");
    cli.line("host rename video.lan film.lan")
        .refused(2, "INVALID_ARGUMENT");

    let rename = || cli.line("host rename tv telly --request-id first").json();
    let renamed = rename();
    assert_eq!(renamed["hostname"], "telly.lan");
    assert_eq!(renamed["ip_addresses"], json!(["10.0.0.21", "fd00::21"]));
    cli.line("host add tv.lan 10.0.0.26 --wait").json();
    // A repeated request leaves the successor alone.
    assert_eq!(rename()["revision"], renamed["revision"]);

    let file = cluster.scratch("hosts");
    std::fs::write(&file, cluster.file("n1")).unwrap();
    let hosts = format!("--addn-hosts={}", file.display());
    let dnsmasq = Dnsmasq::start(&[
        "--conf-file=/dev/null",
        "--pid-file=",
        "--no-hosts",
        "--expand-hosts",
        "--domain=lan",
        "--local=/#/",
        &hosts,
    ]);
    let answer = |name| format!("{:?}", dnsmasq.addresses(name));
    assert_eq!(answer("tv.lan"), "[10.0.0.26]");
    assert_eq!(answer("telly"), "[10.0.0.21, fd00::21]");
    assert_eq!(answer("video.lan"), "[10.0.0.21]");
}

#[test]
fn the_short_alias_follows_an_update_unless_the_user_sets_the_aliases() {
    let cluster = Cluster::of(1);
    let cli = cluster.via("n1");
    cli.line("host add tv.lan 10.0.0.21 --alias tv").json();
    let update = || cli.line("host update tv.lan --hostname telly.lan --request-id first");
    let updated = update().json();
    assert_eq!(updated["aliases"], json!(["telly"]));
    assert_eq!(update().json(), updated);
    cli.add("tv.lan", "10.0.0.26");
    assert_eq!(update().json(), updated);

    let kept = cli.line("host update telly.lan --hostname box.lan --alias telly");
    assert_eq!(kept.stderr, "");
    assert_eq!(kept.json()["aliases"], json!(["telly"]));
}

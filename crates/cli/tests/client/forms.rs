//! Tests of the forms that people type first, of the tips for wrong ones, and of the help.

use crate::run::{Setup, on_terminal, start};
use serde_json::json;
use std::io::{BufRead as _, BufReader};

#[test]
fn a_host_is_added_with_name_and_address_in_any_form() {
    for (words, address) in [
        ("nas.lan 10.0.0.7", "10.0.0.7"),
        ("10.0.0.7 nas.lan", "10.0.0.7"),
        ("fd00::7 --tag home NAS.lan", "fd00::7"),
        ("nas.lan --ip 10.0.0.7", "10.0.0.7"),
        ("10.0.0.7 --name nas.lan", "10.0.0.7"),
        ("--name nas.lan --ip 10.0.0.7", "10.0.0.7"),
    ] {
        let added = Setup::new().run(&format!("host add {words}")).json();
        assert_eq!(added["hostname"], "nas.lan", "{words}");
        assert_eq!(added["ip_address"], address, "{words}");
    }
}

#[test]
fn a_new_host_needs_one_name_and_one_address() {
    let bench = Setup::new();
    for (words, problem) in [
        ("nas.lan", "the address is missing"),
        ("10.0.0.7", "the name is missing"),
        ("nas.lan tv.lan", "both names"),
        ("nas.lan 10.0.0.7 --name tv.lan", "both names"),
        ("10.0.0.7 10.0.0.8", "both addresses"),
        ("nas.lan 10.0.0.256", "`10.0.0.256` is not an IP address"),
        ("nas.lan 10.0.0.7/24", "is not an IP address"),
        ("nas.lan 10.0.0.07", "leading zeros"),
        ("nas..lan 10.0.0.7", "nas..lan"),
        ("10.0.0.7 --wait published", "--wait=published"),
    ] {
        for command in ["host", "session"] {
            let ended = bench.run(&format!("{command} add {words} -f json"));
            ended.refused(2, "INVALID_ARGUMENT");
            assert!(ended.stderr.contains(problem), "{words}: {}", ended.stderr);
        }
    }
    assert!(bench.node.calls().is_empty());
}

#[test]
fn a_name_for_multicast_dns_gets_a_warning() {
    let bench = Setup::new();
    let warns = |line: &str| {
        let ended = bench.run(line);
        ended.json();
        ended.stderr.contains("reserved for multicast DNS")
    };
    assert!(warns("host add printer.local 10.0.0.9"));
    assert!(!warns("host update printer.local --add-tag office"));
    assert!(!warns("host add local.lan 10.0.0.7"));
    assert!(warns("host update local.lan --add-alias nas.local"));
}

#[test]
fn short_forms_do_the_same_as_long_ones() {
    let bench = Setup::new();
    for command in ["rm", "remove"] {
        bench.add("10.0.0.7", "old.lan", "");
        bench.run("host update old.lan --name nas.lan").json();
        assert_eq!(bench.run("host ls").json(), bench.run("host list").json());
        let deleted = bench.run(&format!("host {command} nas.lan")).json();
        assert_eq!(deleted["deleted"], true);
    }
    let status = bench.run("cluster status").json();
    assert_eq!(bench.run("-f json status").json(), status);
    let dir = bench.place.path("new");
    let join = format!("join rh1-x --dir {} -f json", dir.display());
    let refused = bench.run(&format!("cluster {join}")).error();
    assert_eq!(bench.run(&join).error(), refused);
}

#[cfg(feature = "node")]
#[test]
fn init_works_without_the_word_cluster() {
    let bench = Setup::new();
    let dir = bench.place.path("attic");
    let port = test_support::free_ports();
    let flags = format!("--name attic --address 127.0.0.1:{port} --no-service");
    let ended = bench.run(&format!("init --dir {} {flags}", dir.display()));
    assert_eq!(ended.status, 0, "{}", ended.stderr);
    assert!(dir.join("node.toml").exists());
}

#[test]
fn a_session_accepts_the_same_forms() {
    let bench = Setup::new();
    bench.add("10.0.0.8", "old.lan", "");
    let started = bench.run("session start").json();
    let token = started["edit_token"].as_str().unwrap();
    let run = |line: &str| bench.run(&format!("session {line} --session {token}"));
    run("add nas.lan 10.0.0.7 --alias a.lan").json();
    run("add fd00::7 nas.lan").json();
    run("update nas.lan@10.0.0.7 --add-alias b.lan --add-tag home").json();
    let removed = run("update b.lan --remove-alias a.lan");
    assert_eq!(removed.stderr, "removed alias a.lan\n");
    run("rm nas.lan@fd00::7").json();
    run("remove old.lan").json();
    assert_eq!(run("ls").json().as_array().unwrap().len(), 1);
    assert_eq!(bench.run("host ls").json()[0]["hostname"], "old.lan");
    run("finish").json();
    let nas = bench.run("host get nas.lan").json();
    assert_eq!(nas["aliases"], json!(["b.lan"]));
    assert_eq!(nas["tags"], json!(["home"]));
    assert_eq!(bench.node.hosts(), 1);
}

#[test]
fn a_command_in_the_wrong_place_gets_the_right_form() {
    let bench = Setup::new();
    for (line, form) in [
        ("add nas.lan 10.0.0.7", "host add"),
        ("list", "host list"),
        ("ls", "host list"),
        ("rm nas.lan", "host delete"),
        ("failover add db.lan", "failover set"),
        ("lease add tv", "lease keep"),
        ("lease rm tv", "lease --help"),
        ("token add ci", "token create"),
        ("token export", "token --help"),
        ("dns key update k", "dns key --help"),
        ("record show a.lan", "record list"),
        ("cluster ls", "cluster status"),
        ("rollback x", "snapshot rollback"),
        ("list snapshots", "snapshot list"),
        ("add host nas.lan", "host add"),
        ("show nas.lan", "host get"),
        ("host status", "status"),
        ("host edit", "edit"),
        ("snapshot restore x", "snapshot rollback"),
        ("cluster del cellar", "cluster remove"),
        ("help add", "host add"),
        ("host version", "--version"),
    ] {
        let ended = bench.run(&format!("-f json {line}"));
        ended.refused(2, "INVALID_ARGUMENT");
        let hint = format!("use `router-hosts {form}`");
        assert_eq!(ended.error()["hint"], hint, "{line}");
        assert!(!ended.stderr.contains("similar"), "{}", ended.stderr);
    }
    for (line, tip) in [
        ("host update nas.lan 10.0.0.8", "--ip 10.0.0.8"),
        ("host rm nas.lan 10.0.0.8", "NAME@10.0.0.8"),
        ("host get 10.0.0.8", "NAME@10.0.0.8"),
    ] {
        let ended = bench.run(line);
        assert_eq!(ended.status, 2);
        assert!(ended.stderr.contains(tip), "{}", ended.stderr);
    }
    assert!(bench.node.calls().is_empty());
}

#[test]
fn the_help_has_groups_and_a_short_form() {
    let bench = Setup::new();
    let (short, long) = (bench.run("-h").stdout, bench.run("--help").stdout);
    assert_eq!(bench.run("").stderr, short);
    for help in [&short, &long] {
        let place = |text: &str| help.find(text).unwrap_or_else(|| panic!("{text}: {help}"));
        assert!(place("Everyday:\n  host ") < place("Setup:"));
        assert!(place("Setup:") < place("router-hosts init"));
        assert!(place("\n  record ") < place("\n  web ") && place("\n  web ") < place("Setup:"));
    }
    let setup = short.lines().find(|line| line.starts_with("Setup:"));
    assert!(
        setup
            .unwrap()
            .ends_with("join, dns, vip, router, alarm, backup"),
        "{short}"
    );
    assert!(long.contains("--server") && long.contains("Exit status"));
    let short = bench.run("host update -h").stdout;
    assert!(short.lines().count() <= 24, "{short}");
    assert!(short.contains("--add-alias") && !short.contains("--request-id"));
    let long = bench.run("host update --help").stdout;
    assert!(long.contains("--request-id") && long.contains("may be repeated"));
}

#[test]
fn the_word_help_prints_the_help_and_runs_nothing() {
    let bench = Setup::new();
    for (line, command) in [
        ("help", ""),
        ("help help", ""),
        ("--no-color help", ""),
        ("help host", "host"),
        ("host help", "host"),
        ("help status", "status"),
        ("help dns key list", "dns key list"),
        ("dns help key", "dns key"),
        ("host help rm", "host delete"),
        ("help host add nas.lan 10.0.0.7 --tag lab", "host add"),
        ("help dev --run false", "dev"),
        ("dev help", "dev"),
    ] {
        let (ended, help) = (bench.run(line), bench.run(&format!("{command} --help")));
        assert_eq!((ended.status, ended.stdout), (0, help.stdout), "{line}");
    }
    let unknown = bench.run("help hots");
    assert_eq!(unknown.status, 2);
    assert!(unknown.stderr.contains("'hots'"), "{}", unknown.stderr);
    assert!(bench.node.calls().is_empty());
    assert_eq!(
        bench.run("host add help 10.0.0.7").json()["hostname"],
        "help"
    );
}

#[test]
fn tables_escape_characters_that_hide_or_reverse_text() {
    let bench = Setup::new();
    let text = "a\u{202e}b\u{2067}c\u{200b}d\u{61c}";
    let shown = r"a\u{202e}b\u{2067}c\u{200b}d\u{61c}";
    bench.add("10.0.0.7", "nas.lan", "");
    bench.run("snapshot create --name empty").json();
    for line in [
        &format!("host update nas.lan --comment {text}"),
        &format!("snapshot create --name {text}"),
        "host list",
        "host get nas.lan",
        "host history nas.lan",
        "log",
        "snapshot list",
        &format!("snapshot show {text}"),
        "snapshot diff empty",
    ] {
        let ended = bench.run(&format!("{line} -f table"));
        let printed = ended.stdout + &ended.stderr;
        assert_eq!(ended.status, 0, "{line}: {printed}");
        assert!(!printed.contains('\u{202e}'), "{line}: {printed}");
        assert!(
            line.starts_with("snapshot create") || printed.contains(shown),
            "{line}: {printed}"
        );
    }
    let config = bench.place.path("client.toml");
    let mut follower = start(&config, &["log", "--follow", "-f", "table"]);
    let mut lines = BufReader::new(follower.stdout.take().unwrap()).lines();
    let update = lines.nth(2).unwrap().unwrap();
    follower.kill().unwrap();
    follower.wait().unwrap();
    assert!(update.contains(shown), "{update}");
    assert_eq!(bench.run("host get nas.lan").json()["comment"], text);
    // Persian needs the non-joiner, and emoji the joiner.
    let joined = "می\u{200c}رود👩\u{200d}💻";
    bench.add("10.0.0.8", "tv.lan", &format!("--comment {joined}"));
    assert!(bench.run("host list -f table").stdout.contains(joined));
}

#[test]
fn a_search_for_an_unknown_address_names_the_search_for_its_beginning() {
    let bench = Setup::new();
    bench.add("10.0.0.30", "tv.lan", "");
    let unknown = bench.run("host search 10.0.0.3");
    assert_eq!(unknown.stdout, "[]\n");
    assert!(unknown.stderr.contains("host search '10.0.0.3*'"));
    assert_eq!(
        bench.run("host search 10.0.0.3*").json()[0]["hostname"],
        "tv.lan"
    );
    bench.add("10.0.0.3", "nas.lan", "");
    assert_eq!(bench.run("host search 10.0.0.3").stderr, "");
}

#[test]
fn the_letters_of_a_name_are_listed_and_do_not_disturb_an_import() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "Küche.lan", "");
    let listed = bench.run("host list");
    let letters = json!({ "xn--kche-0ra.lan": "küche.lan" });
    assert_eq!(listed.json()[0]["unicode"], letters);
    let config = bench
        .place
        .configure(std::slice::from_ref(&bench.node.address));
    for (line, words) in [
        ("host add tür.lan 10.0.0.8", "added tür.lan 10.0.0.8\n"),
        ("host search tür", "10.0.0.8  tür.lan"),
        ("host rm tür.lan@10.0.0.8", "deleted tür.lan@10.0.0.8\n"),
        ("log --no-color", "küche.lan"),
    ] {
        // This terminal reports no size.
        let shown = on_terminal(&config, line, &[("COLUMNS", "90".as_ref())], "");
        let fits = shown.lines().all(|line| line.chars().count() <= 90);
        assert!(fits && shown.contains(words), "{shown}");
    }
    let file = bench.place.write("list.json", &listed.stdout);
    let imported = bench.run(&format!("host import {} -f table", file.display()));
    let printed = imported.stdout + &imported.stderr;
    assert!(
        imported.status == 0 && !printed.contains("unicode"),
        "{printed}"
    );
}

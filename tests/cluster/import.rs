//! `import`, `record import` and `record export` on a real cluster.

use std::fs;

use serde_json::{Value, json};

use crate::support::Cluster;

const DNSMASQ: &str = "host-record=nas.lan,10.0.0.7\ncname=files.lan,nas.lan\naddress=/apps.lan/10.0.0.9\n\
                       txt-record=nas.lan,\"a \\\"b\\\"; c\",Küche\nserver=/corp/10.1.1.1\n";

#[test]
fn hosts_and_records_are_one_change_and_an_export_restores_the_records() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let path = |name: &str| cluster.scratch(name).to_str().unwrap().to_owned();
    let run = |words: &[&str]| cli.run(words).json();
    let (config, hosts) = (path("dnsmasq.conf"), path("home.hosts"));
    fs::write(&config, DNSMASQ).unwrap();
    let records = || -> Vec<Value> {
        let fields = |record: &Value| {
            json!(["name", "type", "data", "ttl", "comment"].map(|key| &record[key]))
        };
        run(&["record", "list"])
            .as_array()
            .unwrap()
            .iter()
            .map(fields)
            .collect()
    };

    let only_hosts = cli.run(&["host", "import", &config, "--dry-run"]);
    assert!(
        only_hosts.stderr.contains("`router-hosts import "),
        "{only_hosts:?}"
    );
    let tried = run(&["import", &config, "--dry-run"]);
    assert_eq!(
        (tried["changes"].as_array().unwrap().len(), records().len()),
        (4, 0)
    );
    let done = run(&["import", &config]);
    assert_eq!(
        [
            &done["created"],
            &done["records"]["created"],
            &done["omitted_total"]
        ],
        [2, 2, 1]
    );
    for record in run(&["record", "list"]).as_array().unwrap() {
        assert_eq!(
            record["version"],
            run(&["host", "get", "files.lan"])["version"]
        );
    }
    assert_eq!(run(&["import", &config])["records"]["skipped"], 2);

    run(&[
        "record",
        "add",
        "www.lan",
        "CNAME",
        "nas.lan",
        "--ttl",
        "5m",
        "--comment",
        "a; b",
        "--tag",
        "web",
    ]);
    let all = records();
    for file in [path("records.zone"), path("records.json")] {
        run(&["record", "export", "-o", &file]);
        // The CNAME stays one, although a host has its target.
        assert_eq!(run(&["import", &file])["records"]["skipped"], 3);
    }
    fs::write(path("none"), "").unwrap();
    cli.run(&["record", "import", &path("none"), "--exact"])
        .refused(2, "DELETES_ALL");
    for file in [path("records.zone"), path("records.json")] {
        assert_eq!(
            run(&["record", "import", &path("none"), "--exact", "--delete-all"])["deleted"],
            3
        );
        assert_eq!(run(&["record", "import", &file])["created"], 3);
        assert_eq!(records(), all);
    }
    assert_eq!(
        run(&["record", "list", "www.lan"])[0]["tags"],
        json!(["web"])
    );

    // A rejected record keeps the hosts of its file out, too.
    fs::write(
        &config,
        "host-record=tv.lan,10.0.0.8\ntxt-record=www.lan,x\n",
    )
    .unwrap();
    cli.run(&["import", &config]).refused(3, "CNAME_CONFLICT");
    cli.get("tv.lan").refused(4, "NOT_FOUND");
    fs::write(&hosts, "10.0.0.7 nas.lan\n").unwrap();
    assert_eq!(run(&["import", &hosts, "--exact"])["deleted"], 1);
    assert_eq!(records(), all);
    fs::write(&config, "host-record=nas.lan,10.0.0.7\n").unwrap();
    assert_eq!(
        run(&["import", &config, "--exact"])["records"]["deleted"],
        3
    );
}

#[test]
fn an_exact_import_brings_reservations_and_keeps_a_disabled_host() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let file = cluster.scratch("dnsmasq.conf");
    let file = file.to_str().unwrap();
    let run = |words: &[&str]| cli.run(words).json();
    run(&["host", "add", "old.lan", "10.0.0.9"]);
    run(&["host", "update", "old.lan", "--disable"]);
    run(&["host", "add", "nas.lan", "10.0.0.7"]);

    fs::write(file, "dhcp-host=00:00:5e:00:53:07,nas.lan,10.0.0.7\n").unwrap();
    let done = run(&["import", file, "--exact"]);
    assert_eq!((&done["updated"], &done["deleted"]), (&json!(1), &json!(0)));
    assert_eq!(run(&["host", "list"])[0]["mac"], "00:00:5e:00:53:07");
}

#[test]
fn an_import_counts_the_reservations_and_names_the_next_step_and_a_different_mac() {
    let cluster = Cluster::of(1);
    let (cli, file) = (cluster.via_any(), cluster.scratch("dnsmasq.conf"));
    let import = |text: &str| {
        fs::write(&file, text.replace('M', "dhcp-host=00:00:5e:00:53:0")).unwrap();
        let line = format!("host import {} -f table", file.display());
        let ended = cli.command(&line).output().unwrap();
        String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap()
    };
    let printed = import("M1,nas,10.0.0.1\nM2,set:kids,tv,10.0.0.2\nM3,10.0.0.3\n");
    for words in [
        "2 hosts, 1 record left out\n",
        "reservations: 2 read (1 only in part), 1 not: keep the listed ones in the DHCP server\n",
        "delete line 1 of ",
    ] {
        assert!(printed.contains(words), "{printed}");
    }
    let printed = import("M4,nas,10.0.0.1\n");
    let both = "the MAC 00:00:5e:00:53:01, not 00:00:5e:00:53:04";
    assert!(printed.contains(both), "{printed}");
}

#[test]
fn a_mac_that_an_import_cannot_set_or_remove_is_drift_and_a_deleted_one_is_named() {
    let cluster = Cluster::of(1);
    let (cli, file) = (cluster.via_any(), cluster.scratch("file"));
    let import = |text: &str, options: &[&str]| {
        fs::write(&file, text.replace('M', "dhcp-host=00:00:5e:00:53:0")).unwrap();
        cli.run(&[&["import", file.to_str().unwrap()], options].concat())
    };
    let both = "M1,nas,10.0.0.1\nM2,tv,10.0.0.2\n";
    import(both, &[]).json();
    let check = ["--exact", "--check"];
    assert_eq!(import(both, &check).json()["warnings_total"], 0);
    for (tv, reason) in [("M1", "MAC_LEFT_OUT"), ("M2", "MAC_KEPT")] {
        let text = format!("host-record=nas,10.0.0.1\n{tv},tv,10.0.0.2\n");
        let ended = import(&text, &check);
        assert_eq!(ended.status, 3, "{}", ended.stderr);
        assert!(ended.stdout.contains(reason), "{}", ended.stdout);
    }
    let last = import(
        "host-record=nas,10.0.0.1\nhost-record=tv,10.0.0.2\n",
        &check,
    );
    assert_eq!(last.status, 3, "{}", last.stderr);
    assert!(last.stdout.contains("MAC_KEPT"), "{}", last.stdout);
    let leases = "0 00:00:5e:00:53:01 10.0.0.1 nas *\n0 00:00:5e:00:53:02 10.0.0.2 tv *\n";
    let leased = import(leases, &check).json();
    assert_eq!(leased["warnings_total"], 1, "{leased}");
    assert!(leased.to_string().contains("have no domain"), "{leased}");
    let taken = import("M1,pc,10.0.0.3\n", &["--dry-run"]).json();
    assert_eq!(taken["omitted"][0]["reason"], "MAC_LEFT_OUT", "{taken}");
    let unchanged = import("10.0.0.1 nas\n10.0.0.2 tv\n", &check).json();
    assert_eq!(unchanged["warnings_total"], 0);
    let renamed = import("10.0.0.1 storage\n10.0.0.2 tv\n", &["--exact"]).json();
    assert_eq!(renamed["warnings_total"], 1, "{renamed}");
    assert_eq!(renamed["warnings"][0]["reason"], "MAC_DELETED");
}

#[test]
fn an_alias_keeps_its_form_and_new_records_get_their_warnings() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let file = cluster.scratch("dnsmasq.conf");
    let file = file.to_str().unwrap();
    let run = |words: &[&str]| cli.run(words).json();
    let cnames = || {
        run(&["record", "list", "files.lan"])
            .as_array()
            .unwrap()
            .len()
    };

    fs::write(
        file,
        "host-record=nas.lan,10.0.0.7\ncname=files.lan,nas.lan\n",
    )
    .unwrap();
    assert_eq!(run(&["record", "import", file])["created"], 1);
    for words in [
        &["import", file][..],
        &["import", file, "--exact"],
        &["host", "import", file],
        &["record", "import", file, "--exact"],
    ] {
        assert_eq!(
            (&run(words)["deleted"], cnames()),
            (&json!(0), 1),
            "{words:?}"
        );
    }
    fs::write(
        file,
        "host-record=tv.lan,10.0.0.8\ncname=films.lan,tv.lan\n",
    )
    .unwrap();
    run(&["host", "import", file]);
    assert_eq!(
        run(&["record", "import", file])["omitted"][0]["reason"],
        "EXISTS"
    );

    let text = "address=/*.apps.lan/10.0.0.9\ncname=mail.lan,mail.example.net\n\
                txt-record=web.apps.lan,a\ntxt-record=web.apps.lan,b\ntxt-record=example.com,\"v=spf1 -all\"\n";
    fs::write(file, text).unwrap();
    for words in [&["import", file, "--dry-run"][..], &["import", file]] {
        let done = cli.run(words);
        assert!(done.stderr.contains("no longer covers it"), "{done:?}");
        let report = done.json();
        let warnings = report["warnings"].as_array().unwrap();
        let reasons: Vec<_> = warnings.iter().map(|it| &it["reason"]).collect();
        assert_eq!(reasons, ["UNKNOWN_TARGET", "HIDES_WILDCARD"]);
    }
    // A second import repeats only the warning that forbids deleting the old entry.
    let repeated = run(&["import", file]);
    let warnings = repeated["warnings"].as_array().unwrap();
    let reasons: Vec<_> = warnings.iter().map(|warning| &warning["reason"]).collect();
    assert_eq!(reasons, ["UNKNOWN_TARGET"]);

    // A host, an alias and a record hide a wildcard that exists, and an exact import removes a target.
    for (import, text, expected) in [
        (
            "import",
            "10.0.0.10 db.one.apps.lan\n",
            "one.apps.lan exists now",
        ),
        (
            "host import",
            "10.0.0.11 db.lan db.two.apps.lan\n",
            "two.apps.lan exists now",
        ),
        (
            "record import",
            "txt-record=a.three.apps.lan,a\n",
            "three.apps.lan exists now",
        ),
        ("import", "cname=*.web.lan,proxy.web.lan\n", "form a loop"),
        (
            "host import --exact",
            "10.0.0.10 db.one.apps.lan\n",
            "record of files.lan points to nas.lan",
        ),
    ] {
        fs::write(file, text).unwrap();
        for more in ["--dry-run", ""] {
            let done = cli.line(format!("{import} {file} {more}").trim());
            assert!(done.stderr.contains(expected), "{done:?}");
            assert_eq!(done.json()["warnings_total"], 1, "{done:?}");
        }
    }

    let many = (0..150).map(|n| format!("cname=mail{n}.lan,mail{n}.example.net\n"));
    fs::write(file, many.collect::<Vec<_>>().concat()).unwrap();
    let report = run(&["record", "import", file, "--dry-run"]);
    assert_eq!(report["warnings"].as_array().unwrap().len(), 100);
    assert_eq!(report["warnings_total"], 150);
}

#[test]
fn localhost_is_refused_and_skipped_as_an_invalid_line() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    cli.line("host add localhost 10.9.0.66")
        .refused(2, "LOCALHOST");

    let file = cluster.scratch("hosts.csv").to_str().unwrap().to_owned();
    fs::write(
        &file,
        "ip_address,hostname\n10.9.0.66,localhost\n10.0.0.7,nas.lan\n",
    )
    .unwrap();
    cli.run(&["import", &file]).refused(2, "LOCALHOST");
    let report = cli.run(&["import", &file, "--invalid", "skip"]).json();
    assert_eq!(report["created"], 1, "{report}");
    assert_eq!(report["invalid"][0]["reason"], "LOCALHOST", "{report}");
}

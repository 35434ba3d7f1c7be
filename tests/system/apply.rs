//! `apply` on a real cluster, its guide, and what `import --exact` reports. The crate `declared` tests the rules.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;
use std::time::Duration;

use hosts::Role;
use identity::clock::{Clock as _, SystemClock};
use identity::issue::Authority;
use serde_json::json;

use crate::support::{Cli, Cluster, CommandOutput, LIMIT, chosen_program, output_within};

const GUIDE: &str = include_str!("../../docs/guides/names-in-git.md");

#[test]
fn the_guide_leads_from_an_export_to_a_nightly_drift_check() {
    let cluster = Cluster::of(1);
    let admin = cluster.via_any();
    admin.add("nas.lan", "10.0.0.7");
    admin.add("old.lan", "10.0.0.3");
    admin
        .line("host add guest.lan 10.0.0.99 --expires 1d")
        .json();
    symlink(chosen_program(), cluster.scratch("router-hosts")).unwrap();
    let viewer = job(&cluster, Role::Viewer);
    let editor = job(&cluster, Role::Editor);
    let [export, adopt, plan, apply, check] = blocks("sh")[..] else {
        panic!("the guide has other steps");
    };

    viewer(export, 0);
    editor(adopt, 0);
    viewer(check, 0);

    write(&cluster, blocks("yaml")[0]);
    viewer(plan, 0);
    let shown = blocks("text")[0];
    let saved = fs::read_to_string(cluster.scratch("plan.txt")).unwrap();
    assert!(saved.starts_with(shown), "{saved}");
    viewer(apply, 6);

    // Only a change of its own names outdates the plan.
    admin.update("nas.lan", "10.0.0.77");
    editor(apply, 3);
    admin.update("nas.lan", "10.0.0.7");
    admin.add("tv.lan", "10.0.0.50");
    let applied = editor(apply, 0);
    assert!(
        applied.stdout.lines().take(3).eq(shown.lines().take(3)),
        "{applied:?}"
    );
    assert!(!applied.stderr.contains(REVERTS), "{applied:?}");
    let names: Vec<_> = admin
        .line("host list")
        .json()
        .as_array()
        .unwrap()
        .iter()
        .map(|host| host["hostname"].clone())
        .collect();
    assert_eq!(names, ["nas.lan", "printer.lan", "tv.lan", "guest.lan"]);
    viewer(check, 0);

    // A pull request without a change of names passes, too.
    viewer(plan, 0);
    editor(apply, 0);

    admin.line("host update nas.lan --add-alias x.lan").json();
    assert!(
        viewer(check, 3)
            .stdout
            .contains("aliases: [x.lan] -> unset")
    );
}

#[test]
fn a_follower_applies_a_large_file_as_one_change() {
    let cluster = Cluster::of(3);
    let cli = cluster.via(&cluster.others(&cluster.leader())[0]);
    let apply = |count: u32, network: u8, flags: &str| {
        let mut text = "owner: lab\nhosts:\n".to_owned();
        for n in 0..count {
            text += &format!("  h{n}.lan: 10.{network}.{}.{}\n", n / 250, n % 250 + 1);
        }
        cli.line(&format!("apply {}{flags}", write(&cluster, &text)))
    };
    let first = apply(1200, 1, "").json();
    let again = apply(1200, 1, "").json();
    assert_eq!([&first["changed"], &again["changed"]], [true, false]);
    assert_eq!(again["revision"], first["revision"]);

    let moved = apply(1200, 2, "").json();
    assert_eq!(moved["updated"], 1200);
    apply(1200, 2, " --check").json();
    cli.line(&format!("undo {}", moved["revision"])).json();
    apply(1200, 1, " --check").json();

    let large = apply(4000, 2, "").json();
    let snapshot = large["snapshot_id"].as_str().unwrap();
    cli.run(&["snapshot", "rollback", snapshot]).json();
    apply(6, 1, "").refused(2, "DELETES_MANY");
    assert_eq!(apply(6, 1, " --force").json()["deleted"], 1194);
}

#[test]
fn each_manual_change_warns_and_is_reverted_but_a_drain_stays() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let file = write(
        &cluster,
        "owner: a\nhosts: {nas.lan: 10.0.0.7}\nrecords: {'*.apps.lan': {A: 10.0.0.9}}\n\
         failover: {www.lan: {to: [10.0.0.21, 10.0.0.22], stay: true}}",
    );
    cli.run(&["apply", &file]).json();
    cli.line("failover drain 10.0.0.21").json();
    cli.run(&["apply", &file, "--check"]).json();

    let hosts = cluster.scratch("more.hosts");
    fs::write(&hosts, "10.0.0.8 nas.lan\n").unwrap();
    for line in [
        "host add nas.lan fd00::7",
        "host update nas.lan --expires 1h",
        "host rename nas.lan other.lan",
        "host delete nas.lan",
        "record update *.apps.lan 10.0.0.10",
        "record delete *.apps.lan A",
        "failover set www.lan --to 10.0.0.21 --to 10.0.0.23",
        &format!("import {}", hosts.display()),
    ] {
        let report = cli.line(line).json();
        assert!(report.to_string().contains(REVERTS), "{line}: {report}");
        cli.run(&["apply", &file, "--check"])
            .refused(3, "WOULD_CHANGE");
        cli.run(&["apply", &file, "--wait"]).json();
        cli.run(&["apply", &file, "--check"]).json();
    }
    let published = cluster.file("n1");
    assert!(published.contains("10.0.0.22") && !published.contains("10.0.0.21"));

    for row in ["host update nas.lan", "record update *.apps.lan"] {
        let tags = |flags: &str| cli.line(&format!("{row} {flags}")).json()["tags"].clone();
        assert_eq!(tags("--tag x"), json!(["applied-by:a", "x"]));
        assert_eq!(tags("--tag applied-by:c"), json!(["applied-by:c"]));
        assert_eq!(tags("--clear-tags"), json!([]));
    }
    cli.run(&["apply", &file]).json();

    let other = write(&cluster, "{owner: b, hosts: {nas.lan: 10.0.0.7}}");
    cli.run(&["apply", &other]).refused(3, "OTHER_OWNER");
}

#[test]
fn a_plan_has_the_warnings_and_the_last_address_needs_force() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let server = std::net::TcpListener::bind("127.0.0.23:0").unwrap();
    let port = server.local_addr().unwrap().port().to_string();
    let file = write(
        &cluster,
        &"owner: a\nhosts: {tv.lan: 10.0.0.7}\n\
         failover: {www.lan: {to: [127.0.0.21, 127.0.0.22]}, db.lan: {to: 127.0.0.23, check: 'tcp:PORT'}}".replace("PORT", &port),
    );
    cli.run(&["apply", &file]).json();
    cli.line("record add telly.lan CNAME tv.lan").json();
    cli.line("failover drain 127.0.0.21").json();

    write(
        &cluster,
        "{owner: a, failover: {www.lan: {to: 127.0.0.21}}}",
    );
    let plan = cli.run(&["apply", &file, "--dry-run"]).json();
    assert_eq!(plan["needs_force"], true);
    cli.run(&["apply", &file]).refused(3, "LAST_ADDRESS");
    let applied = cli.run(&["apply", &file, "--force"]).json();
    for report in [plan["warnings"].to_string(), applied.to_string()] {
        for words in [
            "www.lan is left without",
            "telly.lan",
            "needs the admin role",
        ] {
            assert!(report.contains(words), "{words}: {report}");
        }
        assert!(!report.contains(REVERTS), "{report}");
    }
}

#[test]
fn a_swap_of_reserved_addresses_needs_an_admin_and_the_file_decides_the_reverse_name() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let apply = |[tv, nas]: [u8; 2], flag: &str| {
        let text = format!(
            "owner: a\nhosts:\n  tv.lan: {{ip: 10.0.0.{tv}, mac: '00:00:5e:00:53:01'}}\n  \
             nas.lan: {{ip: 10.0.0.{nas}, mac: '00:00:5e:00:53:02'}}\n  files.lan: 10.0.0.{nas}\n"
        );
        cli.run(&["apply", &write(&cluster, &text), flag]).json()
    };
    assert_eq!(
        apply([1, 2], "--wait")["reverse_names"],
        json!({"10.0.0.2": "nas.lan"})
    );
    assert!(
        cluster
            .file("n1")
            .contains("10.0.0.2 nas.lan\n10.0.0.2 files.lan")
    );

    for flag in ["--dry-run", "--wait"] {
        let swap = apply([2, 1], flag);
        assert_eq!(swap["needs_role"], "admin");
        assert!(!swap.to_string().contains("stays at"), "{swap}");
    }

    // Another order of the same lines changes the reverse name only on request.
    let file = write(
        &cluster,
        "owner: b\nhosts: {a.lan: 10.0.0.3, b.lan: 10.0.0.3}",
    );
    cli.run(&["apply", &file]).json();
    let file = write(
        &cluster,
        "owner: b\nhosts: {b.lan: 10.0.0.3, a.lan: 10.0.0.3}",
    );
    assert_eq!(cli.run(&["apply", &file]).json()["changed"], false);
    cli.run(&["apply", &file, "--reorder", "--wait"]).json();
    let hosts = cluster.file("n1");
    assert!(hosts.contains("10.0.0.3 b.lan\n10.0.0.3 a.lan"), "{hosts}");
}

#[test]
fn under_sudo_a_command_in_a_record_is_shown_as_stored() {
    let cluster = Cluster::of(1);
    let text = "see `router-hosts doctor`";
    let file = write(
        &cluster,
        &format!("owner: a\nrecords: {{a.lan: {{TXT: '{text}'}}}}"),
    );
    for (line, operand) in [
        ("apply", file.as_str()),
        ("explain", "a.lan"),
        ("record add b.lan TXT", text),
    ] {
        let output = cluster
            .via_any()
            .command(line)
            .args([operand, "-f", "table"])
            .env("SUDO_USER", "ann")
            .output()
            .unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        assert!(printed.contains(text), "{line}: {printed}");
        assert_eq!(
            printed.contains("`sudo router-hosts undo "),
            line == "apply"
        );
    }
}

#[test]
fn a_program_gets_the_schema_an_export_and_a_plan_with_its_checksum() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    assert_eq!(cli.line("apply --schema").json()["required"][0], "owner");
    cli.add("nas.lan", "10.0.0.7");
    let exported = cli.line("export --to yaml --owner lab").stdout;
    assert_eq!(exported, "owner: lab\nhosts:\n  nas.lan: 10.0.0.7\n");

    let file = write(&cluster, &exported.replace(".7", ".8"));
    let plan = cli.run(&["apply", &file, "--dry-run"]).json();
    let fields = json!([{"key": "ip", "before": "10.0.0.7", "after": "10.0.0.8"}]);
    assert_eq!(
        plan["changes"],
        json!([{"action": "adopt", "name": "nas.lan", "type": "A", "data": "10.0.0.8", "fields": fields}])
    );
    let apply = |checksum: &str| cli.run(&["apply", &file, "--checksum", checksum]);
    apply(&"0".repeat(32)).refused(3, "PLAN_CHANGED");
    let applied = apply(plan["checksum"].as_str().unwrap()).json();
    assert_eq!(applied["changes"], plan["changes"]);
}

#[test]
fn an_exact_import_names_what_it_deletes_and_what_it_does_not_compare() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    cli.add("nas.lan", "10.0.0.7");
    cli.add("old.lan", "10.0.0.3");
    let path = cluster.scratch("names.json");
    fs::write(
        &path,
        r#"[{"ip_address": "10.0.0.7", "hostname": "nas.lan"}]"#,
    )
    .unwrap();
    let import = |flags: &str| {
        cli.line(&format!("import {} {flags}", path.display()))
            .json()
    };
    assert_eq!(
        import("--exact")["deleted_rows"],
        json!([{"name": "old.lan", "type": "A", "data": "10.0.0.3"}])
    );

    let checked = import("--exact --check");
    for field in [
        "aliases",
        "whether a host is disabled",
        "wildcards and other records",
    ] {
        assert!(
            checked["not_compared"]
                .as_array()
                .unwrap()
                .contains(&json!(field)),
            "{checked}"
        );
    }
    cli.line(&format!("export -o {}", path.display())).json();
    assert_eq!(import("--exact --check").get("not_compared"), None);
}

const REVERTS: &str = "the next `router-hosts apply` reverts";

fn write(cluster: &Cluster, text: &str) -> String {
    let path = cluster.scratch("names.yaml");
    fs::write(&path, text).unwrap();
    path.display().to_string()
}

fn blocks(language: &str) -> Vec<&'static str> {
    let fenced = GUIDE.split("```").skip(1).step_by(2);
    fenced
        .filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'))
        .collect()
}

/// Runs scripts as a client with this role, and asserts their exit status.
fn job(cluster: &Cluster, role: Role) -> impl Fn(&str, i32) -> CommandOutput {
    let read = |name| fs::read_to_string(cluster.dir().join("ca").join(name)).unwrap();
    let ca = Authority::from_pem(
        cluster.id().parse().unwrap(),
        &read("ca.pem"),
        &read("ca.key"),
    )
    .unwrap();
    let issued = ca
        .issue_client(role, "ci", SystemClock.now(), Duration::from_hours(2400))
        .unwrap();
    let home = cluster.scratch(role.as_str());
    Cli::with_files(&home, &issued.cert_pem, &issued.key_pem, ca.ca_pem());

    move |script, status| {
        let folder = cluster.scratch("");
        let mut shell = Command::new("sh");
        shell
            .args(["-euc", script])
            .current_dir(&folder)
            .env("HOME", &home)
            .env("PATH", format!("{}:/usr/bin:/bin", folder.display()))
            .env("ROUTER_HOSTS_CONFIG", home.join("client.toml"))
            .env("ROUTER_HOSTS_SERVER", cluster.address("n1"));
        let output = CommandOutput::of(output_within(&mut shell, LIMIT));
        assert_eq!(output.status, status, "{script}: {output:?}");
        output
    }
}

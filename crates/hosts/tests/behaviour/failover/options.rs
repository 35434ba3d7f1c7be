//! The options of checks: their texts, their targets, and how commands and files keep them.

use std::time::Duration;

use hosts::Absent;
use hosts::failover::{Probe, shared_waits};
use hosts_formats::Export;

use super::*;

const FULL: &str = "http:80/a status=200-299,401 host=app.lan contains==1;=\"é\", host=b";

fn with_options(probe: &str, seconds: u64) -> Check {
    let timing = Timing::new(None, None).unwrap();
    Check {
        probe: Probe::stored(probe).unwrap(),
        timing: timing
            .with_down_after(Duration::from_secs(seconds))
            .unwrap(),
    }
}

fn set_options(hostname: &str, probe: &str, seconds: u64) -> Command {
    set_with(
        hostname,
        "",
        &[A, B],
        Some(with_options(probe, seconds)),
        Mode::STAY,
    )
}

fn with_all_options() -> World {
    let mut world = upgraded();
    world.admin(&set_options(DB, FULL, 5)).unwrap();
    world
}

#[test]
fn invalid_options_are_rejected_with_the_correct_form() {
    let http = Probe::parse("http:80").unwrap();
    let valid = http.with_options(["401, 200-299", &"é".repeat(64), "App.lan", ""]);
    assert_eq!(
        valid.unwrap().option_texts(),
        ["200-299,401", &"é".repeat(64), "app.lan", ""]
    );
    assert!(
        http.with_options([&["200"; 8].join(","), "", "", ""])
            .is_ok()
    );
    let error = |texts| http.with_options(texts).unwrap_err().to_string();
    let (nine, long) = (["200"; 9].join(","), "a".repeat(129));
    for status in ["2xx", "199", "600", "299-200", "200,", "+20", "200-", &nine] {
        assert!(
            error([status, "", "", ""]).contains("200-299,401"),
            "{status}"
        );
    }
    for text in [" ok", "ok ", "a\nb", "a\u{202e}b", &long] {
        assert!(error(["", text, "", ""]).contains("128 bytes"), "{text}");
    }
    for host in ["a.lan:80", "a b", "a.lan\r\nA: b", "http://a.lan"] {
        assert!(
            error(["", "", host, ""]).contains("without a port"),
            "{host}"
        );
    }
    let tcp = Probe::tcp(80).with_options(["200", "", "", ""]);
    assert!(tcp.unwrap_err().to_string().contains("a TCP check has no"));
    let timing = with_options("tcp:1", 600).timing;
    assert!(
        timing
            .with_down_after(Duration::from_millis(600_001))
            .is_err()
    );
}

#[test]
fn each_option_changes_the_digest_and_only_the_time_is_no_part_of_the_target() {
    let (mut digests, mut targets) = (BTreeSet::new(), BTreeSet::new());
    for (options, seconds) in [
        ("", 0),
        (" status=200", 0),
        (" contains=a", 0),
        (" host=a.lan", 0),
        ("", 5),
    ] {
        let mut world = World::new();
        let command = set_options(DB, &format!("http:80/{options}"), seconds);
        world.admin(&command).unwrap();
        assert!(digests.insert(world.hosts.digest().as_bytes().to_vec()));
        let is_new = targets.insert(world.db_at(A).target().unwrap().key());
        assert_eq!(is_new, seconds == 0, "{options}");
    }
}

#[test]
fn names_that_share_a_target_get_the_shortest_time_and_a_warning() {
    let mut world = with_all_options();
    world.admin(&set_options("www.lan", FULL, 5)).unwrap();
    assert!(shared_waits(&world.hosts, &name(DB)).is_empty());
    let mut slow = with_options(FULL, 0);
    slow.timing = Timing::from_millis(Some(2000), None).unwrap();
    slow.timing = slow.timing.with_down_after(Duration::from_secs(2)).unwrap();
    world
        .admin(&set_with("www.lan", "", &[A], Some(slow), Mode::STAY))
        .unwrap();
    let targets = world.hosts.targets().into_values();
    let times: Vec<_> = targets
        .map(|it| (it.timing.interval_ms(), it.timing.down_after_ms()))
        .collect();
    assert_eq!(times, [(1000, 2000), (1000, 5000)]);
    for hostname in [DB, "www.lan"] {
        let warnings = shared_waits(&world.hosts, &name(hostname));
        assert!(
            matches!(&warnings[..], [it] if it.ends_with("both: 2s")),
            "{warnings:?}"
        );
    }
}

#[test]
fn an_edit_of_the_options_keeps_the_verdict_the_sticky_pool_and_the_drain() {
    let mut world = upgraded();
    let set = |probe, seconds| {
        set_with(
            DB,
            "",
            &[A, B, C],
            Some(with_options(probe, seconds)),
            Mode::STAY,
        )
    };
    world.admin(&set("http:80/a", 0)).unwrap();
    world.run(&drain(C)).unwrap();
    world.down(A);
    world.admin(&set(FULL, 5)).unwrap();
    let verdict = world.hosts.verdict(&world.db_at(A).target().unwrap());
    assert!(verdict.is_some_and(|it| !it.is_up()));
    world.up(A);
    world.admin(&set("http:80/a status=200", 0)).unwrap();
    assert_eq!(resolve(&world.hosts, DB, ""), B);
    assert!(world.db_at(C).is_drained());
}

#[test]
fn a_command_keeps_the_options_that_it_leaves_out_also_for_a_new_address() {
    for (probe, kept, expected) in [
        ("http:80/a", Absent::OPTIONS, with_options(FULL, 5)),
        ("tcp:80", Absent::OPTIONS, with_options("tcp:80", 5)),
        (
            "https:1/ status=204",
            Absent::HOST_NAME,
            with_options("https:1/ status=204 host=app.lan", 0),
        ),
        ("http:80/a", 0, with_options("http:80/a", 0)),
    ] {
        let mut world = with_all_options();
        let pools = vec![vec![address(A)], vec![address(C)]];
        let set = SetFailover::new(
            name(DB),
            None,
            pools,
            Some(with_options(probe, 0)),
            Mode::STAY,
        );
        let set = set.unwrap().keeping(Absent(kept));
        world
            .admin(&Command::Failover(FailoverCommand::Set(set)))
            .unwrap();
        for ip in [A, C] {
            assert_eq!(world.db_at(ip).check(), Some(&expected), "{probe}");
        }
    }
}

#[test]
fn files_carry_the_options_and_clear_them() {
    for format in [FileFormat::Json, FileFormat::Csv] {
        let mut world = with_all_options();
        world
            .admin(&set("www.lan", "", &[A], "http:80/", Mode::Failback))
            .unwrap();
        let text = Export::new(world.hosts.clone(), format).flatten().collect();
        let text = String::from_utf8(text).unwrap();
        assert_eq!(text.contains("'=1;'="), format == FileFormat::Csv, "{text}");
        for hostname in [DB, "www.lan"] {
            world
                .admin(&set_options(hostname, "http:80/ status=204", 9))
                .unwrap();
        }
        world
            .admin(&import(format, &text, ConflictMode::Exact))
            .unwrap();
        let checks: Vec<_> = world
            .hosts
            .policy_hosts()
            .filter_map(|it| it.check().cloned())
            .collect();
        let expected = [(FULL, 5), (FULL, 5), ("http:80/", 0)];
        assert_eq!(
            checks,
            expected.map(|(probe, seconds)| with_options(probe, seconds))
        );
    }
}

#[test]
fn a_row_keeps_the_options_that_it_has_no_column_for() {
    for (columns, fields, probe, seconds) in [
        ("", "http:80/a", FULL, 5),
        ("", "tcp:80", "tcp:80", 5),
        (
            ",policy_contains,policy_down_after_ms",
            "http:1/,,",
            "http:1/ status=200-299,401 host=app.lan",
            0,
        ),
    ] {
        let mut world = with_all_options();
        let text =
            format!("ip,hostname,policy_priority,policy_check{columns}\n{A},{DB},1,{fields}\n");
        world
            .admin(&import(FileFormat::Csv, &text, ConflictMode::Replace))
            .unwrap();
        assert_eq!(
            world.db_at(A).check(),
            Some(&with_options(probe, seconds)),
            "{fields}"
        );
    }
}

const REDIS: &str = r"tcp:6379 send=INFO replication\r\n contains=role:master";

#[test]
fn the_text_to_send_has_escapes_and_one_stored_form() {
    let tcp = |send: &str| Probe::tcp(6379).with_options(["", "ok", "", send]);
    for (text, bytes, stored) in [
        ("ROLE\r\n", &b"ROLE\r\n"[..], r"ROLE\r\n"),
        (
            r#"a\x00\\\t"é'"#,
            "a\0\\\t\"é'".as_bytes(),
            r#"a\x00\\\t"\xc3\xa9'"#,
        ),
        (
            " a contains=b ",
            b" a contains=b ",
            r"\x20a\x20contains=b\x20",
        ),
    ] {
        let probe = tcp(text).unwrap();
        assert_eq!(probe.options().unwrap().send(), bytes);
        assert_eq!(probe.option_texts()[3], stored);
        assert_eq!(Probe::stored(&probe.to_string()), Ok(probe));
    }
    assert!(tcp(&r"\n".repeat(128)).is_ok());
    for text in [r"\", r"\q", r"\x4", r"\x+4", &"a".repeat(129)] {
        assert!(
            tcp(text).unwrap_err().to_string().contains("cannot send"),
            "{text}"
        );
    }
    for alone in ["tcp:1 send=a", "http:80/ send=a contains=b"] {
        assert!(
            Probe::stored(alone)
                .unwrap_err()
                .to_string()
                .contains("`send` needs")
        );
    }
}

#[test]
fn a_tcp_check_with_texts_survives_an_export_and_a_file_without_its_columns() {
    let mut world = World::new();
    world.admin(&set_options(DB, REDIS, 0)).unwrap();
    let expected = world.db_at(A).check().cloned();
    let columns = "ip_address,hostname,policy_priority,policy_check";
    let row = "10.0.0.7,db.lan,1,tcp:6379";
    for file in [
        format!("{columns}\n{row}\n"),
        format!(
            "{columns},policy_contains,policy_send\n{row},role:master,INFO replication\\r\\n\n"
        ),
    ] {
        world
            .admin(&import(FileFormat::Csv, &file, ConflictMode::Replace))
            .unwrap();
        assert_eq!(world.db_at(A).check(), expected.as_ref(), "{file}");
    }
    let exported = hosts_formats::PolicyRecord::from(&*world.db_at(A))
        .options
        .unwrap();
    assert_eq!(
        exported.policy_send.as_deref(),
        Some(r"INFO replication\r\n")
    );
}

use super::*;
use crate::change::{Changed, CommitInfo, Deleted, Outcome};
use crate::host::{HostView, Hosts, OneHost};
use crate::import::{Changes as ImportChanges, Exported, FileContent, Imported, Imports};
use crate::status::{
    Hook, HookState, NodeStatus, Publication, PublicationState, Published, Role, Sink, Sinks,
    Status, Verdict,
};
use hosts::{Aliases, Comment, Host, HostFields, Revision, Tag, Tags, Timestamp};

pub(crate) const PIPE: Page = Page {
    width: None,
    color: false,
};

fn nas() -> Host {
    let names = ["files.lan", "media.lan"].map(|name| name.parse().unwrap());
    let created = Timestamp::from_millis(1_795_197_600_000);
    Host {
        id: "01ARYZ6S41TSV4RRFFQ69G5FAV".parse().unwrap(),
        fields: HostFields {
            aliases: Aliases::new(names.into()).unwrap(),
            tags: Tags::new(vec![Tag::parse("home").unwrap()]).unwrap(),
            comment: Some(Comment::parse("in the \"attic\", left").unwrap()),
            ..HostFields::new(
                "10.0.0.7".parse::<hosts::Address>().unwrap(),
                "nas.lan".parse().unwrap(),
            )
        },
        version: Revision::new(41),
        created,
        updated: Timestamp::from_millis(created.as_millis() + 123),
    }
}

fn printer() -> Host {
    Host {
        id: "01ARYZ6S41TSV4RRFFQ69G5FAW".parse().unwrap(),
        fields: HostFields {
            enabled: false,
            ..HostFields::new(
                "fd00::9".parse::<hosts::Address>().unwrap(),
                "printer.lan".parse().unwrap(),
            )
        },
        version: Revision::new(7),
        ..nas()
    }
}

fn view(host: &Host) -> HostView {
    HostView::from(host)
}

fn done() -> CommitInfo {
    CommitInfo {
        staged_in: None,
        revision: 41,
        request_id: "r-1".into(),
        published: None,
        asked_resolvers: false,
        ..CommitInfo::default()
    }
}

fn status() -> Status {
    let node = |id: u64, name: &str, role| NodeStatus {
        id,
        name: name.into(),
        address: format!("{name}.lan:50051"),
        role,
        has_vote: true,
        spare_without: Some(0),
        reachable: true,
        problem: None,
        term: 3,
        last_log_index: 44,
        applied: 44,
        revision: 41,
        digest: "d1".into(),
        published: Some(Published {
            path: "/etc/hosts".into(),
            revision: 41,
            sha256: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef".into(),
            writes: 2,
            repairs: 0,
            error: None,
            warnings: Vec::new(),
        }),
        certificate_expires_at: Some(Timestamp::from_millis(1_795_197_600_000)),
        version: "0.1.0".into(),
        hosts: 2,
        ..NodeStatus::default()
    };
    let hook = |name: &str, event, result| Hook {
        name: name.into(),
        event,
        result,
        detail: "succeeded".into(),
        revision: 41,
        duration_ms: 12,
        coalesced: 3,
        runs: 7,
        failures: 0,
    };
    let mut down = node(3, "shed", Role::Voter);
    down.reachable = false;
    down.problem = Some("connection refused".into());
    down.published = None;
    down.certificate_expires_at = None;
    let mut full = node(2, "cellar", Role::Voter);
    if let Some(file) = &mut full.published {
        file.error = Some("no space left on device".into());
        file.warnings = vec!["names of the block also stand outside it".into()];
    }
    full.hooks = vec![
        hook("reload-dnsmasq", "success", HookState::TimedOut),
        hook("tell-syslog", "failure", HookState::NeverRun),
    ];
    if let [reload, syslog] = full.hooks.as_mut_slice() {
        reload.detail = "not done within 10s and killed with its group".into();
        reload.failures = 1;
        syslog.detail = String::new();
        (syslog.revision, syslog.duration_ms) = (0, 0);
        (syslog.coalesced, syslog.runs) = (0, 0);
    }
    let sink = |name: &str, connected, current| Sink {
        client: format!("viewer:{name}"),
        instance: "10.0.0.5".into(),
        connected,
        heard_at: Some(Timestamp::from_millis(1_795_197_600_000)),
        current,
        last_success: Some(Timestamp::from_millis(1_795_197_500_000)),
        consecutive_failures: 0,
        reload_failed: false,
        last_reload_success: None,
        contract_version: "1".into(),
        change_id: "c41".into(),
    };
    let mut unwell = sink("unbound", true, false);
    (unwell.consecutive_failures, unwell.last_success) = (3, None);
    full.sinks = Sinks {
        watchers: 2,
        known: 4,
        failing: 1,
        listed: vec![unwell, sink("dns", true, true), sink("old", false, false)],
    };
    let mut first = node(1, "attic", Role::Leader);
    first.hooks = vec![hook("reload-dnsmasq", "success", HookState::Succeeded)];
    Status {
        dns: Status::from(proto::cluster::StatusResponse::default()).dns,
        answer: Default::default(),
        cluster_id: "01ARYZ6S41TSV4RRFFQ69G5FAV".into(),
        verdict: Verdict::Degraded,
        explanation: "shed is unreachable".into(),
        answered_by: 1,
        nodes: vec![first, full, down],
        ..Status::default()
    }
}

#[test]
fn the_short_status_has_states_in_words_and_fits_into_100_columns() {
    let now = Timestamp::from_millis(1_795_197_600_000);
    let mut status = status();
    status.nodes[1].revision = 30;
    status.nodes[1].hooks.clear();
    status.nodes[1].sinks = Sinks::default();
    status.explanation = "shed is unreachable; ".repeat(5) + "start it";
    status.overview = Some(status::Overview {
        spare_voters: 0,
        silent_since: [(3, now)].into(),
        changes_behind: [(1, 0), (2, 3)].into(),
    });
    let brief = |status: &Status, width| {
        status::Brief {
            status,
            is_verbose: false,
        }
        .table(Page {
            width,
            color: false,
        })
    };
    assert_eq!(
        brief(&status, Some(200)),
        include_str!("golden/status-brief.txt")
    );
    let narrow = brief(&status, Some(50));
    assert!(narrow.lines().all(|line| line.len() <= 50), "{narrow}");
    let verbose = status::Brief {
        status: &status,
        is_verbose: true,
    };
    assert_eq!(json(&verbose), json(&status));

    // A suspended node has answered.
    status.overview = None;
    let text = brief(&status, None);
    assert!(
        text.contains("  behind  ")
            && text.contains("  no answer  ")
            && text.ends_with("\n2 hosts\n"),
        "{text}"
    );
}

#[test]
fn the_table_says_why_a_node_is_dead() {
    let mut status = status();
    let problem = "cannot reach the node at shed.lan:1: refused";
    status.nodes[2].problem = Some(problem.into());
    let table = status.table(PIPE);
    assert!(table.contains(&format!("\nshed: {problem}\n")), "{table}");
    assert!(json(&status).contains(problem));
}

#[test]
fn a_table_distinguishes_an_election_from_a_lost_quorum() {
    let mut status = Status {
        verdict: Verdict::NoQuorum,
        explanation: "an election is under way".into(),
        ..status()
    };
    assert!(status.table(PIPE).contains("\nno quorum: "));
    for node in &mut status.nodes {
        node.reachable = true;
    }
    assert!(
        status.table(PIPE).contains("\nno quorum: "),
        "the table shows a leader"
    );
    for node in &mut status.nodes {
        node.role = Role::Voter;
    }
    let verdict = "\nno leader yet: an election is under way\n";
    assert!(status.table(PIPE).ends_with(verdict));
    assert!(json(&status).contains("\"verdict\": \"no quorum\""));
}

#[test]
fn reports_of_hosts_equal_the_golden_files() {
    let hosts = Hosts(vec![nas(), printer()]);
    assert_eq!(hosts.table(PIPE), include_str!("golden/hosts.txt"));
    assert_eq!(json(&hosts), include_str!("golden/hosts.json"));
    assert_eq!(table::csv(&hosts.csv()), include_str!("golden/hosts.csv"));
    assert_eq!(
        OneHost(view(&nas())).table(PIPE),
        include_str!("golden/host.txt")
    );
}

#[test]
fn formulas_are_escaped_for_spreadsheets() {
    for (comment, field) in [
        ("=1+1", "'=1+1"),
        ("+1", "'+1"),
        ("-1", "'-1"),
        ("@SUM(A1)", "'@SUM(A1)"),
        ("'=1", "''=1"),
        (
            "=HYPERLINK(\"http://x\", 1)",
            "\"'=HYPERLINK(\"\"http://x\"\", 1)\"",
        ),
        ("it's 1=1", "it's 1=1"),
    ] {
        let mut host = nas();
        host.fields.comment = Some(Comment::parse(comment).unwrap());
        let text = table::csv(&Hosts(vec![host]).csv());
        assert!(text.contains(&format!(",{field},")), "{text}");
    }
}

#[test]
fn reports_of_a_cluster_equal_the_golden_files() {
    assert_eq!(status().table(PIPE), include_str!("golden/status.txt"));
    assert_eq!(json(&status()), include_str!("golden/status.json"));
    assert_eq!(
        table::csv(&status().csv()),
        include_str!("golden/status.csv")
    );
}

#[test]
fn reports_of_a_change_equal_the_golden_files() {
    let node = |name: &str, result, problem: Option<&str>| Publication {
        routers: Vec::new(),
        resolver: None,
        id: 1,
        name: name.into(),
        result,
        revision: 41,
        problem: problem.map(str::to_owned),
    };
    let changed = Changed::new(
        Outcome::Added,
        view(&nas()),
        CommitInfo {
            published: Some(vec![
                node("attic", PublicationState::Published, None),
                node(
                    "shed",
                    PublicationState::Unreachable,
                    Some("connection refused"),
                ),
            ]),
            ..done()
        },
    );
    assert_eq!(changed.table(PIPE), include_str!("golden/changed.txt"));
    let width = Some(80);
    let short = changed.table(Page { width, ..PIPE });
    assert!(
        short.starts_with("added nas.lan 10.0.0.7\n  attic: published\n"),
        "{short}"
    );
    assert_eq!(json(&changed), include_str!("golden/changed.json"));
    let csv = changed.csv();
    let [.., published, staged_in] = &csv[0][..] else {
        panic!("{csv:?}");
    };
    assert_eq!([published, staged_in], ["published", "staged_in"]);
    let last = &csv[1][csv[1].len() - 2..];
    assert_eq!(last, ["attic=published shed=unreachable", ""]);
    let staged = CommitInfo {
        staged_in: Some("7-1".into()),
        ..done()
    };
    let staged = Changed::new(Outcome::Added, view(&nas()), staged);
    assert_eq!(staged.csv()[1].last().unwrap(), "7-1");
}

#[test]
fn an_update_without_effect_reports_no_change() {
    let same = Changed::new(Outcome::Unchanged, view(&nas()), done());
    let table = same.table(PIPE);
    assert!(
        table.starts_with("no change: nas.lan 10.0.0.7 ("),
        "{table}"
    );
    assert!(json(&same).contains("\"changed\": false"));
}

#[test]
fn no_hosts_are_an_empty_list() {
    assert_eq!(json(&Hosts(Vec::new())), "[]\n");
    assert_eq!(Hosts(Vec::new()).table(PIPE), "no hosts\n");
    assert_eq!(Hosts(Vec::new()).csv().len(), 1, "the header alone");
}

#[test]
fn reports_are_valid_json_and_csv_rows_have_equal_lengths() {
    fn check(report: &impl Report) {
        let text = json(report);
        serde_json::from_str::<Value>(&text).unwrap();
        let rows = report.csv();
        assert!(
            rows.iter().all(|row| row.len() == rows[0].len()),
            "{rows:?}"
        );
    }
    check(&Hosts(vec![nas(), printer()]));
    check(&OneHost(view(&printer())));
    check(&status());
    check(&Changed::new(Outcome::Updated, view(&printer()), done()));
    for done in [None, Some(done())] {
        check(&Deleted {
            id: None,
            named: "nas.lan".into(),
            deleted: done.is_some(),
            done,
            warnings: Vec::new(),
        });
    }
    for at in [
        Imports::Done(done()),
        Imports::DryRun {
            revision: 41,
            failover_warnings: Vec::new(),
        },
    ] {
        check(&Imported {
            cleanup: None,
            records: None,
            are_records: false,
            changed: true,
            dry_run: matches!(at, Imports::DryRun { .. }),
            processed: 3,
            created: 1,
            updated: 1,
            skipped: 1,
            left_out: Vec::new(),
            left_out_total: 1,
            at,
            deleted: 1,
            warnings: Vec::new(),
            warnings_total: 1,
            content: FileContent::default(),
            changes: Some(ImportChanges(vec![hosts::Difference {
                before: Some(nas().into()),
                after: None,
            }])),
        });
    }
    check(&Exported {
        path: "a,b".into(),
        bytes: 1,
        revision: None,
    });
}

#[test]
fn a_table_fits_the_terminal_and_is_complete_in_a_pipe() {
    let narrow = Page {
        width: Some(80),
        color: false,
    };
    for table in [
        Hosts(vec![nas(), printer()]).table(narrow),
        status().table(narrow),
    ] {
        let widest = table.lines().map(|line| line.chars().count()).max();
        assert!(widest <= Some(80), "{table}");
    }
    let mut long = nas();
    long.fields.comment = Some(Comment::parse(&"x".repeat(1024)).unwrap());
    assert!(Hosts(vec![long]).table(PIPE).contains(&"x".repeat(1024)));
}

#[test]
fn only_tables_on_a_terminal_have_colours() {
    let color = Page {
        width: Some(200),
        color: true,
    };
    let table = status().table(color);
    assert!(table.starts_with("\x1b[1mNODE"), "{table}");
    assert!(table.contains("\n\x1b[33mdegraded\x1b[0m: "), "{table}");
    let hosts = Hosts(vec![nas()]).table(color);
    assert!(hosts.starts_with("\x1b[1mADDRESS"), "{hosts}");
    for report in [json(&status()), table::csv(&status().csv())] {
        assert!(!report.contains('\x1b'));
    }
    assert!(!status().table(PIPE).contains('\x1b'));
}

/// Its hosts are sorted by name, which an import must know.
#[test]
fn an_import_recognises_the_output_of_host_list() {
    use hosts_formats::{FileFormat, Invalid, parse};
    let hosts = Hosts(vec![nas(), printer()]);
    for (format, text) in [
        (FileFormat::Json, json(&hosts)),
        (FileFormat::Csv, table::csv(&hosts.csv())),
    ] {
        let parsed = parse(format, text.as_bytes(), Invalid::Reject).unwrap();
        assert!(parsed.is_list && parsed.rows.len() == 2, "{text}");
    }
}

#[test]
fn hosts_fit_a_terminal_without_broken_words_and_show_their_letters() {
    let mut long = nas();
    let aliases = ["photos.storage.home.arpa", "xn--kche-0ra.lan"].map(|it| it.parse().unwrap());
    long.fields.aliases = Aliases::new(aliases.into()).unwrap();
    long.fields.expires = Some(long.created);
    let mut far = printer();
    let address = "2001:db8:1234:5678:abcd:ef01:2345:6789";
    far.fields.data = address.parse::<hosts::Address>().unwrap().into();
    let hosts = Hosts(vec![long, far]);
    for width in 100..=140 {
        let page = Page {
            width: Some(width),
            color: false,
        };
        let table = hosts.wrapped(page);
        let widest = table.lines().map(|line| line.chars().count()).max();
        assert!(widest <= Some(width.into()), "{table}");
        for word in ["photos.storage.home.arpa", "küche.lan", "18:00", address] {
            assert!(table.contains(word), "{width}: {table}");
        }
        assert!(
            !table.contains("VERSION") && !table.contains("01ARYZ"),
            "{table}"
        );
        let bare = Hosts(vec![printer()]).table(page);
        assert_eq!(
            bare,
            "ADDRESS  HOSTNAME     STATE\nfd00::9  printer.lan  disabled\n"
        );
    }
    // Here only the longest word is broken.
    let narrow = hosts.wrapped(Page {
        width: Some(88),
        color: false,
    });
    assert!(narrow.contains("2026-11-20"), "{narrow}");
    let wide = hosts.table(PIPE);
    assert!(
        wide.contains("01ARYZ") && wide.contains("xn--kche-0ra.lan"),
        "{wide}"
    );
}

#[test]
fn the_schedule_of_a_node_that_does_not_answer_is_marked() {
    for (reachable, words) in [
        (true, "on nas, in"),
        (false, "on nas (which does not answer), in"),
    ] {
        let mut message = proto::cluster::StatusResponse::default();
        message.backup.get_or_insert_default().schedule_by = "admin:root@nas.11".into();
        message.nodes.push(proto::cluster::NodeStatus::default());
        (message.nodes[0].name, message.nodes[0].reachable) = ("nas".into(), reachable);
        let table = Status::from(message).backup.unwrap().table(PIPE);
        assert!(table.contains(words), "{table}");
    }
}

//! Whole imports, from a file to the projection: complete exports, repeated imports, and files that lack columns.

use std::fs;
use std::net::IpAddr;
use std::sync::Arc;

use hosts::failover::{Check, Failover, Fault, Judgement, Mode, Policy, Site, Timing};
use hosts::{
    Address, Aliases, Command, Comment, ConflictMode, Decision, Host, HostFields, Hostname,
    ImportRow, Projection, RequestId, Revision, Stamp, Tag, Tags, Timestamp, decide,
};
use hosts_formats::{Export, FileFormat, Invalid, parse};
use importers::{Content, ContentError, Options, Take};
use test_support::{SeededRng, seed};

use ConflictMode::{Exact, Move, Replace, Skip};

const NOW: Timestamp = Timestamp::from_millis(1_795_197_600_000);

#[derive(Clone, Default)]
pub(crate) struct Cluster(Projection);

impl Cluster {
    /// Returns whether the command has changed anything.
    fn run(&mut self, command: &Command) -> bool {
        let revision = Revision::new(self.0.revision().get() + 1);
        let by = match command {
            Command::Judge(_) => "node:1",
            _ => "admin:root",
        };
        let stamp = Stamp {
            at: NOW,
            clock: None,
            by: by.parse().unwrap(),
            from: None,
            request: RequestId::parse(&format!("r{revision}")).unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            // Added hosts of two clusters share their ids, as after a restore. Imported ones get new ids.
            seed: (u128::from(revision.get()) << 32)
                + (u128::from(matches!(command, Command::ImportHosts { .. })) << 64),
        };
        let Decision::Commit(change) = decide(&self.0, command, stamp).unwrap() else {
            return false;
        };
        self.0.apply(revision, &change).unwrap();
        true
    }

    /// What a client makes of a file.
    pub(crate) fn content(
        &self,
        name: &str,
        file: &[u8],
        take: Take,
        mode: ConflictMode,
    ) -> Content {
        let options = Options {
            take,
            ..Options::default()
        };
        let mut content = Content::read(name, file.to_vec(), options).unwrap();
        if content.needs_records(mode) {
            let mut existing: Vec<Host> = self.0.records().map(|row| Host::clone(row)).collect();
            if content.needs_hosts(mode) {
                existing.extend(self.0.hosts().map(|row| Host::clone(row)));
            }
            content = content.beside(&existing, mode).unwrap();
        }
        content
    }

    /// The command that a client and a node make of a file.
    fn command(&self, name: &str, file: &[u8], take: Take, mode: ConflictMode) -> Command {
        let content = self.content(name, file, take, mode);
        let rows = parse(content.format, &content.bytes, Invalid::Reject)
            .unwrap()
            .rows;
        Command::ImportHosts {
            rows: rows.into_iter().map(ImportRow::from).collect(),
            mode: match (content.format, mode) {
                (FileFormat::Hosts, Replace) => ConflictMode::ReplaceLine,
                (FileFormat::Hosts, Exact) => ConflictMode::ExactLine,
                _ => content.sent_mode(mode),
            },
            delete_all: true,
            records: content.record_import(mode),
        }
    }

    pub(crate) fn import(
        &mut self,
        name: &str,
        file: impl AsRef<[u8]>,
        mode: ConflictMode,
    ) -> bool {
        self.run(&self.command(name, file.as_ref(), Take::All, mode))
    }

    fn export(&self) -> Vec<u8> {
        Export::complete(self.0.clone()).flatten().collect()
    }

    pub(crate) fn rows(&self) -> Vec<HostFields> {
        let rows = self.0.hosts().chain(self.0.records());
        let mut rows: Vec<_> = rows.map(|row| row.fields.clone()).collect();
        rows.sort_by_key(|row| (row.hostname.clone(), row.data.clone()));
        rows
    }

    /// Lets the addresses that end with `.1` fail, which moves their failover names.
    fn fail_primaries(&mut self) -> bool {
        let targets = self.0.targets().into_keys();
        let failed = targets.filter(|target| target.address.to_string().ends_with(".1"));
        let judgement = |target| Judgement {
            target,
            fault: Some(Fault::Timeout),
            observations: Vec::new(),
        };
        self.run(&Command::Judge(failed.map(judgement).collect()))
    }

    fn random(rng: &mut SeededRng) -> Self {
        let mut cluster = Self::default();
        let kinds = rng.pick(&[1, 2, 3, 3]);
        for n in 0..rng.below(12) {
            for row in random_rows(rng, n, kinds) {
                cluster.run(&Command::AddHost(row));
            }
        }
        cluster
    }
}

#[test]
fn a_reverse_zone_adds_only_the_names_that_no_existing_host_gives() {
    let hosts = "10.0.0.5 nas.lan\n10.0.0.6 tv.lan box.lan\n10.0.0.7 web.lan\n10.0.0.7 app.lan\n10.0.0.8 pi.lan\n";
    let zone = "$ORIGIN 0.0.10.in-addr.arpa.\n5 PTR nas.lan.\n6 PTR box.lan.\n7 PTR app.lan.\n\
                8 PTR pi.lan.\n8 PTR dns.lan.\n9 PTR other.lan.\n";
    let targets = |cluster: &Cluster| {
        let targets = cluster.rows().into_iter().filter(HostFields::is_record);
        targets.map(|row| row.data.to_string()).collect::<String>()
    };
    let others = "box.lan.app.lan.pi.lan.dns.lan.other.lan.";
    for (take, mode, first) in [
        (Take::All, Skip, ""),
        (Take::All, Replace, ""),
        // The hosts are deleted.
        (Take::All, Exact, "nas.lan."),
        // A file of `record export` is restored completely.
        (Take::Records, Exact, "nas.lan."),
    ] {
        let mut cluster = Cluster::default();
        cluster.import("hosts", hosts, Skip);
        cluster.run(&cluster.command("-", zone.as_bytes(), take, mode));
        assert_eq!(
            targets(&cluster),
            format!("{first}{others}"),
            "{take:?} {mode:?}"
        );
    }
}

/// The hosts with their names, and the records.
fn lines(cluster: &Cluster) -> String {
    let line = |row: &HostFields| {
        let names: Vec<_> = row.names().map(Hostname::as_str).collect();
        format!("{} {}", names.join(" "), row.data)
    };
    let lines: Vec<_> = cluster.rows().iter().map(line).collect();
    lines.join(", ")
}

const TWO_HOSTS: &str = "host-record=a,10.0.0.1\nhost-record=b,10.0.0.2\n";

#[test]
fn an_alias_gets_its_new_target_unless_existing_names_are_skipped() {
    let targets = [
        ("a", "a www w2 10.0.0.1, b 10.0.0.2"),
        ("b", "a 10.0.0.1, b www w2 10.0.0.2"),
        ("ex.org", "a 10.0.0.1, b 10.0.0.2, w2 www., www ex.org."),
    ];
    for hosts in ["", TWO_HOSTS] {
        let file = |target| format!("{hosts}cname=www,{target}\ncname=w2,www\n");
        for (old, before) in targets {
            for (new, after) in targets {
                for mode in [Skip, Move, Replace] {
                    let case = format!("{hosts}{old} to {new}, {mode:?}");
                    let mut cluster = Cluster::default();
                    cluster.import("-", TWO_HOSTS, Skip);
                    cluster.import("-", file(old), Skip);
                    assert_eq!(lines(&cluster), before, "{case}");
                    cluster.import("-", file(new), mode);
                    let expected = match (mode, old) {
                        (Skip, _) => before.to_owned(),
                        (_, "ex.org") => before.replace("ex.org", new),
                        _ => after.to_owned(),
                    };
                    assert_eq!(lines(&cluster), expected, "{case}");
                    assert!(!cluster.import("-", file(new), mode), "{case}");
                }
            }
        }
    }
}

#[test]
fn an_alias_that_keeps_its_target_is_listed() {
    for old in ["a", "ex.org"] {
        let mut cluster = Cluster::default();
        cluster.import("-", format!("{TWO_HOSTS}cname=www,{old}\n"), Skip);
        let rows = cluster.0.hosts().chain(cluster.0.records());
        let existing: Vec<_> = rows.map(|row| Host::clone(row)).collect();
        let content = Content::read("-", b"cname=www,b\n".into(), Options::default()).unwrap();
        let omitted = content.beside(&existing, Skip).unwrap().summary.omitted;
        assert_eq!(omitted.total, 1);
        let message = &omitted.shown[0].message;
        assert!(
            message.starts_with("`www b`: the name exists with another target"),
            "{message}"
        );
    }
}

#[test]
fn a_host_that_moves_gets_and_loses_aliases_and_keeps_its_fields() {
    let mut cluster = Cluster::default();
    let csv = "ip,name,aliases,tags\n10.0.0.1,a,own www,home\n10.0.0.2,b,,\n";
    cluster.import("a.csv", csv, Skip);
    let file = "host-record=a,10.0.0.11\ncname=www,b\ncname=new,a\n";
    cluster.import("-", file, Move);
    assert_eq!(lines(&cluster), "a own new 10.0.0.11, b www 10.0.0.2");
    assert_eq!(cluster.rows()[0].tags.iter().count(), 1);
}

#[test]
fn a_host_keeps_an_alias_whose_new_record_is_not_imported() {
    let mut cluster = Cluster::default();
    cluster.import("-", "10.0.0.1 a www\n", Skip);
    assert!(!cluster.run(&cluster.command("-", b"cname=www,ex.org\n", Take::Hosts, Move)));
}

#[test]
fn an_exact_import_rejects_invalid_entries_unless_they_are_skipped() {
    let read = |text: &str, take, invalid, mode| {
        let content = Content::read(
            "-",
            text.into(),
            Options {
                invalid,
                take,
                ..Options::default()
            },
        );
        content.unwrap().for_mode(mode)
    };
    for take in [Take::All, Take::Hosts] {
        for text in [
            "nas.lan 10.0.0.5\npc.lan 10.0.0.256\ntv.lan 10.0.0.7\n",
            "$ORIGIN lan.\npc A 10.0.0.6.\nnas A 10.0.0.5\n",
        ] {
            let Err(ContentError::Invalid { lines, .. }) = read(text, take, Invalid::Reject, Exact)
            else {
                panic!("{text}");
            };
            assert_eq!((lines.total, lines.shown[0].place.line), (1, 2), "{text}");
            assert!(read(text, take, Invalid::Skip, Exact).is_ok(), "{text}");
            assert!(read(text, take, Invalid::Reject, Replace).is_ok(), "{text}");
        }
        let valid =
            "host-record=a.lan,10.0.0.1\nserver=/corp/10.1.1.1\nptr-record=_http._tcp.lan,a.lan\n";
        assert!(read(valid, take, Invalid::Reject, Exact).is_ok());
    }
}

fn name(text: &str) -> Hostname {
    Hostname::parse(text).unwrap()
}

/// Every type, with data that needs quotes or escapes.
const RECORDS: [(&str, &str, &str); 14] = [
    ("*.", "A", "10.0.0.9"),
    ("*.", "AAAA", "fd00::9"),
    ("*.", "CNAME", "proxy.lan"),
    ("", "CNAME", "nas.lan"),
    ("", "PTR", "nas.lan"),
    ("", "MX", "10 mail.lan"),
    ("", "TXT", r#""say \"hi\"; \\ \009" "" "küche ""#),
    ("_smb._tcp.", "SRV", "0 5 445 nas.lan"),
    ("", "SSHFP", r"\# 4 0102abcd"),
    ("", "DHCID", r"\# 4 000101ab"),
    ("", "TLSA", r"\# 4 030100ab"),
    ("", "SVCB", r"\# 3 000100"),
    ("", "HTTPS", "1 nas.lan alpn=h2,h3 port=8443"),
    ("", "CAA", r"\# 9 000569737375656361"),
];

/// A host, the hosts of a failover name, or a record; only the first `kinds` of these.
fn random_rows(rng: &mut SeededRng, n: usize, kinds: u64) -> Vec<HostFields> {
    let hostname = format!("n{n}.lan");
    let host = |ip: String| HostFields::new(Address::parse(&ip).unwrap(), name(&hostname));
    let site = rng.percent(30).then(|| Site::parse("berlin").unwrap());
    let rows = match rng.within(1, kinds + 1) {
        1 => {
            let ip = rng.pick(&["10.0.0.7", "10.0.0.8", "fd00::7"]);
            let aliases = (0..rng.below(3)).map(|alias| name(&format!("a{alias}.{hostname}")));
            vec![HostFields {
                aliases: Aliases::new(aliases.collect()).unwrap(),
                expires: (site.is_none() && rng.percent(40))
                    .then(|| Timestamp::from_millis(NOW.as_millis() + rng.within(1, 1 << 32))),
                policy: Policy::new(site, None),
                ..host(ip.to_owned())
            }]
        }
        2 => {
            let probe = rng.pick(&["", "tcp:80", "http:80/a;=b", "https:443/"]);
            let check = (!probe.is_empty()).then(|| Check {
                probe: probe.parse().unwrap(),
                timing: Timing::from_millis(Some(rng.pick(&[1000, 2500])), Some(700)).unwrap(),
            });
            let mut modes = vec![Mode::Failback, Mode::Stay { since: NOW }];
            modes.extend(check.is_some().then_some(Mode::Elected));
            let mode = rng.pick(&modes);
            let member = |priority: u8| {
                let failover = Failover {
                    priority,
                    check: check.clone(),
                    drained: priority == 3 && rng.percent(50),
                    mode,
                    lists: match mode {
                        Mode::Failback if priority == 2 => [("rome".parse().unwrap(), 1)].into(),
                        _ => [].into(),
                    },
                };
                HostFields {
                    policy: Policy::new(site.clone(), Some(failover)),
                    ..host(format!("10.1.{n}.{priority}"))
                }
            };
            (1..=3).map(member).collect()
        }
        _ => {
            let (prefix, kind, data) = rng.pick(&RECORDS);
            vec![HostFields::parse_record(&format!("{prefix}{hostname}"), kind, data).unwrap()]
        }
    };
    let with_common_fields = |row: HostFields| {
        let tags = ["lab", "küche", "a-b"]
            .into_iter()
            .filter(|_| rng.percent(30));
        let tags = Tags::new(tags.map(|tag| Tag::parse(tag).unwrap()).collect()).unwrap();
        let comment = rng.pick(&[
            "",
            "data",
            "=1+1; \"a\" \\ # {\"records\":[]}",
            "Küche\u{a0}2",
        ]);
        let ttl = rng.pick(&["", "", "1", "5m"]);
        let mac = match row.address().map(Address::ip) {
            Some(IpAddr::V4(ip)) if row.failover().is_none() && rng.percent(50) => {
                Some(format!("0200{:08x}", ip.to_bits()).parse().unwrap())
            }
            _ => None,
        };
        // Without `..`, so that a new field needs a value here.
        HostFields {
            data: row.data,
            hostname: row.hostname,
            aliases: row.aliases,
            tags,
            comment: Comment::parse_optional(comment).unwrap(),
            enabled: rng.percent(80),
            policy: row.policy,
            ttl: ttl.parse().ok(),
            expires: row.expires,
            mac,
        }
    };
    rows.into_iter().map(with_common_fields).collect()
}

#[test]
fn every_cluster_is_exported_and_imported_without_a_difference() {
    let rng = &mut SeededRng::new(seed(), "exports");
    let mut moves = 0;
    for _ in 0..200 {
        let mut cluster = Cluster::random(rng);
        let file = cluster.export();
        let text = String::from_utf8_lossy(&file);
        let read: serde_json::Value = serde_json::from_slice(&file).unwrap();
        assert!(read.is_array(), "{text}");
        for mut other in [Cluster::default(), Cluster::random(rng)] {
            other.import("all.json", &file, Exact);
            assert_eq!(other.rows(), cluster.rows(), "{text}");
            assert!(!other.import("-", &file, Exact), "{text}");
        }
        let mut files = vec![("all.json", file.clone())];
        for format in FileFormat::ALL {
            let hosts = match format {
                FileFormat::Hosts => cluster.0.visible(None),
                _ => cluster.0.clone(),
            };
            files.push((
                format.as_str(),
                Export::new(hosts, format).flatten().collect(),
            ));
        }
        moves += usize::from(cluster.fail_primaries());
        for (suffix, file) in files {
            for take in [Take::All, Take::Hosts] {
                let command = cluster.command(&format!("a.{suffix}"), &file, take, Exact);
                assert!(!cluster.run(&command), "{suffix}: {text}");
            }
        }
    }
    assert!(moves > 20, "{moves}");
}

#[test]
fn a_second_import_of_the_file_of_any_program_changes_nothing() {
    let mut files = 0;
    let paths = fs::read_dir("tests/samples")
        .unwrap()
        .map(|entry| entry.unwrap().path());
    for path in paths.filter(|path| path.is_file()) {
        files += 1;
        let (file, name) = (fs::read(&path).unwrap(), path.to_str().unwrap());
        for take in [Take::All, Take::Hosts, Take::Records] {
            let options = Options {
                take,
                ..Options::default()
            };
            // `record import` rejects a zone file with invalid lines.
            if take == Take::Records && Content::read(name, file.clone(), options).is_err() {
                continue;
            }
            for mode in [Skip, Replace, Exact] {
                let mut cluster = Cluster::default();
                cluster.run(&cluster.command(name, &file, take, mode));
                let again = cluster.command(name, &file, take, mode);
                assert!(!cluster.run(&again), "{name} {take:?} {mode:?}");
            }
        }
    }
    assert!(files > 10, "{files}");
}

#[test]
fn a_file_with_only_the_required_columns_changes_no_field() {
    let rng = &mut SeededRng::new(seed(), "columns");
    for _ in 0..100 {
        let mut cluster = Cluster::random(rng);
        let object = |row: &HostFields| {
            let (name, data) = (row.name().to_string(), row.data.to_string());
            match row.failover() {
                Some(failover) => {
                    serde_json::json!({"name": name, "ip": data, "policy_priority": failover.priority})
                }
                None => {
                    serde_json::json!({"name": name, "type": row.data.kind().to_string(), "data": data})
                }
            }
        };
        let json =
            serde_json::to_string(&cluster.rows().iter().map(object).collect::<Vec<_>>()).unwrap();
        let line = |host: &Arc<Host>| format!("{},{}\n", host.hostname, host.data);
        let csv = format!(
            "Name,IP\n{}",
            cluster.0.hosts().map(line).collect::<String>()
        );
        for (name, file) in [("a.json", json), ("a.csv", csv)] {
            for mode in [Replace, Exact] {
                let command = cluster.command(name, file.as_bytes(), Take::All, mode);
                assert!(!cluster.run(&command), "{file}");
            }
        }
    }
}

#[test]
fn an_empty_field_is_cleared_and_an_alias_may_get_a_row_of_its_own() {
    let after = |file: &str| {
        let mut cluster = Cluster::default();
        let before = "name,ip,aliases,tags,notes\ncamera.lan,10.0.0.4,cam.lan door.lan,house,old\n";
        cluster.import("a.csv", before, Skip);
        cluster.import("a.csv", file, Replace);
        let rows = cluster.rows();
        let line = |row: &HostFields| {
            let names: Vec<_> = row.names().map(Hostname::as_str).collect();
            let comment = row.comment.as_ref().map_or("", Comment::as_str);
            format!(
                "{} [{}] {comment}",
                names.join(" "),
                row.tags.iter().count()
            )
        };
        rows.iter().map(line).collect::<Vec<_>>()
    };
    assert_eq!(
        after("Name,IP,Notes\ncamera.lan,10.0.0.4,new\n"),
        ["camera.lan cam.lan door.lan [1] new"]
    );
    assert_eq!(
        after("Name,IP,Aliases\ncamera.lan,10.0.0.4,\n"),
        ["camera.lan [1] old"]
    );
    assert_eq!(
        after("Name,IP\ncamera.lan,10.0.0.4\ncam.lan,10.0.0.4\n"),
        ["cam.lan [0] ", "camera.lan door.lan [1] old"]
    );
}

#[test]
fn the_item_for_no_records_counts_outside_a_list_too() {
    let (host, none) = (r#"{"ip":"10.0.0.1","name":"a.lan"}"#, Export::NO_RECORDS);
    for (file, rows) in [(none.to_owned(), 0), (format!("{host}\n{none}\n"), 1)] {
        let mut cluster = Cluster::default();
        cluster.import("-", "txt-record=a.lan,x", Skip);
        assert!(cluster.rows()[0].is_record());
        cluster.import("a.json", &file, Exact);
        assert_eq!(cluster.rows().len(), rows, "{file}");
        assert!(!cluster.rows().iter().any(HostFields::is_record));
    }
}

//! The same rounds beside an imitated AdGuard Home.

use std::collections::BTreeSet;

use super::*;
use crate::adguard::{ApiError, Row};
use crate::sharing::rewrite_list::Call;

#[test]
fn moving_in_keeps_every_row_and_shares_only_the_plain_ones() {
    let local = [
        "A v4.lan",
        "same.lan same.lan",
        "10.0.0.3 dot.lan.",
        "NAS.lan big.lan",
        "0.0.0.0 ads.lan",
        "example.com out.lan",
    ];
    let shared = [
        "FD00:0::1 nas.lan",
        "nas.lan www.lan",
        "10.0.0.2 *.apps.lan",
    ];
    let all = [&local[..], &shared].concat();
    let mut adguard = AdGuard::with(&all);
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), all);
    assert_eq!((adguard.home.hosts.by_id().len(), adguard.calls), (3, 1));

    adguard.home.undo();
    adguard.settle();
    assert_eq!(adguard.shown(), local);
    let own = adguard.home.keeper.local_entries();
    assert_eq!(
        Vec::from_iter(own.iter().map(|entry| &entry.name)),
        ["out.lan"]
    );

    adguard.rows[5].answer = "example.org".into();
    assert_eq!(adguard.settle(), [Code::ListEditWarning]);
    assert_eq!(adguard.home.hosts.records_len(), 1);
    adguard.home.undo();
    assert_eq!(adguard.settle(), []);
}

#[test]
fn a_cname_stays_flattened_when_its_target_is_unticked_and_restored() {
    let mut adguard = AdGuard::with(&[NAS]);
    let cname = HostFields::parse_record("www.lan", "CNAME", "nas.lan").unwrap();
    adguard.home.as_admin(&Command::AddHost(cname));
    adguard.round();
    assert_eq!(adguard.shown(), [NAS, "10.0.0.1 www.lan"]);

    adguard.rows[0].enabled = false;
    adguard.settle();
    assert_eq!(adguard.shown(), [NAS, "nas.lan www.lan"]);
    adguard.home.undo();
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), [NAS, "10.0.0.1 www.lan"]);

    adguard.rows.retain(|row| row.domain != "www.lan");
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), [NAS]);
    assert_eq!(adguard.home.hosts.records_len(), 0);
}

#[test]
fn without_a_quorum_derived_rows_follow_the_waiting_edits_of_their_targets() {
    let mut adguard = AdGuard::with_cname_and_no_quorum(&[NAS, CAMERA[0]]);
    adguard.row("nas.lan").answer = "10.0.0.9".into();
    adguard.row("camera").answer = "10.0.0.7".into();
    for has_quorum in [false, true] {
        adguard.home.has_quorum = has_quorum;
        adguard.settle();
        assert_eq!(adguard.addresses("www.lan"), ["10.0.0.9"]);
        assert_eq!(adguard.addresses("camera.home"), ["10.0.0.7"]);
    }
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.hostnames().len(), 2);
    assert_eq!(adguard.home.hosts.records_len(), 1);
}

#[test]
fn without_a_quorum_a_cname_has_no_address_while_its_target_is_deleted() {
    let mut adguard = AdGuard::with_cname_and_no_quorum(&[NAS]);
    adguard.rows[0].enabled = false;
    adguard.settle();
    assert_eq!(adguard.shown(), [NAS]);

    adguard.rows[0].enabled = true;
    for has_quorum in [false, true] {
        adguard.home.has_quorum = has_quorum;
        adguard.settle();
        assert_eq!(adguard.addresses("www.lan"), ["10.0.0.1"]);
    }
}

#[test]
fn deleting_a_row_that_has_followed_a_waiting_edit_deletes_its_cname() {
    let mut adguard = AdGuard::with_cname_and_no_quorum(&[NAS]);
    adguard.row("nas.lan").answer = "10.0.0.9".into();
    adguard.settle();
    assert_eq!(adguard.addresses("www.lan"), ["10.0.0.9"]);

    adguard.remove("www.lan");
    for has_quorum in [false, true] {
        adguard.home.has_quorum = has_quorum;
        adguard.settle();
        assert_eq!(adguard.shown(), ["10.0.0.9 nas.lan"]);
    }
    assert_eq!(adguard.home.hosts.records_len(), 0);
}

#[test]
fn a_failed_write_is_reported_until_one_succeeds() {
    let mut adguard = AdGuard::with(&[NAS]);
    adguard.is_busy = true;
    adguard.home.as_admin(&Command::AddHost(host("tv.lan")));
    adguard.round();
    for _ in 0..12 {
        assert_eq!(codes(&adguard.round()), [Code::ListBusy]);
    }
    adguard.is_busy = false;
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown().len(), 2);
}

#[test]
fn an_address_from_a_wildcard_is_reported_until_the_name_has_an_exception() {
    let mut adguard = AdGuard::with(&[NAS, "fd00::1 *.lan"]);
    assert_eq!(adguard.settle(), [Code::ListWildcardAnswers]);
    let mut exception = adguard.row("nas.lan").clone();
    exception.answer = "AAAA".into();
    adguard.rows.push(exception);
    assert_eq!(adguard.settle(), []);
}

#[test]
fn an_edit_of_an_applied_cname_is_reverted_and_reported_until_the_cluster_changes_it() {
    let mut adguard = AdGuard::with(&[NAS]);
    let mut cname = HostFields::parse_record("www.lan", "CNAME", "nas.lan").unwrap();
    cname.tags = hosts::Tags::new(vec![hosts::Tag::parse("applied-by:git").unwrap()]).unwrap();
    adguard.home.as_admin(&Command::AddHost(cname));
    adguard.settle();

    adguard.row("www.lan").answer = "10.0.0.9".into();
    assert_eq!(adguard.settle(), [Code::ListRowReturned]);
    assert_eq!(adguard.shown(), [NAS, "10.0.0.1 www.lan"]);

    adguard.home.undo();
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), [NAS]);
}

#[test]
fn a_wildcard_is_shared_when_its_exception_ends() {
    let mut adguard = AdGuard::with(&["www.lan www.lan", NAS, "nas.lan *.lan"]);
    assert_eq!(adguard.home.hosts.records_len(), 0);
    adguard.rows.remove(0);
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), [NAS, "10.0.0.1 *.lan"]);
    assert_eq!(AdGuard::with(&[NAS, "nas.lan *.lan"]).settle(), []);
}

#[test]
fn a_later_exception_from_a_shared_wildcard_is_a_name_of_this_resolver_alone() {
    let mut adguard = AdGuard::with(&["10.0.0.1 *.home.org"]);
    for name in ["plex.home.org", "_acme-challenge.home.org", "www.a.org"] {
        adguard.rows.push(Row {
            domain: name.into(),
            answer: "A".into(),
            enabled: true,
        });
    }
    adguard.settle();
    let own = adguard.home.keeper.local_entries();
    let names = Vec::from_iter(own.iter().map(|entry| &entry.name));
    assert_eq!(names, ["plex.home.org"]);
}

#[test]
fn a_tool_that_deletes_the_marker_last_deletes_no_host() {
    let mut adguard = AdGuard::with(&[NAS, TV]);
    for _ in 0..3 {
        adguard.rows.remove(0);
        adguard.round();
    }
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), [NAS, TV]);
}

#[test]
fn a_node_yields_to_another_node_but_not_to_a_sync_tool() {
    for (step, expected) in [(0, vec![]), (1, vec![Code::ListContested])] {
        let mut adguard = AdGuard::with(&[NAS]);
        for turn in 0..9 {
            adguard.rows[1].domain = format!("c.{}.shared-by.router-hosts.invalid", turn * step);
            adguard.settle();
        }
        assert_eq!(adguard.settle(), expected);
    }
}

#[test]
fn above_the_limit_the_rows_stay() {
    let mut adguard = AdGuard::with(&[NAS]);
    let hosts = (0..ENTRIES_MAX).map(|number| host(&format!("n{number}")));
    adguard
        .home
        .as_admin(&Command::Edits(hosts.map(HostEdit::Add).collect()));
    assert_eq!(adguard.settle(), [Code::ListTooLarge]);
    assert_eq!(adguard.shown(), [NAS]);
}

#[test]
fn a_completed_name_follows_its_short_name() {
    let mut adguard = AdGuard::with(&CAMERA[..1]);
    assert_eq!(adguard.shown(), CAMERA);
    adguard.remove("camera.home");
    assert_eq!(adguard.settle(), [Code::ListRowReturned]);
    assert_eq!(adguard.shown(), CAMERA);

    adguard.row("camera.home").answer = "10.0.0.9".into();
    assert_eq!(adguard.settle(), [Code::ListRowReturned]);
    assert_eq!(adguard.shown(), CAMERA);
    adguard.row("camera").answer = "10.0.0.9".into();
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), ["10.0.0.9 camera", "10.0.0.9 camera.home"]);
    assert_eq!(adguard.hostnames(), ["camera"]);

    adguard.remove("camera");
    adguard.remove("camera.home");
    assert_eq!(adguard.settle(), []);
    assert!(adguard.shown().is_empty());
}

#[test]
fn a_restore_brings_back_hosts_and_wildcards_but_makes_no_host_of_a_derived_row() {
    let mut adguard = AdGuard::with(&[CAMERA[0], NAS, "10.0.0.3 *.apps.lan"]);
    let cname = HostFields::parse_record("www.lan", "CNAME", "nas.lan").unwrap();
    adguard.home.as_admin(&Command::AddHost(cname));
    adguard.settle();
    let backup = adguard.rows.clone();
    let shown = BTreeSet::from_iter(adguard.shown());

    adguard.remove("camera");
    adguard.remove("*.apps.lan");
    adguard.row("nas.lan").answer = "10.0.0.9".into();
    adguard.settle();
    adguard.settle();
    adguard.rows = backup;
    assert_eq!(adguard.settle(), []);
    assert_eq!(BTreeSet::from_iter(adguard.shown()), shown);
    assert_eq!(adguard.hostnames(), ["nas.lan", "camera"]);
    assert_eq!(adguard.home.hosts.records_len(), 2);
}

#[test]
fn no_copy_makes_a_host_of_a_completed_name() {
    let mut adguard = AdGuard::with(&CAMERA);
    assert_eq!(adguard.hostnames(), ["camera"]);
    let mut copy = adguard.rows.clone();
    copy.retain(|row| row.marker().is_none());
    adguard.remove("camera");
    adguard.settle();
    adguard.rows = copy;
    adguard.settle();
    assert!(adguard.hostnames().is_empty() && adguard.shown().is_empty());
}

#[test]
fn a_short_name_can_be_renamed_to_its_completed_form() {
    let mut adguard = AdGuard::with(&CAMERA);
    adguard.row("camera").domain = "camera.home".into();
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.hostnames(), ["camera.home"]);
    assert_eq!(adguard.shown(), CAMERA[1..]);

    let calls = adguard.calls;
    adguard.settle();
    assert_eq!(adguard.calls, calls);
}

#[test]
fn a_typed_cname_may_lead_to_a_completed_name() {
    let mut adguard = AdGuard::with(&[CAMERA[0], "example.com door.lan"]);
    adguard.row("door.lan").answer = "camera.home".into();
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.home.hosts.records_len(), 1);
    assert_eq!(adguard.row("door.lan").answer, "camera.home");
}

#[test]
fn a_former_short_name_removes_no_local_cname() {
    let mut adguard = AdGuard::with(&CAMERA);
    let mut local = adguard.row("camera.home").clone();
    local.answer = "example.com".into();
    adguard.remove("camera");
    adguard.settle();
    adguard.rows = vec![local];
    assert_eq!(adguard.settle(), []);
    assert_eq!(adguard.shown(), ["example.com camera.home"]);
}

#[test]
fn a_wildcard_above_no_completed_name_stays_a_cname() {
    let mut adguard = AdGuard::with(&[NAS]);
    let cname = HostFields::parse_record("*.home", "CNAME", "example.com").unwrap();
    adguard.home.as_admin(&Command::AddHost(cname));
    adguard.settle();
    assert_eq!(adguard.shown(), [NAS, "example.com *.home"]);
}

#[test]
fn no_wildcard_covers_a_completed_name() {
    let mut adguard = AdGuard::with(&[CAMERA[0], NAS, "nas.lan *.home"]);
    let cname = HostFields::parse_record("door.lan", "CNAME", "camera.home").unwrap();
    adguard.home.as_admin(&Command::AddHost(cname));
    adguard.settle();
    assert_eq!(adguard.row("*.home").answer, "10.0.0.1");
    assert_eq!(adguard.row("door.lan").answer, "10.0.0.8");
}

#[test]
fn completed_names_hide_no_mass_deletion() {
    let lines = Vec::from_iter((0..6).map(|number| format!("10.0.0.1 n{number}")));
    let mut adguard = AdGuard::with(&Vec::from_iter(lines.iter().map(String::as_str)));
    adguard.rows.retain(|row| row.domain.contains('.'));
    adguard.settle();
    assert_eq!(adguard.shown().len(), 12);
}

const CAMERA: [&str; 2] = ["10.0.0.8 camera", "10.0.0.8 camera.home"];

/// It completes short names with `home`.
struct AdGuard {
    home: Home<RewriteList>,
    rows: Vec<Row>,
    calls: usize,
    /// Whether it leaves all changes unanswered.
    is_busy: bool,
}

impl AdGuard {
    fn with(lines: &[&str]) -> Self {
        let row = |line: &&str| {
            let (answer, domain) = line.split_once(' ').unwrap();
            Row {
                domain: domain.into(),
                answer: answer.into(),
                enabled: true,
            }
        };
        let home = Home::new(|directory| {
            let list = RewriteList::new(
                "http://127.0.0.1".into(),
                None,
                dns::ShortNames::of_options(&["home".into()]).unwrap(),
                Instant::now(),
            );
            Keeper::new(list, store(&directory), "c".into(), "attic")
        });
        let mut adguard = Self {
            home,
            rows: lines.iter().map(row).collect(),
            calls: 0,
            is_busy: false,
        };
        adguard.settle();
        adguard
    }

    /// The CNAME is www.lan, from elsewhere in the cluster, and leads to nas.lan.
    fn with_cname_and_no_quorum(lines: &[&str]) -> Self {
        let mut adguard = Self::with(lines);
        let cname = HostFields::parse_record("www.lan", "CNAME", "nas.lan").unwrap();
        adguard.home.as_admin(&Command::AddHost(cname));
        adguard.settle();
        adguard.home.has_quorum = false;
        adguard
    }

    fn round(&mut self) -> Report {
        self.home
            .keeper
            .list
            .note_poll(Ok(self.rows.clone()), self.home.now);
        let mut report = self.home.round();
        let list = &mut self.home.keeper.list;
        list.add_faults(&mut report);
        let Some(write) = list.take_write() else {
            return report;
        };
        if self.is_busy {
            list.note_write(Err(ApiError::Busy), self.home.now);
            return report;
        }
        list.note_write(Ok(()), self.home.now);
        for call in write.calls {
            self.calls += 1;
            match call {
                Call::Add(new) => self.rows.push(new),
                Call::Delete(old) => self
                    .rows
                    .retain(|row| row.domain != old.domain || row.answer != old.answer),
            }
        }
        report
    }

    fn settle(&mut self) -> Vec<Code> {
        for _ in 0..4 {
            self.round();
        }
        codes(&self.round())
    }

    fn row(&mut self, name: &str) -> &mut Row {
        self.rows.iter_mut().find(|row| row.domain == name).unwrap()
    }

    fn addresses(&self, name: &str) -> Vec<&str> {
        let rows = self.rows.iter().filter(|row| row.domain == name);
        rows.map(|row| row.answer.as_str()).collect()
    }

    fn remove(&mut self, name: &str) {
        self.rows.retain(|row| row.domain != name);
    }

    fn hostnames(&self) -> Vec<&str> {
        self.home
            .hosts
            .hosts()
            .map(|host| host.hostname.as_str())
            .collect()
    }

    fn shown(&self) -> Vec<String> {
        let plain = self.rows.iter().filter(|row| row.marker().is_none());
        plain
            .map(|row| format!("{} {}", row.answer, row.domain))
            .collect()
    }
}

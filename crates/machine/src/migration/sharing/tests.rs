//! The start, the stop and the reversal of a sharing, with a failure at each call.

mod memory;

use super::Step;
use crate::migration::journal::Move;
use crate::sharing::{self, List as _, Settings, Table};
use client::signals::Interrupt;
use dns_compare::SavedAnswers;
use hosts::{Host, HostFields, Revision, Timestamp};
use memory::{CONFIG, Fault, ListKind, Machine, URL};
use node_config::config::SharedRewrites;
use reports::failure::Failure;
use std::path::Path;

const KINDS: [ListKind; 2] = [ListKind::PiHole, ListKind::Rewrites];
const NODE: &str = "[node]\nname = \"attic\"\n";

/// The cluster has another address for tv.lan, and a further host.
const OWN: [&str; 2] = ["10.0.0.1 tv.lan", "10.0.0.8 nas.lan"];
const CLUSTER: [&str; 3] = ["10.0.0.7 tv.lan", "10.0.0.8 nas.lan", "10.0.0.9 xbox.lan"];

/// A machine whose migration has imported the rows.
fn imported(kind: ListKind, config: &str) -> Machine {
    let machine = Machine::new(kind, config, &OWN, &CLUSTER);
    let mut record = Move::new(
        SavedAnswers::default(),
        Vec::new(),
        String::new(),
        String::new(),
    );
    record.starts_sharing = true;
    record.revision = 7;
    machine.save(&record).unwrap();
    machine
}

/// What a new command reads.
fn journal(machine: &Machine) -> Move {
    serde_json::from_str(&machine.journal.borrow()).unwrap()
}

async fn perform(machine: &Machine, record: &mut Move) -> Result<(), Failure> {
    let step = Step {
        list: machine,
        node: machine,
        save: &|record| machine.save(record),
    };
    step.perform(record, &CLUSTER.map(host), &mut Interrupt::watch())
        .await
}

async fn reverse(machine: &Machine, record: &mut Move) -> Result<(), Failure> {
    let step = Step {
        list: machine,
        node: machine,
        save: &|record| machine.save(record),
    };
    step.reverse(record).await
}

async fn shared(kind: ListKind) -> Machine {
    let machine = imported(kind, NODE);
    perform(&machine, &mut journal(&machine)).await.unwrap();
    machine
}

fn host(row: &str) -> Host {
    let (address, name) = row.split_once(' ').unwrap();
    Host {
        id: "01ARZ3NDEKTSV4RRFFQ69G5FAV".parse().unwrap(),
        fields: HostFields::parse_record(name, "A", address).unwrap(),
        version: Revision::new(1),
        created: Timestamp::from_millis(0),
        updated: Timestamp::from_millis(0),
    }
}

#[track_caller]
fn assert_as_before(machine: &Machine, kind: ListKind, case: &str) {
    assert_eq!(machine.state, imported(kind, NODE).state, "{case}");
}

/// Runs `test` with each fault at each call. `test` returns whether its command has made that call.
async fn with_each_fault(test: impl AsyncFn(ListKind, usize, Fault, &str) -> bool) {
    for kind in KINDS {
        for fault in [Fault::Refusal, Fault::LostReply, Fault::Kill] {
            let mut call = 0;
            while test(kind, call, fault, &format!("{kind:?}: {fault:?} at {call}")).await {
                call += 1;
            }
            assert!(call >= 6, "{kind:?} has made only {call} calls");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn only_pihole_gets_permissions_and_a_reversal_leaves_no_file() {
    for kind in KINDS {
        let machine = shared(kind).await;
        let files = machine.state.borrow().files.clone();
        let has_permissions = files.values().any(|text| text.contains("CAP_CHOWN"));
        assert!(machine.shares());
        assert_eq!(has_permissions, kind == ListKind::PiHole);

        reverse(&machine, &mut journal(&machine)).await.unwrap();
        assert_as_before(&machine, kind, "");
    }
}

#[tokio::test(start_paused = true)]
async fn a_start_that_fails_at_any_call_is_rolled_back() {
    with_each_fault(async |kind, call, fault, case| {
        let machine = imported(kind, NODE);
        let mut record = journal(&machine);
        machine.set_fault(call, fault);
        let result = perform(&machine, &mut record).await;
        let has_failed = machine.end_fault();
        assert!(result.is_err() || machine.shares(), "{case}");

        if fault == Fault::Kill {
            record = journal(&machine);
        }
        reverse(&machine, &mut record).await.unwrap();
        assert_as_before(&machine, kind, case);
        has_failed
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_start_that_fails_at_any_call_is_resumed_and_undone() {
    with_each_fault(async |kind, call, fault, case| {
        let machine = imported(kind, NODE);
        machine.set_fault(call, fault);
        drop(perform(&machine, &mut journal(&machine)).await);
        let has_failed = machine.end_fault();

        perform(&machine, &mut journal(&machine)).await.unwrap();
        let undisturbed = shared(kind).await;
        assert_eq!(machine.state, undisturbed.state, "{case}");
        reverse(&machine, &mut journal(&machine)).await.unwrap();
        assert_as_before(&machine, kind, case);
        has_failed
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_reversal_that_fails_at_any_call_says_so_and_is_repeated() {
    with_each_fault(async |kind, call, fault, case| {
        let machine = shared(kind).await;
        machine.set_fault(call, fault);
        let result = reverse(&machine, &mut journal(&machine)).await;
        let has_failed = machine.end_fault();
        assert_eq!(result.is_err(), has_failed, "{case}");

        reverse(&machine, &mut journal(&machine)).await.unwrap();
        assert_as_before(&machine, kind, case);
        has_failed
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_stop_that_fails_at_any_call_is_noticed_without_a_journal() {
    with_each_fault(async |kind, call, fault, case| {
        let machine = shared(kind).await;
        let table = machine.table();
        let rows = machine.state.borrow().rows.clone();
        machine.set_fault(call, fault);
        let result = sharing::stop(&table, &machine).await;
        let has_failed = machine.end_fault();
        assert_eq!(result.is_err(), has_failed, "{case}");

        if sharing::is_set_up(&table, &machine).await.unwrap() {
            sharing::stop(&table, &machine).await.unwrap();
        }
        let state = machine.state.borrow();
        assert_eq!(
            state.files,
            imported(kind, NODE).state.into_inner().files,
            "{case}"
        );
        assert_eq!(state.running, NODE, "{case}");
        assert_eq!(state.rows, rows, "{case}");
        has_failed
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_failed_change_leaves_the_node_with_its_earlier_settings() {
    with_each_fault(async |kind, call, fault, case| {
        let machine = imported(kind, NODE);
        let settings = machine.prepare().unwrap();
        machine.set_fault(call, fault);
        let result = sharing::start(&machine.table(), &settings, &machine).await;
        let has_failed = machine.end_fault();
        if fault != Fault::Kill {
            let state = machine.state.borrow();
            assert_eq!(result.is_err(), has_failed, "{case}");
            assert_eq!(state.running == NODE, has_failed, "{case}");
            assert_eq!(state.files[Path::new(CONFIG)], state.running, "{case}");
        }
        has_failed
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_reversal_keeps_the_edits_of_the_shared_time() {
    for kind in KINDS {
        let machine = shared(kind).await;
        for rows in [
            &mut machine.state.borrow_mut().rows,
            &mut machine.published.borrow_mut(),
        ] {
            rows.remove("10.0.0.8 nas.lan");
            rows.insert("10.0.0.5 new.lan".to_owned());
        }
        reverse(&machine, &mut journal(&machine)).await.unwrap();
        let rows = machine.state.into_inner().rows;
        assert_eq!(
            Vec::from_iter(rows),
            ["10.0.0.1 tv.lan", "10.0.0.5 new.lan"]
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_wait_fails_unless_the_list_has_the_revision() {
    for kind in KINDS {
        let machine = shared(kind).await;
        let failure = sharing::until_current(&machine.table(), 8, &machine).await;
        assert!(failure.unwrap_err().message.contains("has not loaded"));
    }
}

#[tokio::test(start_paused = true)]
async fn tables_end_in_any_order_and_leave_the_text_as_it_was() {
    let other = SharedRewrites {
        url: "http://10.0.0.3".to_owned(),
        login_file: Some("/etc/router-hosts/shed.login".into()),
        is_resolver: false,
        short_names: dns::ShortNames::default(),
    };
    let settings = Settings::of_rewrites(&other);
    let other = Table::Rewrites(other);
    for kind in KINDS {
        for ends_first in [false, true] {
            let machine = shared(kind).await;
            sharing::start(&other, &settings, &machine).await.unwrap();
            if ends_first {
                sharing::stop(&other, &machine).await.unwrap();
                assert!(machine.shares());
            }
            sharing::stop(&machine.table(), &machine).await.unwrap();
            assert_eq!(sharing::is_set_up(&other, &machine).await, Ok(!ends_first));
            sharing::stop(&other, &machine).await.unwrap();
            assert_eq!(machine.state.borrow().running, NODE);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_table_in_another_spelling_or_without_a_service_is_left_to_the_user() {
    let tables = [
        "[shared_list] # mine\npihole = '/etc/pihole'\n".to_owned(),
        format!("[[shared_rewrites]]\nurl = '{URL}/'\n"),
    ];
    for (kind, table) in KINDS.into_iter().zip(tables) {
        let mut machine = imported(kind, &format!("{NODE}{table}"));
        let before = machine.state.clone();
        let failure = sharing::stop(&machine.table(), &machine).await.unwrap_err();
        assert!(failure.message.contains("no plain line"), "{failure:?}");

        machine.layout.service = None;
        let failure = sharing::stop(&machine.table(), &machine).await.unwrap_err();
        assert!(
            failure.message.contains("no service manager"),
            "{failure:?}"
        );
        assert_eq!(machine.state, before);
    }
}

#[tokio::test(start_paused = true)]
async fn the_journal_has_the_keys_of_version_0_8() {
    for (kind, key) in KINDS.into_iter().zip(["list_start", "rewrites_start"]) {
        let stored = serde_json::to_value(journal(&shared(kind).await)).unwrap();
        assert!(stored[key]["rows"].is_array(), "{stored}");
        assert!(stored.get("first_read").is_some(), "{stored}");
    }
}

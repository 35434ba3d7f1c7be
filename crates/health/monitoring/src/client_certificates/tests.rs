use super::*;
use raft_store::Environment;
use raft_store::disk::Work;
use raft_store::disk::memory::MemoryDisk;
use std::path::Path;
use tokio::time::timeout;

fn day(number: u64) -> Timestamp {
    Timestamp::from_millis(number * 86_400_000)
}

/// A certificate of the cluster that ends on this day, in another program than our CLI.
fn program(end: u64) -> CertificateUse {
    CertificateUse {
        identity: "viewer:sink".into(),
        expires_ms: day(end).as_millis(),
        is_issued: true,
        ..CertificateUse::default()
    }
}

fn cli(end: u64) -> CertificateUse {
    CertificateUse {
        is_cli: true,
        ..program(end)
    }
}

/// Opens a connection, which lasts as long as the result.
fn connect(
    table: &mut Table,
    mut used: CertificateUse,
    today: u64,
) -> Arc<CertificateDer<'static>> {
    let connection = Arc::new(CertificateDer::from(Vec::new()));
    used.connections.push(Arc::downgrade(&connection));
    used.connected_ms = day(today).as_millis();
    table.connect(used, day(today));
    connection
}

/// The number of certificates that the node reports after three polls.
fn reported(table: &mut Table, today: u64) -> usize {
    let hosts = Projection::default();
    for _ in 0..3 {
        let status = NodeStatus {
            client_certificates: table.report(&hosts, day(today)),
            ..NodeStatus::default()
        };
        table.review(&[status], &hosts, day(today));
    }
    table.report(&hosts, day(today)).len()
}

#[test]
fn an_open_connection_is_a_use_and_counts_until_90_days_after_the_end() {
    let table = &mut Table::default();
    let sink = connect(table, program(400), 0);
    assert_eq!([309, 310].map(|today| reported(table, today)), [0, 1]);
    drop(sink);
    assert_eq!([490, 491].map(|today| reported(table, today)), [1, 0]);
}

#[test]
fn a_certificate_without_a_use_in_its_last_90_days_is_not_reported() {
    let table = &mut Table::default();
    connect(table, program(400), 309);
    assert_eq!(reported(table, 399), 0);
}

#[test]
fn our_cli_is_reported_only_if_it_does_not_renew() {
    let table = &mut Table::default();
    connect(table, cli(400), 390);
    assert_eq!(reported(table, 391), 0);
    connect(table, cli(400), 391);
    assert_eq!(reported(table, 391), 1);
    connect(table, cli(791), 392);
    assert_eq!(reported(table, 392), 0);

    let mut external = cli(400);
    external.is_issued = false;
    connect(table, external, 393);
    assert_ne!(reported(table, 393), 0);
}

#[test]
fn only_the_program_itself_replaces_its_certificate() {
    let table = &mut Table::default();
    connect(table, program(400), 380);
    connect(table, cli(781), 381);
    assert_ne!(reported(table, 381), 0, "it has not read the new file");

    let old = connect(table, program(400), 382);
    connect(table, program(781), 383);
    assert_ne!(reported(table, 383), 0, "a second sink has the old one");
    drop(old);
    assert_eq!(reported(table, 383), 0);
}

#[test]
fn many_other_clients_do_not_displace_an_ending_certificate() {
    let table = &mut Table::default();
    connect(table, program(400), 380);
    for number in 0..2 * USES_MAX {
        let mut other = cli(700);
        other.identity = format!("viewer:{number}");
        connect(table, other, 381);
    }
    assert_eq!((reported(table, 381), table.uses.len()), (1, USES_MAX));
}

#[tokio::test(start_paused = true)]
async fn the_notes_are_written_again_after_a_failure_then_rarely_and_at_the_stop() {
    let store = Environment {
        disk: Arc::new(MemoryDisk::new()),
        work: Work::Inline,
        ..Environment::real()
    };
    let directory = Path::new("/data");
    let file = TextFile::new(&store, directory, "CLIENTS");
    let notes = Arc::new(ClientCertificates::open(file.clone()));
    let note = |end| {
        connect(&mut notes.table.lock(), program(end), 380);
        notes.unsaved.notify_one();
    };
    let saved = || {
        ClientCertificates::open(file.clone())
            .table
            .into_inner()
            .uses
            .len()
    };
    let stop = CancellationToken::new();
    let mut saving = Box::pin(Arc::clone(&notes).save(stop.clone()));

    // The first write fails, because the directory is missing.
    note(400);
    timeout(SAVE_PAUSE / 2, &mut saving).await.unwrap_err();
    store.disk.create_dir_all(directory).unwrap();
    file.write("[{damaged".into()).await.unwrap();
    assert_eq!(saved(), 0);
    timeout(SAVE_PAUSE, &mut saving).await.unwrap_err();
    assert_eq!(saved(), 1);

    note(401);
    timeout(SAVE_PAUSE / 4, &mut saving).await.unwrap_err();
    assert_eq!(saved(), 1);
    stop.cancel();
    saving.await.unwrap();
    assert_eq!(saved(), 2);
}

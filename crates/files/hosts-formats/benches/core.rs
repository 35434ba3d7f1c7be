//! Benchmarks of the rules and file formats with 100,000 hosts, the size of a block list.
#![expect(clippy::unwrap_used, reason = "a benchmark stops at the first error")]

use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use hosts::{
    Actor, ActorName, Address, Change, Command, ConflictMode, Decision, Event, HostFields,
    HostPatch, Hostname, Projection, RenderOptions, RequestId, Revision, Role, Stamp, Timestamp,
    decide,
};
use hosts_formats::{Export, FileFormat, Invalid, Rendering, hosts_file, parse};
use std::fmt::Write as _;

const LINES: u32 = 100_000;

fn file() -> String {
    (0..LINES).fold(String::new(), |mut file, n| {
        let [_, b, c, d] = n.to_be_bytes();
        writeln!(
            file,
            "10.{b}.{c}.{d} host-{n}.example.net alias-{n}.example.net"
        )
        .unwrap();
        file
    })
}

fn stamp(n: u32, command: &Command) -> Stamp {
    Stamp {
        at: Timestamp::from_millis(1_700_000_000_000),
        clock: None,
        by: Actor {
            role: Role::Admin,
            name: ActorName::parse("bench").unwrap(),
        },
        from: None,
        request: RequestId::parse(&format!("r{n}")).unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: u128::from(n) << 40,
    }
}

fn change(hosts: &Projection, n: u32, command: &Command) -> Change {
    match decide(hosts, command, stamp(n, command)).unwrap() {
        Decision::Commit(change) => change,
        other => unreachable!("{other:?}"),
    }
}

/// A copy with a snapshot and `count` hosts disabled after it, and the command to roll back.
fn changed_since(hosts: &Projection, count: u32) -> (Projection, Command) {
    let mut hosts = hosts.clone();
    let mut revision = hosts.revision().get();
    let mut run = |hosts: &mut Projection, command: &Command| {
        revision += 1;
        let change = change(hosts, 100 + u32::try_from(revision).unwrap(), command);
        hosts.apply(Revision::new(revision), &change).unwrap();
    };
    let create = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    run(&mut hosts, &create);
    let to = hosts.snapshots().next().unwrap().id;
    let ids: Vec<_> = hosts.hosts().step_by(100).map(|host| host.id).collect();
    for id in ids.into_iter().take(usize::try_from(count).unwrap()) {
        let patch = HostPatch {
            enabled: Some(false),
            ..HostPatch::default()
        };
        let expected = None;
        let command = Command::UpdateHost {
            id,
            patch,
            expected,
        };
        run(&mut hosts, &command);
    }
    (hosts, Command::RollBack { to })
}

/// Hosts that all have one address, and names that are not in the order of their creation.
fn block_list() -> Projection {
    let rows = (0..LINES).map(|n| {
        let name = format!("ads-{}.example.net", n.wrapping_mul(2_654_435_761));
        let address = Address::parse("0.0.0.0").unwrap();
        HostFields::new(address, Hostname::parse(&name).unwrap())
    });
    let mut hosts = Projection::new();
    let import = Command::import(rows.collect(), ConflictMode::Strict);
    let mut change = change(&hosts, 0, &import);
    change.events.push(Event::FormatRaised { format: 7 });
    hosts.apply(Revision::new(1), &change).unwrap();
    hosts
}

fn core(c: &mut Criterion) {
    let file = file();
    let rows = hosts_file::parse(file.as_bytes()).unwrap().rows;
    let rows: Vec<HostFields> = rows.into_iter().map(|row| row.host).collect();
    let import = Command::import(rows, ConflictMode::Strict);
    let empty = Projection::new();
    let imported = change(&empty, 0, &import);
    let mut full = empty.clone();
    full.apply(Revision::new(1), &imported).unwrap();

    let mut group = c.benchmark_group("100,000 lines");
    group
        .sample_size(10)
        .throughput(Throughput::Elements(LINES.into()));
    group.bench_function("parse", |b| {
        b.iter(|| hosts_file::parse(file.as_bytes()).unwrap())
    });
    for format in [FileFormat::Json, FileFormat::Csv] {
        let export = || Export::new(full.clone(), format);
        let file: Vec<u8> = export().flatten().collect();
        group.bench_function(format!("parse {format}"), |b| {
            b.iter(|| parse(format, &file, Invalid::Reject).unwrap())
        });
        group.bench_function(format!("export {format}"), |b| {
            b.iter(|| export().map(|piece| piece.len()).sum::<usize>())
        });
    }
    group.bench_function("decide import", |b| b.iter(|| change(&empty, 0, &import)));
    group.bench_function("apply import", |b| {
        b.iter_batched_ref(
            || empty.clone(),
            |hosts| hosts.apply(Revision::new(1), &imported).unwrap(),
            BatchSize::PerIteration,
        );
    });
    let (changed, roll_back) = changed_since(&full, LINES / 100);
    group.bench_function("roll back 1 %", |b| {
        b.iter_batched_ref(
            || changed.clone(),
            |hosts| {
                let change = change(hosts, 9, &roll_back);
                hosts.apply(Revision::new(1_000_000), &change).unwrap()
            },
            BatchSize::PerIteration,
        );
    });
    let rows: Vec<_> = full.rows().collect();
    group.bench_function("restore", |b| {
        b.iter(|| Projection::restore(full.position(), rows.iter().cloned()).unwrap())
    });
    let options = RenderOptions::default();
    group.bench_function("render", |b| {
        b.iter_with_large_drop(|| Rendering::new(&full, &options))
    });
    // The first host of the file is among the changed ones, so the whole file is hashed again.
    for (name, changed) in [
        ("render 1 change", &changed_since(&full, 1).0),
        ("render 1,000 changes", &changed),
    ] {
        group.bench_function(name, |b| {
            b.iter_batched_ref(
                || Rendering::new(&full, &options),
                |rendering| rendering.update(changed),
                BatchSize::PerIteration,
            );
        });
    }
    let blocked = block_list();
    group.bench_function("render a block list", |b| {
        b.iter_with_large_drop(|| Rendering::new(&blocked, &options))
    });
    group.bench_function("export a block list", |b| {
        b.iter(|| {
            let export = Export::new(blocked.clone(), FileFormat::Hosts);
            export.map(|piece| piece.len()).sum::<usize>()
        })
    });
    group.finish();

    let add = Command::AddHost(HostFields {
        data: Address::parse("192.0.2.7").unwrap().into(),
        hostname: Hostname::parse("nas.example.net").unwrap(),
        aliases: Default::default(),
        tags: Default::default(),
        comment: None,
        enabled: true,
        policy: None,
        ttl: None,
        expires: None,
        mac: None,
    });
    for (name, hosts) in [("add to none", &empty), ("add to 100,000", &full)] {
        c.bench_function(name, |b| {
            b.iter_batched_ref(
                || hosts.clone(),
                |hosts| {
                    let change = change(hosts, 7, &add);
                    hosts.apply(Revision::new(2), &change).unwrap()
                },
                BatchSize::SmallInput,
            );
        });
    }
}

criterion_group!(benches, core);
criterion_main!(benches);

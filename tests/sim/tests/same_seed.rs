//! A seed determines a run: two processes with the same seed write the same trace, byte for byte.

#![cfg(target_os = "linux")]

use std::path::Path;
use std::process::Command;
use std::{fs, iter};

use test_support::{is_full_size, seed};

#[test]
fn a_seed_gives_the_same_trace_in_every_process() {
    let directory = tempfile::tempdir().unwrap();
    let two = Some("--two-boxes");
    let modes = [
        None,
        two,
        Some("--pair"),
        Some("--failover"),
        Some("--recovery"),
        Some("--clocks"),
        Some("--alarms"),
    ];
    let further = [(3, two)]
        .into_iter()
        .chain(modes.map(|mode| (seed(), mode)));
    for (seed, cluster) in iter::once((5, None)).chain(further.filter(|_| is_full_size())) {
        // Both processes run at the same time, so a shared resource would make a difference.
        let traces = ["one", "two"].map(|name| directory.path().join(format!("{seed}-{name}")));
        let runs = traces.each_ref().map(|trace| start(seed, cluster, trace));
        let reports = runs.map(|run| {
            let output = run.wait_with_output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            assert!(output.status.success(), "seed {seed}: {text}");
            serde_json::from_str::<serde_json::Value>(&text).unwrap()
        });
        let [one, two] = traces.each_ref().map(|trace| fs::read(trace).unwrap());
        assert!(
            one.len() > 100_000,
            "the trace has only {} bytes",
            one.len()
        );
        if one != two {
            let lines = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
            let (one, two) = (lines(&one), lines(&two));
            let difference = one.lines().zip(two.lines()).find(|(one, two)| one != two);
            panic!("the traces of seed {seed} differ: {difference:?}");
        }
        assert_eq!(reports[0]["trace"], reports[1]["trace"]);
    }
}

fn start(seed: u64, cluster: Option<&str>, trace: &Path) -> std::process::Child {
    Command::new(env!("CARGO_BIN_EXE_sim"))
        .args(["--seed", &seed.to_string(), "--trace"])
        .arg(trace)
        .args(cluster)
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap()
}

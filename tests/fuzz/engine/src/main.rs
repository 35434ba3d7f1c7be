//! Runs the target that the variable `FUZZ_NAME` names under libFuzzer.
#![no_main]

use std::sync::LazyLock;

static RUN: LazyLock<fn(&[u8])> = LazyLock::new(|| {
    let name = std::env::var("FUZZ_NAME").unwrap_or_default();
    match fuzz_targets::TARGETS.iter().find(|it| it.name == name) {
        Some(target) => target.run,
        None => {
            eprintln!("FUZZ_NAME is `{name}`, which is no directory in tests/fuzz/corpus");
            std::process::exit(2)
        }
    }
});

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| RUN(bytes));

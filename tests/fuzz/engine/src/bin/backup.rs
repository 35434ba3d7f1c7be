//! Runs [`fuzz_targets::backup`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::backup::run(bytes));

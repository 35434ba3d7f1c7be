//! Runs [`fuzz_targets::checks`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::checks::run(bytes));

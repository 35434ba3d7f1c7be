//! Runs [`fuzz_targets::routes`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::routes::run(bytes));

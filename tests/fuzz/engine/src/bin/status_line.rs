//! Runs [`fuzz_targets::status_line`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::status_line::run(bytes));

//! Runs [`fuzz_targets::resolver`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::resolver::run(bytes));

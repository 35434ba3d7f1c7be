//! Runs [`fuzz_targets::containers`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::containers::run(bytes));

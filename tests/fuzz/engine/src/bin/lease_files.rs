//! Runs [`fuzz_targets::lease_files`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::lease_files::run(bytes));

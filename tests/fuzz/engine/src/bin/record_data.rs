//! Runs [`fuzz_targets::record_data`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::record_data::run(bytes));

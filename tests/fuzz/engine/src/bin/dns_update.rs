//! Runs [`fuzz_targets::dns_update`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::dns_update::run(bytes));

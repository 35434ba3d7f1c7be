//! Runs [`fuzz_targets::dns_answer`] under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| fuzz_targets::dns_answer::run(bytes));

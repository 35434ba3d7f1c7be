//! The publisher on real mounts, and its file as real resolvers read it.

mod libc;
mod mounts;
mod readers;

#[path = "../../crates/resolvers/publish/tests/outputs/records.rs"]
mod records;
#[path = "../../crates/resolvers/publish/tests/outputs/samples.rs"]
mod samples;
#[path = "../../crates/resolvers/publish/tests/outputs/support.rs"]
#[expect(dead_code, reason = "the tests of `publish` use the rest")]
mod support;

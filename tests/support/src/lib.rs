//! Fixtures that the tests of several crates share: seeds and sizes, processes, namespaces, and DNS servers.
//!
//! A fixture panics if it fails. No program of the product depends on this crate.

#![expect(clippy::print_stderr, reason = "fixtures of tests")]

mod daemon;
mod dev;
mod dnsmasq;
mod machine;
#[cfg(target_os = "linux")]
pub mod namespaces;
pub mod needs;
mod ports;
pub mod process;
pub mod script;
mod seeded_rng;
mod settings;
mod terminal;
mod wait;
pub mod wire;

/// Fixtures for the tests and benchmarks of `raft-store`.
#[cfg(feature = "store")]
pub mod store {
    pub mod driver;
    pub mod history;
    pub mod hooked_disk;
    pub mod wrapped_files;
}

pub use daemon::Daemon;
pub use dev::Dev;
pub use dnsmasq::Dnsmasq;
pub use machine::{Machine, fill_disk};
pub use ports::free_ports;
pub use process::Process;
pub use seeded_rng::SeededRng;
pub use settings::{cases, is_full_size, number, seed, size};
pub use terminal::{on_terminal, on_terminal_until};
pub use wait::{LIMIT, wait_for};

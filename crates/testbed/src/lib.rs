//! Test clusters on this machine, faults, load tests and assertions.
//!
//! These are the commands `dev`, `chaos`, `bench` and `assert`. `dev` and `chaos` start nodes as processes and need the
//! feature `dev`; `bench` and `assert` are clients of any cluster.

#![forbid(unsafe_code)]

mod assertions;
mod bench;
#[cfg(feature = "dev")]
mod chaos;
mod commands;
#[cfg(feature = "dev")]
mod dev;
mod dns_transport;
#[cfg(feature = "dev")]
mod health_ports;
mod output;
mod ready_file;
mod seeded_rng;

pub use bench::ack_log::AckedWrite;
pub use commands::assert::{AssertArgs, run as run_assert};
pub use commands::bench::{BenchArgs, run as run_bench};
#[cfg(feature = "dev")]
pub use commands::chaos::{ChaosArgs, run as run_chaos};
#[cfg(feature = "dev")]
pub use commands::dev::{DevArgs, run as run_dev};
#[cfg(feature = "dev")]
pub use dev::process::{ALLOWED_CHECKS, DEV_PROCESS, FAULT_FLAGS};
#[cfg(feature = "dev")]
pub use health_ports::health_ports;

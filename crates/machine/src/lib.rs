//! Changes this machine: the only crate that operates systemd, procd and uci.
//!
//! ```text
//! root_service ──► job
//! setup ──► job, following ──► sharing ──► resolver ──► system
//! setup ──► vip, config ──► machine_names ──► resolver
//!           vip ──► lan ──► system
//! setup ──► backup ──► system
//! ```
//!
//! A module uses only those to which arrows lead from it; `.ci/check-crates.sh` checks that. Functions take plain values and
//! return reports; questions and notes go through [`User`].

#![forbid(unsafe_code)]

pub mod backup;
pub mod config;
pub mod following;
pub mod job;
pub mod lan;
mod machine_names;
pub mod resolver;
pub mod root_service;
pub mod setup;
pub mod sharing;
pub mod system;
mod user;
pub mod vip;

use client::toml_text;
pub use user::User;

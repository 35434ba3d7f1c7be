//! Changes this machine: the only crate that operates systemd, procd and uci.
//!
//! ```text
//! setup ──► vip ──► resolver ──► system
//!   └─────► backup ────────────────┘
//! migration ──────► resolver
//! config ─────────► resolver
//! setup, vip ─────► lan
//! setup, vip, config ──► machine_names ──► resolver
//! ```
//!
//! A module uses only those to its right. Functions take plain values and return reports; questions and notes go through
//! [`User`].

#![forbid(unsafe_code)]

pub mod backup;
pub mod config;
pub mod lan;
mod machine_names;
pub mod migration;
pub mod resolver;
pub mod setup;
pub mod system;
mod udhcpc;
mod user;
pub mod vip;

use client::toml_text;
pub use user::User;

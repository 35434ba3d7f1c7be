//! Changes the settings of a resolver: a [`Transaction`] on a [`Target`] (ADR 89).
//!
//! This crate knows no cluster, plan, journal or terminal.

#![forbid(unsafe_code)]

pub mod ssh;
mod target;
mod transaction;

pub use target::Target;
pub use transaction::{Edit, Transaction};

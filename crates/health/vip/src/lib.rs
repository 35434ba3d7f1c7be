//! The virtual addresses of a machine (ADR 49).
//!
//! `vip run` sends the [`questions`], derives the machine's [`rank`], and writes its [`observations`] to a file; keepalived
//! moves the address. The node makes its [`report`] from that file, and its [`witness`] adds what only other machines can
//! see, and the preferred machine. `diagnosis::dns` judges the reports of all machines. Functions that read files or interfaces block.
#![forbid(unsafe_code)]

pub mod hand_over;
mod interfaces;
pub mod keepalived_conf;
pub mod last_error;
pub mod observations;
mod own_lease;
mod preference;
pub mod questions;
pub mod rank;
pub mod reload;
pub mod report;
mod service;
mod settings;
mod tcp_test;
mod udhcpc;
pub mod vrrp;
pub mod witness;

pub use interfaces::Interfaces;
pub use own_lease::depends_on_dhcp;
pub use service::{RUNTIME_DIRECTORY, is_running, keepalived};
pub use settings::{ADDRESSES_MAX, FILE, Vip, is_leaving, parse, read, text};

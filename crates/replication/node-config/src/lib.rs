//! What a node is given on its machine: its configuration, data directory, log output, limits and [`Environment`].
//!
//! The server and the commands that change a machine both read these, so nothing here starts a task of a node.
#![forbid(unsafe_code)]

pub mod config;
pub mod data_dir;
mod environment;
pub mod image;
pub mod limits;
pub mod logging;
pub mod memory_limit;
pub mod node_flags;
pub mod own_address;
pub mod owner;
pub mod root_folders;

pub use environment::Environment;

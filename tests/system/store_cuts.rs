//! Power cuts on a real file system lose no acknowledged data.
//!
//! A worker process writes to its own ext4 file system and reports what was acknowledged. Then the
//! file system is shut down without writing its journal, the process is killed, and the file system
//! is mounted again: data that was only in the page cache is lost. In half of the rounds the
//! process is stopped before the cut; in the others it runs, and only what it had reported before
//! the cut must survive.
//!
//! Each test makes `ROUTER_HOSTS_CUTS` cuts, or a
//! few by default, with random choices from `ROUTER_HOSTS_SEED`.

mod after_kill;
mod campaign;
mod expected;
mod history;
mod log;
mod no_flush_disk;
mod store;
mod worker;

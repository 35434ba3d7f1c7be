//! Power cuts on a real file system lose no acknowledged data.
//!
//! A worker process writes to its own ext4 file system and reports what was acknowledged. Then the
//! file system is shut down without writing its journal, the process is killed, and the file system
//! is mounted again: data that was only in the page cache is lost. In half of the rounds the
//! process is stopped before the cut; in the others it runs, and only what it had reported before
//! the cut must survive.
//!
//! The tests need root and loop devices. Without them they print a message and pass; with
//! `ROUTER_HOSTS_REQUIRE_ROOT_TESTS=1` they fail. Each test makes `ROUTER_HOSTS_CUTS` cuts, or a
//! few by default, with random choices from `ROUTER_HOSTS_SEED`.

#[cfg(test)]
mod after_kill;
#[cfg(test)]
mod campaign;
#[cfg(test)]
mod expected;
#[cfg(test)]
mod history;
#[cfg(test)]
mod log;
#[cfg(test)]
mod no_flush_disk;
#[cfg(test)]
mod store;
#[cfg(test)]
mod worker;

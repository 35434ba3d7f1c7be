//! Stories of an owner, on machines that boot Debian: the package, its units, and the servers of the distribution.
//!
//! The owner types commands with `sudo`, and a separate device judges the result.

mod ansible;
mod database;
mod failing_services;
mod followed_names;
mod lan;
mod moved_names;
mod newcomer;
mod one_router;
mod queries;
mod raspberry_pi;
mod same_home;
mod timings;
mod two_machines;
mod two_sites;

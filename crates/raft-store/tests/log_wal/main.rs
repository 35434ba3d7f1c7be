//! Tests of the log through its public API: acknowledged data survives every crash, and damaged
//! data is never returned.

#[cfg(test)]
mod calls;
#[cfg(test)]
mod crash;
#[cfg(test)]
mod damage;
#[cfg(test)]
mod driver;
#[cfg(test)]
mod extension;
#[cfg(test)]
mod faults;
#[cfg(test)]
mod group_commit;
#[cfg(test)]
mod kill;
#[cfg(test)]
#[cfg(target_os = "linux")] // /proc
mod race;

#[cfg(test)]
use test_support::store::{hooked_disk, wrapped_files};

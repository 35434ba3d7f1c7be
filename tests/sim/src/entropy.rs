//! Replaces the process' clock and random numbers by virtual time and the seed.
//!
//! Some libraries below a node call the system directly: hash maps for their keys, TLS for nonces, HTTP/2 for the age
//! of a stream. This module overrides the C library's functions for both, so that a run has no other source of either.
#![expect(unsafe_code, reason = "calls and replaces functions of the C library")]

#[cfg(target_os = "linux")]
mod overrides;

use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

static ACTIVE: AtomicBool = AtomicBool::new(false);
static RNG_STATE: AtomicU64 = AtomicU64::new(0);
static NANOS: AtomicU64 = AtomicU64::new(0);

/// Start of virtual time, as Unix time in seconds: 1 January 2030.
pub(crate) const EPOCH_SECONDS: u64 = 1_893_456_000;

/// From this call on, random numbers come from `seed`, and time from [`set_time`].
pub(crate) fn begin(seed: u64) {
    RNG_STATE.store(seed, Relaxed);
    ACTIVE.store(true, Relaxed);
}

/// Restores the system's clock and random numbers.
pub(crate) fn end() {
    ACTIVE.store(false, Relaxed);
}

/// Sets all clocks of the process to `nanos` after the start of virtual time.
pub(crate) fn set_time(nanos: u64) {
    NANOS.store(nanos, Relaxed);
}

/// Limits the processor time of this process, in seconds; the kernel kills it at the limit.
///
/// # Errors
/// The process already has a lower limit.
pub(crate) fn limit_cpu(cpu_seconds: u64) -> io::Result<()> {
    let limit = libc::rlimit {
        rlim_cur: cpu_seconds,
        rlim_max: cpu_seconds,
    };
    // SAFETY: the structure outlives the call.
    match unsafe { libc::setrlimit(libc::RLIMIT_CPU, &raw const limit) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Processor time used by this process, in milliseconds.
pub(crate) fn cpu_millis() -> u64 {
    let mut time = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: the structure outlives the call.
    unsafe { libc::clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &raw mut time) };
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    let nanos = u64::try_from(time.tv_nsec).unwrap_or_default();
    seconds * 1000 + nanos / 1_000_000
}

//! Replaces the process' clock and random numbers by virtual time and the seed.
//!
//! Some libraries below a node call the system directly: hash maps for their keys, TLS for nonces, HTTP/2 for the age
//! of a stream. This module overrides the C library's functions for both, so that a run has no other source of either.
#![expect(
    unsafe_code,
    clippy::cast_possible_truncation,
    reason = "replaces functions of the C library, with their C signatures"
)]

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicU64};

use test_support::SeededRng;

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

fn next() -> u64 {
    SeededRng::from(RNG_STATE.fetch_add(SeededRng::INCREMENT, Relaxed)).draw()
}

#[unsafe(no_mangle)]
extern "C" fn getrandom(into: *mut c_void, len: usize, flags: c_uint) -> isize {
    let number = libc::SYS_getrandom;
    let flags = c_long::from(flags);
    // SAFETY: the same call, by its number.
    unsafe { syscall(number, into as c_long, len as c_long, flags, 0, 0, 0) as isize }
}

/// Some libraries call getrandom(2) by its number; all other calls are passed to the system. The C function is
/// variadic, which has the same calling convention on the platforms that run simulations.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    if number != libc::SYS_getrandom || !ACTIVE.load(Relaxed) {
        // SAFETY: the caller's arguments are passed unchanged.
        return unsafe { libc_syscall()(number, a, b, c, d, e, f) };
    }
    let len = usize::try_from(b).unwrap_or_default();
    // SAFETY: the caller of getrandom(2) owns `len` bytes there. The pointer may be null if `len` is 0.
    if len > 0 {
        let into = unsafe { std::slice::from_raw_parts_mut(a as *mut u8, len) };
        for piece in into.chunks_mut(8) {
            piece.copy_from_slice(&next().to_le_bytes()[..piece.len()]);
        }
    }
    b
}

type Syscall =
    unsafe extern "C" fn(c_long, c_long, c_long, c_long, c_long, c_long, c_long) -> c_long;

/// Finds the C library's function, which ours hides.
fn libc_syscall() -> Syscall {
    static REAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
    let mut real = REAL.load(Relaxed);
    if real.is_null() {
        // SAFETY: the name ends in NUL.
        real = unsafe { libc::dlsym(libc::RTLD_NEXT, c"syscall".as_ptr()) };
        assert!(!real.is_null(), "the C library has a function syscall");
        REAL.store(real, Relaxed);
    }
    // SAFETY: the pointer is not null, and the function has this signature in every C library for Linux.
    unsafe { std::mem::transmute::<*mut c_void, Syscall>(real) }
}

#[unsafe(no_mangle)]
extern "C" fn clock_gettime(clock: libc::clockid_t, into: *mut libc::timespec) -> c_int {
    if !ACTIVE.load(Relaxed) || clock == libc::CLOCK_PROCESS_CPUTIME_ID {
        let (number, clock) = (libc::SYS_clock_gettime, c_long::from(clock));
        // SAFETY: the caller's arguments are passed unchanged.
        return unsafe { libc_syscall()(number, clock, into as c_long, 0, 0, 0, 0) } as c_int;
    }
    let nanos = NANOS.load(Relaxed);
    let seconds = EPOCH_SECONDS + nanos / 1_000_000_000;
    let time = libc::timespec {
        tv_sec: seconds as libc::time_t,
        tv_nsec: (nanos % 1_000_000_000) as _,
    };
    // SAFETY: the caller of clock_gettime(2) owns the structure behind `into`.
    unsafe { into.write(time) };
    0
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
    clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &raw mut time);
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    let nanos = u64::try_from(time.tv_nsec).unwrap_or_default();
    seconds * 1000 + nanos / 1_000_000
}

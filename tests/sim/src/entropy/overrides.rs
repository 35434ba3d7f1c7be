//! The functions that hide those of the C library of Linux.
#![expect(clippy::cast_possible_truncation, reason = "the C signatures")]

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::sync::atomic::AtomicPtr;
use std::sync::atomic::Ordering::Relaxed;

use test_support::SeededRng;

use super::{ACTIVE, EPOCH_SECONDS, NANOS, RNG_STATE};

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

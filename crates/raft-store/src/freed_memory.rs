//! Returns freed memory to the operating system.
//!
//! After large changes, glibc keeps most of the freed memory for later allocations: after some
//! imports and rollbacks of 40,000 hosts it had kept 110 MiB, more than a small router has. musl
//! returns large blocks by itself.

/// Returns the memory that this process has freed. It delays allocations of other threads for some
/// milliseconds, so call it only after much was freed.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[expect(unsafe_code, reason = "no safe function does this")]
pub(crate) fn return_to_system() {
    // SAFETY: `malloc_trim` takes no pointers, may be called by any thread, and only releases pages
    // that no allocation uses.
    unsafe { libc::malloc_trim(0) };
}

/// Does nothing: only glibc needs it.
#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub(crate) const fn return_to_system() {}

/// Makes all threads allocate from one pool, and large blocks return to the system when they are
/// freed. By default, each thread has a pool that no other one reuses: the tables that one thread
/// has loaded and two others have replaced take three times their size.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[expect(unsafe_code, reason = "no safe function does this")]
pub(crate) fn share_between_threads() {
    // SAFETY: `mallopt` takes no pointers, and only affects later allocations.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
        libc::mallopt(libc::M_MMAP_THRESHOLD, 128 * 1024);
    }
}

/// Does nothing: only glibc needs it.
#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub(crate) const fn share_between_threads() {}

//! Restricts the name lookups of a static program to `/etc/hosts` and DNS.
//!
//! For other sources in `/etc/nsswitch.conf`, such as `mdns4_minimal`, `myhostname` and `resolve`, glibc loads a module of
//! the machine, and with it the machine's C library. If that has another version than the one in the program, the lookup
//! can crash. `files` and `dns` need no module from glibc 2.34 on. tests/packages/lookup.sh checks this.

use std::ffi::{c_char, c_int};

/// Makes glibc ignore the line `hosts` of `/etc/nsswitch.conf`. Call it before the first thread starts.
#[expect(unsafe_code, reason = "no crate wraps this function of <nss.h>")]
pub(crate) fn use_built_in_sources() {
    unsafe extern "C" {
        fn __nss_configure_lookup(database: *const c_char, sources: *const c_char) -> c_int;
    }
    // SAFETY: Both strings end with a zero and are static, and no other thread looks up a name.
    let status = unsafe { __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr()) };
    // Otherwise it fails only without memory, and then no lookup succeeds.
    debug_assert_eq!(status, 0, "glibc knows this database and these sources");
}

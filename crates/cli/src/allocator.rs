//! The allocator of the released program for x86-64 is jemalloc: `dist/build.sh` passes `--cfg jemalloc`.
//!
//! With it, a node needs a sixth less processor time per change than with glibc, a third less with 100,000 hosts, and
//! returns memory of deleted hosts by itself. Programs for routers keep the allocator of their C library, which is smaller.
//! On other processors, pages can be larger than those for which jemalloc was compiled, and it does not start then.

use std::ffi::CStr;
use tikv_jemallocator::Jemalloc;

#[global_allocator]
static ALLOCATOR: Jemalloc = Jemalloc;

/// Less memory for a little more processor time: all threads share one arena and keep only small blocks for themselves,
/// and freed pages return to the system after 0.2 s.
const SETTINGS: &CStr = c"narenas:1,tcache_max:1024,dirty_decay_ms:200,muzzy_decay_ms:0";

/// jemalloc reads a pointer to its settings from this symbol.
#[expect(unsafe_code, reason = "the name belongs to jemalloc")]
#[unsafe(export_name = "_rjem_malloc_conf")]
static MALLOC_CONF: Option<&u8> = SETTINGS.to_bytes().first();

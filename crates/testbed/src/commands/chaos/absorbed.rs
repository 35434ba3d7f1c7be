//! Predicts the DNS faults that the C library hides from a program, because it repeats a failed query within one lookup.
//!
//! The proxy observes further cases, but not those of Go: its resolver follows resolv.conf(5), with a new id for each query.

use crate::dev::dns::{DnsFault, DnsFaultKind, Share};
use crate::ready_file::Ready;
use std::env;
use std::path::Path;
use std::time::Duration;

/// A warning if lookups can succeed despite `fault`. Only a proxy on port 53 can be the resolver of the system.
pub(super) fn warning(dir: &Path, fault: &DnsFault) -> Option<String> {
    Ready::read(dir)?.dns.filter(|proxy| proxy.port() == 53)?;
    let options = env::var("RES_OPTIONS").unwrap_or_default();
    let cause = cause(fault, &options)?;
    Some(format!(
        "a program without a retry can pass despite the fault of {}: {cause}, \
         and run `router-hosts chaos heal` when the program has shown its error",
        fault.name
    ))
}

/// Why the fault is absorbed with these `RES_OPTIONS`, and which option to leave out.
fn cause(fault: &DnsFault, options: &str) -> Option<String> {
    if !fault.kind.is_repeated() {
        return None;
    }
    // The defaults and limits are those of resolv.conf(5).
    let attempts = option(options, "attempts:").unwrap_or(2).clamp(1, 5);
    let timeout_s = option(options, "timeout:").unwrap_or(5).clamp(1, 30);

    let last_attempt_s = (attempts - 1) * timeout_s;
    let ends_early = |length: Duration| length <= Duration::from_secs(last_attempt_s);
    if fault.kind == DnsFaultKind::Timeout && fault.length.is_some_and(ends_early) {
        return Some(format!(
            "glibc repeats a query after {last_attempt_s} s, when the fault has ended; leave out --for"
        ));
    }

    match fault.share? {
        Share::First(times) if times < attempts => Some(format!(
            "--times counts queries, and glibc sends {attempts} in one lookup; leave out --times"
        )),
        Share::Random { thousandths, .. } if thousandths < 1000 && attempts > 1 => Some(format!(
            "--probability counts queries, and a lookup of glibc fails only if {attempts} in a row fail; \
             export RES_OPTIONS=attempts:1, or leave out --probability"
        )),
        _ => None,
    }
}

/// The last value of an option such as `attempts:3`.
fn option(options: &str, prefix: &str) -> Option<u64> {
    let mut words = options.split_whitespace().rev();
    words.find_map(|word| word.strip_prefix(prefix)?.parse().ok())
}

//! Links the binary of the tests at a fixed address.
//!
//! The tests start it thousands of times. Without optimisation, a position-independent binary has 400,000 relocations, which
//! take half of each start. Releases stay position-independent.

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let setting = |name: &str| env::var(name).unwrap_or_default();
    let is_for_tests = setting("CARGO_FEATURE_LIKE_TESTS") == "1";
    let is_linux = setting("CARGO_CFG_TARGET_OS") == "linux";
    let is_static = setting("CARGO_CFG_TARGET_FEATURE").contains("crt-static");
    if is_for_tests && is_linux && !is_static {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}

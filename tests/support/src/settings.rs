//! The seed and the size of tests. Both are fixed unless a campaign sets them in the environment.

use std::env;
use std::fmt::Debug;
use std::str::FromStr;

use proptest::test_runner::{Config, RngSeed};

/// The seed of all random choices: `ROUTER_HOSTS_SEED`, or 1. The output of a failed test has it.
pub fn seed() -> u64 {
    let seed = number("ROUTER_HOSTS_SEED", 1);
    eprintln!("ROUTER_HOSTS_SEED={seed}");
    seed
}

/// The configuration of a `proptest!` with this number of cases, which are drawn from [`seed`].
pub fn cases(cases: u32) -> Config {
    Config {
        cases,
        rng_seed: RngSeed::Fixed(seed()),
        // The seed repeats a failure, so no file is needed.
        failure_persistence: None,
        ..Config::default()
    }
}

/// Whether long tests have their full size: `ROUTER_HOSTS_FULL_SIZE=1`.
pub fn is_full_size() -> bool {
    is_set("ROUTER_HOSTS_FULL_SIZE")
}

/// One of the two sizes of a long test. The small one should take less than 20 s on two cores.
pub fn size<T>(small: T, full: T) -> T {
    if is_full_size() { full } else { small }
}

/// The number in an environment variable, or `default` if the variable is not set.
#[track_caller]
pub fn number<T: FromStr<Err: Debug>>(variable: &str, default: T) -> T {
    env::var(variable).map_or(default, |text| text.parse().expect(variable))
}

/// Whether an environment variable is 1.
pub(crate) fn is_set(variable: &str) -> bool {
    env::var_os(variable).is_some_and(|value| value == "1")
}

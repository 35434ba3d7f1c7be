//! What a test needs of its machine. A test that lacks a program or root prints `not run` and passes, unless
//! `ROUTER_HOSTS_REQUIRE_ROOT_TESTS` is 1.

use std::env;
use std::io::{Write as _, stderr};
use std::path::PathBuf;

use crate::settings::is_set;

/// Whether these programs are installed; see [`met`].
#[track_caller]
pub fn programs(names: &[&str]) -> bool {
    let is_installed = |name: &&str| path_of(name).is_absolute();
    met(names.iter().all(is_installed), &names.join(" and "))
}

/// Returns `is_met`. If that is false, prints that the test needs `what`, or fails where all tests must run.
#[track_caller]
pub fn met(is_met: bool, what: &str) -> bool {
    met_if_required("ROUTER_HOSTS_REQUIRE_ROOT_TESTS", is_met, what)
}

/// As [`met`], for a need that another variable requires.
#[track_caller]
pub fn met_if_required(variable: &str, is_met: bool, what: &str) -> bool {
    if !is_met {
        assert!(
            !is_set(variable),
            "{variable} is set, and the test needs {what}"
        );
        // The test harness would capture `eprintln`, because the test passes.
        let mut console = stderr();
        writeln!(console, "not run: needs {what}").unwrap();
    }
    is_met
}

/// The path of a program; only its name if it is not installed. Servers are in directories that only root has in `PATH`.
pub(crate) fn path_of(name: &str) -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    let places = env::split_paths(&path).chain(["/usr/sbin".into(), "/sbin".into()]);
    let mut paths = places.map(|place| place.join(name));
    paths
        .find(|path| path.is_file())
        .unwrap_or_else(|| name.into())
}

//! Runs the fixed sequence of `--two-sites`.

#![cfg(target_os = "linux")]

use std::process::Command;

#[test]
fn a_site_that_is_cut_off_gets_its_own_server_and_leadership_comes_to_rest_at_the_witness() {
    let output = Command::new(env!("CARGO_BIN_EXE_sim"))
        .args(["--two-sites", "--seed", "1"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

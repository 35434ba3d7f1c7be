//! What the machine shows of `vip run` and its keepalived.

use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use std::path::PathBuf;
use std::{env, fs};

/// The directory with the files of `vip run` and of keepalived. OpenWrt has no `/run` before version 21.
pub const RUNTIME_DIRECTORY: &str = "/var/run/router-hosts-vip";

/// The path of keepalived, if it is installed.
pub fn keepalived() -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let directories = env::split_paths(&path).chain(["/usr/sbin".into()]);
    let mut paths = directories.map(|it| it.join("keepalived"));
    paths.find(|it| it.is_file())
}

/// Whether the keepalived of `vip run` runs.
pub fn is_running() -> bool {
    let text = fs::read_to_string(format!("{RUNTIME_DIRECTORY}/keepalived.pid"));
    let id = text
        .ok()
        .and_then(|text| Pid::from_raw(text.trim().parse::<i32>().ok()?.max(0)));
    id.is_some_and(|id| match fs::read_to_string(format!("/proc/{id}/comm")) {
        Ok(name) => name == "keepalived\n",
        // The unit of the node hides other processes.
        Err(_) => test_kill_process(id) != Err(Errno::SRCH),
    })
}

//! Runs the `unbound-checkconf` of a container in that container. Unbound ends if it reloads invalid settings.

use super::{PROGRAM, mounted::main_file};
use crate::resolver::container::table::inside;
use crate::system::run;
use publish::container::Container;
use reports::failure::Failure;
use std::env;

/// Fails if the container runs Unbound, and its checker rejects the settings.
pub(crate) fn check(container: &Container) -> Result<(), Failure> {
    let Some(words) = command(container) else {
        return Ok(());
    };
    let mut words = Vec::from_iter(words.iter().map(String::as_str));
    // Podman enters the container by itself, which the sandbox of the root service forbids. systemd sets the variable.
    if words.first() == Some(&"podman") && env::var_os("INVOCATION_ID").is_some() {
        words.splice(
            ..0,
            ["systemd-run", "--quiet", "--collect", "--wait", "--pipe"],
        );
    }
    run(&words).map_err(|failure| {
        failure.hint("correct the settings of Unbound, then run the command again")
    })
}

/// Whether the container runs an Unbound whose settings [`check`] cannot check. That Unbound must get no SIGHUP.
pub(crate) fn is_missing(container: &Container) -> bool {
    container.program == PROGRAM && command(container).is_none()
}

fn command(container: &Container) -> Option<[String; 5]> {
    if container.program != PROGRAM {
        return None;
    }
    let process = *container.processes().ok()?.first()?;
    let (engine, id) = process.container()?;
    // Many images have the binaries of Unbound outside their `PATH`.
    let checker = process
        .path("exe")
        .read_link()
        .ok()?
        .with_file_name("unbound-checkconf");
    if !inside(process, &checker).is_file() {
        return None;
    }
    let settings = main_file(process)?;
    Some(
        [
            engine,
            "exec",
            id.as_str(),
            checker.to_str()?,
            settings.to_str()?,
        ]
        .map(str::to_owned),
    )
}

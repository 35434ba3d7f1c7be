//! Whether the program runs in its own container image (ADR 82).

use std::env;
use std::path::Path;

use hosts::shell::SYSTEM_DIRECTORY;

/// The volume of the image. It takes the place of all directories of the system.
pub const IMAGE_DIRECTORY: &str = "/data";

/// dist/image.sh sets this variable.
pub fn is_image() -> bool {
    env::var_os("ROUTER_HOSTS_IMAGE").is_some()
}

/// The directory with the configurations of this machine's node and client.
pub fn system_directory() -> &'static Path {
    Path::new(if is_image() {
        IMAGE_DIRECTORY
    } else {
        SYSTEM_DIRECTORY
    })
}

//! The configuration file of a client, which has the same path as that of the earlier client.

use std::path::Path;

use client::endpoint::Endpoint;
use client::settings::{ConfigError, FileError, Settings};

use crate::round_trip::check_error;

/// Parses a configuration, and the address of a machine.
pub fn run(bytes: &[u8]) {
    if let Ok(own) = Endpoint::of_machine(&String::from_utf8_lossy(bytes)) {
        assert_eq!(own.to_string().parse::<Endpoint>().unwrap(), own);
    }
    match Settings::parse(Path::new("/etc/router-hosts/client.toml"), bytes) {
        Ok(settings) => {
            for node in &settings.server.value {
                // The client writes them into the file again.
                assert_eq!(node.to_string().parse::<Endpoint>().unwrap(), *node);
            }
            let paths = [&settings.cert, &settings.key, &settings.ca];
            for path in paths.into_iter().filter_map(|path| path.value.as_ref()) {
                assert!(path.is_absolute() || path.starts_with("~"));
            }
        }
        // It quotes a line of the file, which only the output escapes.
        Err(ConfigError::File {
            cause: FileError::Syntax(error),
            ..
        }) => assert!(!error.to_string().is_empty()),
        Err(error) => check_error(&error),
    }
}

//! Texts of checks and sites: an accepted one keeps its meaning when it is shown and parsed again, and its path cannot
//! change the form of an HTTP request.

use hosts::failover::{Probe, Site};
use hosts::limits::CHECK_PATH_CHARS_MAX;

use crate::round_trip::check_error;

/// Parses a text as a probe with its options, and as a site.
pub fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    match Probe::stored(text) {
        Ok(probe) => {
            assert_eq!(Probe::stored(&probe.to_string()).as_ref(), Ok(&probe));
            let [status, contains, host, send] = probe.option_texts();
            let sent = Probe::parse(&probe.request())
                .and_then(|probe| probe.with_options([&status, &contains, &host, &send]));
            assert_eq!(sent.as_ref(), Ok(&probe));
            assert!(host.bytes().all(|b| b.is_ascii_graphic()), "{host:?}");
            assert_ne!(probe.port(), 0);
            let path = probe.path().map_or("/", |path| path.as_str());
            assert!(path.starts_with('/') && path.len() <= CHECK_PATH_CHARS_MAX);
            assert!(path.bytes().all(|b| b > b' ' && b < 0x7f), "{path:?}");
        }
        Err(error) => check_error(&error),
    }
    match Site::parse(text) {
        Ok(site) => {
            assert_eq!(site.as_str(), text.to_lowercase());
            assert_eq!(Site::parse(site.as_str()), Ok(site));
        }
        Err(error) => check_error(&error),
    }
}

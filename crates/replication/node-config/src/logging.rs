//! Log output as text or JSON, to standard error or divided by level.

mod journal;
mod queue;

pub use queue::{DROPPED_LOG_LINES, Stream, flush, print, print_error};

use crate::config::{LogConfig, LogFormat};
use std::io::{self, IsTerminal as _};
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt;
use tracing_subscriber::layer::{Layer as _, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;

/// A part of a log filter that is neither a level nor `COMPONENT=LEVEL`.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "`{input}` is not a log level{}; use error, warn, info, debug, trace or off, or add the level of a component, \
     as in `info,openraft=warn`",
    nearest.map_or_else(String::new, |nearest| format!(" (did you mean `{nearest}`?)"))
)]
/// A log filter with an unknown level.
pub struct InvalidLevel {
    input: String,
    nearest: Option<&'static str>,
}

/// Logging cannot start.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StartError {
    /// `RUST_LOG` is invalid.
    #[error("the environment variable RUST_LOG is invalid")]
    Environment(#[source] InvalidLevel),
    /// `log.level` is invalid, because the configuration was not validated.
    #[error("log.level is invalid")]
    Configuration(#[source] InvalidLevel),
}

/// Where the log is written.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Streams {
    /// All events go to standard error.
    StandardError,
    /// Warnings and errors go to standard error, and other events to standard output.
    ByLevel,
}

/// Writes all events to `streams`, through a queue that never blocks. Call [`flush`] before the process ends.
///
/// `RUST_LOG` has priority over the configured level, unless it is empty. A plain level applies to this program.
/// openraft writes several lines a second while a peer is unreachable, so only its errors are logged, except at level
/// `debug` or with a level of its own (`info,openraft=warn`). A second call has no effect.
///
/// # Errors
/// The level is invalid.
pub fn start(log: &LogConfig, streams: Streams) -> Result<(), StartError> {
    let filter = match std::env::var_os("RUST_LOG").filter(|level| !level.is_empty()) {
        Some(level) => filter(&level.to_string_lossy()).map_err(StartError::Environment)?,
        None => filter(&log.level).map_err(StartError::Configuration)?,
    };
    let lines = fmt::layer()
        .with_writer(queue::EventWriter::new(streams))
        // Such a report would go directly to standard error, which may block.
        .log_internal_errors(false)
        .with_ansi(io::stderr().is_terminal());
    let lines = match log.format {
        LogFormat::Text => lines.boxed(),
        LogFormat::Json => lines.json().flatten_event(true).boxed(),
    };
    // This fails only at a second call; the first configuration stays active.
    let _already_started = tracing_subscriber::registry()
        .with(lines)
        .with(filter)
        .try_init();
    Ok(())
}

/// Parses a log filter: a level, or levels of components, separated by commas.
///
/// # Errors
/// The first invalid part. `tracing` would accept any word as the name of a component, so a typing error in the level
/// would silence the node.
pub(crate) fn filter(level: &str) -> Result<Targets, InvalidLevel> {
    let parts: Vec<&str> = level.split(',').map(str::trim).collect();
    let mut targets = Targets::new();
    let mut components = Vec::new();
    for input in &parts {
        let (part, level) = match input.split_once('=') {
            Some((part, level)) => (Some(part.trim()), level.trim()),
            None => (None, *input),
        };
        let level = parse(level)?;
        targets = match part {
            Some("") => return Err(invalid(input)),
            Some(part) => {
                components.push((part, level));
                targets
            }
            None => targets.with_default(level),
        };
        let own = [LevelFilter::ERROR, LevelFilter::WARN, LevelFilter::INFO];
        if part.is_none() && parts.len() == 1 && own.contains(&level) {
            targets = targets.with_target("openraft", LevelFilter::ERROR);
        }
    }
    // `node` and `node::probes` both name the crate `probes`: the longer one decides, so it comes last.
    components.sort_by_key(|(part, _)| part.len());
    for (part, level) in components {
        targets = targets.with_targets(crates_of(part).into_iter().map(|name| (name, level)));
    }
    Ok(targets)
}

/// The targets that log for a component. `node` and its former modules include the code that has moved to other crates,
/// so that existing filters keep their meaning.
fn crates_of(part: &str) -> Vec<String> {
    let mut targets = vec![part.to_owned()];
    if part == "node" {
        targets.extend(BELOW_NODE.map(str::to_owned));
    } else if let Some(module) = part.strip_prefix("node::") {
        for (old, new) in MOVED {
            match module.strip_prefix(old) {
                Some(rest) => targets.push(format!("{new}{rest}")),
                None if old.starts_with(module) => targets.push(new.to_owned()),
                None => {}
            }
        }
    }
    targets
}

/// The crates that log as `node`. A target is a prefix, so `node` itself includes `node_config`.
const BELOW_NODE: [&str; 8] = [
    "cluster",
    "dns_server",
    "membership",
    "monitoring",
    "probes",
    "publish",
    "resolving",
    "vip",
];

/// The former modules of `node` that log, and their targets.
const MOVED: [(&str, &str); 18] = [
    ("alarms", "monitoring::alarms"),
    ("alarms::hooks", "monitoring::alarms::hook_task"),
    ("certificates", "membership::certificates"),
    ("config", "node_config::config"),
    ("data_dir", "node_config::data_dir"),
    ("dns", "dns_server"),
    ("formation", "membership::formation"),
    ("join", "membership::join"),
    ("leases", "resolving::leases"),
    ("membership", "membership::members"),
    ("own_changes", "probes::own_changes"),
    ("probes", "probes"),
    ("recovery", "membership::recovery"),
    ("resolver", "resolving::resolver"),
    ("server::parking", "resolving::parking"),
    ("server::saved_hosts", "membership::saved_hosts"),
    ("setup", "membership::setup"),
    ("vip", "vip"),
];

const LEVELS: [&str; 6] = ["error", "warn", "info", "debug", "trace", "off"];

fn parse(input: &str) -> Result<LevelFilter, InvalidLevel> {
    let known = LEVELS
        .into_iter()
        .find(|level| level.eq_ignore_ascii_case(input));
    let level = known.and_then(|level| level.parse().ok());
    level.ok_or_else(|| invalid(input))
}

fn invalid(input: &str) -> InvalidLevel {
    const NEAR: f64 = 0.7;
    let spelled = input.to_ascii_lowercase();
    let nearest = LEVELS
        .into_iter()
        .map(|level| (strsim::jaro_winkler(&spelled, level), level))
        .filter(|(score, _)| *score >= NEAR)
        .max_by(|(a, _), (b, _)| a.total_cmp(b));
    InvalidLevel {
        input: input.to_owned(),
        nearest: nearest.map(|(_, level)| level),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;

    #[test]
    fn a_misspelt_level_is_refused_with_the_nearest_one() {
        for (text, input, nearest) in [
            ("inof", "inof", Some("info")),
            ("Debgu", "Debgu", Some("debug")),
            ("warning", "warning", Some("warn")),
            ("info,openraft=wran", "wran", Some("warn")),
            ("info,openraft", "openraft", None),
            ("", "", None),
            ("info,", "", None),
            ("=info", "=info", Some("info")),
        ] {
            let error = filter(text).unwrap_err();
            assert_eq!((error.input.as_str(), error.nearest), (input, nearest));
        }
        assert!(
            filter("inof")
                .unwrap_err()
                .to_string()
                .contains("did you mean `info`?")
        );
    }

    /// openraft warns at each heartbeat to a third vote that is free.
    #[test]
    fn openraft_warnings_are_hidden_at_level_info() {
        let filter = filter("info").unwrap();
        for target in ["openraft::core::heartbeat::worker", "openraft::replication"] {
            assert!(!filter.would_enable(target, &Level::WARN), "{target}");
            assert!(filter.would_enable(target, &Level::ERROR), "{target}");
        }
    }

    #[test]
    fn a_former_module_of_node_names_its_new_target() {
        for (module, target, other) in [
            ("probes", "probes::judge", "dns_server"),
            ("dns::port", "dns_server::port", "dns_server::udp"),
            ("membership", "membership::members", "membership::join"),
            ("server", "resolving::parking", "resolving::leases"),
        ] {
            let filter = filter(&format!("node::{module}=debug,node=info")).unwrap();
            assert!(filter.would_enable(target, &Level::DEBUG), "{target}");
            assert!(!filter.would_enable(other, &Level::DEBUG), "{other}");
            assert!(filter.would_enable(other, &Level::INFO), "{other}");
        }
    }

    #[test]
    fn levels_and_levels_of_components_are_accepted() {
        for (text, node, openraft) in [
            ("info", Some(Level::INFO), Some(Level::ERROR)),
            ("WARN", Some(Level::WARN), Some(Level::ERROR)),
            ("debug", Some(Level::DEBUG), Some(Level::DEBUG)),
            ("off", None, None),
            ("info, openraft=warn", Some(Level::INFO), Some(Level::WARN)),
            ("node=trace", Some(Level::TRACE), None),
        ] {
            let filter = filter(text).unwrap();
            for (target, most) in [
                ("node", node),
                ("cluster::leader", node),
                ("monitoring::peer_monitor", node),
                ("publish", node),
                ("membership::join", node),
                ("node_config::data_dir", node),
                ("probes::judge", node),
                ("dns_server", node),
                ("openraft", openraft),
            ] {
                for level in [Level::ERROR, Level::WARN, Level::INFO, Level::DEBUG] {
                    assert_eq!(
                        filter.would_enable(target, &level),
                        most.is_some_and(|most| level <= most),
                        "{text}: {target} {level}"
                    );
                }
            }
        }
    }
}

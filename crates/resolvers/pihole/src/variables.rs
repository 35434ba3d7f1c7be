//! The environment variables that fix settings of a Pi-hole in a container.
//!
//! pihole.toml marks such a setting only if it differs from the default, so only the process shows an empty variable.

use crate::ComposeVariable;

/// The names of the variables of Pi-hole's process.
#[derive(Default)]
pub struct Variables(Vec<String>);

impl Variables {
    /// Reads the format of /proc/PID/environ.
    pub fn parse(environment: &str) -> Self {
        let variables = environment
            .split('\0')
            .filter_map(|variable| variable.split_once('='));
        Self(variables.map(|(name, _)| name.to_owned()).collect())
    }

    /// Whether one of them fixes a setting such as `dns.hosts`. Pi-hole ignores their case.
    pub fn fix(&self, setting: &str) -> bool {
        let wanted = ComposeVariable::name_of(setting);
        self.0.iter().any(|name| name.eq_ignore_ascii_case(&wanted))
    }
}

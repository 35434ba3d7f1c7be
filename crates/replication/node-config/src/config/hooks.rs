//! The table `[hooks]`: commands that run after a publication, and for alarms.
//!
//! A command is one line for `/bin/sh`, as in the earlier single-server version. It receives its data in environment
//! variables; nothing is inserted into its text.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Deserialize;

use super::{Check, ConfigError};
use crate::limits::{ALARM_AFTER, ALARM_AFTER_MAX};
use publish::hooks::{Event, Hook};
use publish::limits;

/// A hook for alarms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlarmHook {
    /// Its name, command and timeout.
    pub hook: Hook,
    /// How long a problem lasts before the hook runs.
    pub after: Duration,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct HooksTable {
    #[serde(with = "humantime_serde")]
    default_timeout: Duration,
    on_success: Vec<HookTable>,
    on_failure: Vec<HookTable>,
    on_alarm: Vec<AlarmTable>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct HookTable {
    name: String,
    command: String,
    #[serde(default, with = "humantime_serde")]
    timeout: Option<Duration>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AlarmTable {
    name: String,
    command: String,
    #[serde(default, with = "humantime_serde")]
    timeout: Option<Duration>,
    #[serde(default, with = "humantime_serde")]
    after: Option<Duration>,
}

impl Default for HooksTable {
    fn default() -> Self {
        Self {
            default_timeout: limits::HOOK_TIME,
            on_success: Vec::new(),
            on_failure: Vec::new(),
            on_alarm: Vec::new(),
        }
    }
}

impl Check<'_> {
    /// Returns the hooks of the hosts file and those for alarms.
    pub(super) fn hooks(
        &self,
        tables: HooksTable,
    ) -> Result<(Vec<Hook>, Vec<AlarmHook>), ConfigError> {
        let HooksTable {
            default_timeout,
            on_success,
            on_failure,
            on_alarm,
        } = tables;
        if let Err(message) = hook_time(default_timeout) {
            return Err(self.invalid("hooks.default_timeout", message));
        }
        let mut names = BTreeSet::new();
        let mut hooks = Vec::with_capacity(on_success.len() + on_failure.len());
        for (key, event, tables) in [
            ("hooks.on_success", Event::Success, on_success),
            ("hooks.on_failure", Event::Failure, on_failure),
        ] {
            self.hook_count(key, tables.len())?;
            for table in tables {
                hooks.push(self.hook(key, event, table, default_timeout, &mut names)?);
            }
        }
        let key = "hooks.on_alarm";
        self.hook_count(key, on_alarm.len())?;
        let mut alarm_hooks = Vec::with_capacity(on_alarm.len());
        for table in on_alarm {
            let AlarmTable {
                name,
                command,
                timeout,
                after,
            } = table;
            let table = HookTable {
                name,
                command,
                timeout,
            };
            let hook = self.hook(key, Event::Alarm, table, default_timeout, &mut names)?;
            let after = after.unwrap_or(ALARM_AFTER);
            if after > ALARM_AFTER_MAX {
                let message = format!("`{}`: `after` must be at most 1day", hook.name);
                return Err(self.invalid(key, message));
            }
            alarm_hooks.push(AlarmHook { hook, after });
        }
        Ok((hooks, alarm_hooks))
    }

    fn hook_count(&self, key: &'static str, count: usize) -> Result<(), ConfigError> {
        if count <= limits::HOOKS_MAX {
            return Ok(());
        }
        let message = format!(
            "at most {} hooks; combine some of them in a script",
            limits::HOOKS_MAX
        );
        Err(self.invalid(key, message))
    }

    /// Checks one hook, and adds its name to those in use.
    fn hook(
        &self,
        key: &'static str,
        event: Event,
        table: HookTable,
        default_timeout: Duration,
        names: &mut BTreeSet<String>,
    ) -> Result<Hook, ConfigError> {
        let HookTable {
            name,
            command,
            timeout,
        } = table;
        if name.is_empty() || name.len() > 64 || !name.bytes().all(|b| b.is_ascii_graphic()) {
            let message = format!(
                "`{name}` is not a valid name for a hook: use 1 to 64 visible ASCII characters without \
                    spaces"
            );
            return Err(self.invalid(key, message));
        }
        if command.trim().is_empty() || command.contains('\0') {
            let message = format!(
                "`{name}`: the command must be a line for /bin/sh, not empty and without NUL"
            );
            return Err(self.invalid(key, message));
        }
        if command.len() > limits::HOOK_COMMAND_BYTES_MAX {
            let most = limits::HOOK_COMMAND_BYTES_MAX;
            let message = format!("`{name}`: a command has at most {most} bytes; run a script");
            return Err(self.invalid(key, message));
        }
        let timeout = hook_time(timeout.unwrap_or(default_timeout))
            .map_err(|message| self.invalid(key, format!("`{name}`: {message}")))?;
        if !names.insert(name.clone()) {
            let message = format!("`{name}`: a hook's name must be unique");
            return Err(self.invalid(key, message));
        }
        Ok(Hook {
            timeout,
            name,
            event,
            command: command.into(),
        })
    }
}

fn hook_time(time: Duration) -> Result<Duration, String> {
    let bounds = limits::HOOK_TIME_MIN..=limits::HOOK_TIME_MAX;
    if bounds.contains(&time) {
        return Ok(time);
    }
    let (least, most) = bounds.into_inner();
    Err(format!("a timeout must be {least:?} to {most:?}"))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{GOOD, parse};
    use super::*;

    fn hooks(text: &str) -> Result<Vec<Hook>, String> {
        parse(&format!("{GOOD}\n{text}")).map(|config| config.hooks)
    }

    fn alarm_hooks(text: &str) -> Result<Vec<AlarmHook>, String> {
        parse(&format!("{GOOD}\n{text}")).map(|config| config.alarm_hooks)
    }

    fn hook(name: &str, event: Event, command: &str, timeout: Duration) -> Hook {
        Hook {
            name: name.into(),
            event,
            command: command.into(),
            timeout,
        }
    }

    #[test]
    fn there_are_no_hooks_by_default() {
        assert_eq!(hooks("").unwrap(), []);
    }

    #[test]
    fn every_key_has_an_effect() {
        let text = r#"
            [hooks]
            default_timeout = "5s"
            [[hooks.on_success]]
            name = "reload"
            command = "kill -HUP 1"
            [[hooks.on_success]]
            name = "slow"
            command = "sh ${HERE} $THERE"
            timeout = "2m"
            [[hooks.on_failure]]
            name = "alarm"
            command = "logger no"
        "#;
        assert_eq!(
            hooks(text).unwrap(),
            [
                hook(
                    "reload",
                    Event::Success,
                    "kill -HUP 1",
                    Duration::from_secs(5)
                ),
                // Variables in a command are expanded by the shell.
                hook(
                    "slow",
                    Event::Success,
                    "sh ${HERE} $THERE",
                    Duration::from_secs(120)
                ),
                hook("alarm", Event::Failure, "logger no", Duration::from_secs(5)),
            ]
        );
        let default = hooks(&text.replace("default_timeout = \"5s\"", "")).unwrap();
        assert_eq!(default.first().unwrap().timeout, Duration::from_secs(30));
    }

    #[test]
    fn an_alarm_hook_has_the_same_keys_and_a_delay() {
        let text = r#"
            [hooks]
            default_timeout = "5s"
            [[hooks.on_alarm]]
            name = "mail"
            command = "mail.sh ${TO}"
            [[hooks.on_alarm]]
            name = "soon"
            command = "true"
            timeout = "1s"
            after = "0s"
        "#;
        let alarm = |name, command, seconds, after| AlarmHook {
            hook: hook(name, Event::Alarm, command, Duration::from_secs(seconds)),
            after,
        };
        assert_eq!(
            alarm_hooks(text).unwrap(),
            [
                alarm("mail", "mail.sh ${TO}", 5, Duration::from_secs(120)),
                alarm("soon", "true", 1, Duration::ZERO),
            ]
        );
        assert_eq!(hooks(text).unwrap(), []);
    }

    /// A hook whose `command` and all that follows it is `rest`.
    fn one(name: &str, rest: &str) -> String {
        format!("[[hooks.on_success]]\nname = \"{name}\"\ncommand = \"{rest}\n")
    }

    #[test]
    fn values_at_the_limits_are_accepted() {
        let most: String = (0..limits::HOOKS_MAX)
            .map(|n| one(&n.to_string(), "true\""))
            .collect();
        for text in [
            most,
            one(&"n".repeat(64), "true\""),
            one(
                "a",
                &format!("{}\"", "x".repeat(limits::HOOK_COMMAND_BYTES_MAX)),
            ),
            one("a", "true\"\ntimeout = \"100ms\""),
            one("a", "true\"\ntimeout = \"10m\""),
        ] {
            assert!(!hooks(&text).unwrap().is_empty(), "{text}");
        }
    }

    #[test]
    fn every_error_names_its_key() {
        let long = format!("{}\"", "x".repeat(limits::HOOK_COMMAND_BYTES_MAX + 1));
        for (text, words) in [
            (
                "[hooks]\ndefault_timeout = \"1ms\"".into(),
                "hooks.default_timeout: a timeout must be 100ms to 600s",
            ),
            (
                "[hooks]\non_sucess = []".into(),
                "did you mean `on_success`",
            ),
            (one("", "true\""), "1 to 64 visible"),
            (one(&"n".repeat(65), "true\""), "1 to 64 visible"),
            (one("a b", "true\""), "1 to 64 visible"),
            (
                one("a", " \""),
                "hooks.on_success: `a`: the command must be",
            ),
            (one("a", "\\u0000\""), "the command must be"),
            (one("a", &long), "at most 4096 bytes"),
            (
                one("a", "true\"\ntimeout = \"11m\""),
                "hooks.on_success: `a`: a timeout must be 100ms to 600s",
            ),
            (
                one("a", "true\"\ntimout = \"1m\""),
                "did you mean `timeout`",
            ),
            (
                one("a", "true\"").repeat(2),
                "`a`: a hook's name must be unique",
            ),
            (
                format!(
                    "{}{}",
                    one("a", "true\""),
                    one("a", "true\"").replace("success", "failure")
                ),
                "hooks.on_failure: `a`: a hook's name must be unique",
            ),
            (
                (0..=limits::HOOKS_MAX)
                    .map(|n| one(&n.to_string(), "true\""))
                    .collect(),
                "at most 16 hooks",
            ),
            (one("a", "true\"\nafter = \"1s\""), "unknown field `after`"),
            (
                one("a", "true\"\nafter = \"25h\"").replace("success", "alarm"),
                "hooks.on_alarm: `a`: `after` must be at most 1day",
            ),
            (
                one("a", "true\"\naftr = \"1s\"").replace("success", "alarm"),
                "did you mean `after`",
            ),
            (
                one("a", "true\"") + &one("a", "true\"").replace("success", "alarm"),
                "hooks.on_alarm: `a`: a hook's name must be unique",
            ),
            (
                (0..=limits::HOOKS_MAX)
                    .map(|n| one(&n.to_string(), "true\"").replace("success", "alarm"))
                    .collect(),
                "hooks.on_alarm: at most 16 hooks",
            ),
        ] {
            let error = hooks(&text).unwrap_err();
            assert!(error.contains(words), "{text}: {error}");
        }
    }
}

//! Runs `router-hosts alarm`: tests the alarm hooks of a node.

use super::config::node_file::load;
use super::machine::own_node::config_path;
use crate::args::Alarm;
use crate::output::AlarmTested;
use client::command::in_one_thread;
use client::output::Output;
use client::settings::Settings;
use publish::hooks::by_hand;
use reports::failure::{Failure, reasons};

/// Runs all alarm hooks of the named node, else of the one on this machine.
pub(super) fn run(
    Alarm::Test { node }: Alarm,
    settings: &Settings,
    output: &Output,
) -> Result<(), Failure> {
    let path = node.or_else(|| config_path(settings));
    let path = path.ok_or_else(|| {
        Failure::usage("this user has no node: run the command with sudo on a node, or name its configuration with --node")
    })?;
    let config = load(&path)?;
    if config.alarm_hooks.is_empty() {
        let path = path.display();
        return Err(Failure::usage(format!(
            "{path} has no alarm hook: add a table [[hooks.on_alarm]]"
        )));
    }
    let (mut hooks, mut failed) = (Vec::new(), Vec::new());
    in_one_thread(async {
        for hook in config.alarm_hooks.iter().map(|alarm| &alarm.hook) {
            match by_hand::test_alarm(hook, &config.name).await {
                Ok(()) => hooks.push(hook.name.clone()),
                Err(why) => failed.push(format!("the hook `{}` failed: {why}", hook.name)),
            }
        }
        Ok(())
    })?;
    match failed.is_empty() {
        true => output.report(&AlarmTested { hooks }),
        false => Err(Failure::of(reasons::HOOK_FAILED, failed.join("; "))),
    }
}

//! Tests from a standby whether the virtual IP accepts TCP connections.
//!
//! A connection that reaches Pi-hole while it restarts itself can leave it without DNS (ADR 82). So the test is rare, and
//! waits until the holder's resolver has been left alone for 10 s. A round takes 2 s.

use proto::cluster::{NodeStatus, resolver_check};
use std::net::IpAddr;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::timeout;

#[derive(Debug, Default)]
pub(crate) struct TcpTest {
    /// The virtual IP, if this round must connect to it.
    due: Option<IpAddr>,
    activity: Activity,
    /// The rounds in a row in which the activity has not changed.
    quiet_rounds: u8,
    /// The connections that have failed in a row.
    misses: u8,
    /// The rounds until the next connection.
    pause: u8,
}

/// The numbers that change when the resolver of the holder is reloaded or gets new settings.
#[derive(Debug, Default, PartialEq, Eq)]
struct Activity {
    holder: u64,
    revision: u64,
    hook_runs: u64,
    settings_changes: u64,
}

impl TcpTest {
    /// Begins a round. `address` is the virtual IP while it answers this standby over UDP.
    pub(crate) fn plan(
        &mut self,
        address: Option<IpAddr>,
        holder: Option<&NodeStatus>,
        revision: u64,
    ) {
        let check = holder.and_then(|node| node.resolver.as_ref());
        let hooks = holder.iter().flat_map(|node| &node.hooks);
        let activity = Activity {
            holder: holder.map_or(0, |node| node.id),
            revision,
            hook_runs: hooks.map(|hook| hook.runs).fold(0, u64::wrapping_add),
            settings_changes: check.map_or(0, |check| check.settings_changes),
        };
        if address.is_none() || activity.holder != self.activity.holder {
            // The last result may be that of another machine.
            self.misses = 0;
            self.pause = 0;
        }

        let is_checking =
            check.is_some_and(|check| check.state() == resolver_check::State::Checking);
        if address.is_none() || is_checking || activity != self.activity {
            self.quiet_rounds = 0;
        } else {
            self.quiet_rounds = self.quiet_rounds.saturating_add(1);
        }
        self.activity = activity;

        self.pause = self.pause.saturating_sub(1);
        let is_due = self.pause == 0 && self.quiet_rounds >= QUIET_ROUNDS;
        self.due = if is_due { address } else { None };
    }

    /// Connects if that is due. A connection without a query is in no statistics of the resolver.
    pub(crate) async fn connect(&mut self) {
        if let Some(ip) = self.due.take() {
            let connected = timeout(CONNECT_TIME, TcpStream::connect((ip, 53))).await;
            self.note(matches!(connected, Ok(Ok(_))));
        }
    }

    fn note(&mut self, has_connected: bool) {
        if has_connected {
            self.misses = 0;
            self.pause = PAUSE_ROUNDS;
        } else {
            self.misses = self.misses.saturating_add(1);
        }
    }

    pub(crate) const fn has_failed(&self) -> bool {
        self.misses >= MISSES
    }
}

const QUIET_ROUNDS: u8 = 5;

/// The rounds after a success: 5 minutes.
const PAUSE_ROUNDS: u8 = 150;

/// The failures in a row that count. A move of the address, or a claim, is over sooner.
const MISSES: u8 = 4;

const CONNECT_TIME: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{Hook, ResolverCheck};

    /// The rounds with a connection, among 320, if the holder has `change` in round 153.
    fn connections(change: fn(&mut NodeStatus)) -> Vec<u32> {
        let mut holder = NodeStatus {
            id: 1,
            hooks: vec![Hook::default()],
            resolver: Some(ResolverCheck::default()),
            ..NodeStatus::default()
        };
        let mut test = TcpTest::default();
        let mut rounds = Vec::new();
        for round in 0..320 {
            if round == 153 {
                change(&mut holder);
            }
            test.plan(Some([10, 0, 0, 53].into()), Some(&holder), holder.revision);
            if test.due.is_some() {
                test.note(true);
                rounds.push(round);
            }
        }
        rounds
    }

    #[test]
    fn a_quiet_holder_gets_one_connection_in_five_minutes() {
        assert_eq!(connections(|_| {}), [5, 155, 305]);
    }

    #[test]
    fn no_connection_follows_a_change_a_reload_or_new_settings_within_ten_seconds() {
        let changes: [fn(&mut NodeStatus); 3] = [
            |holder| holder.revision += 1,
            |holder| holder.hooks[0].runs += 1,
            |holder| holder.resolver.as_mut().unwrap().settings_changes += 1,
        ];
        for change in changes {
            assert_eq!(connections(change), [5, 158, 308]);
        }
    }
}

//! Watches the metadata of the files from which the resolver answers, so that the check asks as soon as one changes.
//!
//! The files only say which names to ask and which file to name. The answers decide whether something is wrong.

use super::{LIVENESS, Machine, ResolverCheck, SilentContainer};
use dns::check::Path;
use dns::compare::NAMES_MAX;
use dns::own_lines::{Claim, OwnLine};
use dns::samples::Hosts;
use hosts::{Hostname, Names, RecordName, sort};
use publish::resolver_settings::foreign::Entries;
use publish::resolver_settings::start_time;
use publish::tick;
use publish::{readable, root};
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;

use std::mem;
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::task::JoinError;

impl ResolverCheck {
    /// Notifies `files_read` after each look. Never returns, unless a thread panics.
    pub(super) async fn watch_files(
        &self,
        machine: &Machine,
        files_read: &Notify,
    ) -> Result<(), JoinError> {
        let (queries, mut entries) = (&self.comparer.queries, Entries::default());
        let mut last_start = None;
        let mut last_shared = None;
        loop {
            tick(self.comparer.work, LIVENESS).await;
            // Without the root service, a file that is out of reach would seem empty.
            if root::is_absent() {
                files_read.notify_one();
                continue;
            }
            let (found, own) = (
                self.comparer.settings.borrow().clone(),
                machine.files.clone(),
            );
            let short_names = self.comparer.short_names();
            // The rows of a shared list are the cluster's, and its own report has those that are not.
            let shared = crate::sharing::generated_file(machine.shared_list.borrow().as_ref());
            if mem::replace(&mut last_shared, shared) != shared {
                entries = Entries::default();
            }
            let look = move || {
                let start = found.as_ref().and_then(|it| start_time(&it.settings));
                let is_changed = entries.update(found, own.values().cloned());
                if let Some(shared) = shared {
                    entries
                        .all
                        .retain(|line| !line.place.file.ends_with(shared));
                }
                let modes = own.into_iter().filter_map(|(path, file)| {
                    let mode = readable::status(&file).ok()?.mode;
                    (mode & 0o004 == 0).then(|| ((path, file.display().to_string()), mode))
                });
                (entries, is_changed, start, sort::map(modes))
            };
            let (is_changed, start, modes);
            (entries, is_changed, start, modes) = run_blocking(self.comparer.work, look).await?;
            // The task for the local data reads the lines of Unbound.
            let has_new_lines = is_changed
                && self.comparer.paths.hosts == Hosts::File
                && self.set_own_lines(&entries.all);
            let has_restarted = mem::replace(&mut last_start, start) != start;
            // A restart can be too short for the check, and long enough to fail a hook.
            if has_restarted && self.has_failed_hook() {
                self.run_hooks.notify_one();
            }
            if has_restarted || has_new_lines {
                self.state.send_modify(|state| state.settings_changes += 1);
                queries.ask_all();
            }
            // A file that only its owner reads fails at the next reload, which changes no metadata.
            if is_changed || modes.values().any(|mode| mode & 0o040 == 0) {
                queries.again.notify_one();
            }
            if modes.len() < self.state.borrow().unreadable.len() {
                self.run_hooks.notify_one();
            }
            let unreadable = modes.into_keys().collect();
            self.state.send_modify(|state| {
                state.unreadable = unreadable;
                state.short_name_domains = short_names.domains().map(str::to_owned).collect();
                state.short_name_options = short_names.options();
            });
            files_read.notify_one();
            self.note_suspects().await?;
            self.note_overridden_zone();
            self.note_silent_container(machine).await?;
        }
    }

    /// Finds the container to restart while its resolver does not reply, or a cause that no restart removes.
    async fn note_silent_container(&self, machine: &Machine) -> Result<(), JoinError> {
        let mut found = None;
        let mut cause = None;
        if self.is_silent()
            && let Some(container) = machine.container.clone()
        {
            let settings = self.comparer.settings.borrow().clone();
            let asked = self.state.borrow().address.ip();
            let find = move || {
                let silent = SilentContainer::find(&container, asked)?;
                let cause = settings.and_then(|found| silent.cause(&found));
                Some((silent.engine_and_id(), cause))
            };
            (found, cause) = run_blocking(self.comparer.work, find)
                .await?
                .unwrap_or_default();
        }
        if let Some((_, id)) = &mut found {
            id.truncate(SHORT_ID_CHARS);
        }
        self.state.send_modify(|state| {
            state.container = found;
            state.set_cause(Path::Resolver, cause);
        });
        Ok(())
    }

    /// Returns whether the user's lines have changed. The node's second file changes with each lease.
    fn set_own_lines(&self, lines: &[OwnLine]) -> bool {
        let before = mem::replace(&mut *self.comparer.queries.own_lines.lock(), lines.into());
        let is_of_user =
            |line: &&OwnLine| self.comparer.second_file.as_deref() != Some(&line.place.file);
        // A line below the node's block in a hosts file gets another number with each host.
        let meaning = |line: &OwnLine| (line.name.clone(), line.claim);
        let [before, now] =
            [&*before, lines].map(|lines| lines.iter().filter(is_of_user).map(meaning));
        before.ne(now)
    }

    /// Has the names compared that have become suspects, or are none any more.
    async fn note_suspects(&self) -> Result<(), JoinError> {
        let queries = &self.comparer.queries;
        let (written, lines) = (
            self.written.borrow().clone(),
            Arc::clone(&queries.own_lines.lock()),
        );
        let second_file = self.comparer.second_file.clone();
        let find =
            move || written.map(|file| suspects(&lines, second_file.as_deref(), &file.names));
        let suspects = run_blocking(self.comparer.work, find)
            .await?
            .unwrap_or_default();
        let before = mem::replace(&mut *queries.suspects.lock(), suspects.clone());
        if before != suspects {
            let names = suspects.into_iter().chain(before).collect();
            queries.wanted.send_modify(|it| it.add(names));
        }
        Ok(())
    }

    /// Of two lines for one zone, Unbound takes the later one. `dns connect` cannot help if that is the user's.
    fn note_overridden_zone(&self) {
        let mut zones = self
            .comparer
            .zones
            .iter()
            .filter_map(|zone| zone.as_str().parse::<RecordName>().ok());
        let line = zones.find_map(|zone| self.comparer.overriding_line(&zone));
        self.state
            .send_modify(|state| state.set_cause(Path::Secondary, line.map(|it| it.difference())));
    }
}

/// The first names of the cluster to which a line of the user gives another address.
fn suspects(
    lines: &[OwnLine],
    second_file: Option<&std::path::Path>,
    names: &Names,
) -> BTreeSet<RecordName> {
    let of_user = lines
        .iter()
        .filter(|line| second_file != Some(&*line.place.file));
    let suspects = of_user.filter_map(|line| {
        let Claim::Address(ip) = line.claim else {
            return None;
        };
        let name = RecordName::from(Hostname::parse(&line.name).ok()?);
        let data = names.data(&name);
        let mut own = data.iter().filter_map(hosts::Data::address);
        (!data.is_empty() && own.all(|it| it.ip() != ip)).then_some(name)
    });
    suspects.take(NAMES_MAX).collect()
}

/// The part of an id that `docker ps` shows.
const SHORT_ID_CHARS: usize = 12;

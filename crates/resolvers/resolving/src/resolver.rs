//! The resolver check: a task that asks the resolver of this machine after each write of the hosts file.
//!
//! `dns::check` and `dns::samples` select the names and judge the answers; this task decides when to ask. Each attempt
//! samples every path that carries names. The task repeats a failed attempt after 50 ms, doubling to 5 s. When idle, it
//! tests the port every 2 s and asks every 30 s. A path that has failed for 5 s is reported, and the hooks run again unless the resolver is silent. A single
//! name that is wrong for 5 s ends its round instead, and fails only the waits for its own change. A long delivery
//! to Unbound prolongs both times.

mod address_lines;
mod all_names;
mod ask;
pub mod compare;
mod delivery;
mod differences;
mod examine;
mod files;
mod followed_host;
mod forecast;
mod lan_check;
mod left_over;
mod local_data;
mod local_service;
mod machine;
mod port_reach;
mod presence;
mod reloads;
mod report;
mod router;
mod runtime_names;
mod site_settings;
#[cfg(test)]
mod tests;
mod transport;
mod unbound_answers;
mod unqueried;
mod unshared;

pub(crate) use ask::ask_as;
pub use ask::{NoAnswer, ask, unique_name};
pub use examine::Conflicts;
pub use local_data::LocalDataWriter;
pub use local_service::SilentContainer;
pub use machine::Machine;
pub use presence::Presence;
pub use site_settings::forwards_back;
pub use transport::permitted_address;

use cluster::backoff::Backoff;
use compare::{Comparer, options};
use differences::Wanted;
use dns::check::{Ask, Check, Path, asked};
use dns::compare::{Compared, followed};
use dns::query::Answer;
use dns::samples::{Hosts, Sample};
use findings::faults::resolver::Symptom;
use futures::future::{join, try_join4};
use hosts::{Hostname, RecordType, Revision, sort};
use monitoring::resolver::{ResolverState, Wrong};
use proto::concurrent::join_all;
use publish::Written;
use publish::hooks::{Event, HookReport, HookResult};
use publish::limits::{HOOK_REPEAT, HOOK_REPEAT_MAX};
use publish::tick;
use raft_store::blocking::run_blocking;
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::mem;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::JoinError;
use tokio::time::{Instant, sleep_until};

/// The pauses before the attempts of a round. The hooks run in the first one. The longest one is the time until a
/// repaired resolver is noticed.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(5));

/// The pauses between runs of the hooks while a path fails.
const HOOK_PAUSES: Backoff = Backoff::new(HOOK_REPEAT, HOOK_REPEAT_MAX);

/// How long answers may be wrong: hooks rest for 1 s, and dnsmasq reads 100,000 lines in up to 2 s. The second file
/// has twice the time, because it is written up to 5 s after a lease.
const GRACE: Duration = Duration::from_secs(5);

/// How long a router that forwards may keep the answer from before a change: the default TTL.
const CACHE_TIME: Duration = Duration::from_secs(60);

/// The pause between two rounds without a change. Pi-hole logs each query.
const IDLE: Duration = Duration::from_secs(30);

/// How long rounds without a change leave out the samples of leases that were right.
const LEASES_IDLE: Duration = Duration::from_hours(1);

/// The pause between two tests whether the resolver runs.
pub(crate) const LIVENESS: Duration = Duration::from_secs(2);

/// The task.
pub struct ResolverCheck {
    /// Compares the answers of the resolver with the hosts.
    pub comparer: Arc<Comparer>,
    /// The content of the hosts file, from the publisher.
    pub written: watch::Receiver<Option<Written>>,
    /// Receives the results of the check.
    pub state: watch::Sender<ResolverState>,
    /// Makes the hooks for a written file run again.
    pub run_hooks: Arc<Notify>,
    /// The results of the hooks.
    pub hook_reports: watch::Receiver<Vec<HookReport>>,
    /// False for a secondary on a node without `[resolver]`: its serials decide which revision it answers.
    pub samples_paths: bool,
    /// `None` if the machine is simulated.
    pub machine: Option<Machine>,
}

/// The state of the task between its attempts.
struct Rounds<'a> {
    task: &'a ResolverCheck,
    written: watch::Receiver<Option<Written>>,
    wanted: &'a watch::Sender<Wanted>,
    check: Check,
    /// The paths that have failed in the last attempt, each with the first of the attempts that it has failed in a row.
    failing: BTreeMap<Path, Instant>,
    /// The same time for the single names of the open round.
    differing: Option<Instant>,
    /// The samples that have failed in the last attempt.
    failed: Vec<Sample>,
    /// The time and the samples of the last complete attempt, if it was right and nothing has changed since.
    confirmed: Option<(Instant, Vec<Sample>)>,
    /// When the hooks may run again for a failing path, and the pause after that.
    hooks: (Instant, Duration),
}

type Reply = Result<Answer, NoAnswer>;

impl ResolverCheck {
    /// # Errors
    /// A thread that compares names has panicked.
    pub async fn run(self) -> Result<(), JoinError> {
        let wanted = &self.comparer.queries.wanted;
        let paths = async {
            if self.samples_paths {
                self.watch_paths(wanted).await
            } else {
                self.watch_changes(wanted).await
            }
        };
        let all = try_join4(
            paths,
            self.watch_all_names(),
            self.watch_differences(wanted),
            self.watch_machine(),
        );
        tokio::select! {
            biased;
            () = self.watch_reloads() => Ok(()),
            ended = all => ended.map(drop),
        }
    }

    /// Has one name of each kind and domain compared after each change.
    async fn watch_changes(&self, wanted: &watch::Sender<Wanted>) -> Result<(), JoinError> {
        let mut written = self.written.clone();
        loop {
            next(&mut written).await;
            wanted.send_modify(|wanted| wanted.survey = true);
        }
    }

    async fn watch_paths(&self, wanted: &watch::Sender<Wanted>) -> Result<(), JoinError> {
        let (mut written, mut settings) = (self.written.clone(), self.comparer.settings.clone());
        let (Written { revision, names }, avoided) = (next(&mut written).await, self.avoided());
        let scope = self.comparer.scope();
        let first = move || Check::new(revision, names, scope, &avoided);
        let mut rounds = Rounds {
            task: self,
            written,
            wanted,
            check: run_blocking(self.comparer.work, first).await?,
            failing: BTreeMap::new(),
            differing: None,
            failed: Vec::new(),
            confirmed: None,
            hooks: (Instant::now(), HOOK_PAUSES.first),
        };
        wanted.send_modify(|wanted| wanted.survey = true);
        settings.mark_changed();
        let mut entries = self.comparer.entries.subscribe();
        let (mut pause, mut due) = (PAUSES.first, Instant::now() + PAUSES.first);
        loop {
            let is_right = rounds.failing.is_empty();
            let is_news = tokio::select! {
                biased;
                () = sleep_until(due) => {
                    rounds.attempt().await?;
                    let is_wrong = !rounds.failing.is_empty() || rounds.differing.is_some();
                    pause = if is_wrong { PAUSES.after(pause) } else { PAUSES.first };
                    let is_idle = !is_wrong && rounds.check.round().is_none();
                    due = Instant::now() + if is_idle { IDLE } else { pause };
                    due = rounds.end_of_grace().map_or(due, |end| end.min(due));
                    false
                }
                written = next(&mut rounds.written) => rounds.note(written).await?,
                found = next_settings(&mut settings) => {
                    self.state.send_modify(|state| {
                        state.settings_problem = found;
                        state.settings_changes += 1;
                    });
                    wanted.send_modify(|wanted| wanted.survey = true);
                    self.comparer.queries.ask_all();
                    true
                }
                Ok(()) = entries.changed() => {
                    let domains = followed::public_domains(&entries.borrow());
                    wanted.send_modify(|wanted| wanted.add(domains));
                    true
                }
                () = self.comparer.queries.again.notified() => true,
                () = self.until_stopped(), if is_right => true,
            };
            if is_news {
                rounds.confirmed = None;
                pause = PAUSES.first;
                due = due.min(Instant::now() + pause);
            }
            rounds.show_progress();
        }
    }

    /// Returns when the port of the resolver is closed, or a router does not reply.
    async fn until_stopped(&self) {
        let address = self.state.borrow().address;
        let network = &*self.comparer.network;
        loop {
            tick(self.comparer.work, LIVENESS).await;
            // A router without power rejects nothing.
            let is_stopped = if self.comparer.router.is_some() {
                self.comparer
                    .queries
                    .presence
                    .ask(network, address)
                    .await
                    .is_err()
            } else {
                presence::is_port_closed(network, address).await
            };
            if is_stopped {
                return;
            }
        }
    }

    /// Whether wrong answers may be due to names that are on their way to Unbound.
    fn awaits_delivery(&self) -> bool {
        let delivery = self.comparer.queries.delivery.lock();
        delivery.excuses_wrong_answers()
    }

    /// Whether the last run of a hook for a written file has failed.
    fn has_failed_hook(&self) -> bool {
        let reports = self.hook_reports.borrow();
        let for_files = reports.iter().filter(|it| it.event == Event::Success);
        let mut last_runs = for_files.filter_map(|it| it.last.as_ref());
        last_runs.any(|run| run.result != HookResult::Succeeded)
    }

    /// The names that cannot stand for the hosts file, because the resolver has them from elsewhere.
    fn avoided(&self) -> BTreeSet<Hostname> {
        let mut names = sort::set(self.comparer.own_names());
        names.extend(self.comparer.entries.borrow().followed_names().cloned());
        let leases = Arc::clone(&self.comparer.leases.borrow());
        let kept = leases.rows().iter().filter(|row| !row.is_used());
        names.extend(kept.map(|row| row.name.clone()));
        let differing = self.state.borrow().differences.clone();
        let differing = differing.iter().filter(|one| !one.is_answered);
        names.extend(differing.filter_map(|one| Hostname::parse(&one.name).ok()));
        names
    }
}

/// Waits for the next write. After the end of the publisher, the node is about to stop.
async fn next(written: &mut watch::Receiver<Option<Written>>) -> Written {
    while written.changed().await.is_ok() {
        if let Some(written) = written.borrow_and_update().clone() {
            return written;
        }
    }
    pending().await
}

/// Waits for changed settings, and returns why they cannot be read completely.
async fn next_settings(settings: &mut compare::SettingsWatch) -> Option<String> {
    match settings.changed().await {
        Ok(()) => settings.borrow().as_ref()?.problem.clone(),
        // This node reads none.
        Err(_) => pending().await,
    }
}

impl Rounds<'_> {
    /// Takes note of a write. Returns whether names have changed.
    async fn note(&mut self, Written { revision, names }: Written) -> Result<bool, JoinError> {
        if self.check.has(&names) {
            self.check.written(revision, names);
            return Ok(false);
        }
        let (mut check, avoided) = (mem::take(&mut self.check), self.task.avoided());
        let job = move || {
            let changed = check.written(revision, names);
            check.choose_sample(changed.clone(), &avoided);
            (check, changed)
        };
        let (check, changed) = run_blocking(self.task.comparer.work, job).await?;
        self.check = check;
        self.wanted.send_modify(|wanted| wanted.add(changed));
        Ok(self.check.round().is_some())
    }

    /// Asks the queries of the open round or a new one, and the samples of the other paths.
    async fn attempt(&mut self) -> Result<(), JoinError> {
        if self.check.answered().is_none() || !self.failing.is_empty() {
            self.task.comparer.note_access_rules().await;
        }
        if let Some(revision) = self.check.round() {
            self.task.comparer.until_reloaded(revision).await;
        }
        let (comparer, began) = (&self.task.comparer, Instant::now());
        let ((_, view), settings) = (comparer.view().await?, comparer.settings.borrow().clone());
        let (paths, failed, found) = (
            // The samples stand for the paths on the machine of this node.
            comparer.router.is_none().then(|| comparer.paths()),
            mem::take(&mut self.failed),
            settings.clone(),
        );
        let (mut check, avoided) = (mem::take(&mut self.check), self.task.avoided());
        let shared = Arc::clone(comparer);
        let job = move || {
            check.choose_sample(Vec::new(), &avoided);
            let revision = check.begin();
            let names = sort::set(check.queries().into_iter().map(|it| it.name));
            let flattened = shared.flattened(&view, &names);
            let present = names.into_iter().map(|name| Compared::new(&view, name));
            let samples = paths.map(|it| it.samples(&view, options(found.as_ref()), &failed));
            let samples = samples.unwrap_or_default();
            (
                check,
                revision,
                present.collect::<Vec<_>>(),
                flattened,
                samples,
            )
        };
        let (check, revision, present, flattened, samples) =
            run_blocking(comparer.work, job).await?;
        self.check = check;
        let samples = self.due_samples(samples);
        let (queries, replies) = self.ask(&samples).await?;

        let (mut wrong, mut right, mut single) = (BTreeMap::new(), BTreeSet::new(), None);
        let mut replies = replies.into_iter();
        // Only a host and the sample of the port need no upstream server, so only their missing replies are faults.
        let mut answer = |is_local| match replies.next() {
            Some(Ok(answer)) => Ok(answer),
            Some(Err(cause @ NoAnswer::Connect(_))) => Err(cause),
            Some(Err(cause)) if is_local => Err(cause),
            _ => Ok(Answer::default()),
        };
        // A name can keep a removed address through a wildcard, a lease or a short name.
        let judge = |query: &Ask, answer: &Answer| {
            let confirms = |it: &Compared| {
                let is_localised = |row| comparer.is_localised(row, &answer.data);
                let is_best = comparer.paths.hosts == Hosts::Rewrites
                    && it.is_best_of_rewrites(query.kind, answer);
                it.name == query.name
                    && (is_best
                        || it.confirms(query.kind, answer)
                        || it.rows.iter().any(is_localised))
            };
            let mismatch = self.check.judge(query, answer)?;
            let is_stored = |compared: &Compared| compared.name == query.name && compared.exists();
            let is_leased = || {
                !present.iter().any(is_stored)
                    && comparer.is_short_lease(&query.name.hostname, answer)
            };
            let is_replaced = query.kind == RecordType::CNAME && flattened.contains(&query.name);
            if present.iter().any(confirms) || is_leased() || is_replaced {
                return None;
            }
            Some(mismatch)
        };
        for query in &queries {
            match answer(query.is_in_file).map(|it| (judge(query, &it), it)) {
                Err(cause) => _ = wrong.insert(Path::Resolver, cause.finding()),
                Ok((None, answer)) if query.is_in_file && !answer.data.is_empty() => {
                    let host = asked(&query.name);
                    self.task.state.send_modify(|it| it.answered_host = host);
                }
                Ok((Some(it), answer))
                    if it.is_of_file && comparer.overriding_line(&query.name).is_none() =>
                {
                    let is_cached = answer.is_relayed && comparer.is_apart();
                    let finding = if is_cached {
                        (format!("{it}, from its cache"), Symptom::Cached)
                    } else {
                        (it.to_string(), Symptom::Other)
                    };
                    wrong.insert(Path::HostsFile, finding);
                }
                Ok((other, _)) => single = single.or(other.map(|it| it.to_string())),
            }
        }
        let is_record = |query: &Ask| {
            let rows = present
                .iter()
                .filter(|it| it.name == query.name)
                .flat_map(|it| &it.rows);
            let mut rows = rows.filter(|row| row.kind == query.kind);
            !query.is_in_file && rows.any(|row| row.cluster.has_records())
        };
        for sample in samples {
            let reply = answer(sample.path == Path::Port);
            match reply.map(|answer| sample.judge(&answer, options(settings.as_ref()))) {
                Err(cause @ NoAnswer::Connect(_)) => {
                    _ = wrong.insert(Path::Resolver, cause.finding())
                }
                Err(cause) => {
                    // An answer for a changed record can then be only from a cache.
                    if queries.iter().any(is_record) {
                        single = Some(cause.to_string());
                    }
                    wrong.insert(sample.path, cause.finding());
                }
                Ok(Some(text)) => {
                    wrong.entry(sample.path).or_insert((text, Symptom::Other));
                    self.failed.push(sample);
                }
                Ok(None) => _ = right.insert(sample.path),
            }
        }
        if let Err(cause) = answer(false) {
            wrong.insert(Path::Resolver, cause.finding());
        }
        if !wrong.contains_key(&Path::Resolver) && !queries.iter().any(|query| query.is_in_file) {
            self.task.confirm_followed_host().await;
        }
        if right.contains(&Path::Port) {
            comparer.queries.port_passed.send_replace(Some(began));
        }
        wrong.retain(|path, _| !right.contains(path));
        if !wrong.is_empty() {
            self.confirmed = None;
        }
        let follows = !wrong.contains_key(&Path::Resolver) && !wrong.contains_key(&Path::HostsFile);
        for one in &present {
            if follows && single.is_none() && self.check.has_changed(&one.name) {
                single = comparer
                    .unbound_mismatch(one, flattened.contains(&one.name))
                    .await;
            }
        }
        let attempt = Some((
            began,
            wrong.values().next().map(|(answer, _)| answer.clone()),
        ));
        comparer.queries.attempt.send_replace(attempt);
        self.report(wrong, revision, began);
        self.differing = (follows && single.is_some()).then(|| self.differing.unwrap_or(began));
        if follows
            && self
                .differing
                .is_none_or(|since| began >= since + self.name_grace())
        {
            self.end(revision, single);
        }
        Ok(())
    }

    /// Leaves out the samples of leases at rest: they would triple the queries in the statistics of the resolver.
    fn due_samples(&mut self, mut samples: Vec<Sample>) -> Vec<Sample> {
        match &self.confirmed {
            Some((at, known)) if *known == samples && at.elapsed() < LEASES_IDLE => {
                samples.retain(|sample| sample.path == Path::Port);
            }
            _ => self.confirmed = Some((Instant::now(), samples.clone())),
        }
        samples
    }

    /// Returns the queries of the round, and the replies to these and to `samples`; without any, the failure of a probe.
    /// It notes the writes meanwhile, because the resolver may already answer them.
    async fn ask(&mut self, samples: &[Sample]) -> Result<(Vec<Ask>, Vec<Reply>), JoinError> {
        let (comparer, address) = (&self.task.comparer, self.task.state.borrow().address);
        let (mut queries, own) = (self.check.queries(), comparer.own_names());
        queries.retain(|query| asked(&query.name).is_some_and(|name| !own.contains(&name)));
        // A name that leaves the hosts file because it is followed here keeps its answer.
        let entries = comparer.entries.borrow().clone();
        queries.retain(|query| {
            entries
                .followed_names()
                .all(|name| *name != query.name.hostname)
        });
        let names = queries
            .iter()
            .filter_map(|query| Some((asked(&query.name)?, query.kind, false)));
        let samples = samples
            .iter()
            .map(|it| (it.name.clone(), RecordType::A, it.path == Path::Port));
        let all: Vec<_> = names.chain(samples).collect();
        let replies = join_all(all.iter().map(|(name, kind, is_of_port)| async move {
            if *is_of_port {
                comparer.ask_through_port(address, name).await
            } else {
                comparer.ask(address, name, *kind).await
            }
        }));
        let probe = async {
            if !all.is_empty() {
                return None;
            }
            comparer
                .queries
                .presence
                .ask(&*comparer.network, address)
                .await
                .err()
        };
        let mut both = std::pin::pin!(join(replies, probe));
        loop {
            tokio::select! {
                biased;
                written = next(&mut self.written) => { self.note(written).await?; }
                (mut replies, refused) = &mut both => {
                    replies.extend(refused.map(Err));
                    return Ok((queries, replies));
                }
            }
        }
    }

    /// Takes note of the paths that are `wrong` in the attempt that `began`, and reports those whose grace is over.
    fn report(
        &mut self,
        wrong: BTreeMap<Path, (String, Symptom)>,
        revision: Revision,
        began: Instant,
    ) {
        // A resolver that hangs or restarts fails on changing paths, and must not be healthy in between.
        let since = |path: &Path| {
            let is_related =
                |other: &Path| other == path || [*other, *path].contains(&Path::Resolver);
            let earlier = self.failing.iter().filter(|(other, _)| is_related(other));
            (
                *path,
                earlier.map(|(_, since)| *since).min().unwrap_or(began),
            )
        };
        let is_back =
            self.failing.contains_key(&Path::Resolver) && !wrong.contains_key(&Path::Resolver);
        if is_back && self.task.has_failed_hook() {
            // The hook has probably failed for lack of the resolver, and its own next run may be minutes away.
            self.task.run_hooks.notify_one();
        }
        // dnsmasq is silent while it reads a large file, and a further signal would make it begin again.
        let is_silent = matches!(wrong.get(&Path::Resolver), Some((_, Symptom::Silent)));
        let may_be_reloading = is_silent && self.task.comparer.router.is_none();
        self.failing = wrong.keys().map(since).collect();
        *self.task.comparer.queries.failing.lock() = wrong.keys().copied().collect();
        let (mut is_repaired, mut is_reported) = (false, false);
        self.task.state.send_modify(|state| {
            let address = state.address;
            state.wrong.retain(|path, _| {
                let stays = *path == Path::Secondary || wrong.contains_key(path);
                // Behind a resolver that does not reply, the other paths are unknown.
                if !stays && !wrong.contains_key(&Path::Resolver) {
                    tracing::info!(%address, %revision, %path, "the resolver answers through this path again");
                    is_repaired = true;
                }
                stays
            });
            for ((path, (answer, symptom)), since) in wrong.into_iter().zip(self.failing.values().copied()) {
                if began >= since + self.grace(path) || state.wrong.contains_key(&path) {
                    if !state.wrong.contains_key(&path) {
                        tracing::warn!(%address, %revision, %path, "the resolver {answer}");
                    }
                    state.wrong.insert(path, Wrong { since, revision, answer, symptom });
                    is_reported = true;
                }
            }
        });
        self.task.note_port_reach();
        let (next, pause) = self.hooks;
        if !is_reported {
            self.hooks = (began, HOOK_PAUSES.first);
        } else if Instant::now() >= next && !may_be_reloading {
            self.task.run_hooks.notify_one();
            self.hooks = (Instant::now() + pause, HOOK_PAUSES.after(pause));
        }
        if is_repaired {
            self.wanted.send_modify(|wanted| wanted.survey = true);
        }
        if is_repaired || is_back {
            self.task.comparer.queries.ask_all();
        }
    }

    /// Ends the round for `revision`. `unanswered` is the answer for one of its names that has stayed wrong.
    fn end(&mut self, revision: Revision, unanswered: Option<String>) {
        let first = Revision::new(self.check.answered().unwrap_or_default().get() + 1);
        self.check.end();
        self.differing = None;
        if let Some(answer) = unanswered {
            tracing::info!(%revision, "the resolver {answer}");
            // The resolver may have missed a signal.
            self.task.run_hooks.notify_one();
            let unanswered = Some((first..=revision, answer));
            self.task
                .state
                .send_modify(|state| state.unanswered = unanswered);
        } else {
            self.task
                .state
                .send_modify(|state| state.queried = Some(revision));
        }
    }

    fn show_progress(&self) {
        self.task.state.send_modify(|state| {
            state.answered = self.check.answered();
            state.is_checking = self.check.round().is_some() || !self.failing.is_empty();
        });
    }

    /// When the next failure that is not reported yet has lasted long enough.
    fn end_of_grace(&self) -> Option<Instant> {
        let reported = self.task.state.borrow();
        let paths = self
            .failing
            .iter()
            .filter(|(path, _)| !reported.wrong.contains_key(path));
        let paths = paths.map(|(path, since)| *since + self.grace(*path));
        paths
            .chain(self.differing.map(|since| since + self.name_grace()))
            .min()
    }

    /// How long a single name of the open round may be wrong.
    fn name_grace(&self) -> Duration {
        if self.task.awaits_delivery() {
            return delivery::DELAY_MAX;
        }
        GRACE
    }

    fn grace(&self, path: Path) -> Duration {
        if self.task.awaits_delivery() {
            return delivery::DELAY_MAX;
        }
        let is_changed = |answered| Some(answered) < self.check.round();
        let may_cache =
            self.task.comparer.forwards() && self.check.answered().is_some_and(is_changed);
        match path {
            Path::SecondFile => 2 * GRACE,
            // The cluster learns of an edited row only after 3 s.
            Path::HostsFile if self.task.comparer.paths.hosts == Hosts::Rewrites => 2 * GRACE,
            Path::HostsFile if may_cache => CACHE_TIME + GRACE,
            _ => GRACE,
        }
    }
}

//! Has the receiver of a followed router disable the entries that an edit elsewhere has replaced (ADR 86).
//!
//! The request also has the records for the settings without those entries. So one restart of dnsmasq exchanges an entry
//! for its record, and dnsmasq never has a CNAME twice. `crates/resolvers/resolver-control/receiver/disable.sh` is the other side.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use cluster::Handles;
use dnsmasq::{Directive, Settings, Target, Value};
use entries::{Cluster, Disabling, SettingsFile, Unreadable};
use findings::faults::delay::Delay;
use following::{Entries, EntryList, Obstacles, keys};
use hosts::{Address, RecordName};
use proto::cluster::{DisabledEntry, EntryFile};
use raft_store::blocking::run_blocking;
use tokio::time::Instant;

use super::Offer;
use super::listing::Listing;
use super::records;
use super::reply::{End, Reply};
use super::session::{Failure, Session};
use super::source::RouterSource;
use crate::disabling::{Decision, Planner, RateLimit};
use crate::following::entry_files;
use crate::following::readings::Readings;

/// Disables the entries of one router. It outlasts the sessions.
#[derive(Default)]
pub(super) struct Disabler {
    /// `None` for a read-only router, and until the files are read again.
    survey: Option<Arc<Survey>>,
    /// The time before which a request that has failed is not repeated.
    next_try: Option<Instant>,
    new_records_at: Option<Instant>,
    /// When the follower last waited for a second reading.
    unconfirmed_at: Option<Instant>,
    limit: RateLimit,
    /// The last disabled entries. The journal on the router has more.
    disabled: Vec<DisabledEntry>,
}

/// The files of a router, and what decides which of their entries can be disabled.
struct Survey {
    listing: Listing,
    /// The generated settings that give the entries their meaning.
    context: Vec<SettingsFile>,
    keeps_leases: bool,
    node_addresses: Vec<Address>,
    /// What dnsmasq had loaded at that time.
    source: Arc<RouterSource>,
    taken: Instant,
}

/// One request.
pub(super) struct Plan {
    disabling: Disabling,
    /// The words that end the request: the sum of the listing, and the lines.
    choice: String,
}

/// The result of [`Disabler::send`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The files of the router have changed.
    Changed,
    /// The router takes the request within seconds, so the records should wait for it.
    Soon,
    /// Nothing is due, or the status says why it waits.
    Idle,
}

impl Disabler {
    /// Notes that a change in the cluster has changed the records of the router.
    pub(super) fn note_new_records(&mut self) {
        self.new_records_at = Some(Instant::now());
    }

    /// Whether the follower may still find entries that those records replace. A restart for the records alone would delay
    /// that for the entries by 10 s.
    pub(super) fn holds_records(&self) -> bool {
        let (Some(since), Some(_)) = (self.new_records_at, &self.survey) else {
            return false;
        };
        let start = self.unconfirmed_at.map_or(since, |time| time.max(since));
        start.elapsed() < FOLLOWER_TIME && since.elapsed() < HOLD_TIME_MAX
    }

    /// Begins a session, whose `Readings` know nothing yet.
    pub(super) fn begin(&mut self, readings: &Readings) {
        self.survey = None;
        readings.set_disabled(self.disabled.clone());
    }

    /// Tells `readings` the obstacles of a router in this `state`. It reads the files if dnsmasq has other entries now.
    pub(super) async fn survey(
        &mut self,
        session: &mut Session,
        state: &Reply,
        source: &Arc<RouterSource>,
        readings: &Readings,
        handles: &Handles,
    ) -> Result<(), Failure> {
        if !state.allows_edits {
            self.survey = None;
            readings.set_obstacles(None);
            return Ok(());
        }
        let is_current =
            |last: &Survey| last.source == *source && last.taken.elapsed() < SURVEY_TIME;
        if self.survey.as_deref().is_some_and(is_current) {
            return Ok(());
        }

        let reply = session.ask(b"entries\n").await?;
        let mut of_all = records::obstacle(state).map(|_| TAKES_NO_RECORDS.to_owned());
        if reply.end != End::Ok || reply.cut.is_some() || reply.listing.is_damaged {
            of_all = Some("its receiver has not listed all of its files".to_owned());
        }
        let survey = Arc::new(Survey::new(reply.listing, state, source, handles));
        self.survey = Some(Arc::clone(&survey));

        let (obstacles, files) = if of_all.is_some() {
            let by_key = BTreeMap::new();
            (Obstacles { of_all, by_key }, Vec::new())
        } else {
            let examine = move || (survey.obstacles(), survey.entry_files());
            run_blocking(handles.work, examine).await?
        };
        readings.set_files(files);
        readings.set_obstacles(Some(obstacles));
        Ok(())
    }

    /// The request for the `outdated` keys; `None` if nothing can be disabled now.
    pub(super) async fn plan(
        &mut self,
        outdated: Arc<BTreeSet<String>>,
        readings: &Readings,
        handles: &Handles,
    ) -> Result<Option<Plan>, Failure> {
        if !readings.is_confirmed() {
            self.unconfirmed_at = Some(Instant::now());
        }
        if outdated.is_empty() {
            self.next_try = None;
            readings.set_delay(None);
            return Ok(None);
        }
        let Some(survey) = self.survey.clone() else {
            return Ok(None);
        };
        if self.next_try.is_some_and(|time| Instant::now() < time) {
            return Ok(None);
        }

        let limit = self.limit.clone();
        let unix_millis = handles.clock.now().as_millis();
        let files = Arc::clone(&survey);
        let decide =
            move || files.with_planner(|planner| planner.decide(&outdated, &limit, unix_millis));
        match run_blocking(handles.work, decide).await? {
            Ok(Decision::Disable(disabling)) => return Ok(Some(survey.plan(disabling))),
            Ok(Decision::Nothing) => {}
            Ok(Decision::Wait(delay)) => self.wait(delay.to_string(), readings),
            Err(cause) => self.wait(cause.to_string(), readings),
        }
        Ok(None)
    }

    /// Sends the `plan` with the `records` for [`Plan::settings_after`].
    pub(super) async fn send(
        &mut self,
        plan: &Plan,
        records: &Offer,
        session: &mut Session,
        readings: &Readings,
        handles: &Handles,
    ) -> Result<Outcome, Failure> {
        let Offer {
            bytes, sum, order, ..
        } = records;
        let request = format!("disable {} {sum} {order} {}\n", bytes.len(), plan.choice);
        let end = match session.ask(request.as_bytes()).await?.end {
            End::Send => session.ask_within(bytes, DISABLING_TIME).await?.end,
            other => other,
        };

        let why = match end {
            End::Ok => {
                self.note_disabled(plan, readings, handles);
                self.survey = None;
                return Ok(Outcome::Changed);
            }
            End::Waits(cause) if cause == "changed" => {
                self.next_try = Some(Instant::now() + CHANGE_PAUSE);
                self.survey = None;
                return Ok(Outcome::Changed);
            }
            End::Later | End::Older => return Ok(Outcome::Soon),
            End::Waits(cause) => why_waiting(&cause),
            End::Rejected(why) => format!("its receiver has kept the earlier files: {why}"),
            End::Full { medium, .. } => Delay::LowSpace(medium).to_string(),
            other => return Err(Failure::unexpected(&other)),
        };
        self.wait(why, readings);
        Ok(Outcome::Idle)
    }

    fn wait(&mut self, why: String, readings: &Readings) {
        self.next_try = Some(Instant::now() + RETRY_PAUSE);
        readings.set_delay(Some(why));
    }

    fn note_disabled(&mut self, plan: &Plan, readings: &Readings, handles: &Handles) {
        let unix_millis = handles.clock.now().as_millis();
        self.limit.count(&plan.disabling, unix_millis);
        for group in &plan.disabling.groups {
            for (place, text) in group.entries.iter().cloned() {
                tracing::info!(place, entry = text, "a router has disabled an entry");
                self.disabled.push(DisabledEntry {
                    names: group.names.clone(),
                    place,
                    text,
                    unix_millis,
                });
            }
        }
        let surplus = self.disabled.len().saturating_sub(DISABLED_MAX);
        self.disabled.drain(..surplus);
        readings.set_disabled(self.disabled.clone());
        readings.set_delay(None);
    }
}

/// The end of a sentence for a cause of `cause_to_wait` in the receiver.
fn why_waiting(cause: &str) -> String {
    let delay = match cause {
        "luci" => Delay::LuciEdits,
        "uncommitted" => Delay::UncommittedChanges,
        "unread" => Delay::Unloaded(None),
        "stopped" => Delay::Stopped,
        "write" => Delay::Unwritable,
        _ => return format!("its receiver waits for: {cause}"),
    };
    delay.to_string()
}

impl Survey {
    fn new(listing: Listing, state: &Reply, source: &Arc<RouterSource>, handles: &Handles) -> Self {
        let mut context = Vec::from_iter(SettingsFile::of_naming_options(&state.settings));
        if state.settings.has_dhcp() {
            context.push(SettingsFile::of_dhcp_pool());
        }
        // A file of the listing has its own edit, so no other may have its path.
        for file in &mut context {
            GENERATED_PATH.clone_into(&mut file.path);
        }

        Self {
            listing,
            context,
            keeps_leases: !state.reserves,
            node_addresses: crate::following::node_addresses(handles),
            source: Arc::clone(source),
            taken: Instant::now(),
        }
    }

    fn obstacles(&self) -> Obstacles {
        let found = self.with_planner(|mut planner| {
            let loaded = Entries::of(self.source.source.lists.as_deref().unwrap_or_default())?;
            planner.note_followed(loaded.rows.iter().flat_map(|entry| keys(&entry.fields)));
            Ok(planner.obstacles)
        });
        Obstacles {
            of_all: found.as_ref().err().map(Unreadable::to_string),
            by_key: found.unwrap_or_default(),
        }
    }

    /// None if a file is invalid, which [`Self::obstacles`] reports.
    fn entry_files(&self) -> Vec<EntryFile> {
        let lists = Vec::from_iter(self.files().into_iter().map(EntryList::from));
        entry_files::of_router(&Entries::of(&lists).unwrap_or_default())
    }

    fn files(&self) -> Vec<SettingsFile> {
        [self.context.as_slice(), &self.listing.files].concat()
    }

    fn plan(&self, disabling: Disabling) -> Plan {
        let places = self.listing.places(&disabling.edits);
        Plan {
            disabling,
            choice: format!("{} {places}", self.listing.sum),
        }
    }

    fn with_planner<T>(
        &self,
        work: impl FnOnce(Planner<'_>) -> Result<T, Unreadable>,
    ) -> Result<T, Unreadable> {
        let files = self.files();
        let cluster = Cluster {
            node_addresses: &self.node_addresses,
            keeps_leases: self.keeps_leases,
            ..Cluster::default()
        };
        let why_read_only = |file: &SettingsFile| format!("{} is read-only", file.path);
        work(Planner::new(&files, cluster, why_read_only)?)
    }
}

impl Plan {
    /// The `settings` without the options of this plan that decide which records a router gets.
    pub(super) fn settings_after(&self, settings: &Settings) -> Settings {
        settings.only(|directive| !is_entry_for(directive, &self.disabling.names))
    }
}

/// Whether `directive` is a CNAME or a wildcard with one of these `names`.
fn is_entry_for(directive: &Directive, names: &BTreeSet<RecordName>) -> bool {
    let has = |domain: &str| {
        let domain = domain.trim_matches(['*', '.']);
        let mut hostnames = names.iter().map(|name| name.hostname.as_str());
        hostnames.any(|name| name.eq_ignore_ascii_case(domain))
    };
    match directive.value() {
        Value::Cname(cname) => cname.aliases.iter().any(|alias| has(alias)),
        Value::Rule(rule) => match rule.target {
            Target::Address(address) => is_of_host(address) && rule.patterns().any(has),
            Target::Local | Target::Server(_) => false,
        },
        _ => false,
    }
}

fn is_of_host(address: &str) -> bool {
    let ip = address.parse::<IpAddr>();
    ip.is_ok_and(|ip| !ip.is_unspecified() && !ip.is_loopback())
}

const GENERATED_PATH: &str = "the generated settings of dnsmasq";
const TAKES_NO_RECORDS: &str = "the router takes no records from the cluster";

/// The age at which the files are read again. No entry shows the end of an obstacle such as a read-only mount.
const SURVEY_TIME: Duration = Duration::from_secs(60);

/// The time in which the follower finds outdated entries in a confirmed reading.
const FOLLOWER_TIME: Duration = Duration::from_secs(1);
const HOLD_TIME_MAX: Duration = Duration::from_secs(4);

/// The time between two requests while the router waits or refuses.
const RETRY_PAUSE: Duration = Duration::from_secs(3);

/// The same after a file has changed during the request.
const CHANGE_PAUSE: Duration = Duration::from_secs(1);

/// The time for a restart of dnsmasq that fails, and for another one with the earlier files.
const DISABLING_TIME: Duration = Duration::from_secs(60);

/// The most disabled entries in the report.
const DISABLED_MAX: usize = 20;

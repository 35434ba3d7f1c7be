//! Reads the resolver's files for the job: which entries it could disable, and which it should.

use super::OwnStatus;
use super::journal::Journal;
use super::loaded::{LoadTimes, find_draft};
use super::pacing;
use crate::resolver::local::LocalResolver;
use crate::sharing::pihole::rows::{hide_list, spare_list};
use crate::system::own_node::OwnNode;
use entries::{Cluster, Disabling, SettingsFile, Syntax, Unreadable};
use reports::failure::{Failure, reasons};
use resolving::disabling::{Decision, Planner};
use resolving::following::followed_keys;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::Path;

pub(super) struct Survey {
    /// Why only the user can disable the entries of a key.
    pub(super) obstacles: BTreeMap<String, String>,
    /// Why some outdated entries are not in `disabling`.
    pub(super) delay: Option<String>,
    pub(super) disabling: Disabling,
    /// The hash of the user's entries and settings.
    pub(super) statements: u64,
    /// A file with changes that the resolver has not loaded.
    pub(super) draft: Option<String>,
}

impl Survey {
    pub(super) async fn of(
        node: &OwnNode,
        place: &LocalResolver,
        status: &OwnStatus,
        journal: &Journal,
    ) -> Result<Self, Failure> {
        let load_times = LoadTimes::of(place);
        let mut settings = place.user_settings()?;
        let draft = find_draft(&settings.files, load_times)?;
        settings.files.extend(settings.our_naming_options()?);
        let mut unhidden = None;
        if place.shares_list() {
            unhidden = settings.files.iter_mut().find_map(hide_list);
        }
        let has_dnsmasq = place.kind().has_dnsmasq();
        let cluster = Cluster {
            node_addresses: &status.node_addresses,
            keeps_leases: !settings.reads_reservations()?,
            keeps_records: settings.is_apart() || (has_dnsmasq && node.config.dns.is_none()),
        };
        let why_read_only = |file: &SettingsFile| why_read_only(file, place);
        let mut planner =
            Planner::new(&settings.files, cluster, why_read_only).map_err(unreadable)?;

        // The follower also reads generated files, and those that are too large for an edit.
        if has_dnsmasq || !settings.unread.is_empty() {
            let is_pihole = place.kind().profile().is_pihole;
            planner.note_followed(followed_keys(&node.config, settings.options(), is_pihole));
        }
        let mut hasher = DefaultHasher::new();
        Vec::from_iter(planner.statements()).hash(&mut hasher);
        let statements = hasher.finish();
        planner.obstacles.extend(journal.failures(statements).keys);

        let decision = planner.decide(&status.outdated, &journal.pacing.entries, pacing::now());
        let (mut disabling, delay) = match decision.map_err(unreadable)? {
            Decision::Nothing => (Disabling::default(), None),
            Decision::Disable(disabling) => (disabling, None),
            Decision::Wait(delay) => (Disabling::default(), Some(delay.to_string())),
        };
        if place.shares_list() {
            spare_list(&mut disabling.edits, unhidden)?;
        }
        Ok(Self {
            obstacles: planner.obstacles,
            delay,
            disabling,
            statements,
            draft,
        })
    }
}

fn why_read_only(file: &SettingsFile, place: &LocalResolver) -> String {
    let path = &file.path;
    if !Path::new(path).is_absolute() {
        return format!("it is in {path}");
    }
    if place.control.lacks_engine() && matches!(file.syntax, Syntax::Dnsmasq | Syntax::Unbound) {
        return "its container needs a restart for that, which only you may do".to_owned();
    }
    format!("{path} is read-only")
}

fn unreadable(cause: Unreadable) -> Failure {
    Failure::of(reasons::RESOLVER_SETUP, cause)
}

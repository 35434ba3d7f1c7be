//! Reads the resolver's files for the job: which entries it could disable, and which it should.

use super::OwnStatus;
use super::journal::Journal;
use super::pacing;
use crate::resolver::local::LocalResolver;
use crate::sharing::pihole::rows::{hide_list, spare_list};
use crate::system::own_node::OwnNode;
use entries::{Cluster, Disabling, EntryGroups, SettingsFile, Syntax, Unreadable};
use hosts::HostFields;
use reports::failure::{Failure, reasons};
use resolving::following::followed_keys;
use std::collections::{BTreeMap, BTreeSet};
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
}

impl Survey {
    pub(super) async fn of(
        node: &OwnNode,
        place: &LocalResolver,
        status: &OwnStatus,
        journal: &Journal,
    ) -> Result<Self, Failure> {
        let mut settings = place.user_settings()?;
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
        let keys = |row: &HostFields| Vec::from_iter(::following::keys(row));
        let groups =
            EntryGroups::of(&settings.files, cluster, keys, why_read_only).map_err(unreadable)?;

        let mut obstacles = groups.obstacles();
        // The follower also reads generated files, and those that are too large for an edit.
        if has_dnsmasq || !settings.unread.is_empty() {
            let editable = BTreeSet::from_iter(groups.keys());
            let is_pihole = place.kind().profile().is_pihole;
            for key in followed_keys(&node.config, settings.options(), is_pihole) {
                if !editable.contains(&key) {
                    obstacles.insert(key, NOT_EDITABLE.to_owned());
                }
            }
        }
        let mut hasher = DefaultHasher::new();
        Vec::from_iter(groups.statements()).hash(&mut hasher);
        let statements = hasher.finish();
        obstacles.extend(journal.failures(statements).keys);

        let mut outdated = status.outdated.clone();
        outdated.retain(|key| !obstacles.contains_key(key));
        let mut disabling = groups.disable(&outdated).map_err(unreadable)?;

        // An entry that keeps returning goes only together with another one.
        let is_held = |key: &String| journal.pacing.keeps_returning(key, pacing::now());
        let mut due = disabling.groups.iter();
        let mut delay = None;
        if !disabling.groups.is_empty() && due.all(|group| group.keys.iter().any(is_held)) {
            delay = Some(pacing::KEEPS_RETURNING.to_owned());
            disabling = Disabling::default();
        }
        if place.shares_list() {
            spare_list(&mut disabling.edits, unhidden)?;
        }
        Ok(Self {
            obstacles,
            delay,
            disabling,
            statements,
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

const NOT_EDITABLE: &str = "its file is generated, or too large for an edit";

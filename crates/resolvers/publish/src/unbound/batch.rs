//! The commands that give the running Unbound the same zones and data for some names as the file has.
//!
//! Unbound puts a record into the closest zone, and never moves it. A new zone hides the records below its name, and a
//! removed zone takes its records along. So the user's records are sent again with each zone.

use super::control::{self, Command, Error, Version};
use super::redirects::{REDIRECT, Redirects};
use super::settings::{Settings, domains_of};
use dns::local_data::zone_type;
use hosts_formats::unbound::ZoneType;
use std::path::Path;

/// What the running Unbound needs for one name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Update {
    /// Unbound may lack the zone and the records.
    Add,
    /// Unbound knows the name, may lack records, and has these old ones.
    Amend(Vec<String>),
    /// Unbound may have any records.
    Replace,
}

impl Update {
    /// The update from one set of [`dns::local_data::LocalData`] to another.
    pub(super) fn between(before: &[String], after: &[String]) -> Self {
        let old: Vec<_> = before
            .iter()
            .filter(|record| !after.contains(record))
            .cloned()
            .collect();
        // To Unbound, two records are the same if only their TTL differs.
        let stays = |old: &String| after.iter().any(|new| without_ttl(new) == without_ttl(old));
        if old.iter().any(stays) {
            return Self::Replace;
        }
        Self::Amend(old)
    }

    /// Whether Unbound may have records that the file lacks.
    pub(super) const fn removes(&self) -> bool {
        match self {
            Self::Add => false,
            Self::Amend(old) => !old.is_empty(),
            Self::Replace => true,
        }
    }
}

/// The part of a record after its name and its TTL.
fn without_ttl(record: &str) -> Option<&str> {
    record.splitn(3, ' ').nth(2)
}

/// The lines of each command, in the order of sending.
#[derive(Debug, Default)]
pub(super) struct Batch {
    moved_names: Vec<String>,
    ended_redirects: Vec<String>,
    zones: Vec<String>,
    old_zones: Vec<String>,
    emptied_names: Vec<String>,
    records: Vec<String>,
    old_records: Vec<String>,
    reopened_zones: Vec<String>,
}

impl Batch {
    /// Adds the lines for a name that has `records` in the file.
    pub(super) fn add(
        &mut self,
        name: &str,
        update: &Update,
        records: &[String],
        settings: &Settings,
        redirects: &Redirects,
        version: Version,
    ) {
        let update = if update.removes() && !version.removes_single_records() {
            &Update::Replace
        } else {
            update
        };
        self.records.extend_from_slice(records);
        match update {
            Update::Add => {}
            Update::Amend(old) => self.old_records.extend_from_slice(old),
            Update::Replace => self.emptied_names.push(format!("{name}.")),
        }
        self.records.extend(settings.records_within(name).cloned());

        // These records would stay in the static zone, and answer again when the wildcard ends.
        if settings.closest_zone(name) == Some(ZoneType::Static)
            && domains_of(name).any(|domain| redirects.begun.contains(domain))
        {
            self.moved_names.push(format!("{name}."));
        }
        if redirects.has(name) {
            return self.set_zone(name, REDIRECT, *update == Update::Replace);
        }
        if settings.has_zone(name) {
            return;
        }
        let is_unused = records.is_empty() && !redirects.exceptions.contains(name);
        if is_unused || !redirects.needs_zone(name, settings) {
            self.old_zones.push(format!("{name}."));
            return;
        }
        let is_visible_without_zone = matches!(
            settings.closest_zone(name),
            None | Some(ZoneType::Transparent | ZoneType::TypeTransparent)
        );
        let is_covered = redirects.covers(name, settings);
        if is_visible_without_zone && !is_covered && !version.adds_zones_safely() {
            return;
        }

        let has_gap = match update {
            Update::Add => is_covered || settings.answers_within(name),
            Update::Amend(_) => false,
            Update::Replace => true,
        };
        self.set_zone(name, zone_type(name, records), has_gap);
    }

    /// After [`Self::add`], ends the wildcard of `domain`. Only the removal of a zone ends its override from the file, so a
    /// zone that another file has `declared` is made again.
    pub(super) fn end_redirect(&mut self, domain: &str, declared: Option<&str>) {
        let zone = format!("{domain}.");
        if let Some(kind) = declared {
            self.keep_zone(domain);
            self.set_zone(domain, kind, true);
        }
        if declared != Some(REDIRECT) {
            self.ended_redirects.push(zone);
        }
    }

    /// After [`Self::add`], spares the zone at `name` that another file has declared. Without that of a transferred zone, a
    /// static zone above it would take its queries.
    pub(super) fn keep_zone(&mut self, name: &str) {
        let zone = format!("{name}.");
        self.old_zones.retain(|other| *other != zone);
    }

    /// After [`Self::add`], gives a zone of the user at `name` its type back. Unbound may have read that line together with
    /// an older file, and kept the transparent zone of the file instead.
    pub(super) fn restore_zone(&mut self, name: &str, settings: &Settings) {
        match settings.zone_at(name) {
            Some(ZoneType::Redirect) => self.set_zone(name, REDIRECT, false),
            Some(ZoneType::Static) => self.set_zone(name, "static", false),
            _ => {}
        }
    }

    /// Names arrive from the top. The zones are sent from the bottom, because an old Unbound links a new zone only to those below it.
    fn set_zone(&mut self, name: &str, kind: &str, has_gap: bool) {
        if has_gap {
            // A device repeats a dropped query, but would keep a public answer until its TTL ends.
            self.zones.insert(0, format!("{name}. deny"));
            self.reopened_zones.push(format!("{name}. {kind}"));
        } else {
            self.zones.insert(0, format!("{name}. {kind}"));
        }
    }

    /// Sends all commands, also after a rejected line: no zone may stay closed.
    pub(super) fn send(&self, socket: &Path) -> Result<(), Error> {
        let commands = [
            (Command::RemoveData, &self.moved_names),
            (Command::RemoveZones, &self.ended_redirects),
            (Command::AddZones, &self.zones),
            (Command::RemoveZones, &self.old_zones),
            (Command::RemoveData, &self.emptied_names),
            (Command::AddData, &self.records),
            (Command::RemoveData, &self.old_records),
            (Command::AddZones, &self.reopened_zones),
        ];
        control::send_all(socket, &commands)
    }
}

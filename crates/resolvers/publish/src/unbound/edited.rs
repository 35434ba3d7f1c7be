//! Gives the running Unbound an edit of the user's files through its control socket.
//!
//! A restart would empty its cache, load the user's drafts, and erase the names that scripts have added with
//! `unbound-control`. All calls block.

use super::Places;
use super::control::{self, Command, Error, Version};
use super::redirects::{REDIRECT, type_name};
use super::settings::{Settings, changed_at, domains_of};
use crate::readable;
use dns::local_data::redirect_lines;
use dns::own_lines::canonical;
use hosts_formats::unbound::{Directive, LocalRecord, Reader, ZoneType};
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};
use std::collections::{BTreeSet, HashSet};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The names whose lines are disabled, or enabled again.
#[derive(Debug)]
pub struct EditedNames {
    places: Places,
    /// The owners of the local data in those lines.
    names: BTreeSet<String>,
    zones: BTreeSet<String>,
    /// The files with those lines, if Unbound had loaded them before the edit.
    loaded_files: Vec<PathBuf>,
}

/// The commands for one edit, in the order of sending.
#[derive(Debug, Default, PartialEq, Eq)]
struct Commands {
    zones: Vec<String>,
    old_zones: Vec<String>,
    emptied_names: Vec<String>,
    records: Vec<String>,
}

impl EditedNames {
    /// Takes the path of each file with the lines that will change in it. Call it before the edit.
    pub fn new<'a>(places: &Places, lines: impl Iterator<Item = (&'a Path, &'a str)>) -> Self {
        let mut edited = Self {
            places: places.clone(),
            names: BTreeSet::new(),
            zones: BTreeSet::new(),
            loaded_files: Vec::new(),
        };
        for (path, text) in lines {
            if changed_at(path).is_some_and(|time| Some(time) <= changed_at(&places.control)) {
                edited.loaded_files.push(path.to_owned());
            }
            let mut reader = Reader::default();
            for (number, line) in (1..).zip(text.lines()) {
                for statement in reader.line(number, line).statements {
                    match statement.directive() {
                        zone @ Directive::LocalZone(..) => edited.zones.extend(zone.owner()),
                        other => edited.names.extend(other.owner()),
                    }
                }
            }
        }
        edited
    }

    /// Whether Unbound replies at the control socket of `places`.
    pub fn can_reach(places: &Places) -> bool {
        Version::ask(&places.control).is_ok()
    }

    /// Gives these names the zones and data that the user's files and the file of the node have now.
    ///
    /// # Errors
    /// A file is unreadable, or Unbound has not performed all commands.
    pub fn send(&self) -> io::Result<()> {
        let Places {
            control,
            settings,
            mounts,
            ..
        } = &self.places;
        let wanted = HashSet::from_iter(self.names.union(&self.zones).map(String::as_str));
        let own = Settings::read_mounted(settings, mounts, Some(&wanted));
        if let Some(problem) = &own.problem {
            return Err(io::Error::other(problem.clone()));
        }
        let version = Version::ask(control)?;

        // The node writes its file before it sends a change, so an unchanged file shows that no change was overwritten.
        // After the last attempt, the node's check repairs such a name.
        let mut of_node = text_of_node(&self.places)?;
        for _ in 0..ATTEMPTS {
            self.commands(&own, &of_node, version).send(control)?;
            let later = text_of_node(&self.places)?;
            if later == of_node {
                break;
            }
            of_node = later;
        }
        self.mark_as_loaded(&own)
    }

    fn commands(&self, own: &Settings, text_of_node: &str, version: Version) -> Commands {
        let wanted = HashSet::from_iter(self.names.union(&self.zones).map(String::as_str));
        let of_node = Settings::of_text(text_of_node, Some(&wanted));
        let type_at = |domain: &str| {
            if text_of_node.contains(&redirect_lines(domain)) {
                return Some(ZoneType::Redirect);
            }
            own.zone_at(domain).or_else(|| of_node.zone_at(domain))
        };

        let mut commands = Commands::default();
        let mut records = BTreeSet::new();
        for zone in &self.zones {
            let above = domains_of(zone).skip(1).find_map(type_at);
            let above = above.unwrap_or(ZoneType::Transparent);
            // An old Unbound could not get the zone back for a wildcard of the cluster. With the type of the zone above
            // it, an empty zone changes no answer.
            let stays = !version.adds_zones_safely() && type_name(above) != REDIRECT;
            match type_at(zone).or(stays.then_some(above)) {
                Some(kind) => commands.zones.push(format!("{zone}. {}", type_name(kind))),
                None => commands.old_zones.push(format!("{zone}.")),
            }
            // A removed zone takes its records along, and a new one hides them.
            records.extend(own.records_within(zone));
            records.extend(of_node.records_within(zone));
        }
        for name in &self.names {
            commands.emptied_names.push(format!("{name}."));
            let within = own.records_within(name).chain(of_node.records_within(name));
            records.extend(
                within.filter(|record| canonical(LocalRecord::parse(record).name) == *name),
            );
        }
        commands.records.extend(records.into_iter().cloned());
        commands
    }

    /// Makes the socket newer than the edited files, if Unbound now runs with all files of the user. The node and the job
    /// take the time of the socket for that of the last start, and would otherwise see a draft in this edit.
    fn mark_as_loaded(&self, own: &Settings) -> io::Result<()> {
        let socket = &self.places.control;
        let is_loaded = |path: &Path| {
            path.is_dir()
                || self.loaded_files.iter().any(|edited| edited == path)
                || changed_at(path).is_some_and(|time| Some(time) <= changed_at(socket))
        };
        if !own.paths().all(is_loaded) {
            return Ok(());
        }
        let now = Timespec {
            tv_sec: 0,
            tv_nsec: UTIME_NOW,
        };
        let times = Timestamps {
            last_access: now,
            last_modification: now,
        };
        Ok(utimensat(CWD, socket, &times, AtFlags::SYMLINK_NOFOLLOW)?)
    }
}

impl Commands {
    /// Sends the records also after a rejected line, because their names may be empty by then.
    fn send(&self, socket: &Path) -> Result<(), Error> {
        let commands = [
            (Command::AddZones, &self.zones),
            (Command::RemoveZones, &self.old_zones),
            (Command::RemoveData, &self.emptied_names),
            (Command::AddData, &self.records),
        ];
        control::send_all(socket, &commands)
    }
}

/// The file of the node; empty before its first write.
pub(super) fn text_of_node(places: &Places) -> io::Result<String> {
    match readable::text(&places.file) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(String::new()),
        read => read,
    }
}

/// How often the names are sent while the node changes its file.
const ATTEMPTS: usize = 3;

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: Version = Version(1, 17);
    const NEW: Version = Version(1, 22);
    const WILDCARD: &str = "local-zone: apps.lan. redirect\nlocal-data: 'apps.lan. A 10.0.0.9'";

    fn commands(disabled: &str, own: &str, of_node: &str, version: Version) -> Commands {
        let places = Places {
            file: PathBuf::new(),
            control: PathBuf::new(),
            settings: PathBuf::new(),
            mounts: [].into(),
            short_names: dns::ShortNames::default(),
        };
        let edited = EditedNames::new(&places, [(Path::new(""), disabled)].into_iter());
        edited.commands(&Settings::of_text(own, None), of_node, version)
    }

    #[test]
    fn a_name_keeps_the_other_records_of_the_user_and_those_of_the_cluster() {
        let disabled = "local-data: 'NAS.lan A 10.0.0.7'\nlocal-data-ptr: '10.0.0.7 nas.lan'";
        let own = "local-data: 'nas.lan. TXT note'\nlocal-data: 'www.nas.lan. A 10.0.0.6'";
        let of_node = "local-data: \"nas.lan. 30 IN A 10.0.0.17\"";
        let expected = Commands {
            emptied_names: vec!["7.0.0.10.in-addr.arpa.".into(), "nas.lan.".into()],
            records: vec![
                "nas.lan. 30 IN A 10.0.0.17".into(),
                "nas.lan. TXT note".into(),
            ],
            ..Commands::default()
        };
        assert_eq!(commands(disabled, own, of_node, NEW), expected);
    }

    #[test]
    fn the_zone_of_a_wildcard_goes_unless_the_cluster_or_an_old_unbound_needs_it() {
        let own = "local-zone: lan. static";
        assert_eq!(commands(WILDCARD, own, "", NEW).old_zones, ["apps.lan."]);
        assert_eq!(commands(WILDCARD, own, "", OLD).zones, ["apps.lan. static"]);
        let kept = commands(WILDCARD, own, &redirect_lines("apps.lan"), NEW);
        assert_eq!(kept.zones, ["apps.lan. redirect"]);
        let below_wildcard = commands(WILDCARD, "", &redirect_lines("lan"), OLD);
        assert_eq!(below_wildcard.old_zones, ["apps.lan."]);
    }

    #[test]
    fn a_rollback_sends_the_zone_and_the_records_again() {
        let restored = commands(WILDCARD, WILDCARD, "", NEW);
        assert_eq!(restored.zones, ["apps.lan. redirect"]);
        assert_eq!(restored.records, ["apps.lan. A 10.0.0.9"]);
    }
}

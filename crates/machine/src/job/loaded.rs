//! Finds the user's files with changes that the resolver has not loaded. A restart would put such a draft into force.
//!
//! A file that is older than the resolver's start is loaded. A later time alone shows no change: a deployment can write
//! the same text, and a boot can begin with an earlier clock. So the job notes the loaded settings of each file.

use super::journal::{directory, read_private, write_private};
use super::pacing::millis_of;
use crate::resolver::local::LocalResolver;
use crate::system::files;
use entries::{SettingsFile, Syntax, is_statement};
use publish::resolver_settings::start_time;
use reports::failure::Failure;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::Path;
use std::time::SystemTime;

/// When the resolver has last read its settings; `None` where nothing shows that.
#[derive(Clone, Copy)]
pub(super) struct LoadTimes {
    /// The options of dnsmasq, or the settings of Unbound.
    of_options: Option<SystemTime>,
    /// /etc/config/dhcp of OpenWrt.
    of_uci: Option<SystemTime>,
}

/// The settings with which the resolver runs, as far as the job has seen them.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Loaded {
    /// The start of the resolver, in milliseconds of the wall clock.
    started: Option<u64>,
    /// The hash of the settings in each file that has any.
    files: BTreeMap<String, u64>,
}

/// The path of a file with changes that are not loaded. `times` must be from before the reading of the `files`.
pub(super) fn find_draft(
    files: &[SettingsFile],
    times: LoadTimes,
) -> Result<Option<String>, Failure> {
    let path = directory().join("loaded.json");
    let earlier: Loaded = read_private(&path)?.unwrap_or_default();
    let (present, draft) = earlier.compare(files, times, files::changed_at, SystemTime::now());
    if present != earlier {
        let write = || write_private(&path, &serde_json::to_vec(&present)?);
        write().map_err(|cause| files::unusable(&path, cause))?;
    }
    Ok(draft)
}

impl LoadTimes {
    pub(super) fn of(place: &LocalResolver) -> Self {
        let of_options = match place.unbound_places() {
            // Unbound makes its socket anew at each start.
            Some(places) => files::changed_at(&places.control),
            // The files with process ids on this machine say nothing about a container.
            None if place.is_contained() || !place.kind().has_dnsmasq() => None,
            None => start_time(&place.control.resolver.settings),
        };

        // OpenWrt generates these files at each reload.
        let generated = fs::read_dir("/var/etc").into_iter().flatten().flatten();
        let of_dnsmasq = generated.filter(|file| {
            let name = file.file_name();
            name.to_string_lossy().starts_with("dnsmasq.conf.")
        });
        let times = of_dnsmasq.filter_map(|file| files::changed_at(&file.path()));
        Self {
            of_options,
            of_uci: times.max(),
        }
    }
}

impl Loaded {
    /// Returns what is loaded now, and a file with other settings. `changed_at` has no time for a missing file.
    fn compare(
        &self,
        files: &[SettingsFile],
        times: LoadTimes,
        changed_at: impl Fn(&Path) -> Option<SystemTime>,
        now: SystemTime,
    ) -> (Self, Option<String>) {
        let mut present = Self {
            started: times.of_options.map(millis_of),
            files: BTreeMap::new(),
        };
        let mut draft = None;
        for file in files {
            let loaded_at = match file.syntax {
                Syntax::Dnsmasq | Syntax::Unbound => times.of_options,
                Syntax::Uci => times.of_uci,
                // Pi-hole watches its settings, and each change in the cluster makes dnsmasq read the other files.
                Syntax::PiHole | Syntax::Hosts | Syntax::DhcpHosts | Syntax::Ethers => None,
            };
            let (Some(loaded_at), Some(changed)) = (loaded_at, changed_at(file.path.as_ref()))
            else {
                continue;
            };

            // A time in the future shows only that the clock was set back.
            let is_later = loaded_at < changed && changed <= now;
            let hash = hash_of_settings(&file.text);
            let mut loaded = hash;
            if is_later {
                loaded = self.files.get(&file.path).copied();
            }
            if loaded != hash {
                draft.get_or_insert_with(|| file.path.clone());
            }
            present
                .files
                .extend(loaded.map(|hash| (file.path.clone(), hash)));
        }

        // The same process still has the settings of a deleted file.
        if present.started == self.started {
            for (path, &hash) in &self.files {
                if changed_at(path.as_ref()).is_none() {
                    present.files.insert(path.clone(), hash);
                    draft.get_or_insert_with(|| path.clone());
                }
            }
        }
        (present, draft)
    }
}

/// `None` for a text with only comments.
fn hash_of_settings(text: &str) -> Option<u64> {
    let statements = text.lines().filter(|line| is_statement(line));
    let statements = Vec::from_iter(statements.map(str::trim));
    let mut hasher = DefaultHasher::new();
    statements.hash(&mut hasher);
    (!statements.is_empty()).then(|| hasher.finish())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::{Duration, UNIX_EPOCH};

    const PATH: &str = "/etc/dnsmasq.d/home.conf";

    /// Whether a dnsmasq that has `started` at this second lacks the file with this text and time.
    fn has_draft(loaded: &mut Loaded, started: u64, file: Option<(&str, u64)>) -> bool {
        let at = |second| UNIX_EPOCH + Duration::from_secs(second);
        let files = Vec::from_iter(file.map(|(text, _)| SettingsFile {
            path: PATH.to_owned(),
            syntax: Syntax::Dnsmasq,
            text: text.to_owned(),
            is_writable: true,
        }));
        let times = LoadTimes {
            of_options: Some(at(started)),
            of_uci: None,
        };
        let changed_at = |_: &Path| file.map(|(_, second)| at(second));
        let (present, draft) = loaded.compare(&files, times, changed_at, at(100));
        *loaded = present;
        draft.is_some()
    }

    #[test]
    fn a_change_is_a_draft_until_the_next_start_or_until_it_is_taken_back() {
        let loaded = &mut Loaded::default();
        assert!(!has_draft(loaded, 10, Some(("no-resolv", 5))));
        assert!(has_draft(loaded, 10, Some(("local=/ads.example/", 20))));
        assert!(!has_draft(loaded, 10, Some(("# Note\nno-resolv", 21))));
        assert!(has_draft(loaded, 10, Some(("local=/ads.example/", 22))));
        assert!(!has_draft(loaded, 30, Some(("local=/ads.example/", 22))));
        assert!(has_draft(loaded, 30, None));
        assert!(has_draft(loaded, 30, None));
        assert!(!has_draft(loaded, 40, None));
    }

    #[test]
    fn a_new_file_is_a_draft_if_it_has_settings() {
        let loaded = &mut Loaded::default();
        assert!(!has_draft(loaded, 10, Some(("# Note", 20))));
        assert!(has_draft(loaded, 10, Some(("no-resolv", 21))));
        assert!(!has_draft(loaded, 10, None));
    }

    #[test]
    fn a_wrong_clock_makes_no_draft() {
        let loaded = &mut Loaded::default();
        assert!(!has_draft(loaded, 10, Some(("no-resolv", 500))));
        assert!(!has_draft(loaded, 1, Some(("no-resolv", 50))));
    }
}

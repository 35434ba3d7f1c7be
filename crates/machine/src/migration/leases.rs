//! Saves the names of the resolver's DHCP leases for the comparison, and restores them in a rollback.

use super::journal::{Move, SavedLeases};
use super::{Migration, Place};
use crate::User;
use crate::resolver::leases::DNSMASQ_LEASES;
use dns_compare::SavedAnswers;
use dnsmasq::Settings;
use migrate::LeaseNames;
use reports::failure::Failure;
use resolver_control::Target as _;
use std::path::{Path, PathBuf};

impl<P: Place, U: User> Migration<'_, P, U> {
    /// `None` if the resolver has no lease file that the command can read.
    pub(super) async fn save_leases(&self) -> Result<Option<SavedLeases>, Failure> {
        let Some(path) = self.place.lease_file().await? else {
            return Ok(None);
        };
        let text = self.read_leases(&path).await;
        Ok(text.map(|text| SavedLeases {
            names: LeaseNames::parse(&text),
            path,
        }))
    }

    /// The saved answers, without those for leases that have ended since.
    pub(super) async fn lasting_answers(&self, record: &Move) -> SavedAnswers {
        let mut answers = record.answers.clone();
        if let Some(saved) = &record.leases
            && let Some(text) = self.read_leases(&saved.path).await
        {
            answers.retain_leases(&self.lasting_leases(saved, &text).names());
        }
        answers
    }

    /// Returns whether the resolver must restart. Until then, it writes its leases into the replaced file.
    pub(super) async fn restore_lease_names(&self, record: &Move) -> Result<bool, Failure> {
        let (Some(saved), Some(target)) = (&record.leases, self.place.target()) else {
            return Ok(false);
        };
        if !self.place.can_restart() {
            return Ok(false);
        }
        let present = self.read_leases(&saved.path).await.unwrap_or_default();
        let restored = self.lasting_leases(saved, &present).restored(&present);
        if restored == present {
            // An interrupted run may have replaced the file.
            return Ok(self.report.resumed);
        }
        target.write(&saved.path, Some(&restored)).await?;
        Ok(true)
    }

    /// An undo can come months later, when a device has renewed its lease with a new name.
    fn lasting_leases(&self, saved: &SavedLeases, present: &str) -> LeaseNames {
        saved.names.lasting(present, !self.arguments.undo)
    }

    /// A failure is only a warning, because it must not keep the entries from moving or returning.
    async fn read_leases(&self, path: &Path) -> Option<String> {
        let text = self.place.target()?.read(path).await;
        text.unwrap_or_else(|failure| {
            let cause = failure.message;
            self.user.warn(&format!(
                "the names of the DHCP leases are unknown: {cause}"
            ));
            None
        })
    }
}

/// The lease file of a dnsmasq that runs outside of a container; `None` if it is no DHCP server.
pub(super) fn native_lease_file(settings: &Settings) -> Option<PathBuf> {
    let path = settings.lease_file().unwrap_or(Path::new(DNSMASQ_LEASES));
    settings.has_dhcp().then(|| path.to_owned())
}

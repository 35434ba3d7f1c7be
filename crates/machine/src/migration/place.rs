//! The resolver whose entries a migration moves: that of this machine, or that of a router.

use super::sharing::Shareable;
use crate::sharing::pihole::PiHoleList;
use dns_compare::{SavedAnswers, Server, Source};
use hosts::Owner;
use migrate::entries::{self, Cluster, Plan, SettingsFile};
use reports::failure::{Failure, reasons};
use resolver_control::Target;
use std::path::PathBuf;

/// The entries of a resolver, and its connection. The defaults are those of a resolver that is always connected.
pub(crate) trait Place {
    /// Its name in messages, such as `Pi-hole`.
    fn name(&self) -> String;

    /// Its list of names as it is now, if a node can share one.
    fn list(&self) -> Result<Option<impl Shareable>, Failure> {
        Ok(None::<PiHoleList>)
    }

    /// The owner of the rows that may follow its entries.
    fn owner(&self) -> Result<Option<Owner>, Failure> {
        Ok(None)
    }

    /// Its files and its process; `None` if its entries are only in its list.
    fn target(&self) -> Option<&impl Target>;

    /// Where and how fast it answers queries.
    fn server(&self) -> Server;

    /// Why it may answer devices, but not this machine.
    fn cause_of_silence(&self) -> Option<&'static str> {
        None
    }

    /// Whether it asks the node for wildcards and other records, instead of having a copy (ADR 43).
    fn forwards_records(&self) -> bool;

    /// Reads its settings as they are now. It adds to `cluster` what it can take from there.
    async fn read(&self, cluster: Cluster<'_>) -> Result<Entries, Failure>;

    /// The files in which the user can have entries for it.
    async fn settings_files(&self) -> Result<Vec<SettingsFile>, Failure>;

    /// The file of its DHCP leases, if [`Self::target`] has one.
    async fn lease_file(&self) -> Result<Option<PathBuf>, Failure>;

    /// Whether a restart through [`Self::target`] replaces its process, instead of sending a signal.
    fn can_restart(&self) -> bool {
        true
    }

    /// Fails if its container finds a mistake in the settings.
    fn check_container(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// A number that changes when it restarts; `None` unless it runs in a container.
    fn container_start(&self) -> Option<u64> {
        None
    }

    /// Whether it lacks names of the cluster until [`Self::connect`].
    async fn needs_connection(&self) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Whether [`Self::connect`] would change anything, if only by adding the fallback lines of wildcards.
    async fn has_connection_steps(&self) -> Result<bool, Failure> {
        self.needs_connection().await
    }

    /// The domain that connecting gives the devices of its DHCP server, if they have none.
    fn missing_dhcp_domain(&self) -> Option<String> {
        None
    }

    /// Names the lines that [`Self::connect`] will add to the files of the user.
    async fn lines_to_keep(&self) -> Result<Vec<String>, Failure> {
        Ok(Vec::new())
    }

    /// Names the rules of its lost predecessor that it lacks. Call it before [`Self::connect`], which ends their record.
    async fn lost_rules_note(&self) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Makes it answer the present names of the cluster. Does nothing if it already does.
    /// Returns the step that the user must take before the connection has an effect.
    async fn connect(&self) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Whether the user's step after [`Self::connect`] replaces a setting that can have entries, too.
    fn connects_beside_entries(&self) -> bool {
        false
    }

    /// What [`Self::connect`] has set up so far, in any form that [`Self::restore_connection`] reads.
    fn connection(&self) -> Result<String, Failure> {
        Ok(String::new())
    }

    /// Whether it was connected at an earlier result of [`Self::connection`].
    fn is_connected_in(&self, _earlier: &str) -> Result<bool, Failure> {
        Ok(true)
    }

    /// Returns to an earlier result of [`Self::connection`]. This may leave a step to the user, too.
    async fn restore_connection(&self, _earlier: &str) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Removes the `address=` lines of `dns connect` that have no wildcard among `rows`. This may leave a step to the user.
    async fn remove_unused_fallbacks(
        &self,
        _rows: &[hosts::Host],
    ) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Waits until it has the names of this revision, which the reachable nodes have published.
    async fn until_delivered(
        &self,
        _client: &mut client::Client,
        _revision: u64,
    ) -> Result<(), Failure> {
        Ok(())
    }
}

/// What the settings of a resolver have to migrate.
pub struct Entries {
    /// The rows to import, and the edits that disable their entries.
    pub plan: Plan,
    /// The files whose words give the questions.
    pub sources: Vec<Source>,
}

impl Entries {
    /// The entries in the `files` of a resolver. Their paths must stay valid after its restart.
    pub fn of(files: &[SettingsFile], cluster: Cluster<'_>) -> Result<Self, Failure> {
        let plan = entries::plan(files, cluster)
            .map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
        let sources = files.iter().map(|file| Source {
            file: file.path.clone(),
            // The marker of a shared list comes and goes with the sharing.
            text: file.text.replace(pihole::rows::MARKER_NAME, ""),
        });
        Ok(Self {
            plan,
            sources: sources.collect(),
        })
    }

    /// The name of the machine in the line of /etc/hosts that has or had 127.0.1.1.
    pub(super) fn own_name(&self) -> Option<String> {
        let mut sources = self.sources.iter();
        let hosts = sources.find(|source| source.file == dnsmasq::SYSTEM_HOSTS)?;
        let (_, name) = publish::own_name::find(&hosts.text)?;
        Some(name.to_ascii_lowercase())
    }

    /// Whether there is anything to import or to disable. Contradicting entries are neither.
    pub(crate) fn are_movable(&self) -> bool {
        !(self.plan.rows.is_empty() && self.plan.edits.is_empty() && self.plan.manual.is_empty())
    }

    /// Drops the answers that the plan is meant to end.
    pub(super) fn forget_ended(&self, answers: &mut SavedAnswers) {
        for deleted in &self.plan.deleted_names {
            answers.forget(deleted.address, |name| deleted.matches(name));
        }
        let zones = &self.plan.ended_zones;
        if !zones.is_empty() {
            answers.retain_names(|name, answer| !zones.have_answered(name, answer.addresses()));
        }
    }
}

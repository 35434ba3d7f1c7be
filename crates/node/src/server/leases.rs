//! The tasks for the names of DHCP devices, on nodes with the table `[leases]`.

use super::core::Core;
use super::hosts_file::HostsFile;
use crate::config::Config;
use crate::leases::{Leases, Outputs};
use crate::seams::Seams;
use cluster::tasks::Tasks;
use monitoring::http::Sources;
use publish::lease_file::{self, LeaseFile};
use std::sync::Arc;
use tokio::sync::watch;

/// The parts before they run.
pub(super) struct LeaseParts {
    /// `None` without `[leases]`.
    pub(super) leases: Option<Arc<Leases>>,
    pub(super) outputs: Outputs,
}

impl LeaseParts {
    pub(super) fn new(
        core: &Core,
        config: &Config,
        seams: &Seams,
        file: &HostsFile,
        sources: &Sources,
    ) -> Self {
        let new = |own| Arc::new(Leases::new(own, config, seams, core.members.clone()));
        let status = sources.cluster.leases.clone();
        status.send_replace(config.leases.as_ref().map(|_| Default::default()));
        Self {
            leases: config.leases.clone().map(new),
            outputs: Outputs {
                applied: core.applied.clone(),
                published: file.published.subscribe(),
                text: watch::Sender::default(),
                file: file.lease_file.clone(),
                names: watch::Sender::default(),
                status,
            },
        }
    }

    pub(super) fn spawn(self, tasks: &mut Tasks, config: &Config, seams: &Seams) {
        let Self { leases, outputs } = self;
        let (text, state) = (outputs.text.subscribe(), outputs.file.clone());
        if let Some(leases) = leases {
            tasks.spawn(
                "leases",
                |stop| async move { leases.run(outputs, stop).await },
            );
        }
        let path = config.leases.as_ref().and_then(|own| own.path.clone());
        if let Some(path) = path.filter(|_| !config.is_witness) {
            let (files, work) = (Arc::clone(&seams.files), seams.store.work);
            tasks.spawn("lease-file", |stop| async move {
                Ok(lease_file::run(stop, text, state, files, LeaseFile { path, work }).await?)
            });
        }
    }
}

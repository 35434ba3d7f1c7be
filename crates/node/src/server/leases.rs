//! The tasks for the names of DHCP devices, on nodes with the table `[leases]`, and for reservations.

use super::channels::Channels;
use super::core::Core;
use cluster::tasks::Tasks;
use node_config::Environment;
use node_config::config::Config;
use proto::cluster::{LeaseStatus, ReservationFile};
use publish::lease_file::{self, LeaseFile};
use resolving::leases::{Leases, Outputs};
use resolving::reservations::ReservationWriter;
use std::sync::Arc;
use tokio::sync::watch;

/// The parts before they run.
pub(super) struct LeaseParts {
    /// `None` without `[leases]`.
    pub(super) leases: Option<Arc<Leases>>,
    pub(super) outputs: Outputs,
    file: Option<LeaseFile>,
}

impl LeaseParts {
    pub(super) fn new(
        core: &Core,
        config: &Config,
        environment: &Environment,
        channels: &Channels,
        status: watch::Sender<Option<LeaseStatus>>,
    ) -> Self {
        let (members, applied) = (core.handles.members.clone(), core.handles.applied.clone());
        let new = |own| Arc::new(Leases::new(own, config, environment, members, applied));
        status.send_replace(config.leases.as_ref().map(|_| Default::default()));
        Self {
            leases: config.leases.clone().map(new),
            file: channels.leases.second_file.clone(),
            outputs: Outputs {
                applied: core.handles.applied.clone(),
                entries: channels.file.entries.subscribe(),
                published: channels.file.published.subscribe(),
                settings: channels.resolver.settings.subscribe(),
                text: watch::Sender::default(),
                file: channels.leases.file_state.clone(),
                names: watch::Sender::default(),
                local_names: channels
                    .leases
                    .second_file
                    .as_ref()
                    .map(|_| channels.leases.names.clone()),
                status,
            },
        }
    }

    pub(super) fn spawn(self, tasks: &mut Tasks, environment: &Environment) {
        let Self {
            leases,
            outputs,
            file,
        } = self;
        let (text, state) = (outputs.text.subscribe(), outputs.file.clone());
        if let Some(leases) = leases {
            tasks.try_until_stop("leases", leases.run(outputs));
        }
        if let Some(file) = file {
            let files = Arc::clone(&environment.files);
            tasks.spawn("lease-file", |stop| async move {
                Ok(lease_file::run(stop, text, state, files, file).await?)
            });
        }
    }
}

/// The writer of a node with the table `[reservations]`, or on a machine that may have a dnsmasq.
pub(super) fn reservations(
    core: &Core,
    config: &Config,
    environment: &Environment,
    channels: &Channels,
    leases: &Outputs,
    status: watch::Sender<Option<ReservationFile>>,
) -> Option<ReservationWriter> {
    let directory = config.reservations.clone();
    directory.as_ref().or(environment.kernel_files.as_ref())?;
    status.send_replace(directory.as_ref().map(|_| ReservationFile::default()));
    Some(ReservationWriter {
        directory,
        name: config.name.clone(),
        kernel_files: environment.kernel_files.clone(),
        leases: leases.names.subscribe(),
        second_file: leases.text.subscribe(),
        site: config.site.clone(),
        files: Arc::clone(&environment.files),
        work: core.handles.work,
        applied: core.handles.applied.clone(),
        entries: channels.file.entries.subscribe(),
        published: channels.file.published.subscribe(),
        settings: channels.resolver.settings.subscribe(),
        reserved: channels.leases.reserved.clone(),
        run_hooks: Arc::clone(&channels.hooks.run_again),
        status,
    })
}

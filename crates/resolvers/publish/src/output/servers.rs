//! The servers file, which is written with the hosts file, and the wait for the static leases: one run of the hooks
//! delivers all files.

use super::{Output, blocking};
use crate::PublishError;
use crate::limits::RESERVATIONS_WAIT;
use crate::servers_file::Cause;
use hosts::{Difference, Host, Projection};
use std::sync::Arc;
use tokio::time::{Instant, timeout};
use tracing::warn;

impl Output {
    /// Waits until the servers file may need an update without a change of hosts.
    pub(crate) async fn servers_cause(&mut self) -> Cause {
        match &mut self.servers {
            Some(servers) => servers.next().await,
            None => std::future::pending().await,
        }
    }

    /// Adds the routes that the write which `began` then has held back for a test of the port. One run of the hooks
    /// then delivers the whole change. Returns whether the file was written.
    pub(super) async fn add_tested_routes(
        &mut self,
        projection: Arc<Projection>,
        began: Instant,
    ) -> Result<bool, PublishError> {
        let Some(servers) = &mut self.servers else {
            return Ok(false);
        };
        if !servers.passes_port_test(began).await {
            return Ok(false);
        }

        let mut writer = servers.clone();
        let files = self.files.clone();
        let site = self.options.site.clone();
        let entries = self.options.entries.borrow().clone();
        let job = move || {
            let hosts = projection.for_resolver(site.as_ref(), &entries);
            (writer.update(&*files, &hosts, true), writer)
        };
        let (is_written, writer) = blocking(self.options.work, job).await?;
        *servers = writer;
        Ok(is_written)
    }

    /// Waits for the file with the static leases, if the last change of `hosts` is new, and is about one.
    pub(super) async fn until_reserved(&mut self, hosts: &Projection) {
        let revision = hosts.revision();
        let is_new = revision > self.published.borrow().revision;
        let Some(reserved) = &mut self.options.reserved else {
            return;
        };
        let change = hosts.change_at(revision);
        let differences = change.and_then(|change| change.differences.as_deref());
        let lease_of = |row: &Option<Arc<Host>>| row.as_ref()?.reservation();
        let has_other_lease =
            |Difference { before, after }: &Difference| lease_of(before) != lease_of(after);
        if is_new && differences.unwrap_or_default().iter().any(has_other_lease) {
            let is_written = async { reserved.wait_for(|last| *last >= revision).await.is_ok() };
            // Its writer then starts the hooks by itself.
            let _late = timeout(RESERVATIONS_WAIT, is_written).await;
        }
    }

    /// Updates only the servers file and the aliases, whatever the state of the hosts file is.
    pub(crate) async fn update_servers(
        &mut self,
        projection: Arc<Projection>,
        cause: Cause,
    ) -> Result<(), PublishError> {
        let Some(mut servers) = self.servers.take() else {
            return Ok(());
        };
        let (files, site) = (self.files.clone(), self.options.site.clone());
        let is_published = self.rendering.is_some();
        let alias_file = self.options.alias_file.clone().filter(|_| is_published);
        let before = [servers.warning(), self.aliases_failure.clone()];
        let entries = self.options.entries.borrow().clone();
        let job = move || {
            if !servers.is_due(&*files, cause) {
                return (servers, false, None);
            }
            let hosts = projection.for_resolver(site.as_ref(), &entries);
            let short = servers.short_names();
            let is_written = servers.update(&*files, &hosts, is_published);
            let aliases = alias_file.map(|it| it.set_aliases(&*files, &hosts, &short));
            (servers, is_written || aliases == Some(Ok(true)), aliases)
        };
        let (servers, is_written, aliases) = blocking(self.options.work, job).await?;
        if let Some(aliases) = aliases {
            self.aliases_failure = aliases.err();
        }
        let after = [servers.warning(), self.aliases_failure.clone()];
        if is_written || after != before {
            self.published.send_modify(|now| {
                now.writes += u64::from(is_written);
                now.servers_error.clone_from(&servers.error);
                now.warnings
                    .retain(|text| before.iter().flatten().all(|old| old != text));
                let failures = after.into_iter().flatten();
                now.warnings
                    .extend(failures.inspect(|text| warn!("{text}")));
            });
        }
        self.servers = Some(servers);
        Ok(())
    }
}

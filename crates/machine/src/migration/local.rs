//! The resolver of this machine as the place of a migration.

use super::leases::native_lease_file;
use super::sharing::Shareable;
use super::{Entries, Place};
use crate::resolver::{local::LocalResolver, openwrt, reconnect};
use crate::sharing::pihole::PiHoleList;
use crate::sharing::pihole::rows::{hide_shared, spare_list};
use crate::sharing::{InstalledNode, Table, until_at_rest};
use crate::system::own_node::OwnNode;
use dns_compare::Server;
use hosts::Owner;
use migrate::entries::{Cluster, SettingsFile, Syntax};
use reports::failure::Failure;
use resolver_control::Target;
use std::path::{Path, PathBuf};

impl Place for LocalResolver {
    fn name(&self) -> String {
        self.kind().to_string()
    }

    fn list(&self) -> Result<Option<impl Shareable>, Failure> {
        Ok(PiHoleList::find(&OwnNode::find()?.config))
    }

    fn target(&self) -> Option<&impl Target> {
        Some(&self.control)
    }

    fn owner(&self) -> Result<Option<Owner>, Failure> {
        let config = OwnNode::find()?.config;
        Ok(config
            .follow
            .resolver
            .then(|| Owner::of_resolver(&config.name)))
    }

    fn server(&self) -> Server {
        self.as_server()
    }

    fn cause_of_silence(&self) -> Option<&'static str> {
        let is_apart = self.control.listens_in_separate_network();
        is_apart.then_some("its container is in a separate network, such as macvlan")
    }

    fn forwards_records(&self) -> bool {
        self.kind().has_dnsmasq()
    }

    async fn read(&self, cluster: Cluster<'_>) -> Result<Entries, Failure> {
        let mut settings = self.user_settings()?;
        let mut unhidden = None;
        if self.shares_list() {
            unhidden = settings.files.iter_mut().find_map(hide_shared);
        }
        let cluster = Cluster {
            keeps_leases: settings.lacks_leases(cluster.rows).await?,
            keeps_records: settings.is_apart(),
            covers_address_lines: settings.takes_routes()?,
            adds_fallbacks: self.can_restart() && settings.takes_fallbacks(),
            ..cluster
        };
        let mut entries = Entries::of(&settings.files, cluster)?;
        // New hosts get the domain that `dns connect` has set. A migration that connects after its import must not find
        // further rows because of that domain.
        if !entries.plan.rows.is_empty()
            && let Some(naming) = settings.our_naming_options()?
        {
            settings.files.push(naming);
            entries = Entries::of(&settings.files, cluster)?;
        }
        if self.shares_list() {
            spare_list(&mut entries.plan, unhidden)?;
        }
        entries.plan.kept.extend(settings.unread);

        let mut edits = entries.plan.edits.iter();
        if edits.any(|edit| edit.syntax == Syntax::Uci) {
            openwrt::refuse_staged_changes()?;
        }
        Ok(entries)
    }

    async fn settings_files(&self) -> Result<Vec<SettingsFile>, Failure> {
        let mut settings = self.stored_settings()?;
        settings.files.extend(settings.our_naming_options()?);
        Ok(settings.files)
    }

    async fn lease_file(&self) -> Result<Option<PathBuf>, Failure> {
        let found = self.user_settings()?;
        let options = found.options();
        if self.is_contained() && options.has_dhcp() {
            return Ok(options.lease_file().map(Path::to_owned));
        }
        Ok(native_lease_file(options))
    }

    fn can_restart(&self) -> bool {
        !self.control.lacks_engine()
    }

    fn check_container(&self) -> Result<(), Failure> {
        if !self.is_contained() {
            return Ok(());
        }
        self.control.check_settings()
    }

    fn container_start(&self) -> Option<u64> {
        self.control.container_start()
    }

    async fn needs_connection(&self) -> Result<bool, Failure> {
        reconnect::is_needed().await
    }

    async fn has_connection_steps(&self) -> Result<bool, Failure> {
        reconnect::has_steps().await
    }

    fn missing_dhcp_domain(&self) -> Option<String> {
        self.future_dhcp_domain()
    }

    async fn lines_to_keep(&self) -> Result<Vec<String>, Failure> {
        reconnect::lines_to_keep().await
    }

    async fn lost_rules_note(&self) -> Result<Option<String>, Failure> {
        reconnect::lost_rules_note(self.kind()).await
    }

    async fn connect(&self) -> Result<Option<String>, Failure> {
        reconnect::connect().await
    }

    async fn until_delivered(&self, _: &mut client::Client, revision: u64) -> Result<(), Failure> {
        // The node and this command must not write pihole.toml together. The status reports a list that the node has given up.
        if OwnNode::find()?.config.shared_list.is_some() {
            until_at_rest(&Table::PiHole, revision, &InstalledNode::find()?).await?;
        }
        Ok(())
    }

    fn connects_beside_entries(&self) -> bool {
        self.is_contained_pihole()
    }

    fn connection(&self) -> Result<String, Failure> {
        reconnect::state()
    }

    fn is_connected_in(&self, earlier: &str) -> Result<bool, Failure> {
        reconnect::is_connected_in(earlier)
    }

    async fn restore_connection(&self, earlier: &str) -> Result<Option<String>, Failure> {
        reconnect::restore(earlier).await
    }

    async fn remove_unused_fallbacks(
        &self,
        rows: &[hosts::Host],
    ) -> Result<Option<String>, Failure> {
        reconnect::remove_unused_fallbacks(rows).await
    }
}

//! The resolver of this machine with the user's entries, also in a container.

pub(super) mod user_files;

use super::container::{Contained, Network};
use super::control::Control;
use super::editors::pihole::running;
use super::editors::unbound::checker;
use super::find::Resolver;
use super::{Kind, not_found, settings};
use crate::system::own_node::OwnNode;
use dns_compare::Server;
use entries::{Remark, SettingsFile, Syntax};
use publish::unbound::Places;
use reports::failure::{Failure, reasons};

pub(crate) struct LocalResolver {
    node: OwnNode,
    pub(crate) control: Control,
}

/// The settings of the resolver as they are now.
pub(crate) struct UserSettings {
    resolver: Resolver,
    /// The files in which the user can have entries.
    pub(crate) files: Vec<SettingsFile>,
    /// The files that are left out, such as block lists.
    pub(crate) unread: Vec<Remark>,
}

impl LocalResolver {
    /// The resolver that runs, or else the connected one: an interrupted change may have left it stopped.
    pub(crate) fn find() -> Result<Self, Failure> {
        Self::beside(OwnNode::find()?)
    }

    /// As [`Self::find`], when the files of the node's service may be gone already.
    pub(crate) fn find_during_removal() -> Result<Self, Failure> {
        Self::beside(OwnNode::find_during_removal()?)
    }

    /// As [`Self::find_during_removal`], for a resolver outside of a container that does not run.
    pub(super) fn stopped_during_removal(kind: Kind) -> Result<Self, Failure> {
        let node = OwnNode::find_during_removal()?;
        Ok(Self {
            control: Control::new(&node, Resolver::stopped(kind)),
            node,
        })
    }

    fn beside(node: OwnNode) -> Result<Self, Failure> {
        let connected = Kind::connected(&node.config);
        let resolver = Resolver::find(connected).or_else(|| stopped(&node, connected?));
        Ok(Self {
            control: Control::new(&node, resolver.ok_or_else(not_found)?),
            node,
        })
    }

    pub(crate) const fn kind(&self) -> Kind {
        self.control.resolver.kind
    }

    pub(crate) fn as_server(&self) -> Server {
        self.control.resolver.server(self.control.address)
    }

    /// Reads the settings of the running resolver.
    pub(crate) fn user_settings(&self) -> Result<UserSettings, Failure> {
        let resolver = Resolver::find(Some(self.kind())).ok_or_else(not_found)?;
        if let Some(Contained {
            table: Some(Err(obstacle)),
            ..
        }) = &resolver.container
        {
            return Err(Failure::of(reasons::RESOLVER_MANUAL, obstacle));
        }
        let lacks_checker = resolver.container_table().is_some_and(checker::is_missing);
        let mut found = UserSettings::read(resolver)?;
        if self.control.lacks_engine() {
            // Options take effect only at a restart, which is left to the user.
            for file in &mut found.files {
                file.is_writable &= file.syntax != Syntax::Dnsmasq && !lacks_checker;
            }
        }
        Ok(found)
    }

    /// Reads its settings, also if it is stopped.
    pub(crate) fn stored_settings(&self) -> Result<UserSettings, Failure> {
        if let Some(running) = Resolver::find(Some(self.kind())) {
            return UserSettings::read(running);
        }
        let mut resolver = stopped(&self.node, self.kind()).ok_or_else(not_found)?;
        if self.kind().has_dnsmasq() {
            resolver.settings = settings::of_stopped();
        }
        UserSettings::read(resolver)
    }

    /// The domain that connecting gives the devices of its DHCP server, if they have none.
    pub(crate) fn future_dhcp_domain(&self) -> Option<String> {
        let settings = &self.control.resolver.settings;
        if !settings.has_dhcp() || settings.has_domain() {
            return None;
        }
        let leases = self.node.config.leases.as_ref();
        let domain = leases.map_or("lan", |leases| leases.domain.as_str());
        Some(domain.to_owned())
    }

    /// Whether the node shared Pi-hole's list when this command began.
    pub(crate) const fn shares_list(&self) -> bool {
        self.node.config.shared_list.is_some()
    }

    /// The files and the control socket of an Unbound that gets local data from the node.
    pub(crate) const fn unbound_places(&self) -> Option<&Places> {
        self.node.config.unbound.as_ref()
    }

    pub(crate) const fn is_contained(&self) -> bool {
        self.control.resolver.container.is_some()
    }

    pub(crate) fn pihole_variables(&self) -> pihole::Variables {
        self.control
            .resolver
            .container_table()
            .map(running::variables)
            .unwrap_or_default()
    }
}

impl UserSettings {
    fn read(mut resolver: Resolver) -> Result<Self, Failure> {
        let ours = OwnNode::find()?.config.originals();
        if let Some(delivery) = resolver.delivery(ours.clone()) {
            resolver.settings = settings::of_container(&delivery);
        }
        let (files, unread) = user_files::read(&resolver, &ours)?;
        Ok(Self {
            resolver,
            files,
            unread,
        })
    }

    /// The options of a dnsmasq, with the paths of this machine.
    pub(crate) const fn options(&self) -> &dnsmasq::Settings {
        &self.resolver.settings
    }

    /// The options of `dns connect` that complete short names.
    pub(crate) fn our_naming_options(&self) -> Result<Option<SettingsFile>, Failure> {
        user_files::our_naming_options(&self.resolver)
    }

    /// Whether the resolver may have no way to the node, which has the records.
    pub(crate) fn is_apart(&self) -> bool {
        matches!(self.resolver.network(), Network::Apart(_))
    }

    /// Whether it gets the static leases of the cluster.
    pub(crate) fn reads_reservations(&self) -> Result<bool, Failure> {
        let ours = OwnNode::find()?.config.originals().reservations;
        Ok(ours.is_some_and(|directory| settings::reads_reservations(self.options(), &directory)))
    }
}

/// A resolver that does not run; `None` for a container, which only its process identifies.
fn stopped(node: &OwnNode, kind: Kind) -> Option<Resolver> {
    (!node.config.connection.is_contained).then(|| Resolver::stopped(kind))
}

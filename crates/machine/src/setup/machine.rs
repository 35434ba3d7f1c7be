//! Where the files of a new node are on this machine.

use super::Options;
use crate::resolver::find::Resolver;
use crate::resolver::leases::first_table;
use crate::resolver::openwrt::{self, Dnsmasq};
use crate::system::node_user::NodeUser;
use crate::system::{Service, is_openwrt, readers, require_linux, vote_folders};
use client::client_files::{ClientFiles, absolute, unusable};
use client::settings::SYSTEM_DIRECTORY;
use hosts::error_chain::with_causes;
use membership::join::is_administrator;
use membership::setup::{NewNode, SetupError, SetupOptions};
use node_config::config::Config;
use node_config::data_dir::ticket_directory;
use node_config::image::{IMAGE_DIRECTORY, is_image};
use node_config::node_flags::NodeFlags;
use reports::failure::{Failure, chain, reasons};
use std::fs::DirBuilder;
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use vip::Vip;

/// This machine, as `--dir` and its system determine it.
pub(super) struct Machine {
    /// The configuration of the node.
    pub(super) config: PathBuf,
    /// The files of the client for root, or for the user of the node.
    pub(super) client: ClientFiles,
    /// False in a node that may not write these files. Root then gets its certificate by itself.
    pub(super) writes_client: bool,
    /// `None`: the user starts the node.
    pub(super) service: Option<Service>,
    /// Whether the files are in the directories of the system.
    pub(super) is_system: bool,
    data_dir: &'static Path,
    hosts: PathBuf,
    /// `None`: the machine is no OpenWrt system, or the user has chosen the directories.
    dnsmasq: Option<Dnsmasq>,
}

impl Machine {
    /// Selects the directories.
    ///
    /// # Errors
    /// This user cannot install the service.
    pub(super) fn of(setup: &Options) -> Result<Self, Failure> {
        let service = match (setup.no_service, &setup.dir) {
            (true, _) => None,
            (false, Some(_)) => {
                return Err(Failure::usage(
                    "a service needs the directories of the system: omit --dir, or add --no-service and run the node yourself",
                ));
            }
            (false, None) => {
                let hint = "add `--dir DIR --no-service`, and run the node yourself";
                require_linux("a service").map_err(|failure| failure.hint(hint))?;
                Service::find()?
            }
        };
        let typed = setup.hosts.as_deref().map(absolute).transpose()?;
        let (directory, data_dir, hosts, dnsmasq) = match &setup.dir {
            Some(directory) => (absolute(directory)?, "data", "hosts", None),
            None if is_image() => (IMAGE_DIRECTORY.into(), "data", "hosts", None),
            None if is_openwrt() => (
                SYSTEM_DIRECTORY.into(),
                "/etc/router-hosts/data",
                openwrt::HOSTS,
                Some(Dnsmasq::find()),
            ),
            None => (
                SYSTEM_DIRECTORY.into(),
                "/var/lib/router-hosts",
                "/etc/hosts",
                None,
            ),
        };
        Ok(Self {
            config: directory.join("node.toml"),
            client: ClientFiles::new(directory),
            writes_client: true,
            service,
            is_system: setup.dir.is_none(),
            data_dir: Path::new(data_dir),
            hosts: typed.unwrap_or_else(|| hosts.into()),
            dnsmasq,
        })
    }

    /// Selects a data directory in memory, unless the user has chosen the directories.
    pub(super) fn keep_in_memory(&mut self) {
        if self.is_system {
            self.data_dir = Path::new(MEMORY);
        }
    }

    /// The flags with which a printed command reaches this node.
    pub(super) fn flags(&self) -> NodeFlags {
        super::advice::node_flags(&self.config)
    }

    /// As [`refused`], with the flags of this node in the advice.
    pub(super) fn refused(&self, error: SetupError) -> Failure {
        let message = with_causes(error.message(&self.flags()), &error);
        Failure {
            message,
            ..refused(error)
        }
    }

    /// Checks that this machine can become a node at `address`.
    ///
    /// # Errors
    /// It is one already, others cannot connect to the address, or a client has joined with the same directory.
    pub(super) fn plan(
        &self,
        setup: &Options,
        address: &str,
        is_witness: bool,
    ) -> Result<NewNode, Failure> {
        let is_any = |address: SocketAddr| address.ip().is_unspecified();
        if address.parse().is_ok_and(is_any) {
            let message =
                format!("no machine can connect to {address}: name an address of this one");
            return Err(Failure::usage(message));
        }
        let shared = vip::read(&self.config.with_file_name(vip::FILE)).map_err(Failure::usage)?;
        let is_shared = |it: SocketAddr| {
            shared
                .iter()
                .flat_map(Vip::addresses)
                .any(|ip| ip == it.ip())
        };
        if address.parse().is_ok_and(is_shared) {
            return Err(Failure::usage(format!(
                "{address} is a virtual IP, which moves: name a permanent one"
            )));
        }
        let config = self.client.config();
        let client = self.client.identity().filter(|_| config.exists());
        if let Some(client) = client.filter(|client| !is_administrator(client)) {
            let message = format!("{} gives {client} access to a cluster", config.display());
            return Err(Failure::of(reasons::CLIENT_EXISTS, message));
        }
        let vote = setup.vote.as_deref().map(absolute).transpose()?;
        let dnsmasq = self.dnsmasq.as_ref().filter(|_| !is_witness);
        let hosts = (!is_witness).then_some(self.hosts.as_path());
        let settings = self.dnsmasq.as_ref().and_then(Dnsmasq::settings);
        let leases = match self.is_system {
            // The image has no directory in memory for the second file.
            true => first_table(hosts.filter(|_| !is_image()), &settings.unwrap_or_default()),
            false => OWN_LEASES.to_owned(),
        };
        let moved = self.service.and_then(Service::moved_data);
        let moved = moved.filter(|_| !self.config.exists() && self.data_dir != Path::new(MEMORY));
        if let Some(missing) = moved.as_ref().filter(|it| !it.is_dir()) {
            let (file, missing) = (Service::DATA_DROP_IN, missing.display());
            let message =
                format!("{file} names the data directory {missing}, which does not exist");
            let hint = "mount its disk and create the directory, or delete that file";
            return Err(Failure::of(reasons::SETUP, message).hint(hint));
        }
        let new = NewNode::plan(&SetupOptions {
            config: &self.config,
            data_dir: moved.as_deref().unwrap_or(self.data_dir),
            hosts,
            more: &format!("{}{leases}", dnsmasq.map(Dnsmasq::hook).unwrap_or_default()),
            name: setup.name.as_ref().unwrap_or(&setup.host_name),
            address,
            vote: vote.as_deref(),
        })
        .map_err(|error| self.refused(error))?;
        let hosts = &new.config().hosts_path;
        if setup.hosts.is_some() && !is_witness && *hosts != self.hosts {
            return Err(Failure::usage(format!(
                "{} exists and names the hosts file {}: correct it there, or omit --hosts",
                self.config.display(),
                hosts.display()
            )));
        }
        Ok(new)
    }

    /// Creates the directories of a node that is about to get its files. With a service, they belong to the node from the start.
    pub(super) fn create_directories(
        &self,
        config: &Config,
        setup: &Options,
    ) -> Result<(), Failure> {
        readers::create_directory(&self.config, &config.hosts_path)?;
        self.give_files(config)?;
        if let Some(folder) = &setup.vote
            && self.is_system
        {
            vote_folders::add(&absolute(folder)?)?;
        }
        Ok(())
    }

    /// Creates the directory for the ticket of a node in memory.
    pub(super) fn create_ticket(&self, config: &Config) -> Result<(), Failure> {
        let ticket = ticket_directory(&self.config);
        let created = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&ticket);
        created.map_err(|cause| unusable(&ticket, &cause))?;
        self.give_files(config)
    }

    fn give_files(&self, config: &Config) -> Result<(), Failure> {
        let Some(service) = self.service else {
            return Ok(());
        };
        let Some(user) = NodeUser::provide(service)? else {
            return Ok(());
        };
        user.check_files(config)?;
        user.give_files(config)
    }

    /// Whether this is an OpenWrt system that is meant to have no resolver, so that `--connect` has nothing to do.
    pub(super) fn is_access_point(&self) -> bool {
        matches!(self.dnsmasq, Some(Dnsmasq::Disabled)) && Resolver::find(None).is_none()
    }

    /// Why the resolver of this machine does not serve the hosts file of this configuration, as far as that is known.
    pub(super) fn warnings(&self, config: &Config) -> Vec<String> {
        let dnsmasq = self.dnsmasq.as_ref().filter(|_| !config.is_witness);
        dnsmasq.map_or_else(Vec::new, |dnsmasq| dnsmasq.warnings(&config.hosts_path))
    }
}

/// The failure for a machine that cannot become a node.
pub(super) fn refused(error: impl Into<SetupError>) -> Failure {
    let error = error.into();
    let row = match &error {
        SetupError::Disk { .. } | SetupError::Write(_) | SetupError::Key(_) => reasons::SETUP_DISK,
        _ => reasons::SETUP,
    };
    Failure::of(row, chain(&error))
}

/// A node in a directory of the user reads no lease file of the machine.
const OWN_LEASES: &str = "\n[leases]\nfiles = [\"dhcp.leases\"]\n";

/// A data directory in memory. On OpenWrt, `/var` is in memory, too.
const MEMORY: &str = "/var/run/router-hosts";

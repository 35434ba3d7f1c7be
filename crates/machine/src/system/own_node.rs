//! The node that is installed in the directories of the system.

use super::Service;
use node_config::config::Config;
use node_config::image::system_directory;
use reports::failure::{Failure, chain, reasons};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

/// The node in the directories of the system.
pub(crate) struct OwnNode {
    /// The file of its configuration.
    pub(crate) path: PathBuf,
    pub(crate) config: Config,
    /// `None`: no service manager runs it.
    pub(crate) service: Option<Service>,
}

impl OwnNode {
    pub(crate) fn find() -> Result<Self, Failure> {
        let path = config_path();
        if !path.exists() {
            return Err(Failure::usage(format!(
                "this machine is no node, because {} does not exist: run `router-hosts init` or `join`",
                path.display()
            )));
        }
        Ok(Self {
            config: load(&path)?,
            service: Service::find()?.filter(|service| service.is_installed()),
            path,
        })
    }

    /// As [`Self::find`], when the files of the node's service may be gone already.
    pub(crate) fn find_during_removal() -> Result<Self, Failure> {
        Ok(Self {
            service: Service::find()?,
            ..Self::find()?
        })
    }

    /// The IP address at which other nodes reach it; `None` for a name, and on loopback.
    pub(crate) fn lan_address(&self) -> Option<IpAddr> {
        let ip = self.config.peer_address().parse::<SocketAddr>().ok()?.ip();
        (!ip.is_loopback()).then_some(ip)
    }
}

pub(crate) fn config_path() -> PathBuf {
    system_directory().join("node.toml")
}

/// Loads the configuration of a node.
pub fn load(path: &Path) -> Result<Config, Failure> {
    Config::load(path).map_err(|error| Failure::of(reasons::NODE_CONFIG, chain(&error)))
}

/// As [`load`], without a look into the node's directory. The name and the place of the node in its cluster are unknown then.
pub(crate) fn load_without_data(path: &Path) -> Result<Config, Failure> {
    let text = node_config::config::text(path);
    let config = text.and_then(|text| Config::parse_new(&text, path, "", "127.0.0.1:1"));
    config.map_err(|error| Failure::of(reasons::NODE_CONFIG, chain(&error)))
}

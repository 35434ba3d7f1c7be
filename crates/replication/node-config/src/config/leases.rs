//! The table `[leases]`: the names of DHCP devices and containers. Without it no lease file is read, and no second file
//! is written. Also the table `[reservations]`.

use std::path::{Path, PathBuf};

use hosts::{Hostname, Network};
use publish::Mode;
use serde::Deserialize;

use super::{Check, Config, ConfigError};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LeasesTable {
    files: Option<Vec<String>>,
    path: Option<PathBuf>,
    domain: Option<String>,
    networks: Option<Vec<String>>,
    share: Option<bool>,
    containers: Option<ContainersTable>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ContainersTable {
    socket: PathBuf,
    domains: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ReservationsTable {
    directory: PathBuf,
}

/// The settings for the names of DHCP devices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeasesConfig {
    /// The lease files of the DHCP servers on this machine; `None`: [`usual_lease_files`].
    pub files: Option<Vec<PathBuf>>,
    /// The second file for the resolver; `None`: the node writes none.
    pub path: Option<PathBuf>,
    /// The domain of the devices in these lease files.
    pub domain: Hostname,
    /// The networks in which these leases count; `None`: that of the node's address.
    pub networks: Option<Vec<Network>>,
    /// Whether other nodes get these leases.
    pub share: bool,
    /// The container engine whose labels give names; `None`: there is none.
    pub containers: Option<ContainersConfig>,
}

/// The settings for the names of containers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ContainersConfig {
    /// The socket of Docker or Podman.
    pub socket: PathBuf,
    /// The domains in which labels may claim names.
    pub domains: Vec<Hostname>,
}

/// The lease files of dnsmasq, Pi-hole, Kea and ISC dhcpd. That of OpenWrt counts only there: on other systems, every
/// user could create it, and claim names.
pub fn usual_lease_files(on_openwrt: bool) -> Vec<PathBuf> {
    let openwrt = on_openwrt.then_some("/tmp/dhcp.leases");
    let all = openwrt.into_iter().chain([
        "/var/lib/misc/dnsmasq.leases",
        "/etc/pihole/dhcp.leases",
        "/var/lib/kea/kea-leases4.csv",
        "/var/lib/dhcp/dhcpd.leases",
    ]);
    all.map(PathBuf::from).collect()
}

const FILES_MAX: usize = 8;
const NETWORKS_MAX: usize = 64;
const DOMAINS_MAX: usize = 32;

/// The longest domain that leaves room for the labels of a device and a node.
const DOMAIN_BYTES_MAX: usize = 253 - 2 * 64;

impl LeasesConfig {
    /// The lease files that the node looks for.
    pub fn lease_files(&self, on_openwrt: bool) -> Vec<PathBuf> {
        let usual = || usual_lease_files(on_openwrt);
        self.files.clone().unwrap_or_else(usual)
    }
}

impl Check<'_> {
    /// Checks the table of a node that has `config` otherwise.
    pub(super) fn leases(
        &self,
        table: LeasesTable,
        config: &Config,
    ) -> Result<LeasesConfig, ConfigError> {
        let LeasesTable {
            files,
            path,
            domain,
            networks,
            share,
            containers,
        } = table;
        let domain = parse_domain(domain.as_deref().unwrap_or("lan"));
        let domain = domain.map_err(|why| self.invalid("leases.domain", why))?;
        let networks = networks.map(|texts| {
            self.list(
                "leases.networks",
                &texts,
                NETWORKS_MAX,
                str::parse::<Network>,
            )
        });
        let containers = containers.map(|table| self.containers(table, &domain));
        let leases = LeasesConfig {
            files: files.map(|files| self.lease_files(&files)).transpose()?,
            path: self.second_file(path, config)?,
            networks: networks.transpose()?,
            share: share.unwrap_or(true),
            containers: containers.transpose()?,
            domain,
        };
        let servers_file = config.dns.iter().flat_map(|dns| &dns.servers_file);
        let mut taken = leases.lease_files(true);
        taken.extend(servers_file.map(|(path, _)| path.clone()));
        taken.push(config.hosts_path.clone());
        match leases.path.as_ref().filter(|path| taken.contains(path)) {
            None => Ok(leases),
            Some(path) => {
                let path = path.display();
                let message = format!(
                    "the node would overwrite {path}, which has another use: name a new file"
                );
                Err(self.invalid("leases.path", message))
            }
        }
    }

    pub(super) fn reservations(
        &self,
        ReservationsTable { directory }: ReservationsTable,
        is_witness: bool,
    ) -> Result<PathBuf, ConfigError> {
        let message = match directory == Path::new("") {
            _ if is_witness => "a witness writes no file for a DHCP server: delete this table",
            true => "is empty: name the directory of `dhcp-hostsfile`, or delete the table",
            false => return Ok(self.resolve(directory)),
        };
        Err(self.invalid("reservations.directory", message.into()))
    }

    fn lease_files(&self, files: &[String]) -> Result<Vec<PathBuf>, ConfigError> {
        self.list("leases.files", files, FILES_MAX, |text| match text {
            "" => Err("has an empty path: name a lease file, such as /tmp/dhcp.leases"),
            text => Ok(self.resolve(text.into())),
        })
    }

    fn second_file(
        &self,
        path: Option<PathBuf>,
        config: &Config,
    ) -> Result<Option<PathBuf>, ConfigError> {
        match path {
            Some(path) if path == Path::new("") => Ok(None),
            Some(_) if config.is_witness => {
                let message = "a witness writes no file for a resolver: delete this key";
                Err(self.invalid("leases.path", message.into()))
            }
            Some(path) => Ok(Some(self.resolve(path))),
            // The directory of a shared file, such as /etc, is on flash and not the node's.
            None if config.is_witness || config.hosts_mode == Mode::Block => Ok(None),
            None => {
                let mut path = config.hosts_path.clone().into_os_string();
                path.push("-leases");
                Ok(Some(path.into()))
            }
        }
    }

    fn containers(
        &self,
        ContainersTable { socket, domains }: ContainersTable,
        domain: &Hostname,
    ) -> Result<ContainersConfig, ConfigError> {
        if socket == Path::new("") {
            let message = "is empty: name a socket, such as /run/docker.sock, or delete the table";
            return Err(self.invalid("leases.containers.socket", message.into()));
        }
        let domains = domains.unwrap_or_else(|| vec![domain.to_string()]);
        let key = "leases.containers.domains";
        Ok(ContainersConfig {
            socket: self.resolve(socket),
            domains: self.list(key, &domains, DOMAINS_MAX, parse_domain)?,
        })
    }
}

fn parse_domain(text: &str) -> Result<Hostname, String> {
    // Routers show their domain as ".lan".
    let domain = Hostname::parse(text.strip_prefix('.').unwrap_or(text));
    match domain.map_err(|cause| cause.to_string())? {
        domain if domain.as_str().len() > DOMAIN_BYTES_MAX => Err(format!(
            "leaves no room for names: use a domain of at most {DOMAIN_BYTES_MAX} characters"
        )),
        domain => Ok(domain),
    }
}

#[cfg(test)]
mod tests;

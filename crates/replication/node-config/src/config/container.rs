//! The table `[container]`: a dnsmasq or Pi-hole in a container, which gets copies of the node's files.

use std::time::Duration;

use publish::container::{Container, Delivery, HOOK, Originals};
use publish::hooks::{Action, Event, Hook};

use super::{Check, Config, ConfigError};

/// The time for the copies and the signal.
const TIMEOUT: Duration = Duration::from_secs(30);

impl Check<'_> {
    /// The hook for the table of a node that has `config` otherwise.
    pub(super) fn container(
        &self,
        mut container: Container,
        config: &Config,
    ) -> Result<Hook, ConfigError> {
        container
            .mounts
            .values_mut()
            .for_each(|own| *own = self.resolve(own.clone()));
        let fault = if config.is_witness {
            "a witness writes no files for a resolver: delete this table".to_owned()
        } else if container.own_path(&container.directory).is_none() {
            format!(
                "`mounts` lacks {}: add the path of that directory on this machine",
                container.directory.display()
            )
        } else if config.hooks.iter().any(|hook| hook.name == HOOK) {
            format!("this table adds the hook `{HOOK}`: give your own hook another name")
        } else {
            let originals = config.originals();
            return Ok(Hook {
                name: HOOK.to_owned(),
                event: Event::Success,
                command: Action::Deliver(Box::new(Delivery {
                    container,
                    originals,
                })),
                timeout: TIMEOUT,
            });
        };
        Err(self.invalid("container", fault))
    }
}

impl Config {
    /// The container of the resolver, with the files that it gets.
    pub fn container(&self) -> Option<&Delivery> {
        self.hooks.iter().find_map(|hook| match &hook.command {
            Action::Deliver(delivery) => Some(&**delivery),
            Action::Line(_) => None,
        })
    }

    /// The files that the node writes for dnsmasq.
    pub fn originals(&self) -> Originals {
        Originals {
            hosts: Some(self.hosts_path.clone()),
            leases: self.leases.as_ref().and_then(|leases| leases.path.clone()),
            servers: self
                .dns
                .as_ref()
                .and_then(|dns| Some(dns.servers_file.clone()?.0)),
            reservations: self.reservations.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::config::tests::{GOOD, parse};

    #[test]
    fn the_table_adds_a_hook_and_needs_the_mount_of_its_directory() {
        let with = |mounts: &str| {
            let keys = "program = 'dnsmasq'\ndirectory = '/etc/dnsmasq.d'\noptions = []";
            parse(&format!(
                "{GOOD}\n[dns]\nservers_file = 's'\n[container]\n{keys}\nmounts = {mounts}"
            ))
        };
        let config = with("{ '/etc' = '/srv/dns' }").unwrap();
        let delivery = config.container().unwrap();
        assert_eq!(
            delivery.container.own_directory().to_str(),
            Some("/srv/dns/dnsmasq.d")
        );
        assert_eq!(
            delivery.originals.servers,
            Some("/etc/router-hosts/s".into())
        );
        let error = with("{}").unwrap_err();
        assert!(
            error.contains("container: `mounts` lacks /etc/dnsmasq.d"),
            "{error}"
        );
    }
}

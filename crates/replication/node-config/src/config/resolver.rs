//! The table `[resolver]`: the kind of the resolver, and the address at which the node checks it. Also the table `[unbound]`.
//!
//! There is no default, and /etc/resolv.conf is not read: systemd-resolved answers from /etc/hosts at 127.0.0.53, and
//! would be right while the resolver of the network is not.

use findings::connection::{ConnectObstacle, Connection, ResolverKind};
use publish::unbound::Places;
use publish::unbound::settings::{MAIN_FILE, MountedPaths};
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::Deserialize;

use super::{Check, Config, ConfigError};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ResolverTable {
    #[serde(default)]
    pub(super) only_zones: bool,
    address: Option<String>,
    kind: Option<String>,
    front: Option<String>,
    obstacle: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct UnboundTable {
    file: PathBuf,
    control: PathBuf,
    settings: Option<PathBuf>,
    #[serde(default)]
    mounts: MountedPaths,
    #[serde(default)]
    short_name_domains: Vec<String>,
}

/// The `[follow]` table: the resolvers whose own entries this node copies into the cluster (ADR 86).
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Follow {
    /// The resolver beside this node.
    pub resolver: bool,
    /// The names of routers with a copy.
    pub routers: Vec<String>,
    /// Whether an edit elsewhere disables entries of the resolver beside this node (ADR 86).
    pub allow_edits: bool,
}

impl Follow {
    /// A disconnected resolver is not followed. That is no error, because `dns connect --undo` leaves this table.
    pub(super) fn beside(mut self, resolver: Option<&ResolverTable>) -> Self {
        self.resolver &= resolver.is_some_and(|resolver| resolver.address.is_some());
        self.allow_edits &= self.resolver;
        self
    }
}

impl Check<'_> {
    pub(super) fn unbound(
        &self,
        table: UnboundTable,
        resolver: Option<&ResolverTable>,
    ) -> Result<Places, ConfigError> {
        if resolver.is_none_or(|resolver| resolver.only_zones || resolver.address.is_none()) {
            let message =
                "needs the [resolver] table with the address of Unbound, and without `only_zones`";
            return Err(self.invalid("unbound", message.into()));
        }
        let UnboundTable {
            file,
            control,
            settings,
            mounts,
            short_name_domains,
        } = table;
        let Some(short_names) = dns::ShortNames::of_options(&short_name_domains) else {
            return Err(self.invalid(
                "unbound.short_name_domains",
                super::shared_list::NEEDS_DOMAINS.into(),
            ));
        };
        Ok(Places {
            file: self.resolve(file),
            control: self.resolve(control),
            settings: self.resolve(settings.unwrap_or_else(|| MAIN_FILE.into())),
            mounts,
            short_names,
        })
    }

    pub(super) fn connection(
        &self,
        table: Option<&ResolverTable>,
    ) -> Result<Connection, ConfigError> {
        let mut connection = Connection::default();
        let Some(table) = table else {
            return Ok(connection);
        };
        let unknown = |key, word: &str, known: &[&str]| {
            self.invalid(
                key,
                format!("`{word}` is unknown: use one of {}", known.join(", ")),
            )
        };

        let parse_kind = |key, word: &str| {
            let known = ResolverKind::ALL.map(ResolverKind::as_str);
            ResolverKind::parse(word).ok_or_else(|| unknown(key, word, &known))
        };
        if let Some(word) = &table.kind {
            connection.kind = Some(parse_kind("resolver.kind", word)?);
        }
        if let Some(word) = &table.front {
            connection.front = Some(parse_kind("resolver.front", word)?);
        }
        if let Some(word) = &table.obstacle {
            let known = ConnectObstacle::ALL.map(ConnectObstacle::as_str);
            let obstacle = ConnectObstacle::parse(word)
                .ok_or_else(|| unknown("resolver.obstacle", word, &known))?;
            connection.obstacle = Some(obstacle);
        }
        Ok(connection)
    }

    pub(super) fn resolver(
        &self,
        table: Option<ResolverTable>,
        is_witness: bool,
    ) -> Result<Option<SocketAddr>, ConfigError> {
        let Some(ResolverTable {
            address, obstacle, ..
        }) = table
        else {
            return Ok(None);
        };
        if is_witness {
            let message =
                "a witness writes no hosts file, and has no names to check: delete this table";
            return Err(self.invalid("resolver", message.into()));
        }
        let Some(address) = address else {
            if obstacle.is_some() {
                return Ok(None);
            }
            let message =
                "missing field `address`: add the address of the resolver, such as 127.0.0.1:53";
            return Err(self.invalid("resolver", message.into()));
        };
        let address = resolver_address(&address);
        address
            .map(Some)
            .map_err(|message| self.invalid("resolver.address", message))
    }
}

impl Config {
    /// The kind of the resolver by the tables that `dns connect` wrote before version 0.7, which had no key for it.
    pub(super) fn kind_in_earlier_file(&self) -> Option<ResolverKind> {
        if self.unbound.is_some() {
            return Some(ResolverKind::Unbound);
        }
        if let Some(delivery) = self.container() {
            let program = Some(delivery.container.program.as_str());
            return ResolverKind::ALL
                .into_iter()
                .find(|kind| kind.service() == program);
        }
        self.hooks
            .iter()
            .find_map(|hook| ResolverKind::of_hook(&hook.name))
    }
}

/// Parses the address of a resolver: an IP address, with the port 53 unless it has another one.
///
/// # Errors
/// A message with the correct form.
pub fn resolver_address(text: &str) -> Result<SocketAddr, String> {
    let parsed = text
        .parse()
        .or_else(|_| text.parse().map(|ip| SocketAddr::new(ip, 53)));
    let is_usable = |address: &SocketAddr| {
        address.port() != 0 && !address.ip().is_unspecified() && !address.ip().is_multicast()
    };
    parsed.ok().filter(is_usable).ok_or_else(|| {
        format!("`{text}` is not the IP address and port of a resolver, such as 127.0.0.1:53")
    })
}

#[cfg(test)]
mod tests {
    use crate::config::tests::{GOOD, parse};
    use findings::connection::{ConnectObstacle, ResolverKind};

    #[test]
    fn the_name_of_a_hook_counts_only_without_a_kind() {
        let kind_with = |key: &str| {
            let hook = "[[hooks.on_success]]\nname = 'reload-dnsmasq'\ncommand = 'true'";
            parse(&format!(
                "{GOOD}\n{hook}\n[resolver]\naddress = '::1'\n{key}"
            ))
            .map(|config| config.connection.kind)
        };
        assert_eq!(kind_with(""), Ok(Some(ResolverKind::Dnsmasq)));
        assert_eq!(
            kind_with("kind = 'adguard'"),
            Ok(Some(ResolverKind::AdGuard))
        );
        let error = kind_with("kind = 'bind'").unwrap_err();
        assert!(
            error.contains("resolver.kind: `bind` is unknown"),
            "{error}"
        );
    }

    #[test]
    fn a_resolver_with_an_obstacle_needs_no_address() {
        let config = parse(&format!(
            "{GOOD}\n[resolver]\nobstacle = 'separate-network'"
        ))
        .unwrap();
        assert_eq!(config.resolver, None);
        assert_eq!(
            config.connection.obstacle,
            Some(ConnectObstacle::SeparateNetwork)
        );
    }

    #[test]
    fn local_data_for_unbound_need_its_check() {
        let unbound = "[unbound]\nfile = '/a.conf'\ncontrol = '/a.ctl'";
        let resolver = "[resolver]\naddress = '127.0.0.1'";
        let places = parse(&format!("{GOOD}\n{resolver}\n{unbound}"))
            .unwrap()
            .unbound
            .unwrap();
        assert_eq!(places.settings.to_str(), Some("/etc/unbound/unbound.conf"));
        for other in [String::new(), format!("{resolver}\nonly_zones = true")] {
            let error = parse(&format!("{GOOD}\n{other}\n{unbound}")).unwrap_err();
            assert!(error.contains("needs the [resolver] table"), "{error}");
        }
    }

    #[test]
    fn only_an_address_in_the_table_starts_the_check() {
        let with = |keys: &str| {
            parse(&format!("{GOOD}\n[resolver]\n{keys}")).map(|config| config.resolver)
        };
        assert_eq!(parse(GOOD).unwrap().resolver, None);
        assert!(with("").unwrap_err().contains("missing field `address`"));
        assert_eq!(with("address = '::1'"), Ok("[::1]:53".parse().ok()));
        for address in [
            "localhost:53",
            "0.0.0.0:53",
            "224.0.0.251",
            "127.0.0.1:0",
            "",
        ] {
            let error = with(&format!("address = '{address}'")).unwrap_err();
            assert!(
                error.contains("resolver.address") && error.contains("such as 127.0.0.1:53"),
                "{error}"
            );
        }
    }
}

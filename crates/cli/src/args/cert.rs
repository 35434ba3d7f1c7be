//! Arguments of `router-hosts cert`.

use clap::Subcommand;
use hosts::{Actor, ActorName, Role};
use std::str::FromStr;

/// Subcommands of `router-hosts cert`.
#[derive(Subcommand, Debug)]
pub(crate) enum Cert {
    /// Show your certificate and the CAs you trust, without a connection
    #[command(after_help = "Example:\n  router-hosts cert show")]
    Show,
    /// List nodes, clients and open invitations (admin role)
    #[command(after_help = LIST_HELP)]
    List {
        /// Also show the revoked ones, as in a pipe
        #[arg(long)]
        all: bool,
    },
    /// Renew the certificate of a program that cannot do that itself
    #[command(after_help = RENEW_HELP)]
    Renew {
        /// Fail if the configuration is that of another client
        #[arg(value_name = "ROLE:NAME")]
        client: Option<Actor>,
    },
    /// Revoke all certificates of a person or program (admin role)
    #[command(after_help = REVOKE_HELP)]
    Revoke {
        /// Name in the certificate, or ROLE:NAME for a single role
        #[arg(value_name = "NAME")]
        who: Revoked,
    },
}

const LIST_HELP: &str = "\
The state is valid, expired or revoked. An expired client can still renew its
certificate for 400 days: revoke it to end its access. The cluster does not know
clients with external certificates.

Example:
  router-hosts cert list";

const RENEW_HELP: &str = "\
The command replaces the certificate file of the configuration, also up to 400 days
after its expiry. The key stays the same. Then restart the program with the new
file. A certificate that only router-hosts commands use is renewed automatically.

Example:
  router-hosts cert renew viewer:sink --config sink/client.toml";

const REVOKE_HELP: &str = "\
Every node that can be reached refuses the certificates at once, and closes the
connections that use them. Open invitations for this name are cancelled, and those
that it has created.

An unknown name is an error, unless the cluster accepts external certificates.
These can never use a revoked name again.

Examples:
  router-hosts cert revoke bob
  router-hosts cert revoke viewer:monitoring";

/// The identities to revoke.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Revoked(pub(crate) Vec<Actor>);

impl FromStr for Revoked {
    type Err = hosts::InvalidActor;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.contains(':') {
            return Ok(Self(vec![text.parse()?]));
        }
        let name = ActorName::parse(text)?;
        let roles = [Role::Admin, Role::Editor, Role::Viewer];
        let of_role = |role| Actor {
            role,
            name: name.clone(),
        };
        Ok(Self(roles.map(of_role).to_vec()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn revoked(text: &str) -> Vec<String> {
        let Revoked(identities) = text.parse().unwrap();
        identities.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_name_without_a_role_stands_for_every_role_of_a_client() {
        assert_eq!(revoked("bob"), ["admin:bob", "editor:bob", "viewer:bob"]);
        assert_eq!(revoked("viewer:bob"), ["viewer:bob"]);
        for invalid in ["", "a b", "root:bob", "viewer:"] {
            assert!(invalid.parse::<Revoked>().is_err(), "{invalid}");
        }
    }
}

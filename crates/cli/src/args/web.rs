//! Arguments of `router-hosts web`.

use clap::{Args, Subcommand};
use std::path::PathBuf;

#[derive(Args, Debug)]
#[command(after_help = "\
The link is valid once and for 10 minutes, with the role of your certificate. On a terminal it is
also shown as a QR code.

Examples:
  router-hosts web
  router-hosts web --node attic")]
pub(crate) struct Web {
    /// The node whose page to open [default: any that serves one]
    #[arg(long, value_name = "NAME")]
    pub(crate) node: Option<String>,
    #[command(subcommand)]
    pub(crate) command: Option<WebCommand>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum WebCommand {
    /// Write the root certificate that ends the warning of browsers
    #[command(after_help = "\
The first call creates it, and needs the role admin. It counts only for private
addresses, and for names in lan, home.arpa, internal and localhost. Nodes without
the key of the cluster's CA, as in `dev`, do not use it.

Example:
  router-hosts web trust -o root.pem")]
    Trust {
        /// Write to this file [default: standard output]
        #[arg(long = "output", short = 'o', value_name = "FILE")]
        file: Option<PathBuf>,
    },
}

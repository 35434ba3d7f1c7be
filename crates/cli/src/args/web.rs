//! Arguments of `router-hosts web`.

use clap::Args;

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
}

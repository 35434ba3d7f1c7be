//! Arguments of `router-hosts vip`.

use clap::Subcommand;
use std::net::SocketAddr;

/// Subcommands of `router-hosts vip`.
#[derive(Subcommand, Debug)]
pub(crate) enum Vip {
    /// Check that the resolver of this machine answers, by exit status
    #[command(after_help = "Example:\n  router-hosts vip check 192.168.1.2")]
    Check {
        /// Address of this machine at which devices reach the resolver; the default port is 53
        #[arg(value_name = "IP[:PORT]", value_parser = resolver_address)]
        address: SocketAddr,
        /// Ask for pi.hole, which Pi-hole leaves out of its statistics
        #[arg(long)]
        pihole: bool,
    },
}

fn resolver_address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse()
        .or_else(|_| text.parse().map(|ip| SocketAddr::new(ip, 53)))
        .map_err(|_| "expected an IP address, such as 192.168.1.2 or [fd00::2]:53")
}

//! The virtual IP of a setup: the one of `--vip`, or one that the user types.

use super::machine::Machine;
use super::{Options, take_over};
use crate::User;
use crate::lan::EarlyProbe;
use crate::system::apt;
use crate::vip::UsersKeepalived;
use crate::vip::precheck::{self, Cluster};
use reports::failure::{Exit, Failure, reasons};
use std::net::{IpAddr, Ipv4Addr};

/// The virtual IPs of this machine.
pub(super) fn present(machine: &Machine) -> Result<Vec<Ipv4Addr>, Failure> {
    let all = vip::read(&machine.config.with_file_name(vip::FILE)).map_err(Failure::usage)?;
    Ok(all.iter().map(|vip| vip.address).collect())
}

/// Adds the virtual IP of `setup`. Without one, asks for one if it `may_ask`. The `probe` runs beside those steps.
pub(super) async fn set_up(
    machine: &Machine,
    setup: &Options,
    may_ask: bool,
    probe: &mut EarlyProbe,
    user: &impl User,
) -> Result<(), Failure> {
    let present = present(machine)?;
    match setup.vip {
        Some(address) if present.contains(&address) => Ok(()),
        Some(address) => {
            renew_probe(machine, probe);
            if take_over::share(machine, address, user).await? {
                return Ok(());
            }
            let message = format!("the node is set up, but does not share {address}");
            Err(Failure::of(reasons::VIP, message)
                .hint("correct the cause, and run the command again"))
        }
        None if may_ask && present.is_empty() => ask(machine, setup, probe, user).await,
        None => Ok(()),
    }
}

/// Begins the probe for the report of the setup, which only a running node has.
pub(super) fn renew_probe(machine: &Machine, probe: &mut EarlyProbe) {
    if machine.service.is_some() {
        probe.renew(&machine.config);
    }
}

/// Fails if `vip add` would refuse `address` for a reason that shows without a node. It changes nothing.
pub(super) async fn check_usable(
    machine: &Machine,
    address: Ipv4Addr,
    cluster: Cluster,
    user: &impl User,
) -> Result<(), Failure> {
    crate::vip::check_place(address)?;
    if present(machine)?.contains(&address) {
        return Ok(());
    }
    let _spinner = user.spinner("testing the virtual IP");
    precheck::check(address, cluster, machine.service).await
}

/// Fails if a keepalived of the user has `address`, and cannot or may not be replaced. It changes nothing.
pub(super) async fn confirm_replacement(
    machine: &Machine,
    setup: &Options,
    address: Ipv4Addr,
    user: &impl User,
) -> Result<(), Failure> {
    let Some(keepalived) = UsersKeepalived::in_use(address, machine.service) else {
        return Ok(());
    };
    // The setup adds no address twice, so it would replace nothing.
    if present(machine)?.contains(&address) {
        return Ok(());
    }
    keepalived.check_replaceable(address, keepalived.ipv6(), machine.service)?;
    if setup.has_user {
        keepalived.confirm(address, user).await?;
    }
    Ok(())
}

async fn ask(
    machine: &Machine,
    setup: &Options,
    probe: &mut EarlyProbe,
    user: &impl User,
) -> Result<(), Failure> {
    let question = if vip::keepalived().is_some() {
        "Virtual IP for failover: a free address outside the DHCP range (Enter: none): "
    } else if apt::is_usable() {
        "Virtual IP for failover, outside the DHCP range; installs keepalived (Enter: none): "
    } else {
        return Ok(());
    };
    // Enter must not take it: the address may be that of a gateway or a web server.
    let of_keepalived = UsersKeepalived::running_addresses();
    if let Some(address) = of_keepalived.into_iter().find(IpAddr::is_ipv4) {
        user.tell(&format!(
            "Your keepalived has {address}. If devices ask it for DNS, type that address, and router-hosts takes it over.\n"
        ));
    }
    for _ in 0..ATTEMPTS_MAX {
        let typed = user.line(question).await?;
        if matches!(typed.trim(), "" | "n" | "no" | "none") {
            return Ok(());
        }
        let Ok(address) = typed.trim().parse() else {
            user.tell("Type an IPv4 address, such as 192.168.1.53.\n");
            continue;
        };
        if let Err(failure) = crate::vip::check_place(address) {
            user.tell(&format!("{}.\n", failure.message));
            continue;
        }
        if let Err(failure) = confirm_replacement(machine, setup, address, user).await {
            if failure.exit == Exit::Interrupted {
                return Err(failure);
            }
            user.tell(&format!("{}.\n", failure.message));
            continue;
        }

        if vip::keepalived().is_none() {
            apt::install(&["keepalived"], user)?;
        }
        renew_probe(machine, probe);
        if take_over::share(machine, address, user).await? {
            return Ok(());
        }
    }
    user.note("To add a virtual IP later, run `router-hosts vip add IP`.");
    Ok(())
}

/// Unusable answers, after which the setup goes on without a virtual IP.
const ATTEMPTS_MAX: usize = 3;

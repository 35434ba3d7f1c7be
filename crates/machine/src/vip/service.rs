//! Installs, starts and stops the service that runs keepalived for the virtual addresses.

use super::{Settings, is_own_node, state_on};
use crate::system::service::{Service, install, last_error::of_unit, with_this_program};
use client::client_files::unusable;
use findings::Obstacle;
use reports::failure::{Failure, reasons};
use reports::status::{NodeStatus, VipState};
use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};
use vip::{Interfaces, RUNTIME_DIRECTORY, Vip, last_error};

const UNIT: (&str, &str) = (
    "/etc/systemd/system/router-hosts-vip.service",
    include_str!("../../../../deploy/systemd/router-hosts-vip.service"),
);
const INIT_SCRIPT: (&str, &str) = (
    "/etc/init.d/router-hosts-vip",
    include_str!("../../../../deploy/openwrt/router-hosts-vip.init"),
);

const NAME: &str = "router-hosts-vip";

/// How long keepalived may take to start, and a machine to take the address.
const START_TIME: Duration = Duration::from_secs(15);

/// How long the keepalived of a standby must have run. One that fails at its start also runs for up to 1 s.
const STEADY_TIME: Duration = Duration::from_millis(1500);

/// How long the report of the node may lag behind the service. The node looks every 2 s.
const REPORT_TIME: Duration = Duration::from_secs(5);

/// Installs and starts the service. It also starts with the machine.
pub(super) fn start(service: Service) -> Result<(), Failure> {
    let ((path, text), mode) = file(service);
    install(Path::new(path), &with_this_program(text), mode)?;
    last_error::clear().map_err(|cause| unusable(&last_error::path(), &cause))?;
    service.enable(NAME)
}

/// Lets the running service start with the machine.
pub(super) fn enable(service: Service) -> Result<(), Failure> {
    service.tell("enable", NAME)
}

/// Stores the settings with which the service starts, because their file may be edited later.
pub(super) fn record_settings(all: &[Vip]) -> Result<(), Failure> {
    let path = Path::new(RUNTIME_DIRECTORY).join(vip::FILE);
    // Without the copy, `vip add` only restarts the service needlessly.
    if let Err(cause) = fs::write(&path, vip::text(all).map_err(Failure::usage)?) {
        tracing::warn!("{}", unusable(&path, &cause).message);
    }
    Ok(())
}

/// Whether the service is installed, has started with these settings, and takes part in VRRP for each address.
pub(super) fn works_with(service: Service, all: &[Vip]) -> bool {
    let ((path, text), _) = file(service);
    let recorded = vip::read(&Path::new(RUNTIME_DIRECTORY).join(vip::FILE));
    fs::read_to_string(path).is_ok_and(|installed| installed == with_this_program(text))
        && recorded.is_ok_and(|recorded| recorded == all)
        && vip::report::states(all)
            .iter()
            .all(|state| state.takes_part)
}

/// Waits until keepalived runs, and this machine or another one holds `address`.
pub(super) fn until_started(
    address: Ipv4Addr,
    is_held_elsewhere: impl Fn() -> bool,
) -> Result<(), Failure> {
    let deadline = Instant::now() + START_TIME;
    let mut running_since = Instant::now();
    // A service that cannot write its directory has its error only in the journal, and systemd forgets it at each restart.
    let mut logged_error = None;
    while Instant::now() < deadline {
        if !vip::is_running() {
            logged_error = logged_error.or_else(|| of_unit(NAME));
            running_since = Instant::now();
        } else if Interfaces::list().have(address.into())
            || (running_since.elapsed() >= STEADY_TIME && is_held_elsewhere())
        {
            return Ok(());
        }
        sleep(Duration::from_millis(100));
    }

    let Some(error) = last_error::read().or(logged_error) else {
        let message = format!(
            "no machine holds {address} after {START_TIME:?}: see the log of the {NAME} service"
        );
        return Err(Failure::of(reasons::VIP, message));
    };
    let obstacle = Obstacle::ServiceFails { error };
    let message = format!("this machine cannot take {address}: {obstacle}");
    Err(Failure::of(reasons::VIP, message).hint("correct that error, then run this command again"))
}

/// Waits up to [`REPORT_TIME`] until the node has seen the started service, so that `status` no longer calls it stopped.
pub(super) async fn until_reported(settings: &Settings, address: Ipv4Addr) {
    let interfaces = Interfaces::list();
    let is_outdated = |node: &NodeStatus| {
        is_own_node(node, &interfaces) && state_on(node, address) == Some(VipState::Stopped)
    };
    let deadline = Instant::now() + REPORT_TIME;
    while Instant::now() < deadline
        && let Some((_, nodes)) = settings.cluster().await
        && nodes.iter().any(is_outdated)
    {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Stops the service, if it is installed. It no longer starts with the machine.
pub(super) fn stop(service: Service) -> Result<(), Failure> {
    let ((path, _), _) = file(service);
    match Path::new(path).exists() {
        true => service.disable(NAME),
        false => Ok(()),
    }
}

/// The path and text of the service's file, and its mode.
const fn file(service: Service) -> ((&'static str, &'static str), u32) {
    match service {
        Service::Systemd => (UNIT, 0o644),
        // The image has neither file, and `vip add` refuses there.
        Service::Procd | Service::Image => (INIT_SCRIPT, 0o755),
    }
}

//! Installs, starts and stops the service that runs keepalived for the virtual addresses.

use crate::system::service::{Service, install, with_this_program};
use reports::failure::Failure;
use std::path::Path;

const UNIT: (&str, &str) = (
    "/etc/systemd/system/router-hosts-vip.service",
    include_str!("../../../../deploy/systemd/router-hosts-vip.service"),
);
const INIT_SCRIPT: (&str, &str) = (
    "/etc/init.d/router-hosts-vip",
    include_str!("../../../../deploy/openwrt/router-hosts-vip.init"),
);

const NAME: &str = "router-hosts-vip";

/// Installs and starts the service. It also starts with the machine.
pub(super) fn start(service: Service) -> Result<(), Failure> {
    let ((path, text), mode) = file(service);
    install(Path::new(path), &with_this_program(text), mode)?;
    service.enable(NAME)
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

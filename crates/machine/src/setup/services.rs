//! `config install-service`: installs the services for an existing configuration, as after an upgrade or with an external CA.

use crate::system::own_node::config_path;
use crate::system::service::last_error::check_start;
use crate::system::{Service, node_user, ports, require_linux};
use reports::failure::{Failure, reasons};
use reports::{Csv, Page, Report};
use serde::Serialize;

/// The report of [`install_services`].
#[derive(Serialize, Debug)]
pub struct Installed {
    started: bool,
}

/// Installs the node's service and the root service, and restarts both if `starts`.
pub async fn install_services(starts: bool) -> Result<Installed, Failure> {
    require_linux("a service")?;
    let service = Service::find()?.ok_or_else(|| {
        Failure::of(
            reasons::SERVICE,
            "neither systemd nor procd runs on this machine",
        )
        .hint("run `router-hosts serve` yourself")
    })?;
    if !starts {
        return service.install().map(|()| Installed { started: false });
    }

    service.start()?;
    let config = node_user::settings(&config_path())?;
    check_start(async || ports::is_open(&config.listen).await).await?;
    Ok(Installed { started: true })
}

impl Report for Installed {
    const CSV: Csv = Csv::Keys(&["started"]);

    fn table(&self, _: Page) -> String {
        let state = if self.started { "started" } else { "installed" };
        format!("The router-hosts and router-hosts-root services are {state}.\n")
    }
}

//! The systemd units that run `dns prepare` at a boot (ADR 89).

use super::{UNITS, unwritten, with_this_program};
use crate::system::files;
use dnsmasq::SYSTEM_HOSTS;
use publish::resolver_settings::{self, is_generated_hosts};
use reports::failure::Failure;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

/// The copy that router-hosts-early.service makes.
pub(crate) const EARLIER_HOSTS: &str = "/run/router-hosts-earlier-hosts";

/// Installs and enables the units, which first run at the next boot. Returns whether a file has changed.
pub(crate) fn install() -> Result<bool, Failure> {
    let mut is_changed = false;
    let wants = in_units(WANTS);
    fs::create_dir_all(&wants).map_err(|cause| unwritten(&wants, &cause))?;
    for (name, text) in BOOT_UNITS {
        let unit = in_units(name);
        let link = wants.join(name);
        // `systemctl mask` makes a link.
        if unit.is_symlink() {
            continue;
        }
        is_changed |= files::write(&unit, Some(&with_this_program(text)))?;
        if !link.is_symlink() {
            symlink(&unit, &link).map_err(|cause| unwritten(&link, &cause))?;
        }
    }

    if has_generated_hosts() {
        is_changed |= files::write(&in_units(DROP_IN), Some(&with_this_program(BEFORE_NODE)))?;
    }
    Ok(is_changed)
}

/// All files that [`install`] may write.
pub(super) fn paths() -> Vec<PathBuf> {
    let mut paths = vec![in_units(DROP_IN)];
    for (name, _) in BOOT_UNITS {
        paths.extend([in_units(WANTS).join(name), in_units(name)]);
    }
    paths
}

/// Whether /etc/hosts is written by cloud-init at each boot.
pub(crate) fn has_generated_hosts() -> bool {
    is_generated_hosts(&resolver_settings::text(Path::new(SYSTEM_HOSTS)))
}

fn in_units(name: &str) -> PathBuf {
    Path::new(UNITS[0]).join(name)
}

const BOOT_UNITS: [(&str, &str); 2] = [
    (
        "router-hosts-early.service",
        include_str!("../../../../../deploy/systemd/router-hosts-early.service"),
    ),
    (
        "router-hosts-boot.service",
        include_str!("../../../../../deploy/systemd/router-hosts-boot.service"),
    ),
];

const WANTS: &str = "multi-user.target.wants";

/// cloud-init can also be run without a boot. A restart of the node then repairs the file.
const DROP_IN: &str = "router-hosts.service.d/generated-hosts.conf";
const BEFORE_NODE: &str =
    "[Service]\nExecStartPre=-+/usr/bin/router-hosts dns prepare --format table\n";

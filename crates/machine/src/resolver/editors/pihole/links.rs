//! The links to the node's files that version 0.7 gave a Pi-hole outside of a container. Only a conversion that is taken back
//! creates them again.

use crate::resolver::settings::PIHOLE_FILES;
use crate::system::files::unusable;
use publish::container::{COPIES, Directory};
use reports::failure::Failure;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The target of each link in [`PIHOLE_FILES`], by its name.
pub(crate) type Links = BTreeMap<&'static str, PathBuf>;

pub(crate) const NAMES: [&str; 4] = ["hosts", "leases", "servers", "reservations"];

/// The links that exist.
pub(crate) fn read() -> Links {
    let with_target = |name| {
        Some((
            name,
            fs::read_link(Path::new(PIHOLE_FILES).join(name)).ok()?,
        ))
    };
    NAMES.into_iter().filter_map(with_target).collect()
}

/// Creates these links, or removes the directory if there are none.
pub(crate) fn write(links: &Links) -> Result<(), Failure> {
    if read() == *links {
        return Ok(());
    }
    let path = Path::new(PIHOLE_FILES);
    let written = if links.is_empty() {
        fs::remove_dir_all(path)
    } else {
        create(links)
    };
    written.map_err(|cause| unusable(path, cause))
}

/// The user of Pi-hole owns the directory, so no link in it is followed.
fn create(links: &Links) -> std::io::Result<()> {
    let directory = Directory::open(Path::new("/etc/pihole"))?.below(COPIES)?;
    links
        .iter()
        .try_for_each(|(name, target)| directory.link(name, target))
}

//! The files that a configuration gives the resolver.

use std::path::{Path, PathBuf};

use publish::outputs::{FileKind, Outputs};
use publish::reservation_file;

use super::Config;

impl Config {
    /// All files that the node, or its root service, may write outside the data directory.
    pub fn outputs(&self) -> Outputs {
        let originals = self.originals();
        let reservations = originals.reservations.as_deref();
        let paths = [
            (FileKind::Hosts, originals.hosts),
            (FileKind::Leases, originals.leases),
            (FileKind::Servers, originals.servers),
            (FileKind::Records, self.records_copy()),
            (
                FileKind::Reservations,
                reservations.map(reservation_file::path),
            ),
            (
                FileKind::LocalData,
                self.unbound.as_ref().map(|places| places.file.clone()),
            ),
        ];
        let mut outputs = Outputs {
            paths: Vec::new(),
            mode: self.hosts_mode,
            is_contained: self.unbound.iter().any(|places| !places.mounts.is_empty()),
        };
        for (output, path) in paths {
            if let Some(path) = path
                && !self.is_witness
            {
                outputs.paths.push((output, path));
            }
        }
        outputs
    }

    /// The file for `deploy/openwrt/router-hosts-names.init`, if that script can keep the names of this node.
    pub fn records_copy(&self) -> Option<PathBuf> {
        let is_kept = self.hosts_path == Path::new("/tmp/hosts/router-hosts");
        is_kept.then(|| "/var/run/router-hosts-names/records".into())
    }
}

//! The servers file of dnsmasq, which forwards the names that have DNS records to the node's port.
//!
//! It is written before the hosts file, whose header changes with every record, so the hooks make dnsmasq read both.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::PathBuf;

use hosts::Projection;
use hosts::error_chain::chain;

use super::Files;
use super::lease_file::has_bytes;

/// Where the file is, and where it forwards to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServersFile {
    /// The file that dnsmasq's `servers-file` names.
    pub path: PathBuf,
    /// The node's DNS port.
    pub server: SocketAddr,
}

pub(super) const HEADER: &str =
    "# Written by router-hosts: the names that have DNS records. Changes are overwritten.\n";

impl ServersFile {
    /// One line for each name with an enabled record, except for PTR and DHCID.
    pub fn render(&self, hosts: &Projection) -> String {
        let records = hosts
            .records()
            .filter(|row| row.enabled && row.data.kind().is_in_servers_file());
        let mut names: Vec<_> = records.map(|row| row.name()).collect();
        names.dedup();
        let (ip, port) = (self.server.ip(), self.server.port());
        let mut text = HEADER.to_owned();
        for name in names {
            writeln!(text, "server=/{name}/{ip}#{port}")
                .expect("writing to a String does not fail");
        }
        text
    }

    /// Writes the file unless it has these bytes, and returns whether it did. The file keeps its inode: OpenWrt mounts
    /// it into the jail of dnsmasq. The error is a line for the status.
    pub(super) fn update(&self, files: &dyn Files, hosts: &Projection) -> Result<bool, String> {
        let text = self.render(hosts);
        // If it cannot be read, the write reports the cause.
        if has_bytes(files, &self.path, text.as_bytes()) {
            return Ok(false);
        }
        let written = files.rewrite(&self.path, text.as_bytes());
        written.map(|()| true).map_err(|cause| {
            format!(
                "DNS records do not reach dnsmasq: {}; run `router-hosts dns connect --apply`",
                chain(&cause)
            )
        })
    }
}

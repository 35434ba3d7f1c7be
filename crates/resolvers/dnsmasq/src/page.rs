//! The pages of LuCI and Pi-hole on which users edit the entries of generated files.

use std::fmt;
use std::path::Path;

use crate::{Key, OPENWRT_HOSTS};

/// Where a user edits an entry of a generated file. A message names it in place of that file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Page {
    LuCi,
    /// It has Pi-hole's hosts and CNAMEs.
    PiHoleRecords,
    PiHoleLeases,
    /// Pi-hole's further options for dnsmasq.
    PiHoleLines,
}

impl Page {
    /// The page of an entry in `file`; `None` if users edit that file. `key` matters only in a file with options.
    pub fn of(file: &Path, key: Key) -> Option<Self> {
        let name = file.file_name()?.to_str()?;
        let directory = file.parent()?.to_str()?;
        match (directory, name) {
            (OPENWRT_HOSTS, _) if name.starts_with("dhcp.") => Some(Self::LuCi),
            ("/var/etc", _) if name.starts_with("dnsmasq.conf.") => Some(Self::LuCi),
            // The directory of a Pi-hole in a container can be anywhere.
            (_, "custom.list") if directory == PIHOLE || directory.ends_with("/hosts") => {
                Some(Self::PiHoleRecords)
            }
            (PIHOLE, "dnsmasq.conf") => Some(match key {
                Key::Cname => Self::PiHoleRecords,
                Key::DhcpHost => Self::PiHoleLeases,
                _ => Self::PiHoleLines,
            }),
            _ => None,
        }
    }
}

impl fmt::Display for Page {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::LuCi => "LuCI's Network > DHCP and DNS",
            Self::PiHoleRecords => "Pi-hole's Local DNS Records",
            Self::PiHoleLeases => "Pi-hole's DHCP settings",
            Self::PiHoleLines => "Pi-hole's `misc.dnsmasq_lines` setting",
        })
    }
}

const PIHOLE: &str = "/etc/pihole";

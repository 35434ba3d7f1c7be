//! The programs whose files can be read.

use std::str::FromStr;

use hosts_formats::ParseFault;
use thiserror::Error;

use crate::{
    Options, adguard, blocky, config_xml, corefile, journals, mikrotik, names_first, pihole, unifi,
};
use entries::readers::records::Records;
use entries::readers::{dnsmasq, openwrt, unbound, zone_file};

/// A program whose files can be read.
#[derive(Copy, Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display("{}", self.as_str())]
pub enum Program {
    /// `dnsmasq.conf`, files in `dnsmasq.d`, and lease files.
    Dnsmasq,
    /// `/etc/config/dhcp`, and the output of `uci show dhcp` and `uci export dhcp`.
    OpenWrt,
    /// `unbound.conf`, and files that it includes.
    Unbound,
    /// The output of `/ip dns static export`.
    MikroTik,
    /// `pihole.toml`, `custom.list`, and Teleporter archives.
    PiHole,
    /// `AdGuardHome.yaml`, and the list of rewrites that the API returns.
    AdGuardHome,
    /// A backup of the configuration, `config.xml`.
    OpnSense,
    /// A backup of the configuration, `config.xml`.
    PfSense,
    /// A zone file, as BIND and other DNS servers read it.
    Zone,
    /// The lease file of Kea, `kea-leases4.csv`.
    Kea,
    /// The lease file of ISC dhcpd, `dhcpd.leases`.
    Dhcpd,
    /// `config.yml`.
    Blocky,
    /// A Corefile.
    CoreDns,
    /// The list of static DNS records that the API returns.
    UniFi,
    /// No program: lines with names before an address.
    NamesFirst,
}

/// The name of a program is unknown.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error("the program is unknown")]
pub struct UnknownProgram;

struct Format {
    name: &'static str,
    recognises: fn(&str) -> bool,
    records: fn(&str, Options) -> Read,
}

type Read = Result<Records, (u32, ParseFault)>;

impl Program {
    /// All programs. A file belongs to the first one that recognises it.
    pub const ALL: [Self; 15] = [
        Self::Blocky,
        Self::CoreDns,
        Self::UniFi,
        Self::MikroTik,
        Self::OpenWrt,
        Self::Unbound,
        Self::Dnsmasq,
        Self::PiHole,
        Self::AdGuardHome,
        Self::OpnSense,
        Self::PfSense,
        Self::Zone,
        Self::Kea,
        Self::Dhcpd,
        Self::NamesFirst,
    ];

    #[rustfmt::skip]
    const fn format(self) -> Format {
        match self {
            Self::Dnsmasq => Format { name: "dnsmasq", recognises: dnsmasq::recognises, records: |text, how| Ok(dnsmasq::records(text, how.now)) },
            Self::OpenWrt => Format { name: "openwrt", recognises: openwrt::recognises, records: |text, _| Ok(openwrt::records(text)) },
            Self::Unbound => Format { name: "unbound", recognises: unbound::recognises, records: |text, _| Ok(unbound::records(text)) },
            Self::MikroTik => Format { name: "mikrotik", recognises: mikrotik::recognises, records: |text, _| Ok(mikrotik::records(text)) },
            Self::PiHole => Format { name: "pihole", recognises: pihole::recognises, records: |text, _| pihole::records(text) },
            Self::AdGuardHome => Format { name: "adguard", recognises: adguard::recognises, records: |text, how| adguard::records(text, how.now) },
            Self::OpnSense => Format { name: "opnsense", recognises: config_xml::is_opnsense, records: |text, _| config_xml::records(text) },
            Self::PfSense => Format { name: "pfsense", recognises: config_xml::is_pfsense, records: |text, _| config_xml::records(text) },
            Self::Zone => Format { name: "zone", recognises: zone_file::recognises, records: |text, _| zone_file::records(text) },
            Self::Kea => Format { name: "kea", recognises: journals::is_kea, records: |text, how| journals::kea(text, how.now) },
            Self::Dhcpd => Format { name: "dhcpd", recognises: ::leases::is_isc, records: |text, how| journals::isc(text, how.now) },
            Self::Blocky => Format { name: "blocky", recognises: blocky::recognises, records: |text, _| blocky::records(text) },
            Self::CoreDns => Format { name: "coredns", recognises: corefile::recognises, records: |text, _| corefile::records(text) },
            Self::UniFi => Format { name: "unifi", recognises: unifi::recognises, records: |text, _| unifi::records(text) },
            Self::NamesFirst => Format { name: "names-first", recognises: names_first::recognises, records: |text, how| Ok(names_first::records(text, how.from.is_some())) },
        }
    }

    /// Its name, as the command line has it.
    pub const fn as_str(self) -> &'static str {
        self.format().name
    }

    /// Whether a line of its files may have any length. In those of the other programs, each record is a line.
    pub(crate) const fn has_long_lines(self) -> bool {
        matches!(
            self,
            Self::PiHole | Self::AdGuardHome | Self::OpnSense | Self::PfSense | Self::UniFi
        )
    }

    /// Whether this text is of a kind that has the reservations of the program, if there are any.
    pub(crate) fn lists_macs(self, text: &str) -> bool {
        match self {
            Self::OpenWrt | Self::OpnSense | Self::PfSense => true,
            Self::Dnsmasq => !entries::readers::leases::recognises(text),
            Self::PiHole => pihole::recognises(text),
            Self::MikroTik => text.contains("dhcp-server"),
            Self::AdGuardHome => adguard::leases::is_file(text.as_bytes()),
            _ => false,
        }
    }

    pub(crate) fn recognises(self, text: &str) -> bool {
        (self.format().recognises)(text)
    }

    pub(crate) fn records(self, text: &str, options: Options) -> Read {
        (self.format().records)(text, options)
    }
}

impl FromStr for Program {
    type Err = UnknownProgram;

    fn from_str(name: &str) -> Result<Self, UnknownProgram> {
        let named = Self::ALL.into_iter().find(|one| one.as_str() == name);
        named.ok_or(UnknownProgram)
    }
}

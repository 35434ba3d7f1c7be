//! The names of the options that we interpret.

/// An option without its value. Options that mean the same to us share a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Key {
    Switch(Switch),
    Path(PathOption),
    Record(RecordOption),
    Address,
    AuthServer,
    Cname,
    ConfScript,
    DhcpHost,
    /// `dhcp-option`, `dhcp-option-force`.
    DhcpOption,
    /// `dhcp-optsfile`, `dhcp-optsdir`.
    DhcpOptionFiles,
    DhcpRange,
    Domain,
    ExceptInterface,
    HostRecord,
    Interface,
    /// `interface-name`, `dynamic-host`.
    InterfaceName,
    ListenAddress,
    /// `min-cache-ttl`, `use-stale-cache`.
    LongerCache,
    /// `naptr-record`, `synth-domain`, `auth-zone`, `localmx`, `selfmx`.
    OtherRecords,
    Port,
    RebindDomainOk,
    RevServer,
    /// `server`, `local`.
    Server,
    TrustAnchor,
    /// Any other name, valid or not.
    Other,
}

/// An option that is on or off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Switch {
    BindInterfaces,
    DhcpFqdn,
    Dnssec,
    ExpandHosts,
    Filterwin2k,
    LeasefileRo,
    LocalService,
    LocaliseQueries,
    NoHosts,
    NoResolv,
    ReadEthers,
    StopDnsRebind,
}

/// An option that names a file or a directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PathOption {
    AddnHosts,
    ConfDir,
    ConfFile,
    DhcpHostsDir,
    DhcpHostsFile,
    LeaseFile,
    HostsDir,
    PidFile,
    ResolvFile,
    ServersFile,
}

/// An option that defines one record, and begins with the name of that record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecordOption {
    Caa,
    Mx,
    Ptr,
    /// `dns-rr`, which has the number of its type in the value.
    Raw,
    Srv,
    Txt,
}

impl Key {
    /// The key of the option with this long name.
    pub fn of(name: &str) -> Self {
        match name {
            "bind-interfaces" => Self::Switch(Switch::BindInterfaces),
            "dhcp-fqdn" => Self::Switch(Switch::DhcpFqdn),
            "dnssec" => Self::Switch(Switch::Dnssec),
            "expand-hosts" => Self::Switch(Switch::ExpandHosts),
            "filterwin2k" => Self::Switch(Switch::Filterwin2k),
            "leasefile-ro" => Self::Switch(Switch::LeasefileRo),
            "local-service" => Self::Switch(Switch::LocalService),
            "localise-queries" => Self::Switch(Switch::LocaliseQueries),
            "no-hosts" => Self::Switch(Switch::NoHosts),
            "no-resolv" => Self::Switch(Switch::NoResolv),
            "read-ethers" => Self::Switch(Switch::ReadEthers),
            "stop-dns-rebind" => Self::Switch(Switch::StopDnsRebind),

            "addn-hosts" => Self::Path(PathOption::AddnHosts),
            "conf-dir" => Self::Path(PathOption::ConfDir),
            "conf-file" => Self::Path(PathOption::ConfFile),
            "dhcp-hostsdir" => Self::Path(PathOption::DhcpHostsDir),
            "dhcp-hostsfile" => Self::Path(PathOption::DhcpHostsFile),
            "dhcp-leasefile" => Self::Path(PathOption::LeaseFile),
            "hostsdir" => Self::Path(PathOption::HostsDir),
            "pid-file" => Self::Path(PathOption::PidFile),
            "resolv-file" => Self::Path(PathOption::ResolvFile),
            "servers-file" => Self::Path(PathOption::ServersFile),

            "caa-record" => Self::Record(RecordOption::Caa),
            "mx-host" => Self::Record(RecordOption::Mx),
            "ptr-record" => Self::Record(RecordOption::Ptr),
            "dns-rr" => Self::Record(RecordOption::Raw),
            "srv-host" => Self::Record(RecordOption::Srv),
            "txt-record" => Self::Record(RecordOption::Txt),

            "address" => Self::Address,
            "auth-server" => Self::AuthServer,
            "cname" => Self::Cname,
            "conf-script" => Self::ConfScript,
            "dhcp-host" => Self::DhcpHost,
            "dhcp-option" | "dhcp-option-force" => Self::DhcpOption,
            "dhcp-optsfile" | "dhcp-optsdir" => Self::DhcpOptionFiles,
            "dhcp-range" => Self::DhcpRange,
            "domain" => Self::Domain,
            "except-interface" => Self::ExceptInterface,
            "host-record" => Self::HostRecord,
            "interface" => Self::Interface,
            "interface-name" | "dynamic-host" => Self::InterfaceName,
            "listen-address" => Self::ListenAddress,
            "min-cache-ttl" | "use-stale-cache" => Self::LongerCache,
            "naptr-record" | "synth-domain" | "auth-zone" | "localmx" | "selfmx" => {
                Self::OtherRecords
            }
            "port" => Self::Port,
            "rebind-domain-ok" => Self::RebindDomainOk,
            "rev-server" => Self::RevServer,
            "server" | "local" => Self::Server,
            "trust-anchor" => Self::TrustAnchor,
            _ => Self::Other,
        }
    }
}

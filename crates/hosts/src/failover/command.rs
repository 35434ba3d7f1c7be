//! Commands that change the hosts of failover names.

use std::collections::BTreeSet;

use super::check::Check;
use super::maintenance::Machine;
use super::policy::{InvalidPolicy, Mode, Site};
use crate::Absent;
use crate::digest::CanonicalEncoder;
use crate::limits::POLICY_NAME_HOSTS_MAX;
use crate::value::{Address, Hostname};

/// A change of the hosts of failover names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FailoverCommand {
    /// Set the addresses of a name.
    Set(SetFailover),
    /// Keep the current answer of a name as hosts without failover, and delete its other hosts. Disabled hosts are kept.
    Delete {
        name: Hostname,
        /// Only the hosts of this site; `None`: all.
        site: Option<Site>,
    },
    /// Take an address out of the answers of all its failover names.
    Drain { address: Address },
    /// Undo `Drain`. A name with [`Mode::Stay`] does not return to the address.
    Resume { address: Address },
    /// As `Drain`, for all addresses of several machines in one change.
    DrainAll { machines: Vec<Machine> },
    /// Undo `DrainAll`.
    ResumeAll { machines: Vec<Machine> },
    /// As `DrainAll`, for one failover name.
    DrainName {
        name: Hostname,
        machines: Vec<Machine>,
    },
    /// As `ResumeAll`, for one failover name.
    ResumeName {
        name: Hostname,
        machines: Vec<Machine>,
    },
    /// Move a name with [`Mode::Stay`] to its first healthy address.
    Return { name: Hostname },
    /// As `Return`, for one list.
    ReturnList {
        name: Hostname,
        /// `None`: the list without a site.
        site: Option<Site>,
    },
}

/// The list of a name for one site, or without a site. Missing hosts are created. The other hosts of the list leave it, and
/// are deleted unless they are in another list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SetFailover {
    name: Hostname,
    site: Option<Site>,
    pools: Vec<Vec<Address>>,
    check: Option<Check>,
    mode: Mode,
    kept: Absent,
}

impl SetFailover {
    /// The command with these `pools`, in the order of preference. The healthy addresses of a pool are answered together.
    /// The time in `mode` is ignored.
    ///
    /// # Errors
    /// [`InvalidPolicy`] for no or too many addresses, a repeated one, or a mode that does not fit.
    pub fn new(
        name: Hostname,
        site: Option<Site>,
        pools: Vec<Vec<Address>>,
        check: Option<Check>,
        mode: Mode,
    ) -> Result<Self, InvalidPolicy> {
        let total: usize = pools.iter().map(Vec::len).sum();
        if !(1..=POLICY_NAME_HOSTS_MAX).contains(&total) || pools.iter().any(Vec::is_empty) {
            return Err(InvalidPolicy::Addresses);
        }
        let mut seen = BTreeSet::new();
        if let Some(repeated) = pools.iter().flatten().find(|it| !seen.insert(**it)) {
            return Err(InvalidPolicy::Repeated(*repeated));
        }
        mode.fits(check.as_ref())?;
        let mode = mode.stay_since().map_or(mode, |_| Mode::STAY);
        Ok(Self {
            name,
            site,
            pools,
            check,
            mode,
            kept: Absent::default(),
        })
    }

    /// The same command from a caller that has left out these options of the check. The name keeps them.
    #[must_use]
    pub fn keeping(self, options: Absent) -> Self {
        let kept = Absent(options.0 & Absent::OPTIONS);
        Self { kept, ..self }
    }

    /// The options of the check that the name keeps.
    pub const fn kept(&self) -> Absent {
        self.kept
    }

    /// The check for a host that has had the check `old`.
    pub(super) fn check_after(&self, old: Option<&Check>) -> Option<Check> {
        let check = self.check.as_ref()?;
        Some(check.keeping(self.kept, old.unwrap_or(check)))
    }

    /// The hostname.
    pub const fn name(&self) -> &Hostname {
        &self.name
    }

    /// The site of the hosts.
    pub const fn site(&self) -> Option<&Site> {
        self.site.as_ref()
    }

    /// The addresses, in the order of preference.
    pub fn pools(&self) -> &[Vec<Address>] {
        &self.pools
    }

    /// The check of all addresses.
    pub const fn check(&self) -> Option<&Check> {
        self.check.as_ref()
    }

    /// Whether it needs format 13, whatever the hosts are: it is autonomous, or stays on a pool of several addresses.
    pub fn needs_site_rules(&self) -> bool {
        let has_pool = self.pools.iter().any(|pool| pool.len() > 1);
        self.mode == Mode::Autonomous || (self.mode == Mode::STAY && has_pool)
    }

    /// Whether its check has options, which need format 14.
    pub fn has_options(&self) -> bool {
        self.check().is_some_and(Check::has_options)
    }

    /// The mode of all addresses.
    pub const fn mode(&self) -> Mode {
        self.mode
    }
}

impl FailoverCommand {
    /// The drain of `machines`. That of one address is a command that earlier versions know.
    pub fn drain(machines: Vec<Machine>) -> Self {
        match machines[..] {
            [Machine::Address(address)] => Self::Drain { address },
            _ => Self::DrainAll { machines },
        }
    }

    /// The resume of `machines`. That of one address is a command that earlier versions know.
    pub fn resume(machines: Vec<Machine>) -> Self {
        match machines[..] {
            [Machine::Address(address)] => Self::Resume { address },
            _ => Self::ResumeAll { machines },
        }
    }

    /// The same drain or resume, for the failover name `only` if there is one.
    #[must_use]
    pub fn limited_to(self, only: Option<Hostname>) -> Self {
        let machines = self.machines();
        match only {
            Some(name) if self.is_drain() => Self::DrainName { name, machines },
            Some(name) if self.is_resume() => Self::ResumeName { name, machines },
            _ => self,
        }
    }

    /// Whether it is a drain.
    pub const fn is_drain(&self) -> bool {
        matches!(
            self,
            Self::Drain { .. } | Self::DrainAll { .. } | Self::DrainName { .. }
        )
    }

    /// Whether it is a resume.
    pub const fn is_resume(&self) -> bool {
        matches!(
            self,
            Self::Resume { .. } | Self::ResumeAll { .. } | Self::ResumeName { .. }
        )
    }

    /// The failover name to which a drain or a resume is limited.
    pub const fn only_name(&self) -> Option<&Hostname> {
        match self {
            Self::DrainName { name, .. } | Self::ResumeName { name, .. } => Some(name),
            _ => None,
        }
    }

    /// The machines of a drain or a resume; none for another command.
    pub fn machines(&self) -> Vec<Machine> {
        match self {
            Self::Drain { address } | Self::Resume { address } => vec![Machine::Address(*address)],
            Self::DrainAll { machines }
            | Self::ResumeAll { machines }
            | Self::DrainName { machines, .. }
            | Self::ResumeName { machines, .. } => machines.clone(),
            Self::Set(_) | Self::Delete { .. } | Self::Return { .. } | Self::ReturnList { .. } => {
                Vec::new()
            }
        }
    }

    pub(crate) fn add_to<'c>(&self, encoder: &'c mut CanonicalEncoder) -> &'c mut CanonicalEncoder {
        match self {
            Self::Set(SetFailover {
                name,
                site,
                pools,
                check,
                mode,
                // An earlier version must recognise a retry.
                kept: _,
            }) => encoder
                .byte(1)
                .text(name.as_str())
                .site(site.as_ref())
                .list(pools, |encoder, pool| encoder.addresses(pool))
                .option(check.as_ref(), CanonicalEncoder::check)
                .mode(*mode),
            Self::Delete { name, site } => encoder.byte(2).text(name.as_str()).site(site.as_ref()),
            Self::Drain { address } => encoder.byte(3).address(*address),
            Self::Resume { address } => encoder.byte(4).address(*address),
            Self::Return { name } => encoder.byte(5).text(name.as_str()),
            Self::ReturnList { name, site } => {
                encoder.byte(8).text(name.as_str()).site(site.as_ref())
            }
            Self::DrainAll { machines } => encoder.byte(6).text(&Machine::listed(machines)),
            Self::ResumeAll { machines } => encoder.byte(7).text(&Machine::listed(machines)),
            Self::DrainName { name, machines } => encoder
                .byte(9)
                .text(name.as_str())
                .text(&Machine::listed(machines)),
            Self::ResumeName { name, machines } => encoder
                .byte(10)
                .text(name.as_str())
                .text(&Machine::listed(machines)),
        }
    }
}

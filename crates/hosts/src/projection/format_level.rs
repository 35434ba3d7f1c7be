//! The newest record format that changes may use.
//!
//! Every node must be able to read the whole log. So a feature that older versions cannot read, or would apply in
//! another way, waits until every member reads its format. The leader then raises the level with its next change
//! (`Event::FormatRaised`): from that change on, all nodes use the feature, and older versions can no longer take part.

use crate::digest::CanonicalEncoder;
use crate::value::Timestamp;

/// The newest record format that changes may use. A projection has none before the first was set.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FormatLevel {
    pub format: u32,
    /// The time of the change that set the first level, later than that of all changes before. Hosts created from then
    /// on keep their order in the hosts file.
    pub since: Timestamp,
}

impl FormatLevel {
    /// The first format in which pinned keys of revoked identities can have an end.
    pub const PINNED_KEY_ENDS: u32 = 9;

    /// The first format with policies and verdicts.
    pub const FAILOVER: u32 = 10;

    /// The first format with DNS records, and with the TTL and the end of a host.
    pub const RECORDS: u32 = 11;

    /// The first format with recoveries, and with authorities that replace others.
    pub const RECOVERY: u32 = 12;

    /// The first format with the reading of the leader's clock beside the stamp.
    pub const CLOCKS: u32 = 13;

    /// The first format with lists of several sites, sticky pools and autonomous names. From this level on, the
    /// selection keeps address families.
    pub const SITES: u32 = 13;

    /// The first format in which an update can have new data of a record, or a lifetime.
    pub const UPDATES: u32 = 13;

    /// The first format with the rows of machines, and with destinations that get summaries.
    pub const MACHINES: u32 = 14;

    /// The first format with the options of checks.
    pub const CHECK_OPTIONS: u32 = 14;

    /// The first format in which a sticky pool outlives its hosts, and the lists of sites without a node do not count.
    pub const LASTING_STICKY_POOLS: u32 = 14;

    /// The first format with imports that move hosts.
    pub const MOVES: u32 = 14;

    /// The first format with the MAC addresses of hosts.
    pub const RESERVATIONS: u32 = 15;

    /// The first format with the upstream servers of a machine.
    pub const UPSTREAM_SERVERS: u32 = 16;

    /// The first format in which a drain can count on addresses that only wait for their verdict.
    pub const WAITING_TARGETS: u32 = 16;

    /// The first format in which a site can have its own verdict on a target of the list without a site.
    pub const SITE_VERDICTS: u32 = 17;

    /// The first format with TCP checks that send or look for a text.
    pub const TCP_TEXTS: u32 = 18;

    /// The first format in which a drained target collects no falls, and a resume ends its recovery wait.
    pub const QUIET_DRAINS: u32 = 18;

    /// The first format with access points.
    pub const ACCESS_POINTS: u32 = 18;

    /// The level after a change at `now` has raised it to `format`. It never decreases.
    pub(crate) fn raised(before: Option<Self>, format: u32, now: Timestamp) -> Self {
        let Self { format: old, since } = before.unwrap_or(Self { format, since: now });
        let format = old.max(format);
        Self { format, since }
    }

    pub(crate) fn add_to(self, encoder: &mut CanonicalEncoder) {
        let Self { format, since } = self;
        encoder.number(u64::from(format)).number(since.as_millis());
    }
}

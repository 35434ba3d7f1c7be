//! Failover names and sites: which of the hosts of a hostname a node publishes (ADR 32).
//!
//! A failover name is several ordinary hosts with one hostname, each with a [`Policy`]. A policy with a [`Check`] gives
//! its host a [`Target`], and the cluster keeps a [`Verdict`] for each target that has been down. The [`Selection`] is a
//! pure function of hosts, verdicts, [`StickyPool`]s and the site of a node, so all nodes of a site publish the same
//! addresses. For an autonomous name, a site can have verdicts of its own (`site_verdicts`). For an autonomous or an elected name, a node
//! without a majority uses [`OwnVerdicts`] (ADR 46).
//!
//! The work for a change and for [`Projection::visible`](crate::Projection::visible) grows with the number of hosts that
//! have a policy, and not with the number of other hosts.

mod alone;
mod check;
mod command;
mod decide;
mod elected;
mod maintenance;
mod outsiders;
mod plan;
mod policy;
mod probe_options;
mod rejection;
mod request_bytes;
mod selection;
mod site_verdicts;
mod sticky_pool;
mod table;
mod take_over;
mod timeline;
mod verdict;
mod version;
pub(crate) mod warnings;

pub use alone::{Own, OwnVerdicts, Rejoin};
pub use check::{Check, HttpPath, Probe, Timing};
pub use command::{FailoverCommand, SetFailover};
pub(crate) use decide::{draft, in_one_list, judge, rejoin};
pub use maintenance::{InvalidMachine, Machine};
pub use outsiders::{Outsider, outsiders};
pub(crate) use plan::FailoverPlan;
pub use policy::{Failover, InvalidPolicy, Mode, Policy, Priority, Site};
pub(crate) use policy::{policy_bytes, with_failover, with_site};
pub use probe_options::ProbeOptions;
pub use rejection::{FailoverLimit, FailoverRejection};
pub use selection::{Candidate, Selection, Standing, Why};
pub use sticky_pool::StickyPool;
pub(crate) use table::FailoverTable;
pub use table::TargetState;
pub use timeline::Move;
pub(crate) use timeline::moves;
pub use verdict::{
    Fault, Judgement, Observation, Opinion, Target, Verdict, hold_down, recovery_wait,
};
pub use version::{ExpectedList, ListVersion};
pub use warnings::shared_waits;

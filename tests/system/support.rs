//! The helpers of `tests/cluster`, and those that need root or a server.

#[path = "../cluster/support/mod.rs"]
mod clusters;
mod debian;
mod guide;
mod knot;
pub(crate) mod namespaces;
mod resolver;
mod site;
pub(crate) mod small_router;
mod switch;

pub(crate) use clusters::*;
pub(crate) use debian::Debian;
pub(crate) use guide::Guide;
pub(crate) use knot::Knot;
pub(crate) use resolver::Dnsmasq;
pub(crate) use site::Site;
pub(crate) use switch::Switch;
pub(crate) use test_support::Machine;
pub(crate) use test_support::namespaces::in_mount_namespace;

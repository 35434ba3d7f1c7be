//! How names reach the resolvers of a network, apart from the hosts file and the DNS port.
//!
//! [`leases`] adds the names of DHCP clients and containers, and [`resolver`] checks what the
//! resolver answers. [`parking`] stops it from asking a closed port. [`routers`] looks after resolvers outside the
//! cluster, and [`reservations`] gives dnsmasq the fixed addresses. [`sharing`] keeps the list of a Pi-hole, or of an
//! AdGuard Home ([`adguard`]), equal to the hosts.
//! [`following`] copies the own entries of a resolver into the cluster, and [`own_entries`] compares them with it.
//! [`disabling`] decides which outdated entries leave a resolver.
//! The crates `leases`, `following` and `shared-list` have the rules; this crate has the sockets, files and tasks.
#![forbid(unsafe_code)]

pub mod adguard;
mod commit;
pub mod copy;
pub mod disabling;
pub mod following;
pub mod lan;
pub mod leases;
pub mod own_entries;
pub mod parking;
pub mod reservations;
pub mod resolver;
pub mod routers;
pub mod sharing;
mod state_file;

//! Tests that need root, namespaces, a server or Python, and slow repetitions. Only Linux runs them.
//!
//! A test that lacks something fails, and names the package. `.ci/run` installs all of them. The rules of `tests/cluster`
//! apply here, too.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::print_stderr,
    reason = "tests"
)]

mod answers;
mod apply;
mod backup;
mod comparison;
mod containers;
mod dhcp_pair;
mod disk;
mod dns_connect;
mod dns_port;
mod dns_updates;
mod doctor;
mod examples;
mod failover;
#[cfg(feature = "failpoints")]
mod failpoints;
mod following;
mod guides;
mod hand_overs;
mod hosts_file;
mod household;
mod imported_answers;
mod lan_probe;
mod lease_commands;
mod leases;
mod migration;
mod node_user;
mod openssl;
mod other_site;
mod overload;
mod own_address;
mod paths;
mod pi_hole_container;
mod pihole_settings;
mod power_cut;
mod python;
mod recovery;
mod recovery_manual;
mod released_ahead;
mod remedies;
mod rename;
mod reservations;
mod resolver;
mod resolver_export;
mod router_check;
mod router_copy;
mod router_settings;
mod routes;
mod shipped_files;
mod small_node;
mod store_cuts;
mod stories;
mod support;
mod system_dns;
mod take_over;
mod unattended;
mod unbound_local_data;
mod unit_filters;
mod vip;
mod web;

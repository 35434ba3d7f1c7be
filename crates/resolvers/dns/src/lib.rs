//! DNS for a node and the resolver beside it. Pure functions: callers send the messages and read the files.
//!
//! | Module | Task |
//! |---|---|
//! | [`answer()`] | answers a request as an authoritative server, from a [`View`] |
//! | [`Index`] | the same answers, with one hash lookup for the name of a host |
//! | [`relay`] | decides which queries of dnsmasq go on to its upstream server, and makes their responses |
//! | [`Transfer`], [`notify`] | the messages for secondaries |
//! | [`tsig`], [`update`] | verifies and signs messages; parses dynamic updates |
//! | [`query`] | encodes a question, and decodes the reply |
//! | [`check`] | selects the names to ask after a write of the hosts file, and judges the answers |
//! | [`samples`] | selects the names that stand for the leases and for the DNS port |
//! | [`compare`] | compares the answers of a resolver with the cluster's, and finds the cause of a difference |
//! | [`all_names`] | the questions for all names, or for a sample of them |
//! | [`ways`] | finds the names that cannot reach a resolver |
//! | [`own_lines`] | finds the line of the user that causes a difference |
//! | [`local_data`] | makes the local data for Unbound |
//! | [`dnsmasq`] | parses the settings of dnsmasq |
//! | [`ShortNames`] | completes short names, as dnsmasq does with `expand-hosts` |
//! | [`routes`] | makes the servers file of dnsmasq, its directives for records, and the aliases of the second hosts file |
//! | [`derived_lines`] | finds the fallback lines and rebind exemptions that dnsmasq lacks, or no longer needs |
//! | [`without_node`] | decides which records dnsmasq answers while the node does not run |
//! | [`local_domain`] | decides which domains dnsmasq may answer without its upstream servers |

#![forbid(unsafe_code)]

pub mod all_names;
mod answer;
pub mod check;
mod codes;
pub mod compare;
pub mod derived_lines;
pub mod domain_rules;
mod index;
pub mod local_data;
pub mod local_domain;
pub mod loop_marker;
pub mod name_set;
pub mod own_lines;
pub mod query;
pub mod relay;
mod request;
#[cfg(test)]
mod resolver_view_tests;
mod response;
mod reverse;
pub mod routes;
pub mod samples;
mod sections;
mod short_names;
mod transfer;
pub mod tsig;
pub mod update;
pub mod ways;
pub mod without_node;
mod zone;

pub use answer::{Asker, Outcome, PORT_SAMPLE_ADDRESS, Transport, answer, error_reply};
pub use codes::rcode;
pub use index::Index;
pub use response::UDP_BYTES_MAX;
pub use short_names::ShortNames;
pub use transfer::{
    SecondaryResponse, Transfer, is_plain_transfer, is_transfer, notify, serial_query,
};
pub use zone::{View, Zone, Zones, is_within};

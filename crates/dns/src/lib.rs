//! DNS for a node and the resolver beside it. Pure functions: callers send the messages and read the files.
//!
//! | Module | Task |
//! |---|---|
//! | [`query`] | encodes a question, and decodes the reply |
//! | [`check`] | selects the names to ask after a write of the hosts file, and judges the answers |
//! | [`dnsmasq`] | parses the settings of dnsmasq |
//! | [`local_domain`] | decides which domains dnsmasq may answer without its upstream servers |

#![forbid(unsafe_code)]

pub mod check;
pub mod dnsmasq;
pub mod local_domain;
pub mod query;

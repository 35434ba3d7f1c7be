//! Reads the DNS rewrites and the custom filtering rules of AdGuard Home, for imports, commands and nodes (ADR 81).
#![forbid(unsafe_code)]

pub mod rewrites;
pub mod rules;

//! The DNS port beside real servers and resolvers, and at several addresses.

mod all_addresses;
mod knot;
mod resolvers;
pub(crate) mod unbound;

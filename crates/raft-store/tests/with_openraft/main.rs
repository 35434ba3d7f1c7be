//! Tests in which openraft calls the store.

#[cfg(test)]
mod kill;
#[cfg(test)]
mod single_node;
#[cfg(test)]
mod suite;

#[cfg(test)]
use test_support::store::{driver, history};

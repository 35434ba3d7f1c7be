//! Tests in which openraft calls the store.

mod kill;
mod single_node;
mod suite;

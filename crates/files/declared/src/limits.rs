//! The limits of a file and of a plan, each with its reason.

/// Bytes of a file, also after its YAML aliases are expanded: the maximum of rows at 160 bytes.
pub const FILE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Hosts and records of a file. A plan that replaces all of them still fits into one change.
pub const ROWS_MAX: usize = hosts::limits::IMPORT_ROWS_MAX / 2;

/// Keys and values of a file, with its YAML aliases expanded. Each takes about 100 bytes of memory.
pub const NODES_MAX: usize = 20 * ROWS_MAX;

/// Nested lists and mappings, with YAML aliases expanded. The format needs eight.
pub const DEPTH_MAX: usize = 16;

/// A plan may always delete this many rows: small files change by large parts.
pub const DELETED_ROWS_FREE: usize = 10;

/// A plan may always delete this part of its owner's rows. More suggests a truncated file.
pub const DELETED_PERCENT_FREE: usize = 30;

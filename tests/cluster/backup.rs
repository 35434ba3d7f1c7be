//! Backups as files, and in a directory.

mod directory;
mod files;

//! Frozen bytes of every record: later versions must read what this version writes.
//!
//! `RAFT_STORE_FREEZE=1` creates the files of new records; existing files are never changed.

mod clocks;
mod commands;
mod conditions;
mod dns;
mod failover;
mod files;
mod logins;
mod peer_messages;
mod proposals;
mod recovery;
mod rejected;
mod reservations;
mod rotation;
mod router_keys;
mod rows;
mod samples;
mod settings;
mod trust;
mod undo;
mod update;

use std::fmt::Debug;
use std::path::PathBuf;
use std::{env, fs};

use bytes::Bytes;
use raft_store::record::DecodeError;

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("frozen")
        .join(format!("{name}.bin"))
}

/// Reads the frozen bytes of `name` and compares them with `now`.
fn frozen_bytes(name: &str, now: &Bytes) -> Bytes {
    let path = path(name);
    if !path.exists() && env::var_os("RAFT_STORE_FREEZE").is_some() {
        fs::write(&path, now).unwrap();
    }
    let bytes = fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert!(
        bytes == *now,
        "the bytes of {name} differ from the frozen ones"
    );
    bytes.into()
}

/// Checks that a record is encoded to its frozen bytes and decoded from them. Also decodes damaged
/// bytes, which must not panic.
fn frozen<T: Debug>(
    name: &str,
    value: &T,
    encode: impl Fn(&T) -> Bytes,
    decode: impl Fn(&Bytes) -> Result<T, DecodeError>,
) {
    let bytes = frozen_bytes(name, &encode(value));
    let read = decode(&bytes).unwrap_or_else(|error| panic!("{name}: {error:?}"));
    assert_eq!(format!("{read:?}"), format!("{value:?}"), "{name}");
    assert_eq!(encode(&read), bytes, "{name}");
    for at in 0..bytes.len().min(400) {
        drop(decode(&bytes.slice(..at)));
        let mut damaged = bytes.to_vec();
        damaged[at] = damaged[at].wrapping_add(0x7F);
        drop(decode(&damaged.into()));
    }
}

//! Backups, their names and recovery keys: any bytes are one or have a readable error. The snapshot in a backup has its
//! own target.

use std::io::Cursor;

use hosts::backup::{FileName, MAGIC, check};
use identity::recovery_key::RecoveryKey;
use identity::uri_name::ClusterId;

use crate::round_trip::check_error;

/// Reads the input as a backup, as the trailer of one with a matching hash, as a file name and as a key.
pub fn run(bytes: &[u8]) {
    read(bytes);
    let length = u32::try_from(bytes.len()).unwrap().to_le_bytes();
    let mut file = [MAGIC.as_slice(), b"snapshot", bytes, &length].concat();
    file.extend(hosts::sha256(&file));
    read(&file);

    let text = String::from_utf8_lossy(bytes);
    if let Some(name) = FileName::parse(&text) {
        assert!(!text.contains('/') && name < name.following(), "{text}");
    }
    match RecoveryKey::find(bytes) {
        Ok(key) => {
            assert_eq!(
                RecoveryKey::find(key.to_string().as_bytes()).as_ref(),
                Ok(&key)
            );
            // The rest of the input is not encrypted with it.
            let rest = text.lines().last().unwrap();
            assert!(key.open(rest, bytes, ClusterId::from_u128(1)).is_none());
        }
        Err(error) => check_error(&error),
    }
}

fn read(file: &[u8]) {
    match check(&mut Cursor::new(file)) {
        Ok(checked) => {
            assert!(checked.snapshot.start <= checked.snapshot.end);
            assert_eq!(checked.snapshot.end, checked.secrets.start);
            let end = usize::try_from(checked.secrets.end).unwrap();
            assert_eq!(checked.state_hash, hosts::sha256(file.get(..end).unwrap()));
            let shorter = file.split_last().unwrap().1;
            assert!(check(&mut Cursor::new(shorter)).is_err());
        }
        Err(error) => check_error(&error),
    }
}

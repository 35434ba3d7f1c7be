//! The SSH client of this machine, and Ed25519 keys in the formats of OpenSSH and Dropbear.

use data_encoding::BASE64;
use std::env;
use std::path::PathBuf;

/// A program that logs in to another machine.
#[derive(Clone, Debug)]
pub struct Client {
    pub path: PathBuf,
    /// Whether it is Dropbear's `dbclient`, which OpenWrt also has as `ssh`.
    pub is_dropbear: bool,
}

impl Client {
    /// The first `ssh` in `PATH`, or else the first `dbclient`.
    pub fn find() -> Option<Self> {
        let places = env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into());
        let named = |name| {
            let mut paths = env::split_paths(&places).map(|place| place.join(name));
            paths.find(|path| path.is_absolute() && path.is_file())
        };
        let path = named("ssh").or_else(|| named("dbclient"))?;
        let program = path.canonicalize().ok()?;
        let name = program.file_name()?.to_string_lossy();
        let is_dropbear = name.starts_with("dbclient") || name.starts_with("dropbear");
        Some(Self { path, is_dropbear })
    }

    /// The key file that it reads. `pair` is the secret seed, and then the public key.
    pub fn key_file(&self, pair: &[u8; 64]) -> Vec<u8> {
        if self.is_dropbear {
            return strings(&[KEY_TYPE, pair]);
        }
        // PROTOCOL.key of OpenSSH: two equal check numbers, the key without a comment, and padding to 8 bytes.
        let (_, public) = pair.split_at(32);
        let mut secret = [vec![0; 8], strings(&[KEY_TYPE, public, pair, b""])].concat();
        secret.extend((1..8).take(secret.len().next_multiple_of(8) - secret.len()));
        let parts = [
            b"openssh-key-v1\0".to_vec(),
            strings(&[b"none", b"none", b""]),
            1_u32.to_be_bytes().to_vec(),
            strings(&[&strings(&[KEY_TYPE, public]), &secret]),
        ];
        let (text, label) = (BASE64.encode(&parts.concat()), "OPENSSH PRIVATE KEY");
        format!("-----BEGIN {label}-----\n{text}\n-----END {label}-----\n").into_bytes()
    }
}

/// A public key as `authorized_keys` has it.
pub fn public_key_text(key: &[u8]) -> String {
    format!("ssh-ed25519 {}", BASE64.encode(&strings(&[KEY_TYPE, key])))
}

/// Each part after its length (RFC 4251, section 5).
fn strings(parts: &[&[u8]]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for part in parts {
        bytes.extend(u32::try_from(part.len()).unwrap_or(u32::MAX).to_be_bytes());
        bytes.extend(*part);
    }
    bytes
}

const KEY_TYPE: &[u8] = b"ssh-ed25519";

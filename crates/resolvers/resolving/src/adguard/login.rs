//! The user name and the password for an AdGuard Home.

use std::io::{self, Read as _};
use std::path::Path;

use data_encoding::BASE64;
use hyper::header::HeaderValue;
use publish::readable;
use serde_json::{Value, json};

use super::ApiError;

/// A login. It has no `Debug`, so that no log can show it.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    user: String,
    password: String,
}

impl Login {
    /// Reads one line `USER:PASSWORD`, of at most 1,024 bytes.
    pub fn parse(text: &str) -> Option<Self> {
        let line = text.trim_end_matches(['\r', '\n']);
        let (user, password) = line.split_once(':')?;
        if user.is_empty() || line.contains('\n') || text.len() > BYTES_MAX {
            return None;
        }
        Some(Self {
            user: user.to_owned(),
            password: password.to_owned(),
        })
    }

    /// Reads a file with such a line. Blocks.
    pub fn read(path: &Path) -> Result<Self, ApiError> {
        let failed =
            |cause: &str| ApiError::LoginFile(format!("cannot read {}: {cause}", path.display()));
        let text = readable::open(path)
            .and_then(|file| io::read_to_string(file.take(BYTES_MAX as u64 + 1)))
            .map_err(|cause| failed(&cause.to_string()))?;
        Self::parse(&text).ok_or_else(|| failed("it must have one line USER:PASSWORD"))
    }

    pub(super) fn to_json(&self) -> Value {
        json!({ "name": self.user, "password": self.password })
    }

    pub(super) fn basic_header(&self) -> HeaderValue {
        let encoded = BASE64.encode(format!("{}:{}", self.user, self.password).as_bytes());
        format!("Basic {encoded}")
            .parse()
            .expect("Base64 is printable ASCII")
    }
}

const BYTES_MAX: usize = 1024;

//! Carries an [`io::Error`] from the service to the node, with its kind and its text.

use std::io::{self, ErrorKind};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Serialize, Deserialize)]
pub(super) enum SentError {
    /// The number of an error of the system.
    System(i32),
    /// The name of the kind, and the text.
    Other(String, String),
}

impl SentError {
    pub(super) fn of(error: &io::Error) -> Self {
        match error.raw_os_error() {
            Some(number) => Self::System(number),
            None => Self::Other(format!("{:?}", error.kind()), error.to_string()),
        }
    }
}

impl From<SentError> for io::Error {
    fn from(sent: SentError) -> Self {
        match sent {
            SentError::System(number) => Self::from_raw_os_error(number),
            SentError::Other(name, text) => {
                let kind = KINDS.into_iter().find(|kind| format!("{kind:?}") == name);
                Self::new(kind.unwrap_or(ErrorKind::Other), text)
            }
        }
    }
}

/// The kinds by which a node decides.
const KINDS: [ErrorKind; 7] = [
    ErrorKind::FileTooLarge,
    ErrorKind::InvalidFilename,
    ErrorKind::IsADirectory,
    ErrorKind::NotFound,
    ErrorKind::PermissionDenied,
    ErrorKind::StorageFull,
    ErrorKind::TimedOut,
];

pub(crate) fn serialize<S: Serializer>(error: &io::Error, out: S) -> Result<S::Ok, S::Error> {
    SentError::of(error).serialize(out)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<io::Error, D::Error> {
    SentError::deserialize(input).map(io::Error::from)
}

/// The same for an error that may be absent.
pub(crate) mod optional {
    use super::{Deserialize as _, Deserializer, SentError, Serialize as _, Serializer, io};

    pub(crate) fn serialize<S: Serializer>(
        error: &Option<io::Error>,
        out: S,
    ) -> Result<S::Ok, S::Error> {
        error.as_ref().map(SentError::of).serialize(out)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        input: D,
    ) -> Result<Option<io::Error>, D::Error> {
        Ok(Option::<SentError>::deserialize(input)?.map(io::Error::from))
    }
}

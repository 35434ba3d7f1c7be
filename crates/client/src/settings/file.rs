//! Reads `client.toml`. An unknown key is an error that suggests the nearest known one.

use hosts_formats::{ParseFault, TomlCharacter, plain_text};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use thiserror::Error;

use super::beside;
use reports::failure::escaped;

/// The keys of the file. Paths are relative to the file's directory.
#[derive(Deserialize, Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct File {
    /// Nodes to try, in order, as `HOST:PORT`.
    #[serde(default, deserialize_with = "list")]
    pub(super) server: Option<Vec<String>>,
    /// Client certificate, PEM.
    pub(super) cert: Option<PathBuf>,
    /// Key of the client certificate, PEM.
    pub(super) key: Option<PathBuf>,
    /// CAs of the nodes, PEM.
    pub(super) ca: Option<PathBuf>,
    /// `table`, `json` or `csv`.
    pub(super) format: Option<String>,
}

pub(super) const KEYS: [&str; 5] = ["server", "cert", "key", "ca", "format"];

/// Maximum size of the file: a client configuration has a few lines.
const BYTES_MAX: u64 = 64 * 1024;

/// Why the configuration file cannot be used.
#[derive(Debug, Error)]
pub enum FileError {
    /// The file cannot be read.
    #[error("it cannot be read")]
    Read(#[source] io::Error),
    /// The file exceeds the size limit.
    #[error("it is larger than {BYTES_MAX} bytes")]
    TooLarge,
    /// The file is not text in a known encoding.
    #[error("line {line}: {fault}")]
    Text {
        /// The line, counted from 1.
        line: u32,
        fault: ParseFault,
    },
    /// The file has a character that TOML does not allow.
    #[error("it is not valid TOML: {0}")]
    Character(TomlCharacter),
    /// The file is not TOML, or a value has the wrong type.
    #[error("it is not valid TOML")]
    Syntax(#[source] toml::de::Error),
    /// The file is for `router-hosts serve`.
    #[error("it is the configuration of a node; that of a client is client.toml")]
    OfNode,
    /// The file is for the CLI of the earlier server.
    #[error(
        "it is the configuration of the earlier server's CLI; `router-hosts join` writes one for this CLI"
    )]
    OfEarlierCli,
    /// The file has an unknown key.
    #[error("unknown key `{key}`{}", suggestion(.nearest))]
    UnknownKey {
        /// The key, escaped and shortened.
        key: String,
        /// A similar known key, if there is one.
        nearest: Option<&'static str>,
    },
}

/// Reads a list of strings. For a single string, the error shows the list to write.
fn list<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
    match toml::Value::deserialize(from)? {
        toml::Value::String(one) => Err(D::Error::custom(format!(
            "write a list: server = [{:?}]",
            escaped(&one)
        ))),
        other => Vec::deserialize(other).map(Some).map_err(D::Error::custom),
    }
}

fn suggestion(nearest: &Option<&'static str>) -> String {
    match nearest {
        Some(known) => format!("; did you mean `{known}`?"),
        None => format!("; known keys are {}", KEYS.join(", ")),
    }
}

impl FileError {
    /// Whether the file does not exist.
    pub(super) fn is_not_found(&self) -> bool {
        matches!(self, Self::Read(cause) if cause.kind() == io::ErrorKind::NotFound)
    }
}

impl File {
    /// Reads the file at `path`.
    pub(super) fn read(path: &Path) -> Result<Self, FileError> {
        let mut bytes = Vec::new();
        std::fs::File::open(path)
            .and_then(|file| file.take(BYTES_MAX + 1).read_to_end(&mut bytes))
            .map_err(FileError::Read)?;
        Self::of(path, &bytes)
    }

    /// Parses the content of the file at `path`.
    pub(super) fn of(path: &Path, bytes: &[u8]) -> Result<Self, FileError> {
        if u64::try_from(bytes.len()).map_or(true, |bytes| bytes > BYTES_MAX) {
            return Err(FileError::TooLarge);
        }
        let text = plain_text(bytes).map_err(|(line, fault)| FileError::Text { line, fault })?;
        let mut file = Self::parse(&text)?;
        for setting in [&mut file.cert, &mut file.key, &mut file.ca] {
            *setting = setting.take().map(|relative| beside(path, relative));
        }
        Ok(file)
    }

    fn parse(text: &str) -> Result<Self, FileError> {
        let table: toml::Table = text.parse().map_err(|cause| syntax(text, cause))?;
        let is_table = |key| table.get(key).is_some_and(toml::Value::is_table);
        if is_table("server") || is_table("tls") || table.contains_key("server_address") {
            return Err(FileError::OfEarlierCli);
        }
        if is_table("node") {
            return Err(FileError::OfNode);
        }
        if let Some(key) = table.keys().find(|key| !KEYS.contains(&key.as_str())) {
            return Err(FileError::UnknownKey {
                key: escaped(key),
                nearest: nearest(key),
            });
        }
        // Parsed again from the text, because errors of a table have no line number.
        toml::from_str(text).map_err(FileError::Syntax)
    }
}

fn syntax(text: &str, cause: toml::de::Error) -> FileError {
    let character = cause
        .span()
        .and_then(|at| TomlCharacter::at(text, at.start));
    character.map_or(FileError::Syntax(cause), FileError::Character)
}

/// The most similar known key, if one is similar enough.
fn nearest(key: &str) -> Option<&'static str> {
    const NEAR: f64 = 0.7;
    KEYS.into_iter()
        .map(|known| (strsim::jaro_winkler(key, known), known))
        .filter(|(score, _)| *score >= NEAR)
        .max_by(|(a, _), (b, _)| a.total_cmp(b))
        .map(|(_, known)| known)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_key_is_an_error_that_suggests_the_nearest_one() {
        for (text, expected) in [
            ("servers = []", "did you mean `server`?"),
            ("certificate = ''", "did you mean `cert`?"),
            (
                "colour = true",
                "known keys are server, cert, key, ca, format",
            ),
        ] {
            let refused = File::parse(text).unwrap_err().to_string();
            assert!(refused.contains(expected), "{refused}");
        }
    }

    #[test]
    fn the_configuration_of_a_node_is_recognised() {
        let refused = File::parse("[node]\ndata_dir = 'data'\n[hosts]\npath = 'hosts'");
        assert!(matches!(refused, Err(FileError::OfNode)), "{refused:?}");
    }

    #[test]
    fn a_value_of_another_type_is_an_error_with_its_line() {
        let Err(FileError::Syntax(cause)) = File::parse("ca = 'x'\nserver = 'a:1'") else {
            panic!("accepted");
        };
        assert!(cause.to_string().contains("line 2"), "{cause}");
        let expected = "write a list: server = [\"a:1\"]";
        assert!(cause.to_string().contains(expected), "{cause}");
    }

    #[test]
    fn the_known_keys_are_the_fields() {
        let text = "server = ['a:1']\ncert = 'c'\nkey = 'k'\nca = 'a'\nformat = 'csv'";
        let File {
            server,
            cert,
            key,
            ca,
            format,
        } = File::parse(text).unwrap();
        assert_eq!(server, Some(vec!["a:1".to_owned()]));
        assert_eq!(
            [cert, key, ca].map(Option::unwrap),
            ["c", "k", "a"].map(PathBuf::from)
        );
        assert_eq!(format.as_deref(), Some("csv"));
    }
}

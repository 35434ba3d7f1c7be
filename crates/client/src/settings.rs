//! Client settings: from flags, else the environment, else the configuration file.
//!
//! Each setting has its source, for `config show` and for errors. This module reads no certificates and makes no
//! connections.

mod file;

use crate::endpoint::{Endpoint, InvalidEndpoint};
use crate::flags::Global;
use crate::output::Format;
use clap::ValueEnum as _;
use hosts::{EditToken, InvalidEditToken};
use reports::failure::{Failure, escaped, reasons};
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use thiserror::Error;

pub use file::FileError;

use file::File;

/// The effective settings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The configuration file, if one was read.
    pub file: Option<PathBuf>,
    /// Nodes to try, in order; may be empty.
    pub server: Sourced<Vec<Endpoint>>,
    /// Client certificate.
    pub cert: Sourced<Option<PathBuf>>,
    /// Key of the client certificate.
    pub key: Sourced<Option<PathBuf>>,
    /// CAs of the nodes.
    pub ca: Sourced<Option<PathBuf>>,
    /// Output format; `None`: a table on a terminal, JSON in a pipe.
    pub format: Sourced<Option<Format>>,
    /// Edit session of calls about hosts. The token is a secret: no output contains it.
    pub session: Option<EditToken>,
    /// The user's directory for what the client has learned, if that cannot be beside the CA file.
    pub state: Option<PathBuf>,
}

/// A setting and its source.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sourced<T> {
    /// The value.
    pub value: T,
    /// The source of the value.
    pub source: Source,
}

/// The source of a setting, in order of precedence.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// A command-line flag.
    Flag,
    /// The environment variable with this name.
    Environment(&'static str),
    /// The configuration file.
    File,
    /// The default.
    Default,
}

impl fmt::Display for Source {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Flag => out.write_str("flag"),
            Self::Environment(name) => write!(out, "environment, {name}"),
            Self::File => out.write_str("file"),
            Self::Default => out.write_str("default"),
        }
    }
}

/// Returns the value of an environment variable, if it is set. Tests pass their own function.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Why the settings cannot be used.
#[derive(Debug, Error)]
pub enum ConfigError {
    /// The configuration file cannot be used.
    #[error("cannot use the configuration {path}")]
    File {
        path: PathBuf,
        #[source]
        cause: FileError,
    },
    /// The address of a node is not valid.
    #[error("the list of nodes ({from}) is not valid")]
    Server {
        from: Source,
        #[source]
        cause: InvalidEndpoint,
    },
    /// The output format is unknown.
    #[error("`{value}` ({from}) is not a format: table, json or csv")]
    Format {
        /// The value, escaped and shortened.
        value: String,
        from: Source,
    },
    /// The token of the edit session is not valid.
    #[error("the edit session ({from}) cannot be used")]
    Session {
        from: Source,
        #[source]
        cause: InvalidEditToken,
    },
    /// The token is [`REFUSED_SESSION`].
    #[error("this shell has no edit session, because `session start` has failed")]
    SessionRefused,
}

impl Settings {
    /// Combines flags, environment and configuration file.
    ///
    /// # Errors When a value is not valid, or the file cannot be read or has unknown keys. Only the file at the usual
    /// path may be missing.
    pub fn load(flags: &Global, environment: Environment<'_>) -> Result<Self, ConfigError> {
        let set = |name: &str| environment(name).filter(|value| !value.is_empty());
        let (path, file) = read(flags, &set)?;
        Self::combine(flags, &set, path, file)
    }

    /// The settings in a configuration file alone: `content` is that of the file at `path`. `~/` is not replaced.
    ///
    /// # Errors
    /// The file has unknown keys, or a value is not valid.
    pub fn parse(path: &Path, content: &[u8]) -> Result<Self, ConfigError> {
        let path = path.to_owned();
        match File::of(&path, content) {
            Ok(file) => Self::combine(&Global::default(), &|_| None, Some(path), file),
            Err(cause) => Err(ConfigError::File { path, cause }),
        }
    }

    /// The failure for settings without a node, which tells why there is none.
    pub fn no_server(&self) -> Failure {
        let find = |name: PathBuf| std::fs::File::open(Path::new(SYSTEM_DIRECTORY).join(name));
        let missing = |name| find(name).err().map(|cause| cause.kind());
        no_server(
            self.file.is_some(),
            missing(file_in(Path::new(SYSTEM_DIRECTORY))),
            missing("node.toml".into()),
        )
    }

    fn combine(
        flags: &Global,
        set: Environment<'_>,
        path: Option<PathBuf>,
        file: File,
    ) -> Result<Self, ConfigError> {
        let path_of = |flag: &Option<PathBuf>, variable, in_file: Option<PathBuf>| {
            first([
                (Source::Flag, flag.clone()),
                (
                    Source::Environment(variable),
                    set(variable).map(|path| in_home(path.into(), set)),
                ),
                (Source::File, in_file.map(|path| in_home(path, set))),
            ])
        };
        Ok(Self {
            file: path,
            server: servers(flags, set, file.server)?,
            cert: path_of(&flags.cert, "ROUTER_HOSTS_CERT", file.cert),
            key: path_of(&flags.key, "ROUTER_HOSTS_KEY", file.key),
            ca: path_of(&flags.ca, "ROUTER_HOSTS_CA", file.ca),
            format: format(flags, set, file.format)?,
            session: session(flags, set)?,
            state: user_directory(set, "XDG_STATE_HOME", ".local/state"),
        })
    }
}

pub use hosts::shell::SYSTEM_DIRECTORY;

/// The environment variable with the token of the edit session.
pub const SESSION_VARIABLE: &str = "ROUTER_HOSTS_SESSION";
/// What a failed `session start` gives a shell instead of a token.
pub const REFUSED_SESSION: &str = "refused";

/// `client` and `node` tell why the configurations in [`SYSTEM_DIRECTORY`] cannot be opened.
fn no_server(
    has_file: bool,
    client: Option<io::ErrorKind>,
    node: Option<io::ErrorKind>,
) -> Failure {
    use io::ErrorKind::{NotFound, PermissionDenied};
    match (has_file, client, node) {
        (false, Some(PermissionDenied), _) => Failure::of(
            reasons::NEEDS_ROOT,
            format!("only root can read the settings of this machine, in {SYSTEM_DIRECTORY}"),
        ),
        (false, Some(NotFound), Some(NotFound)) => Failure::of(
            reasons::NO_CLUSTER,
            "this machine is no node, and this user has not joined a cluster",
        ),
        _ => Failure::of(reasons::NO_SERVER, "no node is configured"),
    }
}

/// Reads the named file, else that of this user, else that of this machine.
fn read(flags: &Global, set: Environment<'_>) -> Result<(Option<PathBuf>, File), ConfigError> {
    let named = flags
        .config
        .clone()
        .or_else(|| set("ROUTER_HOSTS_CONFIG").map(PathBuf::from));
    if let Some(path) = named {
        let file = File::read(&path);
        return match file {
            Ok(file) => Ok((Some(path), file)),
            Err(cause) => Err(ConfigError::File { path, cause }),
        };
    }
    let own = usual_directory(set).map(|directory| (directory, false));
    // Other users cannot read that of root.
    for (directory, is_system) in own.into_iter().chain([(SYSTEM_DIRECTORY.into(), true)]) {
        let path = file_in(&directory);
        match File::read(&path) {
            Ok(file) => return Ok((Some(path), file)),
            Err(FileError::OfEarlierCli) => {}
            Err(cause) if cause.is_not_found() => {}
            Err(FileError::Read(cause))
                if is_system && cause.kind() == io::ErrorKind::PermissionDenied => {}
            Err(cause) => return Err(ConfigError::File { path, cause }),
        }
    }
    Ok((None, File::default()))
}

/// Whether the file at `path` belongs to the CLI of the earlier server, which uses the same path.
pub(crate) fn is_of_earlier_cli(path: &Path) -> bool {
    matches!(File::read(path), Err(FileError::OfEarlierCli))
}

/// The configuration that commands read in `directory`.
pub(crate) fn file_in(directory: &Path) -> PathBuf {
    let beside = directory.join(BESIDE_EARLIER_FILE);
    if beside.exists() {
        return beside;
    }
    directory.join("client.toml")
}

/// The name of the configuration where `client.toml` belongs to the earlier CLI.
pub(crate) const BESIDE_EARLIER_FILE: &str = "cluster-client.toml";

/// The directory of `client.toml` for this user: `$XDG_CONFIG_HOME/router-hosts`, else `~/.config/router-hosts`.
/// Relative values are ignored, as the XDG Base Directory Specification requires.
pub fn usual_directory(set: Environment<'_>) -> Option<PathBuf> {
    user_directory(set, "XDG_CONFIG_HOME", ".config")
}

fn user_directory(set: Environment<'_>, variable: &str, in_home: &str) -> Option<PathBuf> {
    let absolute = |name| {
        set(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    absolute(variable)
        .or_else(|| absolute("HOME").map(|home| home.join(in_home)))
        .map(|base| base.join("router-hosts"))
}

fn servers(
    flags: &Global,
    set: Environment<'_>,
    in_file: Option<Vec<String>>,
) -> Result<Sourced<Vec<Endpoint>>, ConfigError> {
    const VARIABLE: &str = "ROUTER_HOSTS_SERVER";
    let typed = (!flags.server.is_empty()).then(|| flags.server.clone());
    let listed = |list: String| list.split(',').map(str::to_owned).collect();
    let Sourced { value, source } = first([
        (Source::Flag, typed),
        (Source::Environment(VARIABLE), set(VARIABLE).map(listed)),
        (Source::File, in_file),
    ]);
    let value = value
        .unwrap_or_default()
        .iter()
        .map(|text| text.trim().parse())
        .collect::<Result<_, _>>()
        .map_err(|cause| ConfigError::Server {
            from: source,
            cause,
        })?;
    Ok(Sourced { value, source })
}

fn format(
    flags: &Global,
    set: Environment<'_>,
    in_file: Option<String>,
) -> Result<Sourced<Option<Format>>, ConfigError> {
    const VARIABLE: &str = "ROUTER_HOSTS_FORMAT";
    let read = |source, text: Option<String>| {
        text.map(|value| {
            Format::from_str(&value, false).map_err(|_| ConfigError::Format {
                value: escaped(&value),
                from: source,
            })
        })
        .transpose()
        .map(|format| (source, format))
    };
    // An invalid value is an error even if another source takes precedence.
    Ok(first([
        (Source::Flag, flags.format),
        read(Source::Environment(VARIABLE), set(VARIABLE))?,
        read(Source::File, in_file)?,
    ]))
}

fn session(flags: &Global, set: Environment<'_>) -> Result<Option<EditToken>, ConfigError> {
    if flags.ignores_session {
        return Ok(None);
    }
    let Sourced {
        value,
        source: from,
    } = first([
        (Source::Flag, flags.session.clone()),
        (Source::Environment(SESSION_VARIABLE), set(SESSION_VARIABLE)),
    ]);
    if value.as_deref() == Some(REFUSED_SESSION) {
        return Err(ConfigError::SessionRefused);
    }
    let token = value.map(|text| text.parse()).transpose();
    token.map_err(|cause| ConfigError::Session { from, cause })
}

/// The first value that is set, with its source.
fn first<T, const N: usize>(sources: [(Source, Option<T>); N]) -> Sourced<Option<T>> {
    sources
        .into_iter()
        .find(|(_, value)| value.is_some())
        .map_or(
            Sourced {
                value: None,
                source: Source::Default,
            },
            |(source, value)| Sourced { value, source },
        )
}

/// Replaces `~/`. A shell does that only for words without quotes, and never in a file.
fn in_home(path: PathBuf, set: Environment<'_>) -> PathBuf {
    match (path.strip_prefix("~"), set("HOME")) {
        (Ok(rest), Some(home)) => Path::new(&home).join(rest),
        _ => path,
    }
}

/// Resolves a path in a file relative to that file's directory.
fn beside(file: &Path, path: PathBuf) -> PathBuf {
    match file.parent() {
        Some(directory) if !path.starts_with("~") => directory.join(path),
        _ => path,
    }
}

#[cfg(test)]
mod tests;

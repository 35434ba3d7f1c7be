//! The files of a client that has joined its cluster: `client.toml`, and beside it the directory `client` with
//! certificate, key and authorities.
//!
//! A `client.toml` of the earlier server's CLI stays as it is, because that CLI cannot read ours. Ours then has the name
//! `cluster-client.toml`.

use crate::endpoint::Endpoint;
use crate::settings::{BESIDE_EARLIER_FILE, Settings, file_in, is_of_earlier_cli};
use crate::toml_text::with_marked_list;
use crate::{Client, flags::Global};
use hosts::Actor;
use identity::issue::{OwnKey, write_private};
use identity::pem_files::read_certificates;
use identity::uri_name::{Caller, Principal};
use identity::x509::Certificate;
use reports::failure::{Failure, chain, escaped, reasons};
use reports::status::Status;
use std::fs::{self, DirBuilder};
use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use toml::Value;

/// The files of one client. All functions block on the disk.
#[derive(Clone, Debug)]
pub struct ClientFiles {
    directory: PathBuf,
}

impl ClientFiles {
    /// The files in `directory`.
    pub fn new(directory: impl Into<PathBuf>) -> Self {
        Self {
            directory: directory.into(),
        }
    }

    /// The configuration. It is written last.
    pub fn config(&self) -> PathBuf {
        let path = file_in(&self.directory);
        if is_of_earlier_cli(&path) {
            return self.directory.join(BESIDE_EARLIER_FILE);
        }
        path
    }

    /// How the earlier CLI can use these files with the node at `address`, if it has a configuration beside them.
    pub fn advice_for_earlier_cli(&self, address: &str) -> Option<String> {
        let path = self.directory.join("client.toml");
        if !is_of_earlier_cli(&path) {
            return None;
        }
        let [cert, key, ca] = [CERTIFICATE, KEY, AUTHORITIES]
            .map(|name| Value::from(self.directory.join(name).display().to_string()));
        Some(format!(
            "{} belongs to the earlier CLI, and is unchanged. To use that CLI with the cluster, set these values there:\n  \
             [server]\n  address = {}\n  [tls]\n  cert_path = {cert}\n  key_path = {key}\n  ca_cert_path = {ca}",
            path.display(),
            Value::from(address)
        ))
    }

    /// The settings in these files, whatever the environment says. `nodes` replace the configured ones, unless empty.
    ///
    /// # Errors
    /// The configuration is missing or not valid.
    pub fn settings(&self, nodes: Vec<String>) -> Result<Settings, Failure> {
        let flags = Global {
            config: Some(self.config()),
            server: nodes,
            ..Global::default()
        };
        Settings::load(&flags, &|_| None)
            .map_err(|error| Failure::of(reasons::CONFIG, chain(&error)))
    }

    /// A client with these [settings](Self::settings). It renews a certificate that has ended.
    ///
    /// # Errors
    /// A file cannot be used.
    pub async fn client(
        &self,
        nodes: Vec<String>,
        timeout: Option<Duration>,
    ) -> Result<Client, Failure> {
        let settings = self.settings(nodes)?;
        let mut client = Client::new(&settings, timeout)?;
        client.renew_ended_certificate().await;
        Ok(client)
    }

    /// The status of the cluster, without hashes, from a new [client](Self::client).
    ///
    /// # Errors
    /// A file cannot be used, or the call fails.
    pub async fn status(
        &self,
        nodes: Vec<String>,
        timeout: Option<Duration>,
    ) -> Result<Status, Failure> {
        let mut client = self.client(nodes, timeout).await?;
        client.status_without_hashes().await
    }

    /// The status from the process at `socket`, which has the certificate of the member with this `address`.
    ///
    /// # Errors
    /// A file cannot be used, or the call fails.
    pub async fn status_at(&self, socket: SocketAddr, address: &str) -> Result<Status, Failure> {
        let mut settings = self.settings(vec![address.to_owned()])?;
        for node in &mut settings.server.value {
            node.redirect(socket);
        }
        Client::new(&settings, None)?.status_without_hashes().await
    }

    /// The client that has a certificate here, if there is one.
    pub fn identity(&self) -> Option<Actor> {
        let chain = read_certificates(&self.directory.join(CERTIFICATE)).ok()?;
        let own = Certificate::parse(chain.first()?).ok()?;
        match Caller::of(&own).ok()?.principal {
            Principal::Client(client) => Some(client),
            Principal::Node(_) => None,
        }
    }

    /// The private key. It is created once, so a repeated request to join has the same.
    ///
    /// # Errors
    /// It cannot be read or written.
    pub fn key(&self) -> Result<OwnKey, Failure> {
        let path = self.directory.join(KEY);
        match fs::read_to_string(&path) {
            Ok(pem) => OwnKey::from_pem(&pem).map_err(|cause| unusable(&path, &cause)),
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => {
                let key = OwnKey::generate()
                    .map_err(|cause| Failure::of(reasons::RANDOM, chain(&cause)))?;
                self.replace_key(&key)?;
                Ok(key)
            }
            Err(cause) => Err(unusable(&path, &cause)),
        }
    }

    /// Writes all other files, for a client of the nodes at these addresses. In a configuration that names these files,
    /// the user's settings stay. Any other one gets a new name, which is returned.
    ///
    /// # Errors
    /// The disk fails.
    pub fn write(
        &self,
        servers: impl IntoIterator<Item = String>,
        certificate: &str,
        authorities: &str,
    ) -> Result<Option<PathBuf>, Failure> {
        self.write_file(CERTIFICATE, certificate)?;
        self.write_file(AUTHORITIES, authorities)?;
        let list = server_list(servers);
        let path = self.config();
        let old = match fs::read(&path) {
            Ok(old) => Some(old),
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => None,
            Err(cause) => return Err(unusable(&path, &cause)),
        };
        let own = old.as_deref().filter(|old| self.are_named_in(old));
        let (text, renamed) = match own.and_then(|own| str::from_utf8(own).ok()) {
            // The user may have chosen the nodes.
            Some(own) => (
                with_list(own, &list).unwrap_or_else(|| own.to_owned()),
                None,
            ),
            None => {
                let renamed = old.is_some().then(|| set_aside(&path)).transpose();
                let renamed = renamed.map_err(|cause| unusable(&path, &cause))?;
                let text = format!(
                    "# Written by router-hosts. Paths are relative to this directory.\n{KEPT}server = {list}\n\
                     cert = \"{CERTIFICATE}\"\nkey = \"{KEY}\"\nca = \"{AUTHORITIES}\"\n"
                );
                (text, renamed)
            }
        };
        write_private(&path, &text).map_err(|cause| unusable(&path, &cause))?;
        Ok(renamed)
    }

    /// Whether the configuration exists, and names these files.
    pub fn are_in_use(&self) -> bool {
        fs::read(self.config()).is_ok_and(|content| self.are_named_in(&content))
    }

    /// Replaces the private key.
    ///
    /// # Errors
    /// The disk fails.
    pub fn replace_key(&self, key: &OwnKey) -> Result<(), Failure> {
        let directory = self.directory.join(FILES);
        let created = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&directory);
        created.map_err(|cause| unusable(&directory, &cause))?;
        self.write_file(KEY, &key.pem())
    }

    /// Whether certificate, key and authorities exist.
    pub fn are_complete(&self) -> bool {
        [KEY, CERTIFICATE, AUTHORITIES]
            .iter()
            .all(|name| self.directory.join(name).exists())
    }

    /// Deletes a certificate with its key, which may have been stolen. A key without a certificate stays: it belongs to
    /// a request that is being repeated.
    ///
    /// # Errors
    /// The disk fails.
    pub fn discard_certificate(&self) -> Result<(), Failure> {
        match self.directory.join(CERTIFICATE).exists() {
            true => self.remove(&[KEY, CERTIFICATE]),
            false => Ok(()),
        }
    }

    /// Deletes these files, and the configuration if it names them.
    ///
    /// # Errors
    /// The disk fails.
    pub fn delete(&self) -> Result<(), Failure> {
        self.remove(&[KEY, CERTIFICATE, AUTHORITIES])?;
        if let Err(cause) = fs::remove_dir(self.directory.join(FILES)) {
            tracing::debug!(%cause, "the directory of the client stays");
        }
        if !self.are_in_use() {
            return Ok(());
        }
        let path = self.config();
        fs::remove_file(&path).map_err(|cause| unusable(&path, &cause))
    }

    fn remove(&self, names: &[&str]) -> Result<(), Failure> {
        let mut paths = names.iter().map(|name| self.directory.join(name));
        paths.try_for_each(|path| match fs::remove_file(&path) {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(unusable(&path, &cause)),
            _ => Ok(()),
        })
    }

    /// Whether a configuration with this content names these files.
    fn are_named_in(&self, content: &[u8]) -> bool {
        Settings::parse(&file_in(&self.directory), content).is_ok_and(|settings| {
            let named = [settings.cert.value, settings.key.value, settings.ca.value];
            named == [CERTIFICATE, KEY, AUTHORITIES].map(|name| Some(self.directory.join(name)))
        })
    }

    fn write_file(&self, name: &str, content: &str) -> Result<(), Failure> {
        let path = self.directory.join(name);
        write_private(&path, content).map_err(|cause| unusable(&path, &cause))
    }
}

/// The text of a configuration with these nodes; `None` if the user chooses them, because [`KEPT`] is missing.
pub(crate) fn with_nodes(text: &str, nodes: &[Endpoint]) -> Option<String> {
    with_list(text, &server_list(nodes.iter().map(ToString::to_string)))
}

/// As [`with_nodes`], with the list as TOML.
fn with_list(text: &str, list: &str) -> Option<String> {
    with_marked_list(text, KEPT, "server", list)
}

fn server_list(servers: impl IntoIterator<Item = String>) -> String {
    let servers: Vec<Value> = servers.into_iter().map(Value::from).collect();
    Value::from(servers).to_string()
}

/// Renames a file to `NAME.old1`, or to the next such name that is free, and returns it.
///
/// # Errors
/// The disk fails.
pub fn set_aside(path: &Path) -> io::Result<PathBuf> {
    let mut names = (1_u32..).map(|n| path.with_added_extension(format!("old{n}")));
    let free = names.find(|name| fs::symlink_metadata(name).is_err());
    let free = free.expect("a directory has fewer files than there are numbers");
    fs::rename(path, &free)?;
    Ok(free)
}

/// The line before the list of nodes.
const KEPT: &str = "\
# router-hosts keeps this list of nodes current. To choose them yourself, delete this line.
";

const FILES: &str = "client";
const CERTIFICATE: &str = "client/cert.pem";
const KEY: &str = "client/key.pem";
const AUTHORITIES: &str = "client/ca.pem";

/// The path from the root, which also is valid in another directory.
pub fn absolute(path: &Path) -> Result<PathBuf, Failure> {
    std::path::absolute(path).map_err(|cause| {
        let path = escaped(&path.to_string_lossy());
        Failure::usage(format!("cannot use the directory {path}: {cause}"))
    })
}

/// The failure for a file of a setup that cannot be read or written.
pub fn unusable(path: &Path, cause: &dyn std::error::Error) -> Failure {
    let path = path.display();
    Failure::of(
        reasons::SETUP_DISK,
        format!("cannot use {path}: {}", chain(cause)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_written_files_are_the_settings_of_a_client() {
        let dir = tempfile::tempdir().unwrap();
        let files = ClientFiles::new(dir.path().join("new"));
        let key = files.key().unwrap();
        assert_eq!(files.key().unwrap().pem(), key.pem());
        let servers = ["10.0.0.1:50051", "[fd00::1]:50051"];
        let written = files.write(servers.map(str::to_owned), "certificate", "authorities");
        written.unwrap();
        let settings = files.settings(Vec::new()).unwrap();
        let found: Vec<_> = settings
            .server
            .value
            .iter()
            .map(ToString::to_string)
            .collect();
        assert_eq!(found, servers);
        let read = |path: &Option<PathBuf>| fs::read_to_string(path.as_ref().unwrap()).unwrap();
        assert_eq!(read(&settings.cert.value), "certificate");
        assert_eq!(read(&settings.ca.value), "authorities");
        assert_eq!(read(&settings.key.value), key.pem());
    }

    #[test]
    fn the_configuration_of_the_earlier_cli_stays_and_can_use_the_new_files() {
        let home = tempfile::tempdir().unwrap();
        let files = ClientFiles::new(home.path().join("router-hosts"));
        files.key().unwrap();
        let earlier = files.config();
        let text = "[server]\naddress = 'old.lan:1'\n";
        fs::write(&earlier, text).unwrap();
        assert!(!files.config().exists());

        let renamed = files.write(["new.lan:1".to_owned()], "certificate", "authorities");
        assert_eq!(renamed.unwrap(), None);
        assert_eq!(fs::read_to_string(&earlier).unwrap(), text);
        let environment =
            |name: &str| (name == "XDG_CONFIG_HOME").then(|| home.path().display().to_string());
        let found = Settings::load(&Global::default(), &environment).unwrap();
        assert_eq!(found.server.value[0].to_string(), "new.lan:1");

        let advice = files.advice_for_earlier_cli("new.lan:1").unwrap();
        let (_, settings) = advice.split_once('\n').unwrap();
        let table: toml::Table = settings.parse().unwrap();
        let certificate = table["tls"]["cert_path"].as_str().unwrap();
        assert_eq!(fs::read_to_string(certificate).unwrap(), "certificate");
        fs::write(&earlier, settings).unwrap();
        files.delete().unwrap();
        assert!(earlier.exists() && !found.file.unwrap().exists());
    }

    #[test]
    fn only_a_list_of_this_program_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let files = ClientFiles::new(dir.path());
        files.key().unwrap();
        let written = files.write(["a.lan:1".to_owned()], "certificate", "authorities");
        written.unwrap();
        let text = fs::read_to_string(files.config()).unwrap() + "format = \"csv\"\n";
        let nodes: [Endpoint; 2] = ["b.lan:1", "[fd00::1]:2"].map(|node| node.parse().unwrap());
        let new = with_nodes(&text, &nodes).unwrap();
        let list = "server = [\"b.lan:1\", \"[fd00::1]:2\"]\n";
        assert_eq!(new, text.replace("server = [\"a.lan:1\"]\n", list));
        let commented = |text: &str| text.replace("\"]\n", "\"] # see [1]\n");
        assert_eq!(with_nodes(&commented(&text), &nodes), Some(commented(&new)));
        for chosen in [
            text.replace(KEPT, ""),
            text.replace("[\"a", "[\n\"a"),
            String::new(),
        ] {
            assert_eq!(with_nodes(&chosen, &nodes), None, "{chosen}");
        }
    }
}

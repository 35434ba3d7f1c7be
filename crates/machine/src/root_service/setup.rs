//! What the service does for one node, by the configuration at the start of that node. All calls block.

use super::reach;
use super::sources::{Filter, Sources};
use crate::job::lasting_edits;
use crate::resolver::prepare::{HOSTS_EDITED, keep_last_hosts, repeat_edits};
use crate::system::load_without_data;
use crate::system::own_node::config_path;
use node_config::config::Config;
use node_config::image::is_image;
use parking_lot::Mutex;
use publish::hooks::{Action, Ended, Event, Hook, RealShell, by_hand, checked_facts};
use publish::outputs::{CheckedFiles, FileKind};
use publish::root::{self, HookCall};
use publish::servers_file::{self, ParkedLines};
use publish::{Overwrite, Published, RealFiles, ReplaceError, Replaced};
use rustix::io::Errno;
use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::net::TcpStream;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

pub(super) struct Setup {
    pub(super) config: Config,
    pub(super) files: CheckedFiles,
    /// The name of the node, if it is safe in the environment of a hook; otherwise empty.
    node_name: String,
    /// `None` if the node has the rights of the service anyway.
    node_user: Option<u32>,
    /// `None` until the node needs a file.
    sources: Mutex<Option<Sources>>,
    /// Why the last write of the hosts file has failed.
    hosts_error: Mutex<String>,
}

impl Setup {
    /// Reads the configuration at `path`. `node_user` is that of the connection, if a node is there.
    pub(super) fn load(path: &Path, node_name: &str, node_user: Option<u32>) -> io::Result<Self> {
        check_owner(path)?;
        let config =
            load_without_data(path).map_err(|failure| io::Error::other(failure.message))?;
        let owner = || Some(fs::metadata(&config.data_dir).ok()?.uid());
        let own_user = rustix::process::geteuid().as_raw();
        let node_user = node_user.or_else(owner).filter(|user| *user != own_user);
        reach::check(path, node_user)?;

        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let is_safe =
            node_name.len() <= 64 && !node_name.starts_with('-') && node_name.bytes().all(is_plain);
        let node_name = match config.name.as_str() {
            "" if is_safe => node_name.to_owned(),
            configured => configured.to_owned(),
        };
        Ok(Self {
            files: CheckedFiles::new(Arc::new(RealFiles::of_node()), config.outputs()),
            config,
            node_name,
            node_user,
            sources: Mutex::default(),
            hosts_error: Mutex::default(),
        })
    }

    /// The path of a file of the node, unless the node could lead it elsewhere.
    pub(super) fn path(&self, output: FileKind) -> io::Result<&Path> {
        let outputs = self.files.outputs();
        let path = outputs.path(output)?;
        // No link is followed there, and the user of a container can have any id.
        if output != FileKind::LocalData || !outputs.is_contained {
            reach::check_output(path, self.node_user)?;
        }
        Ok(path)
    }

    /// Makes the directories and /etc/hosts ready after a boot. Returns whether the resolver must read its files again.
    pub(super) fn prepare(&self) -> bool {
        for output in [FileKind::Hosts, FileKind::Leases] {
            if let Ok(path) = self.files.outputs().path(output)
                && let Some(directory) = path.parent()
                && let Err(cause) = self.create_directories(directory)
            {
                tracing::warn!(directory = %directory.display(), %cause, "cannot create a directory");
            }
        }
        // /etc/hosts has the edits of the system's node only.
        if self.config.path != config_path() {
            return false;
        }
        let is_edited = repeat_edits(&self.config, lasting_edits).unwrap_or_else(|failure| {
            tracing::warn!(
                error = failure.message,
                "cannot repeat the edits of /etc/hosts"
            );
            false
        });
        if is_edited {
            tracing::info!("{HOSTS_EDITED}");
        }
        self.keep_last_hosts();
        is_edited
    }

    pub(super) fn keep_last_hosts(&self) {
        if let Err(failure) = keep_last_hosts(&self.config) {
            tracing::warn!(
                error = failure.message,
                "after a boot, /etc/hosts may lack names until the node runs"
            );
        }
    }

    fn create_directories(&self, directory: &Path) -> io::Result<()> {
        let missing = Vec::from_iter(directory.ancestors().take_while(|path| !path.exists()));
        for path in missing.into_iter().rev() {
            reach::check(path, self.node_user)?;
            create_directory(path)?;
        }
        Ok(())
    }

    pub(super) fn put(
        &self,
        output: FileKind,
        text: &[u8],
        overwrite: Overwrite,
    ) -> io::Result<Result<Option<Replaced>, ReplaceError>> {
        let result = self
            .path(output)
            .map(|_| self.files.put(output, text, overwrite));
        if output == FileKind::Hosts {
            *self.hosts_error.lock() = match &result {
                Ok(Ok(_)) => String::new(),
                Ok(Err(error)) => error.report(),
                Err(error) => format!("cannot write {}: {error}", self.config.hosts_path.display()),
            };
        }
        result
    }

    /// Whether a node has opened the DNS port to which the servers file leads.
    pub(super) fn is_port_open(&self) -> bool {
        let mut servers = self.config.dns.iter().flat_map(|dns| &dns.servers_file);
        servers.any(|(_, port)| TcpStream::connect_timeout(port, CONNECT_TIME).is_ok())
    }

    /// Parks these `lines` of the servers file, and returns whether it has changed.
    pub(super) fn park(&self, lines: ParkedLines) -> bool {
        let Some((_, port)) = self
            .config
            .dns
            .as_ref()
            .and_then(|dns| dns.servers_file.as_ref())
        else {
            return false;
        };
        let path = self
            .path(FileKind::Servers)
            .map_err(|cause| cause.to_string());
        match path.and_then(|path| servers_file::park(&self.files, path, *port, lines)) {
            Ok(false) => false,
            Ok(true) => {
                tracing::info!("the servers file is parked");
                true
            }
            Err(error) => {
                tracing::warn!(
                    error,
                    "the servers file is not parked: queries for DNS records may time out"
                );
                false
            }
        }
    }

    /// Gives a container its copies, which it needs even if it is stopped.
    pub(super) fn copy_to_container(&self) -> io::Result<()> {
        let Some(delivery) = self.config.container() else {
            return Ok(());
        };
        self.check_originals()?;
        delivery.copy().map_err(io::Error::other)
    }

    /// Runs the hooks after a write that no node has asked for.
    pub(super) fn reload(&self) -> io::Result<()> {
        if self.config.container().is_some() {
            self.check_originals()?;
        }
        let file = Published::nothing(self.config.hosts_path.clone());
        let hooks = by_hand::after_parking(&RealShell, &self.config.hooks, &self.node_name, &file);
        block_on(async || hooks.await)?.map_err(io::Error::other)
    }

    /// Runs a hook for the request on the connection `node`. No text of the node reaches it.
    pub(super) fn run_hook(&self, call: &HookCall, node: &UnixStream) -> io::Result<Ended> {
        let is_called = |hook: &&Hook| hook.name == call.name;
        let hook = self.config.hooks.iter().find(is_called).ok_or_else(|| {
            io::Error::other("the configuration does not have that hook any more: restart the node")
        })?;
        if matches!(hook.command, Action::Deliver(_)) {
            self.check_originals()?;
        }
        let mut error = String::new();
        if hook.event == Event::Failure {
            let fault = self
                .path(FileKind::Hosts)
                .ok()
                .and_then(|_| self.files.hosts_fault());
            error = fault.unwrap_or_else(|| self.hosts_error.lock().clone());
        }
        let file = &self.config.hosts_path;
        let facts = checked_facts(hook, call, &self.node_name, file, error);
        block_on(async || root::run_hook(hook, &facts, node).await)?
    }

    /// A container gets copies of these files. One without its directory gives an empty copy.
    fn check_originals(&self) -> io::Result<()> {
        for (output, _) in &self.files.outputs().paths {
            if let Err(cause) = self.path(*output)
                && cause.kind() != ErrorKind::NotFound
            {
                return Err(cause);
            }
        }
        Ok(())
    }

    /// What the node may see of the file or directory at `path`. `None`: only its metadata, and the way to its sources.
    pub(super) fn filter_for(&self, path: &Path) -> io::Result<Option<Filter>> {
        let filter = self.with_sources(|sources| sources.access(path))?;
        if !reach::check(path, self.node_user)? {
            return Err(Errno::NOENT.into());
        }
        Ok(filter)
    }

    pub(super) fn with_sources<T>(&self, look: impl FnOnce(&Sources) -> T) -> T {
        let mut sources = self.sources.lock();
        sources.take_if(|sources| !sources.is_current());
        look(sources.get_or_insert_with(|| Sources::find(&self.config)))
    }
}

/// Checks that only the user of the service can change the configuration at `path`, and returns the group of that file.
pub(super) fn check_owner(path: &Path) -> io::Result<u32> {
    let file = fs::metadata(path)?;
    let is_root = rustix::process::geteuid().is_root();
    for found in [&file, &fs::metadata(path.parent().unwrap_or(path))?] {
        // A volume of the image can belong to any user of its machine.
        if is_root && !is_image() && (found.uid() != 0 || found.mode() & 0o022 != 0) {
            return Err(io::Error::other(format!(
                "root runs the hooks in {}, so only root may change that file and its directory",
                path.display()
            )));
        }
    }
    Ok(file.gid())
}

/// Creates a missing directory that all users can read, whatever the umask is.
pub(super) fn create_directory(path: &Path) -> io::Result<()> {
    match fs::create_dir(path) {
        Err(cause) if cause.kind() == ErrorKind::AlreadyExists => Ok(()),
        Err(cause) => Err(cause),
        Ok(()) => fs::set_permissions(path, Permissions::from_mode(0o755)),
    }
}

/// Runs `work` on this thread. The runtime of the job cannot do it, because the job blocks during a change.
pub(super) fn block_on<T>(work: impl AsyncFnOnce() -> T) -> io::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let result = runtime.block_on(work());
    // A copy for a container can hang with its disk.
    runtime.shutdown_background();
    Ok(result)
}

/// The port is on this machine.
const CONNECT_TIME: Duration = Duration::from_millis(500);

//! The user of the node, and the owners of its files.
//!
//! | Owner | Files |
//! |---|---|
//! | the node | the data directory, `node.ticket/`, `node.own/`, and the key of an external certificate |
//! | root; the node's group reads them | the directory of the configuration, `node.toml`, certificates, logins of AdGuard Home, scripts of alarm hooks |
//! | only root | the key of root's client, and all files of resolvers |

use super::{Service, files, run};
use client::client_files::unusable;
use node_config::config::{self, Config};
use node_config::data_dir::{ENTRIES, members_file, own_directory, ticket_directory};
use node_config::owner::AsOwner;
use publish::hooks::Action;
use reports::failure::{Failure, chain, reasons};
use std::env;
use std::fs::{self, DirBuilder, File, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _, chown, lchown};
use std::path::{Path, PathBuf};

/// The account as which a service manager runs the node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct NodeUser {
    pub(crate) uid: u32,
    pub(crate) gid: u32,
}

impl NodeUser {
    /// Finds the user, or creates it. `None` in a container that cannot have a second user.
    pub(crate) fn provide(service: Service) -> Result<Option<Self>, Failure> {
        if service == Service::Image {
            return Ok(Self::of_image());
        }
        let users = || Ok::<_, Failure>(files::read(Path::new(USERS))?.unwrap_or_default());
        if let Some(user) = Self::among(&users()?) {
            return Ok(Some(user));
        }

        if service == Service::Systemd {
            let line = SYSUSERS.lines().find(|line| !line.starts_with('#'));
            run(&["systemd-sysusers", "--inline", line.unwrap_or_default()])?;
        } else {
            add_to_openwrt(&users()?)?;
        }
        let missing = || Failure::of(reasons::SERVICE, format!("{USERS} has no user {NAME}"));
        Self::among(&users()?).map(Some).ok_or_else(missing)
    }

    /// The user of dist/image.sh, if this process is root and may become that user.
    pub(crate) fn of_image() -> Option<Self> {
        let is_root = rustix::process::geteuid().is_root();
        (is_root && AsOwner::user(IMAGE_ID, IMAGE_ID).is_ok()).then_some(Self {
            uid: IMAGE_ID,
            gid: IMAGE_ID,
        })
    }

    /// `users` has the format of passwd(5).
    fn among(users: &str) -> Option<Self> {
        let line = users
            .lines()
            .find(|line| line.split(':').next() == Some(NAME))?;
        let mut ids = line.split(':').skip(2).map(str::parse);
        Some(Self {
            uid: ids.next()?.ok()?,
            gid: ids.next()?.ok()?,
        })
    }

    /// Whether this user has the data of `config`, and root the configuration.
    pub(crate) fn has_files(self, config: &Config) -> bool {
        let data = fs::metadata(&config.data_dir);
        let settings = fs::metadata(&config.path);
        data.is_ok_and(|found| found.uid() == self.uid)
            && settings.is_ok_and(|found| found.uid() == 0)
    }

    /// Fails if [`Self::give_files`] would leave a node that cannot start, or that can change its configuration.
    pub(crate) fn check_files(self, config: &Config) -> Result<(), Failure> {
        let directory = real_path(directory_of(config));
        if directory.starts_with(real_path(&config.data_dir)) {
            let message = format!(
                "the node could change its configuration, because that is in its data directory {}",
                config.data_dir.display()
            );
            return Err(Failure::of(reasons::SERVICE, message)
                .hint("give the data a directory of its own (docs/operate/data.md)"));
        }

        for path in external_files(config) {
            if real_path(path).starts_with(&directory) {
                continue;
            }
            let opened = AsOwner::user(self.uid, self.gid).and_then(|_node| File::open(path));
            if opened.is_err_and(|cause| cause.kind() == ErrorKind::PermissionDenied) {
                let message = format!("the user {NAME} cannot read {}", path.display());
                return Err(Failure::of(reasons::SERVICE, message).hint(format!(
                    "copy the file into {}, and name the copy in [tls]",
                    directory.display()
                )));
            }
        }
        Ok(())
    }

    /// Gives each file the owner in the table above, and creates the directories of the node. It changes only what is wrong.
    pub(crate) fn give_files(self, config: &Config) -> Result<(), Failure> {
        let directory = directory_of(config);
        let at = |path: &Path, done: io::Result<()>| done.map_err(|cause| unusable(path, &cause));
        at(directory, create(directory))?;
        at(directory, self.share(directory, 0o050))?;

        // The first node pins the key in the certificate of root.
        let client = directory.join("client");
        at(&client, self.share(&client, 0o010))?;
        let mut shared = vec![config.path.clone(), client.join("cert.pem")];
        shared.push(directory.join(vip::FILE));
        shared.extend(
            config
                .shared_rewrites
                .iter()
                .filter_map(|table| table.login_file.clone()),
        );
        shared.extend(external_files(config).into_iter().map(Path::to_owned));
        for path in &shared {
            if *path != config.path && !real_path(path).starts_with(real_path(directory)) {
                continue;
            }
            if *path == config.tls.key {
                at(path, self.give(path))?;
            } else if !path.starts_with(&config.data_dir) {
                at(path, self.share(path, 0o040))?;
            }
        }
        for hook in &config.alarm_hooks {
            // The node runs these hooks, whose scripts may be private because they have a secret URL.
            if let Action::Line(line) = &hook.hook.command
                && let Some(script) = line.split_whitespace().next().map(Path::new)
                && script.parent() == Some(directory)
                && !script.is_symlink()
            {
                at(script, self.share(script, 0o050))?;
            }
        }

        let ticket = ticket_directory(&config.path);
        if ticket.exists() {
            at(&ticket, self.give_directory(&ticket, |_| true))?;
        }
        if config.record.is_some() {
            at(directory, self.give_members_file(&config.path))?;
        }
        let data = &config.data_dir;
        at(data, self.give_directory(data, is_of_node))
    }

    /// Gives root the files of the resolver that a node without privileges has written itself, up to version 0.10.
    pub(crate) fn take_resolver_files(self, config: &Config) -> Result<(), Failure> {
        let originals = config.originals();
        let mut paths = vec![config.hosts_path.clone()];
        paths.extend(originals.leases);
        paths.extend(originals.servers);
        paths.extend(
            originals
                .reservations
                .as_deref()
                .map(publish::reservation_file::path),
        );
        paths.extend(config.unbound.iter().map(|places| places.file.clone()));

        // A directory comes before its file, which the node can then no longer replace.
        let paths = paths
            .iter()
            .flat_map(|file| file.parent().into_iter().chain([&**file]));
        for path in paths.filter(|path| !path.starts_with(&config.data_dir)) {
            if fs::symlink_metadata(path).is_ok_and(|found| found.uid() == self.uid) {
                lchown(path, Some(0), Some(0)).map_err(|cause| unusable(path, &cause))?;
            }
        }
        Ok(())
    }

    /// Leaves `path` to root, and gives the node's group these bits of the mode, and no write access.
    fn share(self, path: &Path, bits: u32) -> io::Result<()> {
        let Some(found) = metadata(path)? else {
            return Ok(());
        };
        // The volume of a container may belong to a user of its machine.
        let keeps_owner = found.uid() == 0 || (found.is_dir() && found.uid() != self.uid);
        if !keeps_owner || found.gid() != self.gid {
            chown(path, (!keeps_owner).then_some(0), Some(self.gid))?;
        }
        let mode = (found.mode() | bits) & 0o7755;
        if mode == found.mode() & 0o7777 {
            return Ok(());
        }
        fs::set_permissions(path, Permissions::from_mode(mode))
    }

    fn give(self, file: &Path) -> io::Result<()> {
        if metadata(file)?.is_some_and(|found| found.uid() != self.uid) {
            chown(file, Some(self.uid), Some(self.gid))?;
        }
        Ok(())
    }

    fn give_members_file(self, config: &Path) -> io::Result<()> {
        let directory = own_directory(config);
        if !directory.exists() {
            let earlier = members_file(config);
            create(&directory)?;
            if earlier.exists() {
                fs::rename(earlier, members_file(config))?;
            }
        }
        self.give_directory(&directory, |_| true)
    }

    /// Gives the node a directory that it lacks, with the entries that `is_own` selects. Root never enters one that the node has.
    fn give_directory(self, directory: &Path, is_own: fn(&str) -> bool) -> io::Result<()> {
        create(directory)?;
        if fs::metadata(directory)?.uid() == self.uid {
            return Ok(());
        }
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            if is_own(&entry.file_name().to_string_lossy()) {
                self.give_tree(&entry.path())?;
            }
        }
        // This is last, so that an interrupted call is repeated.
        chown(directory, Some(self.uid), Some(self.gid))
    }

    /// Follows no link.
    fn give_tree(self, path: &Path) -> io::Result<()> {
        if fs::symlink_metadata(path)?.is_dir() {
            for entry in fs::read_dir(path)? {
                self.give_tree(&entry?.path())?;
            }
        }
        lchown(path, Some(self.uid), Some(self.gid))
    }
}

/// The configuration at `path`, without a look into the node's directory. Name, id and members in it may not be valid.
pub(crate) fn settings(path: &Path) -> Result<Config, Failure> {
    let parsed = config::text(path).and_then(|text| {
        Config::parse(&text, path, |name| env::var(name).ok())
            .or_else(|_| Config::parse_new(&text, path, "node", "127.0.0.1:1"))
    });
    parsed.map_err(|error| Failure::of(reasons::NODE_CONFIG, chain(&error)))
}

/// The files in `[tls]`.
fn external_files(config: &Config) -> Vec<&Path> {
    let tls = &config.tls;
    let files = [&tls.cert, &tls.key, &tls.ca].into_iter();
    files
        .filter(|path| !path.starts_with(&config.data_dir))
        .map(|path| path.as_path())
        .collect()
}

/// Whether a node has written this entry of its data directory, which may have files of others, too.
fn is_of_node(name: &str) -> bool {
    let stem = name.trim_start_matches('.').split('.').next();
    let stem = stem.unwrap_or_default();
    ENTRIES.contains(&stem) || stem.starts_with("saved-") || stem.starts_with("replaced-")
}

/// OpenWrt has no `useradd`. Its packages also append these lines, with the first free id from 32768.
fn add_to_openwrt(users: &str) -> Result<(), Failure> {
    let groups = files::read(Path::new(GROUPS))?.unwrap_or_default();
    let id_in = |line: &str| line.split(':').nth(2)?.parse::<u32>().ok();
    let taken = Vec::from_iter(users.lines().chain(groups.lines()).filter_map(id_in));
    let mut uid = 32_768;
    while taken.contains(&uid) {
        uid += 1;
    }

    let mut own_group = groups
        .lines()
        .filter(|line| line.split(':').next() == Some(NAME));
    let gid = own_group.find_map(id_in);
    if gid.is_none() {
        let text = format!("{}\n{NAME}:x:{uid}:\n", groups.trim_end());
        files::write(Path::new(GROUPS), Some(&text))?;
    }
    let gid = gid.unwrap_or(uid);
    let line = format!("{NAME}:*:{uid}:{gid}:router-hosts node:/var/run/{NAME}:/bin/false");
    let text = format!("{}\n{line}\n", users.trim_end());
    files::write(Path::new(USERS), Some(&text)).map(drop)
}

fn directory_of(config: &Config) -> &Path {
    client::atomic_file::directory(&config.path)
}

/// The path without links, if it exists.
fn real_path(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// Creates a private directory, below directories that the node can enter.
fn create(directory: &Path) -> io::Result<()> {
    let missing = directory.ancestors().take_while(|path| !path.exists());
    for path in Vec::from_iter(missing).into_iter().rev() {
        DirBuilder::new().mode(0o700).create(path)?;
        if path != directory {
            fs::set_permissions(path, Permissions::from_mode(0o755))?;
        }
    }
    Ok(())
}

fn metadata(path: &Path) -> io::Result<Option<Metadata>> {
    match fs::metadata(path) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}

const NAME: &str = "router-hosts";
const IMAGE_ID: u32 = 65_532;
const USERS: &str = "/etc/passwd";
const GROUPS: &str = "/etc/group";
const SYSUSERS: &str = include_str!("../../../../deploy/systemd/router-hosts.sysusers.conf");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_line_with_the_whole_name_has_the_user() {
        let others = "root:x:0:0::/root:/bin/sh\nrouter-hosts2:x:7:8::/:/bin/false\n";
        assert_eq!(NodeUser::among(others), None);
        let users = format!("{others}router-hosts:x:990:989::/:/bin/false\n");
        let user = NodeUser { uid: 990, gid: 989 };
        assert_eq!(NodeUser::among(&users), Some(user));
    }

    #[test]
    fn the_files_of_others_in_a_data_directory_keep_their_owners() {
        for name in [
            "raft",
            "OBSERVED.tmp",
            ".MEMBER.unfinished",
            "saved-hosts-1.json",
        ] {
            assert!(is_of_node(name), "{name}");
        }
        for name in ["lost+found", "photos", "node.toml"] {
            assert!(!is_of_node(name), "{name}");
        }
    }
}

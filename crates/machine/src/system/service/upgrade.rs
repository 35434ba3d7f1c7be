//! Removes the units and drop-ins with which the node ran as root up to version 0.10, and keeps what they have allowed.

use super::{NODE, ROOT, Service, UNITS, find_unit, is_own_unit, unit};
use crate::system::files::{self, HOSTS_FILE};
use crate::system::{remove_file, vote_folders};
use crate::toml_text::quoted;
use identity::issue::write_private;
use node_config::config::{Config, vote_folder};
use node_config::data_dir::VOTE_FOLDER;
use reports::failure::{Failure, reasons};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// The steps that need no configuration. Fails if a unit of the user would run the node without the root service.
pub(super) fn prepare_units() -> Result<(), Failure> {
    remove_units()?;
    let mut texts = Vec::new();
    if !is_own_unit(NODE)
        && let Some(path) = find_unit(NODE)
    {
        texts.push((files::read(&path)?.unwrap_or_default(), path));
    }
    texts.extend(drop_ins()?);

    let mut commands = texts.iter().flat_map(|(text, path)| {
        let lines = text.lines().filter(|line| line.starts_with("ExecStart="));
        lines.map(move |line| (line, path))
    });
    if let Some((command, path)) = commands.next_back()
        && !command.contains("--root-service")
    {
        let path = path.display();
        let message = format!("{path} runs the node without the root service");
        return Err(Failure::of(reasons::SERVICE, message)
            .hint("add --root-service to its ExecStart, or delete that file"));
    }
    copy_environment(&texts)
}

/// Removes the units whose work the root service does.
pub(super) fn remove_units() -> Result<(), Failure> {
    for name in EARLIER_UNITS {
        let path = unit(UNITS[0], name);
        // `systemctl mask` makes a link.
        if path.exists() && !path.is_symlink() {
            Service::Systemd.disable(name)?;
            files::write(&path, None)?;
        }
    }
    Ok(())
}

/// Removes the drop-ins for rights. Those of the user stay.
pub(super) fn remove_drop_ins() -> Result<(), Failure> {
    let directory = drop_in_directory(NODE);
    for name in EARLIER_DROP_INS {
        let path = directory.join(name).with_extension("conf");
        remove_file(&path).map_err(|cause| files::unusable(&path, cause))?;
    }
    if let Err(cause) = fs::remove_dir(&directory) {
        tracing::debug!(%cause, "the directory of drop-ins stays");
    }
    Ok(())
}

/// Takes the tiebreaker folder and the hosts file out of the directory that the node is about to get.
pub(super) fn move_settings(config: &Config) -> Result<(), Failure> {
    allow_vote_folder(&config.data_dir)?;

    // `dns connect` has chosen this place beside a container.
    let earlier = config.data_dir.join("hosts");
    if config.hosts_path != earlier {
        return Ok(());
    }
    let text = files::read(&config.path)?.unwrap_or_default();
    let line = |path: &Path| format!("path = {}\n", quoted(path.display()));
    let text = text.replace(&line(&earlier), &line(Path::new(HOSTS_FILE)));
    files::write(&config.path, Some(&text))?;
    remove_file(&earlier)
        .map(drop)
        .map_err(|cause| files::unusable(&earlier, cause))
}

/// Whether this is the script of a node that runs as root.
pub(super) fn is_earlier_script(path: &Path) -> bool {
    fs::read_to_string(path).is_ok_and(|text| {
        text.contains("ROUTER_HOSTS_PROCD_SERVICE=router-hosts\n")
            && !text.contains("--root-service")
    })
}

/// Only a file of root counts, or a folder that a drop-in allows: a node can write any folder into its own file.
fn allow_vote_folder(data_dir: &Path) -> Result<(), Failure> {
    let file = data_dir.join(VOTE_FOLDER);
    let Ok(found) = fs::symlink_metadata(&file) else {
        return Ok(());
    };
    let is_of_root = found.uid() == 0 && found.nlink() == 1;
    let drop_in = files::read(&drop_in_directory(NODE).join("vote-folder.conf"))?;
    if !found.is_file() || (!is_of_root && drop_in.is_none()) {
        return Ok(());
    }

    let folder = vote_folder::read(data_dir).map_err(|cause| files::unusable(&file, cause))?;
    let drop_in = drop_in.unwrap_or_default();
    match folder {
        Some(folder) if is_of_root || is_writable(&folder, &drop_in) => vote_folders::add(&folder),
        _ => Ok(()),
    }
}

/// Whether this drop-in lets a service write in `folder`.
fn is_writable(folder: &Path, drop_in: &str) -> bool {
    let mut allowed = drop_in
        .lines()
        .filter_map(|line| line.strip_prefix("ReadWritePaths=\"-")?.strip_suffix('"'));
    let goes_up = folder.iter().any(|part| part == "..");
    !goes_up && allowed.any(|above| folder.starts_with(above))
}

/// The hooks and `${NAME}` in node.toml may need the variables that the user has given to the node's unit.
fn copy_environment(texts: &[(String, PathBuf)]) -> Result<(), Failure> {
    let path = drop_in_directory(ROOT).join("environment.conf");
    let of_user = texts.iter().filter(|(_, path)| path.starts_with(UNITS[0]));
    let lines = Vec::from_iter(
        of_user
            .flat_map(|(text, _)| text.lines())
            .filter(|line| line.starts_with("Environment")),
    );
    if lines.is_empty() || path.exists() {
        return Ok(());
    }
    // The values may be secrets.
    let text = format!(
        "# Copied once from the {NODE} unit.\n[Service]\n{}\n",
        lines.join("\n")
    );
    fs::create_dir_all(drop_in_directory(ROOT)).map_err(|cause| files::unusable(&path, cause))?;
    write_private(&path, &text).map_err(|error| files::unusable(&path, error.cause))
}

/// The text and the path of each drop-in of the node, in the order in which systemd reads them.
fn drop_ins() -> Result<Vec<(String, PathBuf)>, Failure> {
    let entries = fs::read_dir(drop_in_directory(NODE)).into_iter().flatten();
    let paths = hosts::sort::set(entries.flatten().map(|entry| entry.path()));
    let mut texts = Vec::new();
    for path in paths {
        if path
            .extension()
            .is_some_and(|extension| extension == "conf")
        {
            texts.push((files::read(&path)?.unwrap_or_default(), path));
        }
    }
    Ok(texts)
}

fn drop_in_directory(name: &str) -> PathBuf {
    unit(UNITS[0], name).with_extension("service.d")
}

const EARLIER_UNITS: [&str; 3] = [
    "router-hosts-edits",
    "router-hosts-boot",
    "router-hosts-early",
];

const EARLIER_DROP_INS: [&str; 9] = [
    "etc-hosts",
    "following",
    "generated-hosts",
    "hosts-file",
    "in-memory",
    "resolver",
    "shared-list",
    "signal-resolver",
    "vote-folder",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_folder_of_a_node_counts_only_below_a_directory_that_root_has_allowed() {
        let drop_in = "[Service]\nReadWritePaths=\"-/mnt\"\n";
        assert!(is_writable(Path::new("/mnt/nas/votes"), drop_in));
        for folder in ["/etc/cron.d", "/mnt/../etc/cron.d", "/mnt2"] {
            assert!(!is_writable(Path::new(folder), drop_in), "{folder}");
        }
    }
}

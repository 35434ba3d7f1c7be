//! Takes names away from the resolver, when a node leaves or `dns connect` is undone.

use super::{Kind, find::Resolver};
use crate::User;
use crate::system::remove_file;
use client::client_files::unusable;
use dns::local_data::LocalData;
use dnsmasq::HostEntry;
use node_config::config::Config;
use publish::hooks::{Event, by_hand};
use publish::{Files as _, RealFiles, unbound::Writer};
use reports::failure::Failure;
use reports::{escape_controls, lease::lost_reservations};
use std::collections::BTreeSet;
use std::{fs, io, path};

/// Deletes the second file, which has the names of DHCP devices. Returns whether there was one.
pub(crate) fn withdraw_leases(config: &Config) -> Result<bool, Failure> {
    match config.leases.as_ref().and_then(|it| it.path.as_ref()) {
        Some(file) => delete(file),
        None => Ok(false),
    }
}

/// The warning for a user who ends the reservations of this node, with the lines that replace them.
pub(crate) fn reservations_warning(config: &Config) -> Option<String> {
    let file = publish::reservation_file::path(config.reservations.as_deref()?);
    let is_known = |it: &Resolver| it.is_own_dnsmasq() || config.container().is_some();
    let resolver = Resolver::find(None);
    if resolver
        .as_ref()
        .is_some_and(|resolver| is_known(resolver) && !resolver.settings.has_dhcp())
    {
        return None;
    }
    let text = match fs::read_to_string(&file) {
        Ok(text) => text,
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return None,
        Err(cause) => {
            let why = unusable(&file, &cause).message;
            return Some(format!(
                "devices may lose their fixed addresses at this DHCP server: {why}"
            ));
        }
    };
    // dnsmasq does not start if a printed line repeats the address of one of its own.
    let own_lines = resolver
        .map(|resolver| resolver.settings.dhcp_lines())
        .unwrap_or_default();
    let own_entries = own_lines
        .lines()
        .map(HostEntry)
        .filter(|entry| entry.is_option());
    let own: BTreeSet<_> = own_entries.map(HostEntry::address).collect();
    let pairs = text
        .lines()
        .filter(|line| !line.starts_with('#') && !own.contains(&HostEntry(line).address()));
    let (text, lines) = lost_reservations(&Vec::from_iter(pairs.map(str::to_owned)))?;
    Some(format!("{text}:\n{}", escape_controls(&lines)))
}

/// Deletes the file with the reservations. Returns whether there was one.
pub(crate) fn withdraw_reservations(config: &Config) -> Result<bool, Failure> {
    match config
        .reservations
        .as_deref()
        .map(publish::reservation_file::path)
    {
        Some(file) => delete(&file),
        None => Ok(false),
    }
}

/// Takes the names of the cluster out of Unbound, and deletes the file with them.
pub(crate) fn withdraw_local_data(config: &Config, user: &impl User) -> Result<(), Failure> {
    let Some(places) = config
        .unbound
        .as_ref()
        .filter(|places| places.file.exists())
    else {
        return Ok(());
    };
    let files = RealFiles::new();
    let emptied = Writer::open(&files, places).and_then(|mut writer| {
        writer.set(LocalData::default(), &BTreeSet::new());
        writer.deliver(&files)
    });
    if let Err(cause) = emptied
        && Resolver::find(Kind::with_local_data()).is_some()
    {
        user.warn(&format!(
            "{}: restart Unbound, which may still have the names",
            cause.fact
        ));
    }
    delete(&places.file).map(drop)
}

/// Deletes a file of the node, and the temporary files that a kill has left beside it. Returns whether it existed.
fn delete(file: &path::Path) -> Result<bool, Failure> {
    let deleted = RealFiles::new().clean(file).and_then(|_| remove_file(file));
    deleted.map_err(|cause| unusable(file, &cause))
}

/// Runs the hooks that tell the resolver that names are gone. A hook that fails is a warning.
pub(crate) async fn reload_resolver(
    config: &Config,
    name: &str,
    user: &impl User,
) -> Result<(), Failure> {
    let file = &config.hosts_path;
    let file = path::absolute(file).map_err(|cause| unusable(file, &cause))?;
    for hook in config.hooks.iter().filter(|it| it.event == Event::Success) {
        if let Err(why) = by_hand::after_withdrawal(hook, name, &file).await {
            let hook = &hook.name;
            user.warn(&format!("the hook `{hook}` failed ({why}): reload the resolver, which may still have the names"
            ));
        }
    }
    Ok(())
}

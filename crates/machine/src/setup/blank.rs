//! Checks that a machine has what its setup needs, before anything is created, and installs what it lacks with apt.
//!
//! systemd-resolved stays as it is: dnsmasq binds single addresses, and takes no upstream server from it.

use super::machine::Machine;
use super::{Options, gateway, virtual_ip};
use crate::User;
use crate::resolver::find::Resolver;
use crate::resolver::{DNSMASQ_FILE, not_found, pinning};
use crate::system::files;
use crate::system::{Service, apt};
use crate::vip::precheck::Cluster;
use client::signals::Interrupt;
use dnsmasq::{PathOption, Place};
use publish::resolver_settings;
use reports::failure::{Failure, reasons};
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{Instant, sleep};
use vip::questions::Asker;

/// Returns the options for the rest of the setup: a resolver that was installed for the node is connected without a question.
///
/// # Errors
/// An option needs a program that is missing, the virtual IP is unusable, or an installation has failed.
pub(super) async fn prepare(
    machine: &Machine,
    setup: &Options,
    cluster: Cluster,
    user: &impl User,
) -> Result<Options, Failure> {
    let mut setup = setup.clone();
    let has_no_dns = setup.witness || machine.is_access_point();
    if (setup.orders_following() || setup.vip.is_some())
        && (has_no_dns || machine.service.is_none())
    {
        return Err(Failure::usage(
            "--entries and --vip need a node with a service and a resolver: omit them on this machine",
        ));
    }
    if let Some(address) = setup.vip {
        virtual_ip::check_usable(machine, address, cluster, user).await?;
        virtual_ip::confirm_replacement(machine, &setup, address, user).await?;
    }
    if has_no_dns || setup.connect == Some(false) {
        return Ok(setup);
    }

    if Resolver::find(None).is_none() && wants_dnsmasq(machine, &setup, user).await? {
        install_dnsmasq(user).await?;
        setup.connect = Some(true);
    }
    if setup.vip.is_some() && vip::keepalived().is_none() {
        let question = "A virtual IP needs keepalived. Install it with apt?";
        let may_install =
            apt::is_usable() && (setup.install || !setup.has_user || user.agrees(question).await?);
        if !may_install {
            let message = "--vip needs keepalived, which is not installed; nothing was changed";
            let install = crate::vip::install_command();
            return Err(Failure::of(reasons::VIP, message)
                .hint(format!("run `{install}`, and this command again")));
        }
        apt::install(&["keepalived"], user)?;
    }
    Ok(setup)
}

/// Decides about a machine without a running resolver. Fails if it is to connect one, and gets none.
async fn wants_dnsmasq(
    machine: &Machine,
    setup: &Options,
    user: &impl User,
) -> Result<bool, Failure> {
    let must_connect = setup.connect == Some(true);
    if !must_connect && (!setup.has_user || machine.service.is_none()) {
        return Ok(false);
    }
    if let Err(obstacle) = check_blank(machine) {
        return if must_connect {
            Err(obstacle)
        } else {
            Ok(false)
        };
    }
    if setup.install {
        return Ok(true);
    }

    if !must_connect && gateway::with_ssh().await.is_some() {
        let question =
            "Your router may serve the names. Also install dnsmasq and keepalived here, with apt?";
        return user.affirms(question, &mut Interrupt::watch()).await;
    }
    let question = "No DNS server for devices runs here. Install dnsmasq and keepalived with apt?";
    if setup.has_user && user.agrees(question).await? {
        return Ok(true);
    }
    if must_connect {
        return Err(no_resolver(
            "add --install, which installs dnsmasq and keepalived with apt",
        ));
    }
    Ok(false)
}

/// Fails unless this command can install a dnsmasq that disturbs no other server.
fn check_blank(machine: &Machine) -> Result<(), Failure> {
    if machine.service != Some(Service::Systemd) || !apt::is_usable() {
        return Err(not_found());
    }
    // systemd-resolved has only 127.0.0.53 and 127.0.0.54.
    if UdpSocket::bind(LOOPBACK).is_err_and(|cause| cause.kind() == ErrorKind::AddrInUse) {
        return Err(no_resolver(
            "another program has port 53, and `ss -lunp 'sport = 53'` names it: stop it, or use --no-connect and then \
             `router-hosts dns connect other`",
        ));
    }
    if let Some(path) = OTHER_RESOLVERS.iter().find(|path| Path::new(path).exists()) {
        return Err(no_resolver(&format!(
            "{path} is installed: start it, and run the command again"
        )));
    }
    // They may have a DHCP server that is off on purpose.
    if let Some(place) = first_users_line() {
        return Err(no_resolver(&format!(
            "dnsmasq has settings of yours, as at {place}: start it, and run the command again. Beside systemd-resolved, it needs the \
             lines `bind-dynamic`, `no-resolv` and `server=IP`"
        )));
    }
    Ok(())
}

/// The first line for dnsmasq that is neither from a package nor from an earlier run of this command.
fn first_users_line() -> Option<Place> {
    let settings = resolver_settings::of_stopped();
    let found = settings.directives().find(|line| {
        let is_include = matches!(
            line.value(),
            dnsmasq::Value::Path {
                option: PathOption::ConfDir | PathOption::ConfFile,
                ..
            }
        );
        let is_users = line.place().is_some_and(|place| {
            ![BINDING_FILE, DNSMASQ_FILE]
                .map(Path::new)
                .contains(&&*place.file)
        });
        // Packages with a dnsmasq of their own add these: ubuntu-fan, which comes with docker.io, libvirt and LXC.
        let text = line.to_string();
        let is_binding = text == BIND_INTERFACES || text.starts_with("except-interface=");
        is_users && !is_include && !is_binding
    });
    found?.place().cloned()
}

fn no_resolver(hint: &str) -> Failure {
    let message = "no known resolver runs on this machine; nothing was changed";
    Failure::of(reasons::NO_RESOLVER, message).hint(hint)
}

/// The settings come first: beside systemd-resolved, apt would succeed and leave a failed service.
async fn install_dnsmasq(user: &impl User) -> Result<(), Failure> {
    let mut created = Vec::from([BINDING_FILE, DNSMASQ_FILE].map(Path::new));
    created.retain(|path| !path.exists());
    let mut originals = Vec::new();
    let installed = pinning::prepare_installation()
        .and_then(|()| disable_bind_interfaces(&mut originals, user))
        .and_then(|()| files::write(Path::new(BINDING_FILE), Some(BINDING)))
        .and_then(|_| apt::install(&["dnsmasq", "keepalived"], user));
    if let Err(failure) = installed {
        for path in created {
            files::write(path, None)?;
        }
        for (path, text) in originals.iter().rev() {
            files::write(path, Some(text))?;
        }
        return Err(failure);
    }

    // apt starts no package that was installed before.
    if Resolver::find(None).is_none() {
        Service::Systemd
            .enable("dnsmasq")
            .map_err(|failure| failure.hint(SEE_LOG))?;
    }
    until_answering().await
}

/// Comments out each `bind-interfaces`, and adds the texts from before to `originals`. dnsmasq refuses that option beside
/// `bind-dynamic`, which leaves the same interfaces to other servers, and also serves a virtual IP.
fn disable_bind_interfaces(
    originals: &mut Vec<(PathBuf, String)>,
    user: &impl User,
) -> Result<(), Failure> {
    let settings = resolver_settings::of_debian_directory();
    let lines = settings
        .directives()
        .filter(|line| line.to_string() == BIND_INTERFACES);
    for place in lines.filter_map(|line| line.place()) {
        let text = files::read(&place.file)?.unwrap_or_default();
        let mut edited = String::new();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            if number == place.line {
                edited += "# replaced by bind-dynamic.conf of router-hosts: ";
            }
            edited += line;
        }
        user.note(&format!(
            "Disabling {BIND_INTERFACES} at {place}: bind-dynamic replaces it."
        ));
        files::write(&place.file, Some(&edited))?;
        originals.push((place.file.to_path_buf(), text));
    }
    Ok(())
}

async fn until_answering() -> Result<(), Failure> {
    let deadline = Instant::now() + START_TIME;
    while let Err(cause) = Asker::once(false)
        .ask(SocketAddr::from(LOOPBACK), None)
        .await
    {
        if Instant::now() >= deadline {
            let message = format!("dnsmasq is installed, but does not answer: {cause}");
            return Err(Failure::of(reasons::RESOLVER_SILENT, message).hint(SEE_LOG));
        }
        sleep(Duration::from_millis(200)).await;
    }
    Ok(())
}

const LOOPBACK: (Ipv4Addr, u16) = (Ipv4Addr::LOCALHOST, 53);
const START_TIME: Duration = Duration::from_secs(10);

const OTHER_RESOLVERS: [&str; 3] = [
    "/usr/bin/pihole-FTL",
    "/usr/sbin/unbound",
    "/opt/AdGuardHome/AdGuardHome",
];

/// It stays when the node leaves. The Ansible role writes it, too.
const BINDING_FILE: &str = "/etc/dnsmasq.d/bind-dynamic.conf";
const BIND_INTERFACES: &str = "bind-interfaces";
const BINDING: &str = "# Leaves port 53 of 127.0.0.53 to systemd-resolved.\nbind-dynamic\n";

const SEE_LOG: &str =
    "correct the cause, which `journalctl -u dnsmasq` shows, and run the command again";

//! Sets up this machine as a node: `cluster init`, `cluster join` with the invitation of a node, and `cluster rejoin`.

use super::machine::{Machine, refused};
use super::open_port::OpenPort;
use super::start::{Origin, Started, start};
use super::take_over::Choice;
use super::{Options, blank, own_address, removed};
use crate::User;
use crate::system::flash_copy;
use crate::system::own_cluster::{greet_again, rejoin_target};
use crate::vip::precheck::Cluster;
use client::client_files::unusable;
use client::join::{self, Applicant, Enrolled, Greeted, JoinTarget, enrol, greet};
use client::joined::Restored;
use hosts::{Role, Sha256};
use identity::clock::{Clock as _, SystemClock};
use identity::issue::{OwnKey, write_private};
use identity::join_token::{JoinToken, SECRET_BYTES};
use identity::pem_files::read_certificates;
use identity::uri_name::ClusterId;
use identity::x509::Certificate;
use membership::join::{AuthorityKeys, certified_names};
use membership::setup::{NewNode, ticket};
use node_config::Environment;
use node_config::config::{Config, ConfigError, InitialMember, MemberFile, Stage};
use node_config::owner::AsOwner;
use reports::failure::{Exit, Failure, chain, reasons};
use rustix::fs::{Access, access};
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

/// Creates a cluster.
pub async fn init(setup: &Options, user: &impl User) -> Result<Started, Failure> {
    let machine = Machine::of(setup)?;
    let address = own_address::find(setup.address.as_ref(), None)?;
    let new = machine.plan(setup, &address, false)?;
    // Finds out early whether the node could start.
    let port = OpenPort::new(&Environment::real(), &new.config().listen).await?;
    port.close().await;
    let setup = &blank::prepare(&machine, setup, Cluster::New, user).await?;
    machine.create_directories(new.config(), setup)?;
    let key = machine.client.key()?;
    let founded = new.found(&key, &SystemClock).map_err(refused)?;
    let address = new.config().peer_address().to_owned();
    let (certificate, authorities) = (&founded.administrator_certificate, &founded.authorities);
    write_client(&machine, [address], certificate, authorities, user)?;
    let config = new.finish(&founded.member).map_err(refused)?;
    start_first(&machine, setup, config, None, Choice::default(), user).await
}

/// Joins a cluster.
pub async fn join(setup: &Options, token: &JoinToken, user: &impl User) -> Result<(), Failure> {
    let mut machine = Machine::of(setup)?;
    if setup.in_memory {
        machine.keep_in_memory();
    }
    let target = JoinTarget::from(token);
    let mut greeted = greet(&target).await?;
    let may_take_long = setup.has_user || setup.install || setup.vip.is_some();
    let mut setup = blank::prepare(&machine, setup, Cluster::Existing, user).await?;
    // The cluster closes a connection that has waited for an answer or for apt.
    if may_take_long {
        greeted = greet(&target).await?;
    }
    let earlier = removed::set_aside(&machine, &mut setup, token, &greeted, user).await?;
    let setup = &setup;
    let enrolled = async {
        let address = own_address::find(setup.address.as_ref(), Some(greeted.own_address))?;
        let new = machine.plan(setup, &address, setup.witness)?;
        machine.create_directories(new.config(), setup)?;
        enrol_here(&machine, new, &target, greeted, user).await
    };
    let (config, taken) = removed::settle(earlier, enrolled.await)?;
    let choice = Choice::after_join(&machine, &config, setup, user).await;
    let mut config = choice.set_site(&machine, config, setup, user).await?;
    if setup.in_memory || config.has_ticket {
        machine.create_ticket(&config)?;
        ticket::save(&machine.config, &config.data_dir).map_err(refused)?;
        config.has_ticket = true;
    }
    let origin = Origin {
        taken,
        choice,
        ..Origin::default()
    };
    start(&machine, setup, &config, origin, user)
        .await
        .map(drop)
}

/// Joins again before the start of a node that keeps its data in memory, after a reboot has deleted them.
pub async fn return_to(path: &Path, user: &impl User) -> Result<(), Failure> {
    let setup = Options {
        // The parent of a bare file name is empty.
        dir: Some(Path::new(".").join(path.parent().unwrap_or(path))),
        no_service: true,
        ..Options::default()
    };
    let mut machine = Machine::of(&setup)?;
    path.clone_into(&mut machine.config);
    let directory = client::atomic_file::directory(path);
    machine.writes_client = access(directory, Access::WRITE_OK).is_ok();
    let config = Config::load(path).map_err(refused)?;
    let target = rejoin_target(&config)?;
    let (config, _) = join_again(&machine, config, target, user).await?;
    ticket::save(path, &config.data_dir).map_err(refused)
}

/// Joins again with the certificate of a node that has lost its data. A node that still has its data, but whose
/// certificate has ended, only gets a new certificate.
pub async fn rejoin(setup: &Options, user: &impl User) -> Result<(), Failure> {
    let machine = Machine::of(setup)?;
    super::refuse_lost_keys(&machine.config)?;
    let config = Config::load(&machine.config).map_err(cannot_rejoin)?;
    machine.create_directories(&config, setup)?;
    let target = rejoin_target(&config)?;
    if has_ended(&config.tls.cert) && NewNode::has_data(&config).map_err(refused)? {
        renew(&config, target).await?;
        return start(&machine, setup, &config, Origin::default(), user)
            .await
            .map(drop);
    }
    if target.addresses.is_empty()
        && let Some(command) = flash_copy::restore_command(&config)
        && !NewNode::has_data(&config).map_err(refused)?
    {
        return Err(no_other_node(&command));
    }
    let hint = if target.addresses.len() == 1 && config.vote_folder.is_none() {
        NO_MAJORITY_OF_TWO
    } else {
        NO_MAJORITY
    };
    let joined = join_again(&machine, config, target, user).await;
    let (config, taken) = joined.map_err(|failure| match failure.exit {
        Exit::Unavailable => failure.hint(hint),
        _ => failure,
    })?;
    let origin = Origin {
        taken,
        ..Origin::default()
    };
    start(&machine, setup, &config, origin, user)
        .await
        .map(drop)
}

/// The failure for the only node of a cluster, which has lost its data.
fn no_other_node(command: &str) -> Failure {
    let message = "cannot join: this node has lost its data, and knows no other node";
    Failure::of(reasons::JOIN_UNREACHABLE, message)
        .hint(format!("create a cluster from a backup: `{command}`"))
}

/// The hint if the cluster does not admit a node again.
const NO_MAJORITY: &str = "start the other nodes, and run the command again. If they have no quorum without this one, or \
    it held the tiebreaker, run `router-hosts cluster recover` on one of them, and invite this machine again";

/// The same for two nodes without a third vote.
const NO_MAJORITY_OF_TWO: &str =
    "run `router-hosts cluster continue` on the other node, and then this command again";

/// The failure for a configuration with which a node cannot join again.
fn cannot_rejoin(error: ConfigError) -> Failure {
    let is_lost = match &error {
        ConfigError::Read { cause, .. } => cause.kind() == ErrorKind::NotFound,
        ConfigError::Invalid { key, .. } => *key == "cluster",
        _ => false,
    };
    let failure = refused(error);
    match is_lost {
        true => failure.hint(
            "without its certificate, a node needs an invitation: run `router-hosts invite --replaces NAME` on \
             another node",
        ),
        false => failure,
    }
}

/// Renews the certificate of a node that was off until after its end, if the cluster has issued it.
pub async fn renew_ended(path: &Path) -> Result<(), Failure> {
    let config = Config::load(path).map_err(refused)?;
    let target = rejoin_target(&config)?;
    renew(&config, target).await
}

/// Renews the certificate of the node of `config`, which may have ended. If no other node answers, this node signs
/// the certificate itself: it may be the only node, or all certificates may have ended.
async fn renew(config: &Config, mut target: JoinTarget) -> Result<(), Failure> {
    let tls = &config.tls;
    let key = fs::read_to_string(&tls.key).map_err(|cause| unusable(&tls.key, &cause))?;
    let key = OwnKey::from_pem(&key).map_err(|cause| unusable(&tls.key, &cause))?;
    let renewed = match greet_again(&mut target, &tls.cert, [tls.key.as_path(); 2]).await {
        Ok(greeted) => join::renew(&greeted, &key).await?,
        Err(failure) => sign_again(config)?.ok_or(failure)?,
    };
    // An external certificate is not in the node's directory.
    let is_own = tls.cert.starts_with(&config.data_dir);
    let _owner = is_own
        .then(|| AsOwner::of(&config.data_dir))
        .transpose()
        .map_err(|cause| unusable(&tls.cert, &cause))?;
    let written = write_private(&tls.cert, &renewed);
    written.map_err(|cause| unusable(&tls.cert, &cause))
}

/// Signs the certificate of the node of `config` again; `None` if this node lacks the key of its authority, which only
/// voters have.
fn sign_again(config: &Config) -> Result<Option<String>, Failure> {
    let path = &config.tls.cert;
    let chain = read_certificates(path).map_err(|cause| unusable(path, &cause))?;
    let Some(old) = chain.first() else {
        return Ok(None);
    };
    let keys = AuthorityKeys::new(&config.data_dir, config.cluster);
    let names = certified_names(config.peer_address());
    let renewed = keys.renew(old, &names, SystemClock.now());
    renewed.map_err(|cause| unusable(path, &cause))
}

/// Joins again with the certificate of the node of `config`, which has lost its data.
async fn join_again(
    machine: &Machine,
    config: Config,
    mut target: JoinTarget,
    user: &impl User,
) -> Result<(Config, Option<String>), Failure> {
    let new = NewNode::again(&machine.config, config);
    let new = new.map_err(|error| machine.refused(error))?;
    let (tls, data_dir) = (&new.config().tls, &new.config().data_dir);
    // The same key has the same secret, so a repeated request finds its invitation.
    let hash = Sha256::of(new.key().map_err(refused)?.pem());
    if new.config().has_ticket {
        // The cluster is about to replace the certificate in the ticket.
        ticket::save(&machine.config, data_dir).map_err(refused)?;
    }
    target
        .secret
        .copy_from_slice(hash.as_bytes().split_at(SECRET_BYTES).0);
    let greeted = greet_again(&mut target, &tls.cert, [tls.key.as_path(), new.key_file()]).await?;
    enrol_here(machine, new, &target, greeted, user).await
}

/// Whether the certificate in this file has ended, by the clock of this machine.
pub(crate) fn has_ended(path: &Path) -> bool {
    let own = read_certificates(path).ok();
    let own = own.and_then(|chain| Certificate::parse(chain.first()?).ok());
    own.is_some_and(|own| own.not_after < SystemClock.now())
}

/// Has the cluster admit this machine as a node, and writes its files. Returns the configuration of the node, and the name
/// that it wanted if another node has that name.
async fn enrol_here(
    machine: &Machine,
    new: NewNode,
    target: &JoinTarget,
    greeted: Greeted,
    user: &impl User,
) -> Result<(Config, Option<String>), Failure> {
    let key = new.key().map_err(refused)?;
    let administrator = if machine.writes_client {
        machine.client.key()?
    } else {
        OwnKey::generate().map_err(|cause| Failure::of(reasons::RANDOM, chain(&cause)))?
    };
    let (environment, config) = (Environment::real(), new.config());
    // The cluster tries the address before it admits the node.
    let port = OpenPort::new(&environment, &config.listen).await?;
    let cluster = greeted.cluster;
    let applicant = Applicant {
        key: &key,
        name: &config.name,
        node: Some(join::NewNode {
            address: config.peer_address(),
            newest_format: environment.newest_format,
            administrator: &administrator,
        }),
    };
    let enrolled = enrol(target, greeted, &applicant).await;
    port.close().await;
    let enrolled = enrolled?;
    let member = member(cluster, &enrolled)?;
    let authorities = &enrolled.authorities;
    new.certify(&enrolled.certificate, authorities)
        .map_err(refused)?;
    // The client tries this node first, because it is the nearest.
    let own = member.members.iter().filter(|one| one.id == member.id);
    let others = member.members.iter().filter(|one| one.id != member.id);
    let nodes = own.chain(others).map(|one| one.address.clone());
    let certificate = &enrolled.administrator_certificate;
    if machine.writes_client {
        write_client(machine, nodes, certificate, authorities, user)?;
    }
    let wanted = new.config().name.clone();
    let config = new.finish(&member).map_err(refused)?;
    let taken = is_taken(&wanted, &config.name).then_some(wanted);
    Ok((config, taken))
}

/// Writes the files of the administrator, and says so if a configuration that the user has made got a new name.
pub(super) fn write_client(
    machine: &Machine,
    nodes: impl IntoIterator<Item = String>,
    certificate: &str,
    authorities: &str,
    user: &impl User,
) -> Result<(), Failure> {
    if let Some(renamed) = machine.client.write(nodes, certificate, authorities)? {
        let (config, renamed) = (machine.client.config(), renamed.display());
        let note = format!("the earlier {} is now {renamed}", config.display());
        user.note(&note);
    }
    Ok(())
}

/// Whether the cluster has added a number to the name that this machine wanted, because the name was taken.
fn is_taken(wanted: &str, name: &str) -> bool {
    let number = name.strip_prefix(wanted);
    let number = number.and_then(|rest| rest.strip_prefix('-'));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// The place of this node in its cluster.
fn member(cluster: ClusterId, enrolled: &Enrolled) -> Result<MemberFile, Failure> {
    let id = enrolled.identity.name.as_str().parse().ok();
    let no_id = || {
        Failure::of(
            reasons::MALFORMED_ANSWER,
            "the cluster gave this node no id",
        )
    };
    let is_node = enrolled.identity.role == Role::Node;
    let id: u64 = id.filter(|_| is_node).ok_or_else(no_id)?;
    let members = enrolled.members.iter();
    let members = members.map(|member| InitialMember {
        id: member.id,
        name: member.name.clone(),
        address: member.address.clone(),
    });
    Ok(MemberFile {
        cluster,
        id,
        stage: Stage::Joins,
        members: members.collect(),
    })
}

/// Starts the first node of a cluster.
pub(super) async fn start_first(
    machine: &Machine,
    setup: &Options,
    config: Config,
    restored: Option<Restored>,
    choice: Choice,
    user: &impl User,
) -> Result<Started, Failure> {
    let config = choice.set_site(machine, config, setup, user).await?;
    let origin = Origin {
        restored,
        choice,
        ..Origin::default()
    };
    start(machine, setup, &config, origin, user).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_whose_name_was_taken_is_told() {
        for (wanted, name, expected) in [
            ("openwrt", "openwrt-2", true),
            ("openwrt", "openwrt", false),
            // The invitation has another name.
            ("openwrt", "attic", false),
            ("openwrt", "openwrt-attic", false),
        ] {
            assert_eq!(is_taken(wanted, name), expected, "{wanted} {name}");
        }
    }
}

//! Finds the cluster with the files of this machine's node, and gets a certificate for root there.

use super::own_node::{config_path, load};
use client::client_files::{ClientFiles, unusable};
use client::join::{self, Greeted, JoinTarget, Known, greet};
use identity::issue::OwnKey;
use identity::join_token::SECRET_BYTES;
use identity::pem_files::{read_certificates, read_key};
use membership::join::{administrator, is_administrator};
use node_config::config::Config;
use node_config::data_dir::ticket_directory;
use node_config::image::system_directory;
use reports::failure::{Failure, chain, reasons};
use std::path::Path;

/// Gives root a new certificate if its node [has returned](has_returned). A failure is only logged: the next call reports a
/// refused certificate.
pub async fn follow_returned_node() {
    let path = config_path();
    let files = ClientFiles::new(system_directory());
    if has_returned(&path, &files)
        && let Err(failure) = Box::pin(certify_root(&path, &files)).await
    {
        tracing::info!(error = failure.message, "cannot get a certificate for root");
    }
}

/// Whether the node with the configuration at `path` keeps its data in memory, and has joined again with another id than the
/// one in root's certificate. It cannot write the `files` of root.
pub(crate) fn has_returned(path: &Path, files: &ClientFiles) -> bool {
    if !ticket_directory(path).exists() {
        return false;
    }
    let (Ok(config), Some(root)) = (load(path), files.identity()) else {
        return false;
    };
    is_administrator(&root) && administrator(&config.name, config.id) != Some(root)
}

/// Gets a new key and certificate for root on the node with the configuration at `path`.
pub(crate) async fn certify_root(path: &Path, files: &ClientFiles) -> Result<(), Failure> {
    let config = load(path)?;
    if config.stage.is_none() {
        return Err(Failure::usage(
            "a node that was set up manually has no client",
        ));
    }
    let mut target = rejoin_target(&config)?;
    target.addresses.insert(0, config.peer_address().to_owned());
    let greeted = greet_again(&mut target, &config.tls.cert, [config.tls.key.as_path(); 2]).await?;
    let key = OwnKey::generate().map_err(|cause| Failure::of(reasons::RANDOM, chain(&cause)))?;
    let issued = join::certify_root(&greeted, &key).await?;
    files.replace_key(&key)?;
    files.write(target.addresses, &issued.certificate, &issued.authorities)?;
    // The other nodes accept the key a moment after the leader.
    tokio::time::sleep(std::time::Duration::from_millis(300)).await;
    Ok(())
}

/// How a node finds the others of its cluster.
pub(crate) fn rejoin_target(config: &Config) -> Result<JoinTarget, Failure> {
    let tls = &config.tls;
    let read = |path: &Path| read_certificates(path).map_err(|error| unusable(path, &error));
    let mut authorities = read(&tls.ca)?;
    // `more_cas` also has replaced authorities. A node that has joined has all current ones in its CA file.
    let more = tls.more_cas.iter().filter(|_| config.stage.is_none());
    for path in more.filter(|path| path.exists()) {
        authorities.extend(read(path)?);
    }
    let formed = config
        .formed_cluster()
        .map_err(|error| Failure::of(reasons::SETUP, chain(&error)))?;
    let mut members = config.initial.clone();
    if let Some(formed) = formed {
        authorities.extend(formed.authorities);
        members.extend(formed.members);
    }
    let others = members.iter();
    let others = others.filter(|member| member.id != config.id);
    Ok(JoinTarget {
        addresses: others.map(|member| member.address.clone()).collect(),
        cluster: Known::Authorities(authorities),
        own: None,
        secret: [0; SECRET_BYTES],
    })
}

/// Finds the cluster with a certificate and the first of `keys` that fits, else without. An interrupted attempt may
/// have replaced the certificate, or had the old one revoked.
pub(crate) async fn greet_again(
    target: &mut JoinTarget,
    certificate: &Path,
    keys: [&Path; 2],
) -> Result<Greeted, Failure> {
    let mut refusal = None;
    for key in keys {
        let (Ok(chain), Ok(key)) = (read_certificates(certificate), read_key(key)) else {
            continue;
        };
        target.own = Some((chain, key));
        match greet(target).await {
            Ok(greeted) => return Ok(greeted),
            Err(failure) => refusal = refusal.or(Some(failure)),
        }
    }
    target.own = None;
    greet(target)
        .await
        .map_err(|failure| refusal.unwrap_or(failure))
}

#[cfg(test)]
mod tests {
    use super::*;
    use identity::pem_files::to_pem;
    use node_config::config::{FormedCluster, InitialMember};
    use rustls_pki_types::CertificateDer;
    use std::fs;

    #[test]
    fn a_node_finds_those_that_have_joined_its_cluster_without_its_data() {
        let dir = tempfile::tempdir().unwrap();
        let [by_hand, issuing] = [1, 2].map(|der| CertificateDer::from(vec![der]));
        fs::write(dir.path().join("ca.pem"), to_pem([&by_hand])).unwrap();
        let text = r#"
            [node]
            name = "attic"
            data_dir = "data"
            [hosts]
            path = "hosts"
            [cluster]
            id = "01JD8Q0000000000000000000A"
            initial = [{ id = 1, name = "attic", address = "attic:50051" }]
            [tls]
            cert = "cert.pem"
            key = "key.pem"
            ca = "ca.pem"
        "#;
        let config = Config::parse(text, &dir.path().join("node.toml"), |_| None).unwrap();
        let member = |id, name: &str| InitialMember {
            id,
            name: name.to_owned(),
            address: format!("{name}:50051"),
        };
        let formed = FormedCluster {
            members: vec![member(1, "attic"), member(41, "cellar")],
            authorities: vec![by_hand, issuing.clone()],
        };
        let record = config.record.as_ref().unwrap();
        formed.write(record, config.cluster).unwrap();
        let target = rejoin_target(&config).unwrap();
        assert_eq!(target.addresses, ["cellar:50051"]);
        let Known::Authorities(known) = target.cluster else {
            panic!("a node has no invitation");
        };
        assert!(known.contains(&issuing));
    }
}

//! Runs `cluster join`: with the invitation of a client it writes a `client.toml`, with that of a node it sets up a
//! node.

use super::prompt;
use crate::args::cluster::{Join, SetupArgs};
use client::client_files::{ClientFiles, absolute};
use client::join::{Applicant, JoinTarget, enrol, greet};
use client::joined::Joined;
use client::output::Output;
use client::settings::usual_directory;
use client::signals::Interrupt;
use identity::join_token::{InvalidJoinToken, Invitee, JoinToken};
use reports::existing::{Existing, Unchanged, WithChanged};
use reports::failure::{Failure, reasons};
use std::env;
use std::io::{self, IsTerminal as _};
use std::path::PathBuf;

pub(super) async fn run(arguments: Join, output: &Output) -> Result<(), Failure> {
    let Join {
        invitation,
        mode,
        setup,
    } = arguments;
    let token = match invitation.join(" ").as_str() {
        "-" => ask().await?,
        _ if invitation.is_empty() => ask().await?,
        typed => typed.parse(),
    };
    let token = token.map_err(|cause| Failure::of(reasons::INVITATION, cause))?;
    match token.invitee() {
        Invitee::Client if mode.witness || mode.in_memory => Err(Failure::usage(
            "--witness and --in-memory are for a node, and this invitation is for a client",
        )),
        #[cfg(feature = "node")]
        invitee if invitee != Invitee::Client || setup.node.refused_for_client().is_some() => {
            super::own_node::join(setup, &token, mode, output).await
        }
        Invitee::Client => join(&setup, &token, output).await,
        Invitee::Node | Invitee::Witness => Err(Failure::of(
            reasons::NEEDS_NODE,
            "this invitation is for a node, and this binary has only the client",
        )),
    }
}

/// Reads the invitation from standard input. A terminal or a message may have wrapped it, so it may come in several
/// lines. In a pipe, other lines may come first, as in the output of `cluster invite`.
async fn ask() -> Result<Result<JoinToken, InvalidJoinToken>, Failure> {
    let (mut interrupt, is_terminal) = (Interrupt::watch(), io::stdin().is_terminal());
    let mut question =
        "Paste the invitation that `router-hosts invite` prints on a machine of the cluster: ";
    let (mut text, mut parsed) = (String::new(), Err(InvalidJoinToken::NotAToken));
    for _ in 0..LINES_MAX {
        let line = prompt::line(question, &mut interrupt).await?;
        if line.is_empty() || (is_terminal && line.trim().is_empty()) {
            break;
        }
        text += &line;
        parsed = text.parse();
        match parsed {
            Err(InvalidJoinToken::NotAToken) if !is_terminal => text.clear(),
            _ if text.contains(" --") => {
                return Err(Failure::usage(
                    "this command has options: add them to `router-hosts join`, and paste only the invitation",
                ));
            }
            Err(InvalidJoinToken::Truncated) => question = "Its end is missing. Paste the rest: ",
            _ => break,
        }
    }
    Ok(parsed)
}

/// Lines of standard input that are searched for an invitation.
const LINES_MAX: usize = 100;

/// Whether this client has joined a cluster, and its access has ended.
async fn has_lost_access(files: &ClientFiles) -> bool {
    let is_refused = |failure: Failure| failure.is_end_of_access();
    files.are_in_use()
        && (!files.are_complete() || files.status(Vec::new(), None).await.is_err_and(is_refused))
}

/// Joins as a client.
async fn join(setup: &SetupArgs, token: &JoinToken, output: &Output) -> Result<(), Failure> {
    let files = ClientFiles::new(client_directory(setup)?);
    let config = files.config();
    if config.exists() && !has_lost_access(&files).await {
        if setup.if_not_exists {
            return output.report(&existing(&files, setup, token).await?);
        }
        let message = format!("{} exists already", config.display());
        return Err(Failure::of(reasons::CLIENT_EXISTS, message));
    }
    let target = JoinTarget::from(token);
    let greeted = greet(&target).await?;
    if config.exists() {
        files.discard_certificate()?;
    }
    let key = files.key()?;
    let applicant = Applicant {
        key: &key,
        name: &setup.name.clone().unwrap_or_else(host_name),
        node: None,
    };
    let enrolled = enrol(&target, greeted, &applicant).await?;
    let first_node = enrolled.members.first();
    let advice = first_node.and_then(|node| files.advice_for_earlier_cli(&node.address));
    let nodes = enrolled.members.into_iter().map(|member| member.address);
    files.write(nodes, &enrolled.certificate, &enrolled.authorities)?;
    if let Some(advice) = advice {
        output.note(&advice);
    }
    output.report(&WithChanged::created(Joined {
        identity: enrolled.identity.to_string(),
        name: enrolled.name,
        client: config,
        finds_client: setup.dir.is_none(),
        ..Joined::default()
    }))
}

/// The client that has `files`. Fails unless it has the wanted name, and access to the cluster of the invitation.
async fn existing(
    files: &ClientFiles,
    setup: &SetupArgs,
    token: &JoinToken,
) -> Result<Unchanged<Joined>, Failure> {
    let config = files.config();
    let Some(identity) = files.identity() else {
        let message = format!(
            "{} exists, and no invitation has created it",
            config.display()
        );
        return Err(Failure::of(reasons::CLIENT_EXISTS, message));
    };
    let cluster = files.status(Vec::new(), None).await?.cluster_id;
    let greeted = greet(&JoinTarget::from(token)).await?;
    let mut existing = Existing::new(format!("the client {identity}"));
    existing.compare("cluster", [cluster], [greeted.cluster]);
    existing.compare_given("name", Some(identity.name.as_str()), setup.name.as_ref());
    let report = Joined {
        identity: identity.to_string(),
        name: identity.name.as_str().to_owned(),
        client: config,
        ..Joined::default()
    };
    existing.unchanged(report, "name another directory with --dir")
}

fn client_directory(setup: &SetupArgs) -> Result<PathBuf, Failure> {
    if let Some(directory) = &setup.dir {
        return absolute(directory);
    }
    let variable = |name: &str| env::var(name).ok().filter(|value| !value.is_empty());
    let directory = usual_directory(&variable);
    directory.ok_or_else(|| Failure::usage("HOME is not set: name a directory with --dir"))
}

/// The name that this machine wants if none is typed: the first part of its host name.
pub(super) fn host_name() -> String {
    short(&rustix::system::uname().nodename().to_string_lossy())
}

/// The first part of a host name, without characters that a certificate cannot have.
fn short(host: &str) -> String {
    let first = host.split('.').next().unwrap_or_default();
    let plain = |c: &char| c.is_ascii_alphanumeric() || *c == '-';
    let name: String = first.chars().filter(plain).take(NAME_CHARS_MAX).collect();
    match name.is_empty() {
        true => "node".to_owned(),
        false => name,
    }
}

/// Characters of a label in the domain name system.
const NAME_CHARS_MAX: usize = 63;

#[cfg(test)]
mod tests {
    use super::short;

    #[test]
    fn a_host_name_becomes_a_short_name() {
        for (host, name) in [
            ("attic", "attic"),
            ("attic.lan", "attic"),
            ("alice's-laptop", "alices-laptop"),
            ("dachböden", "dachbden"),
            ("", "node"),
            (".", "node"),
        ] {
            assert_eq!(short(host), name, "{host}");
        }
    }
}

//! Runs `cluster join`: with the invitation of a client it writes a `client.toml`, with that of a node it sets up a
//! node.

#[cfg(feature = "node")]
use super::new_node;
use super::prompt;
use crate::args::cluster::{NodeMode, SetupArgs};
use crate::output::Joined;
use client::client_files::ClientFiles;
use client::failure::{Failure, escaped, reasons};
use client::join::{Applicant, JoinTarget, enrol, greet};
use client::output::Output;
use client::settings::usual_directory;
use client::signals::Interrupt;
use identity::join_token::{InvalidJoinToken, Invitee, JoinToken};
use std::env;
use std::path::{Path, PathBuf};

pub(super) async fn run(
    invitation: Option<&str>,
    mode: NodeMode,
    setup: &SetupArgs,
    output: &Output,
) -> Result<(), Failure> {
    let token = match invitation {
        Some(typed) => parse(typed),
        None => ask().await?,
    };
    let token = token.map_err(|cause| Failure::of(reasons::INVITATION, cause))?;
    match token.invitee() {
        Invitee::Client if mode.witness || mode.in_memory => Err(Failure::usage(
            "--witness and --in-memory are for a node, and this invitation is for a client",
        )),
        #[cfg(feature = "node")]
        Invitee::Client if setup.vote.is_some() => Err(Failure::usage(
            "--vote is for a node, and this invitation is for a client",
        )),
        Invitee::Client => join(setup, &token, output).await,
        #[cfg(feature = "node")]
        invitee => {
            let witness = mode.witness || invitee == Invitee::Witness;
            new_node::join(setup, &token, NodeMode { witness, ..mode }, output).await
        }
        #[cfg(not(feature = "node"))]
        Invitee::Node | Invitee::Witness => Err(Failure::of(
            reasons::NEEDS_NODE,
            "this invitation is for a node, and this program has only the client",
        )),
    }
}

/// Asks for the invitation. A terminal or a message may have wrapped it, so it may come in several lines.
async fn ask() -> Result<Result<JoinToken, InvalidJoinToken>, Failure> {
    let mut interrupt = Interrupt::watch();
    let question = "Paste the invitation that `router-hosts cluster invite` prints on a node: ";
    let mut text = prompt::line(question, &mut interrupt).await?;
    if text.contains(" --") {
        return Err(Failure::usage(
            "this command has options: run it as it is, instead of `router-hosts cluster join`",
        ));
    }
    loop {
        let parsed = parse(&text);
        if parsed != Err(InvalidJoinToken::Truncated) {
            return Ok(parsed);
        }
        let rest = prompt::line("Its end is missing. Paste the rest: ", &mut interrupt).await?;
        if rest.trim().is_empty() {
            return Ok(parsed);
        }
        text += &rest;
    }
}

/// Reads an invitation, also from the whole command that `cluster invite` prints.
fn parse(typed: &str) -> Result<JoinToken, InvalidJoinToken> {
    let typed = typed.trim();
    let token = typed.strip_prefix("router-hosts cluster join");
    token.unwrap_or(typed).parse()
}

/// Joins as a client.
async fn join(setup: &SetupArgs, token: &JoinToken, output: &Output) -> Result<(), Failure> {
    let files = ClientFiles::new(client_directory(setup)?);
    let config = files.config();
    if config.exists() {
        let message = format!("{} exists already", config.display());
        return Err(Failure::of(reasons::CLIENT_EXISTS, message));
    }
    let target = JoinTarget::from(token);
    let greeted = greet(&target).await?;
    let key = files.key()?;
    let applicant = Applicant {
        key: &key,
        name: &name(setup),
        node: None,
    };
    let enrolled = enrol(&target, greeted, &applicant).await?;
    let nodes = enrolled.members.into_iter().map(|member| member.address);
    files.write(nodes, &enrolled.certificate, &enrolled.authorities)?;
    output.report(&Joined {
        identity: enrolled.identity.to_string(),
        name: enrolled.name,
        taken: None,
        client: config,
        config: None,
        finds_client: setup.dir.is_none(),
        is_running: false,
        hosts: None,
        nodes: 0,
        has_vote_folder: false,
        next: None,
    })
}

fn client_directory(setup: &SetupArgs) -> Result<PathBuf, Failure> {
    if let Some(directory) = &setup.dir {
        return absolute(directory);
    }
    let variable = |name: &str| env::var(name).ok().filter(|value| !value.is_empty());
    let directory = usual_directory(&variable);
    directory.ok_or_else(|| Failure::usage("HOME is not set: name a directory with --dir"))
}

/// The path from the root, which also is valid in another directory.
pub(super) fn absolute(path: &Path) -> Result<PathBuf, Failure> {
    std::path::absolute(path).map_err(|cause| {
        let path = escaped(&path.to_string_lossy());
        Failure::usage(format!("cannot use the directory {path}: {cause}"))
    })
}

/// The name that this machine wants: the first part of its host name, if none is typed.
pub(super) fn name(setup: &SetupArgs) -> String {
    setup.name.clone().unwrap_or_else(|| {
        let host = rustix::system::uname();
        short(&host.nodename().to_string_lossy())
    })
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

//! Starts a cluster: files, certificates, processes, and the first import.

use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd as _;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;

use identity::clock::{Clock, SystemClock};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use super::cluster::{self, ClusterClient};
use super::failure::{exit_failure, io_failure};
use super::faults::FaultRunner;
use super::faults::flags::FaultFlags;
use super::layout::{ClusterOptions, Layout, Member, Opened};
use super::links::Links;
use super::nodes::Nodes;
use super::{DevOptions, OTHER_CLUSTERS, WhenReady, certificates, ports};
use crate::output::FileComparison;
use client::output::Output;
use reports::failure::{Exit, Failure, reasons};

/// Prepares everything that the nodes need before they start: files, ports, certificates.
pub(crate) async fn prepare_files(
    root: &Path,
    options: ClusterOptions,
    output: &Output,
) -> Result<Layout, Failure> {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let dir = root.display();
    let layout = match Layout::open(root, options, &*clock)? {
        Opened::New(layout) => {
            let count = layout.members().len();
            output.note(&format!("dev: new cluster in {dir}, nodes: {count}"));
            layout
        }
        Opened::Again(layout) => {
            output.note(&format!("dev: continuing with the cluster in {dir}"));
            let members = layout.members().iter();
            let addresses: Vec<_> = members.map(|member| &*member.address).collect();
            ports::until_free(&addresses).await;
            layout
        }
    };
    let issued = certificates::ensure(&layout, &clock)?;
    if !issued.is_empty() {
        output.note(&format!(
            "dev: issued certificates to {}",
            issued.join(", ")
        ));
    }
    Ok(layout)
}

/// Creates the nodes without starting them. With `chaos`, also the links between them and the fault flags.
pub(crate) async fn create_nodes(
    layout: &Layout,
    chaos: bool,
    output: &Output,
) -> Result<(Nodes, Option<Links>), Failure> {
    layout.set_hook(chaos)?;
    let nodes = Nodes::new(layout);
    if !chaos {
        return Ok((nodes, None));
    }
    let cannot = |cause| {
        io_failure(
            reasons::LINKS,
            "cannot create links between the nodes",
            &cause,
        )
    };
    let members = layout.members();
    let parsed = members.iter().map(|member| member.address.parse());
    let addresses: Result<Vec<SocketAddr>, _> = parsed.collect();
    let addresses = addresses.map_err(|cause| cannot(io::Error::other(cause)))?;
    let links = Links::open(&addresses).await.map_err(cannot)?;
    let mut flags = Vec::new();
    for (index, member) in members.iter().enumerate() {
        let redirects: Vec<_> = links
            .redirects(index)
            .filter_map(|(to, way)| Some((members.get(to)?.address.clone(), way.to_string())))
            .collect();
        flags.push(FaultFlags::create(&layout.node(member), &redirects).map_err(cannot)?);
    }
    output.note("dev: chaos: the nodes connect to each other through this process");
    Ok((nodes.with_flags(flags), Some(links)))
}

/// Starts the nodes, waits until they are a cluster, and imports the hosts file. Fails if a node exits meanwhile.
/// Returns the comparison of the hosts files, if the options ask for one.
pub(crate) async fn start_nodes(
    runner: &mut FaultRunner,
    layout: &Layout,
    options: &DevOptions,
    output: &Output,
) -> Result<Option<FileComparison>, Failure> {
    let FaultRunner {
        nodes,
        cluster,
        program,
        ..
    } = runner;
    nodes.start(program).await?;
    for Member { name, address, .. } in layout.members() {
        output.note(&format!("dev: {name} serves {address}"));
    }
    tokio::select! {
        settled = form_cluster(cluster, program, layout, options, output) => settled,
        index = nodes.next_exit() => {
            let end = nodes.get(index).and_then(exit_failure);
            Err(end.unwrap_or_else(|| Failure::of(reasons::NODE_ENDED, "a node exited")))
        }
    }
}

/// Waits until the nodes are a cluster, and imports the hosts file of the options.
async fn form_cluster(
    cluster: &ClusterClient,
    program: &Path,
    layout: &Layout,
    options: &DevOptions,
    output: &Output,
) -> Result<Option<FileComparison>, Failure> {
    let status = cluster.until_ready(layout).await?;
    let leader = cluster::leader(&status);
    if let Some(leader) = leader {
        output.note(&format!(
            "dev: {} leads in term {}",
            leader.name, leader.term
        ));
    }
    if let Some(file) = &options.import {
        // Imports through a follower, to test forwarding to the leader as well. A single node is the leader.
        let mut members = layout.members().iter();
        let follower = members.find(|member| Some(member.id) != leader.map(|leader| leader.id));
        if let Some(Member { name, address, .. }) = follower.or(layout.members().first()) {
            output.note(&format!("dev: importing {} through {name}", file.display()));
            import(program, layout, address, file).await?;
        }
    }
    if options.import.is_none() && !matches!(options.then, WhenReady::Once) {
        return Ok(None);
    }
    let copies = FileComparison::of(cluster.until_published(layout).await?);
    if is_failure(&copies, options.import.is_some()) {
        output.report(&copies)?;
        return Err(Failure::of(reasons::NOT_EQUAL, copies.verdict()));
    }
    Ok(Some(copies))
}

/// Runs `host import` as a user would. Its output goes to standard error, because standard output is for the report of
/// `dev`.
async fn import(program: &Path, layout: &Layout, server: &str, file: &Path) -> Result<(), Failure> {
    let cannot = |cause| io_failure(reasons::IMPORT, "cannot run the import", &cause);
    let stderr = io::stderr().as_fd().try_clone_to_owned().map_err(cannot)?;
    let status = own_command(program, layout)
        .args(["--server", server, "--format", "table"])
        .args(["host", "import", "--wait=published", "--"])
        .arg(file)
        .stdout(Stdio::from(stderr))
        .status()
        .await
        .map_err(cannot)?;
    if status.success() {
        return Ok(());
    }
    let message = format!("{} was not imported", file.display());
    Err(Failure {
        exit: exit_of(status),
        ..Failure::of(reasons::IMPORT, message)
    })
}

/// This program as a client of the cluster, whatever the environment selects.
pub(super) fn own_command(program: &Path, layout: &Layout) -> Command {
    let mut command = Command::new(program);
    for name in OTHER_CLUSTERS {
        command.env_remove(name);
    }
    command.env_remove("ROUTER_HOSTS_FORMAT");
    command.arg("--config").arg(layout.client_config());
    command.kill_on_drop(true);
    command
}

/// Runs a command of [`own_command`] with this input. If it fails, the error is its message.
pub(super) async fn run_silently(command: &mut Command, input: &str) -> io::Result<()> {
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        // Otherwise Ctrl-C would fail the command before `dev` sees the signal.
        .process_group(0);
    let mut child = command.spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin.write_all(input.as_bytes()).await?;
    }
    let ended = child.wait_with_output().await?;
    if ended.status.success() {
        return Ok(());
    }
    let message = String::from_utf8_lossy(&ended.stderr);
    Err(io::Error::other(message.trim_end()))
}

/// The exit status of the client, used for `dev` as well.
fn exit_of(status: ExitStatus) -> Exit {
    let known = [
        Exit::Usage,
        Exit::Conflict,
        Exit::NotFound,
        Exit::Unavailable,
        Exit::NotPermitted,
        Exit::OutcomeUnknown,
    ];
    let same = known
        .into_iter()
        .find(|exit| status.code() == Some(*exit as i32));
    same.unwrap_or(Exit::Failed)
}

/// Whether the files differ. Missing files are a failure only after an import: without one, nothing was written.
fn is_failure(copies: &FileComparison, imported: bool) -> bool {
    let none = copies.files.iter().all(|copy| copy.sha256.is_none());
    !copies.equal && (imported || !none)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::NodeFile;
    use std::os::unix::process::ExitStatusExt as _;
    use std::path::PathBuf;

    fn copies(hashes: &[Option<&str>]) -> FileComparison {
        let copy = |hash: &Option<&str>| NodeFile {
            node: "n".to_owned(),
            site: None,
            revision: 1,
            sha256: hash.map(str::to_owned),
            path: PathBuf::from("hosts"),
        };
        FileComparison::of(hashes.iter().map(copy).collect())
    }

    #[test]
    fn files_that_differ_are_a_failure() {
        for imported in [true, false] {
            assert!(!is_failure(&copies(&[Some("a"), Some("a")]), imported));
            assert!(is_failure(&copies(&[Some("a"), Some("b")]), imported));
            assert!(is_failure(&copies(&[Some("a"), None]), imported));
            assert_eq!(is_failure(&copies(&[None, None]), imported), imported);
        }
    }

    #[test]
    fn a_failed_import_has_the_status_of_the_client() {
        for (code, exit) in [(1, 1), (2, 2), (3, 3), (5, 5), (7, 7), (64, 1), (101, 1)] {
            assert_eq!(
                exit_of(ExitStatus::from_raw(code << 8)) as u8,
                exit,
                "{code}"
            );
        }
        assert_eq!(exit_of(ExitStatus::from_raw(9)), Exit::Failed);
    }
}

//! A shell of root on a router with a copy, through one login of the user's own SSH client.

use crate::receiver::{listen, log_in, login_failure, variable};
use crate::shell_reply::{self, ShellReply};
use proto::cluster::Router;
use proto::convert::router_address;
use reports::failure::{Failure, reasons};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Child;
use tokio::sync::Mutex;
use tokio::time::timeout;

/// Runs the functions of `crates/cli/receiver/edit.sh`. The login ends with this value.
pub(super) struct RouterShell {
    pub(super) name: String,
    /// Where the router answers DNS queries.
    pub(super) address: SocketAddr,
    pub(super) is_openwrt: bool,
    port: u16,
    user: String,
    client: Mutex<Child>,
}

impl RouterShell {
    /// Logs in with the port and the user of `router add`. The SSH client asks its questions on the terminal.
    /// An `earlier_login` that is still open is used instead.
    pub(super) async fn open(
        router: &Router,
        mut earlier_login: Option<Child>,
    ) -> Result<Self, Failure> {
        let (Some(address), Ok(port)) = (
            router_address(&router.address),
            u16::try_from(router.ssh_port),
        ) else {
            let message = "the node has answered no address or port of a router";
            return Err(Failure::of(reasons::MALFORMED_ANSWER, message));
        };
        let client = match earlier_login.take_if(is_open) {
            Some(client) => client,
            None => log_in(address.ip(), port, &router.user).map_err(|failure| {
                failure.hint("install an SSH client, and run the command again")
            })?,
        };
        let shell = Self::of_login(router, address, port, &router.user, client);
        shell.send_functions().await?;
        shell
            .run("change the settings", &["require_receiver"])
            .await?;
        Ok(shell)
    }

    /// Uses a login that is open. Commands need [`Self::send_functions`] first.
    pub(super) fn of_login(
        router: &Router,
        address: SocketAddr,
        port: u16,
        user: &str,
        client: Child,
    ) -> Self {
        Self {
            name: router.name.clone(),
            address,
            is_openwrt: super::kind_of_copy(router) == Some(hosts::trust::RouterKind::OpenWrt),
            port,
            user: user.to_owned(),
            client: Mutex::new(client),
        }
    }

    /// Gives the login back without ending it.
    #[cfg(feature = "node")]
    pub(super) fn into_login(self) -> Child {
        self.client.into_inner()
    }

    /// The content of a text file; empty if there is no such file.
    pub(super) async fn read(&self, path: &str) -> Result<String, Failure> {
        self.run(&format!("read {path}"), &["show_files", path])
            .await
    }

    /// Replaces a file completely or not at all, and keeps its owner and mode.
    pub(super) async fn write(&self, path: &str, text: &str) -> Result<(), Failure> {
        self.run(&format!("write {path}"), &["replace_file", path, text])
            .await
            .map(drop)
    }

    /// Runs one command, and returns its output. `action` follows "cannot" in a failure.
    pub(super) async fn run(&self, action: &str, words: &[&str]) -> Result<String, Failure> {
        let printed = self.run_for_bytes(action, words).await?;
        String::from_utf8(printed).map_err(|_| self.failure(action, "the text is not in UTF-8"))
    }

    pub(super) async fn run_for_bytes(
        &self,
        action: &str,
        words: &[&str],
    ) -> Result<Vec<u8>, Failure> {
        let quoted: Vec<_> = words
            .iter()
            .map(|word| format!("'{}'", word.replace('\'', r"'\''")))
            .collect();
        let command = format!("({}) </dev/null 2>&1", quoted.join(" "));
        self.log_in_if_ended().await?;
        match self.exchange(&command, COMMAND_TIME).await? {
            ShellReply::Output(printed) => Ok(printed),
            ShellReply::Failed(why) => Err(self.failure(action, &why)),
        }
    }

    pub(super) fn failure(&self, action: &str, why: &str) -> Failure {
        let message = format!("cannot {action} on the router {}: {why}", self.name);
        Failure::of(reasons::ROUTER_UNSUITABLE, message)
            .hint("correct that, then run the command again")
    }

    pub(super) async fn send_functions(&self) -> Result<(), Failure> {
        let functions = format!(
            "{}{}eval \"$setup\"; eval \"$edit\"; until_unlocked",
            variable("setup", include_str!("../../../receiver/setup.sh")),
            variable("edit", include_str!("../../../receiver/edit.sh")),
        );
        self.exchange(&functions, LOGIN_TIME).await.map(drop)
    }

    /// Ctrl-C also ends the SSH client, and the rollback after it needs the router.
    async fn log_in_if_ended(&self) -> Result<(), Failure> {
        let mut client = self.client.lock().await;
        if is_open(&mut client) {
            return Ok(());
        }
        *client = log_in(self.address.ip(), self.port, &self.user)?;
        drop(client);
        self.send_functions().await
    }

    /// Sends a command, and reads its reply. A shell runs no braces that it has received only in part.
    async fn exchange(&self, command: &str, limit: Duration) -> Result<ShellReply, Failure> {
        // New marks for each command skip the output of the login, and that of a command whose wait was cancelled.
        let mark =
            getrandom::u64().map_err(|cause| self.failure("run a command", &cause.to_string()))?;
        let request = format!(
            "{{ echo {mark}-begin; {command} && echo {mark}-ok || echo {mark}-failed; }}\n"
        );

        let mut client = self.client.lock().await;
        let Child {
            stdin,
            stdout,
            stderr,
            ..
        } = &mut *client;
        let talk = async {
            stdin.as_mut()?.write_all(request.as_bytes()).await.ok()?;
            let mut output = stdout.as_mut()?.take(REPLY_BYTES_MAX);
            let mut received = Vec::new();
            while output.read_buf(&mut received).await.ok()? > 0 {
                if let Some(reply) = shell_reply::parse(&received, mark) {
                    return Some(reply);
                }
            }
            None
        };
        let mut said = Vec::new();
        let ended = tokio::select! {
            ended = timeout(limit, talk) => ended,
            () = async { listen(stderr.as_mut(), &mut said).await; std::future::pending().await } => Ok(None),
        };

        match ended {
            Ok(Some(reply)) => Ok(reply),
            Ok(None) => {
                drop(stdin.take());
                _ = timeout(END_TIME, listen(stderr.as_mut(), &mut said)).await;
                let said = String::from_utf8_lossy(&said);
                let ip = self.address.ip();
                Err(
                    login_failure(&said, ip, self.port, &self.user).hint(format!(
                        "make `ssh -p {} {}@{ip}` work for this user, then run the command again",
                        self.port, self.user
                    )),
                )
            }
            Err(_) => {
                // The shell may have a part of this request, so the next one needs a new login.
                drop(stdin.take());
                let message = format!(
                    "the router {} has not replied over SSH within {limit:?}",
                    self.name
                );
                Err(Failure::of(reasons::SSH_FAILED, message))
            }
        }
    }
}

fn is_open(client: &mut Child) -> bool {
    client.stdin.is_some() && matches!(client.try_wait(), Ok(None))
}

/// The user may have to look for a password.
const LOGIN_TIME: Duration = Duration::from_mins(10);
const COMMAND_TIME: Duration = Duration::from_mins(2);

/// The time for the last words of an SSH client that has lost its connection.
const END_TIME: Duration = Duration::from_secs(2);

const REPLY_BYTES_MAX: u64 = 32 << 20;

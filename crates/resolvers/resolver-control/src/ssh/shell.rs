//! A shell of root on a router with a copy, through one login of the user's own SSH client.

use super::reply::{self, ShellReply};
use super::{Destination, variable};
use crate::Target;
use reports::failure::{Failure, reasons};
use std::path::Path;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Child;
use tokio::sync::Mutex;
use tokio::time::timeout;

/// Runs the functions of `crates/resolvers/resolver-control/receiver/edit.sh`. The login ends with this value.
pub struct RouterShell {
    pub router: Destination,
    client: Mutex<Child>,
}

impl RouterShell {
    /// Logs in. The SSH client asks its questions on the terminal.
    /// An `earlier_login` that is still open is used instead.
    pub async fn open(
        router: Destination,
        mut earlier_login: Option<Child>,
    ) -> Result<Self, Failure> {
        let client = match earlier_login.take_if(is_open) {
            Some(client) => client,
            None => router.log_in().map_err(|failure| {
                failure.hint("install an SSH client, and run the command again")
            })?,
        };
        let shell = Self::of_login(router, client);
        shell.send_functions().await?;
        shell
            .run("change the settings", &["require_receiver"])
            .await?;
        Ok(shell)
    }

    /// Uses a login that is open. Commands need [`Self::send_functions`] first.
    pub fn of_login(router: Destination, client: Child) -> Self {
        Self {
            router,
            client: Mutex::new(client),
        }
    }

    /// Gives the login back without ending it.
    pub fn into_login(self) -> Child {
        self.client.into_inner()
    }

    /// Runs one command, and returns its output. `action` follows "cannot" in a failure.
    pub async fn run(&self, action: &str, words: &[&str]) -> Result<String, Failure> {
        let printed = self.run_for_bytes(action, words).await?;
        String::from_utf8(printed).map_err(|_| self.failure(action, "the text is not in UTF-8"))
    }

    /// As [`Self::run`], for output in any encoding.
    pub async fn run_for_bytes(&self, action: &str, words: &[&str]) -> Result<Vec<u8>, Failure> {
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

    /// The file by which the owner of a router lets the cluster disable its entries.
    pub const ALLOW_EDITS_FILE: &str = "/etc/router-hosts-copy/allow-edits";

    /// Lets the cluster disable the router's own entries, or ends that (ADR 86). Allowing that also replaces an earlier receiver.
    pub async fn set_edits(&self, is_on: bool) -> Result<(), Failure> {
        let (action, function) = if is_on {
            ("allow edits", "allow_edits")
        } else {
            ("forbid edits", "forbid_edits")
        };
        self.run(action, &[function]).await.map(drop)
    }

    /// The failure of `action` on this router.
    pub fn failure(&self, action: &str, why: &str) -> Failure {
        let message = format!("cannot {action} on the router {}: {why}", self.router.name);
        Failure::of(reasons::ROUTER_UNSUITABLE, message)
            .hint("correct that, then run the command again")
    }

    /// Defines the functions, and waits for the last command of an interrupted login.
    pub async fn send_functions(&self) -> Result<(), Failure> {
        let functions = format!(
            "{}{}eval \"$setup\"; eval \"$edit\"; until_unlocked",
            super::receiver::scripts(),
            variable("edit", include_str!("../../receiver/edit.sh")),
        );
        self.exchange(&functions, LOGIN_TIME).await.map(drop)
    }

    /// Ctrl-C also ends the SSH client, and the rollback after it needs the router.
    async fn log_in_if_ended(&self) -> Result<(), Failure> {
        let mut client = self.client.lock().await;
        if is_open(&mut client) {
            return Ok(());
        }
        *client = self.router.log_in()?;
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
                if let Some(reply) = reply::parse(&received, mark) {
                    return Some(reply);
                }
            }
            None
        };
        let mut said = Vec::new();
        let ended = tokio::select! {
            ended = timeout(limit, talk) => ended,
            () = async { self.router.listen(stderr.as_mut(), &mut said).await; std::future::pending().await } => Ok(None),
        };

        match ended {
            Ok(Some(reply)) => Ok(reply),
            Ok(None) => {
                drop(stdin.take());
                _ = timeout(END_TIME, self.router.listen(stderr.as_mut(), &mut said)).await;
                let said = String::from_utf8_lossy(&said);
                let Destination { port, user, .. } = &self.router;
                let ip = self.router.address.ip();
                Err(self.router.login_failure(&said).hint(format!(
"make `ssh -p {port} {user}@{ip}` work for this user, then run the command again"
)))
            }
            Err(_) => {
                // The shell may have a part of this request, so the next one needs a new login.
                drop(stdin.take());
                let message = format!(
                    "the router {} has not replied over SSH within {limit:?}",
                    self.router.name
                );
                Err(Failure::of(reasons::SSH_FAILED, message))
            }
        }
    }
}

impl Target for RouterShell {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        let path = path.to_string_lossy();
        let printed = self
            .run(&format!("read {path}"), &["read_file", &path])
            .await?;
        Ok(printed.strip_prefix("exists\n").map(str::to_owned))
    }

    /// The copy loses the aliases that `text` has, because dnsmasq does not start with an alias twice.
    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        let path = path.to_string_lossy();
        let words: &[&str] = match text {
            Some(text) => &["replace_file", &path, text],
            None => &["remove_file", &path],
        };
        self.run(&format!("write {path}"), words).await.map(drop)
    }

    async fn refuse_pending_edits(&self, paths: &[String]) -> Result<(), Failure> {
        let mut words = vec!["refuse_pending_edits"];
        words.extend(paths.iter().map(String::as_str));
        self.run("change the settings", &words).await.map(drop)
    }

    /// On OpenWrt, this sees /etc/config/dhcp as it was at the last start.
    async fn check(&self) -> Result<(), Failure> {
        self.run("restart dnsmasq", &["check_settings"])
            .await
            .map(drop)
    }

    /// Also waits for the copy that fits the new settings, which can cause a further restart.
    async fn restart(&self) -> Result<(), Failure> {
        self.run("restart dnsmasq", &["restart_with_copy"])
            .await
            .map(drop)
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

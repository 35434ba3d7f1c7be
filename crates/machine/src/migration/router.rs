//! Runs `migrate --router`: gives the migration the settings of a router with a copy.

use super::leases::native_lease_file;
use super::{Entries, Migrate, Place, Unconnected};
use crate::User;
use client::router::{RouterSettings, destination, kind_of_copy};
use client::{Client, Observer};
use dns_compare::Server;
use hosts::Owner;
use migrate::entries::{Cluster, SettingsFile};
use proto::cluster::{Router, RouterCopy};
use reports::failure::{Failure, reasons};
use resolver_control::Target;
use resolver_control::ssh::RouterShell;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::process::Child;
use tokio::time::{Instant, sleep, timeout};

/// Migrates the entries of the router with this name or address, or undoes that.
pub async fn run(
    name: &str,
    arguments: Migrate,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let router = client.router(name).await?;
    if kind_of_copy(&router).is_none() {
        let message = format!(
            "the router {} has no copy of the names, so the command cannot log in to it",
            router.name
        );
        return Err(Failure::of(reasons::ROUTER_UNSUITABLE, message)
            .hint("export its settings, and run `router-hosts import FILE`"));
    }
    let place = RemoteResolver::open(&router, None, client, user).await?;
    let arguments = Migrate {
        router: Some(router.name),
        ..arguments
    };
    super::run(
        &place,
        client,
        &arguments,
        None,
        &journal_directory()?,
        user,
    )
    .await
}

/// Offers the migration of a router that `router add` has just given a copy.
pub(crate) async fn offer(
    place: &RemoteResolver<'_>,
    unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let name = Some(place.shell.router.name.clone());
    super::offer(
        place,
        client,
        name,
        unconnected,
        &journal_directory()?,
        user,
    )
    .await
}

/// Saves the answers of a router that has not got the names of the cluster yet.
pub async fn save_answers(shell: &RouterShell, user: &impl User) -> Unconnected {
    let entries = async {
        shell.send_functions().await?;
        Entries::of(&read_files(shell, user).await?, Cluster::default())
    };
    // The offer reads the settings again, and reports a failure. The shell's own time limit would end the login, and
    // with it the installation.
    let Ok(Ok(entries)) = timeout(READING_TIME, entries).await else {
        return Unconnected::default();
    };
    Unconnected::ask(server_of(shell), None, &entries, user).await
}

/// Any administrator can migrate a router, so the journal is beside the settings of this user.
fn journal_directory() -> Result<PathBuf, Failure> {
    if rustix::process::geteuid().is_root() {
        return Ok(super::own_directory());
    }
    let settings = client::settings::usual_directory(&|name| std::env::var(name).ok());
    let settings = settings.ok_or_else(|| {
        Failure::usage("there is no directory for the journal of the migration: set HOME")
    })?;
    Ok(settings.join("migration"))
}

/// The dnsmasq of a router with a copy, reached with SSH.
pub(crate) struct RemoteResolver<'a> {
    shell: RouterShell,
    /// What a node has reported; `None` if no node looks after the router.
    copy: Option<RouterCopy>,
    user: &'a dyn Observer,
}

impl<'a> RemoteResolver<'a> {
    pub(crate) async fn open(
        router: &Router,
        earlier_login: Option<Child>,
        client: &mut Client,
        user: &'a dyn Observer,
    ) -> Result<Self, Failure> {
        Ok(Self {
            shell: RouterShell::open(destination(router)?, earlier_login).await?,
            copy: reported_copy(&router.name, client).await?,
            user,
        })
    }

    /// See [`RouterShell::set_consent`].
    pub(crate) async fn set_consent(&self, is_on: bool) -> Result<(), Failure> {
        self.shell.set_consent(is_on).await
    }

    fn without_delivery(&self, what: &str) -> Failure {
        let message = format!("the router {} {what}", self.shell.router.name);
        Failure::of(reasons::ROUTER_UNCHECKED, message).hint(
            "correct the cause that `router-hosts router list` shows, then run the command again",
        )
    }
}

/// `router add` has connected the router, so a migration neither makes nor restores a connection.
impl Place for RemoteResolver<'_> {
    fn name(&self) -> String {
        format!("dnsmasq on {}", self.shell.router.name)
    }

    fn target(&self) -> Option<&impl Target> {
        Some(self)
    }

    fn owner(&self) -> Result<Option<Owner>, Failure> {
        Ok(Some(Owner::of_router(&self.shell.router.name)))
    }

    fn server(&self) -> Server {
        server_of(&self.shell)
    }

    fn forwards_records(&self) -> bool {
        false
    }

    async fn read(&self, cluster: Cluster<'_>) -> Result<Entries, Failure> {
        let Some(copy) = self.copy.as_ref().filter(|copy| copy.revision > 0) else {
            return Err(self.without_delivery("gets no names from a node"));
        };
        let cluster = Cluster {
            keeps_leases: copy.reservations.as_ref().is_none_or(|file| file.is_unread),
            keeps_records: !copy.takes_records,
            ..cluster
        };
        Entries::of(&self.settings_files().await?, cluster)
    }

    async fn settings_files(&self) -> Result<Vec<SettingsFile>, Failure> {
        read_files(&self.shell, self.user).await
    }

    async fn lease_file(&self) -> Result<Option<PathBuf>, Failure> {
        // Reading the entries has shown the notes.
        let settings = RouterSettings::read(&self.shell, &|_| ()).await?;
        Ok(native_lease_file(&settings.options))
    }

    async fn until_delivered(&self, client: &mut Client, revision: u64) -> Result<(), Failure> {
        let _spinner = self.user.spinner("waiting for the router's copy");
        let deadline = Instant::now() + DELIVERY_TIME;
        while Instant::now() < deadline {
            let report = client.router(&self.shell.router.name).await?.report;
            if report
                .and_then(|report| report.copy)
                .is_some_and(|copy| copy.revision >= revision)
            {
                return self
                    .shell
                    .run("wait for the records", &["until_records_arrive"])
                    .await
                    .map(drop);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(self.without_delivery(&format!(
            "has not got revision {revision} within {DELIVERY_TIME:?}"
        )))
    }
}

impl Target for RemoteResolver<'_> {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        self.shell.read(path).await
    }

    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        self.shell.write(path, text).await
    }

    async fn refuse_pending_edits(&self, paths: &[String]) -> Result<(), Failure> {
        self.shell.refuse_pending_edits(paths).await
    }

    /// The restart checks what can be checked. On OpenWrt, a migration edits /etc/config/dhcp, and the settings that a
    /// failed start has generated from it must not prevent the rollback.
    async fn check(&self) -> Result<(), Failure> {
        Ok(())
    }

    async fn restart(&self) -> Result<(), Failure> {
        let _spinner = self.user.spinner("restarting the router's dnsmasq");
        self.shell.restart().await
    }
}

const fn server_of(shell: &RouterShell) -> Server {
    Server {
        address: shell.router.address,
        rate_limit: None,
    }
}

async fn read_files(
    shell: &RouterShell,
    user: &dyn Observer,
) -> Result<Vec<SettingsFile>, Failure> {
    let settings = RouterSettings::read(shell, &|text| user.note(text)).await?;
    let mut files = Vec::from_iter(SettingsFile::of_naming_options(&settings.options));
    files.extend(settings.files);
    Ok(files)
}

/// The state of the copy. Right after `router add`, the report does not say yet that the router takes records.
async fn reported_copy(name: &str, client: &mut Client) -> Result<Option<RouterCopy>, Failure> {
    let deadline = Instant::now() + REPORT_TIME;
    loop {
        let copy = client
            .router(name)
            .await?
            .report
            .and_then(|report| report.copy);
        if copy.as_ref().is_some_and(|copy| copy.takes_records) || Instant::now() >= deadline {
            return Ok(copy);
        }
        sleep(POLL_INTERVAL).await;
    }
}

const READING_TIME: Duration = Duration::from_secs(10);
const REPORT_TIME: Duration = Duration::from_secs(8);
const DELIVERY_TIME: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

//! The answers of a resolver before a command connects it or shares its list, so that the command can name each changed one.

use super::local::LocalResolver;
use crate::User;
use client::router::RouterSettings;
use client::{Client, View};
use dns_compare::{Connecting, Questions, SavedAnswers, Server, Source};
use entries::{SettingsFile, own_rows};
use hosts::Address;
use reports::escape_controls;
use reports::failure::Failure;
use resolver_control::ssh::RouterShell;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::timeout;

/// A resolver before its connection. Asking cannot fail, because the command must go on: it then has nothing to compare.
#[derive(Default, Debug)]
pub struct Unconnected {
    /// `None` if the resolver has no entries, or has not answered.
    saved: Option<(Server, SavedAnswers)>,
    /// The domain that connecting gives the devices of its DHCP server, if they have none.
    dhcp_domain: Option<String>,
    /// The name of the machine in the line of /etc/hosts that has or had 127.0.1.1.
    own_name: Option<String>,
}

impl Unconnected {
    /// Asks the resolver beside the node at `address`.
    pub(crate) async fn ask_here(address: &str, user: &impl User) -> Self {
        let Some((resolver, files)) = entries_here() else {
            return Self::default();
        };
        let mut questions = questions_of(&files);
        let hosts = files.iter().find(|file| file.path == dnsmasq::SYSTEM_HOSTS);
        let own_line = hosts.and_then(|hosts| publish::own_name::find(&hosts.text));
        let own_name = own_line.map(|(_, name)| name.to_ascii_lowercase());
        if let Some(name) = &own_name {
            let own_address = address.parse().ok().map(|node: SocketAddr| node.ip());
            questions.add_machine(name, own_address);
        }
        Self {
            dhcp_domain: resolver.future_dhcp_domain(),
            own_name,
            ..Self::ask(resolver.as_server(), questions, user).await
        }
    }

    /// Asks a router that has not got the names of the cluster yet.
    pub async fn ask_router(shell: &RouterShell, user: &impl User) -> Self {
        let settings = async {
            shell.send_functions().await?;
            RouterSettings::read(shell, &|text| user.note(text)).await
        };
        // The node reports unreadable settings. The shell's own time limit would end the login, and with it the installation.
        let Ok(Ok(settings)) = timeout(ASKING_TIME, settings).await else {
            return Self::default();
        };
        let mut files = Vec::from_iter(SettingsFile::of_naming_options(&settings.options));
        files.extend(settings.files);
        if !has_entries(&files) {
            return Self::default();
        }
        let server = Server {
            address: shell.router.address,
            rate_limit: None,
        };
        Self::ask(server, questions_of(&files), user).await
    }

    pub(crate) async fn ask(server: Server, questions: Questions, user: &impl User) -> Self {
        let progress = user.progress("saving the answers");
        let asked = SavedAnswers::ask_briefly(server, questions, &progress);
        let Ok(Ok(answers)) = timeout(ASKING_TIME, asked).await else {
            return Self::default();
        };
        Self {
            saved: Some((server, answers)),
            ..Self::default()
        }
    }

    /// Whether the resolver has entries, and has answered for them.
    pub(crate) const fn has_answers(&self) -> bool {
        self.saved.is_some()
    }

    /// Asks again, and warns of each answer that has changed.
    pub(crate) async fn warn_of_changes(
        self,
        client: &mut Client,
        user: &impl User,
    ) -> Result<(), Failure> {
        let Some((server, mut answers)) = self.saved else {
            return Ok(());
        };
        answers.allow(Connecting {
            cluster_names: cluster_names(client).await?,
            dhcp_domain: self.dhcp_domain,
            own_name: self.own_name,
        });
        let progress = user.progress("comparing the answers");
        let comparison = answers.compare(server, &progress).await;
        drop(progress);
        for difference in &comparison.differences {
            user.warn(&escape_controls(&format!(
                "the setup has changed an answer: {difference}"
            )));
        }
        Ok(())
    }
}

/// Whether the resolver of this machine has entries that the cluster could follow. It needs no quorum.
pub(crate) fn has_entries_here() -> bool {
    entries_here().is_some()
}

/// That resolver and its files, if they have entries.
fn entries_here() -> Option<(LocalResolver, Vec<SettingsFile>)> {
    let resolver = LocalResolver::find().ok()?;
    match resolver.user_settings() {
        Ok(settings) => has_entries(&settings.files).then_some((resolver, settings.files)),
        Err(failure) => {
            tracing::info!(
                error = failure.message,
                "cannot read the entries of the resolver"
            );
            None
        }
    }
}

/// The follower reports files that are invalid.
fn has_entries(files: &[SettingsFile]) -> bool {
    own_rows(files).is_ok_and(|own| !own.rows.is_empty())
}

fn questions_of(files: &[SettingsFile]) -> Questions {
    let sources = files.iter().map(|file| Source {
        file: file.path.clone(),
        // The marker of a shared list comes and goes with the sharing.
        text: file.text.replace(pihole::rows::MARKER_NAME, ""),
    });
    Questions::of(&Vec::from_iter(sources))
}

/// The names that a resolver gets by its connection: those of hosts, records and leases, and their reverse names.
async fn cluster_names(client: &mut Client) -> Result<BTreeSet<String>, Failure> {
    let mut names = Vec::new();
    let (rows, _) = client.all_rows(View::default()).await?;
    for row in rows.iter().filter(|row| row.enabled) {
        let prefix = if row.name().wildcard { "*." } else { "" };
        names.extend(row.names().map(|name| format!("{prefix}{}", name.as_str())));
        if let Some(address) = row.address() {
            names.push(address.reverse_name());
        }
    }

    let leases = client.leases(None).await?.unwrap_or_default();
    for lease in leases.into_iter().filter(|lease| lease.used) {
        if let Ok(address) = lease.ip_address.parse() {
            names.push(Address::new(address).reverse_name());
        }
        names.extend(lease.name.split('.').next().map(str::to_owned));
        names.push(lease.name);
    }
    Ok(names.iter().map(|name| name.to_ascii_lowercase()).collect())
}

/// The longest delay of a setup, as by a resolver or upstream server that does not reply.
const ASKING_TIME: Duration = Duration::from_secs(10);

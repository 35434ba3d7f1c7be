//! Leaves the names of the cluster in the resolver's own settings when its node leaves, and compares the answers.
//!
//! Names and answers are saved beside the configuration until the end, because a repeated `cluster leave` can no
//! longer ask the cluster.
//!
//! The resolver gets the names while it still has those of the node, so that no device gets NXDOMAIN. The lines that
//! cannot stand beside the node's, such as static leases, follow after the disconnection.

mod leases;
mod pihole;
mod zones;

use super::additions::Additions;
use super::container::{RESTART_CONTAINER, lines::FILE as CONNECT_FILE, lines::restarts_itself};
use super::editors::unbound::conf as unbound;
use super::find::Resolver;
use super::line_store::LineStore;
use super::local::LocalResolver;
use super::{Kind, not_found, settings};
use crate::User;
use crate::system::files::{read, unusable, write};
use crate::system::own_node::{OwnNode, config_path};
use crate::system::service::boot::has_generated_hosts;
use client::Client;
use dns::domain_rules::{DomainRules, Route};
use dns::routes::directives::is_helper;
use dns_compare::{Comparison, Questions, SavedAnswers, Source};
use dnsmasq::{SYSTEM_HOSTS, Settings, Target, Value};
use hosts::{FollowedEntries, Owner, ResolverEntries};
use migrate::entries::{UCI_FILE, move_to_uci, own_rows};
use node_config::image::system_directory;
use reports::failure::{Failure, reasons};
use resolver_control::{Edit, Target as _, Transaction};
use resolver_export::kept::{DNSMASQ_FILE, DnsmasqNames, appended, content};
use resolving::following::Pause;
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A resolver that can keep the names.
pub(crate) struct Keeper {
    resolver: Resolver,
    destination: Destination,
    place: LocalResolver,
}

/// The names and the answers from before the node has left.
#[derive(Serialize, Deserialize)]
pub(crate) struct SavedNames {
    export: String,
    answers: SavedAnswers,
}

/// The files that have got the names, and how the answers have changed.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct KeptNames {
    pub(crate) files: Vec<PathBuf>,
    #[serde(flatten)]
    pub(crate) comparison: Comparison,
}

/// The names in the settings of a resolver, which can still be taken back.
pub(crate) struct Handover {
    keeper: Keeper,
    transaction: Transaction,
    /// `None` if the node has lost its data.
    _pause: Option<Pause>,
}

/// Whether the resolver still has the lines of `dns connect`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Connected,
    Disconnected,
}

enum Destination {
    /// The settings file of a dnsmasq, which also gets a hosts file.
    Dnsmasq(&'static str),
    /// The sections of OpenWrt, and for the other lines the files that its jail has.
    SystemFiles,
    /// The `conf-dir` of a container.
    Container(PathBuf),
    /// The path of pihole.toml.
    PiHole(PathBuf),
    Unbound,
}

impl Keeper {
    /// `None` unless a resolver runs whose settings the command can write.
    pub(crate) fn find() -> Option<Self> {
        let resolver = Resolver::find(None)?;
        Some(Self {
            destination: Destination::of(&resolver)?,
            place: LocalResolver::find_during_removal().ok()?,
            resolver,
        })
    }

    pub(crate) const fn kind(&self) -> Kind {
        self.resolver.kind
    }

    /// Saves the names and the answers, and changes nothing else.
    pub(crate) async fn save(
        self,
        mut client: Client,
        user: &impl User,
    ) -> Result<SavedNames, Failure> {
        let format = match self.destination {
            Destination::Unbound => resolver_export::Resolver::Unbound,
            _ => resolver_export::Resolver::Dnsmasq,
        };
        let mut used_leases = client.leases(None).await?.unwrap_or_default();
        used_leases.retain(|lease| lease.used);
        let own_rules = self.own_rules()?;
        let own_entries = self.own_entries()?;
        let view = client::View::default();
        let (mut rendered, _) =
            client::export::render(format, &own_rules, &own_entries, view, &mut client).await?;
        // A hosts file completes short names as before, and the comparison shows any exception.
        rendered.losses.remove(resolver_export::Loss::ShortName);
        client::export::note_losses(&rendered, user);
        let mut export = rendered.text;
        export += &leases::container_lines(&used_leases, format);
        export += &self.domain_lines();
        if matches!(self.destination, Destination::Unbound) {
            if let Some(places) = &OwnNode::find()?.config.unbound {
                export += &zones::completed_names(places, &export)?;
            }
            export = zones::fitted(&export, Path::new(unbound::CONFIG));
            export +=
                &zones::local_domains(Additions::read(&config_path())?.unbound_text(), &export);
        }
        // Settings that only the user can change must stop the command while the cluster still has the names.
        self.edits(&export).await?;

        let mut sources = vec![Source {
            file: "the names of the cluster".to_owned(),
            text: export
                .split_inclusive('\n')
                .filter(|line| !is_helper(line))
                .collect(),
        }];
        sources.push(leases::source(&used_leases));
        let own_files = self.place.user_settings()?.files.into_iter();
        sources.extend(own_files.map(|file| {
            Source {
                file: file.path,
                // The markers leave with the node.
                text: file
                    .text
                    .replace(::pihole::rows::MARKER_NAME, "")
                    .replace(dnsmasq::fallback::MARKER_NAME, ""),
            }
        }));
        let progress = user.progress("saving the answers");
        let answers =
            SavedAnswers::ask(self.place.as_server(), Questions::of(&sources), &progress).await;
        let answers = match answers {
            Ok(answers) => answers,
            Err(_) if self.place.control.listens_in_separate_network() => SavedAnswers::default(),
            Err(cause) => return Err(Failure::of(reasons::RESOLVER_SILENT, cause)),
        };
        let saved = SavedNames { export, answers };
        write(&saved_path(), Some(&reports::json_line(&saved)))?;
        Ok(saved)
    }

    /// The entries in the files of a followed resolver. With a second entry, an edit of the first would give two addresses.
    fn own_entries(&self) -> Result<ResolverEntries, Failure> {
        let config = OwnNode::find()?.config;
        if !config.follow.resolver {
            return Ok(ResolverEntries::default());
        }
        let own = own_rows(&self.place.user_settings()?.files)
            .map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
        let followed = FollowedEntries {
            owner: Owner::of_resolver(&config.name),
            rows: Some(own.rows.into_iter().map(|row| row.fields).collect()),
        };
        Ok(ResolverEntries {
            followed: Some(Arc::new(followed)),
            ..ResolverEntries::default()
        })
    }

    /// The rules of dnsmasq for domains, apart from those that lead to the node.
    fn own_rules(&self) -> Result<Settings, Failure> {
        let mut ports = Vec::new();
        if let Some(dns) = OwnNode::find()?.config.dns {
            let addresses = dns.listen.iter().chain(&dns.containers);
            ports.extend(addresses.map(|address| format!("#{}", address.port())));
        }
        Ok(self.resolver.settings.only(|directive| {
            let Value::Rule(rule) = directive.value() else {
                return false;
            };
            match rule.target {
                Target::Server(server) => !ports.iter().any(|port| server.ends_with(port)),
                Target::Local | Target::Address(_) => true,
            }
        }))
    }

    /// The lines of dnsmasq that shape the answers in the local domains. `dns connect` may have added them.
    fn domain_lines(&self) -> String {
        let settings = &self.resolver.settings;
        let mut lines = Vec::from_iter(settings.directives().map(ToString::to_string));
        lines.retain(|line| DOMAIN_OPTIONS.iter().any(|option| line.starts_with(option)));

        // The forwarding rules that came from the first resolver of the site. In a container, one may lead to the node instead.
        let added = settings.only(|directive| {
            directive
                .place()
                .is_some_and(|place| place.file.ends_with(CONNECT_FILE))
        });
        let mut routes = DomainRules::of(&added).routes;
        routes.retain(|(_, route)| *route != Route::Local);
        if self.resolver.container.is_none() {
            lines.extend(
                DomainRules {
                    routes,
                    ..DomainRules::default()
                }
                .lines(),
            );
        }
        lines.into_iter().map(|line| line + "\n").collect()
    }

    /// The edits that add the names.
    async fn edits(&self, export: &str) -> Result<Vec<Edit>, Failure> {
        let own = &self.resolver.settings.only(|directive| {
            directive
                .place()
                .is_none_or(|place| !place.file.ends_with(CONNECT_FILE))
        });
        let mut names = DnsmasqNames::of_export(export);
        // On OpenWrt, a static lease also has the name of its device, so it cannot wait for the disconnection.
        let mut ignored = None;
        if matches!(self.destination, Destination::SystemFiles) {
            ignored = OwnNode::find()?.config.reservations;
        }
        let reservations = settings::dhcp_text(&self.resolver.settings, ignored.as_deref());
        names.leave_out_present(own, &reservations);
        let with_path = |(path, lines): (&str, Vec<String>)| (PathBuf::from(path), lines);
        let mut edits = Vec::new();
        let additions = match &self.destination {
            Destination::Dnsmasq(file) => names
                .in_own_files(file)
                .into_iter()
                .map(with_path)
                .collect(),
            Destination::SystemFiles => {
                let control = &self.place.control;
                control.refuse_pending_edits(&[UCI_FILE.to_owned()]).await?;
                if let Some(text) = control.read(Path::new(UCI_FILE)).await? {
                    edits.push(Edit {
                        path: UCI_FILE.into(),
                        after: Some(move_to_uci(&text, &mut names.hosts, &mut names.directives)),
                        before: Some(text),
                    });
                }
                let files = names.in_system_files(own.reads(Path::new(SYSTEM_HOSTS)));
                files.into_iter().map(with_path).collect()
            }
            Destination::Container(directory) => {
                vec![(directory.join(FILE_NAME), names.into_directives())]
            }
            Destination::Unbound => unbound_additions(export)?,
            Destination::PiHole(path) => {
                let before = self.place.control.read(path).await?;
                let text = pihole::with_names(
                    before.as_deref().unwrap_or_default(),
                    names,
                    &self.place.pihole_variables(),
                )?;
                return Ok(vec![Edit {
                    path: path.clone(),
                    before,
                    after: Some(text),
                }]);
            }
        };
        for (path, lines) in additions {
            let before = self.place.control.read(&path).await?;
            let after = Some(appended(before.as_deref().unwrap_or_default(), &lines));
            edits.push(Edit {
                path,
                before,
                after,
            });
        }
        Ok(edits)
    }

    /// Writes the names, and restarts the resolver. Returns the files with the names, and the applied transaction.
    async fn install(
        &self,
        export: &str,
        stage: Stage,
    ) -> Result<(Vec<PathBuf>, Transaction), Failure> {
        let mut edits = self.edits(export).await?;
        let files = edits.iter().map(|edit| edit.path.clone()).collect();
        // Unbound exchanges the node's file for the new one in a single restart.
        if let (Destination::Unbound, Some(places)) =
            (&self.destination, OwnNode::find()?.config.unbound)
        {
            edits.push(Edit {
                before: read(&places.file)?,
                path: places.file,
                after: None,
            });
        }

        let transaction = Transaction::new(edits);
        // An interrupted run may have written the files without a restart.
        let has_read_files = stage == Stage::Disconnected || self.kind().profile().restarts_itself;
        if !transaction.is_empty() || !has_read_files {
            transaction.apply(&self.place.control).await?;
        }
        Ok((files, transaction))
    }

    fn needs_manual_restart(&self) -> bool {
        matches!(self.destination, Destination::Container(_)) && self.place.control.lacks_engine()
    }
}

impl SavedNames {
    /// What an earlier run has saved, for a machine that is no member any more.
    pub(crate) fn of_earlier_run() -> Result<Self, Failure> {
        let path = saved_path();
        let Some(text) = read(&path)? else {
            let message =
                "cannot keep the names, because this machine cannot ask a cluster for them";
            return Err(Failure::of(reasons::RESOLVER_MANUAL, message).hint(
                "nothing was deleted: start the node, and omit --force; or omit --keep-names",
            ));
        };
        serde_json::from_str(&text).map_err(|cause| unusable(&path, cause))
    }

    /// Deletes the saved names, which a later cluster must not take for its own.
    pub(crate) fn discard(directory: &Path) -> Result<(), Failure> {
        write(&directory.join(SAVED_FILE), None).map(drop)
    }

    /// Gives the names to the resolver before it loses those of the node.
    pub(crate) async fn hand_over(&self) -> Result<Handover, Failure> {
        let keeper = Keeper::find().ok_or_else(|| with_hint(not_found()))?;
        let pause = pause_follower().map_err(with_hint)?;
        let installed = keeper.install(&self.export, Stage::Connected).await;
        let (_, transaction) = installed.map_err(with_hint)?;
        Ok(Handover {
            keeper,
            transaction,
            _pause: pause,
        })
    }

    /// Lets the machine's line in /etc/hosts outlast the disconnection: devices cannot use 127.0.1.1.
    pub(crate) fn keep_own_address(user: &impl User) -> Result<(), Failure> {
        let additions = Additions::read(&config_path())?;
        // The template belongs to cloud-init, and no service is left to repair the file after a boot.
        if let Some(address) = additions.own_address()
            && has_generated_hosts()
        {
            user.warn(&format!(
                "after the next boot, devices get 127.0.1.1 for this machine's name, because cloud-init writes {SYSTEM_HOSTS}. \
                 To prevent that, run `sudo sed -i 's/^127.0.1.1/{address}/' /etc/cloud/templates/hosts.*.tmpl`"
            ));
        }
        additions.forget_own_address()
    }

    /// Adds the lines that the resolver lacks after its disconnection, and compares the answers.
    pub(crate) async fn complete(self, user: &impl User) -> Result<KeptNames, Failure> {
        let keeper = Keeper::find().ok_or_else(|| with_hint(not_found()))?;
        let installed = keeper.install(&self.export, Stage::Disconnected).await;
        let (files, _) = installed.map_err(with_hint)?;
        if keeper.needs_manual_restart() {
            user.warn(RESTART_CONTAINER);
        }

        let progress = user.progress("comparing the answers");
        let comparison = self
            .answers
            .compare(keeper.place.as_server(), &progress)
            .await;
        Ok(KeptNames { files, comparison })
    }
}

impl Handover {
    /// Gives the resolver its earlier settings, because the node stays. A failure is a warning beside the reason for that.
    pub(crate) async fn take_back(self, user: &impl User) {
        let reverted = self.transaction.revert(&self.keeper.place.control).await;
        if let Err(Failure { message, .. }) = reverted {
            user.warn(&format!(
                "cannot restore the resolver: {message}. Delete the names of the cluster in {}, and restart it",
                findings::listed(&self.transaction.paths())
            ));
        }
    }
}

impl Destination {
    fn of(resolver: &Resolver) -> Option<Self> {
        if !resolver.kind.has_dnsmasq() {
            let takes_local_data = resolver.kind.adapter().takes_local_data();
            return (takes_local_data && resolver.container.is_none()).then_some(Self::Unbound);
        }
        match LineStore::of(resolver) {
            LineStore::File
                if settings::would_read(&resolver.settings, Path::new(DNSMASQ_FILE)) =>
            {
                Some(Self::Dnsmasq(DNSMASQ_FILE))
            }
            LineStore::File => Some(Self::Dnsmasq("/etc/dnsmasq.conf")),
            LineStore::Uci => Some(Self::SystemFiles),
            LineStore::Container if !restarts_itself(resolver.container_table()?) => {
                Some(Self::Container(resolver.container_table()?.own_directory()))
            }
            LineStore::PiHole | LineStore::PiHoleFile | LineStore::Container => {
                let files = resolver.kind.adapter().settings_files(resolver);
                files
                    .into_iter()
                    .find(|file| file.exists())
                    .map(Self::PiHole)
            }
        }
    }
}

/// The lines for a file of their own, and the line that includes it if the main file has none.
fn unbound_additions(export: &str) -> Result<Vec<(PathBuf, Vec<String>)>, Failure> {
    let file = Path::new(unbound::FILE).with_file_name(FILE_NAME);
    let main = read(Path::new(unbound::CONFIG))?.unwrap_or_default();
    let include = unbound::missing_include(&main, &file);
    let mut additions = vec![(file, content(export).map(str::to_owned).collect())];
    if let Some(include) = include {
        additions.push((unbound::CONFIG.into(), vec![include]));
    }
    Ok(additions)
}

fn pause_follower() -> Result<Option<Pause>, Failure> {
    let data_dir = OwnNode::find()?.config.data_dir;
    match Pause::begin(&data_dir) {
        Ok(pause) => Ok(Some(pause)),
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
        Err(cause) => Err(unusable(&data_dir, cause)),
    }
}

fn with_hint(failure: Failure) -> Failure {
    failure.hint(format!(
        "the names are saved in {}: correct the cause, then run `router-hosts cluster leave --keep-names`",
        saved_path().display()
    ))
}

fn saved_path() -> PathBuf {
    system_directory().join(SAVED_FILE)
}

const SAVED_FILE: &str = "names-to-keep.json";
const FILE_NAME: &str = "local-names.conf";

const DOMAIN_OPTIONS: [&str; 4] = ["local=", "rebind-domain-ok=", "domain=", "expand-hosts"];

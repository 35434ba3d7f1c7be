//! Leaves the names of the cluster in the own settings of this machine's resolver, and compares the answers.
//! [`client::keeping`] has the rules.
//!
//! The resolver gets the names while it still has those of the node, so that no device gets NXDOMAIN. The lines that
//! cannot stand beside the node's, such as static leases, follow after the disconnection.

pub(crate) mod added;
mod domains;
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
use crate::system::files::has_generated_hosts;
use crate::system::files::{read, unusable};
use crate::system::own_node::{OwnNode, config_path};
use client::export::Names;
use client::keeping::{self, DnsmasqLayout, OwnSettings};
use dns::ShortNames;
use dns::routes::directives::is_helper;
use dns_compare::{Comparison, Questions, SavedAnswers, Source};
use dnsmasq::{SYSTEM_HOSTS, Settings, Target, Value};
use entries::{SettingsFile, Syntax, UCI_FILE};
use following::LastReading;
use hosts::Owner;
use reports::failure::{Failure, reasons};
use reports::lease::Lease;
use resolver_control::{Edit, Target as _, Transaction};
use resolver_export::kept::{DNSMASQ_FILE, DnsmasqNames, MAIN_FILE, content};
use resolving::following::{Pause, StoredReading};
use serde::Serialize;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// A resolver that can keep the names.
pub(crate) struct Keeper {
    resolver: Resolver,
    destination: Destination,
    place: LocalResolver,
    is_stopped: bool,
}

/// The names that a resolver is to keep, and its answers from before.
pub(crate) struct SavedNames {
    export: String,
    answers: SavedAnswers,
    /// The resolver, if it does not run. No search finds it after its disconnection.
    stopped: Option<Kind>,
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
    Dnsmasq(DnsmasqLayout),
    /// The `conf-dir` of a container.
    Container(PathBuf),
    /// The path of pihole.toml.
    PiHole(PathBuf),
    Unbound,
}

impl Keeper {
    /// `None` unless a resolver gets names from the node, and the command can write its settings and restart it.
    pub(crate) fn find() -> Option<Self> {
        let node = OwnNode::find_during_removal().ok()?;
        let place = LocalResolver::find_during_removal().ok()?;
        // dnsmasq reads /etc/hosts without a connection, too.
        let is_own_dnsmasq = place.control.resolver.is_own_dnsmasq();
        // A container that the node cannot reach has no table `[resolver]`.
        let has_container = Additions::read(&node.path)
            .ok()?
            .connected_container()
            .is_some();
        let gets_names = node.config.resolver.is_some() || is_own_dnsmasq || has_container;
        let can_restart = node.service.is_some() || place.is_contained();
        if !gets_names || !can_restart || node.config.is_witness {
            return None;
        }
        Self::at(place)
    }

    fn at(mut place: LocalResolver) -> Option<Self> {
        place.control.leave_stopped();
        let is_stopped = !place.control.runs();
        let mut resolver = place.control.resolver.clone();
        if is_stopped && resolver.is_own_dnsmasq() {
            resolver.settings = settings::of_stopped();
        }
        Some(Self {
            destination: Destination::of(&resolver)?,
            resolver,
            place,
            is_stopped,
        })
    }

    /// Fails while LuCI or `uci` has edits that would be applied to other sections than the user has seen.
    pub(crate) async fn refuse_pending_edits(&self) -> Result<(), Failure> {
        if !matches!(
            self.destination,
            Destination::Dnsmasq(DnsmasqLayout::OpenWrt)
        ) {
            return Ok(());
        }
        let paths = [UCI_FILE.to_owned()];
        self.place.control.refuse_pending_edits(&paths).await
    }

    /// Disables the outdated entries, and finds the entries that the resolver lacks. Only a running node has `leases`, and
    /// only with such a node are the present answers those to compare with.
    pub(crate) async fn save(
        self,
        names: Names,
        leases: Option<&[Lease]>,
        user: &impl User,
    ) -> Result<SavedNames, Failure> {
        let config = OwnNode::find()?.config;
        let mut reading = None;
        if config.follow.resolver && config.follow.allow_edits {
            let stored = StoredReading::of(&config);
            reading = stored
                .read()
                .map_err(|cause| unusable(&stored.path, cause))?;
        }
        let outdated = reading.as_ref().map(LastReading::outdated).cloned();
        let outdated = outdated.unwrap_or_default();
        self.disable(&outdated).await?;

        // The follower does not read the rows of a shared list.
        let mut followed = reading.as_ref().map(LastReading::entries).cloned();
        if self.place.shares_list() {
            followed = None;
        }
        let own = OwnSettings {
            owner: Owner::of_resolver(&config.name),
            files: &self.own_files()?,
            rules: &self.own_rules()?,
            outdated: &outdated,
            followed: followed.as_ref(),
        };
        let export = self.export(names, &own, leases.unwrap_or_default(), user)?;
        // Settings that only the user can change must stop the command while the cluster still has the names.
        self.edits(&export).await?;

        let answers = match leases {
            Some(leases) if !self.is_stopped => self.ask(&export, own.files, leases, user).await?,
            _ => SavedAnswers::default(),
        };
        Ok(SavedNames {
            export,
            answers,
            stopped: self.is_stopped.then_some(self.resolver.kind),
        })
    }

    /// Does the work that the job has left. The node's files have the rows that replace these entries.
    async fn disable(&self, outdated: &BTreeSet<String>) -> Result<(), Failure> {
        if outdated.is_empty() {
            return Ok(());
        }
        let mut files = self.own_files()?;
        let mut settings_of_pihole = None;
        if self.place.shares_list()
            && let Some(file) = files.iter_mut().find(|file| file.syntax == Syntax::PiHole)
        {
            let without_list = pihole::with_hosts_of(&file.text, "[dns]\nhosts = []\n")?;
            settings_of_pihole = Some(std::mem::replace(&mut file.text, without_list));
        }

        let mut edits = keeping::disabling(&files, outdated)?;
        if let Some(text) = settings_of_pihole
            && let Some(edit) = edits.iter_mut().find(|edit| edit.syntax == Syntax::PiHole)
        {
            edit.after = pihole::with_hosts_of(&edit.after, &text)?;
            edit.before = text;
        }
        let transaction = Transaction::new(edits.into_iter().map(keeping::file_edit));
        if transaction.is_empty() {
            return Ok(());
        }
        transaction.apply(&self.place.control).await
    }

    /// The user's files, with the options of `dns connect` that complete their short names.
    fn own_files(&self) -> Result<Vec<SettingsFile>, Failure> {
        let mut settings = self.place.stored_settings()?;
        settings.files.extend(settings.our_naming_options()?);
        Ok(settings.files)
    }

    /// The missing entries, and the settings that their answers depend on.
    fn export(
        &self,
        names: Names,
        own: &OwnSettings<'_>,
        leases: &[Lease],
        user: &impl User,
    ) -> Result<String, Failure> {
        let format = match self.destination {
            Destination::Unbound => resolver_export::Resolver::Unbound,
            _ => resolver_export::Resolver::Dnsmasq,
        };
        let additions = Additions::read(&config_path())?;
        let kept = names.hostnames();
        let mut export = keeping::missing_entries(names, format, own, user)?;
        export += &leases::container_lines(leases, format);
        export += &domains::lines(&self.resolver, own.rules, &additions, &kept);
        if matches!(self.destination, Destination::Unbound) {
            if let Some(places) = &OwnNode::find()?.config.unbound {
                export += &zones::completed_names(places, &export)?;
            }
            export = zones::fitted(&export, Path::new(unbound::CONFIG));
            export += &zones::local_domains(additions.unbound_text(), &export);
        }
        Ok(export)
    }

    /// The present answers for all of these names.
    async fn ask(
        &self,
        export: &str,
        own_files: &[SettingsFile],
        leases: &[Lease],
        user: &impl User,
    ) -> Result<SavedAnswers, Failure> {
        let mut sources = vec![export_source(export), leases::source(leases)];
        sources.extend(own_files.iter().map(|file| {
            Source {
                file: file.path.clone(),
                // The markers leave with the node.
                text: file
                    .text
                    .replace(::pihole::rows::MARKER_NAME, "")
                    .replace(dnsmasq::fallback::MARKER_NAME, ""),
            }
        }));
        let progress = user.progress("saving the answers");
        match SavedAnswers::ask(self.place.as_server(), Questions::of(&sources), &progress).await {
            Ok(answers) => Ok(answers),
            Err(_) if self.place.control.listens_in_separate_network() => {
                Ok(SavedAnswers::default())
            }
            Err(cause) => Err(Failure::of(reasons::RESOLVER_SILENT, cause)),
        }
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
        if matches!(
            self.destination,
            Destination::Dnsmasq(DnsmasqLayout::OpenWrt)
        ) {
            ignored = OwnNode::find()?.config.reservations;
        }
        let reservations = settings::dhcp_text(&self.resolver.settings, ignored.as_deref());
        names.leave_out_present(own, &reservations);

        let settings = &self.resolver.settings;
        let control = &self.place.control;
        match &self.destination {
            Destination::Dnsmasq(layout) => {
                keeping::dnsmasq_edits(names, *layout, settings, control).await
            }
            Destination::Container(directory) => {
                let additions = vec![(directory.join(FILE_NAME), names.into_directives())];
                keeping::appending(additions, control).await
            }
            Destination::Unbound => keeping::appending(unbound_additions(export)?, control).await,
            Destination::PiHole(path) => {
                names.leave_out_completed(&ShortNames::of(settings));
                let before = control.read(path).await?;
                let text = pihole::with_names(
                    before.as_deref().unwrap_or_default(),
                    names,
                    &self.place.pihole_variables(),
                )?;
                Ok(vec![Edit {
                    path: path.clone(),
                    before,
                    after: Some(text),
                }])
            }
        }
    }

    /// Writes the names, and restarts the resolver. Returns the files with the names, and the applied transaction.
    async fn install(
        &self,
        export: &str,
        stage: Stage,
    ) -> Result<(Vec<PathBuf>, Transaction), Failure> {
        let mut edits = self.edits(export).await?;
        let files = edits.iter().map(|edit| edit.path.clone()).collect();
        added::note(&edits)?;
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
        let has_read_files =
            stage == Stage::Disconnected || self.resolver.kind.profile().restarts_itself;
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
    /// The resolver with its present settings.
    fn keeper(&self) -> Result<Keeper, Failure> {
        let place = match self.stopped {
            Some(kind) => LocalResolver::stopped_during_removal(kind)?,
            None => LocalResolver::find_during_removal()?,
        };
        Keeper::at(place).ok_or_else(not_found)
    }

    /// Gives the names to the resolver before it loses those of the node.
    pub(crate) async fn hand_over(&self) -> Result<Handover, Failure> {
        let keeper = self.keeper()?;
        let pause = pause_follower()?;
        let (_, transaction) = keeper.install(&self.export, Stage::Connected).await?;
        Ok(Handover {
            keeper,
            transaction,
            _pause: pause,
        })
    }

    /// Lets the machine's line in /etc/hosts outlast the disconnection: devices cannot use 127.0.1.1.
    pub(crate) fn keep_own_address(user: &impl User) -> Result<(), Failure> {
        Self::warn_of_generated_hosts(user)?;
        Additions::read(&config_path())?.forget_own_address()
    }

    /// Warns if that line will not outlast a boot.
    pub(crate) fn warn_of_generated_hosts(user: &impl User) -> Result<(), Failure> {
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
        Ok(())
    }

    /// Adds the lines that the resolver lacks after its disconnection, and compares the answers.
    pub(crate) async fn complete(self, user: &impl User) -> Result<KeptNames, Failure> {
        let keeper = self.keeper()?;
        let (files, _) = keeper.install(&self.export, Stage::Disconnected).await?;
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
                Some(Self::Dnsmasq(DnsmasqLayout::Files(DNSMASQ_FILE)))
            }
            LineStore::File => Some(Self::Dnsmasq(DnsmasqLayout::Files(MAIN_FILE))),
            LineStore::Uci => Some(Self::Dnsmasq(DnsmasqLayout::OpenWrt)),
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

/// The names in an export, for a comparison.
pub(super) fn export_source(export: &str) -> Source {
    let lines = export.split_inclusive('\n');
    Source {
        file: "the names of the cluster".to_owned(),
        text: lines.filter(|line| !is_helper(line)).collect(),
    }
}

/// The lines for a file of their own, and the line that includes it if the main file has none.
fn unbound_additions(export: &str) -> Result<Vec<(PathBuf, Vec<String>)>, Failure> {
    if content(export).eq(["server:"]) {
        return Ok(Vec::new());
    }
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

const FILE_NAME: &str = "local-names.conf";

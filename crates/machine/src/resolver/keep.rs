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
use super::files::{read, unusable, write};
use super::find::Resolver;
use super::line_store::LineStore;
use super::local::LocalResolver;
use super::{Kind, settings};
use crate::User;
use crate::migration::Place as _;
use crate::setup::root_access::client_of_node;
use crate::system::own_node::{OwnNode, config_path};
use client::client_files::ClientFiles;
use dns_compare::{Comparison, Questions, RateLimit, SavedAnswers, Server, Source};
use dnsmasq::{SYSTEM_HOSTS, Settings, Target, Value};
use node_config::image::system_directory;
use publish::container::Directory;
use reports::failure::{Failure, reasons};
use resolver_export::kept::{DNSMASQ_FILE, DnsmasqNames, appended, content};
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{Instant, sleep};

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
    earlier: EarlierTexts,
}

/// Each changed file with its former text; `None` for a new file.
type EarlierTexts = Vec<(PathBuf, Option<String>)>;

/// Whether the resolver still has the lines of `dns connect`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Connected,
    Disconnected,
}

enum Destination {
    /// The settings file of a dnsmasq, which also gets a hosts file.
    Dnsmasq(&'static str),
    /// The files that the jail of OpenWrt has.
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

    /// Waits for the resolver that the disconnection has restarted with other settings.
    async fn find_restarted() -> Result<Self, Failure> {
        let deadline = Instant::now() + START_TIME;
        while Instant::now() < deadline {
            if let Some(keeper) = Self::find() {
                return Ok(keeper);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(Failure::of(
            reasons::NO_RESOLVER,
            "the resolver has not started again",
        ))
    }

    pub(crate) const fn kind(&self) -> Kind {
        self.resolver.kind
    }

    /// Saves the names and the answers, and changes nothing else. Without `is_member`, an earlier run must have saved the names.
    pub(crate) async fn save(
        self,
        is_member: bool,
        user: &impl User,
    ) -> Result<SavedNames, Failure> {
        if !is_member {
            return SavedNames::of_earlier_run();
        }
        let format = match self.destination {
            Destination::Unbound => resolver_export::Resolver::Unbound,
            _ => resolver_export::Resolver::Dnsmasq,
        };
        let mut client = client_of_node(&ClientFiles::new(system_directory()), None).await?;
        let mut used_leases = client.leases(None).await?.unwrap_or_default();
        used_leases.retain(|lease| lease.used);
        let mut export = user.export(&mut client, format, &self.own_rules()?).await?;
        export += &leases::container_lines(&used_leases, format);
        export += &self.domain_lines();
        if matches!(self.destination, Destination::Unbound) {
            export = zones::fitted(&export, Path::new(unbound::CONFIG));
        }
        // Settings that only the user can change must stop the command while the cluster still has the names.
        self.new_texts(&export).await?;

        let mut sources = vec![Source {
            file: "the names of the cluster".to_owned(),
            text: export.clone(),
        }];
        sources.push(leases::source(&used_leases));
        sources.extend(self.place.read(&[], &[]).await?.sources);
        let progress = user.progress("saving the answers");
        let answers = SavedAnswers::ask(self.server(), Questions::of(&sources), &progress).await;
        let answers = match answers {
            Ok(answers) => answers,
            Err(_) if self.place.listens_in_separate_network() => SavedAnswers::default(),
            Err(cause) => return Err(Failure::of(reasons::RESOLVER_SILENT, cause)),
        };
        let saved = SavedNames { export, answers };
        write(&saved_path(), Some(&reports::json_line(&saved)))?;
        Ok(saved)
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
        let lines = self
            .resolver
            .settings
            .directives()
            .map(|directive| directive.to_string() + "\n");
        lines
            .filter(|line| DOMAIN_OPTIONS.iter().any(|option| line.starts_with(option)))
            .collect()
    }

    /// The files that get the names, each with its new text.
    async fn new_texts(&self, export: &str) -> Result<Vec<(PathBuf, String)>, Failure> {
        let own = &self.resolver.settings.only(|directive| {
            directive
                .place()
                .is_none_or(|place| !place.file.ends_with(CONNECT_FILE))
        });
        let mut names = DnsmasqNames::of_export(export);
        names.leave_out_present(own, &settings::dhcp_text(&self.resolver.settings, None));
        let with_path = |(path, lines): (&str, Vec<String>)| (PathBuf::from(path), lines);
        let additions = match &self.destination {
            Destination::Dnsmasq(file) => names
                .in_own_files(file)
                .into_iter()
                .map(with_path)
                .collect(),
            Destination::SystemFiles => {
                let files = names.in_system_files(own.reads(Path::new(SYSTEM_HOSTS)));
                files.into_iter().map(with_path).collect()
            }
            Destination::Container(directory) => {
                vec![(directory.join(FILE_NAME), names.into_directives())]
            }
            Destination::Unbound => unbound_additions(export)?,
            Destination::PiHole(path) => {
                let text = self.text_of(path).await?.unwrap_or_default();
                let text = pihole::with_names(&text, names, &self.place.pihole_variables())?;
                return Ok(vec![(path.clone(), text)]);
            }
        };
        let mut texts = Vec::new();
        for (path, lines) in additions {
            let text = appended(&self.text_of(&path).await?.unwrap_or_default(), &lines);
            texts.push((path, text));
        }
        Ok(texts)
    }

    /// Writes the names, and restarts the resolver. After a failure, it has its earlier settings.
    /// Returns the files with the names, and what they have replaced.
    async fn install(
        &self,
        export: &str,
        stage: Stage,
    ) -> Result<(Vec<PathBuf>, EarlierTexts), Failure> {
        let texts = self.new_texts(export).await?;
        let mut changes =
            Vec::from_iter(texts.iter().map(|(path, text)| (path, Some(text.as_str()))));
        // Unbound exchanges the node's file for the new one in a single restart.
        let local_data = OwnNode::find()?.config.unbound;
        if let (Destination::Unbound, Some(places)) = (&self.destination, &local_data) {
            changes.push((&places.file, None));
        }

        let mut earlier = Vec::new();
        let installed = async {
            for (path, text) in changes {
                let old = self.text_of(path).await?;
                if old.as_deref() != text {
                    earlier.push((path.clone(), old));
                    self.replace(path, text).await?;
                }
            }
            // An interrupted run may have written the files without a restart.
            let has_read_files =
                stage == Stage::Disconnected || self.kind().profile().restarts_itself;
            let needs_restart = !earlier.is_empty() || !has_read_files;
            if needs_restart && !self.place.has_read_additions() {
                self.place.restart().await?;
            }
            self.place.until_replying().await
        };
        if let Err(failure) = installed.await {
            self.restore(earlier).await?;
            return Err(failure);
        }
        Ok((texts.into_iter().map(|(path, _)| path).collect(), earlier))
    }

    async fn restore(&self, earlier: EarlierTexts) -> Result<(), Failure> {
        for (path, text) in earlier.into_iter().rev() {
            self.replace(&path, text.as_deref()).await?;
        }
        self.place.restart().await
    }

    fn needs_manual_restart(&self) -> bool {
        let container = self.resolver.container.as_ref();
        matches!(self.destination, Destination::Container(_))
            && container.is_some_and(|container| container.engine.is_none())
    }

    async fn text_of(&self, path: &Path) -> Result<Option<String>, Failure> {
        match &self.destination {
            Destination::PiHole(_) => self
                .place
                .read_file(&path.to_string_lossy())
                .await
                .map(Some),
            Destination::Container(directory) => {
                match Directory::open(directory).and_then(|open| open.read(FILE_NAME)) {
                    Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
                    text => text.map(Some).map_err(|cause| unusable(path, cause)),
                }
            }
            _ => read(path),
        }
    }

    async fn replace(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        match (&self.destination, text) {
            (Destination::PiHole(_), Some(text)) => {
                self.place.write_file(&path.to_string_lossy(), text).await
            }
            (Destination::Container(directory), _) => Directory::open(directory)
                .and_then(|open| match text {
                    Some(text) => open.publish(FILE_NAME, text.as_bytes()),
                    None => open.remove(FILE_NAME),
                })
                .map_err(|cause| unusable(path, cause)),
            _ => write(path, text).map(drop),
        }
    }

    fn server(&self) -> Server {
        Server {
            address: self.place.address(),
            rate_limit: self.place.is_rate_limited().then_some(RateLimit::PI_HOLE),
        }
    }
}

impl SavedNames {
    fn of_earlier_run() -> Result<Self, Failure> {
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
        let keeper = Keeper::find_restarted().await.map_err(with_hint)?;
        let installed = keeper.install(&self.export, Stage::Connected).await;
        let (_, earlier) = installed.map_err(with_hint)?;
        Ok(Handover { keeper, earlier })
    }

    /// Lets the machine's line in /etc/hosts outlast the disconnection: devices cannot use 127.0.1.1.
    pub(crate) fn keep_own_address() -> Result<(), Failure> {
        Additions::read(&config_path())?.forget_own_address()
    }

    /// Adds the lines that the resolver lacks after its disconnection, and compares the answers.
    pub(crate) async fn complete(self, user: &impl User) -> Result<KeptNames, Failure> {
        let keeper = Keeper::find_restarted().await.map_err(with_hint)?;
        let installed = keeper.install(&self.export, Stage::Disconnected).await;
        let (files, _) = installed.map_err(with_hint)?;
        if keeper.needs_manual_restart() {
            user.warn(RESTART_CONTAINER);
        }

        let progress = user.progress("comparing the answers");
        let comparison = self.answers.compare(keeper.server(), &progress).await;
        Ok(KeptNames { files, comparison })
    }
}

impl Handover {
    /// Gives the resolver its earlier settings, because the node stays. A failure is a warning beside the reason for that.
    pub(crate) async fn take_back(self, user: &impl User) {
        let Self { keeper, earlier } = self;
        let files = Vec::from_iter(earlier.iter().map(|(path, _)| path.display().to_string()));
        if files.is_empty() {
            return;
        }
        let restored = async {
            keeper.restore(earlier).await?;
            keeper.place.until_replying().await
        };
        if let Err(Failure { message, .. }) = restored.await {
            user.warn(&format!(
                "cannot restore the resolver: {message}. Delete the names of the cluster in {}, and restart it",
                findings::listed(&files)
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
            LineStore::PiHole | LineStore::Container => {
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
    let include = format!("include-toplevel: \"{}\"", file.display());
    let mut additions = vec![(file, content(export).map(str::to_owned).collect())];
    let main = read(Path::new(unbound::CONFIG))?.unwrap_or_default();
    if !content(&main).any(|line| line.starts_with("include") && line.contains("unbound.conf.d/*"))
    {
        additions.push((unbound::CONFIG.into(), vec![include]));
    }
    Ok(additions)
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

const START_TIME: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

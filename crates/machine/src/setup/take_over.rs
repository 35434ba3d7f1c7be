//! Offers a new node what another machine had, and sets that up (ADR 54).
//!
//! Addresses and the daily backup are set up by the commands that a user would type, so they pass the same checks, and the
//! command of a part that fails is its remedy.

mod offers;
mod succession;

use super::machine::{Machine, refused};
use super::{Options, TakeOver, entries, running};
use crate::User;
use crate::config::{NO_SITE, Setting};
use crate::resolver::pinning;
use crate::system::{Service, apt};
use crate::vip::{UsersKeepalived, precheck};
use client::atomic_file::directory;
use client::output::shell_word;
use client::signals::Interrupt;
use hosts::Projection;
use hosts::failover::Site;
use hosts::trust::{self, MachineAddress};
use node_config::config::Config;
pub(super) use offers::Remembered;
use offers::{Offer, Standing};
use reports::failure::{Failure, reasons};
use reports::status::{self, Schedule};
use reports::user_command;
use std::collections::BTreeSet;
use std::env;
use std::net::IpAddr;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use succession::Succession;
use vip::{Interfaces, keepalived};

impl Remembered {
    /// What a backup has. All of its machines are left behind.
    pub(super) fn in_backup(hosts: &Projection) -> Self {
        let rows = hosts.machines().into_iter();
        let backup = hosts.backup_schedule().map(|it| Schedule {
            node: it.by.root_of().map(str::to_owned),
            by: it.by.to_string(),
            directory: it.directory.clone(),
            within_seconds: it.within.as_secs(),
            keep: it.keep,
        });
        Self {
            rows: Vec::from_iter(rows.map(|row| (trust::Machine::clone(row), Standing::Vacant))),
            backup: backup.filter(|it| it.node.is_some()),
            followed: succession::followed_in_backup(hosts),
            is_for_access_point: false,
        }
    }

    /// What the other members tell the new node of `config`.
    async fn in_cluster(machine: &Machine, config: &Config) -> Result<Self, Failure> {
        let status = running::status_of_others(&machine.client, config).await?;
        let rows = status.machines.iter().filter_map(|row| {
            let standing = match (row.replaced_by == Some(config.id), row.vacant) {
                (true, _) => Standing::Replaced,
                (false, true) => Standing::Vacant,
                (false, false) => Standing::Member,
            };
            Some((parsed(row)?, standing))
        });
        // The name of root on a node ends with the id of that node.
        let has_left = |it: &Schedule| {
            let mut members = config.initial.iter();
            it.node.is_some() && !members.any(|node| it.by.ends_with(&format!(".{}", node.id)))
        };
        Ok(Self {
            rows: rows.collect(),
            backup: status.backup.and_then(|it| it.schedule).filter(has_left),
            followed: BTreeSet::new(),
            is_for_access_point: machine.is_access_point(),
        })
    }
}

/// A row from the network, if all its values are valid.
fn parsed(row: &status::Machine) -> Option<trust::Machine> {
    let address = |it: &status::MachineAddress| {
        Some(MachineAddress {
            address: it.address.parse().ok()?,
            router_id: u8::try_from(it.router_id).ok()?.try_into().ok()?,
            prefer: it.prefer,
            ipv6: it.ipv6.as_deref().map(str::parse).transpose().ok()?,
            no_upstream_check: it.no_upstream_check,
        })
    };
    Some(trust::Machine {
        node: row.node,
        name: row.name.clone(),
        site: row.site.as_deref().map(Site::parse).transpose().ok()?,
        checks_resolver: row.checks_resolver,
        addresses: row.addresses.iter().map(address).collect::<Option<_>>()?,
        upstream: row
            .upstream_servers
            .iter()
            .map(|ip| ip.parse().ok())
            .collect::<Option<_>>()?,
    })
}

/// What a new node takes over.
#[derive(Default)]
pub(super) struct Choice {
    accepted: Offer,
    /// The offers whose commands are only printed, because a script needs `--take-over` for them.
    printed: Vec<Offer>,
    /// Whether any offer had a virtual IP, so that the user is not asked for one again.
    has_offered_address: bool,
    /// Whether the user lets apt install keepalived.
    installs_keepalived: bool,
    /// What ends with the machine that this one succeeds.
    pub(super) succession: Succession,
    /// Why a node that has joined could not choose.
    failure: Option<Failure>,
}

impl Choice {
    /// Lets the user choose for the node `name`. With `is_practice`, the default answer is no.
    pub(super) async fn among(
        remembered: &Remembered,
        name: &str,
        service: Option<Service>,
        setup: &Options,
        is_practice: bool,
        user: &impl User,
    ) -> Result<Self, Failure> {
        let interfaces = Interfaces::list();
        let can_hold = |ip| interfaces.lan_of(ip).is_some() && !node_config::image::is_image();
        let offers = remembered.offers(name, setup, can_hold)?;
        let mut choice = Self::default();
        let is_asked = setup.take_over == TakeOver::Ask && setup.has_user;
        let may_connect = setup.connect == Some(true);
        // A script cannot know which site Enter would choose.
        let enter_accepts = !is_asked && !is_practice && offers::have_one_site(&offers);
        let consequence = if is_asked {
            entries::consequence_of_connecting(setup)
        } else {
            None
        };
        for mut offer in offers {
            let is_default = setup.take_over == TakeOver::Ask
                && enter_accepts
                && (may_connect || offer.addresses.is_empty());
            if is_default {
                offer.connects &= may_connect;
            }
            offer.follows = offer.connects && consequence.is_some();
            let mut consequence = match &consequence {
                Some(line) if offer.follows => format!("{line}\n"),
                _ => String::new(),
            };
            for vip in &offer.addresses {
                if let Some(keepalived) = UsersKeepalived::in_use(vip.address, service) {
                    consequence += &format!("{}\n", keepalived.consequence(vip.address));
                }
                if let Some(problem) = precheck::listening_problem(vip.address) {
                    consequence +=
                        &format!("{problem}: correct that in another terminal now, or later.\n");
                }
            }
            let mut text = offer.text() + &consequence;
            choice.has_offered_address |= !offer.addresses.is_empty();
            let missing = missing_package(&offer);
            let is_ordered = setup.take_over != TakeOver::Ask || is_default;
            let installs = missing.is_some() && apt::is_usable() && (is_ordered || is_asked);
            if installs {
                text += "apt will install keepalived for the address.\n";
            } else if let Some(install) = &missing {
                text += &format!(
                    "A DNS address needs keepalived, which is not installed: run `{install}` in another terminal now, or later.\n"
                );
            }
            let is_accepted = if is_ordered {
                user.note(text.trim_end());
                true
            } else if is_asked
                && missing.is_none()
                && let Some(question) = offer.short_question()
            {
                user.agrees(&format!("{consequence}{question}")).await?
            } else if is_asked {
                user.tell(&text);
                match is_practice {
                    true => user.affirms(QUESTION, &mut Interrupt::watch()).await?,
                    false => user.agrees(QUESTION).await?,
                }
            } else {
                choice.printed.push(offer);
                continue;
            };
            if is_accepted {
                choice.accepted = offer;
                choice.installs_keepalived = installs;
                break;
            }
        }

        let predecessor = remembered.predecessor(name, &choice.accepted);
        choice.succession = Succession {
            predecessor: predecessor.map(str::to_owned),
            followed: remembered.followed.clone(),
        };
        Ok(choice)
    }

    /// Lets the user choose for a node that was just admitted. That node must start, so a failure waits for [`Self::apply`].
    pub(super) async fn after_join(
        machine: &Machine,
        config: &Config,
        setup: &Options,
        user: &impl User,
    ) -> Self {
        let chosen = match Remembered::in_cluster(machine, config).await {
            Ok(remembered) => {
                let mut chosen = Self::among(
                    &remembered,
                    &config.name,
                    machine.service,
                    setup,
                    false,
                    user,
                )
                .await;
                if let Ok(choice) = &mut chosen
                    && choice.succession.predecessor.is_some()
                {
                    match Box::pin(succession::followed_in_cluster(machine, config)).await {
                        Ok(followed) => choice.succession.followed = followed,
                        Err(Failure { message, .. }) => user.note(&format!(
                            "no member tells whether the cluster followed the old machine's resolver: {message}"
                        )),
                    }
                }
                let own = chosen
                    .as_ref()
                    .map_or(setup.site.as_ref(), |it| it.site(setup));
                let has_sites = remembered.rows.iter().any(|(row, _)| row.site.is_some());
                if has_sites && own.or(config.site.as_ref()).is_none() && !config.is_witness {
                    let set = line(&placed(machine, ["config", "set", "site", "SITE"]));
                    user.warn(&format!(
                        "this node has no site, unlike others: run `{set}`. {NO_SITE}"
                    ));
                }
                chosen
            }
            Err(Failure { message, .. }) if setup.take_over == TakeOver::Ask => {
                user.note(&format!(
                    "no member tells what other machines had: {message}"
                ));
                Ok(Self::default())
            }
            Err(failure) => Err(failure),
        };
        chosen.unwrap_or_else(|failure| Self {
            failure: Some(failure.hint(NOTHING_TAKEN)),
            ..Self::default()
        })
    }

    /// The site of `setup`, or else the chosen one.
    pub(super) fn site<'a>(&'a self, setup: &'a Options) -> Option<&'a Site> {
        setup.site.as_ref().or(self.accepted.site.as_ref())
    }

    /// Writes the [site](Self::site) before the first start. Returns the configuration with it.
    pub(super) async fn set_site(
        &self,
        machine: &Machine,
        config: Config,
        setup: &Options,
        user: &impl User,
    ) -> Result<Config, Failure> {
        let Some(site) = self.site(setup) else {
            return Ok(config);
        };
        let (site, dir) = (
            Setting::Site(Some(site.clone())),
            directory(&machine.config),
        );
        crate::config::set(&site, Some(dir), true, user).await?;
        Config::load(&machine.config).map_err(refused)
    }

    /// Whether the resolver is to be connected without a further question.
    pub(super) const fn connects(&self) -> bool {
        self.accepted.connects
    }

    /// Whether the user has agreed to following, too.
    pub(super) const fn includes_following(&self) -> bool {
        self.accepted.follows
    }

    /// The upstream servers of the chosen machine, if this one gets its virtual addresses or its connected resolver.
    pub(super) fn upstream(&self) -> Option<&[IpAddr]> {
        let Offer {
            connects,
            addresses,
            upstream,
            ..
        } = &self.accepted;
        (*connects || !addresses.is_empty()).then_some(upstream)
    }

    pub(super) const fn has_offered_address(&self) -> bool {
        self.has_offered_address
    }

    /// Whether this machine gets a virtual IP.
    pub(super) const fn has_address(&self) -> bool {
        !self.accepted.addresses.is_empty()
    }

    /// Whether this machine was chosen for the daily backup.
    pub(super) const fn has_backup(&self) -> bool {
        self.accepted.backup.is_some()
    }

    /// Sets up the addresses and the daily backup, and prints the commands of what is left to the user.
    /// A resolver that `is_unfit` gets no address.
    ///
    /// # Errors
    /// A part is missing. The other parts are set up all the same.
    pub(super) async fn apply(
        self,
        machine: &Machine,
        is_unfit: bool,
        user: &impl User,
    ) -> Result<(), Failure> {
        for offer in &self.printed {
            let site = offer
                .site
                .iter()
                .map(|it| placed(machine, ["config", "set", "site", it.as_str()]));
            let addresses = offer.addresses.iter().map(|it| add_address(machine, it));
            let backup = offer.backup.iter().map(|it| schedule(machine, it));
            let lines = site.chain(addresses).chain(backup).map(|it| line(&it));
            let lines = Vec::from_iter(missing_package(offer).into_iter().chain(lines));
            let (text, lines) = (offer.text(), lines.join("\n  "));
            user.note(&format!("{text}To set these up here, run:\n  {lines}"));
        }
        if self.installs_keepalived
            && let Err(failure) = apt::install(&["keepalived"], user)
        {
            user.warn(&failure.message);
        }
        let install = missing_package(&self.accepted);
        let mut missing = Vec::from_iter(install.iter().map(|it| format!("`{it}`")));
        if self.has_address() || self.has_backup() {
            until_settled(machine).await;
        }
        for vip in &self.accepted.addresses {
            let words = add_address(machine, vip);
            // The old machine or the member has had all these addresses.
            let own_words = [words.as_slice(), &["--yes".to_owned()]].concat();
            if is_unfit || install.is_some() || !run(machine, &own_words, ADDING, user) {
                missing.push(format!("`{}`", line(&words)));
            }
        }
        if let Some(words) = self.accepted.backup.map(|it| schedule(machine, &it)) {
            if machine.service.is_none() {
                user.note(&format!(
                    "When the node runs, schedule its backups:\n  {}",
                    line(&words)
                ));
            } else if !run(machine, &words, "scheduling the backup", user) {
                missing.push(format!("`{}`", line(&words)));
            }
        }
        if missing.is_empty() {
            return self.failure.map_or(Ok(()), Err);
        }
        let failure = Failure::of(
            reasons::SETUP,
            "the node is set up, but has not taken over everything",
        );
        let first = match install.is_some() && !is_unfit {
            true => "keepalived is not installed:",
            false => "correct the cause, then",
        };
        Err(failure.hint(format!("{first} run {}", missing.join(" and "))))
    }
}

/// Adds a virtual IP with the options that it has in the cluster, and returns whether that has succeeded.
pub(super) async fn share(
    machine: &Machine,
    address: Ipv4Addr,
    user: &impl User,
) -> Result<bool, Failure> {
    let status = running::settled_status(&machine.client).await?;
    let rows = status.machines.iter().filter_map(parsed);
    let known = rows
        .flat_map(|row| row.addresses)
        .find(|known| known.address == address);
    let words = match &known {
        Some(known) => add_address(machine, known),
        None => {
            let mut words = placed(machine, ["vip", "add", &address.to_string()]);
            let replaced = UsersKeepalived::in_use(address, machine.service);
            if let Some(ipv6) = replaced.and_then(|keepalived| keepalived.ipv6()) {
                words.extend(["--ipv6".into(), ipv6.to_string()]);
            }
            words
        }
    };

    pinning::pin_if_at_risk(user).await;
    pinning::refuse_loop(&format!("run `{}`", line(&words))).await?;
    let is_added = run(machine, &words, ADDING, user);
    if is_added && known.is_none() && status.nodes.len() > 1 {
        user.note(&format!(
            "On the other machines of this network, run:\n  {}",
            line(&words)
        ));
    }
    Ok(is_added)
}

/// Just after its start, a node may not listen yet, and `vip add` would test the address with an incomplete status.
async fn until_settled(machine: &Machine) {
    if machine.service.is_some()
        && let Err(failure) = running::settled_status(&machine.client).await
    {
        tracing::info!(error = failure.message, "the status has not settled");
    }
}

/// The command that installs keepalived, if `offer` needs it and this machine lacks it.
fn missing_package(offer: &Offer) -> Option<String> {
    (!offer.addresses.is_empty() && keepalived().is_none()).then(crate::vip::install_command)
}

const ADDING: &str = "testing and adding the virtual IP";

const QUESTION: &str = "Set these up here?";

const NOTHING_TAKEN: &str = "the node has joined, and has taken over nothing: `router-hosts doctor` prints the commands for what is missing";

/// The words of a command, with the options that name this machine's node.
fn placed<const N: usize>(machine: &Machine, words: [&str; N]) -> Vec<String> {
    let mut words = Vec::from(words.map(str::to_owned));
    if !machine.is_system {
        words.extend([
            "--dir".into(),
            directory(&machine.config).display().to_string(),
        ]);
    }
    words.extend(machine.service.is_none().then(|| "--no-service".into()));
    words
}

/// `--prefer` is left out. It is about one resolver, whose block lists another machine may lack.
fn add_address(machine: &Machine, it: &MachineAddress) -> Vec<String> {
    let mut words = placed(machine, ["vip", "add", &it.address.to_string()]);
    let [.., usual_id] = it.address.octets();
    if it.router_id.get() != usual_id {
        words.extend(["--router-id".into(), it.router_id.to_string()]);
    }
    words.extend(
        it.ipv6
            .iter()
            .flat_map(|ip| ["--ipv6".into(), ip.to_string()]),
    );
    words.extend(it.no_upstream_check.then(|| "--no-upstream-check".into()));
    words
}

fn schedule(machine: &Machine, it: &Schedule) -> Vec<String> {
    // A text that begins with a slash is no option.
    let path = format!("/{}", it.directory.trim_start_matches('/'));
    let within = format!("{}s", it.within_seconds);
    let mut words = vec![
        "backup".into(),
        "schedule".into(),
        path,
        "--within".into(),
        within,
    ];
    words.extend(
        it.keep
            .iter()
            .flat_map(|keep| ["--keep".into(), keep.to_string()]),
    );
    if !machine.is_system {
        words.extend([
            "--config".into(),
            machine.client.config().display().to_string(),
        ]);
    }
    words.extend(machine.service.is_none().then(|| "--no-service".into()));
    words
}

fn line(words: &[String]) -> String {
    let words = Vec::from_iter(words.iter().map(|it| shell_word(it)));
    user_command::spelled(&format!("router-hosts {}", words.join(" ")))
}

/// Runs this program with `words` behind a spinner, shows its warnings and errors, and returns whether it has succeeded.
fn run(machine: &Machine, words: &[String], label: &'static str, user: &impl User) -> bool {
    tracing::info!("running {}", line(words));
    let spinner = user.spinner(label);
    // The variables of the user may name another cluster.
    let variables =
        env::vars_os().filter(|(key, _)| !key.to_string_lossy().starts_with("ROUTER_HOSTS_"));
    let ended = env::current_exe().and_then(|program| {
        Command::new(program)
            .args(words)
            .args(["--format", "table"])
            .env_clear()
            .envs(variables)
            .env("ROUTER_HOSTS_CONFIG", machine.client.config())
            // The setup asks the LAN itself.
            .env(crate::lan::SWITCH, "1")
            .stdin(Stdio::null())
            .output()
    });
    drop(spinner);
    let ended = match ended {
        Ok(ended) => ended,
        Err(cause) => {
            user.tell(&format!("cannot run this binary: {cause}\n"));
            return false;
        }
    };
    // Without a service, the report has the next step.
    let report = machine.service.is_none().then_some(ended.stdout);
    let text = [ended.stderr, report.unwrap_or_default()].concat();
    let text = String::from_utf8_lossy(&text);
    match ended.status.success() {
        true => text.lines().for_each(|line| user.note(line)),
        false => user.tell(&text),
    }
    ended.status.success()
}

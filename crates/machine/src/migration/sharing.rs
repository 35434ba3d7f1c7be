//! The part of a migration that shares a list: the choice, the step, and its reversal. `adguard` has those for DNS rewrites.
//!
//! The step comes before the comparison, which thus judges the list that the node writes. Sharing alone is a migration, too.

use super::first_read::FirstRead;
use super::give_back::open_journal;
use super::journal::{Journal, Move};
use super::report::{MigrationReport, Outcome};
use super::{Migrate, Migration, Place, own_directory, steps};
use crate::User;
use crate::resolver::Kind;
use crate::resolver::shared_list::rows::{ListStart, Pairs, pairs_of_hosts};
use crate::resolver::shared_list::{self, NOT_SHARED, PiHoleList};
use crate::system::files::published;
use crate::system::own_node::OwnNode;
use client::Client;
use client::signals::Interrupt;
use migrate::entries::Plan;
use proto::cluster as pb;
use reports::failure::{Failure, reasons};
use std::time::Duration;
use tokio::time::{Instant, sleep};

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Decides whether this migration starts to share. Only `--share` or a typed answer does that.
    pub(super) async fn choose_sharing(&mut self) -> Result<(), Failure> {
        if let Some(adguard) = self.place.as_adguard() {
            return self.choose_rewrites(adguard).await;
        }
        if self.arguments.router.is_some() {
            return Ok(());
        }
        let node = OwnNode::find()?;
        if node.config.shared_list.is_some() {
            if self.arguments.share && !self.arguments.dry_run {
                require_current(self.client, None, 0).await?;
            }
            return Ok(());
        }
        let asks = !self.arguments.yes && !self.arguments.dry_run && self.user.is_present();
        match shareable(&node) {
            Ok(_) if asks => {
                self.user.tell(CONSEQUENCES);
                let question = if self.arguments.is_part_of_setup {
                    "Share the list, and move any other entries to the cluster?"
                } else {
                    "Share the list?"
                };
                self.report.starts_sharing = self.user.agrees(question).await?;
                if self.arguments.share && !self.report.starts_sharing {
                    return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
                }
            }
            Ok(_) if self.arguments.share => {
                self.user.note(CONSEQUENCES.trim_end());
                self.report.starts_sharing = true;
            }
            Err(obstacle) if self.arguments.share => return Err(obstacle),
            Err(obstacle) if asks && PiHoleList::find(&node.config).is_some() => {
                self.user.note(&obstacle.message)
            }
            Ok(_) | Err(_) => {}
        }
        Ok(())
    }

    /// Keeps the choice of the run that has begun the migration, unless this one adds `--share`.
    pub(super) fn resume_sharing(&mut self, record: &mut Move) -> Result<(), Failure> {
        if self.arguments.share && !record.starts_sharing {
            let node = OwnNode::find()?;
            shareable(&node)?;
            record.starts_sharing = node.config.shared_list.is_none();
        }
        self.report.starts_sharing = record.starts_sharing;
        Ok(())
    }

    /// Fails if the list to share has a row that must not reach the cluster.
    pub(super) fn refuse_held_rows(&self, plan: &Plan) -> Result<(), Failure> {
        let held_row = plan.held.iter().find(|entry| {
            entry.path.ends_with("pihole.toml") && !pihole::rows::pairs(&entry.text).is_empty()
        });
        let Some(row) = held_row.filter(|_| self.report.starts_sharing) else {
            return Ok(());
        };
        let message = format!(
            "sharing Pi-hole's list changes answers for its row `{}`",
            row.text
        );
        Err(Failure::of(reasons::ANSWERS_DIFFER, message)
            .hint("add --accept-differences, or migrate without sharing"))
    }

    /// Returns when Pi-hole runs with the node's list.
    pub(super) async fn share(
        &mut self,
        record: &mut Move,
        interrupt: &mut Interrupt,
    ) -> Result<(), Failure> {
        if !record.starts_sharing {
            return Ok(());
        }
        if let Some(adguard) = self.place.as_adguard() {
            return self.share_rewrites(adguard, record, interrupt).await;
        }
        let node = OwnNode::find()?;
        let list = shareable(&node)?;
        if record.list_start.is_none() {
            let start = ListStart {
                rows: list.rows()?,
                published: published_pairs(&node)?,
            };
            record.first_read = Some(FirstRead::of(&start, &node.config.name, record.revision));
            record.list_start = Some(start);
            self.journal.save(record)?;
        }
        if list.loads_slowly() {
            self.user.note(SLOW_LOADS);
        }
        let _spinner = self.user.spinner("sharing the list");
        // A node that restarts would wait for this client.
        self.client.disconnect();
        list.start_sharing().await?;
        tokio::select! {
            current = require_current(self.client, None, record.revision) => current,
            () = interrupt.comes() => Err(steps::interrupted()),
        }
    }

    /// The reverse of [`Self::share`]. It needs no quorum.
    pub(super) async fn restore_list(&mut self, record: &mut Move) -> Result<(), Failure> {
        if let Some(adguard) = self.place.as_adguard() {
            return self.restore_rewrites(adguard, record).await;
        }
        let Some(start) = &record.list_start else {
            return Ok(());
        };
        let node = OwnNode::find()?;
        let published = published_pairs(&node)?;
        self.client.disconnect();
        shared_list::stop_sharing(&node).await?;
        let list = PiHoleList::find(&node.config).ok_or_else(no_list)?;
        list.edit(|present| start.restored(present, &published))
            .await?;
        self.report.has_ended_sharing = true;
        Ok(())
    }
}

/// Runs `migrate --unshare`, which needs neither a quorum nor a running Pi-hole.
pub(super) async fn unshare(arguments: &Migrate, user: &impl User) -> Result<(), Failure> {
    let (mut journal, last) = Journal::lock(&own_directory(), None)?;
    let node = OwnNode::find()?;
    let was_shared = shared_list::is_set_up(&node.config);
    shared_list::stop_sharing(&node).await?;
    if let Some(last) = last {
        journal.forget_sharing(last)?;
    }
    let had_marker = shared_list::remove_marker(&node.config).await?;

    let mut report = MigrationReport::new(Kind::PiHole.to_string(), arguments);
    report.state = Outcome::NotShared;
    if was_shared || had_marker {
        report.state = Outcome::Unshared;
        report.notes.push(format!(
            "{NOT_SHARED} To move them out of Pi-hole, run `router-hosts migrate --yes`."
        ));
    }
    user.report(&report)
}

/// Tells the journal that `dns connect --undo` has ended the sharing. A failure is a warning, because that command has done its work.
pub fn note_end_of_sharing(user: &impl User) {
    if let Err(failure) = forget_sharing() {
        user.warn(&format!(
            "{}: if Pi-hole's list was shared, correct that, then run `router-hosts migrate --unshare`",
            failure.message
        ));
    }
}

fn forget_sharing() -> Result<(), Failure> {
    super::journal::unmark_if_finished(&own_directory())?;
    let Some((mut journal, last)) = open_journal()? else {
        return Ok(());
    };
    if last.starts_sharing || journal.earlier().iter().any(|record| record.starts_sharing) {
        journal.forget_sharing(last)?;
    }
    Ok(())
}

/// Whether this machine has a list that it could share, and does not.
pub fn can_offer_sharing() -> bool {
    OwnNode::find().is_ok_and(|node| node.config.shared_list.is_none() && shareable(&node).is_ok())
}

fn shareable(node: &OwnNode) -> Result<PiHoleList, Failure> {
    let list = PiHoleList::find(&node.config).ok_or_else(no_list)?;
    shared_list::service_of(node)?;
    match list.lock()? {
        Some(lock) => Err(lock),
        None => Ok(list),
    }
}

fn no_list() -> Failure {
    let message = "this machine has no list to share: only Pi-hole 6 and AdGuard Home have one";
    Failure::of(reasons::NO_RESOLVER, message).hint("start the resolver, or omit --share")
}

fn published_pairs(node: &OwnNode) -> Result<Pairs, Failure> {
    Ok(pairs_of_hosts(&published(&node.config.hosts_path)?))
}

pub(super) async fn require_current(
    client: &mut Client,
    url: Option<&str>,
    revision: u64,
) -> Result<(), Failure> {
    match until_at_rest(client, url, revision).await? {
        None => Ok(()),
        Some(fault) => Err(not_current(url, &fault)),
    }
}

/// Waits until the node has nothing of `revision` left to write into the list. Returns the fault if it has given up.
/// `url` is that of an AdGuard Home, and `None` for Pi-hole.
pub(super) async fn until_at_rest(
    client: &mut Client,
    url: Option<&str>,
    revision: u64,
) -> Result<Option<String>, Failure> {
    let id = OwnNode::find()?.config.id;
    let deadline = Instant::now() + CURRENT_TIME;
    loop {
        let status = client.status_without_hashes().await;
        let mut nodes = status.iter().flat_map(|status| &status.answer.nodes);
        if let Some(own) = nodes.find(|node| node.id == id)
            && let Some(list) = list_of(own, url)
        {
            let faults = diagnosis::wire::list_faults(list);
            if let Some(fault) = faults.iter().find(|fault| fault.stops_sharing()) {
                return Ok(Some(format!("the list {fault}")));
            }
            if list.is_current && list.revision >= revision {
                return Ok(None);
            }
        }
        // A node that is starting may fail to answer.
        if Instant::now() >= deadline {
            status?;
            return Err(not_current(
                url,
                &format!("it has not loaded the node's list within {CURRENT_TIME:?}"),
            ));
        }
        sleep(PAUSE).await;
    }
}

fn list_of<'a>(node: &'a pb::NodeStatus, url: Option<&str>) -> Option<&'a pb::SharedList> {
    match url {
        Some(url) => node.shared_rewrites.iter().find(|list| list.url == url),
        None => node.shared_list.as_ref(),
    }
}

pub(super) fn not_current(url: Option<&str>, cause: &str) -> Failure {
    if let Some(url) = url {
        let message = format!("cannot share the DNS rewrites of AdGuard Home at {url}: {cause}");
        return Failure::of(reasons::RESOLVER_SETUP, message)
            .hint("correct that (docs/guides/adguard-home.md), then run the command again");
    }
    let message = format!("cannot share Pi-hole's Local DNS Records: {cause}");
    Failure::of(reasons::RESOLVER_SETUP, message)
        .hint("correct that, or migrate without sharing (docs/guides/pi-hole.md, Limits of the shared list)")
}

const CONSEQUENCES: &str = "\
Pi-hole's Local DNS Records can list the cluster's hosts. An edit there then reaches all resolvers.
So Pi-hole's users can change the cluster's names; without a Pi-hole password, the whole LAN can.
Teleporter backups keep the hosts, but lack the cluster's static leases and other records.
";

const SLOW_LOADS: &str = "with FTLCONF_webserver_api_password, Pi-hole can drop an edit that closely follows another; \
    if a tool edits the list, remove that variable: Pi-hole keeps the password";

const CURRENT_TIME: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(250);

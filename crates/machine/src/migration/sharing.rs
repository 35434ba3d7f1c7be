//! The part of a migration that shares a list: the choice, the step, and its reversal.
//!
//! The step comes before the comparison, which thus judges the list that the node writes. Sharing alone is a migration, too.

mod size;
#[cfg(test)]
mod tests;

use super::journal::Move;
use super::{Caller, Migration, Place, Scope, cluster, steps};
use crate::User;
use crate::sharing::{self, InstalledNode, List, Node};
use client::Client;
use client::signals::Interrupt;
use hosts::{Host, HostFields};
use migrate::entries::Plan;
use reports::failure::{Failure, reasons};

/// The list of a [`Place`], with what a migration must know and do around its sharing.
pub(crate) trait Shareable: List {
    fn terms(&self) -> &'static Terms;

    /// Whether the node shared it when this command began.
    fn is_shared(&self) -> bool;

    /// Fails if it cannot be shared. Returns the limits that the user must know.
    async fn check(&self, client: &mut Client, user: &impl User) -> Result<Vec<String>, Failure>;

    /// How many of its names and addresses the node would read.
    async fn entry_count(&self) -> Result<usize, Failure>;

    /// Its valid rows if it has a marker of the cluster with this id; otherwise none.
    async fn rows_copied_from(&self, cluster_id: &str) -> Result<Vec<HostFields>, Failure>;

    /// Brings the table of a shared list up to date, and waits for the node. Returns notes for the report.
    async fn renew(&self, node: &impl Node) -> Result<Vec<String>, Failure> {
        sharing::until_current(&self.table(), 0, node).await?;
        Ok(Vec::new())
    }

    /// Fails if another node shares it. This may change the list, so the user has agreed.
    async fn require_no_other_node(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// Tells the user what to expect of the list that the node has just written.
    async fn advise(&self, is_compared: bool, user: &impl User) -> Result<(), Failure>;
}

/// What a kind of list is for its resolver, and for the user.
pub(crate) struct Terms {
    /// Its name on the resolver's page.
    pub(super) name: &'static str,
    /// Whether it is the only source of its resolver. It is then always shared, and takes the place of a connection.
    pub(super) is_complete: bool,
    /// What the user must know before agreeing.
    pub(super) consequences: &'static str,
}

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Decides whether this migration starts to share. Unless the list is complete, only `--share` or a typed answer does that.
    pub(super) async fn choose_sharing(&mut self) -> Result<(), Failure> {
        let arguments = self.arguments;
        let Some(list) = self.place.list()? else {
            if arguments.share && arguments.router.is_none() {
                return Err(no_list());
            }
            return Ok(());
        };
        let terms = list.terms();
        let is_wanted = terms.is_complete || arguments.share;
        if list.is_shared() {
            if is_wanted && !arguments.dry_run {
                // A node that restarts would wait for this client.
                self.client.disconnect();
                let notes = list.renew(&InstalledNode::find()?).await?;
                self.report.notes.extend(notes);
            }
            return Ok(());
        }

        // For a complete list, the one question follows the inventory.
        let asks =
            !terms.is_complete && !arguments.yes && !arguments.dry_run && self.user.is_present();
        if !is_wanted && !asks {
            return Ok(());
        }
        match self.check(&list).await {
            Ok(limits) => self.report.limits = limits,
            Err(obstacle) if is_wanted => return Err(obstacle),
            Err(obstacle) => {
                self.user.note(&obstacle.message);
                return Ok(());
            }
        }
        if asks {
            self.report.starts_sharing = self.ask_to_share(terms).await?;
            return Ok(());
        }
        if !terms.is_complete && arguments.caller != Caller::Step(Scope::List) {
            self.user.note(terms.consequences);
        }
        self.report.starts_sharing = true;
        Ok(())
    }

    /// As [`Shareable::check`]. The size is first, because the plan for a long list takes minutes.
    async fn check(&mut self, list: &impl Shareable) -> Result<Vec<String>, Failure> {
        size::require_room(&list.table(), list.entry_count().await?)?;
        self.require_room(list, &Plan::default()).await?;
        list.check(self.client, self.user).await
    }

    /// Fails if the list cannot take the hosts of the cluster after the import of `plan`.
    pub(super) async fn require_room(
        &mut self,
        list: &impl Shareable,
        plan: &Plan,
    ) -> Result<(), Failure> {
        let (present, _) = cluster::rows(self.client).await?;
        let present = present.iter().map(|row| &row.fields);
        let rows = present.chain(plan.rows.iter().map(|(_, row)| row));
        size::require_room(&list.table(), size::listed_at_least(rows))
    }

    async fn ask_to_share(&self, terms: &Terms) -> Result<bool, Failure> {
        self.user.tell(&format!("{}\n", terms.consequences));
        let has_agreed = self.user.agrees("Share the list?").await?;
        if self.arguments.share && !has_agreed {
            return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
        }
        Ok(has_agreed)
    }

    /// Keeps the choice of the run that has begun the migration, unless this one adds `--share`.
    pub(super) async fn resume_sharing(&mut self, record: &mut Move) -> Result<(), Failure> {
        if self.arguments.share && !record.starts_sharing {
            let list = self.place.list()?.ok_or_else(no_list)?;
            self.check(&list).await?;
            record.starts_sharing = !list.is_shared();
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

    /// Returns when the resolver runs with the node's list.
    pub(super) async fn share(
        &mut self,
        record: &mut Move,
        interrupt: &mut Interrupt,
    ) -> Result<(), Failure> {
        if !record.starts_sharing {
            return Ok(());
        }
        let list = self.place.list()?.ok_or_else(no_list)?;
        let (rows, _) = cluster::rows(self.client).await?;
        // A node that restarts would wait for this client.
        self.client.disconnect();
        let step = Step {
            list: &list,
            node: &InstalledNode::find()?,
            save: &|record| self.journal.save(record),
        };
        let spinner = self.user.spinner("sharing the list");
        step.perform(record, &rows, interrupt).await?;
        drop(spinner);
        list.advise(!record.answers.is_empty(), self.user).await
    }

    /// The reverse of [`Self::share`]. It needs no quorum.
    pub(super) async fn restore_list(&mut self, record: &mut Move) -> Result<(), Failure> {
        let was_begun = record.saved.has_rows();
        let Some(list) = self.place.list()? else {
            return if was_begun { Err(no_list()) } else { Ok(()) };
        };
        self.client.disconnect();
        let step = Step {
            list: &list,
            node: &InstalledNode::find()?,
            // A full disk must not prevent the rollback.
            save: &|record| {
                if let Err(failure) = self.journal.save(record) {
                    self.user.warn(&failure.message);
                }
                Ok(())
            },
        };
        step.reverse(record).await?;
        self.report.has_ended_sharing |= was_begun;
        Ok(())
    }
}

/// The step that shares one list. Both directions can be repeated, from any state that the journal has.
struct Step<'a, L, N> {
    list: &'a L,
    node: &'a N,
    /// Writes the journal.
    save: &'a dyn Fn(&Move) -> Result<(), Failure>,
}

impl<L: List, N: Node> Step<'_, L, N> {
    /// `cluster` has the present rows of the cluster.
    async fn perform(
        &self,
        record: &mut Move,
        cluster: &[Host],
        interrupt: &mut Interrupt,
    ) -> Result<(), Failure> {
        if !record.saved.has_rows() {
            record.saved = self.list.save_rows(cluster, record.revision).await?;
            (self.save)(record)?;
        }
        let table = self.list.table();
        sharing::start(&table, &self.list.prepare()?, self.node).await?;
        tokio::select! {
            biased;
            () = interrupt.comes() => return Err(steps::interrupted()),
            current = sharing::until_current(&table, record.revision, self.node) => current?,
        }
        self.list.save_first_write(&mut record.saved).await?;
        (self.save)(record)
    }

    async fn reverse(&self, record: &mut Move) -> Result<(), Failure> {
        if record.saved.has_rows() {
            sharing::stop(&self.list.table(), self.node).await?;
            self.list.restore_rows(&record.saved).await?;
            record.saved.forget_rows();
            (self.save)(record)?;
        }
        // Until the journal has that, a repetition needs the login.
        self.list.revoke_access()
    }
}

fn no_list() -> Failure {
    let message = "this machine has no list to share: only Pi-hole 6 and AdGuard Home have one";
    Failure::of(reasons::NO_RESOLVER, message).hint("start the resolver, or omit --share")
}

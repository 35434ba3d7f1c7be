//! Decides when a plan may be committed, so that the others are not ahead of the resolver, and follow no cut file.
//!
//! An addition is due at once, and a changed address as soon as the resolver answers it. A loss needs two equal, complete
//! readings and a resolver that answers.

use std::net::SocketAddr;
use std::sync::Arc;

use cluster::network::Network;
use following::{Effect, Occasion, Plan};
use hosts::{HostEdit, HostFields, RecordName};
use thiserror::Error;

use super::readings::{Loading, Reading};
use crate::resolver::{Presence, ask};

/// Asks one followed resolver what it has loaded.
pub(super) struct DueCheck {
    network: Arc<dyn Network>,
    address: SocketAddr,
    presence: Presence,
}

/// Why a plan waits for its resolver.
#[derive(Debug, Error)]
pub(super) enum NotLoaded {
    #[error("the resolver does not answer")]
    Silent,
    #[error("the resolver does not answer the new name {0}; reload it")]
    Unanswered(RecordName),
}

impl DueCheck {
    pub(super) fn new(network: Arc<dyn Network>, address: SocketAddr) -> Self {
        Self {
            network,
            address,
            presence: Presence::default(),
        }
    }

    /// False if `plan` waits for another reading, and an error if it waits for the resolver.
    pub(super) async fn is_due(
        &self,
        plan: &Plan,
        reading: &Reading,
        occasion: Occasion,
    ) -> Result<bool, NotLoaded> {
        if occasion != Occasion::Reading && !reading.is_confirmed {
            return Ok(false);
        }
        if plan.effect == Effect::Adds || reading.is_settled() {
            self.check_loaded(plan, reading.loading).await?;
            return Ok(true);
        }
        match &plan.effect {
            Effect::Changes(rows) if reading.gap.is_none() && rows.len() <= CHANGES_ASKED_MAX => {
                for row in rows {
                    self.check_answered(row).await?;
                }
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    /// Fails unless the resolver answers.
    pub(super) async fn check_running(&self) -> Result<(), NotLoaded> {
        let presence = self.presence.ask(&*self.network, self.address).await;
        presence.map(drop).map_err(|_| NotLoaded::Silent)
    }

    async fn check_loaded(&self, plan: &Plan, loading: Loading) -> Result<(), NotLoaded> {
        if loading == Loading::Generated && plan.effect == Effect::Adds {
            return Ok(());
        }
        self.check_running().await?;
        if loading != Loading::Answered {
            return Ok(());
        }

        // The name of a static lease has an answer only during the lease.
        let written = plan.edits.iter().filter_map(|edit| match edit {
            HostEdit::Add(fields)
            | HostEdit::AddExpiring { host: fields, .. }
            | HostEdit::Replace { fields, .. } => Some(fields),
            HostEdit::Update { .. } | HostEdit::Delete { .. } => None,
        });
        let samples = written.filter(|row| !row.is_record() && row.mac.is_none());
        let mut result = Ok(());
        for host in Vec::from_iter(samples.take(SAMPLES_MAX)) {
            result = self.check_answered(host).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }

    async fn check_answered(&self, row: &HostFields) -> Result<(), NotLoaded> {
        let unanswered = || NotLoaded::Unanswered(row.name());
        let name = dns::check::asked(&row.name()).ok_or_else(unanswered)?;
        let answer = ask(&*self.network, self.address, &name, row.data.kind()).await;
        let answer = answer.map_err(|_| unanswered())?;

        // The answer has the data of a wildcard as those of a host.
        let wanted = row.data.to_string();
        let has_data = answer.data.iter().any(|data| data.to_string() == wanted);
        // A CNAME to a host of the same files gives a name of that host, but Unbound answers it without the address.
        let is_bare_cname = answer.data.is_empty() && answer.alias.is_some();
        if has_data || is_bare_cname {
            return Ok(());
        }
        Err(unanswered())
    }
}

impl Reading {
    /// Whether a missing entry is really gone.
    pub(super) const fn is_settled(&self) -> bool {
        self.is_confirmed && self.gap.is_none()
    }
}

/// A plan that changes more rows waits for the second reading.
const CHANGES_ASKED_MAX: usize = 32;

/// The most new hosts for which the resolver is asked. One answer is enough, because a view can hide a name from the node.
const SAMPLES_MAX: usize = 3;

//! Calls of `LeaseService`. The node that answers has the leases in memory, and needs no majority.

use super::Leases;
use crate::{Answer, Call, ChangedHost, Client, Committed, READ, Request, View};
use hosts::{HostFields, HostPatch, HostRef, Hostname, Mac};
use proto::leases::{GetReservationRequest, ListLeasesRequest, ListLeasesResponse};
use reports::change::Outcome;
use reports::failure::{Failure, reasons};
use reports::lease::{Kept, Lease};
use reports::reservation::ReservationState;
use std::net::Ipv4Addr;
use std::time::Duration;

/// Timeout of a call whose answer only adds a hint to another one.
const HINT: Duration = Duration::from_secs(2);

impl Client {
    /// Why [`Client::leases`] returns `None`, and what to do.
    pub const LEASES_NOT_CONFIGURED: &str = "the node that answered has no table [leases], and knows no lease: run \
        `router-hosts dns connect --apply` on it, or add the table to its configuration";

    /// Makes the lease with this name or first label a host, with the MAC address of its device if that is possible.
    pub async fn keep_lease(
        &mut self,
        name: &Hostname,
        request: &Request,
    ) -> Result<Committed<Kept>, Failure> {
        let Some(found) = self.leases(Some(name)).await? else {
            let message = format!("no lease is named {name}");
            return Err(Failure::of(reasons::NO_LEASE, message).hint(Self::LEASES_NOT_CONFIGURED));
        };
        self.keep_as_host(Lease::choose(name, found)?, request)
            .await
    }

    /// Makes the device with a lease for `address` a host with this name, whichever name the device has sent.
    pub async fn name_device(
        &mut self,
        address: Ipv4Addr,
        name: &Hostname,
        request: &Request,
    ) -> Result<Committed<Kept>, Failure> {
        let answer = self.list_leases(named(None), self.limit(READ)).await?;
        let ip_address = address.to_string();
        let used = answer.leases.into_iter().filter(|lease| lease.used);
        let mut leases = answer.nameless.into_iter().chain(used);
        if let Some(lease) = leases.find(|lease| lease.ip_address == ip_address) {
            return self
                .keep_as_host(Lease::from(lease).named(name), request)
                .await;
        }

        // A repeated request finds its host, and the device is no longer listed.
        let query = format!("ip:{address}");
        let Answer { value, revision } = self.search_hosts(&query, View::default()).await?;
        let Some(host) = value
            .into_iter()
            .find(|host| host.enabled && host.hostname == *name)
        else {
            let hint = if answer.is_configured {
                "`router-hosts lease list --nameless` shows the devices without a name"
            } else {
                Self::LEASES_NOT_CONFIGURED
            };
            let message = format!("no device that can be named has a lease for {address}");
            return Err(Failure::of(reasons::NO_LEASE, message).hint(hint));
        };
        let unchanged = ChangedHost {
            host,
            warnings: Vec::new(),
        };
        let done = self.finish(request, revision).await?;
        Ok(done.map(|done| Kept {
            added: unchanged.report(Outcome::Unchanged, done),
            reservation: None,
        }))
    }

    async fn keep_as_host(
        &mut self,
        lease: Lease,
        request: &Request,
    ) -> Result<Committed<Kept>, Failure> {
        // A repeated request finds its host, which has displaced the lease.
        let query = format!("ip:{}", lease.ip_address);
        let Answer { value, revision } = self.search_hosts(&query, View::default()).await?;
        let found = value.into_iter().find(|host| lease.is_kept_by(host));
        let found = found.map(|value| Answer { value, revision });
        let mac = lease.mac_for(found.as_ref().map(|answer| &answer.value));
        let wanted = mac.clone().unwrap_or_default();
        let (outcome, mut kept) = self.keep(&lease, found.as_ref(), wanted, request).await?;
        let left_out = mac
            .err()
            .map(|why| format!("the reservation was left out: {why}"));
        kept.value.warnings.extend(left_out);
        let done = self.finish(request, kept.revision).await?;
        let state = self
            .reservation(&kept.value.host)
            .await
            .unwrap_or_else(|failure| {
                tracing::debug!(failure.message, "the state of the reservation is unknown");
                None
            });
        Ok(done.map(|done| Kept::new(kept.value.report(outcome, done), &lease, state.as_ref())))
    }

    /// Adds the host of a lease, or gives the one that was `found` its MAC address.
    async fn keep(
        &mut self,
        lease: &Lease,
        found: Option<&Answer<hosts::Host>>,
        mac: Option<Mac>,
        Request { key, .. }: &Request,
    ) -> Result<(Outcome, Answer<ChangedHost>), Failure> {
        let Some(Answer {
            value: host,
            revision,
        }) = found
        else {
            let host = HostFields {
                mac,
                ..lease.host()?
            };
            return Ok((Outcome::Added, self.add_host(&host, key).await?));
        };
        if mac.is_none() {
            let (host, warnings, revision) = (host.clone(), Vec::new(), *revision);
            let value = ChangedHost { host, warnings };
            return Ok((Outcome::Unchanged, Answer { value, revision }));
        }
        let (id, mac) = (HostRef::Id(host.id), Some(mac));
        let patch = HostPatch {
            mac,
            ..HostPatch::default()
        };
        let updated = self.update_host(&id, &patch, Some(host.version), key);
        Ok((Outcome::Updated, updated.await?))
    }

    /// All leases, or those with this name or first label; `None` if the node has no table `[leases]`.
    ///
    /// # Errors
    /// No node answers.
    pub async fn leases(&mut self, name: Option<&Hostname>) -> Result<Option<Vec<Lease>>, Failure> {
        let answer = self.list_leases(named(name), self.limit(READ)).await?;
        let leases = answer.leases.into_iter().map(Lease::from);
        Ok(answer.is_configured.then(|| leases.collect()))
    }

    /// The DHCP devices without a name whose address no host has; `None` if the node has no `[leases]` table.
    pub async fn nameless_leases(&mut self) -> Result<Option<Vec<Lease>>, Failure> {
        let answer = self.list_leases(named(None), self.limit(READ)).await?;
        let leases = answer.nameless.into_iter().map(Lease::from);
        Ok(answer.is_configured.then(|| leases.collect()))
    }

    /// The state of the reservation of `host`; `None` if it has none, in a session, or if the node has yet to get it.
    pub async fn reservation(
        &mut self,
        host: &hosts::Host,
    ) -> Result<Option<ReservationState>, Failure> {
        if host.reservation().is_none() || self.edit_token().is_some() {
            return Ok(None);
        }
        let message = GetReservationRequest {
            id: host.id.to_string(),
            version: host.version.get(),
        };
        let call = Call::read("read the state of the reservation", self.limit(READ));
        let answer = self.answer(call, message, Leases::get_reservation).await?;
        Ok(ReservationState::of(answer.value))
    }

    /// The number of used leases, for a hint; 0 after any failure.
    pub async fn used_leases(&mut self) -> u32 {
        let message = ListLeasesRequest {
            only_count: true,
            ..named(None)
        };
        self.for_hint(message).await.used
    }

    /// The used lease with this name or first label, for a hint; `None` after any failure, too.
    pub async fn used_lease(&mut self, name: &Hostname) -> Option<Lease> {
        let mut found = self.for_hint(named(Some(name))).await.leases.into_iter();
        found.find(|lease| lease.used).map(Lease::from)
    }

    async fn for_hint(&mut self, message: ListLeasesRequest) -> ListLeasesResponse {
        let answer = self.list_leases(message, self.limit(HINT).min(HINT)).await;
        answer.unwrap_or_else(|failure| {
            tracing::debug!(failure.message, "no hint about leases");
            ListLeasesResponse::default()
        })
    }

    async fn list_leases(
        &mut self,
        message: ListLeasesRequest,
        limit: Duration,
    ) -> Result<ListLeasesResponse, Failure> {
        let call = Call::read("list the leases", limit);
        Ok(self.answer(call, message, Leases::list_leases).await?.value)
    }
}

fn named(name: Option<&Hostname>) -> ListLeasesRequest {
    ListLeasesRequest {
        name: name.map(Hostname::to_string).unwrap_or_default(),
        ..ListLeasesRequest::default()
    }
}

//! Replaces the authority that signs (ADR 25).

use std::sync::Arc;

use super::decide::TrustDraft;
use super::{
    Accepts, Authority, AuthorityCertificate, TrustEvent, TrustOutcome, TrustRejection, TrustReply,
};
use crate::projection::Projection;

impl Projection {
    /// The authorities that accept anyone, the oldest first: those made by hand, and last the one that signs.
    pub fn open_authorities(&self) -> impl DoubleEndedIterator<Item = &Arc<Authority>> {
        let all = self.authorities();
        all.filter(|authority| authority.accepts == Accepts::Anyone)
    }

    /// Whether the authority that signs has replaced another one.
    pub fn was_rotated(&self) -> bool {
        let newest = self.authorities().next_back();
        newest.is_some_and(|newest| newest.link.is_some())
    }
}

pub(super) fn draft(
    hosts: &Projection,
    replaces: u32,
    certificate: &AuthorityCertificate,
    link: &AuthorityCertificate,
) -> Result<TrustDraft, TrustRejection> {
    let newest = hosts.authorities().next_back();
    let newest = newest.ok_or(TrustRejection::NoAuthority)?;
    let generation = newest.generation;
    if newest.certificate == *certificate {
        let outcome = TrustOutcome::AuthorityReplaced { generation };
        return Ok(TrustDraft::Nothing(outcome));
    }
    // The link would not lead to the newest one.
    if generation != replaces {
        return Err(TrustRejection::AuthorityExists);
    }
    let event = TrustEvent::AuthorityReplaced(Arc::new(Authority {
        generation: generation.saturating_add(1),
        certificate: certificate.clone(),
        accepts: Accepts::Anyone,
        link: Some(link.clone()),
    }));
    Ok(TrustDraft::Change(
        vec![event],
        TrustReply::AuthorityReplaced,
    ))
}

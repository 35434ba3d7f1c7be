//! Clients that are locked out, or will be: by the end of a certificate, or by refused updates.

use super::Survey;
use super::certificates::time_left;
use crate::client_certificates::is_replaced;
use crate::limits;
use findings::faults::clients::{ClientFault, RefusalCause};
use findings::{Finding, SubjectKind};
use hosts::{Timestamp, sort};
use std::collections::BTreeSet;

/// One finding for each client with a certificate in use that expires within [`limits::CERTIFICATE_ENDS_SOON`].
pub(super) fn ending_certificates(survey: &Survey) -> Vec<Finding> {
    let soon = survey.tls_time.plus(limits::CERTIFICATE_ENDS_SOON);
    let mut ending: Vec<_> = survey
        .nodes
        .iter()
        .flat_map(|node| &node.client_certificates)
        .filter(|used| used.is_ending && used.expires_ms <= soon.as_millis())
        .filter(|used| !is_replaced(used, &survey.nodes))
        .collect();
    sort::by_key(&mut ending, |used| used.expires_ms);
    let mut named = BTreeSet::new();
    ending.retain(|used| named.insert(used.identity.clone()));

    let findings = ending.into_iter().map(|used| {
        let at = Timestamp::from_millis(used.expires_ms);
        let fault = ClientFault::CertificateEnds {
            at,
            left: time_left(at, survey.tls_time),
            address: used.address.clone(),
            is_issued: used.is_issued,
        };
        SubjectKind::Client.named(&used.identity).has(fault)
    });
    findings.collect()
}

/// One finding for each DNS key that a node refuses again and again.
pub(super) fn refused_keys(survey: &Survey) -> Vec<Finding> {
    let mut named = BTreeSet::new();
    let mut findings = Vec::new();
    for refused in survey.nodes.iter().flat_map(|node| &node.refused_keys) {
        if let Ok(key) = refused.key.parse()
            && named.insert(&refused.key)
        {
            let cause = match refused.obstacle.as_str() {
                "" => RefusalCause::Other(refused.reason.clone()),
                obstacle => RefusalCause::NotOwned {
                    name: refused.name.clone(),
                    obstacle: obstacle.into(),
                },
            };
            let subject = SubjectKind::Key.named(&refused.key);
            findings.push(subject.has(ClientFault::KeyRefused { key, cause }));
        }
    }
    findings
}

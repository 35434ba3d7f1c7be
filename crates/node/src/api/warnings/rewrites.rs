//! The warnings about names that the rewrites of AdGuard Home answer otherwise than other resolvers.

use dns::routes::is_top_of_public_domain;
use hosts::{Consequences, Difference, Host, WarningCode, has_public_top_level};

/// Adds the warnings of a cluster that shares rewrites.
pub(super) fn warn(found: &mut Consequences, changed: &[Difference]) {
    for warning in &mut found.shown {
        if warning.reason == WarningCode::HidesWildcard {
            warning.message += ". In AdGuard Home, the wildcard still answers for that name";
        }
    }
    for Difference { before, after } in changed {
        if let Some(row) = after
            && !before
                .iter()
                .any(|old| old.enabled && old.name() == row.name())
            && let Some(hidden) = hidden_by(row)
        {
            let message = format!(
                "in AdGuard Home, the rewrite {} also hides {hidden}",
                row.name()
            );
            found.add(WarningCode::HidesName, row, message);
        }
    }
}

/// The hidden records, with the remedy.
fn hidden_by(row: &Host) -> Option<String> {
    let domain = row.hostname.as_str();
    if !has_public_top_level(domain) || !dns::compare::rewrites::is_rewrite(row) {
        return None;
    }
    if row.data.is_wildcard() {
        return Some(format!(
            "the public _acme-challenge.{domain}. If an ACME client needs that name, add a rewrite from it to itself"
        ));
    }
    is_top_of_public_domain(domain)
        .then(|| "its public MX and TXT records. If you need those, use a name below it".to_owned())
}

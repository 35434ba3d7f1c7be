//! `router add --if-not-exists`.

use crate::args::router::Add;
use client::Client;
use client::router::kind_of_copy;
use hosts::trust::RouterKind;
use proto::convert::router_address;
use reports::existing::{Existing, Unchanged};
use reports::failure::Failure;
use reports::router::RouterAdded;
use reports::status::{RouterCheck, RouterState};

/// The router at the wanted address; `None` if there is none, or if `router add` has to finish or repair its setup.
///
/// # Errors
/// The router differs from a given option. As in every `router add`, an absent option keeps its stored value.
pub(super) async fn find(
    wanted: &Add,
    client: &mut Client,
) -> Result<Option<Unchanged<RouterAdded>>, Failure> {
    let status = client.status_without_hashes().await?.answer;
    let address = router_address(&wanted.address);
    let Some(found) = status
        .routers_and_access_points()
        .find(|router| router_address(&router.address) == address)
        .cloned()
    else {
        return Ok(None);
    };
    let is_copy = kind_of_copy(&found).is_some();
    let is_access_point = found.is_access_point();
    let is_installed = !found.host_key.is_empty();

    let mut existing = Existing::new(format!("the router {}", found.name));
    // `--kind openwrt` adds an access point, too.
    let is_openwrt = RouterKind::parse(&wanted.kind) == Some(RouterKind::OpenWrt);
    if !(is_access_point && is_openwrt) {
        existing.compare("kind", [&found.kind], [&wanted.kind]);
    }
    for (field, stored, given) in [
        ("name", &found.name, &wanted.name),
        ("site", &found.site, &wanted.site),
    ] {
        let stored = Some(stored.to_lowercase()).filter(|text| !text.is_empty());
        existing.compare_given(field, stored, given.as_deref().map(str::to_lowercase));
    }
    if !wanted.domain.is_empty() {
        let domains = wanted
            .domain
            .iter()
            .map(|domain| domain.trim_matches('.').to_lowercase());
        existing.compare("domains", &found.domains, domains);
    }
    if is_installed {
        existing.compare_given("SSH port", Some(found.ssh_port), wanted.port);
        existing.compare_given("user", Some(&found.user), wanted.user.as_ref());
        let wanted_key = wanted.host_key.as_deref().map(without_comment);
        existing.compare_given(
            "host key",
            Some(without_comment(&found.host_key)),
            wanted_key,
        );
    }

    let router = RouterState::from(found);
    let answers = match router.state {
        RouterCheck::Right => true,
        // A copy stays unchecked while the cluster has no host.
        RouterCheck::Unchecked => is_copy,
        _ => router.is_right_in_domains,
    };
    let report = RouterAdded {
        answered: router.answered_host.clone(),
        router: Some(router),
        ..RouterAdded::default()
    };
    let unchanged = existing.unchanged(report, "omit --if-not-exists to change the router")?;
    if (is_copy || is_access_point) && !is_installed {
        return Ok(None);
    }
    Ok((answers || wanted.no_wait || wanted.print).then_some(unchanged))
}

/// The type and the data of an SSH public key.
fn without_comment(key: &str) -> String {
    Vec::from_iter(key.split_whitespace().take(2)).join(" ")
}

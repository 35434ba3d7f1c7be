//! `--if-not-exists` for hosts and records.

use client::{Answer, ChangedHost, Client, View};
use hosts::{Host, HostFields, RecordType, Ttl};
use proto::Reason;
use reports::change::Outcome;
use reports::existing::Existing;
use reports::failure::Failure;

/// What a command wants beyond the fields of its row.
#[derive(Copy, Clone, Default)]
pub(in crate::commands) struct AddOptions {
    /// The new host gets an expiry time.
    pub(super) expires: bool,
    /// The name may have other addresses of the same family.
    pub(super) is_additional: bool,
}

/// Calls `add`, unless the cluster has `wanted`.
///
/// # Errors
/// The row has other values, or its name, also as an alias, has only other addresses of the same family in its site.
pub(in crate::commands) async fn add_if_missing(
    wanted: &HostFields,
    options: AddOptions,
    client: &mut Client,
    add: impl AsyncFnOnce(&mut Client) -> Result<Answer<ChangedHost>, Failure>,
) -> Result<(Outcome, Answer<ChangedHost>), Failure> {
    if let Some(found) = find(wanted, options, client).await? {
        return Ok((Outcome::Unchanged, found));
    }
    match add(client).await {
        // Another machine runs the same script, and was faster.
        Err(failure) if matches!(failure.reason, Reason::Duplicate | Reason::DuplicateRecord) => {
            let found = find(wanted, options, client).await?;
            Ok((Outcome::Unchanged, found.ok_or(failure)?))
        }
        added => Ok((Outcome::Added, added?)),
    }
}

async fn find(
    wanted: &HostFields,
    options: AddOptions,
    client: &mut Client,
) -> Result<Option<Answer<ChangedHost>>, Failure> {
    let name = wanted.name();
    let kind = wanted.data.kind();
    let Answer {
        value: mut rows,
        revision,
    } = if wanted.is_record() {
        client
            .list_records(Some(&name), Some(kind), View::default())
            .await?
    } else {
        client.hosts_named(&name.hostname, View::default()).await?
    };
    rows.retain(|row| row.data.kind() == kind && row.record_sets().any(|set| set.name == name));
    // The add replaces such a host.
    rows.retain(|row| !(row.is_automatic() && row.data == wanted.data));

    // Several TXT or MX records are usual. A second address would hide that the first one is outdated.
    let is_address = matches!(kind, RecordType::A | RecordType::AAAA);
    let same_data = rows.iter().find(|row| row.data == wanted.data);
    let other_address = rows
        .iter()
        .find(|row| is_address && !options.is_additional && row.site() == wanted.site());
    let Some(found) = same_data.or(other_address) else {
        return Ok(None);
    };
    require_equal(found, wanted, options.expires)?;
    let value = ChangedHost {
        host: found.clone(),
        warnings: Vec::new(),
    };
    Ok(Some(Answer { value, revision }))
}

fn require_equal(found: &Host, wanted: &HostFields, expires: bool) -> Result<(), Failure> {
    let HostFields {
        data,
        hostname,
        aliases,
        tags,
        comment,
        enabled,
        policy: _,
        ttl,
        expires: _,
        mac,
    } = wanted;
    let noun = if wanted.is_record() { "record" } else { "host" };
    let mut existing = Existing::new(format!("the {noun} {}", wanted.name()));
    existing.compare("hostname", [&found.hostname], [hostname]);
    existing.compare("address", [&found.data], [data]);
    existing.compare(
        "aliases",
        found.aliases.iter(),
        aliases.without(hostname).iter(),
    );
    existing.compare("tags", found.tags.composed().iter(), tags.composed().iter());
    existing.compare("comment", &found.comment, comment);
    existing.compare("enabled", [found.enabled], [enabled]);
    existing.compare("site", found.site(), wanted.site());
    existing.compare(
        "failover",
        [found.failover().is_some()],
        [wanted.failover().is_some()],
    );
    existing.compare("TTL", found.ttl.map(Ttl::seconds), ttl.map(Ttl::seconds));
    existing.compare("expires", [found.expires.is_some()], [expires]);
    existing.compare("MAC address", found.mac, mac);

    if found.failover().is_some() {
        return existing
            .require_equal("it is a failover name: change it with `router-hosts failover set`");
    }
    let mut hint = format!("change it with `router-hosts {noun} update`");
    if found.data != *data {
        hint.push_str(", or add a second address with `router-hosts host add --additional`");
    }
    existing.require_equal(&hint)
}

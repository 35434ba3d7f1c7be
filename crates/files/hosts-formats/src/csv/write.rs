//! Writes CSV (RFC 4180) with the fields of the gRPC API, separated by commas. Lists are one field, separated by `;` as
//! in earlier clients.

use std::borrow::Cow;

use csv_core::{Terminator, WriterBuilder};

use super::formula::escape_formula;
use crate::host_fields::{
    ADDRESS, ALIASES, COMMENT, DISABLED, EXPIRES, HOSTNAME, ID, MAC, Record, TAGS, TTL,
};
use crate::policy_fields::{PolicyColumns, PolicyRecord};
use hosts::{Host, Projection};

/// The columns that a file has only if a host needs them.
#[derive(Copy, Clone, Debug, Default)]
pub(crate) struct OptionalColumns {
    pub(crate) policy: PolicyColumns,
    ttl: bool,
    expires: bool,
    mac: bool,
}

impl OptionalColumns {
    /// Reads all hosts.
    pub(crate) fn of(hosts: &Projection) -> Self {
        Self {
            policy: PolicyColumns::of(hosts),
            ttl: hosts.hosts().any(|host| host.ttl.is_some()),
            expires: hosts.hosts().any(|host| host.expires.is_some()),
            mac: hosts.hosts().any(|host| host.mac.is_some()),
        }
    }
}

/// Appends the header and a line end. The first six columns are those of earlier clients, some of which rely on the
/// order.
pub(crate) fn write_header(out: &mut Vec<u8>, with: OptionalColumns) {
    let names = [
        ID,
        ADDRESS,
        HOSTNAME,
        COMMENT,
        TAGS,
        ALIASES,
        DISABLED,
        "version",
        "created_at",
        "updated_at",
    ];
    let names = names.into_iter().chain(with.policy.names());
    let names = names
        .chain(with.ttl.then_some(TTL))
        .chain(with.expires.then_some(EXPIRES))
        .chain(with.mac.then_some(MAC));
    let names: Vec<_> = names.map(Cow::Borrowed).collect();
    write_fields(out, &names);
}

/// Appends a record and a line end.
pub(crate) fn write(out: &mut Vec<u8>, host: &Host, with: OptionalColumns) {
    let Record {
        id,
        ip_address,
        hostname,
        comment,
        tags,
        aliases,
        disabled,
        version,
        created_at,
        updated_at,
        policy,
        ttl,
        expires_at,
        mac,
    } = Record::new(host, with.policy);
    // The other fields never begin like a formula.
    let mut fields: Vec<Cow<'_, str>> = vec![
        id.into(),
        ip_address.into(),
        hostname.into(),
        escape_formula(comment.unwrap_or_default().into()),
        escape_formula(tags.join(LIST).into()),
        aliases.join(LIST).into(),
        if disabled { "true" } else { "false" }.into(),
        version.into(),
        created_at.into(),
        updated_at.into(),
    ];
    fields.extend(policy.iter().flat_map(PolicyRecord::texts).map(Cow::Owned));
    let ttl = ttl.map(|ttl| ttl.to_string());
    for (text, is_column) in [(ttl, with.ttl), (expires_at, with.expires), (mac, with.mac)] {
        fields.extend(is_column.then(|| text.unwrap_or_default().into()));
    }
    write_fields(out, &fields);
}

/// Separates the items of a list.
const LIST: &str = ";";

fn write_fields(out: &mut Vec<u8>, fields: &[Cow<'_, str>]) {
    let mut writer = WriterBuilder::new()
        .terminator(Terminator::Any(b'\n'))
        .build();
    // The maximum: every character doubled, two quotes, and a separator.
    let capacity: usize = fields.iter().map(|field| 2 * field.len() + 3).sum();
    let mut line = vec![0; capacity];
    let mut end = 0;
    let mut put = |write: &mut dyn FnMut(&mut [u8]) -> usize| {
        end += write(line.get_mut(end..).unwrap_or_default());
    };
    for (n, field) in fields.iter().enumerate() {
        if n > 0 {
            put(&mut |buffer| writer.delimiter(buffer).1);
        }
        put(&mut |buffer| writer.field(field.as_bytes(), buffer).2);
    }
    put(&mut |buffer| writer.terminator(buffer).1);
    line.truncate(end);
    out.append(&mut line);
}

//! Hosts and their fields.

use hosts::{Address, Aliases, Data, Host, HostFields, HostPatch, Record, Tags, Timestamp, Ttl};

use super::dns::RecordShape;
use super::failover::{PolicyShape, policy_format};
use super::stored::{Stored, load, load_required, within};
use super::wire::FieldError;
use super::{RECORDS, RESERVATIONS};

/// The oldest format that supports the fields of a host or record.
pub(crate) fn host_format(host: &HostFields) -> u32 {
    let of_policy = policy_format(host.policy.as_deref());
    match (&host.data, host.ttl, host.expires) {
        _ if host.mac.is_some() => of_policy.max(RESERVATIONS),
        (Data::Address(_), None, None) => of_policy,
        _ => of_policy.max(RECORDS),
    }
}

message! {
    /// The fields of a host that users set.
    FieldsShape {
        1 address: bytes,
        2 hostname: string,
        3 aliases: repeated string,
        4 tags: repeated string,
        5 comment: optional string,
        6 enabled: bool,
        7 policy: optional message(Box<PolicyShape>),
        // Instead of the address.
        8 record: optional message(Box<RecordShape>),
        9 ttl: optional uint32,
        10 expires: optional uint64,
        11 mac: bytes,
    }
}

impl Stored<FieldsShape> for HostFields {
    fn store(&self) -> FieldsShape {
        let Self {
            data,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            policy,
            ttl,
            expires,
            mac,
        } = self;
        FieldsShape {
            address: data.address().map(|it| it.store()).unwrap_or_default(),
            record: data.record().map(|it| Box::new(it.store())),
            hostname: hostname.store(),
            aliases: aliases.store(),
            tags: tags.store(),
            comment: comment.store(),
            enabled: *enabled,
            policy: policy.store(),
            ttl: ttl.store(),
            expires: expires.store(),
            mac: mac.store(),
        }
    }

    fn load(field: &'static str, wire: FieldsShape) -> Result<Self, FieldError> {
        let FieldsShape {
            address,
            record,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            policy,
            ttl,
            expires,
            mac,
        } = wire;
        within(field, || {
            Ok(Self {
                data: match record {
                    Some(record) => Record::load("", *record)?.into(),
                    None => Address::load("address", address)?.into(),
                },
                hostname: load("hostname", hostname)?,
                aliases: load("aliases", aliases)?,
                tags: load("tags", tags)?,
                comment: load("comment", comment)?,
                enabled,
                policy: load("policy", policy)?,
                ttl: load("ttl", ttl)?,
                expires: load("expires", expires)?,
                mac: load("mac", mac)?,
            })
        })
    }
}

message! {
    /// A host record.
    HostShape {
        1 id: bytes,
        2 fields: message(FieldsShape),
        3 version: uint64,
        4 created: uint64,
        5 updated: uint64,
    }
}

impl Stored<HostShape> for Host {
    fn store(&self) -> HostShape {
        let Self {
            id,
            fields,
            version,
            created,
            updated,
        } = self;
        HostShape {
            id: id.store(),
            fields: Some(fields.store()),
            version: version.store(),
            created: created.store(),
            updated: updated.store(),
        }
    }

    fn load(field: &'static str, wire: HostShape) -> Result<Self, FieldError> {
        let HostShape {
            id,
            fields,
            version,
            created,
            updated,
        } = wire;
        within(field, || {
            Ok(Self {
                fields: load_required("", "facts", fields)?,
                id: load("id", id)?,
                version: load("version", version)?,
                created: load("created", created)?,
                updated: load("updated", updated)?,
            })
        })
    }
}

message! {
    /// Fields to change; absent ones remain unchanged.
    PatchShape for HostPatch {
        1 address: optional bytes,
        2 hostname: optional string,
        3 aliases: optional message(Texts),
        4 tags: optional message(Texts),
        // An empty text removes the comment, because no comment is empty.
        5 comment: optional string,
        6 enabled: optional bool,
        // An empty text removes the site.
        7 site: optional string,
        // Without `new`, it removes the TTL.
        8 ttl: optional message(TtlMove),
        // Without `new`, it removes the end.
        9 expires: optional message(TimeMove),
        // In seconds.
        10 lifetime: optional uint64,
        11 record: optional message(RecordShape),
        // An empty value removes the MAC address.
        12 mac: optional bytes,
    }
}

message! {
    /// A list that may be absent.
    Texts {
        1 texts: repeated string,
    }
}

message! {
    /// The old and new value of an optional TTL.
    TtlMove {
        1 old: optional uint32,
        2 new: optional uint32,
    }
}

message! {
    /// The old and new value of an optional time.
    TimeMove {
        1 old: optional uint64,
        2 new: optional uint64,
    }
}

/// Stores a value of a patch in one field of a message.
macro_rules! wrapped {
    ($domain:ty, $shape:ident { $name:ident $($others:tt)* }) => {
        impl Stored<$shape> for $domain {
            fn store(&self) -> $shape {
                $shape { $name: self.store() $($others)* }
            }

            fn load(field: &'static str, wire: $shape) -> Result<Self, FieldError> {
                load(field, wire.$name)
            }
        }
    };
}

wrapped! { Aliases, Texts { texts } }
wrapped! { Tags, Texts { texts } }
wrapped! { Option<Ttl>, TtlMove { new, old: None } }
wrapped! { Option<Timestamp>, TimeMove { new, old: None } }

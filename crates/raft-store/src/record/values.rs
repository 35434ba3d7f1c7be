//! Values that are stored as a number, a text or bytes.
//!
//! The domain types check the form of texts again, so a damaged name is rejected. The permitted
//! characters are not checked, because versions may differ in them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::num::NonZeroU8;
use std::time::Duration;

use bytes::Bytes;
use hosts::failover::{Probe, Site};
use hosts::trust::{
    AuthorityCertificate, InvitationId, KeyName, LoginName, PasswordHash, RouterKey,
};
use hosts::{
    Actor, ActorName, Address, Aliases, Comment, Digest, Fingerprint, HostId, Hostname, Label,
    Lifetime, Mac, RecordName, RequestId, Revision, Role, Sha256, SnapshotId, Tag, Tags, Timestamp,
    Ttl,
};

use super::stored::Stored;
use super::wire::{Cause, FieldError, exact, id_bytes};

/// Implements [`Stored`] with two expressions; the second may use `?`.
macro_rules! values {
    ($($domain:ty as $wire:ty: |$value:ident| $store:expr, |$stored:ident| $load:expr;)+) => {$(
        impl Stored<$wire> for $domain {
            fn store(&self) -> $wire {
                let $value = self;
                $store
            }

            fn load(field: &'static str, wire: $wire) -> Result<Self, FieldError> {
                let read = |$stored: $wire| -> Result<Self, Cause> { Ok($load) };
                read(wire).map_err(|cause| FieldError::new(field, cause))
            }
        }
    )+};
}

values! {
    bool as bool: |flag| *flag, |flag| flag;
    u16 as u32: |number| (*number).into(), |number| number.try_into()?;
    u32 as u32: |number| *number, |number| number;
    u64 as u64: |number| *number, |number| number;
    // The count may come from a machine with a larger `usize`.
    usize as u64:
        |count| u64::try_from(*count).expect("a count fits into 64 bits"),
        |count| count.try_into()?;
    NonZeroU8 as u32: |number| number.get().into(), |number| u8::try_from(number)?.try_into()?;
    Revision as u64: |revision| revision.get(), |number| Self::new(number);
    Timestamp as u64: |time| time.as_millis(), |millis| Self::from_millis(millis);
    Duration as u64:
        |time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX),
        |millis| Self::from_millis(millis);
    Lifetime as u64: |time| time.seconds(), |seconds| Self::from_seconds(seconds)?;
    Ttl as u32: |ttl| ttl.seconds(), |seconds| seconds.try_into()?;

    Actor as String: |actor| actor.to_string(), |text| text.parse()?;
    ActorName as String: |name| name.as_str().to_owned(), |text| Self::parse(&text)?;
    Comment as String: |comment| comment.as_str().to_owned(), |text| Self::parse(&text)?;
    Hostname as String: |name| name.as_str().to_owned(), |text| Self::stored(&text)?;
    KeyName as String: |name| name.to_string(), |text| text.parse()?;
    LoginName as String: |name| name.to_string(), |text| text.parse()?;
    Probe as String: |probe| probe.to_string(), |text| Self::stored(&text)?;
    RecordName as String: |name| name.to_string(), |text| text.parse()?;
    SocketAddr as String: |address| address.to_string(), |text| text.parse()?;
    String as String: |text| text.clone(), |text| text;
    Site as String: |site| site.to_string(), |text| Self::parse(&text)?;
    RequestId as String: |id| id.as_str().to_owned(), |text| Self::parse(&text)?;
    Role as String: |role| role.to_string(), |text| text.parse()?;
    Aliases as Vec<String>:
        |aliases| aliases.iter().map(Hostname::store).collect(),
        |texts| aliases_from(&texts)?;
    Tags as Vec<String>:
        |tags| tags.iter().map(|tag| tag.as_str().to_owned()).collect(),
        |texts| tags_from(&texts)?;

    u128 as Bytes: |id| id_bytes(*id), |bytes| id_from(&bytes)?;
    HostId as Bytes: |id| id_bytes(id.as_u128()), |bytes| Self::from_u128(id_from(&bytes)?);
    InvitationId as Bytes: |id| id_bytes(id.as_u128()), |bytes| Self::from_u128(id_from(&bytes)?);
    SnapshotId as Bytes: |id| id_bytes(id.as_u128()), |bytes| Self::from_u128(id_from(&bytes)?);
    Address as Bytes: |address| ip_bytes(address.ip()), |bytes| Self::new(ip_from(&bytes)?);
    IpAddr as Bytes: |ip| ip_bytes(*ip), |bytes| ip_from(&bytes)?;
    Ipv4Addr as Bytes: |ip| copy(&ip.octets()), |bytes| exact::<4>(&bytes)?.into();
    Ipv6Addr as Bytes: |ip| copy(&ip.octets()), |bytes| exact::<16>(&bytes)?.into();
    Mac as Bytes: |mac| copy(&mac.octets()), |bytes| Self::from_octets(exact(&bytes)?)?;
    AuthorityCertificate as Bytes: |it| copy(it.as_der()), |der| Self::from_der(&der)?;
    Digest as Bytes: |hash| copy(hash.as_bytes()), |bytes| Self::from_bytes(exact(&bytes)?);
    Fingerprint as Bytes: |hash| copy(hash.as_bytes()), |bytes| Self::from_bytes(exact(&bytes)?);
    PasswordHash as Bytes: |hash| copy(&hash.0), |bytes| Self(exact(&bytes)?);
    RouterKey as Bytes: |key| copy(&key.0), |bytes| Self(exact(&bytes)?);
    Sha256 as Bytes: |hash| copy(hash.as_bytes()), |bytes| Self::from_bytes(exact(&bytes)?);

    // These values are empty for `None`.
    Option<Comment> as String:
        |comment| comment.as_ref().map(Comment::store).unwrap_or_default(),
        |text| (!text.is_empty()).then(|| Comment::parse(&text)).transpose()?;
    Option<Site> as String: |site| Site::text_of(site.as_ref()), |text| Site::parse_optional(&text)?;
    Option<HostId> as Bytes:
        |id| id.as_ref().map(HostId::store).unwrap_or_default(),
        |bytes| (!bytes.is_empty()).then(|| id_from(&bytes)).transpose()?.map(HostId::from_u128);
    Option<Mac> as Bytes:
        |mac| mac.as_ref().map(Mac::store).unwrap_or_default(),
        |bytes| match bytes.is_empty() {
            true => None,
            false => Some(Mac::from_octets(exact(&bytes)?)?),
        };
    Option<IpAddr> as Bytes:
        |ip| ip.map(ip_bytes).unwrap_or_default(),
        |bytes| (!bytes.is_empty()).then(|| ip_from(&bytes)).transpose()?;
}

/// The cause of an error names the field, too.
impl Stored<String> for Label {
    fn store(&self) -> String {
        self.as_str().to_owned()
    }

    fn load(field: &'static str, text: String) -> Result<Self, FieldError> {
        Self::parse(field, &text).map_err(|cause| FieldError::new(field, cause))
    }
}

fn aliases_from(texts: &[String]) -> Result<Aliases, Cause> {
    if texts.is_empty() {
        return Ok(Aliases::default());
    }
    let names = texts.iter().map(|text| Hostname::stored(text));
    Ok(Aliases::new(names.collect::<Result<_, _>>()?)?)
}

fn tags_from(texts: &[String]) -> Result<Tags, Cause> {
    if texts.is_empty() {
        return Ok(Tags::default());
    }
    let tags = texts.iter().map(|text| Tag::stored(text));
    Ok(Tags::new(tags.collect::<Result<_, _>>()?)?)
}

fn id_from(bytes: &[u8]) -> Result<u128, Cause> {
    exact(bytes).map(u128::from_be_bytes)
}

/// Encodes an address: 4 bytes for IPv4, 16 for IPv6, in network order.
fn ip_bytes(ip: IpAddr) -> Bytes {
    match ip {
        IpAddr::V4(ip) => copy(&ip.octets()),
        IpAddr::V6(ip) => copy(&ip.octets()),
    }
}

fn ip_from(bytes: &[u8]) -> Result<IpAddr, Cause> {
    match bytes.len() {
        4 => exact::<4>(bytes).map(IpAddr::from),
        _ => exact::<16>(bytes).map(IpAddr::from),
    }
}

fn copy(bytes: &[u8]) -> Bytes {
    Bytes::copy_from_slice(bytes)
}

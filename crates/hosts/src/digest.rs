//! Hashes of commands, of rows and of whole projections.
//!
//! Values are hashed in one canonical encoding: fixed-width little-endian numbers, and a length before every text and
//! list, so no two values have the same encoding.

use std::fmt;
use std::net::IpAddr;

use ring::digest::{Context, SHA256};

use crate::change::HostPatch;
use crate::failover::Policy;
use crate::host::{Host, HostFields, HostId};
use crate::record::{Data, Ttl};
use crate::value::{Address, Aliases, Comment, Mac, Tags, Timestamp};

/// The SHA-256 of `bytes` (FIPS 180-4).
pub fn sha256(bytes: impl AsRef<[u8]>) -> [u8; 32] {
    let mut hasher = Hasher::new();
    hasher.add(bytes.as_ref());
    hasher.finish()
}

/// An incremental SHA-256. A clone continues from the same bytes.
#[derive(Clone)]
pub struct Hasher(Context);

impl Default for Hasher {
    fn default() -> Self {
        Self::new()
    }
}

impl Hasher {
    /// The hash of no bytes.
    pub fn new() -> Self {
        Self(Context::new(&SHA256))
    }

    /// Appends `bytes`.
    pub fn add(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// The hash of all bytes.
    pub fn finish(self) -> [u8; 32] {
        let hash = self.0.finish();
        let hash = hash.as_ref().try_into();
        hash.expect("a SHA-256 has 32 bytes")
    }
}

/// The first 16 bytes of the SHA-256 of a command. A request id that returns with another fingerprint was reused for
/// another request.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
#[display("{}", hex(_0))]
pub struct Fingerprint([u8; 16]);

impl Fingerprint {
    /// The fingerprint with these bytes.
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// Its bytes.
    pub const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }
}

/// The SHA-256 of a public key or of a secret.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
#[display("{}", hex(_0))]
pub struct Sha256([u8; 32]);

impl Sha256 {
    /// The hash of `bytes`.
    pub fn of(bytes: impl AsRef<[u8]>) -> Self {
        Self(sha256(bytes))
    }

    /// The hash with these bytes.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Its bytes.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

/// The hash of a whole projection: hosts, requests, snapshots, history and positions. It depends only on the state, not
/// on the way to it; nodes with different digests at one revision have diverged.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
#[display("{}", hex(_0))]
pub struct Digest([u8; 32]);

impl Digest {
    /// The digest with these bytes.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Its bytes.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

/// The sum of the hashes of a set of rows, independent of their order. Adding and removing a row takes O(1).
///
/// The sum has four lanes of 64 bits, which wrap. It detects errors, not attacks: chosen rows could collide.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Sum([u64; 4]);

impl Sum {
    pub(crate) fn add(&mut self, row: Self) {
        for (lane, other) in self.0.iter_mut().zip(row.0) {
            *lane = lane.wrapping_add(other);
        }
    }

    pub(crate) fn remove(&mut self, row: Self) {
        for (lane, other) in self.0.iter_mut().zip(row.0) {
            *lane = lane.wrapping_sub(other);
        }
    }

    pub(crate) fn digest(self) -> Digest {
        let mut bytes = [0; 32];
        for (place, lane) in bytes.as_chunks_mut().0.iter_mut().zip(self.0) {
            *place = lane.to_le_bytes();
        }
        Digest(bytes)
    }
}

/// Writes a value in the canonical encoding.
pub(crate) struct CanonicalEncoder(Vec<u8>);

impl CanonicalEncoder {
    /// `kind` separates values of different types.
    pub(crate) fn new(kind: &[u8]) -> Self {
        let mut encoder = Self(Vec::with_capacity(256));
        encoder.bytes(kind);
        encoder
    }

    pub(crate) fn fingerprint(&self) -> Fingerprint {
        let mut first = [0; 16];
        for (place, byte) in first.iter_mut().zip(sha256(&self.0)) {
            *place = byte;
        }
        Fingerprint(first)
    }

    pub(crate) fn sum(&self) -> Sum {
        let hash = sha256(&self.0);
        let mut lanes = [0; 4];
        for (lane, bytes) in lanes.iter_mut().zip(hash.as_chunks().0) {
            *lane = u64::from_le_bytes(*bytes);
        }
        Sum(lanes)
    }

    pub(crate) fn byte(&mut self, byte: u8) -> &mut Self {
        self.0.push(byte);
        self
    }

    pub(crate) fn number(&mut self, number: u64) -> &mut Self {
        self.0.extend_from_slice(&number.to_le_bytes());
        self
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.number(bytes.len() as u64);
        self.0.extend_from_slice(bytes);
        self
    }

    pub(crate) fn text(&mut self, text: &str) -> &mut Self {
        self.bytes(text.as_bytes())
    }

    pub(crate) fn option<T>(
        &mut self,
        value: Option<&T>,
        write: impl for<'c> FnOnce(&'c mut Self, &T) -> &'c mut Self,
    ) -> &mut Self {
        match value {
            None => self.byte(0),
            Some(value) => write(self.byte(1), value),
        }
    }

    pub(crate) fn list<T>(
        &mut self,
        items: &[T],
        mut write: impl for<'c> FnMut(&'c mut Self, &T) -> &'c mut Self,
    ) -> &mut Self {
        self.number(items.len() as u64);
        for item in items {
            write(self, item);
        }
        self
    }

    pub(crate) fn id(&mut self, id: HostId) -> &mut Self {
        self.0.extend_from_slice(&id.as_u128().to_le_bytes());
        self
    }

    pub(crate) fn address(&mut self, address: Address) -> &mut Self {
        self.ip(address.ip())
    }

    pub(crate) fn ip(&mut self, ip: IpAddr) -> &mut Self {
        match ip {
            IpAddr::V4(ip) => self.bytes(&ip.octets()),
            IpAddr::V6(ip) => self.bytes(&ip.octets()),
        }
    }

    fn aliases(&mut self, aliases: &Aliases) -> &mut Self {
        self.list(aliases.as_slice(), |encoder, name| {
            encoder.text(name.as_str())
        })
    }

    fn tags(&mut self, tags: &Tags) -> &mut Self {
        self.list(tags.as_slice(), |encoder, tag| encoder.text(tag.as_str()))
    }

    fn comment(&mut self, comment: &Option<Comment>) -> &mut Self {
        self.option(comment.as_ref(), |encoder, comment| {
            encoder.text(comment.as_str())
        })
    }

    pub(crate) fn fields(&mut self, fields: &HostFields) -> &mut Self {
        let HostFields {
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
        } = fields;
        self.data(data)
            .text(hostname.as_str())
            .aliases(aliases)
            .tags(tags)
            .comment(comment)
            .lifetime(*ttl, *expires)
            .mac(*mac)
            .state(*enabled, policy.as_deref())
    }

    /// An address, or a record, which begins with a length that no address has.
    fn data(&mut self, data: &Data) -> &mut Self {
        match data {
            Data::Address(address) => self.address(*address),
            Data::Record(record) => self
                .number(0)
                .byte(u8::from(record.is_wildcard()))
                .number(record.kind().number().into())
                .bytes(record.rdata()),
        }
    }

    /// The TTL and the end of a host. Without them, the encoding is that of earlier versions, which continues with a
    /// byte below 4.
    fn lifetime(&mut self, ttl: Option<Ttl>, expires: Option<Timestamp>) -> &mut Self {
        if let Some(ttl) = ttl {
            self.byte(4).number(ttl.seconds().into());
        }
        if let Some(expires) = expires {
            self.byte(5).number(expires.as_millis());
        }
        self
    }

    /// Nothing without a MAC address, as for the TTL.
    fn mac(&mut self, mac: Option<Mac>) -> &mut Self {
        match mac {
            Some(mac) => self.byte(8).bytes(&mac.octets()),
            None => self,
        }
    }

    /// Whether a host is enabled, and its policy. Without one, the encoding is that of earlier versions.
    fn state(&mut self, enabled: bool, policy: Option<&Policy>) -> &mut Self {
        match policy {
            None => self.byte(u8::from(enabled)),
            Some(policy) => self.byte(2 + u8::from(enabled)).policy(policy),
        }
    }

    pub(crate) fn patch(&mut self, patch: &HostPatch) -> &mut Self {
        let HostPatch {
            address,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            site,
            ttl,
            expires,
            lifetime,
            record,
            mac,
        } = patch;
        if let Some(mac) = mac {
            self.byte(9).mac(*mac);
        }
        if let Some(lifetime) = lifetime {
            self.byte(6).number(lifetime.seconds());
        }
        if let Some(record) = record {
            self.byte(7).bytes(record.rdata());
        }
        // Without the optional parts, the encoding is that of earlier versions, which begins with 0 or 1.
        if ttl.is_some() || expires.is_some() {
            self.byte(3)
                .byte(u8::from(ttl.is_some()))
                .byte(u8::from(expires.is_some()))
                .lifetime(ttl.flatten(), expires.flatten());
        }
        if let Some(site) = site {
            self.byte(2).site(site.as_ref());
        }
        self.option(address.as_ref(), |encoder, address| {
            encoder.address(*address)
        })
        .option(hostname.as_ref(), |encoder, name| {
            encoder.text(name.as_str())
        })
        .option(aliases.as_ref(), Self::aliases)
        .option(tags.as_ref(), Self::tags)
        .option(comment.as_ref(), Self::comment)
        .option(enabled.as_ref(), |encoder, on| encoder.byte(u8::from(*on)))
    }

    pub(crate) fn host(&mut self, host: &Host) -> &mut Self {
        let Host {
            id,
            fields,
            version,
            created,
            updated,
        } = host;
        self.id(*id)
            .fields(fields)
            .number(version.get())
            .number(created.as_millis())
            .number(updated.as_millis())
    }
}

/// Bytes as lower case hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    let digits = digits.filter_map(|digit| char::from_digit(digit.into(), 16));
    digits.collect()
}

impl fmt::Debug for Hasher {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Hasher")
    }
}

//! A DNS query with one question, and its reply (RFC 1035).

use crate::codes::rcode;
use hickory_proto::op::{Message, MessageType, OpCode, Query};
use hickory_proto::rr::{Name, RData, RecordType};
use hickory_proto::serialize::binary::BinEncodable as _;
use hosts::{Data, Hostname};
use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

/// A query, with its encoding.
#[derive(Clone, Debug)]
pub struct Question {
    id: u16,
    query: Query,
    bytes: Vec<u8>,
}

/// Whether a reply has the flag TC: it lacks records that did not fit.
pub fn is_truncated(reply: &[u8]) -> bool {
    reply.get(2).is_some_and(|flags| flags & 0b10 != 0)
}

/// The kind of addresses that a query asks for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Family {
    /// Records of type A.
    V4,
    /// Records of type AAAA.
    V6,
}

/// The records in a reply. A reply with an error code, such as NXDOMAIN or REFUSED, has none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Reply {
    /// The addresses of the asked family.
    pub addresses: BTreeSet<IpAddr>,
    /// The targets of PTR records.
    pub names: Vec<Hostname>,
}

/// What a server has answered for one type. Displayed with at most three values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Answer {
    /// The response code; `None` if there was no usable reply.
    pub code: Option<u16>,
    /// The data of the asked type, also behind CNAME records.
    pub data: BTreeSet<Data>,
    /// The target of the last CNAME record.
    pub alias: Option<Hostname>,
    /// Whether it has records and lacks the flag AA. In an answer of dnsmasq, some of them are then from upstream.
    pub is_relayed: bool,
}

/// The values that a message lists.
const SHOWN_MAX: usize = 3;

/// The characters of a record that a message shows.
const SHOWN_CHARS_MAX: usize = 60;

/// A query cannot be encoded, or bytes are not its reply.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum QueryError {
    /// The name does not fit into a query.
    #[error("the name does not fit into a DNS query")]
    Name,
    /// The bytes are no DNS message.
    #[error("the reply is no DNS message")]
    Malformed,
    /// The message is no reply, or has another id or question.
    #[error("the reply belongs to another query")]
    Foreign,
}

impl Question {
    /// Asks for the addresses of `name`.
    ///
    /// # Errors
    /// [`QueryError::Name`].
    pub fn addresses(id: u16, name: &Hostname, family: Family) -> Result<Self, QueryError> {
        match family {
            Family::V4 => Self::records(id, name, hosts::RecordType::A),
            Family::V6 => Self::records(id, name, hosts::RecordType::AAAA),
        }
    }

    /// Asks for the records of one type.
    ///
    /// # Errors
    /// [`QueryError::Name`].
    pub fn records(id: u16, name: &Hostname, kind: hosts::RecordType) -> Result<Self, QueryError> {
        let labels = name.as_str().split('.').map(str::as_bytes);
        let name = Name::from_labels(labels).map_err(|_| QueryError::Name)?;
        Self::new(id, Query::query(name, kind.number().into()))
    }

    /// Asks for the names of `address`.
    ///
    /// # Errors
    /// [`QueryError::Name`].
    pub fn names(id: u16, address: IpAddr) -> Result<Self, QueryError> {
        Self::new(id, Query::query(address.into(), RecordType::PTR))
    }

    fn new(id: u16, query: Query) -> Result<Self, QueryError> {
        let mut message = Message::new(id, MessageType::Query, OpCode::Query);
        // As a device asks: some resolvers refuse other queries.
        message.metadata.recursion_desired = true;
        message.add_query(query.clone());
        let bytes = message.to_vec().map_err(|_| QueryError::Name)?;
        Ok(Self { id, query, bytes })
    }

    /// The same query with the flag CD, whose reply dnsmasq does not cache.
    #[must_use]
    pub fn uncached(mut self) -> Self {
        if let Some(flags) = self.bytes.get_mut(3) {
            *flags |= 0x10;
        }
        self
    }

    /// The same query for the type ANY, which dnsmasq never forwards if it has an address of its own for the name.
    #[must_use]
    pub fn for_any_type(mut self) -> Self {
        self.query.set_query_type(RecordType::ANY);
        if let [.., high, low, _, _] = self.bytes.as_mut_slice() {
            [*high, *low] = u16::from(RecordType::ANY).to_be_bytes();
        }
        self
    }

    /// The message, without the length that precedes it over TCP.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Decodes the reply to this query.
    ///
    /// # Errors
    /// The bytes are not its reply.
    pub fn reply(&self, bytes: &[u8]) -> Result<Reply, QueryError> {
        let message = self.message(bytes)?;
        let mut reply = Reply::default();
        for record in &message.answers {
            match (&record.data, self.query.query_type()) {
                (RData::A(a), RecordType::A) => reply.addresses.extend([IpAddr::V4(a.0)]),
                (RData::AAAA(a), RecordType::AAAA) => reply.addresses.extend([IpAddr::V6(a.0)]),
                (RData::PTR(name), RecordType::PTR) => {
                    reply.names.extend(Hostname::parse(&name.0.to_ascii()).ok());
                }
                _ => {}
            }
        }
        Ok(reply)
    }

    /// Decodes the reply to this query. It leaves out data that no row can have.
    ///
    /// # Errors
    /// The bytes are not its reply.
    pub fn answer(&self, bytes: &[u8]) -> Result<Answer, QueryError> {
        let message = self.message(bytes)?;
        let mut answer = Answer {
            code: Some(message.metadata.response_code.into()),
            ..Answer::default()
        };
        for record in &message.answers {
            if let RData::CNAME(target) = &record.data {
                answer.alias =
                    Hostname::stored(target.0.to_lowercase().to_ascii().trim_end_matches('.')).ok();
            }
            if [record.record_type(), RecordType::ANY].contains(&self.query.query_type()) {
                answer.data.extend(data(&record.data));
            }
        }
        answer.is_relayed = answer.has_records() && !message.metadata.authoritative;
        Ok(answer)
    }

    fn message(&self, bytes: &[u8]) -> Result<Message, QueryError> {
        let message = Message::from_vec(bytes).map_err(|_| QueryError::Malformed)?;
        let is_reply = message.metadata.message_type == MessageType::Response;
        // A refusal may omit the question.
        let is_same = message.queries.iter().all(|query| *query == self.query);
        match is_reply && message.metadata.id == self.id && is_same {
            true => Ok(message),
            false => Err(QueryError::Foreign),
        }
    }
}

/// `None` for data that no row can have.
fn data(rdata: &RData) -> Option<Data> {
    let kind = hosts::RecordType::from_number(rdata.record_type().into())?;
    // These types have at most one name, which nothing before it can compress.
    Data::from_wire(kind, false, &rdata.to_bytes().ok()?).ok()
}

impl Answer {
    /// Whether it has data or a CNAME record.
    pub fn has_records(&self) -> bool {
        !self.data.is_empty() || self.alias.is_some()
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.code, &self.alias) {
            _ if !self.data.is_empty() => f.write_str(&listed(&self.data)),
            (Some(rcode::NOERROR), Some(target)) => write!(f, "only CNAME {}", target.as_str()),
            (Some(rcode::NOERROR), None) => f.write_str("no data"),
            (Some(rcode::NXDOMAIN), _) => f.write_str("NXDOMAIN"),
            (Some(rcode::SERVFAIL), _) => f.write_str("SERVFAIL"),
            (Some(rcode::REFUSED), _) => f.write_str("REFUSED"),
            (Some(code), _) => write!(f, "response code {code}"),
            (None, _) => f.write_str("no answer"),
        }
    }
}

/// Addresses and the start of other data, for a message.
pub fn listed(all: &BTreeSet<Data>) -> String {
    let text = |data: &Data| match data {
        Data::Address(address) => address.to_string(),
        Data::Record(record) => format!("{:.SHOWN_CHARS_MAX$}", record.to_string()),
    };
    let shown = all.iter().take(SHOWN_MAX).map(text);
    let shown = shown.collect::<Vec<_>>().join(", ");
    match all.len() {
        0 => "no data".to_owned(),
        1..=SHOWN_MAX => shown,
        all => format!("{shown} and {} more", all - SHOWN_MAX),
    }
}

impl Family {
    /// The family of an address.
    pub const fn of(address: IpAddr) -> Self {
        match address {
            IpAddr::V4(_) => Self::V4,
            IpAddr::V6(_) => Self::V6,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The query for the IPv4 addresses of `a_b.lan`, with the id 7.
    const QUERY: &[u8] = b"\0\x07\x01\0\0\x01\0\0\0\0\0\0\x03a_b\x03lan\0\0\x01\0\x01";

    /// Its reply, in other case, with 10.0.0.7.
    const REPLY: &[u8] = b"\0\x07\x85\x80\0\x01\0\x01\0\0\0\0\x03A_b\x03lan\0\0\x01\0\x01\
        \xc0\x0c\0\x01\0\x01\0\0\0\0\0\x04\x0a\0\0\x07";

    fn question(id: u16, name: &str, family: Family) -> Question {
        Question::addresses(id, &Hostname::parse(name).unwrap(), family).unwrap()
    }

    #[test]
    fn a_reply_has_the_addresses_of_the_question() {
        let question = question(7, "a_b.lan", Family::V4);
        assert_eq!(question.bytes(), QUERY);
        let addresses = question.reply(REPLY).unwrap().addresses;
        assert_eq!(addresses, [IpAddr::from([10, 0, 0, 7])].into());
    }

    #[test]
    fn other_messages_are_no_reply() {
        for (question, bytes) in [
            (question(8, "a_b.lan", Family::V4), REPLY),
            (question(7, "tv.lan", Family::V4), REPLY),
            (question(7, "a_b.lan", Family::V6), REPLY),
            (question(7, "a_b.lan", Family::V4), QUERY),
        ] {
            assert_eq!(question.reply(bytes), Err(QueryError::Foreign));
        }
        let question = question(7, "a_b.lan", Family::V4);
        for end in 0..REPLY.len() {
            assert_eq!(question.reply(&REPLY[..end]), Err(QueryError::Malformed));
        }
    }

    #[test]
    fn the_longest_name_fits_into_a_query() {
        let label = "a".repeat(63);
        let name = format!("{label}.{label}.{label}.{}", &label[..61]);
        assert_eq!(question(1, &name, Family::V6).bytes().len(), 12 + 255 + 4);
    }
}

//! `dev --dns-upstream`: asks another server for a name at which the cluster has no record.

use std::net::SocketAddr;

use hickory_proto::op::{Message, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RData, RecordType};

use super::{Proxy, Reply, Transport, ask_server, encoded};

impl Proxy {
    /// The reply of a node, completed by `server` if the cluster lacks the name; `None` if `server` does not answer.
    pub(super) async fn complete(
        &self,
        server: SocketAddr,
        bytes: &[u8],
        reply: Reply,
        transport: Transport,
    ) -> Option<Reply> {
        let (Ok(query), Ok(own)) = (Message::from_vec(bytes), Message::from_vec(&reply.0)) else {
            return Some(reply);
        };
        let Some((name, asked)) = unanswered(&query, &own) else {
            return Some(reply);
        };
        let about = |asked| {
            let mut other = query.clone();
            other.queries = vec![Query::query(name.clone(), asked)];
            other.to_vec().ok()
        };
        // NOERROR is also the code for a parent of a name, and for a CNAME that leads out of the cluster.
        if own.metadata.response_code == ResponseCode::NoError {
            let (any, _) = self
                .ask_nodes(&about(RecordType::ANY)?, Transport::Tcp)
                .await?;
            if !Message::from_vec(&any).ok()?.answers.is_empty() {
                return Some(reply);
            }
        }
        if own.answers.is_empty() {
            return ask_server(server, bytes, transport).await;
        }
        let (rest, _) = ask_server(server, &about(asked)?, transport).await?;
        let mut whole = Message::from_vec(&rest).ok()?;
        whole.queries.clone_from(&query.queries);
        whole.answers.splice(..0, own.answers);
        encoded(&whole, &query, transport)
    }
}

/// The name, after any CNAME records, and the type for which a node's reply has no record.
fn unanswered(query: &Message, reply: &Message) -> Option<(Name, RecordType)> {
    let question = query.queries.first()?;
    let (mut name, asked) = (question.name(), question.query_type());
    let code = reply.metadata.response_code;
    // Clients of updates find the zone of a new name by its SOA query.
    if matches!(asked, RecordType::SOA | RecordType::AXFR | RecordType::IXFR)
        || !matches!(code, ResponseCode::NoError | ResponseCode::NXDomain)
        || query.metadata.op_code != OpCode::Query
        || reply.metadata.truncation
    {
        return None;
    }
    for record in &reply.answers {
        match &record.data {
            RData::CNAME(target) if !matches!(asked, RecordType::CNAME | RecordType::ANY) => {
                name = target
            }
            _ => return None,
        }
    }
    Some((name.clone(), asked))
}

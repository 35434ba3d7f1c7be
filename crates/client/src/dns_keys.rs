//! Keys for dynamic DNS updates. They are listed and revoked like certificates.

use super::certificates::service;
use super::{Answer, CHANGE, Client, READ, RequestKey, request, revision_of};
use crate::failure::{Exit, Failure};
use hosts::trust::KeyName;
use proto::certificates as pb;

impl Client {
    /// Creates a key, and returns its secret. Needs the role admin.
    ///
    /// # Errors
    /// The key exists, a node refuses it, or none answers.
    pub async fn create_dns_key(
        &mut self,
        name: &KeyName,
        key: &RequestKey,
    ) -> Result<Answer<Vec<u8>>, Failure> {
        let call = async |channel, attempt| {
            let name = name.to_string();
            let request = request(pb::CreateDnsKeyRequest { name }, Some(&key.id), attempt)?;
            service(channel).create_dns_key(request).await
        };
        let (what, limit) = (format!("create the key {name}"), Some(self.limit(CHANGE)));
        let answer = self.change(&what, key, limit, call).await;
        let answer = answer.map_err(|failure| match failure.exit {
            Exit::OutcomeUnknown | Exit::Conflict => failure.hint(format!(
                "`router-hosts dns key show {name}` prints the key if it exists"
            )),
            _ => failure,
        })?;
        Ok(Answer {
            revision: revision_of(answer.metadata()),
            value: answer.into_inner().secret.into(),
        })
    }

    /// The secret of a key. Needs the role admin.
    ///
    /// # Errors
    /// The key does not exist, a node refuses it, or none answers.
    pub async fn dns_key(&mut self, name: &KeyName) -> Result<Vec<u8>, Failure> {
        let call = async |channel, attempt| {
            let name = name.to_string();
            let request = request(pb::GetDnsKeyRequest { name }, None, attempt)?;
            service(channel).get_dns_key(request).await
        };
        let (what, limit) = (format!("read the key {name}"), self.limit(READ));
        let answer = self.read(&what, limit, call).await?;
        Ok(answer.into_inner().secret.into())
    }
}

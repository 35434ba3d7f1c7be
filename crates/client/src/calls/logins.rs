//! Accounts, tokens, and the root for browsers.

use super::hosts::malformed;
use crate::{CHANGE, Client, READ, RequestKey, request};
use proto::access::access_service_client::AccessServiceClient as Service;
use proto::access::change_login_request::Action;
use proto::access::{self as pb, ChangeLoginRequest, Login};
use reports::failure::{Exit, Failure};

impl Client {
    /// Lists the tokens, or else the accounts. Needs the role admin.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn logins(&mut self, tokens: bool) -> Result<Vec<Login>, Failure> {
        let call = async |channel, attempt| {
            let request = request(pb::ListLoginsRequest { tokens }, None, attempt)?;
            Service::new(channel).list_logins(request).await
        };
        let limit = self.limit(READ);
        let answer = self.read("list accounts or tokens", limit, call).await?;
        Ok(answer.into_inner().logins)
    }

    /// Changes the account or token `name`, and returns it. Needs the role admin.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn change_login(
        &mut self,
        name: &str,
        action: Action,
        key: &RequestKey,
    ) -> Result<Login, Failure> {
        let hint = match action {
            Action::CreateToken(_) => {
                "if `router-hosts token list` has it, revoke it, and create it again"
            }
            Action::RevokeToken(_) | Action::SetTokenRole(_) => "see `router-hosts token list`",
            _ => "see `router-hosts user list`",
        };
        let message = ChangeLoginRequest {
            name: name.to_owned(),
            action: Some(action),
        };
        let call = async |channel, attempt| {
            let request = request(message.clone(), Some(&key.id), attempt)?;
            Service::new(channel).change_login(request).await
        };
        let (what, limit) = (format!("change the access of {name}"), self.limit(CHANGE));
        match self.change(&what, key, Some(limit), call).await {
            Ok(answer) => {
                (answer.into_inner().login).ok_or_else(|| malformed("the login is missing"))
            }
            Err(failure) if failure.exit == Exit::OutcomeUnknown => Err(failure.hint(hint)),
            Err(failure) => Err(failure),
        }
    }

    /// The root for browsers. If there is none, an admin creates it.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn web_root(&mut self, key: &RequestKey) -> Result<pb::GetWebRootResponse, Failure> {
        let call = async |channel, attempt| {
            let message = pb::GetWebRootRequest { create: true };
            let request = request(message, Some(&key.id), attempt)?;
            Service::new(channel).get_web_root(request).await
        };
        let (what, limit) = ("get the root for browsers", self.limit(CHANGE));
        match self.change(what, key, Some(limit), call).await {
            Ok(answer) => Ok(answer.into_inner()),
            Err(failure) if failure.exit == Exit::OutcomeUnknown => {
                Err(failure.hint("run the command again: it creates no second root"))
            }
            Err(failure) => Err(failure),
        }
    }
}

//! Accounts, tokens, and the root for browsers.

use super::{Logins, if_unknown, malformed};
use crate::{CHANGE, Client, READ, RequestKey};
use proto::access::change_login_request::Action;
use proto::access::{self as pb, ChangeLoginRequest, Login};
use reports::failure::Failure;

impl Client {
    /// Lists the tokens, or else the accounts. Needs the role admin.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn logins(&mut self, tokens: bool) -> Result<Vec<Login>, Failure> {
        let message = pb::ListLoginsRequest { tokens };
        let what = "list accounts or tokens";
        let answer = self.read(what, READ, message, Logins::list_logins);
        Ok(answer.await?.logins)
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
            Action::RevokeToken(_)
            | Action::SetTokenRole(_)
            | Action::ReplaceRole(pb::RoleReplacement { is_token: true, .. }) => {
                "see `router-hosts token list`"
            }
            _ => "see `router-hosts user list`",
        };
        let message = ChangeLoginRequest {
            name: name.to_owned(),
            action: Some(action),
        };
        let what = format!("change the access of {name}");
        let answer = self.change(&what, key, CHANGE, message, Logins::change_login);
        let answer = answer.await.map_err(|failure| if_unknown(failure, hint))?;
        let login = answer.value.login;
        login.ok_or_else(|| malformed("the login is missing"))
    }

    /// The root for browsers. If there is none, an admin creates it.
    ///
    /// # Errors
    /// A node refuses it, or none answers.
    pub async fn web_root(&mut self, key: &RequestKey) -> Result<pb::GetWebRootResponse, Failure> {
        let message = pb::GetWebRootRequest { create: true };
        let what = "get the root for browsers";
        let answer = self.change(what, key, CHANGE, message, Logins::get_web_root);
        let hint = "run the command again: it creates no second root";
        let answer = answer.await.map_err(|failure| if_unknown(failure, hint))?;
        Ok(answer.value)
    }
}

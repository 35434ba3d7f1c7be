//! Canonical encodings of logins, their commands and answers, for hashes.

use super::{Login, LoginAction, LoginChanged, LoginCommand, LoginKind, NewToken, Proof};
use crate::digest::Canon;
use crate::trust::canonical::add_actor;

impl LoginCommand {
    pub(in crate::trust) fn add_to<'c>(&self, canon: &'c mut Canon) -> &'c mut Canon {
        let is_token = |kind: &LoginKind| u8::from(*kind == LoginKind::Token);
        let canon = canon.text(self.name.as_str());
        match &self.action {
            LoginAction::AddAccount(role) => canon.byte(1).text(role.as_str()),
            LoginAction::AddToken(NewToken {
                role,
                secret,
                valid_for,
                now: _,
                domain,
            }) => canon
                .byte(2)
                .text(role.as_str())
                .bytes(secret.as_bytes())
                .option(valid_for.as_ref(), |canon, time| {
                    canon.bytes(&time.as_millis().to_le_bytes())
                })
                .option(domain.as_ref(), |canon, name| canon.text(name.as_str())),
            LoginAction::SetRole(kind, role) => {
                canon.byte(3).byte(is_token(kind)).text(role.as_str())
            }
            LoginAction::Remove(kind) => canon.byte(4).byte(is_token(kind)),
            LoginAction::ResetPassword => canon.byte(5),
            LoginAction::SetPassword { hash, version } => {
                canon.byte(6).bytes(&hash.0).number(*version)
            }
            LoginAction::SignOut => canon.byte(7),
        }
    }
}

impl LoginChanged {
    pub(in crate::trust) fn add_to<'c>(&self, canon: &'c mut Canon) -> &'c mut Canon {
        self.login.add_to(canon.byte(self.verb as u8))
    }
}

impl Login {
    pub(in crate::trust) fn add_to<'c>(&self, canon: &'c mut Canon) -> &'c mut Canon {
        let Self {
            identity,
            created,
            by,
            proof,
        } = self;
        let canon = add_actor(add_actor(canon, identity), by).number(created.as_millis());
        match proof {
            Proof::Account { password, version } => canon
                .byte(1)
                .option(password.as_ref(), |canon, hash| canon.bytes(&hash.0))
                .number(*version),
            Proof::Token {
                secret,
                ends,
                domain,
            } => canon
                .byte(2)
                .option(secret.as_ref(), |canon, hash| canon.bytes(hash.as_bytes()))
                .option(ends.as_ref(), |canon, end| canon.number(end.as_millis()))
                .option(domain.as_ref(), |canon, name| canon.text(name.as_str())),
        }
    }
}

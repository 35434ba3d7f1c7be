//! Canonical encodings of logins, their commands and answers, for hashes.

use super::{Login, LoginAction, LoginChanged, LoginCommand, LoginKind, NewToken, Proof};
use crate::digest::CanonicalEncoder;
use crate::trust::canonical::add_actor;

impl LoginCommand {
    pub(in crate::trust) fn add_to<'c>(
        &self,
        encoder: &'c mut CanonicalEncoder,
    ) -> &'c mut CanonicalEncoder {
        let is_token = |kind: &LoginKind| u8::from(*kind == LoginKind::Token);
        let encoder = encoder.text(self.name.as_str());
        match &self.action {
            LoginAction::AddAccount(role) => encoder.byte(1).text(role.as_str()),
            LoginAction::AddToken(NewToken {
                role,
                secret,
                valid_for,
                now: _,
                domain,
            }) => encoder
                .byte(2)
                .text(role.as_str())
                .bytes(secret.as_bytes())
                .option(valid_for.as_ref(), |encoder, time| {
                    encoder.bytes(&time.as_millis().to_le_bytes())
                })
                .option(domain.as_ref(), |encoder, name| encoder.text(name.as_str())),
            LoginAction::SetRole(kind, role)
            | LoginAction::ReplaceRole {
                kind, new: role, ..
            } => encoder.byte(3).byte(is_token(kind)).text(role.as_str()),
            LoginAction::Remove(kind) => encoder.byte(4).byte(is_token(kind)),
            LoginAction::ResetPassword => encoder.byte(5),
            LoginAction::SetPassword { hash, version } => {
                encoder.byte(6).bytes(&hash.0).number(*version)
            }
            LoginAction::SignOut => encoder.byte(7),
        }
    }
}

impl LoginChanged {
    pub(in crate::trust) fn add_to<'c>(
        &self,
        encoder: &'c mut CanonicalEncoder,
    ) -> &'c mut CanonicalEncoder {
        self.login.add_to(encoder.byte(self.verb as u8))
    }
}

impl Login {
    pub(in crate::trust) fn add_to<'c>(
        &self,
        encoder: &'c mut CanonicalEncoder,
    ) -> &'c mut CanonicalEncoder {
        let Self {
            identity,
            created,
            by,
            proof,
        } = self;
        let encoder = add_actor(add_actor(encoder, identity), by).number(created.as_millis());
        match proof {
            Proof::Account { password, version } => encoder
                .byte(1)
                .option(password.as_ref(), |encoder, hash| encoder.bytes(&hash.0))
                .number(*version),
            Proof::Token {
                secret,
                ends,
                domain,
            } => encoder
                .byte(2)
                .option(secret.as_ref(), |encoder, hash| {
                    encoder.bytes(hash.as_bytes())
                })
                .option(ends.as_ref(), |encoder, end| {
                    encoder.number(end.as_millis())
                })
                .option(domain.as_ref(), |encoder, name| encoder.text(name.as_str())),
        }
    }
}

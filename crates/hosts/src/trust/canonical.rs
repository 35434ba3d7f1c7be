//! Canonical encodings of commands, outcomes and rows of the trust table, for hashes.

use super::{
    Accepts, Admission, Applicant, Authority, Invitation, NewInvitation, PinnedKey, TrustCommand,
    TrustOutcome, TrustRow,
};
use crate::digest::{CanonicalEncoder, Sum};
use crate::value::Actor;

impl TrustCommand {
    pub(crate) fn add_to<'c>(&self, encoder: &'c mut CanonicalEncoder) -> &'c mut CanonicalEncoder {
        match self {
            Self::Found { authorities } => encoder
                .byte(1)
                .list(authorities, |encoder, ca| encoder.bytes(ca.as_der())),
            Self::ReplaceAuthority {
                replaces,
                certificate,
                link,
            } => encoder
                .byte(140)
                .number(u64::from(*replaces))
                .bytes(certificate.as_der())
                .bytes(link.as_der()),
            Self::Login(command) => command.add_to(encoder.byte(85)),
            // Each attempt creates another root.
            Self::SetWebRoot(_) => encoder.byte(86),
            Self::Invite(NewInvitation {
                purpose,
                name,
                secret,
                valid_for,
                replaces,
            }) => encoder
                .byte(2)
                .text(purpose.as_str())
                .option(name.as_ref(), |encoder, name| encoder.text(name.as_str()))
                .bytes(secret.as_bytes())
                .bytes(&valid_for.as_millis().to_le_bytes())
                .option(replaces.as_ref(), |encoder, id| encoder.number(*id)),
            Self::Admit(Applicant {
                secret,
                key,
                name,
                is_node,
            }) => encoder
                .byte(3)
                .bytes(secret.as_bytes())
                .bytes(key.as_bytes())
                .text(name.as_str())
                .byte(u8::from(*is_node)),
            Self::RenewPinnedKey { identity, old, new } => add_actor(encoder.byte(4), identity)
                .bytes(old.as_bytes())
                .bytes(new.as_bytes()),
            Self::Revoke { identity } => add_actor(encoder.byte(5), identity),
            Self::CancelInvitation { id } => encoder.byte(6).bytes(&id.as_u128().to_le_bytes()),
            Self::IssueKey { name, salt: _ } => encoder.byte(70).text(name.as_str()),
            Self::IssuePinnedKey { identity, key } => {
                add_actor(encoder.byte(7), identity).bytes(key.as_bytes())
            }
            Self::Configure(change) => change.add_to(encoder.byte(8)),
            Self::ChangeRouterKey(change) => encoder
                .byte(150)
                .text(&change.router)
                .bytes(change.key.public())
                .byte(change.is_installed.into()),
        }
    }
}

impl TrustOutcome {
    pub(crate) fn add_to<'c>(&self, encoder: &'c mut CanonicalEncoder) -> &'c mut CanonicalEncoder {
        match self {
            Self::Founded { generation } => encoder.byte(1).number(u64::from(*generation)),
            Self::AuthorityReplaced { generation } => {
                encoder.byte(140).number(u64::from(*generation))
            }
            Self::Login(changed) => changed.add_to(encoder.byte(85)),
            Self::WebRootSet => encoder.byte(86),
            Self::Invited(invitation) => add_invitation(encoder.byte(2), invitation),
            Self::Admitted(invitation) => add_invitation(encoder.byte(3), invitation),
            Self::Renewed(pinned_key) => add_pinned_key(encoder.byte(4), pinned_key),
            Self::Revoked(pinned_key) => add_pinned_key(encoder.byte(5), pinned_key),
            Self::Configured(changed) => encoder
                .byte(8)
                .text(&changed.name)
                .byte(changed.is_removed.into()),
            Self::RouterKey(changed) => encoder
                .byte(150)
                .text(&changed.router)
                .byte(changed.is_installed.into()),
            Self::KeyIssued(pinned_key) => add_pinned_key(encoder.byte(70), pinned_key),
            Self::InvitationCancelled(id) => encoder.byte(6).bytes(&id.as_u128().to_le_bytes()),
        }
    }
}

impl TrustRow {
    pub(super) fn sum(&self) -> Sum {
        let mut encoder = CanonicalEncoder::new(b"trust");
        match self {
            Self::Authority(authority) => add_authority(encoder.byte(1), authority),
            Self::Login(login) => login.add_to(encoder.byte(85)),
            Self::WebRoot(root) => root.add_to(encoder.byte(86)),
            Self::Invitation(invitation) => add_invitation(encoder.byte(2), invitation),
            Self::Setting(setting) => setting.add_to(encoder.byte(8)),
            Self::PinnedKey(pinned_key) => add_pinned_key(encoder.byte(3), pinned_key),
        };
        encoder.sum()
    }
}

fn add_authority<'c>(
    encoder: &'c mut CanonicalEncoder,
    Authority {
        generation,
        certificate,
        accepts,
        link,
    }: &Authority,
) -> &'c mut CanonicalEncoder {
    let encoder = encoder
        .number(u64::from(*generation))
        .bytes(certificate.as_der())
        .byte(match accepts {
            Accepts::Anyone => 1,
            Accepts::Listed => 2,
            Accepts::Nobody => 3,
        });
    // Without a link, the hash is that of earlier versions.
    match link {
        Some(link) => encoder.bytes(link.as_der()),
        None => encoder,
    }
}

fn add_invitation<'c>(
    encoder: &'c mut CanonicalEncoder,
    Invitation {
        id,
        purpose,
        name,
        secret,
        end,
        replaces,
        by,
        used,
    }: &Invitation,
) -> &'c mut CanonicalEncoder {
    let encoder = encoder
        .bytes(&id.as_u128().to_le_bytes())
        .text(purpose.as_str())
        .option(name.as_ref(), |encoder, name| encoder.text(name.as_str()))
        .bytes(secret.as_bytes())
        .number(end.as_millis())
        .option(replaces.as_ref(), |encoder, id| encoder.number(*id));
    add_actor(encoder, by).option(used.as_ref(), |encoder, used| {
        let Admission {
            revision,
            key,
            name,
            at,
            from,
        } = used;
        encoder
            .number(revision.get())
            .bytes(key.as_bytes())
            .text(name.as_str())
            .number(at.as_millis())
            .option(from.as_ref(), |encoder, ip| encoder.ip(*ip))
    })
}

fn add_pinned_key<'c>(
    encoder: &'c mut CanonicalEncoder,
    PinnedKey {
        identity,
        key,
        ends,
    }: &PinnedKey,
) -> &'c mut CanonicalEncoder {
    let encoder = add_actor(encoder, identity);
    let encoder = encoder.option(key.as_ref(), |encoder, key| encoder.bytes(key.as_bytes()));
    // Without an end, the hash is that of earlier versions.
    match ends {
        Some(ends) => encoder.number(ends.as_millis()),
        None => encoder,
    }
}

pub(super) fn add_actor<'c>(
    encoder: &'c mut CanonicalEncoder,
    Actor { role, name }: &Actor,
) -> &'c mut CanonicalEncoder {
    encoder.text(role.as_str()).text(name.as_str())
}

//! Canonical encodings of commands, outcomes and rows of the trust table, for hashes.

use super::{
    Accepts, Admission, Applicant, Authority, Invitation, NewInvitation, Pass, TrustCommand,
    TrustOutcome, TrustRow,
};
use crate::digest::{Canon, Sum};
use crate::value::Actor;

impl TrustCommand {
    pub(crate) fn add_to<'c>(&self, canon: &'c mut Canon) -> &'c mut Canon {
        match self {
            Self::Found { authorities } => canon
                .byte(1)
                .list(authorities, |canon, ca| canon.bytes(ca.as_der())),
            Self::ReplaceAuthority {
                replaces,
                certificate,
                link,
            } => canon
                .byte(140)
                .number(u64::from(*replaces))
                .bytes(certificate.as_der())
                .bytes(link.as_der()),
            Self::Login(command) => command.add_to(canon.byte(85)),
            // Each attempt creates another root.
            Self::SetWebRoot(_) => canon.byte(86),
            Self::Invite(NewInvitation {
                purpose,
                name,
                secret,
                valid_for,
                replaces,
            }) => canon
                .byte(2)
                .text(purpose.as_str())
                .option(name.as_ref(), |canon, name| canon.text(name.as_str()))
                .bytes(secret.as_bytes())
                .bytes(&valid_for.as_millis().to_le_bytes())
                .option(replaces.as_ref(), |canon, id| canon.number(*id)),
            Self::Admit(Applicant {
                secret,
                key,
                name,
                is_node,
            }) => canon
                .byte(3)
                .bytes(secret.as_bytes())
                .bytes(key.as_bytes())
                .text(name.as_str())
                .byte(u8::from(*is_node)),
            Self::RenewPass { identity, old, new } => add_actor(canon.byte(4), identity)
                .bytes(old.as_bytes())
                .bytes(new.as_bytes()),
            Self::Revoke { identity } => add_actor(canon.byte(5), identity),
            Self::CancelInvitation { id } => canon.byte(6).bytes(&id.as_u128().to_le_bytes()),
            Self::IssueKey { name, salt: _ } => canon.byte(70).text(name.as_str()),
            Self::IssuePass { identity, key } => {
                add_actor(canon.byte(7), identity).bytes(key.as_bytes())
            }
            Self::Configure(change) => change.add_to(canon.byte(8)),
        }
    }
}

impl TrustOutcome {
    pub(crate) fn add_to<'c>(&self, canon: &'c mut Canon) -> &'c mut Canon {
        match self {
            Self::Founded { generation } => canon.byte(1).number(u64::from(*generation)),
            Self::AuthorityReplaced { generation } => {
                canon.byte(140).number(u64::from(*generation))
            }
            Self::Login(changed) => changed.add_to(canon.byte(85)),
            Self::WebRootSet => canon.byte(86),
            Self::Invited(invitation) => add_invitation(canon.byte(2), invitation),
            Self::Admitted(invitation) => add_invitation(canon.byte(3), invitation),
            Self::Renewed(pass) => add_pass(canon.byte(4), pass),
            Self::Revoked(pass) => add_pass(canon.byte(5), pass),
            Self::Configured(changed) => canon
                .byte(8)
                .text(&changed.name)
                .byte(changed.is_removed.into()),
            Self::KeyIssued(pass) => add_pass(canon.byte(70), pass),
            Self::InvitationCancelled(id) => canon.byte(6).bytes(&id.as_u128().to_le_bytes()),
        }
    }
}

impl TrustRow {
    pub(super) fn sum(&self) -> Sum {
        let mut canon = Canon::new(b"trust");
        match self {
            Self::Authority(authority) => add_authority(canon.byte(1), authority),
            Self::Login(login) => login.add_to(canon.byte(85)),
            Self::WebRoot(root) => root.add_to(canon.byte(86)),
            Self::Invitation(invitation) => add_invitation(canon.byte(2), invitation),
            Self::Setting(setting) => setting.add_to(canon.byte(8)),
            Self::Pass(pass) => add_pass(canon.byte(3), pass),
        };
        canon.sum()
    }
}

fn add_authority<'c>(
    canon: &'c mut Canon,
    Authority {
        generation,
        certificate,
        accepts,
        link,
    }: &Authority,
) -> &'c mut Canon {
    let canon = canon
        .number(u64::from(*generation))
        .bytes(certificate.as_der())
        .byte(match accepts {
            Accepts::Anyone => 1,
            Accepts::Listed => 2,
            Accepts::Nobody => 3,
        });
    // Without a link, the hash is that of earlier versions.
    match link {
        Some(link) => canon.bytes(link.as_der()),
        None => canon,
    }
}

fn add_invitation<'c>(
    canon: &'c mut Canon,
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
) -> &'c mut Canon {
    let canon = canon
        .bytes(&id.as_u128().to_le_bytes())
        .text(purpose.as_str())
        .option(name.as_ref(), |canon, name| canon.text(name.as_str()))
        .bytes(secret.as_bytes())
        .number(end.as_millis())
        .option(replaces.as_ref(), |canon, id| canon.number(*id));
    add_actor(canon, by).option(used.as_ref(), |canon, used| {
        let Admission {
            revision,
            key,
            name,
            at,
            from,
        } = used;
        canon
            .number(revision.get())
            .bytes(key.as_bytes())
            .text(name.as_str())
            .number(at.as_millis())
            .option(from.as_ref(), |canon, ip| canon.ip(*ip))
    })
}

fn add_pass<'c>(
    canon: &'c mut Canon,
    Pass {
        identity,
        key,
        ends,
    }: &Pass,
) -> &'c mut Canon {
    let canon = add_actor(canon, identity);
    let canon = canon.option(key.as_ref(), |canon, key| canon.bytes(key.as_bytes()));
    // Without an end, the hash is that of earlier versions.
    match ends {
        Some(ends) => canon.number(ends.as_millis()),
        None => canon,
    }
}

pub(super) fn add_actor<'c>(canon: &'c mut Canon, Actor { role, name }: &Actor) -> &'c mut Canon {
    canon.text(role.as_str()).text(name.as_str())
}

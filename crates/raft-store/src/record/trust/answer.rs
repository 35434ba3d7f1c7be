//! Replies, outcomes and rejections of commands about the trust table.

use hosts::trust::{TrustOutcome, TrustRejection, TrustReply};

use super::login::{LoginChangedShape, LoginRejectionShape};
use super::setting::{RouterKeyChangedShape, SettingChangedShape, SettingRejectionShape};
use super::{InvitationShape, PinnedKeyShape};
use crate::record::stored::Stored;
use crate::record::wire::FieldError;

oneof! {
    TrustReplyShape { kind: ReplyKind } for TrustReply {
        1 Founded,
        2 Invited(_) as "invited": bytes,
        3 Admitted(_) as "admitted": bytes,
        4 Renewed(_) as "renewed": string,
        5 Revoked(_) as "revoked": string,
        6 InvitationCancelled(_) as "invitation_cancelled": bytes,
        8 Configured(_) as "configured": message(SettingChangedShape),
        70 KeyIssued(_) as "key_issued": string,
        85 Login(_) as "": message(Box<LoginChangedShape>),
        86 WebRootSet,
        140 AuthorityReplaced,
        150 RouterKey(_) as "router_key": message(RouterKeyChangedShape),
    }
}

oneof! {
    TrustOutcomeShape { kind: OutcomeKind } for TrustOutcome {
        1 Founded { generation }: uint32,
        2 Invited(_) as "invited": message(InvitationShape),
        3 Admitted(_) as "admitted": message(InvitationShape),
        4 Renewed(_) as "renewed": message(PinnedKeyShape),
        5 Revoked(_) as "revoked": message(PinnedKeyShape),
        6 InvitationCancelled(_) as "invitation_cancelled": bytes,
        8 Configured(_) as "configured": message(SettingChangedShape),
        70 KeyIssued(_) as "key_issued": message(PinnedKeyShape),
        85 Login(_) as "": message(Box<LoginChangedShape>),
        86 WebRootSet,
        140 AuthorityReplaced { generation }: uint32,
        150 RouterKey(_) as "router_key": message(RouterKeyChangedShape),
    }
}

oneof! {
    TrustRejectionShape { kind: RejectionKind } for TrustRejection {
        1 Forbidden { by } as "forbidden": string,
        2 NoAuthority,
        3 AuthorityExists,
        4 TooManyAuthorities,
        5 InvitationUnknown,
        6 InvitationEnded { end }: uint64,
        7 InvitationUsed as "invitation_used": UsedShape {
            1 at: uint64,
            // 4 or 16 bytes; empty if unknown.
            2 from: bytes,
            3 name: string,
        },
        8 InvitationPurpose { purpose } as "invitation_purpose": uint32,
        9 TooManyInvitations,
        10 NameTaken { identity } as "name_taken": string,
        11 Revoked { identity } as "revoked": string,
        12 KeyReplaced { identity } as "key_replaced": string,
        13 TooManyPinnedKeys,
        14 NodeIdTaken { id }: uint64,
        15 Moved,
        16 Setting(_) as "": message(SettingRejectionShape),
        70 ReservedName { name } as "reserved_name": string,
        85 Login(_) as "": message(LoginRejectionShape),
    }
}

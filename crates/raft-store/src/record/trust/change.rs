//! Commands and events that change the trust table.

use hosts::trust::{Admitted, Applicant, NewInvitation, TrustCommand, TrustEvent};

use super::login::{LoginCommandShape, LoginShape, WebRootShape};
use super::setting::{RouterKeyChangeShape, SettingChangeShape};
use super::{AuthorityShape, InvitationShape, PinnedKeyShape};
use crate::record::stored::{Stored, load};
use crate::record::wire::{FieldError, required};

oneof! {
    /// Certificates are DER.
    TrustCommandShape { kind: CommandKind } for TrustCommand {
        1 Found as "": FoundShape {
            1 authorities: repeated bytes,
        },
        2 Invite(_) as "invite": message(InviteShape),
        3 Admit(_) as "admit": message(AdmitShape),
        4 RenewPinnedKey as "renew": RenewShape {
            1 identity: string,
            2 old: bytes,
            3 new: bytes,
        },
        5 Revoke { identity } as "revoke": string,
        6 CancelInvitation { id } as "cancel_invitation": bytes,
        7 IssuePinnedKey as "issue_pass": IssuePinnedKeyShape {
            1 identity: string,
            2 key: bytes,
        },
        8 Configure(_) as "configure": message(SettingChangeShape),
        70 IssueKey as "issue_key": IssueKeyShape {
            1 name: string,
            2 salt: bytes,
        },
        85 Login(_) as "login": message(LoginCommandShape),
        86 SetWebRoot(_) as "web_root": message(WebRootShape),
        140 ReplaceAuthority as "replace_authority": ReplaceShape {
            1 replaces: uint32,
            2 certificate: bytes,
            3 link: bytes,
        },
        150 ChangeRouterKey(_) as "router_key": message(RouterKeyChangeShape),
    }
}

message! {
    InviteShape for NewInvitation {
        1 purpose: uint32,
        2 name: optional string,
        3 secret: bytes,
        // Milliseconds.
        4 valid_for: uint64,
        5 replaces: optional uint64,
    }
}

message! {
    AdmitShape for Applicant {
        1 secret: bytes,
        2 key: bytes,
        3 name: string,
        4 is_node: bool,
    }
}

oneof! {
    TrustEventShape { kind: EventKind } for TrustEvent {
        1 AuthorityAdded(_) as "authority_added": message(AuthorityShape),
        2 Invited(_) as "invited": message(InvitationShape),
        3 InvitationDropped as "invitation_dropped": DroppedShape {
            1 old as "": message(InvitationShape),
            2 reason: uint32,
        },
        4 Admitted(_) as "admitted": message(AdmittedShape),
        5 PinnedKeyChanged as "pass_changed": PassMove {
            1 old as "": optional message(PinnedKeyShape),
            2 new as "": message(PinnedKeyShape),
        },
        8 Configured(_) as "configured": message(SettingChangeShape),
        140 AuthorityReplaced(_) as "authority_replaced": message(AuthorityShape),
        150 RouterKeyChanged(_) as "router_key": message(RouterKeyChangeShape),
    }
    by hand {
        85 LoginChanged: message(Box<LoginMove>),
        86 WebRootSet: message(WebRootMove),
    }
    store {
        Self::LoginChanged { old, new } => EventKind::LoginChanged(Box::new(LoginMove {
            old: old.store(),
            new: new.store(),
        })),
        Self::WebRootSet { old, new } => EventKind::WebRootSet(WebRootMove {
            old: old.store(),
            new: Some(new.store()),
        }),
    }
    load {
        EventKind::LoginChanged(moved) => Self::LoginChanged {
            old: load("login_changed", moved.old)?,
            new: load("login_changed", moved.new)?,
        },
        EventKind::WebRootSet(WebRootMove { old, new }) => Self::WebRootSet {
            old: load("web_root", old)?,
            new: load("web_root", required("web_root_set.new", new)?)?,
        },
    }
}

message! {
    AdmittedShape for Admitted {
        1 invitation: bytes,
        2 key: bytes,
        3 name: string,
        4 ids_in_use: repeated uint64,
    }
}

message! {
    LoginMove {
        1 old: optional message(LoginShape),
        2 new: optional message(LoginShape),
    }
}

message! {
    WebRootMove {
        1 old: optional message(WebRootShape),
        2 new: message(WebRootShape),
    }
}

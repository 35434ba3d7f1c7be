//! Permissions of callers. The role is that in the certificate of the connection.

use super::grpc_status;
use cluster::accept::Connection;
use hosts::{Actor, Command, Projection, Role, Sha256};
use identity::tls::leads_to;
use identity::uri_name::{Caller, Principal};
use membership::certificates::open_certificates;
use proto::Reason;
use proto::metadata;
use tonic::codegen::http::HeaderMap;
use tonic::{Code, Request, Status};

/// The permission that a call requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// Read hosts and the state of the cluster.
    Read,
    /// Change hosts.
    Write,
    /// Manage the cluster, and end the edit sessions of others.
    Manage,
    /// Call as another node.
    Peer,
}

/// The permissions of each role.
const TABLE: [(Role, &[Permission]); 4] = [
    (Role::Viewer, &[Permission::Read]),
    (Role::Editor, &[Permission::Read, Permission::Write]),
    (
        Role::Admin,
        &[Permission::Read, Permission::Write, Permission::Manage],
    ),
    (Role::Node, &[Permission::Read, Permission::Peer]),
];

/// Whether `role` has the permission `need`.
pub fn may(role: Role, need: Permission) -> bool {
    TABLE
        .iter()
        .any(|(listed, needs)| *listed == role && needs.contains(&need))
}

/// Whether the leader takes `command` from a caller with this role. Nodes change only the trust table, for callers that
/// they have verified, and can withdraw such a request. Which roles may change that table is decided with the command.
/// Any account may change its own password.
/// No role may send verdicts or expiries: the leader derives them from the opinions of the nodes and from its clock.
pub fn may_send(role: Role, command: &Command) -> bool {
    match command {
        Command::Trust(_) | Command::Withdraw if role == Role::Node => true,
        Command::Trust(command) if command.is_own() => true,
        Command::Judge(_) | Command::Expire => false,
        Command::Rejoin(_) => role == Role::Node,
        _ => may(role, Permission::Write),
    }
}

/// Returns the caller of `request` if its role has the permission `need`. For a call that a node forwarded, this is the
/// original caller.
///
/// # Errors
/// `PERMISSION_DENIED` names the role and the missing permission, or says that the caller is revoked.
pub fn caller<T>(request: &Request<T>, need: Permission) -> Result<Actor, Status> {
    permitted(connection(request)?, request.metadata().as_ref(), need)
}

/// Like [`caller`], for the parts of a request.
pub(super) fn permitted(
    connection: &Connection,
    headers: &HeaderMap,
    need: Permission,
) -> Result<Actor, Status> {
    let caller = &connection.caller;
    let original = forwarded_caller(caller, headers)?;
    if let Some(original) = &original {
        check_revocation(connection, original, forwarded_key(headers)?.as_ref())?;
    }
    let actor = original.unwrap_or_else(|| caller.actor());
    if may(actor.role, need) {
        Ok(actor)
    } else {
        Err(grpc_status::forbidden(&actor, need))
    }
}

/// Refuses `call` if the certificate of its connection was revoked after the handshake. `has_removed` tells whether the
/// cluster has removed a node, which then has to learn it.
///
/// # Errors
/// `REMOVED` or `PERMISSION_DENIED`.
pub fn refuse_revoked(
    connection: &Connection,
    has_removed: impl Fn(u64) -> bool,
) -> Result<(), Status> {
    let Connection {
        caller,
        revoked_later,
        ..
    } = connection;
    match caller.principal {
        _ if !revoked_later.is_set() => Ok(()),
        Principal::Node(id) if has_removed(id) => Err(grpc_status::removed(id)),
        _ => Err(grpc_status::revoked(&caller.actor())),
    }
}

/// Checks that `identity` is not revoked, and that its `key` counts, if known. The node that forwards its call over
/// `connection` may not know that yet.
///
/// # Errors
/// `PERMISSION_DENIED` if it is.
pub(super) fn check_revocation(
    connection: &Connection,
    identity: &Actor,
    key: Option<&Sha256>,
) -> Result<(), Status> {
    match connection.revocation.is_revoked(identity, key) {
        true => Err(grpc_status::revoked(identity)),
        false => Ok(()),
    }
}

/// Checks the certificate of `connection` against `hosts`, before the caller gets something from their newest authority.
/// The connection may be older than that one, and is closed only a moment after the change.
///
/// # Errors
/// `PERMISSION_DENIED` if an authority was replaced, and the certificate does not count any more.
pub(super) fn check_certificate(connection: &Connection, hosts: &Projection) -> Result<(), Status> {
    let identity = connection.caller.actor();
    let counts = !hosts.was_rotated()
        || match hosts.pinned_key(&identity) {
            Some(pinned_key) => connection.key.is_some_and(|key| pinned_key.permits(&key)),
            None => leads_to(&connection.chain, &open_certificates(hosts)),
        };
    match counts {
        true => Ok(()),
        false => Err(grpc_status::revoked(&identity)),
    }
}

/// The original caller of a call that a node forwarded; `None` if the caller is not a forwarding node.
///
/// # Errors
/// `INVALID_ARGUMENT` if the name of the original caller is invalid.
pub fn forwarded_caller(caller: &Caller, headers: &HeaderMap) -> Result<Option<Actor>, Status> {
    match (&caller.principal, headers.get(metadata::CALLER)) {
        (Principal::Node(_), Some(name)) => {
            let actor = String::from_utf8_lossy(name.as_bytes()).parse();
            actor
                .map(Some)
                .map_err(|cause| grpc_status::invalid(&cause))
        }
        _ => Ok(None),
    }
}

/// The hash of the public key with which the caller has connected. For a call that a node forwarded, this is the key of
/// the original caller, if that node has sent it.
///
/// # Errors
/// `INVALID_ARGUMENT` if the metadata of a forwarded call is malformed.
pub fn caller_key<T>(request: &Request<T>) -> Result<Option<Sha256>, Status> {
    let connection = connection(request)?;
    let headers: &HeaderMap = request.metadata().as_ref();
    match forwarded_caller(&connection.caller, headers)? {
        Some(_) => forwarded_key(headers),
        None => Ok(connection.key),
    }
}

/// The hash of the public key with which the original caller of a forwarded call has connected.
fn forwarded_key(headers: &HeaderMap) -> Result<Option<Sha256>, Status> {
    let Some(text) = headers.get(metadata::KEY) else {
        return Ok(None);
    };
    let key = text.to_str().ok().and_then(key_hash);
    key.map(Some).ok_or_else(|| {
        let message = "the hash of a key is malformed";
        grpc_status::refused(Code::InvalidArgument, Reason::InvalidArgument, message)
    })
}

/// Reads 64 hexadecimal digits.
pub(super) fn key_hash(text: &str) -> Option<Sha256> {
    let mut bytes = [0; 32];
    if text.len() != 2 * bytes.len() {
        return None;
    }
    for (n, byte) in bytes.iter_mut().enumerate() {
        let digits = text.get(2 * n..2 * n + 2)?;
        *byte = u8::from_str_radix(digits, 16).ok()?;
    }
    Some(Sha256::from_bytes(bytes))
}

/// The id of the calling node, from its certificate.
///
/// # Errors
/// `PERMISSION_DENIED` if the certificate does not belong to a node.
pub fn peer<T>(request: &Request<T>) -> Result<u64, Status> {
    node_of(connection(request)?)
}

/// Like [`peer`], for the connection of a request.
pub(super) fn node_of(connection: &Connection) -> Result<u64, Status> {
    match &connection.caller.principal {
        Principal::Node(id) => Ok(*id),
        Principal::Client(actor) => Err(grpc_status::forbidden(actor, Permission::Peer)),
    }
}

/// The connection of `request`.
///
/// # Errors
/// `INTERNAL`: the connection has no identity, which is a bug.
pub fn connection<T>(request: &Request<T>) -> Result<&Connection, Status> {
    request.extensions().get().ok_or_else(no_identity)
}

/// The error for a request without a [`Connection`], which is a bug.
pub(super) fn no_identity() -> Status {
    grpc_status::internal("the connection has no identity")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rejoin() -> Command {
        Command::Rejoin(hosts::failover::Rejoin {
            node: "b1".into(),
            moves: 1,
            duration: std::time::Duration::ZERO,
        })
    }
    use hosts::HostId;
    use hosts::trust::TrustCommand;

    #[test]
    fn each_role_has_exactly_its_permissions() {
        use Permission::*;
        use Role::*;
        for (role, need, expected) in [
            (Viewer, Read, true),
            (Viewer, Write, false),
            (Viewer, Manage, false),
            (Viewer, Peer, false),
            (Editor, Read, true),
            (Editor, Write, true),
            (Editor, Manage, false),
            (Editor, Peer, false),
            (Admin, Read, true),
            (Admin, Write, true),
            (Admin, Manage, true),
            (Admin, Peer, false),
            (Node, Read, true),
            (Node, Write, false),
            (Node, Manage, false),
            (Node, Peer, true),
        ] {
            assert_eq!(may(role, need), expected, "{role} {need:?}");
        }
    }

    #[test]
    fn a_node_sends_no_changes_of_hosts() {
        let revoke = || {
            let identity = "editor:bob".parse().unwrap();
            Command::Trust(TrustCommand::Revoke { identity })
        };
        let delete = Command::DeleteHost {
            id: HostId::from_u128(1),
            expected: None,
        };
        for (role, command, expected) in [
            (Role::Node, revoke(), true),
            (Role::Node, Command::Withdraw, true),
            (Role::Node, delete.clone(), false),
            (Role::Admin, revoke(), true),
            (Role::Editor, delete, true),
            (Role::Viewer, revoke(), false),
            (Role::Viewer, Command::Withdraw, false),
            (Role::Node, rejoin(), true),
            (Role::Admin, rejoin(), false),
            (Role::Node, Command::Judge(Vec::new()), false),
            (Role::Admin, Command::Judge(Vec::new()), false),
            (Role::Node, Command::Expire, false),
            (Role::Admin, Command::Expire, false),
            (Role::Node, Command::scheduled_snapshot(), false),
        ] {
            assert_eq!(may_send(role, &command), expected, "{role} {command:?}");
        }
    }
}

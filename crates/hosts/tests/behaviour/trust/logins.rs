//! Accounts, tokens, their domains, and the root for browsers.

use hosts::limits::{ACCOUNTS_MAX, REVOKED_TOKEN_KEPT, TOKENS_MAX};
use hosts::trust::{
    LoginAction, LoginCommand, LoginKind, LoginName, NewToken, PasswordHash, Proof, WebRoot,
};
use hosts::{ConflictMode, HostPatch, Outcome, RequestId, Role, SessionError, Sessions, finish};

use super::*;
use crate::world::{self, aliases, delete, row, update};

pub(super) fn login(name: &str, action: LoginAction) -> TrustCommand {
    let name = name.parse().unwrap();
    TrustCommand::Login(LoginCommand { name, action })
}

fn account(name: &str, role: Role) -> TrustCommand {
    login(name, LoginAction::AddAccount(role))
}

pub(super) fn new_token(name: &str, domain: Option<&str>) -> NewToken {
    NewToken {
        role: Role::Editor,
        secret: hash(name),
        valid_for: None,
        now: Timestamp::default(),
        domain: domain.map(world::name),
    }
}

pub(super) fn token(name: &str, domain: Option<&str>) -> TrustCommand {
    login(name, LoginAction::AddToken(new_token(name, domain)))
}

pub(super) fn revoke_token(name: &str) -> TrustCommand {
    login(name, LoginAction::Remove(LoginKind::Token))
}

fn version(cluster: &Cluster, name: &str) -> u64 {
    cluster.world.hosts.login(name).unwrap().version().unwrap()
}

fn set_password(name: &str, version: u64) -> TrustCommand {
    let hash = PasswordHash([7; 48]);
    login(name, LoginAction::SetPassword { hash, version })
}

#[test]
fn a_name_is_safe_in_a_url_and_not_that_of_a_dns_key() {
    for valid in ["ci", "a.b-c_d@example.com", "tsig", &"a".repeat(64)] {
        assert!(valid.parse::<LoginName>().is_ok(), "{valid}");
    }
    let long = "a".repeat(65);
    for invalid in ["", "..", "a b", "a&b", "ä", "tsig.a", "TSIG.a", &long] {
        assert!(invalid.parse::<LoginName>().is_err(), "{invalid}");
    }
}

#[test]
fn an_account_and_a_token_cannot_have_one_name() {
    let mut cluster = Cluster::without_authority();
    cluster.run(&account("Family", Role::Viewer)).unwrap();
    assert_eq!(reason(cluster.run(&token("family", None))), "NAME_TAKEN");
    assert_eq!(
        reason(cluster.run(&revoke_token("family"))),
        "TOKEN_NOT_FOUND"
    );
    cluster.by = actor("editor:bob");
    assert_eq!(reason(cluster.run(&token("ci", None))), "PERMISSION_DENIED");
}

#[test]
fn only_the_account_sets_its_password_and_only_once_for_a_version() {
    let mut cluster = Cluster::new();
    cluster.run(&account("family", Role::Viewer)).unwrap();
    let set = set_password("family", version(&cluster, "family"));
    for other in ["admin:alice", "admin:family", "node:1"] {
        cluster.by = actor(other);
        assert_eq!(reason(cluster.run(&set)), "PERMISSION_DENIED", "{other}");
    }
    cluster.by = actor("viewer:family");
    let Ok(TrustOutcome::Login(answer)) = cluster.run(&set) else {
        panic!("not set");
    };
    assert_eq!(answer.login.password(), Some(PasswordHash([0; 48])));
    let stored = cluster.world.hosts.login("family").unwrap().password();
    assert_eq!(stored, Some(PasswordHash([7; 48])));
    assert_eq!(reason(cluster.run(&set)), "ACCOUNT_CHANGED");
}

#[test]
fn no_version_of_an_account_comes_back() {
    let mut cluster = Cluster::new();
    cluster.by = actor("admin:family");
    cluster.run(&account("family", Role::Admin)).unwrap();
    for actions in [
        vec![LoginAction::SignOut],
        vec![LoginAction::ResetPassword],
        vec![
            LoginAction::Remove(LoginKind::Account),
            LoginAction::AddAccount(Role::Admin),
        ],
    ] {
        let before = version(&cluster, "family");
        for action in actions {
            cluster.run(&login("family", action)).unwrap();
        }
        assert!(version(&cluster, "family") > before);
    }
}

#[test]
fn a_revocation_ends_the_login_of_its_identity_in_either_order() {
    let mut cluster = Cluster::new();
    cluster.run(&account("bob", Role::Editor)).unwrap();
    cluster.run(&revoke("viewer:bob")).unwrap();
    let demote = LoginAction::SetRole(LoginKind::Account, Role::Viewer);
    assert_eq!(reason(cluster.run(&login("bob", demote))), "NAME_TAKEN");
    cluster.run(&revoke("editor:bob")).unwrap();
    assert_eq!(cluster.world.hosts.login("bob"), None);
    assert_eq!(reason(cluster.run(&token("bob", None))), "NAME_TAKEN");

    let revocation = cluster.change(&revoke("editor:eve"));
    cluster.run(&token("eve", None)).unwrap();
    assert_eq!(reason(cluster.world.apply(&revocation)), "MOVED");
}

#[test]
fn a_removed_admin_leaves_no_invitation() {
    let mut cluster = Cluster::new();
    cluster.run(&account("bob", Role::Admin)).unwrap();
    cluster.by = actor("admin:bob");
    let invite = TrustCommand::Invite(invitation(Purpose::Voter, "secret"));
    cluster.run(&invite).unwrap();
    let remove = LoginAction::Remove(LoginKind::Account);
    cluster.run(&login("bob", remove)).unwrap();
    assert_eq!(cluster.world.hosts.invitations().count(), 0);
}

#[test]
fn the_time_of_a_token_does_not_begin_in_1970() {
    let mut cluster = Cluster::without_authority();
    cluster.world.clock = 1000;
    let new = NewToken {
        valid_for: Some(Duration::from_secs(1)),
        now: Timestamp::from_millis(9000),
        ..new_token("ci", None)
    };
    cluster
        .run(&login("ci", LoginAction::AddToken(new)))
        .unwrap();
    let stored = cluster.world.hosts.token(&hash("ci")).unwrap();
    let ended = [9999, 10_000].map(|now| stored.has_ended(Timestamp::from_millis(now)));
    assert_eq!(ended, [false, true]);
}

#[test]
fn a_full_table_refuses_logins_and_is_restored_from_its_rows() {
    let mut cluster = Cluster::new();
    for n in 0..TOKENS_MAX {
        cluster
            .run(&token(&format!("t{n}"), Some("ci.lan")))
            .unwrap();
    }
    for n in 0..ACCOUNTS_MAX {
        cluster
            .run(&account(&format!("a{n}"), Role::Viewer))
            .unwrap();
    }
    let more = account("more", Role::Viewer);
    assert_eq!(reason(cluster.run(&more)), "TOO_MANY_ACCOUNTS");
    assert_eq!(reason(cluster.run(&token("more", None))), "TOO_MANY_TOKENS");
    cluster.run(&revoke_token("t0")).unwrap();
    cluster.run(&token("more", None)).unwrap();
    cluster.run(&web_root(1, 1)).unwrap();
    let hosts = &cluster.world.hosts;
    let restored = Projection::restore(hosts.position(), hosts.rows()).unwrap();
    assert_eq!((&restored, restored.digest()), (hosts, hosts.digest()));
}

fn web_root(number: u8, authorities: usize) -> TrustCommand {
    TrustCommand::SetWebRoot(Arc::new(WebRoot {
        root: certificate(number),
        cross: vec![certificate(0); authorities],
    }))
}

#[test]
fn only_a_root_for_more_authorities_replaces_that_of_the_browsers() {
    let mut cluster = Cluster::new();
    for (number, authorities, kept) in [(1, 1, 1), (2, 1, 1), (3, 2, 3)] {
        cluster.run(&web_root(number, authorities)).unwrap();
        let root = &cluster.world.hosts.web_root().unwrap().root;
        assert_eq!(*root, certificate(kept));
    }
}

/// A cluster with two hosts, in which `editor:alice`, the caller of [`World`], is limited to `ci.lan`.
fn limited() -> (Cluster, [hosts::HostId; 2]) {
    let mut cluster = Cluster::new();
    let ids = ["10.0.0.1 a.ci.lan", "10.0.0.2 nas.lan"].map(|line| cluster.world.add(line).id);
    cluster.run(&token("alice", Some("ci.lan"))).unwrap();
    (cluster, ids)
}

#[test]
fn a_token_with_a_domain_changes_nothing_else() {
    let (mut cluster, [inside, outside]) = limited();
    let snapshot = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    let by = actor("editor:bob");
    let stamp = Stamp {
        by,
        ..cluster.world.stamp(&snapshot)
    };
    let Ok(Decision::Commit(change)) = hosts::decide(&cluster.world.hosts, &snapshot, stamp) else {
        panic!("no snapshot");
    };
    let Outcome::SnapshotCreated(made) = cluster.world.apply(&change).unwrap().answer.outcome
    else {
        panic!("no snapshot");
    };
    cluster.world.add("10.0.0.3 ci.lan b.ci.lan");
    let rename = |to| HostPatch {
        hostname: Some(world::name(to)),
        ..HostPatch::default()
    };
    let record = |name, kind, data| {
        Command::AddHost(hosts::HostFields::parse_record(name, kind, data).unwrap())
    };
    let alias = HostPatch {
        aliases: Some(aliases("www.lan")),
        ..HostPatch::default()
    };
    for command in [
        Command::AddHost(row("10.0.0.4 notci.lan")),
        Command::AddHost(row("10.0.0.4 c.ci.lan bank.lan")),
        record("*.lan", "A", "10.0.0.4"),
        record("1.0.0.10.in-addr.arpa", "PTR", "a.ci.lan"),
        update(inside, rename("b.lan")),
        update(inside, alias),
        update(outside, rename("nas.ci.lan")),
        delete(outside),
        Command::import(vec![row("10.0.0.5 c.lan")], ConflictMode::Skip),
        Command::import(vec![row("10.0.0.1 a.ci.lan")], ConflictMode::Exact),
        snapshot,
        Command::DeleteSnapshot { id: made.id },
        Command::RollBack { to: made.id },
    ] {
        let refused = reason(cluster.world.run(&command));
        assert_eq!(refused, "OUTSIDE_DOMAIN", "{command:?}");
    }
    cluster.world.run(&delete(inside)).unwrap();
    let wildcard = record("*.ci.lan", "CNAME", "nas.lan");
    cluster.world.run(&wildcard).unwrap();
}

/// Runs a command as an admin, who has no domain.
fn as_admin(cluster: &mut Cluster, command: &Command) {
    let stamp = Stamp {
        by: actor("admin:bob"),
        ..cluster.world.stamp(command)
    };
    let Ok(Decision::Commit(change)) = hosts::decide(&cluster.world.hosts, command, stamp) else {
        panic!("{command:?}");
    };
    cluster.world.apply(&change).unwrap();
}

fn moved(address: &str) -> HostPatch {
    HostPatch {
        address: Some(world::address(address)),
        ..HostPatch::default()
    }
}

fn enabled(enabled: bool) -> HostPatch {
    HostPatch {
        enabled: Some(enabled),
        ..HostPatch::default()
    }
}

#[test]
fn a_token_with_a_domain_does_not_take_a_reverse_name() {
    let (mut cluster, [inside, _]) = limited();
    let world = &mut cluster.world;
    let reverse = |world: &World| {
        let name = world.hosts.reverse(world::address("10.0.0.2"));
        name.unwrap().to_string()
    };
    // Without a format level, the lines of an address are sorted by name.
    let later = world.add("10.0.0.2 z.ci.lan").id;
    assert_eq!(
        reason(world.run(&Command::AddHost(row("10.0.0.2 c.ci.lan")))),
        "OUTSIDE_DOMAIN"
    );
    assert_eq!(
        reason(world.update(inside, moved("10.0.0.2"))),
        "OUTSIDE_DOMAIN"
    );
    world.update(inside, enabled(false)).unwrap();
    world.update(inside, moved("10.0.0.2")).unwrap();
    assert_eq!(
        reason(world.update(inside, enabled(true))),
        "OUTSIDE_DOMAIN"
    );
    let renamed = HostPatch {
        hostname: Some(world::name("b.ci.lan")),
        ..HostPatch::default()
    };
    assert_eq!(reason(world.update(later, renamed)), "OUTSIDE_DOMAIN");
    assert_eq!(reverse(world), "nas.lan");
}

#[test]
fn a_token_with_a_domain_gets_no_place_that_a_deletion_would_make_the_first() {
    let mut cluster = Cluster::new();
    cluster.world.raise_level();
    let lines = ["10.0.0.2 a.ci.lan", "10.0.0.1 b.ci.lan", "10.0.0.2 nas.lan"];
    let [first, second, _] = lines.map(|line| cluster.world.add(line).id);
    cluster.run(&token("alice", Some("ci.lan"))).unwrap();
    let world = &mut cluster.world;
    assert_eq!(
        reason(world.update(second, moved("10.0.0.2"))),
        "OUTSIDE_DOMAIN"
    );
    world.add("10.0.0.2 c.ci.lan");
    world.run(&delete(first)).unwrap();
    let reverse = world.hosts.reverse(world::address("10.0.0.2"));
    assert_eq!(reverse.unwrap().as_str(), "nas.lan");
}

#[test]
fn a_token_with_a_domain_hides_no_alias_and_no_wildcard_outside() {
    let mut cluster = Cluster::new();
    cluster.run(&token("alice", Some("x.ci.lan"))).unwrap();
    let wildcard = hosts::HostFields::parse_record("*.lan", "A", "10.0.0.9").unwrap();
    as_admin(&mut cluster, &Command::AddHost(wildcard));
    let first = Command::AddHost(row("10.0.0.1 db.x.ci.lan"));
    let refusal = cluster.world.run(&first).unwrap_err().to_string();
    assert!(refusal.ends_with("would change ci.lan"), "{refusal}");

    as_admin(
        &mut cluster,
        &Command::AddHost(row("10.0.0.2 db.x.ci.lan db.lan")),
    );
    let own = cluster.world.add("10.0.0.1 db.x.ci.lan").id;
    let with_site = HostPatch {
        site: Some(Some("berlin".parse().unwrap())),
        ..HostPatch::default()
    };
    let refusal = cluster
        .world
        .update(own, with_site)
        .unwrap_err()
        .to_string();
    assert!(refusal.ends_with("would change db.lan"), "{refusal}");
}

#[test]
fn an_edit_session_does_not_leave_the_domain() {
    let (mut cluster, [_, outside]) = limited();
    let (by, now) = (actor("editor:alice"), Duration::ZERO);
    let (world, request) = (&mut cluster.world, RequestId::parse("open").unwrap());
    let mut sessions = Sessions::new(1, Duration::from_secs(60));
    let opened = sessions.start(&world.hosts, &by, &request, Timestamp::default(), 1, now);
    let session = sessions.session(&opened.unwrap(), &by, now).unwrap();
    let command = delete(outside);
    session.stage(&command, world.stamp(&command)).unwrap();
    let (stamp, retention) = (world.stamp(&command), Retention::default());
    match finish(&world.hosts, Ok(session), false, stamp, &retention) {
        Err(SessionError::Rejected(rejection)) => assert_eq!(rejection.reason(), "OUTSIDE_DOMAIN"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_call_that_outlasts_its_token_keeps_the_domain() {
    for end in [revoke_token("alice"), revoke("editor:alice")] {
        let (mut cluster, [_, outside]) = limited();
        cluster.run(&end).unwrap();
        assert_eq!(cluster.world.hosts.token(&hash("alice")), None);
        assert_eq!(cluster.world.hosts.logins().count(), 0);
        assert_eq!(
            reason(cluster.world.run(&delete(outside))),
            "OUTSIDE_DOMAIN"
        );

        cluster.world.clock += REVOKED_TOKEN_KEPT.as_secs() * 1000;
        cluster.run(&account("bob", Role::Viewer)).unwrap();
        let is_token = |row: Row| matches!(row, Row::Trust(TrustRow::Login(login)) if matches!(login.proof, Proof::Token { .. }));
        assert!(!cluster.world.hosts.rows().any(is_token));
    }
}

#[test]
fn a_token_with_a_domain_is_an_editor_and_no_client() {
    let (mut cluster, _) = limited();
    let promote = LoginAction::SetRole(LoginKind::Token, Role::Admin);
    assert_eq!(
        reason(cluster.run(&login("alice", promote))),
        "INVALID_ROLE"
    );
    let invite = TrustCommand::Invite(NewInvitation {
        name: Some(name("alice")),
        ..invitation(Purpose::Editor, "secret")
    });
    assert_eq!(reason(cluster.run(&invite)), "NAME_TAKEN");
    cluster.run(&renew("editor:bob", "old", "new")).unwrap();
    let limited = token("bob", Some("ci.lan"));
    assert_eq!(reason(cluster.run(&limited)), "NAME_TAKEN");
}

#[test]
fn a_role_is_replaced_only_while_it_is_the_one_that_was_read() {
    let mut cluster = Cluster::new();
    cluster.run(&account("bob", Role::Editor)).unwrap();
    let replace = |new| {
        let kind = LoginKind::Account;
        let old = Role::Editor;
        login("bob", LoginAction::ReplaceRole { kind, old, new })
    };
    cluster.run(&replace(Role::Viewer)).unwrap();
    assert_eq!(
        reason(cluster.run(&replace(Role::Admin))),
        "VERSION_MISMATCH"
    );
}

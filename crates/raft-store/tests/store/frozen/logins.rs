//! Frozen bytes of accounts, tokens and the root for browsers.

use std::sync::Arc;
use std::time::Duration;

use hosts::trust::{
    AuthorityCertificate, Login, LoginAction, LoginChanged, LoginCommand, LoginKind, LoginName,
    LoginRejection, LoginVerb, NewToken, PasswordHash, Proof, TrustCommand, TrustEvent,
    TrustOutcome, TrustReply, TrustRow, WebRoot,
};
use hosts::{
    Answer, Change, Command, Event, Hostname, Outcome, Rejection, Reply, Revision, Role, Sha256,
    Timestamp,
};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::change;

const TIME: Timestamp = Timestamp::from_millis(1_795_197_600_000);

fn login(proof: Proof) -> Arc<Login> {
    Arc::new(Login {
        identity: "editor:ci".parse().unwrap(),
        created: TIME,
        by: "admin:alice".parse().unwrap(),
        proof,
    })
}

fn account() -> Arc<Login> {
    login(Proof::Account {
        password: Some(PasswordHash([5; 48])),
        version: 41,
    })
}

fn token(secret: Option<Sha256>) -> Arc<Login> {
    login(Proof::Token {
        secret,
        ends: Some(TIME),
        domain: Some(domain()),
    })
}

fn domain() -> Hostname {
    Hostname::parse("ci.lan").unwrap()
}

fn name() -> LoginName {
    "ci".parse().unwrap()
}

fn root() -> Arc<WebRoot> {
    let certificate = |number| AuthorityCertificate::from_der(&[number; 3]).unwrap();
    Arc::new(WebRoot {
        root: certificate(1),
        cross: vec![certificate(2), certificate(3)],
    })
}

fn changed(verb: LoginVerb) -> Arc<LoginChanged> {
    let login = Login::clone(&account());
    Arc::new(LoginChanged { verb, login })
}

#[test]
fn rows_of_logins_keep_their_bytes() {
    for (name, row) in [
        ("account", TrustRow::Login(account())),
        ("token", TrustRow::Login(token(Some(Sha256::of("t"))))),
        ("revoked_token", TrustRow::Login(token(None))),
        ("web_root", TrustRow::WebRoot(root())),
    ] {
        let (encode, decode) = (record::encode_trust_row, record::decode_trust_row);
        frozen(&format!("row_trust_{name}"), &row, encode, decode);
    }
}

#[test]
fn commands_about_logins_keep_their_bytes_and_need_format_11() {
    let actions = [
        LoginAction::AddAccount(Role::Viewer),
        LoginAction::AddToken(NewToken {
            role: Role::Editor,
            secret: Sha256::of("t"),
            valid_for: Some(Duration::from_secs(90)),
            now: TIME,
            domain: Some(domain()),
        }),
        LoginAction::SetRole(LoginKind::Account, Role::Admin),
        LoginAction::SetRole(LoginKind::Token, Role::Admin),
        LoginAction::Remove(LoginKind::Account),
        LoginAction::Remove(LoginKind::Token),
        LoginAction::ResetPassword,
        LoginAction::SetPassword {
            hash: PasswordHash([5; 48]),
            version: 41,
        },
        LoginAction::SignOut,
    ];
    let commands = actions.map(|action| {
        let name = name();
        TrustCommand::Login(LoginCommand { name, action })
    });
    // The leader rejects this role, so a follower must be able to forward it.
    let node = TrustCommand::Login(LoginCommand {
        name: name(),
        action: LoginAction::AddAccount(Role::Node),
    });
    let commands = commands
        .into_iter()
        .chain([TrustCommand::SetWebRoot(root()), node]);
    for (n, command) in commands.map(Command::Trust).enumerate() {
        assert_eq!(record::command_format(&command), 11);
        let (encode, decode) = (record::encode_command, record::decode_command);
        frozen(&format!("command_login_{n}"), &command, encode, decode);
    }
}

#[test]
fn changes_of_logins_keep_their_bytes_and_need_format_11() {
    let login = |old, new| TrustEvent::LoginChanged { old, new };
    let web_root = TrustEvent::WebRootSet {
        old: Some(root()),
        new: root(),
    };
    let added = TrustReply::Login(changed(LoginVerb::Added));
    let revoked = TrustReply::Revoked(account().identity.clone());
    for (name, event, reply) in [
        ("login_added", login(None, Some(account())), added),
        ("login_revoked", login(Some(account()), None), revoked),
        ("web_root", web_root, TrustReply::WebRootSet),
    ] {
        let change = Change {
            events: vec![Event::Trust(event)],
            reply: Reply::Trust(reply),
            ..change()
        };
        assert_eq!(record::change_format(&change), 11);
        let (encode, decode) = (record::encode_proposal, record::decode_proposal);
        let proposal = Proposal::Change { term: 3, change };
        frozen(&format!("proposal_{name}"), &proposal, encode, decode);
    }
}

#[test]
fn answers_about_logins_keep_their_bytes() {
    let verbs = [
        LoginVerb::Added,
        LoginVerb::Updated,
        LoginVerb::Removed,
        LoginVerb::PasswordReset,
        LoginVerb::PasswordSet,
        LoginVerb::SignedOut,
    ];
    let outcomes = verbs.map(|verb| TrustOutcome::Login(changed(verb)));
    let outcomes = outcomes.into_iter().chain([TrustOutcome::WebRootSet]);
    for (n, outcome) in outcomes.map(Outcome::Trust).enumerate() {
        let revision = Revision::new(42);
        let answer = Answer { revision, outcome };
        let (encode, decode) = (record::encode_answer, record::decode_answer);
        frozen(&format!("answer_login_{n}"), &answer, encode, decode);
    }
    let rejections = [
        LoginRejection::Taken(name()),
        LoginRejection::Revoked(account().identity.clone()),
        LoginRejection::NoAccount(name()),
        LoginRejection::NoToken(name()),
        LoginRejection::TooManyAccounts,
        LoginRejection::TooManyTokens,
        LoginRejection::NodeRole,
        LoginRejection::DomainNeedsEditor,
        LoginRejection::AccountChanged(name()),
        LoginRejection::OutsideDomain {
            domain: domain(),
            name: Hostname::parse("nas.lan").unwrap(),
        },
        LoginRejection::OnlyNames(domain()),
    ];
    for (n, rejection) in rejections.into_iter().enumerate() {
        let rejection = Rejection::Trust(rejection.into());
        let (encode, decode) = (record::encode_rejection, record::decode_rejection);
        frozen(&format!("rejection_login_{n}"), &rejection, encode, decode);
    }
}

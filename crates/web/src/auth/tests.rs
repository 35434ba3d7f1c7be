//! Credentials on a node that lags behind, or whose time passes.

use super::*;
use crate::{Node, Settings, Transport, password};
use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use hosts::trust::{LoginAction, LoginCommand, NewToken, TrustCommand};
use hosts::{Command, Decision, Projection, RequestId, Revision, Stamp, Timestamp};
use std::sync::Mutex;
use tokio_rustls::rustls::ServerConfig;

/// A follower that learns the state of its leader only when it asks.
#[derive(Default)]
struct Follower {
    applied: Mutex<Projection>,
    committed: Projection,
    now: Mutex<Timestamp>,
    authority: Mutex<&'static str>,
    signed_out: Mutex<Vec<(u128, Timestamp)>>,
}

impl Node for Follower {
    fn services(&self, _: &Caller) -> Transport {
        unreachable!()
    }
    fn counts(&self, _: &Actor, _: Option<&Sha256>) -> bool {
        true
    }
    fn redeem_link(&self, _: &str) -> Option<(Actor, Option<Sha256>, Timestamp)> {
        None
    }
    fn password_link(&self, _: &str) -> Option<(Actor, u64)> {
        None
    }
    fn state(&self) -> Arc<Projection> {
        Arc::new(self.applied.lock().unwrap().clone())
    }
    fn catch_up(&self, _: Duration) -> BoxFuture<'_, bool> {
        *self.applied.lock().unwrap() = self.committed.clone();
        tokio::task::yield_now().map(|()| true).boxed()
    }
    fn until_removed(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::pending())
    }
    fn is_own_host(&self, _: &str) -> bool {
        true
    }
    fn tls(&self) -> Arc<ServerConfig> {
        unreachable!()
    }
    fn secret(&self) -> Sha256 {
        Sha256::of("secret")
    }
    fn is_signed_out(&self, session: u128) -> bool {
        let all = self.signed_out.lock().unwrap();
        all.iter()
            .any(|(id, until)| *id == session && self.now() < *until)
    }
    fn sign_out(&self, session: u128, until: Timestamp) -> BoxFuture<'_, Result<(), String>> {
        self.signed_out.lock().unwrap().push((session, until));
        Box::pin(async { Ok(()) })
    }
    fn authority(&self) -> Sha256 {
        Sha256::of(*self.authority.lock().unwrap())
    }
    fn now(&self) -> Timestamp {
        *self.now.lock().unwrap()
    }
    fn random(&self) -> u128 {
        self.now().as_millis().into()
    }
}

/// The leader has created the token `rht_ci` for one second.
fn follower() -> (Arc<Follower>, App) {
    let command = Command::Trust(TrustCommand::Login(LoginCommand {
        name: "ci".parse().unwrap(),
        action: LoginAction::AddToken(NewToken {
            role: Role::Editor,
            secret: Sha256::of("rht_ci"),
            valid_for: Some(Duration::from_secs(1)),
            now: Timestamp::default(),
            domain: None,
        }),
    }));
    let stamp = Stamp {
        at: Timestamp::default(),
        clock: None,
        by: "admin:alice".parse().unwrap(),
        from: None,
        request: RequestId::parse("r").unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 0,
    };
    let mut node = Follower::default();
    let Ok(Decision::Commit(change)) = hosts::decide(&node.committed, &command, stamp) else {
        panic!("no token");
    };
    node.committed.apply(Revision::new(1), &change).unwrap();
    let settings = Settings {
        node_id: 1,
        node_name: "attic".into(),
        tokens: Default::default(),
        origins: Vec::new(),
        rate: None,
        proxy: Default::default(),
        memory: None,
        node_imports: Arc::new(tokio::sync::Semaphore::new(1)),
    };
    let node = Arc::new(node);
    (
        Arc::clone(&node),
        App::new(node, settings, Default::default()),
    )
}

#[tokio::test]
async fn a_token_counts_before_the_node_has_applied_it_and_until_its_end() {
    let (node, app) = follower();
    let mut headers = HeaderMap::new();
    headers.insert("authorization", "Bearer rht_ci".parse().unwrap());
    let remote = "10.0.0.1:1".parse().unwrap();
    let caller = admit(&app, &headers, remote).await.unwrap();
    assert_eq!(caller.actor.to_string(), "editor:ci");
    *node.now.lock().unwrap() = Timestamp::from_millis(1000);
    let refusal = admit(&app, &headers, remote).await.unwrap_err();
    assert_eq!(refusal.failure.message, "the token has expired");
}

#[tokio::test]
async fn of_100_passwords_at_once_five_are_checked() {
    let (_, app) = follower();
    let check = |n| password::check(&app, "nobody", "wrong".into(), [10, 0, 0, n].into());
    let answers = join_all((0..100).map(check)).await;
    let refused = answers.iter().filter_map(|answer| answer.as_ref().err());
    assert_eq!(refused.filter(|error| error.status == 429).count(), 95);
    assert_eq!(
        answers
            .iter()
            .filter(|answer| matches!(answer, Ok(None)))
            .count(),
        5
    );
}

/// The headers of a request with the cookie of this session.
fn with_cookie(app: &App, session: &Session) -> HeaderMap {
    let response = (session.cookie(app), ()).into_response();
    let cookie = response.headers()[SET_COOKIE].to_str().unwrap();
    let (cookie, _) = cookie.split_once(';').unwrap();
    HeaderMap::from_iter([(axum::http::header::COOKIE, cookie.parse().unwrap())])
}

#[tokio::test]
async fn a_session_ends_unless_it_is_used_and_with_its_authority() {
    let (node, app) = follower();
    let set_hours =
        |hours: u64| *node.now.lock().unwrap() = Timestamp::from_millis(hours * 3_600_000);
    let counts = |session: &Session| Session::of(&app, &with_cookie(&app, session)).is_some();
    let [short, long] = [false, true].map(|remember| {
        Session::new(
            &app,
            "admin:a".parse().unwrap(),
            Proof::Version(1),
            remember,
        )
    });
    assert_eq!(short.clone().extended(&app), None);
    set_hours(11);
    let used = short.clone().extended(&app).unwrap();
    set_hours(12);
    assert_eq!([&short, &used, &long].map(counts), [false, true, true]);

    let headers = with_cookie(&app, &long);
    *node.authority.lock().unwrap() = "new";
    assert_eq!(Session::of(&app, &headers), None);
    set_hours(30 * 24);
    assert!(!counts(&long));
}

#[tokio::test]
async fn no_use_extends_a_session_beyond_the_end_of_its_certificate() {
    let (node, app) = follower();
    let at = |hours: u64| Timestamp::from_millis(hours * 3_600_000);
    for (key, remember) in [(None, false), (Some(Sha256::of("key")), true)] {
        *node.now.lock().unwrap() = at(0);
        let proof = Proof::Key(key, at(20));
        let session = Session::new(&app, "admin:a".parse().unwrap(), proof, remember);
        let mut headers = with_cookie(&app, &session);
        for hours in [11, 19] {
            *node.now.lock().unwrap() = at(hours);
            let session = Session::of(&app, &headers).unwrap();
            assert_eq!(session.proof, proof);
            if let Some(extended) = session.extended(&app) {
                headers = with_cookie(&app, &extended);
            }
        }
        *node.now.lock().unwrap() = at(20);
        assert_eq!(Session::of(&app, &headers), None);
    }
}

#[tokio::test]
async fn a_sign_out_also_ends_a_copy_that_was_extended_and_no_other_session() {
    let (node, app) = follower();
    let set_hours =
        |hours: u64| *node.now.lock().unwrap() = Timestamp::from_millis(hours * 3_600_000);
    let counts = |session: &Session| Session::of(&app, &with_cookie(&app, session)).is_some();
    let new = || Session::new(&app, "admin:a".parse().unwrap(), Proof::Version(1), false);
    let own = new();
    set_hours(11);
    let copy = own.clone().extended(&app).unwrap();
    let other = new();

    own.end(&app).await.unwrap();
    assert_eq!([&own, &copy, &other].map(counts), [false, false, true]);
    set_hours(22);
    assert_eq!([&copy, &other].map(counts), [false, true]);
}

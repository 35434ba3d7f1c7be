//! The session of a browser: a cookie that only this node signs and accepts. The node stores only the sessions that were
//! signed out, so neither signing in nor out needs a majority.

use crate::App;
use axum::http::HeaderMap;
use axum_extra::extract::cookie::{Cookie, CookieJar, Key, SignedCookieJar};
use hosts::{Actor, Sha256, Timestamp, sha256};

/// The content of the cookie.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Session {
    /// Random, and the same in all its cookies.
    id: u128,
    pub(crate) actor: Actor,
    pub(crate) proof: Proof,
    /// Whether it lasts for 30 days and outlives the browser, instead of 12 hours.
    pub(crate) remember: bool,
    /// Its end, in seconds since 1970.
    ends: u64,
}

/// What has to stay as it is for a session to count.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Proof {
    /// The key of the certificate that has created the sign-in link. The session ends with that certificate.
    Key(Option<Sha256>, Timestamp),
    /// The version of the account. Its role may change.
    Version(u64),
}

const HOUR: u64 = 60 * 60;

/// How many seconds after its last extension a session is extended again.
const EXTEND_AFTER: u64 = 10 * 60;

impl Session {
    /// A session that begins now.
    pub(crate) fn new(app: &App, actor: Actor, proof: Proof, remember: bool) -> Self {
        let ends = now(app) + lifetime(remember);
        let ends = match proof {
            Proof::Key(_, not_after) => ends.min(not_after.as_millis() / 1000),
            Proof::Version(_) => ends,
        };
        Self {
            id: app.node.random(),
            actor,
            proof,
            remember,
            ends,
        }
    }

    /// The session of a request, if its signature is right and it has not ended.
    pub(crate) fn of(app: &App, headers: &HeaderMap) -> Option<Self> {
        let cookie = SignedCookieJar::from_headers(headers, key(app)).get(&name(app))?;
        let session = Self::parse(cookie.value())?;
        (session.ends > now(app) && !app.node.is_signed_out(session.id)).then_some(session)
    }

    /// The same session with a later end, if that is due.
    pub(crate) fn extended(self, app: &App) -> Option<Self> {
        let new = Self::new(app, self.actor, self.proof, self.remember);
        (new.ends >= self.ends + EXTEND_AFTER).then_some(Self { id: self.id, ..new })
    }

    /// Makes the node refuse all its cookies. A copy may have been extended a moment ago.
    pub(crate) async fn end(&self, app: &App) -> Result<(), String> {
        let until = Timestamp::from_millis((now(app) + lifetime(self.remember)) * 1000);
        app.node.sign_out(self.id, until).await
    }

    /// The part of a response that sets the cookie.
    pub(crate) fn cookie(&self, app: &App) -> SignedCookieJar {
        let mut cookie = empty_cookie(&name(app), self.remember.then(|| lifetime(true)));
        cookie.set_value(self.text());
        SignedCookieJar::new(key(app)).add(cookie)
    }

    /// The part of a response that removes the cookie. It also removes those of other nodes in the request's `headers`:
    /// behind a virtual IP, the browser would be signed in again when the address moves.
    pub(crate) fn removal(app: &App, headers: &HeaderMap) -> CookieJar {
        let sent = CookieJar::from_headers(headers);
        let ids = sent
            .iter()
            .filter_map(|cookie| cookie.name().strip_prefix(PREFIX)?.parse().ok());
        let ids = ids.chain([app.settings.node_id]);
        let removals = ids.map(|id: u64| empty_cookie(&format!("{PREFIX}{id}"), Some(0)));
        removals.fold(CookieJar::new(), CookieJar::add)
    }

    /// The value of the cookie, without its signature.
    pub fn text(&self) -> String {
        let Self {
            id,
            actor,
            proof,
            remember,
            ends,
        } = self;
        let proof = match proof {
            Proof::Version(version) => format!("v{version}"),
            Proof::Key(key, not_after) => {
                let key = key.map(|key| key.to_string()).unwrap_or_default();
                format!("k{key}-{}", not_after.as_millis())
            }
        };
        format!("{id:x} {ends} {remember} {proof} {actor}")
    }

    /// The reverse of [`Self::text`].
    pub fn parse(text: &str) -> Option<Self> {
        let [id, ends, remember, proof, actor] = text.splitn(5, ' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Self {
            id: u128::from_str_radix(id, 16).ok()?,
            actor: actor.parse().ok()?,
            proof: match proof.split_at_checked(1)? {
                ("v", digits) => Proof::Version(digits.parse().ok()?),
                ("k", rest) => {
                    let (key, millis) = rest.split_once('-')?;
                    let key = match key {
                        "" => None,
                        digits => Some(hash(digits)?),
                    };
                    Proof::Key(key, Timestamp::from_millis(millis.parse().ok()?))
                }
                _ => return None,
            },
            remember: remember.parse().ok()?,
            ends: ends.parse().ok()?,
        })
    }
}

fn empty_cookie(name: &str, seconds: Option<u64>) -> Cookie<'static> {
    let age = seconds
        .map(|seconds| format!("; Max-Age={seconds}"))
        .unwrap_or_default();
    let cookie = Cookie::parse(format!(
        "{name}=; Path=/; Secure; HttpOnly; SameSite=Strict{age}"
    ));
    cookie.expect("the cookie has a name")
}

/// Cookies ignore ports, so each node of a machine has its own name.
fn name(app: &App) -> String {
    format!("{PREFIX}{}", app.settings.node_id)
}

/// With `__Host-`, only this host can set the cookie.
const PREFIX: &str = "__Host-rh-";

/// The key depends on the signing authority of the cluster, so a new one ends all sessions.
fn key(app: &App) -> Key {
    let secret = app.node.secret();
    let authority = app.node.authority();
    Key::from(
        &[1, 2]
            .map(|half| sha256(format!("cookie {half} {secret} {authority}")))
            .concat(),
    )
}

const fn lifetime(remember: bool) -> u64 {
    if remember { 30 * 24 * HOUR } else { 12 * HOUR }
}

fn now(app: &App) -> u64 {
    app.node.now().as_millis() / 1000
}

fn hash(digits: &str) -> Option<Sha256> {
    let (high, low) = digits.split_at_checked(32)?;
    let half = |digits| u128::from_str_radix(digits, 16).ok().map(u128::to_be_bytes);
    Some(Sha256::from_bytes(
        [half(high)?, half(low)?].concat().try_into().ok()?,
    ))
}

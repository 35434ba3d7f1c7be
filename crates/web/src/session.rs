//! The session of a browser: a signed cookie. The node stores nothing, so signing in needs no majority.

use crate::App;
use axum::http::HeaderMap;
use axum_extra::extract::cookie::{Cookie, Key, SignedCookieJar};
use hosts::{Actor, Sha256, Timestamp, sha256};

/// The content of the cookie.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Session {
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
            actor,
            proof,
            remember,
            ends,
        }
    }

    /// The session of a request, if its signature is right and it has not ended.
    pub(crate) fn of(app: &App, headers: &HeaderMap) -> Option<Self> {
        let cookie = SignedCookieJar::from_headers(headers, key(app)).get(&name(app))?;
        Self::parse(cookie.value()).filter(|session| session.ends > now(app))
    }

    /// The same session with a later end, if that is due.
    pub(crate) fn extended(self, app: &App) -> Option<Self> {
        let new = Self::new(app, self.actor, self.proof, self.remember);
        (new.ends >= self.ends + EXTEND_AFTER).then_some(new)
    }

    /// The part of a response that sets the cookie.
    pub(crate) fn cookie(&self, app: &App) -> SignedCookieJar {
        jar(app, self.text(), self.remember.then(|| lifetime(true)))
    }

    /// The part of a response that removes the cookie.
    pub(crate) fn removal(app: &App) -> SignedCookieJar {
        jar(app, String::new(), Some(0))
    }

    /// The value of the cookie, without its signature.
    pub fn text(&self) -> String {
        let Self {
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
        format!("{ends} {remember} {proof} {actor}")
    }

    /// The reverse of [`Self::text`].
    pub fn parse(text: &str) -> Option<Self> {
        let [ends, remember, proof, actor] = text.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Self {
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

fn jar(app: &App, value: String, seconds: Option<u64>) -> SignedCookieJar {
    let age = seconds
        .map(|seconds| format!("; Max-Age={seconds}"))
        .unwrap_or_default();
    let cookie = Cookie::parse(format!(
        "{}=; Path=/; Secure; HttpOnly; SameSite=Strict{age}",
        name(app)
    ));
    let mut cookie = cookie.expect("the cookie has a name");
    cookie.set_value(value);
    SignedCookieJar::new(key(app)).add(cookie)
}

/// Cookies ignore ports, so each node of a machine has its own name. With the prefix, only this host can set it.
fn name(app: &App) -> String {
    format!("__Host-rh-{}", app.settings.node_id)
}

/// The key depends on the signing authority of the cluster, so a new one ends all sessions.
fn key(app: &App) -> Key {
    let (secret, authority) = (app.settings.secret, app.node.authority());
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

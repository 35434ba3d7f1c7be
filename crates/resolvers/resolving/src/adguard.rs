//! The DNS rewrites of AdGuard Home, through its HTTP API (ADR 81). Nodes and commands use the same client.
//!
//! AdGuard Home blocks an address for 15 minutes after five wrong passwords, also in a Basic header. It ignores that header
//! beside a cookie. So each call has a cookie, at first one of no session, and the header is only for a proxy.

mod link;
mod login;
pub mod rows;
#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::network::{Network, Tcp};
use hosts::shorten_to;
use hyper::header::{
    AUTHORIZATION, COOKIE, HeaderName, HeaderValue, LOCATION, RETRY_AFTER, SET_COOKIE,
    WWW_AUTHENTICATE,
};
use hyper::{HeaderMap, Response};
use identity::clock::{Clock, SystemClock};
use raft_store::disk::Work;
use serde_json::{Value, json};
use tokio::time::Instant;

pub(crate) use link::CALL_TIME;
use link::Link;
pub use login::Login;
pub use rows::Row;

/// A client of one AdGuard Home. It follows no redirect, and uses no proxy.
pub struct Api {
    link: Link,
    login: Option<Login>,
    cookie: HeaderValue,
    /// Why the last login has failed, and until when nothing is sent.
    pause: Option<(ApiError, Instant)>,
}

/// Why a call has failed. No variant contains the password, or the body of a reply.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApiError {
    #[error("the URL is invalid: {0}")]
    Url(&'static str),
    #[error("{0}")]
    LoginFile(String),
    #[error("it asks for a login")]
    LoginNeeded,
    #[error("it refuses the login")]
    LoginRefused,
    #[error("it blocks logins from this address for {minutes} min, after wrong passwords")]
    LoginBlocked { minutes: u64 },
    #[error(
        "it has no login at that URL, so the path is wrong, or a proxy refuses the call (HTTP status 401)"
    )]
    NoLoginHere,
    #[error(
        "it runs in the mode for GL.iNet routers, which takes only the login of the router's own web interface"
    )]
    Glinet,
    #[error("{0}")]
    Unreachable(String),
    #[error("it redirects to {0}")]
    Redirect(String),
    #[error("it replies with HTTP status {0}")]
    Status(u16),
    #[error("it does not reply within {} s", CALL_TIME.as_secs())]
    Slow,
    #[error("it takes no change within {} s, as while it updates its block lists", CALL_TIME.as_secs())]
    Busy,
    #[error("its reply has more than {} bytes", link::REPLY_BYTES_MAX)]
    TooLarge,
    #[error("its reply has an unknown form")]
    UnknownForm,
}

impl Api {
    /// A client on the network of this machine. It connects at its first call.
    pub fn new(url: &str, login: Option<Login>) -> Result<Self, ApiError> {
        let mut api = Self::on(
            Arc::new(Tcp::new()),
            Arc::new(SystemClock),
            Work::Threads,
            url,
        )?;
        api.set_login(login);
        Ok(api)
    }

    pub(crate) fn on(
        network: Arc<dyn Network>,
        clock: Arc<dyn Clock>,
        work: Work,
        url: &str,
    ) -> Result<Self, ApiError> {
        Ok(Self {
            link: Link::new(network, clock, work, url)?,
            login: None,
            cookie: HeaderValue::from_static(NO_SESSION),
            pause: None,
        })
    }

    /// Another login ends the pause after a refused one.
    pub(crate) fn set_login(&mut self, login: Option<Login>) {
        if self.login != login {
            self.login = login;
            self.pause = None;
        }
    }

    /// The URL in canonical form, without a last slash.
    pub fn url(&self) -> &str {
        &self.link.base
    }

    /// Whether the calls are encrypted.
    pub fn is_tls(&self) -> bool {
        self.url().starts_with("https:")
    }

    /// The name or the IP address in the URL.
    pub fn host(&self) -> &str {
        self.link.url.bare_host()
    }

    /// All rewrites, in their order.
    pub async fn list(&mut self) -> Result<Vec<Row>, ApiError> {
        rows::parse(&self.call("rewrite/list", None).await?)
    }

    /// Appends a row, even if the list has it.
    pub async fn add(&mut self, row: &Row) -> Result<(), ApiError> {
        self.edit("rewrite/add", row).await
    }

    /// Deletes all rows with this domain and answer, also disabled ones.
    pub async fn delete(&mut self, row: &Row) -> Result<(), ApiError> {
        self.edit("rewrite/delete", row).await
    }

    /// Makes a shared list an ordinary one. Returns whether it had a marker.
    pub async fn remove_markers(&mut self) -> Result<bool, ApiError> {
        let mut markers = self.list().await?;
        markers.retain(|row| row.marker().is_some());
        for row in &markers {
            self.delete(row).await?;
        }
        Ok(!markers.is_empty())
    }

    /// The JSON at a `path` below `/control/`.
    pub async fn get(&mut self, path: &str) -> Result<Value, ApiError> {
        serde_json::from_slice(&self.call(path, None).await?).or(Err(ApiError::UnknownForm))
    }

    /// The names in its custom filtering rules, as [`adguard::rules::names`](::adguard::rules::names) gives them.
    pub async fn rule_names(&mut self) -> Result<Vec<(String, Option<IpAddr>)>, ApiError> {
        let status = self.get("filtering/status").await?;
        // An empty list can be null.
        let rules = status.get("user_rules").and_then(Value::as_array);
        let rules = rules.into_iter().flatten().filter_map(Value::as_str);
        Ok(::adguard::rules::names(rules))
    }

    /// Whether it runs with `--glinet`, and so takes only the cookie of the router's own web interface. Its start page then
    /// leads to that interface instead of its login.
    pub async fn is_of_glinet(&mut self) -> Result<bool, ApiError> {
        let reply = self.link.send("", &HeaderMap::new(), None).await?;
        let router = format!("http://{}", self.host());
        Ok(header(&reply, LOCATION) == Some(&router))
    }

    async fn edit(&mut self, path: &str, row: &Row) -> Result<(), ApiError> {
        match self.call(path, Some(&json!(row))).await {
            // All changes share one lock, which a requested update of the block lists holds for the whole download.
            Err(ApiError::Slow) => Err(ApiError::Busy),
            reply => reply.map(drop),
        }
    }

    async fn call(&mut self, path: &str, body: Option<&Value>) -> Result<Bytes, ApiError> {
        if let Some((error, until)) = &self.pause
            && Instant::now() < *until
        {
            return Err(error.clone());
        }
        let mut reply = self.send(path, body).await;
        if reply.as_ref().err() == Some(&ApiError::LoginNeeded)
            && let Some(login) = self.login.as_ref().map(Login::to_json)
        {
            self.log_in(&login)
                .await
                .map_err(|error| self.pause_after(error))?;
            reply = match self.send(path, body).await {
                Err(error @ ApiError::LoginNeeded) => Err(self.pause_after(error)),
                other => other,
            };
        }
        reply.map(Response::into_body)
    }

    async fn log_in(&mut self, login: &Value) -> Result<(), ApiError> {
        let reply = self.exchange("login", Some(login)).await?;
        let wait = header(&reply, RETRY_AFTER).and_then(|seconds| seconds.parse::<u64>().ok());
        let reply = match (reply.status().as_u16(), wait) {
            // AdGuard Home gives 403 for a wrong password, and 401 for any path but those that need no login.
            (401, _) if header(&reply, WWW_AUTHENTICATE).is_none() => {
                return Err(ApiError::NoLoginHere);
            }
            (429, Some(seconds)) => {
                let minutes = seconds.div_ceil(60).max(1);
                return Err(ApiError::LoginBlocked { minutes });
            }
            _ => accepted(reply)?,
        };

        let cookies = reply.headers().get_all(SET_COOKIE).iter();
        let mut pairs = cookies.filter_map(|cookie| cookie.to_str().ok()?.split(';').next());
        let session = pairs.find(|pair| pair.starts_with("agh_session="));
        self.cookie = session
            .and_then(|pair| pair.parse().ok())
            .ok_or(ApiError::UnknownForm)?;
        Ok(())
    }

    /// Begins the pause after a failed login, and returns the error to report.
    fn pause_after(&mut self, error: ApiError) -> ApiError {
        let (error, time) = match error {
            ApiError::LoginNeeded | ApiError::Status(400) => {
                (ApiError::LoginRefused, REFUSED_PAUSE)
            }
            ApiError::NoLoginHere => (error, REFUSED_PAUSE),
            // An attempt does not prolong a block, and a restart of AdGuard Home ends it.
            other => (other, UNANSWERED_PAUSE),
        };
        self.pause = Some((error.clone(), Instant::now() + time));
        error
    }

    async fn send(
        &mut self,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response<Bytes>, ApiError> {
        accepted(self.exchange(path, body).await?)
    }

    async fn exchange(
        &mut self,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response<Bytes>, ApiError> {
        let mut headers = HeaderMap::new();
        headers.insert(COOKIE, self.cookie.clone());
        if let Some(login) = &self.login {
            headers.insert(AUTHORIZATION, login.basic_header());
        }
        self.link
            .send(&format!("control/{path}"), &headers, body)
            .await
    }
}

/// The reply, if its status is 200.
fn accepted(reply: Response<Bytes>) -> Result<Response<Bytes>, ApiError> {
    match (reply.status().as_u16(), header(&reply, LOCATION)) {
        (200, _) => Ok(reply),
        (401 | 403, _) => Err(ApiError::LoginNeeded),
        (300..=399, Some(location)) => {
            // The query of a sign-in page may have a token.
            let page = location.split('?').next().unwrap_or_default();
            Err(ApiError::Redirect(shorten_to(page, LOCATION_CHARS_MAX)))
        }
        (status, _) => Err(ApiError::Status(status)),
    }
}

fn header(reply: &Response<Bytes>, name: HeaderName) -> Option<&str> {
    reply.headers().get(name)?.to_str().ok()
}

/// AdGuard Home logs an error for each cookie that does not have 16 bytes.
const NO_SESSION: &str = "agh_session=00000000000000000000000000000000";

const REFUSED_PAUSE: Duration = Duration::from_mins(5);

/// A login without a reply may count as a wrong one. AdGuard Home forgets those after a minute.
const UNANSWERED_PAUSE: Duration = Duration::from_mins(1);

const LOCATION_CHARS_MAX: usize = 200;

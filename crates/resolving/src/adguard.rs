//! The DNS rewrites of AdGuard Home, through its HTTP API (ADR 81). Nodes and commands use the same client.
//!
//! AdGuard Home blocks an address for 15 minutes after five wrong passwords, also in a Basic header. It ignores that header
//! beside a cookie. So each call has a cookie, at first an invalid one, and the header is only for a proxy.

mod link;
mod login;
pub mod rows;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::network::{Network, Tcp};
use hosts::shorten_to;
use hyper::header::{AUTHORIZATION, COOKIE, HeaderValue, LOCATION, SET_COOKIE};
use hyper::{HeaderMap, Response};
use identity::clock::{Clock, SystemClock};
use raft_store::disk::Work;
use serde_json::{Value, json};
use tokio::time::Instant;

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
    #[error("{0}")]
    Unreachable(String),
    #[error("it redirects to {0}")]
    Redirect(String),
    #[error("it replies with HTTP status {0}")]
    Status(u16),
    #[error("it does not reply within {} s", link::CALL_TIME.as_secs())]
    Slow,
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
            cookie: HeaderValue::from_static("agh_session=0"),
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

    async fn edit(&mut self, path: &str, row: &Row) -> Result<(), ApiError> {
        self.call(path, Some(&json!(row))).await.map(drop)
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
        let reply = self.send("login", Some(login)).await?;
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
            ApiError::LoginNeeded | ApiError::Status(400 | 429) => {
                (ApiError::LoginRefused, REFUSED_PAUSE)
            }
            other => (other, UNANSWERED_PAUSE),
        };
        self.pause = Some((error.clone(), Instant::now() + time));
        error
    }

    /// The reply, if its status is 200.
    async fn send(
        &mut self,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response<Bytes>, ApiError> {
        let mut headers = HeaderMap::new();
        headers.insert(COOKIE, self.cookie.clone());
        if let Some(login) = &self.login {
            headers.insert(AUTHORIZATION, login.basic_header());
        }
        let reply = self.link.send(path, &headers, body).await?;
        let location = reply
            .headers()
            .get(LOCATION)
            .and_then(|value| value.to_str().ok());
        match (reply.status().as_u16(), location) {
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
}

const REFUSED_PAUSE: Duration = Duration::from_mins(5);

/// A login without a reply may count as a wrong one. AdGuard Home forgets those after a minute.
const UNANSWERED_PAUSE: Duration = Duration::from_mins(1);

const LOCATION_CHARS_MAX: usize = 200;

//! The table `[web]`: the port of the page and the JSON API.

use super::{Check, ConfigError};
use hosts::{Hostname, Network};
use serde::Deserialize;
use std::num::NonZeroU32;
use std::path::PathBuf;
use tonic::codegen::http::HeaderName;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WebTable {
    listen: String,
    allow: Option<Vec<String>>,
    #[serde(default)]
    names: Vec<String>,
    token_file: Option<PathBuf>,
    #[serde(default)]
    origins: Vec<String>,
    cert: Option<PathBuf>,
    key: Option<PathBuf>,
    rate: Option<u32>,
    #[serde(default)]
    proxy: Vec<String>,
    user_header: Option<String>,
}

/// Requests per second and caller.
const RATE: u32 = 100;

/// The settings of the page and the JSON API.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WebConfig {
    /// The address to listen on, `host:port`.
    pub listen: String,
    /// The networks that may connect; `None`: loopback, the private ones, and the IPv6 networks of this machine.
    pub allow: Option<Vec<Network>>,
    /// Further names under which the node is reached.
    pub names: Vec<Hostname>,
    /// A file with tokens that only this node accepts.
    pub token_file: Option<PathBuf>,
    /// The sites whose scripts may call the API with a token, such as `https://dash.lan:3000`.
    pub origins: Vec<String>,
    /// The files with the certificate of the page and its key; `None`: the node provides one.
    pub certificate: Option<(PathBuf, PathBuf)>,
    /// Requests per second and caller; `None`: no limit.
    pub rate: Option<NonZeroU32>,
    /// The reverse proxies whose headers count.
    pub proxy: Vec<Network>,
    /// The header in which they name an account.
    pub user_header: Option<String>,
}

impl Check<'_> {
    pub(super) fn web(&self, table: WebTable) -> Result<WebConfig, ConfigError> {
        let WebTable {
            listen,
            allow,
            names,
            token_file,
            origins,
            cert,
            key,
            rate,
            proxy,
            user_header,
        } = table;
        let networks = |texts: Vec<String>| {
            texts
                .iter()
                .map(|text| text.parse::<Network>())
                .collect::<Result<_, _>>()
        };
        let allow = allow.map(networks).transpose();
        let names = names.iter().map(|name| Hostname::parse(name));
        let names = names.collect::<Result<_, _>>();
        if let Some(wrong) = origins.iter().find(|origin| !is_origin(origin)) {
            let message = format!(
                "`{wrong}` is not an origin: write it in lower case and without a path, as in https://dash.lan:3000"
            );
            return Err(self.invalid("web.origins", message));
        }
        let certificate = match (cert, key) {
            (Some(cert), Some(key)) => Some((self.resolve(cert), self.resolve(key))),
            (None, None) => None,
            _ => {
                return Err(self.invalid(
                    "web.cert",
                    "set both `cert` and `key`, or neither".to_owned(),
                ));
            }
        };
        if let Some(name) = &user_header
            && (proxy.is_empty() || HeaderName::try_from(name).is_err())
        {
            let message = "write the name of a header, such as Remote-User, and the address of its proxy in `proxy`";
            return Err(self.invalid("web.user_header", message.to_owned()));
        }
        Ok(WebConfig {
            certificate,
            rate: NonZeroU32::new(rate.unwrap_or(RATE)),
            proxy: networks(proxy).map_err(|cause| self.invalid("web.proxy", cause.to_string()))?,
            user_header,
            listen: self.listen_address("web.listen", listen)?,
            allow: allow.map_err(|cause| self.invalid("web.allow", cause.to_string()))?,
            names: names.map_err(|cause| self.invalid("web.names", cause.to_string()))?,
            token_file: token_file.map(|path| self.resolve(path)),
            origins,
        })
    }
}

/// Whether a browser could send `text` as its header `Origin`.
fn is_origin(text: &str) -> bool {
    let is_plain =
        |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-' | b':' | b'[' | b']');
    matches!(text.split_once("://"), Some(("http" | "https", host)) if !host.is_empty() && host.bytes().all(is_plain))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_has_a_scheme_a_host_and_nothing_else() {
        for origin in ["https://dash.lan:3000", "http://[fd00::1]"] {
            assert!(is_origin(origin), "{origin}");
        }
        for other in [
            "*",
            "null",
            "dash.lan",
            "https://",
            "https://dash.lan/",
            "https://*.lan",
            "https://Dash.lan",
        ] {
            assert!(!is_origin(other), "{other}");
        }
    }
}

//! The URL of a destination. No error repeats a part of it.

use data_encoding::BASE64;
use percent_encoding::percent_decode_str;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use tonic::codegen::http::Uri;

/// An `http` or `https` URL.
pub struct Url {
    pub(crate) is_tls: bool,
    /// In lower case; an IPv6 address has brackets.
    pub host: String,
    port: u16,
    /// Path and query.
    target: String,
    /// `USER:PASSWORD`, with percent signs.
    credentials: Option<String>,
}

/// Longer than the URLs of all known services.
const URL_BYTES_MAX: usize = 2048;

const UNCLEAR_HOST: &str = "it is unclear where its host begins: in a user name or password, write # as %23, / as %2F, \
                            ? as %3F and @ as %40; after the host, write @ as %40";

/// Reads a new URL. One whose host may be a part of a password is rejected.
impl FromStr for Url {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (authority, rest) = split_authority(text.split_once("://").unwrap_or_default().1);
        // `ada:4711/x@HOST` also has the form `HOST:PORT/PATH`.
        let is_address = authority.parse::<SocketAddr>().is_ok()
            || authority.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        let is_domain = authority.contains('.') && !authority.contains([':', '@']);
        match rest.contains('@') && !is_address && !is_domain {
            true => Err(UNCLEAR_HOST),
            false => Self::stored(text),
        }
    }
}

/// Divides what follows `://` at the end of the authority (RFC 3986, 3.2).
fn split_authority(text: &str) -> (&str, &str) {
    text.split_at(text.find(['/', '?', '#']).unwrap_or(text.len()))
}

impl Url {
    /// Reads the URL of an existing destination. Version 0.3 has accepted any `@` after the host.
    pub(super) fn stored(text: &str) -> Result<Self, &'static str> {
        if text.len() > URL_BYTES_MAX {
            return Err("it has more than 2,048 characters");
        }
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err("it has a blank, a line break or a letter outside of ASCII");
        }
        let (scheme, rest) = text.split_once("://").unwrap_or_default();
        let (is_tls, usual_port) = match &*scheme.to_ascii_lowercase() {
            "https" => (true, 443),
            "http" => (false, 80),
            _ => return Err("it does not begin with https:// or http://"),
        };
        // `Uri` would reject a password with a character such as `^` or `[`.
        let credentials = split_authority(rest).0.rsplit_once('@').map(|(it, _)| it);
        let (_, rest) = rest.split_at(credentials.map_or(0, |it| it.len() + 1));
        let uri = format!("{scheme}://{rest}").parse::<Uri>();
        let uri = uri.map_err(|_| "it is malformed")?;
        let authority = uri.authority().filter(|it| !it.host().is_empty());
        let authority = authority.ok_or("it has no host")?;
        let port = match authority.port_u16() {
            Some(port @ 1..) => port,
            None if authority.as_str().ends_with(authority.host()) => usual_port,
            _ => return Err("its port is not a number from 1 to 65535"),
        };
        let query = uri.query().map(|query| format!("?{query}"));
        Ok(Self {
            is_tls,
            host: authority.host().to_ascii_lowercase(),
            port,
            target: uri.path().to_owned() + &query.unwrap_or_default(),
            credentials: credentials.map(str::to_owned),
        })
    }

    /// Scheme, host and port.
    pub fn origin(&self) -> String {
        format!(
            "http{}://{}",
            if self.is_tls { "s" } else { "" },
            self.authority()
        )
    }

    /// Origin and path, without a last slash; `None` if the URL has credentials or a query.
    pub fn base(&self) -> Option<String> {
        let is_plain = self.credentials.is_none() && !self.target.contains('?');
        is_plain.then(|| self.origin() + self.target.trim_end_matches('/'))
    }

    /// `HOST:PORT`.
    pub(super) fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// The host, without the brackets of an IPv6 address.
    pub fn bare_host(&self) -> &str {
        self.host.trim_matches(['[', ']'])
    }

    /// Whether it has the form `…/message?token=…`.
    pub(super) fn is_gotify(&self) -> bool {
        let (path, query) = self.target.split_once('?').unwrap_or_default();
        path.ends_with("/message") && query.split('&').any(|it| it.starts_with("token="))
    }

    /// Path and query of a request. Before version 8, which includes a URL without a version, Discord's `Retry-After`
    /// has milliseconds. Asking for a later one gives seconds, as from the proxy in front of Discord.
    fn versioned_target(&self) -> String {
        let mut labels = self.host.rsplit('.');
        let version = match (labels.next(), labels.next()) {
            (Some("com"), Some("discord")) => 10,
            // The earlier domain has no version 10.
            (Some("com"), Some("discordapp")) => 9,
            _ => return self.target.clone(),
        };
        match self.target.split_once("/webhooks/") {
            Some(("/api" | "/api/v6" | "/api/v7", rest)) => {
                format!("/api/v{version}/webhooks/{rest}")
            }
            _ => self.target.clone(),
        }
    }

    /// The value of the `Host` header.
    pub fn authority(&self) -> String {
        match (self.is_tls, self.port) {
            (true, 443) | (false, 80) => self.host.clone(),
            _ => self.address(),
        }
    }

    /// The request with this body. The headers with `X-` let ntfy take title and text from the body.
    pub fn request(&self, body: &str) -> String {
        let authorization = self.credentials.as_deref().map(|text| {
            let mut bytes: Vec<u8> = percent_decode_str(text).collect();
            bytes.extend((!text.contains(':')).then_some(b':'));
            format!("Authorization: Basic {}\r\n", BASE64.encode(&bytes))
        });
        format!(
            "POST {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: router-hosts\r\n{}Content-Type: application/json\r\n\
             X-Template: yes\r\nX-Title: {{{{.title}}}}\r\nX-Message: {{{{.text}}}}\r\nContent-Length: {}\r\n\
             Connection: close\r\n\r\n{body}",
            self.versioned_target(),
            self.authority(),
            authorization.unwrap_or_default(),
            body.len()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn discord_is_asked_for_a_version_whose_retry_after_has_seconds() {
        for (host, given, sent) in [
            ("discord.com", "/api", "/api/v10"),
            ("discordapp.com", "/api", "/api/v9"),
            ("Canary.Discord.com", "/api/v6", "/api/v10"),
            ("discord.com", "/api/v9", "/api/v9"),
            ("mydiscord.com", "/api", "/api"),
            ("discord.com.example", "/api", "/api"),
        ] {
            let rest = "/webhooks/1/secret?thread_id=2";
            let url: Url = format!("https://{host}{given}{rest}").parse().unwrap();
            let request = url.request("");
            assert!(
                request.starts_with(&format!("POST {sent}{rest} ")),
                "{request}"
            );
        }
    }

    #[test]
    fn a_request_has_the_secret_and_the_origin_has_none() {
        let url: Url = "HTTPS://ada:p%40ss@Push.example:8443/a?token=b#c"
            .parse()
            .unwrap();
        assert_eq!(url.origin(), "https://push.example:8443");
        let request = url.request("{}");
        assert!(request.starts_with("POST /a?token=b HTTP/1.1\r\nHost: push.example:8443\r\n"));
        for part in [
            "Authorization: Basic YWRhOnBAc3M=\r\n",
            "X-Message: {{.text}}\r\n",
            "Length: 2\r\n",
        ] {
            assert!(request.contains(part), "{request}");
        }
        let url: Url = "http://[fd00::1]?x".parse().unwrap();
        assert_eq!(
            (&*url.address(), url.bare_host()),
            ("[fd00::1]:80", "fd00::1")
        );
        assert!(
            url.request("")
                .starts_with("POST /?x HTTP/1.1\r\nHost: [fd00::1]\r\n")
        );
    }

    #[test]
    fn a_password_is_sent_as_it_is_or_rejected_with_advice() {
        for start in ["4711", "abc", "a@b.example", ""] {
            for sign in ('!'..='~').filter(char::is_ascii_punctuation) {
                let credentials = format!("ada.l:{start}{sign}x");
                match format!("http://{credentials}@push.example/t").parse::<Url>() {
                    Ok(url) => {
                        assert_eq!(url.origin(), "http://push.example");
                        let header = format!("Basic {}\r\n", BASE64.encode(credentials.as_bytes()));
                        assert!(url.request("").contains(&header), "{credentials}");
                    }
                    Err(error) => assert_eq!((error, "#/?".contains(sign)), (UNCLEAR_HOST, true)),
                }
            }
        }
    }

    #[test]
    fn an_at_sign_may_follow_what_can_only_be_a_host() {
        for origin in [
            "https://a.example",
            "http://10.0.0.7:81",
            "http://[fd00::1]",
        ] {
            let url: Url = format!("{origin}/bot1:A/send?chat_id=@home")
                .parse()
                .unwrap();
            assert_eq!(url.origin(), origin);
        }
        let unclear = "http://nas:81/to/a@b.example";
        assert_eq!(unclear.parse::<Url>().err(), Some(UNCLEAR_HOST));
        assert_eq!(Url::stored(unclear).unwrap().origin(), "http://nas:81");
    }

    #[test]
    fn an_invalid_url_is_rejected_with_its_cause() {
        let long = format!("https://a.example/{}", "x".repeat(3000));
        for (text, cause) in [
            ("https://a.example/x\r\nHost: b", "line break"),
            ("https://a.example/x y", "blank"),
            ("file:///etc/passwd", "https://"),
            ("a.example/x", "https://"),
            ("https://:80/x", "no host"),
            ("https://a.example:99999/x", "port"),
            ("https://a.example:0/x", "port"),
            (&long, "2,048"),
        ] {
            let error = text.parse::<Url>().err().unwrap();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }
}

//! Reads HTTP/1 replies, for all other crates. Callers receive the bytes, and limit their number.
#![forbid(unsafe_code)]

mod status_line;

pub use status_line::{StatusLine, status_line};

use httparse::{EMPTY_HEADER, Header, ParserConfig, Response, Status};

/// A reply, as far as it has arrived.
#[derive(Debug, Default)]
pub struct Reply<'a> {
    /// The status code; `None` until it has arrived.
    pub status: Option<u16>,
    /// All bytes after the headers, with the framing of chunks; `None` until the headers have ended.
    pub body: Option<&'a [u8]>,
    headers: Vec<Header<'a>>,
}

impl<'a> Reply<'a> {
    /// Reads a reply or its beginning. Skips invalid headers, which some devices send.
    ///
    /// Returns `None` if the bytes are not HTTP/1, or have more than 256 headers.
    pub fn parse(bytes: &'a [u8]) -> Option<Self> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut response = Response::new(&mut headers);
        let parsed = ParserConfig::default()
            .ignore_invalid_headers_in_responses(true)
            .parse_response(&mut response, bytes);
        let body = match parsed.ok()? {
            Status::Complete(head_bytes) => bytes.get(head_bytes..),
            Status::Partial => None,
        };
        let received = response
            .headers
            .iter()
            .take_while(|header| !header.name.is_empty());
        Some(Self {
            status: response.code,
            body,
            headers: received.copied().collect(),
        })
    }

    /// The value of the last header with this name, in upper or lower case.
    pub fn header(&self, name: &str) -> Option<&'a [u8]> {
        let header = self
            .headers
            .iter()
            .rfind(|header| header.name.eq_ignore_ascii_case(name))?;
        Some(header.value)
    }
}

const HEADERS_MAX: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_header_is_skipped() {
        let reply = Reply::parse(b"HTTP/1.0 503 No\r\nsloppy\r\nAge: 1\r\n\r\nAge: 2\r\n").unwrap();
        assert_eq!(reply.status, Some(503));
        assert_eq!(reply.header("age").unwrap(), b"1");
        assert_eq!(reply.body.unwrap(), b"Age: 2\r\n");
    }

    #[test]
    fn a_reply_that_is_cut_off_has_its_complete_headers() {
        let reply = Reply::parse(b"HTTP/1.1 429 No\r\nRetry-After: 7\r\nAge: 1").unwrap();
        assert_eq!(reply.header("retry-after").unwrap(), b"7");
        assert_eq!(reply.header("age"), None);
        assert_eq!(reply.body, None);
    }

    #[test]
    fn another_protocol_and_too_many_headers_are_rejected() {
        let with_headers = |count| format!("HTTP/1.1 200 OK\r\n{}\r\n", "A: b\r\n".repeat(count));
        assert!(Reply::parse(with_headers(HEADERS_MAX).as_bytes()).is_some());
        assert!(Reply::parse(with_headers(HEADERS_MAX + 1).as_bytes()).is_none());
        assert!(Reply::parse(b"SSH-2.0-OpenSSH_9.2\r\n").is_none());
    }
}

//! Looks for a text in the body of an HTTP/1 response, while the response arrives (RFC 9112, 6 and 7.1).
//!
//! The result does not depend on how the bytes are split into reads. Memory is limited, and no byte leaves the search.

use hosts::failover::Fault;
use http_reply::Reply;
use httparse::{Status, parse_chunk_size};

/// The search in one response.
#[derive(Debug)]
pub struct BodySearch<'a> {
    text: &'a str,
    /// The received bytes that are not yet interpreted.
    unread: Vec<u8>,
    body: Vec<u8>,
    next: Part,
}

/// What the next bytes are.
#[derive(Clone, Copy, Debug)]
enum Part {
    Head,
    ChunkSize,
    ChunkEnd,
    Data { left: u64, is_chunk: bool },
}

/// The bytes of a body in which the text must be.
pub const BODY_BYTES_MAX: usize = 16 << 10;

/// The most bytes of the head, and of the line before a chunk.
const HEAD_BYTES_MAX: usize = 32 << 10;

impl<'a> BodySearch<'a> {
    /// A search for `text`, which is not empty.
    pub const fn new(text: &'a str) -> Self {
        Self {
            text,
            unread: Vec::new(),
            body: Vec::new(),
            next: Part::Head,
        }
    }

    /// A search in a body without a head and without chunks, as HTTP/2 delivers it, or in the reply of a TCP service.
    pub(super) fn in_body(text: &'a str) -> Self {
        let (left, is_chunk) = (u64::MAX, false);
        let next = Part::Data { left, is_chunk };
        Self {
            next,
            ..Self::new(text)
        }
    }

    /// Takes the next bytes of the response, which begins with its final status line. Returns whether the text is found.
    ///
    /// # Errors
    /// [`Fault::Content`] at the end or at the limit of the body, and [`Fault::NotHttp`] for an invalid head or chunk.
    pub fn push(&mut self, bytes: &[u8]) -> Result<bool, Fault> {
        let mut unread = std::mem::take(&mut self.unread);
        unread.extend_from_slice(bytes);
        let mut rest = unread.as_slice();
        loop {
            let searched = self.body.len().saturating_sub(self.text.len());
            let Status::Complete((used, next)) = self.read(rest)? else {
                break;
            };
            (rest, self.next) = (rest.split_at(used).1, next);
            let mut places = self.body.split_at(searched).1.windows(self.text.len());
            if places
                .any(|it| it.first() == self.text.as_bytes().first() && it == self.text.as_bytes())
            {
                return Ok(true);
            }
            if self.body.len() == BODY_BYTES_MAX {
                return Err(Fault::Content);
            }
        }
        if rest.len() >= HEAD_BYTES_MAX {
            return Err(Fault::NotHttp);
        }
        unread.drain(..unread.len() - rest.len());
        self.unread = unread;
        Ok(false)
    }

    /// The fault if the connection ends before the text is found.
    pub const fn at_end(&self) -> Fault {
        match self.next {
            Part::Head => Fault::Closed,
            Part::ChunkSize | Part::ChunkEnd | Part::Data { .. } => Fault::Content,
        }
    }

    /// Interprets the first of `bytes`. Returns their number, and the part after them.
    fn read(&mut self, bytes: &[u8]) -> Result<Status<(usize, Part)>, Fault> {
        let bytes = bytes.get(..HEAD_BYTES_MAX).unwrap_or(bytes);
        Ok(Status::Complete(match self.next {
            Part::Head => return head(bytes),
            Part::ChunkSize => match parse_chunk_size(bytes).or(Err(Fault::NotHttp))? {
                Status::Complete((_, 0)) => return Err(Fault::Content),
                Status::Complete((used, left)) => (
                    used,
                    Part::Data {
                        left,
                        is_chunk: true,
                    },
                ),
                Status::Partial => return Ok(Status::Partial),
            },
            Part::ChunkEnd => match bytes.first_chunk() {
                Some(b"\r\n") => (2, Part::ChunkSize),
                Some(_) => return Err(Fault::NotHttp),
                None => return Ok(Status::Partial),
            },
            Part::Data {
                left: 0,
                is_chunk: true,
            } => (0, Part::ChunkEnd),
            Part::Data { left: 0, .. } => return Err(Fault::Content),
            Part::Data { .. } if bytes.is_empty() => return Ok(Status::Partial),
            Part::Data { left, is_chunk } => {
                let room = bytes.len().min(BODY_BYTES_MAX - self.body.len());
                let used = usize::try_from(left).map_or(room, |left| left.min(room));
                self.body.extend_from_slice(bytes.split_at(used).0);
                let left = left - used as u64;
                (used, Part::Data { left, is_chunk })
            }
        }))
    }
}

/// The length of the head, and how the body begins.
fn head(bytes: &[u8]) -> Result<Status<(usize, Part)>, Fault> {
    let reply = Reply::parse(bytes).ok_or(Fault::NotHttp)?;
    let Some(body) = reply.body else {
        return Ok(Status::Partial);
    };
    let used = bytes.len() - body.len();
    let value = |name| Some(String::from_utf8_lossy(reply.header(name)?).to_ascii_lowercase());
    let left = match (value("transfer-encoding"), value("content-length")) {
        _ if matches!(reply.status, Some(204 | 304)) => 0,
        (Some(coding), _) if coding.ends_with("chunked") => {
            return Ok(Status::Complete((used, Part::ChunkSize)));
        }
        (None, Some(length)) => length.parse().or(Err(Fault::NotHttp))?,
        // The body ends with the connection.
        _ => u64::MAX,
    };
    Ok(Status::Complete((
        used,
        Part::Data {
            left,
            is_chunk: false,
        },
    )))
}

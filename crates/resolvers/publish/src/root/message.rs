//! The bytes of a request and of its answer.
//!
//! A message is a head in JSON, and then a body, which may be empty. Both travel in chunks, each after its length in four
//! bytes. The head is one chunk, and an empty chunk ends the body: a sender that is killed leaves no message that seems complete.

use std::io::{self, BufWriter, ErrorKind, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Request;
use super::io_error::SentError;
use crate::Content;

/// An empty body.
pub const NO_BODY: Content<'static> = &|_| Ok(());

/// Reads the head of a request. It reads no further byte.
///
/// # Errors
/// It is incomplete, too long or invalid.
pub fn read_request(input: &mut dyn Read) -> io::Result<Request> {
    read_head(input, REQUEST_BYTES_MAX)
}

/// Reads a whole body. It reads no further byte.
///
/// # Errors
/// It is incomplete, or has more than `bytes_max` bytes.
pub fn read_body(input: &mut dyn Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    Body::new(input)
        .take(bytes_max + 1)
        .read_to_end(&mut bytes)?;
    if bytes.len() as u64 > bytes_max {
        return Err(too_long(bytes_max));
    }
    Ok(bytes)
}

/// Reads a body that consists of lines.
///
/// # Errors
/// As [`read_body`], or it is not in UTF-8.
pub fn read_lines(input: &mut dyn Read) -> io::Result<Vec<String>> {
    let text = String::from_utf8(read_body(input, LINES_BYTES_MAX)?);
    let text = text.map_err(|cause| io::Error::new(ErrorKind::InvalidData, cause.utf8_error()))?;
    Ok(text.split_terminator('\n').map(str::to_owned).collect())
}

/// Writes an answer.
///
/// # Errors
/// The node has gone, or the `body` has failed.
pub fn write_answer<T: Serialize>(
    out: &mut dyn Write,
    result: io::Result<T>,
    body: Content<'_>,
) -> io::Result<()> {
    let head = result.map_err(|error| SentError::of(&error));
    write(out, &serde_json::to_vec(&head)?, body)
}

/// Writes a request.
///
/// # Errors
/// The service has gone, or the `body` has failed.
pub fn write_request(out: &mut dyn Write, request: &Request, body: Content<'_>) -> io::Result<()> {
    write(out, &serde_json::to_vec(request)?, body)
}

/// Reads the head of an answer. The inner error is the one that the service has sent.
pub(super) fn read_answer<T: DeserializeOwned>(input: &mut dyn Read) -> io::Result<io::Result<T>> {
    let head: Result<T, SentError> = read_head(input, ANSWER_BYTES_MAX)?;
    Ok(head.map_err(io::Error::from))
}

fn read_head<T: DeserializeOwned>(input: &mut dyn Read, bytes_max: u64) -> io::Result<T> {
    Ok(serde_json::from_slice(&read_chunk(input, bytes_max)?)?)
}

fn read_chunk(input: &mut dyn Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    let length = read_length(input)?;
    if length > bytes_max {
        return Err(too_long(bytes_max));
    }
    let mut bytes = Vec::new();
    if (input.take(length).read_to_end(&mut bytes)? as u64) < length {
        return Err(ErrorKind::UnexpectedEof.into());
    }
    Ok(bytes)
}

fn read_length(input: &mut dyn Read) -> io::Result<u64> {
    let mut length = [0; 4];
    input.read_exact(&mut length)?;
    Ok(u32::from_be_bytes(length).into())
}

fn too_long(bytes_max: u64) -> io::Error {
    let text = format!("the message has more than {bytes_max} bytes");
    io::Error::new(ErrorKind::InvalidData, text)
}

fn write(out: &mut dyn Write, head: &[u8], body: Content<'_>) -> io::Result<()> {
    let mut out = BufWriter::new(out);
    write_chunk(&mut out, head)?;
    let mut chunks = BufWriter::with_capacity(CHUNK_BYTES, Chunks(&mut out));
    body(&mut chunks)?;
    chunks.flush()?;
    drop(chunks);
    write_chunk(&mut out, b"")?;
    out.flush()
}

fn write_chunk(out: &mut dyn Write, bytes: &[u8]) -> io::Result<()> {
    let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
    out.write_all(&length.to_be_bytes())?;
    out.write_all(bytes)
}

/// Makes a chunk of each write.
struct Chunks<'a>(&'a mut dyn Write);

impl Write for Chunks<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !bytes.is_empty() {
            write_chunk(self.0, bytes)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads a body as it arrives.
pub(super) struct Body<R> {
    input: R,
    /// The rest of the present chunk; `None` after the last one.
    left_bytes: Option<u64>,
}

impl<R> Body<R> {
    pub(super) const fn new(input: R) -> Self {
        Self {
            input,
            left_bytes: Some(0),
        }
    }
}

impl<R: Read> Read for Body<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.left_bytes == Some(0) {
            let length = read_length(&mut self.input)?;
            self.left_bytes = (length > 0).then_some(length);
        }
        let Some(left_bytes) = &mut self.left_bytes else {
            return Ok(0);
        };
        let count = self.input.by_ref().take(*left_bytes).read(buffer)?;
        if count == 0 && !buffer.is_empty() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        *left_bytes -= count as u64;
        Ok(count)
    }
}

/// Twice `PATH_MAX`.
const REQUEST_BYTES_MAX: u64 = 8 << 10;

/// An answer has at most a shared list, or the names in the labels of containers.
pub(super) const ANSWER_BYTES_MAX: u64 = 16 << 20;

/// A command for Unbound has 200 names, with up to 10,000 records of the user.
const LINES_BYTES_MAX: u64 = 8 << 20;

const CHUNK_BYTES: usize = 64 << 10;

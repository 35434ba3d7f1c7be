//! The status code alone, for probes of servers that never end their headers.

/// What the first bytes of a response show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusLine {
    /// They may become a status line. This needs fewer than 13 bytes.
    Incomplete,
    /// The status code.
    Code(u16),
    /// They are not HTTP.
    Invalid,
}

/// Reads the status code at the beginning of an HTTP/1 response (RFC 9112, 4). The reason phrase is ignored.
pub fn status_line(bytes: &[u8]) -> StatusLine {
    let fits = |(form, byte): (&u8, &u8)| match form {
        b'0' => byte.is_ascii_digit(),
        b'$' => matches!(byte, b' ' | b'\r' | b'\n'),
        _ => form == byte,
    };
    if !STATUS_LINE_FORM.iter().zip(bytes).all(fits) {
        return StatusLine::Invalid;
    }
    match bytes.first_chunk::<{ STATUS_LINE_FORM.len() }>() {
        Some([.., hundreds, tens, ones, _]) => {
            let digits = [hundreds, tens, ones].map(|digit| u16::from(digit - b'0'));
            StatusLine::Code(digits.into_iter().fold(0, |code, digit| 10 * code + digit))
        }
        None => StatusLine::Incomplete,
    }
}

/// `0` is a digit, and `$` the end of the code.
const STATUS_LINE_FORM: &[u8; 13] = b"HTTP/0.0 000$";

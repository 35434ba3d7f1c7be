//! Reads the status code at the beginning of an HTTP/1 response (RFC 9112, 4).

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

/// Reads the beginning of a response. The reason phrase is ignored.
pub fn status_line(bytes: &[u8]) -> StatusLine {
    let fits = |(form, byte): (&u8, &u8)| match form {
        b'0' => byte.is_ascii_digit(),
        b'$' => matches!(byte, b' ' | b'\r' | b'\n'),
        _ => form == byte,
    };
    if !FORM.iter().zip(bytes).all(fits) {
        return StatusLine::Invalid;
    }
    match bytes.first_chunk::<{ FORM.len() }>() {
        Some([.., hundreds, tens, ones, _]) => {
            let digits = [hundreds, tens, ones].map(|digit| u16::from(digit - b'0'));
            StatusLine::Code(digits.into_iter().fold(0, |code, digit| 10 * code + digit))
        }
        None => StatusLine::Incomplete,
    }
}

/// `0` is a digit, and `$` the end of the code.
const FORM: &[u8; 13] = b"HTTP/0.0 000$";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_code_is_read_with_and_without_a_reason() {
        for (text, expected) in [
            ("HTTP/1.1 200 OK\r\n", StatusLine::Code(200)),
            ("HTTP/1.0 503\r\n", StatusLine::Code(503)),
            ("HTTP/1.1 204\n", StatusLine::Code(204)),
            ("", StatusLine::Incomplete),
            ("HTTP/1.1 200", StatusLine::Incomplete),
            ("HTTP/1.1 2000 OK\r\n", StatusLine::Invalid),
            ("HTTP/1.1 20 OK\r\n", StatusLine::Invalid),
            ("HTTP/1.1 200$", StatusLine::Invalid),
            ("SSH", StatusLine::Invalid),
        ] {
            assert_eq!(status_line(text.as_bytes()), expected, "{text:?}");
        }
    }
}

//! Refuses a file with an endless line while it arrives, before it is complete and its readers copy it.

use hosts::limits::TEXT_BYTES_MAX;
use hosts_formats::{ParseFault, Place};

use super::wording::invalid;
use super::{ContentError, Note};

/// Finds a line that no format permits: one that is longer than the whole file of another program may be. JSON needs no
/// line ends, so there the end of an object counts as one.
///
/// It adds up the pieces without such an end, so it may notice a line up to two pieces late.
#[derive(Default, Debug)]
pub struct LineCheck {
    /// `None` until a visible ASCII character has arrived.
    is_json: Option<bool>,
    line_ends: usize,
    bytes_without_end: usize,
}

impl LineCheck {
    /// Checks the next piece of the file.
    ///
    /// # Errors
    /// The current line is too long.
    pub fn add(&mut self, piece: &[u8]) -> Result<(), ContentError> {
        let text = String::from_utf8_lossy(piece);
        let line_ends = match text.matches('\n').count() {
            0 => text.matches('\r').count(),
            count => count,
        };
        self.line_ends += line_ends;
        if self.is_json.is_none() {
            let first = piece.iter().find(|byte| byte.is_ascii_graphic());
            self.is_json = first.map(|byte| matches!(byte, b'[' | b'{'));
        }

        if line_ends > 0 || (self.is_json == Some(true) && piece.contains(&b'}')) {
            self.bytes_without_end = 0;
            return Ok(());
        }
        self.bytes_without_end += piece.len();
        if self.bytes_without_end <= TEXT_BYTES_MAX {
            return Ok(());
        }
        let note = Note::new(
            Place::line(u32::try_from(self.line_ends + 1).unwrap_or(u32::MAX)),
            ParseFault::LineTooLong.reason(),
            format!("it is longer than {TEXT_BYTES_MAX} bytes"),
        );
        let why = "a line is too long, and the rest was not read";
        Err(invalid(why.to_owned(), note.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The line that is refused in a file of `begin` and 33 pieces of 1 MiB, each of which ends with `last`.
    fn refused_line(begin: &[u8], last: u8) -> Option<u32> {
        let mut piece = vec![b'a'; (1 << 20) - 1];
        piece.push(last);
        let mut check = LineCheck::default();
        check.add(begin).unwrap();
        match (0..33).try_for_each(|_| check.add(&piece)) {
            Ok(()) => None,
            Err(ContentError::Invalid { lines, .. }) => Some(lines.shown[0].place.line),
            Err(other) => panic!("{other}"),
        }
    }

    #[test]
    fn an_endless_line_is_refused_with_its_number() {
        assert_eq!(refused_line(b"", b'a'), Some(1));
        assert_eq!(refused_line(b"# a\r\n# b\r\n", b'}'), Some(3));
        assert_eq!(refused_line(b"[\r{\"comment\": \"", b'a'), Some(2));
    }

    #[test]
    fn a_large_file_passes_with_any_line_end_and_as_json_on_one_line() {
        assert_eq!(refused_line(b"", b'\n'), None);
        assert_eq!(refused_line(b"", b'\r'), None);
        assert_eq!(refused_line(b"\xef\xbb\xbf [", b'}'), None);
        assert_eq!(refused_line(b"\xfe\xff\0{", b'}'), None);
    }
}

//! Turns the bytes of a file into text.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::Encoding;

use crate::limits::ENCODING_SAMPLE_BYTES_MAX;

/// Decodes bytes in the encoding that their byte order mark names, else in the most likely one: UTF-8, or a code page
/// as spreadsheets save it. The mark is removed, and bytes that the encoding does not have become U+FFFD.
///
/// The text is for reading only: a file that is written back must keep its bytes.
pub fn decode_text(bytes: &[u8]) -> Cow<'_, str> {
    let sample_end = Encoding::ascii_valid_up_to(bytes) + ENCODING_SAMPLE_BYTES_MAX;
    let (sample, rest) = bytes.split_at(sample_end.min(bytes.len()));

    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, rest.is_empty());
    let (text, _, _) = detector.guess(None, Utf8Detection::Allow).decode(bytes);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_that_ends_inside_a_character_is_utf8() {
        for letter in ["ä", "厨", "🏠"] {
            let text = format!("ä-{}", letter.repeat(ENCODING_SAMPLE_BYTES_MAX));
            assert!(decode_text(text.as_bytes()) == text, "{letter}");
        }
    }

    #[test]
    fn the_sample_begins_after_any_length_of_ascii() {
        let begin = "#\n".repeat(ENCODING_SAMPLE_BYTES_MAX);
        let bytes = [begin.as_bytes(), b"# K\xfcche\n"].concat();
        assert!(decode_text(&bytes).ends_with("# Küche\n"));
    }
}

//! ULIDs: 48 bits of milliseconds and 80 random bits, written as 26 characters of Crockford's base 32.

use crate::value::Timestamp;

/// Defines the id of a kind of record, and the error for a text that is not `$what`.
macro_rules! ulid_type {
    ($(#[$doc:meta])* $id:ident, $invalid:ident, $what:literal) => {
        $(#[$doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        // With the alignment of `u128`, a map would pad each id and pointer to 32 bytes.
        #[repr(C, packed(8))]
        pub struct $id(u128);

        impl $id {
            /// The id with these 128 bits.
            pub const fn from_u128(bits: u128) -> Self {
                Self(bits)
            }

            /// Its 128 bits.
            pub const fn as_u128(self) -> u128 {
                self.0
            }

            /// The n-th id of a change: its time, then the low 80 bits of its seed plus `n` (wrapping). Only the low 48
            /// bits of `at` are used, which last until the year 10889.
            pub const fn nth(at: $crate::value::Timestamp, seed: u128, n: u32) -> Self {
                Self($crate::value::ulid::nth(at, seed, n))
            }
        }

        impl ::std::str::FromStr for $id {
            type Err = $invalid;

            /// Accepts both cases. Crockford's substitutes (`O` for 0, `I` and `L` for 1) are rejected: an id has only
            /// one text.
            fn from_str(text: &str) -> Result<Self, $invalid> {
                let refused = || $invalid {
                    input: $crate::value::shorten(text),
                };
                $crate::value::ulid::read(text).map(Self).ok_or_else(refused)
            }
        }

        impl ::std::fmt::Display for $id {
            fn fmt(&self, out: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                out.pad(&$crate::value::ulid::text(self.0))
            }
        }

        /// A text that is not such an id.
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub struct $invalid {
            /// The text, shortened.
            pub input: String,
        }

        impl ::std::fmt::Display for $invalid {
            fn fmt(&self, out: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                let (input, what, digits) = (&self.input, $what, $crate::value::ulid::DIGITS);
                write!(out, "`{input}` is not {what} (a ULID of {digits} characters)")
            }
        }

        impl ::std::error::Error for $invalid {}
    };
}

pub(crate) use ulid_type;

/// Characters of a ULID.
pub(crate) const DIGITS: usize = 26;
/// Crockford's base 32 has no I, L, O and U.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// The n-th ULID of a change, as the ids describe it.
pub(crate) const fn nth(at: Timestamp, seed: u128, n: u32) -> u128 {
    const RANDOM_BITS: u128 = (1 << 80) - 1;
    let time = at.as_millis() as u128;
    (time << 80) | ((seed & RANDOM_BITS).wrapping_add(n as u128) & RANDOM_BITS)
}

/// Parses a ULID in either case.
pub(crate) fn read(text: &str) -> Option<u128> {
    if text.len() != DIGITS {
        return None;
    }
    let mut bits: u128 = 0;
    for (place, byte) in text.bytes().enumerate() {
        match value(byte.to_ascii_uppercase()) {
            // 26 digits have 130 bits, so the first digit may only use three of its five.
            Some(value) if place > 0 || value < 8 => bits = (bits << 5) | u128::from(value),
            _ => return None,
        }
    }
    Some(bits)
}

/// The place of a character in [`ALPHABET`]. A search takes several times as long, and a file may have 200,000 ids.
const fn value(character: u8) -> Option<u8> {
    Some(match character {
        b'0'..=b'9' => character - b'0',
        b'A'..=b'H' => character - b'A' + 10,
        b'J' | b'K' => character - b'J' + 18,
        b'M' | b'N' => character - b'M' + 20,
        b'P'..=b'T' => character - b'P' + 22,
        b'V'..=b'Z' => character - b'V' + 27,
        _ => return None,
    })
}

/// The text of a ULID.
pub(crate) fn text(bits: u128) -> String {
    let mut text = String::with_capacity(DIGITS);
    for place in (0..DIGITS).rev() {
        let digit = (bits >> (5 * place)) & 31;
        let letter = usize::try_from(digit).ok().and_then(|d| ALPHABET.get(d));
        text.extend(letter.map(|&letter| char::from(letter)));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_character_has_its_place_in_the_alphabet_as_value() {
        for character in 0..=u8::MAX {
            let place = (0..).zip(ALPHABET).find(|(_, c)| **c == character);
            assert_eq!(value(character), place.map(|(place, _)| place));
        }
    }
}

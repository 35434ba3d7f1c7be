//! Join tokens: the text of an invitation, which a new node or client pastes to join a cluster.
//!
//! The text is `rh1-` and a message in Crockford's base 32: its length, what the machine becomes, a secret, the pin of
//! the cluster's authorities, up to three addresses of nodes, and a checksum. The pin lets the new machine recognise
//! the cluster before it sends the secret. The secret has 128 random bits, so it cannot be guessed; its hash identifies
//! the invitation in the cluster.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use hosts::ByteReader;
use rustls_pki_types::CertificateDer;
use thiserror::Error;

/// An invitation to join a cluster. Displayed and parsed as `rh1-…`; `Debug` omits the secret.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinToken {
    invitee: Invitee,
    secret: [u8; SECRET_BYTES],
    pin: Pin,
    addresses: Vec<String>,
}

/// What a machine becomes with an invitation. Only the cluster decides it; the token tells the machine what to prepare.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Invitee {
    /// A client.
    Client,
    /// A node with a hosts file.
    Node,
    /// A node without a hosts file.
    Witness,
}

/// The first 16 bytes of a SHA-256 over the certificates of a cluster's authorities, in their order.
#[derive(Copy, Clone, PartialEq, Eq, Hash, Debug)]
pub struct Pin([u8; PIN_BYTES]);

/// A text that is not a [`JoinToken`]. The error does not quote it: it may contain a valid secret.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidJoinToken {
    /// The text does not begin like a token.
    #[error(
        "this is not an invitation, which begins with `rh1-`: copy the line that `router-hosts invite` prints"
    )]
    NotAToken,
    /// The token has a format that this version does not know.
    #[error(
        "this invitation has the format rh{format} of a newer version: install the version of the cluster on this \
         machine"
    )]
    Newer {
        /// The number after `rh`.
        format: u32,
    },
    /// The text ends too early.
    #[error("the end of the invitation is missing: copy the whole line")]
    Truncated,
    /// There is more text after the token.
    #[error("there is other text after the invitation: copy only its line")]
    Trailing,
    /// A character is wrong.
    #[error("the invitation has a wrong character: copy it instead of typing it")]
    Mistyped,
}

impl JoinToken {
    /// A token for the invitation with this secret. Of `addresses`, `HOST:PORT`, it has the first three that are at
    /// most 255 bytes long.
    pub fn new(
        invitee: Invitee,
        secret: [u8; SECRET_BYTES],
        pin: Pin,
        addresses: impl IntoIterator<Item = String>,
    ) -> Self {
        let fits = |address: &String| u8::try_from(address.len()).is_ok();
        Self {
            invitee,
            secret,
            pin,
            addresses: addresses
                .into_iter()
                .filter(fits)
                .take(ADDRESSES_MAX)
                .collect(),
        }
    }

    /// What the machine becomes.
    pub const fn invitee(&self) -> Invitee {
        self.invitee
    }

    /// The secret. It is sent only to a cluster with the right [`Pin`], which keeps its hash.
    pub const fn secret(&self) -> &[u8; SECRET_BYTES] {
        &self.secret
    }

    /// The pin of the cluster's authorities.
    pub const fn pin(&self) -> Pin {
        self.pin
    }

    /// Addresses of nodes, `HOST:PORT`, in the order in which to try them.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// The message without its length and checksum.
    fn message(&self) -> Vec<u8> {
        let mut message = Vec::with_capacity(MESSAGE_BYTES_USUAL);
        message.push(match self.invitee {
            Invitee::Client => 0,
            Invitee::Node => 1,
            Invitee::Witness => 2,
        });
        message.extend_from_slice(&self.secret);
        message.extend_from_slice(&self.pin.0);
        for address in &self.addresses {
            let short = address.parse::<SocketAddr>().ok();
            // The text must stay the same. An IPv6 address with a zone has no short form.
            match short.filter(|short| short.to_string() == *address) {
                Some(SocketAddr::V4(short)) => {
                    message.push(KIND_V4);
                    message.extend_from_slice(&short.ip().octets());
                    message.extend_from_slice(&short.port().to_be_bytes());
                }
                Some(SocketAddr::V6(short)) if short.scope_id() == 0 => {
                    message.push(KIND_V6);
                    message.extend_from_slice(&short.ip().octets());
                    message.extend_from_slice(&short.port().to_be_bytes());
                }
                _ => {
                    message.push(KIND_TEXT);
                    message.push(u8::try_from(address.len()).unwrap_or(u8::MAX));
                    message.extend_from_slice(address.as_bytes());
                }
            }
        }
        message
    }

    /// Reads a message with a valid checksum. `None`: it was not written by [`JoinToken::message`].
    fn read(message: &[u8]) -> Option<Self> {
        let mut rest = ByteReader(message);
        let invitee = match rest.array()? {
            [0] => Invitee::Client,
            [1] => Invitee::Node,
            [2] => Invitee::Witness,
            _ => return None,
        };
        let secret = rest.array()?;
        let pin = Pin(rest.array()?);
        let mut addresses = Vec::new();
        while !rest.0.is_empty() {
            addresses.push(read_address(&mut rest)?);
        }
        let token = Self {
            invitee,
            secret,
            pin,
            addresses,
        };
        // Each token has one text.
        (token.addresses.len() <= ADDRESSES_MAX && token.message() == message).then_some(token)
    }
}

impl Pin {
    /// The pin of these authorities.
    pub fn of(authorities: &[CertificateDer<'_>]) -> Self {
        let hashes = authorities.iter().map(hosts::sha256);
        let hash = hosts::sha256(hashes.collect::<Vec<_>>().concat());
        let mut pin = [0; PIN_BYTES];
        pin.copy_from_slice(hash.split_at(PIN_BYTES).0);
        Self(pin)
    }
}

/// Bytes of the secret.
pub const SECRET_BYTES: usize = 16;

/// Addresses in a token: one more than may be unreachable in a cluster of three.
const ADDRESSES_MAX: usize = 3;

const PIN_BYTES: usize = 16;
const CHECKSUM_BYTES: usize = 4;

/// With three IPv4 addresses.
const MESSAGE_BYTES_USUAL: usize = 64;

/// More characters than the longest token has. Longer input is not decoded.
const TEXT_BYTES_MAX: usize = 2048;

const PREFIX: &str = "rh";
const FORMAT: u32 = 1;

const KIND_TEXT: u8 = 0;
const KIND_V4: u8 = 4;
const KIND_V6: u8 = 6;

impl FromStr for JoinToken {
    type Err = InvalidJoinToken;

    /// Letters may have either case. A terminal or a chat may have wrapped, quoted or decorated the text, so everything
    /// before `rh1-` is ignored, and so are characters that are no letters or digits, and a repetition of the token.
    /// The checksum decides.
    fn from_str(text: &str) -> Result<Self, InvalidJoinToken> {
        let text: String = text
            .chars()
            .filter_map(significant)
            .take(TEXT_BYTES_MAX + 1)
            .collect();
        let is_long = text.len() > TEXT_BYTES_MAX;
        let text = from_prefix(&text).ok_or(InvalidJoinToken::NotAToken)?;
        // It may have been pasted twice. One token has one hyphen, so it is no repetition.
        let text = match text.split_at_checked(text.len() / 2) {
            Some((once, again)) if once == again => once,
            _ => text,
        };
        let (format, digits) = text
            .strip_prefix(PREFIX)
            .and_then(|rest| rest.split_once('-'))
            .ok_or(InvalidJoinToken::NotAToken)?;
        match format.parse() {
            Ok(FORMAT) => {}
            Ok(format) if format > FORMAT => return Err(InvalidJoinToken::Newer { format }),
            _ => return Err(InvalidJoinToken::NotAToken),
        }
        if is_long {
            return Err(InvalidJoinToken::Trailing);
        }
        // Where a line was broken, a hyphen may have been added.
        let digits = digits.replace('-', "");
        let (bytes, is_complete) = base32::decode(&digits).ok_or(InvalidJoinToken::Mistyped)?;
        let (length, rest) = bytes
            .split_first_chunk()
            .ok_or(InvalidJoinToken::Truncated)?;
        let length = usize::from(u16::from_be_bytes(*length));
        match rest.len() {
            found if found < length => return Err(InvalidJoinToken::Truncated),
            found if found > length => return Err(InvalidJoinToken::Trailing),
            _ => {}
        }
        let (message, sum) = rest
            .split_last_chunk::<CHECKSUM_BYTES>()
            .ok_or(InvalidJoinToken::Mistyped)?;
        if !is_complete || checksum(message) != *sum {
            return Err(InvalidJoinToken::Mistyped);
        }
        Self::read(message).ok_or(InvalidJoinToken::Mistyped)
    }
}

/// What a pasted character stands for; `None` if it cannot be a part of a token.
pub(crate) fn significant(c: char) -> Option<char> {
    match c {
        '-' | '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{fe58}' | '\u{fe63}' | '\u{ff0d}' => {
            Some('-')
        }
        // Letters that are invisible.
        '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}' => None,
        _ => c.is_alphanumeric().then(|| c.to_ascii_lowercase()),
    }
}

/// The text from the first `rh` on that a number and a hyphen follow.
fn from_prefix(text: &str) -> Option<&str> {
    text.match_indices(PREFIX).find_map(|(at, _)| {
        let number = text.get(at + PREFIX.len()..)?;
        let rest = number.trim_start_matches(|c: char| c.is_ascii_digit());
        let is_prefix = rest.len() < number.len() && rest.starts_with('-');
        text.get(at..).filter(|_| is_prefix)
    })
}

impl fmt::Display for JoinToken {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message = self.message();
        let length = u16::try_from(message.len() + CHECKSUM_BYTES)
            .expect("three addresses of at most 255 bytes fit");
        let bytes = [&length.to_be_bytes()[..], &message, &checksum(&message)].concat();
        write!(out, "{PREFIX}{FORMAT}-{}", base32::encode(&bytes))
    }
}

impl fmt::Debug for JoinToken {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("JoinToken")
            .field("addresses", &self.addresses)
            .finish_non_exhaustive()
    }
}

/// Detects mistyped characters; it protects nothing.
pub(crate) fn checksum(message: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let [a, b, c, d, ..] = hosts::sha256(message);
    [a, b, c, d]
}

/// Reads an address of a node as `HOST:PORT`.
fn read_address(rest: &mut ByteReader<'_>) -> Option<String> {
    let [kind] = rest.array()?;
    let ip = match kind {
        KIND_V4 => IpAddr::from(rest.array::<4>()?),
        KIND_V6 => IpAddr::from(rest.array::<16>()?),
        KIND_TEXT => {
            let [len] = rest.array()?;
            let text = str::from_utf8(rest.take(len.into())?).ok()?;
            return Some(text.to_owned());
        }
        _ => return None,
    };
    let port = rest.u16()?;
    Some(SocketAddr::new(ip, port).to_string())
}

/// Crockford's base 32 in lower case, without padding: easy to read aloud, and selected by a double click.
pub(crate) mod base32 {
    const ALPHABET: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";

    pub(crate) fn encode(bytes: &[u8]) -> String {
        let mut text = String::with_capacity(bytes.len() * 8 / 5 + 1);
        let (mut bits, mut count) = (0_u32, 0);
        for &byte in bytes {
            bits = (bits << 8) | u32::from(byte);
            count += 8;
            while count >= 5 {
                count -= 5;
                text.push(digit(bits >> count));
            }
        }
        if count > 0 {
            text.push(digit(bits << (5 - count)));
        }
        text
    }

    /// Returns the bytes, and whether the text ends with the last one. `None` if a character is not in the alphabet. As
    /// Crockford proposes, the letters `o`, `i` and `l` count as the digits that they look like.
    pub(crate) fn decode(text: &str) -> Option<(Vec<u8>, bool)> {
        let mut bytes = Vec::with_capacity(text.len() * 5 / 8);
        let (mut bits, mut count) = (0_u32, 0);
        for character in text.bytes() {
            let character = match character {
                b'o' => b'0',
                b'i' | b'l' => b'1',
                other => other,
            };
            let value = ALPHABET.iter().position(|&digit| digit == character)?;
            bits = (bits << 5) | u32::try_from(value).ok()?;
            count += 5;
            if count >= 8 {
                count -= 8;
                bytes.push(u8::try_from((bits >> count) & 0xff).ok()?);
            }
        }
        let unused = bits & ((1 << count) - 1);
        Some((bytes, count < 5 && unused == 0))
    }

    /// The digit for the last five bits.
    fn digit(bits: u32) -> char {
        ALPHABET
            .get((bits & 31) as usize)
            .map_or('0', |&digit| char::from(digit))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn token(addresses: &[&str]) -> JoinToken {
        let pin = Pin::of(&[CertificateDer::from(&b"ca"[..])]);
        let addresses = addresses.iter().map(|&address| address.to_owned());
        JoinToken::new(Invitee::Node, [7; SECRET_BYTES], pin, addresses)
    }

    fn usual() -> JoinToken {
        token(&[
            "192.168.1.11:50051",
            "192.168.1.12:50051",
            "[fd00::1]:50051",
        ])
    }

    #[test]
    fn a_token_parses_its_display_form() {
        let written = usual().to_string();
        assert!(written.starts_with("rh1-"), "{written}");
        let wrapped = format!("  {}\n{}\r\n", &written[..40], &written[40..]);
        let twice = format!("{written}\n{written}\n");
        for text in [&written, &written.to_uppercase(), &wrapped, &twice] {
            assert_eq!(text.parse(), Ok(usual()));
        }
    }

    #[test]
    fn a_token_survives_a_chat() {
        let written = usual().to_string();
        let (start, end) = written.split_at(40);
        for text in [
            format!("{start} \u{200b}\u{ad}\u{2060}\u{a0}\u{3164}{end}\u{feff}"),
            format!("> {start}-\n> {end}"),
            written.replace('-', "\u{2011}"),
            written.replace('-', " \u{2013} "),
            format!("`{written}`."),
            format!("\u{201c}{written}\u{201d}%"),
            format!("[12:01] Bob: ```sudo router-hosts join {written}```"),
        ] {
            assert_eq!(text.parse(), Ok(usual()), "{text}");
        }
    }

    #[test]
    fn a_token_with_three_ipv4_addresses_has_100_characters() {
        let three = token(&["10.0.0.1:50051", "10.0.0.2:50051", "10.0.0.3:50051"]);
        assert_eq!(three.to_string().len(), 100);
    }

    #[test]
    fn a_truncated_token_is_reported_as_truncated() {
        let written = usual().to_string();
        for end in "rh1-".len()..written.len() {
            let refused = written[..end].parse::<JoinToken>();
            assert_eq!(refused, Err(InvalidJoinToken::Truncated), "{end}");
        }
    }

    #[test]
    fn each_invalid_text_has_its_error() {
        let written = usual().to_string();
        for (text, expected) in [
            (String::new(), InvalidJoinToken::NotAToken),
            (
                "router-hosts cluster join".into(),
                InvalidJoinToken::NotAToken,
            ),
            (written.replace("rh1-", ""), InvalidJoinToken::NotAToken),
            (written.replace("rh1-", "rh0-"), InvalidJoinToken::NotAToken),
            (
                written.replace("rh1-", "rh2-"),
                InvalidJoinToken::Newer { format: 2 },
            ),
            (format!("{written}00000000"), InvalidJoinToken::Trailing),
            (format!("{written}u"), InvalidJoinToken::Mistyped),
            (
                format!("{written} \u{2014}vote /mnt/nas"),
                InvalidJoinToken::Trailing,
            ),
            (
                format!("rh1-{}", "0".repeat(1 << 20)),
                InvalidJoinToken::Trailing,
            ),
        ] {
            assert_eq!(text.parse::<JoinToken>(), Err(expected), "{text:.50}");
        }
    }

    #[test]
    fn the_pin_depends_on_the_order_and_the_borders_of_the_authorities() {
        let pin = |all: &[&'static [u8]]| {
            let all: Vec<_> = all.iter().map(|one| CertificateDer::from(*one)).collect();
            Pin::of(&all)
        };
        assert_eq!(pin(&[b"a", b"b"]), pin(&[b"a", b"b"]));
        let others: [&[&'static [u8]]; 4] = [&[b"b", b"a"], &[b"ab"], &[b"a"], &[]];
        for other in others {
            assert_ne!(pin(&[b"a", b"b"]), pin(other));
        }
    }

    #[test]
    fn debug_output_contains_no_secret() {
        assert!(!format!("{:?}", usual()).contains('7'), "{:?}", usual());
    }

    proptest! {
        #![proptest_config(test_support::cases(256))]

        #[test]
        fn any_token_survives_a_round_trip(
            invitee in prop_oneof![Just(Invitee::Client), Just(Invitee::Node), Just(Invitee::Witness)],
            secret: [u8; SECRET_BYTES],
            pin: [u8; PIN_BYTES],
            addresses in proptest::collection::vec("[a-z0-9.:\\[\\]]{1,300}|[0-9]{1,3}(\\.[0-9]{1,3}){3}:[0-9]{1,5}", 0..5),
        ) {
            let token = JoinToken::new(invitee, secret, Pin(pin), addresses);
            prop_assert_eq!(token.to_string().parse(), Ok(token));
        }

        #[test]
        fn one_wrong_character_is_always_noticed(place in 4_usize..100, other in "[0-9a-hjkmnp-tv-z]") {
            let written = token(&["10.0.0.1:50051", "10.0.0.2:50051", "10.0.0.3:50051"]).to_string();
            let mut wrong = written.clone();
            wrong.replace_range(place..=place, &other);
            prop_assert_eq!(wrong.parse::<JoinToken>().is_ok(), wrong == written);
        }
    }
}

//! Join tokens: any text is a token or has a readable error, and every token parses its own text.

use identity::join_token::{Invitee, JoinToken, Pin, SECRET_BYTES};
use rustls_pki_types::CertificateDer;

use crate::round_trip::check_error;

/// Parses the input as a token, then makes a token from it: its first bytes are the secret, its lines the addresses.
pub fn run(bytes: &[u8]) {
    parse(&String::from_utf8_lossy(bytes));
    let Some((secret, rest)) = bytes.split_first_chunk::<SECRET_BYTES>() else {
        return;
    };
    let addresses = String::from_utf8_lossy(rest);
    let addresses = addresses.lines().map(str::to_owned);
    let pin = Pin::of(&[CertificateDer::from(rest)]);
    let token = JoinToken::new(Invitee::Node, *secret, pin, addresses);
    let text = token.to_string();
    assert_eq!(parse(&text), Some(token));
    // No token has the letter `u`.
    let place = 4 + usize::from(secret[0]) % (text.len() - 4);
    let changed: String = text
        .char_indices()
        .map(|(at, c)| if at == place { 'u' } else { c })
        .collect();
    assert_eq!(parse(&changed), None, "{changed}");
}

fn parse(text: &str) -> Option<JoinToken> {
    match text.parse::<JoinToken>() {
        Ok(token) => {
            assert_eq!(token.to_string().parse::<JoinToken>().unwrap(), token);
            Some(token)
        }
        Err(error) => {
            check_error(&error);
            None
        }
    }
}

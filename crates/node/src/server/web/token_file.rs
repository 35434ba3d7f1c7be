//! Reads `token_file`. Blocks on the disk.

use hosts::{Actor, Role, Sha256};
use hosts_formats::plain_text;
use publish::readable;
use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::Path;

/// The shortest token: 128 bits in hexadecimal digits.
const TOKEN_CHARS_MIN: usize = 32;

/// Maximum size of `token_file`.
const TOKEN_FILE_BYTES_MAX: u64 = 64 * 1024;

/// Reads `token_file`: the identities by the hashes of their tokens.
pub(super) fn tokens(path: &Path) -> Result<BTreeMap<Sha256, Actor>, String> {
    let shown = path.display();
    let unreadable = |cause| format!("cannot read {shown}: {cause}");
    let file = readable::open(path).map_err(unreadable)?;
    if readable::status(path).map_err(unreadable)?.mode & 0o007 != 0 {
        return Err(format!(
            "other users have access to the tokens in {shown}: run `chmod 600 {shown}`"
        ));
    }
    let (mut file, mut bytes) = (file.take(TOKEN_FILE_BYTES_MAX), Vec::new());
    file.read_to_end(&mut bytes).map_err(unreadable)?;
    if file.limit() == 0 {
        return Err(format!("{shown} is too large for a file of tokens"));
    }
    let text = plain_text(&bytes).map_err(|_| format!("{shown} is not a text file"))?;
    parse_tokens(&text).map_err(|line| {
        format!(
            "line {line} of {shown} is not `ROLE:NAME TOKEN`, with a token of its own of at least {TOKEN_CHARS_MIN} \
             ASCII characters"
        )
    })
}

/// The actors in a file of tokens, by the hash of their token.
///
/// # Errors
/// The number of the first invalid line. The text of that line may be a secret.
pub fn parse_tokens(text: &str) -> Result<BTreeMap<Sha256, Actor>, usize> {
    let mut tokens = BTreeMap::new();
    for (number, line) in (1..).zip(text.lines()) {
        let words = line
            .split_whitespace()
            .take_while(|word| !word.starts_with('#'));
        let (actor, token) = match words.collect::<Vec<_>>()[..] {
            [] => continue,
            [actor, token] if token.len() >= TOKEN_CHARS_MIN && token.is_ascii() => (actor, token),
            _ => return Err(number),
        };
        let actor = actor.parse::<Actor>().ok();
        let actor = actor
            .filter(|actor| actor.role != Role::Node)
            .ok_or(number)?;
        if tokens.insert(Sha256::of(token), actor).is_some() {
            return Err(number);
        }
    }
    Ok(tokens)
}

#[cfg(test)]
mod tests {
    use super::*;
    use identity::issue::write_private;
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    const TOKEN: &str = "0123456789abcdef0123456789abcdef";

    #[test]
    fn a_token_file_may_have_comments_a_byte_order_mark_and_crlf() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("tokens");
        write_private(
            &path,
            &format!("\u{feff}# CI\r\n\r\neditor:ci\t{TOKEN} # since May\r\n"),
        )
        .unwrap();
        let expected = [(Sha256::of(TOKEN), "editor:ci".parse().unwrap())];
        assert_eq!(tokens(&path), Ok(expected.into()));
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
        assert!(tokens(&path).unwrap_err().contains("chmod 600"));
    }

    #[test]
    fn short_and_repeated_tokens_and_other_roles_are_refused() {
        for line in [
            "admin:b short",
            "admin:b",
            &format!("admin:b {TOKEN}"),
            &format!("node:1 {TOKEN}0"),
            &format!("b {TOKEN}0"),
        ] {
            assert_eq!(
                parse_tokens(&format!("admin:a {TOKEN}\n{line}")),
                Err(2),
                "{line}"
            );
        }
    }
}

//! Signed messages and dynamic updates: nothing panics, no signature is accepted without its secret, and an update
//! reaches the leader unchanged.

use dns::tsig::{Secret, Signature};
use dns::{Zones, error_reply, rcode, update};
use hosts::{Command, Timestamp};
use raft_store::record::{decode_command, encode_command};

/// Reads the bytes as a signed message, and as an update of the zones `lan` and `.`.
pub fn run(bytes: &[u8]) {
    if let Ok(Some(signature)) = Signature::of(bytes) {
        assert!(signature.key().bytes().all(|byte| byte.is_ascii_graphic()));
        let now = Timestamp::from_millis(0);
        for secret in [None, Some(&Secret::new(b"no input is signed with this"))] {
            let mut signer = signature.verify(secret, now).unwrap_err().signer;
            let mut answer = Vec::new();
            if error_reply(bytes, rcode::NOTAUTH, &mut answer) {
                signer.sign(&mut answer, now);
                assert!(answer.len() <= 512);
            }
        }
    }
    let zones = ["lan", "."].map(|zone| zone.parse().unwrap());
    if let Ok(update) = update::parse(bytes, &Zones::new(zones.into(), false)) {
        let command = Command::UpdateNames(update);
        assert_eq!(decode_command(&encode_command(&command)).unwrap(), command);
    }
}

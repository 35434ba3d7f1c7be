//! The messages were signed by dnspython 2.9, with the key `K8s.lan` at [`SIGNED_AT`].

use super::*;

const SIGNED_AT: u64 = 1_800_000_000;

/// An AXFR query. The name of the key is a pointer to the question, and has capital letters.
const SHA256: &str = "000701000001000000000001036b3873034c414e0000fc0001c00c00fa00ff00000000003d0b686d61632d73686132353600\
    00006b49d200012c00201258741fe9e13c9f732ef9cb13681544d91676371044e8eda58e56ec124af703000700000000";

/// Two messages of an answer to it.
const FIRST: &str = "000784000000000000000001036b3873036c616e0000fa00ff00000000003d0b686d61632d7368613235360000006b49d200\
    012c00205ef34b24d9f059f1ab4688cb4b7a7820c0b475fa5cadbbb6e62fafc2325c48d1000700000000";
const SECOND: &str = "000784010000000000000001036b3873036c616e0000fa00ff00000000003d0b686d61632d7368613235360000006b49d200\
    012c00206e25ed427bd2f8389ca36b859a9b6ada813d3bd4e9d595c1f4b635ccd9194ff7000700000000";

const SHA512: &str = "000701000001000000000001036b3873034c414e0000fc0001c00c00fa00ff00000000005d0b686d61632d73686135313200\
    00006b49d200012c0040a15c1b62fca4707da9d821eaf7ced472954e614ec80faa7152115dc301f8f205d320069e71295d10\
    196d9b462a9362b85386def42a91e5db0ef6346e2634e70a000700000000";
const SHA1: &str = "000701000001000000000001036b3873034c414e0000fc0001c00c00fa00ff00000000002f09686d61632d73686131000000\
    6b49d200012c00143e28b55c7b6acee0b6969c2d6dc06a15a81674fd000700000000";
const MD5: &str = "000701000001000000000001036b3873034c414e0000fc0001c00c00fa00ff00000000003a08686d61632d6d643507736967\
    2d616c670372656703696e740000006b49d200012c00102916dc446e7d9fdc1efd1cae8590eae8000700000000";

/// Where the data of the TSIG record begins in the queries, and its MAC in [`SHA256`].
const DATA: usize = 37;
const MAC: usize = 60;

fn bytes(hex: &str) -> Vec<u8> {
    let pairs = (0..hex.len()).step_by(2).map(|at| &hex[at..at + 2]);
    pairs
        .map(|pair| u8::from_str_radix(pair, 16).unwrap())
        .collect()
}

fn at(seconds: u64) -> Timestamp {
    Timestamp::from_millis(seconds * 1000)
}

fn verify(message: &[u8], now: u64) -> Result<Signer, Unverified> {
    let secret = Secret::new(b"0123456789abcdef0123456789abcdef");
    let signature = Signature::of(message).unwrap().unwrap();
    signature.verify(Some(&secret), at(now))
}

/// The TSIG record of the answer to a request that is not accepted, and the length of its MAC.
fn answered(request: &[u8], Unverified { mut signer, .. }: Unverified) -> (Fields, usize) {
    let mut answer = Vec::new();
    crate::error_reply(request, 9, &mut answer);
    signer.sign(&mut answer, at(0));
    let sections = Sections::of(&answer).unwrap();
    let data = sections.additionals[0].data_start;
    let mac = WireName::at(&answer, data).unwrap().end + 8;
    (
        signer.fields,
        ByteReader(&answer[mac..]).u16().unwrap().into(),
    )
}

#[test]
fn the_received_bytes_are_verified_and_each_message_of_the_answer_is_signed() {
    let request = bytes(SHA256);
    let signature = Signature::of(&request).unwrap().unwrap();
    assert_eq!([signature.key(), signature.question()], ["k8s.lan"; 2]);
    let mut signer = verify(&request, SIGNED_AT).unwrap();
    for expected in [bytes(FIRST), bytes(SECOND)] {
        let mut message = [&expected[..10], &[0, 0]].concat();
        signer.sign(&mut message, at(SIGNED_AT));
        assert_eq!(message, expected);
        assert_eq!(message.len(), 12 + signer.record_len());
    }
    assert!(verify(&bytes(SHA512), SIGNED_AT).is_ok());
}

#[test]
fn only_the_id_of_a_message_can_change_without_breaking_its_signature() {
    let request = bytes(SHA256);
    for place in 0..request.len() {
        let mut changed = request.clone();
        changed[place] ^= 1;
        let is_signed = Signature::of(&changed).is_ok_and(|found| found.is_some());
        let is_accepted = is_signed && verify(&changed, SIGNED_AT).is_ok();
        assert_eq!(is_accepted, place < 2, "byte {place}");
    }
}

#[test]
fn an_unknown_key_or_algorithm_or_a_wrong_secret_gets_an_answer_without_a_mac() {
    let (request, wrong) = (bytes(SHA256), Secret::new(b"wrong"));
    let signature = Signature::of(&request).unwrap().unwrap();
    for (secret, code) in [(None, 17), (Some(&wrong), 16)] {
        let unverified = signature.verify(secret, at(SIGNED_AT)).unwrap_err();
        let (fields, mac) = answered(&request, unverified);
        assert_eq!((fields.error, mac), (code, 0));
    }
    for (request, name) in [(bytes(SHA1), "hmac-sha1"), (bytes(MD5), "hmac-md5")] {
        let unverified = verify(&request, SIGNED_AT).unwrap_err();
        assert!(unverified.error.to_string().contains(name));
        let (fields, mac) = answered(&request, unverified);
        assert_eq!((fields.error, mac), (17, 0));
    }
}

#[test]
fn another_time_gets_a_signed_answer_with_the_time_of_the_node_even_in_1970() {
    let request = bytes(SHA256);
    for now in [SIGNED_AT - 300, SIGNED_AT + 300] {
        assert!(verify(&request, now).is_ok());
    }
    for now in [0, 7, SIGNED_AT - 301, SIGNED_AT + 301] {
        let (fields, mac) = answered(&request, verify(&request, now).unwrap_err());
        assert_eq!((fields.error, fields.time, mac), (18, SIGNED_AT, 32));
        assert_eq!(fields.other, now.to_be_bytes()[2..]);
    }
}

#[test]
fn a_truncated_mac_is_never_accepted() {
    let request = bytes(SHA256);
    for len in 0..32_u8 {
        let mut cut = [&request[..MAC + usize::from(len)], &request[MAC + 32..]].concat();
        cut[MAC - 1] = len;
        cut[DATA - 1] -= 32 - len;
        if len < 16 {
            assert_eq!(Signature::of(&cut).unwrap_err(), Malformed);
        } else {
            let unverified = verify(&cut, SIGNED_AT).unwrap_err();
            assert_eq!(unverified.error, TsigError::Truncated);
        }
    }
}

#[test]
fn a_signature_is_the_last_record_and_the_only_one() {
    let request = bytes(SHA256);
    let opt = [0, 0, 41, 4, 0, 0, 0, 0, 0, 0, 0];
    for further in [&opt[..], &request[DATA - 12..]] {
        let mut message = [&request, further].concat();
        assert_eq!(Signature::of(&message).unwrap_err(), Malformed);
        add_to_count(&mut message, 1);
        assert_eq!(Signature::of(&message).unwrap_err(), Malformed);
    }
}

/// Another derivation would end all keys. The value is from Python's module `hmac`.
#[test]
fn a_secret_keeps_its_derivation() {
    let name = "k8s.lan".parse().unwrap();
    let secret = Secret::derive(b"authority", &name, &Sha256::from_bytes([7; 32]));
    assert_eq!(
        hosts::hex(secret.as_bytes()),
        "fc39705c3eedbbde8a9b1b1d355542a66869ff4d6472ebabb697a40e6c052da5"
    );
}

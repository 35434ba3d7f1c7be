//! Damaged, altered, foreign and newer backups, and recovery keys as people save them.

use std::fs;
use std::io::Cursor;

use hosts::Timestamp;
use hosts::backup::{FileName, Trailer, check};
use hosts::trust::Proof;
use identity::issue::Authority;
use identity::recovery_key::RecoveryKey;
use identity::uri_name::ClusterId;
use membership::recovery::backup::{BackupFault, open, write};
use serde_json::Value;

use crate::support::backup::{LIMIT, create, joined, one_node, parts, verify};
use crate::support::installed::directory;
use crate::support::{ClusterPermit, CommandOutput, binary, output_within};

/// The snapshot with a head of this record format, and the matching CRC32C.
fn with_format(snapshot: &[u8], format: u8) -> Vec<u8> {
    let mut changed = snapshot.to_vec();
    // After the magic: length, checksum, kind, and the tag of the first field.
    assert_eq!(changed[16..18], [1, 8]);
    changed[18] = format;
    let len = u32::from_le_bytes(changed[8..12].try_into().unwrap()) as usize;
    let crc = changed[16..16 + len].iter().fold(!0_u32, |crc, byte| {
        (0..8).fold(crc ^ u32::from(*byte), |crc, _| {
            (crc >> 1) ^ (0x82f6_3b78 * (crc & 1))
        })
    });
    changed[12..16].copy_from_slice(&(!crc).to_le_bytes());
    changed
}

#[test]
fn the_recovery_key_proves_the_domain_rules() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let machine = one_node(&home);
    let path = home.path().join("a.backup");
    create(&machine.client(), &path, &[]).json();
    let key =
        RecoveryKey::find(machine.client().run(&["backup", "key"]).stdout.as_bytes()).unwrap();
    let backup = open(&path, Some(&key), None).unwrap();

    let mut bytes = Vec::new();
    let rules = [(1, "domain=lan".to_owned())].into();
    write(
        backup.cluster,
        &backup.state,
        rules,
        backup.authority.as_ref(),
        backup.trailer.created_at(),
        &mut |piece| {
            bytes.extend_from_slice(piece);
            Ok(())
        },
    )
    .unwrap();
    fs::write(&path, &bytes).unwrap();
    assert_eq!(
        open(&path, Some(&key), None).unwrap().trailer.domain_rules[&1],
        "domain=lan"
    );

    let (snapshot, mut trailer) = parts(&bytes);
    trailer.domain_rules.insert(1, "domain=home".to_owned());
    for seal in [
        trailer.domain_rules_seal.clone(),
        trailer.authority.clone(),
        None,
    ] {
        trailer.domain_rules_seal = seal;
        fs::write(&path, joined(&snapshot, &trailer)).unwrap();
        let altered = open(&path, Some(&key), None).unwrap_err();
        assert!(
            matches!(altered.fault, BackupFault::WrongKey),
            "{altered:?}"
        );
    }
}

#[test]
fn only_the_recovery_key_opens_the_secrets_and_a_backup_without_a_key_has_none() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let machine = one_node(&home);
    let cli = machine.client();
    cli.line("token create ci --role viewer").json();
    let [path, local] = ["a.backup", "local.backup"].map(|name| home.path().join(name));
    create(&cli, &path, &[]).json();
    create(&cli, &local, &["--consistency", "local"]).json();
    let key = RecoveryKey::find(cli.line("backup key").stdout.as_bytes()).unwrap();

    let hash_in = |file, key| {
        let backup = open(file, key, None).unwrap();
        match backup.state.projection.login("ci").unwrap().proof {
            Proof::Token { secret, .. } => *secret.unwrap().as_bytes(),
            Proof::Account { .. } => panic!("ci is a token"),
        }
    };
    let hash = hash_in(&path, Some(&key));
    assert_ne!(hash, [0; 32]);
    for file in [&path, &local] {
        assert_eq!(hash_in(file, None), [0; 32]);
        let bytes = fs::read(file).unwrap();
        assert!(bytes.windows(hash.len()).all(|window| window != hash));
    }

    // A restore must never take the blanks for the secrets, whatever the summary says.
    let (snapshot, trailer) = parts(&fs::read(&path).unwrap());
    let length = trailer.secrets_bytes.unwrap();
    let without = &snapshot[..snapshot.len() - length as usize];
    for (bytes, secrets_bytes) in [
        (&snapshot[..], None),
        (&snapshot[..], Some(0)),
        (&snapshot[..], Some(length - 1)),
        (&snapshot[..], Some(u32::MAX)),
        (without, None),
    ] {
        let altered = Trailer {
            secrets_bytes,
            ..trailer.clone()
        };
        fs::write(&path, joined(bytes, &altered)).unwrap();
        assert!(open(&path, Some(&key), None).is_err(), "{secrets_bytes:?}");
    }
}

#[test]
fn a_backup_that_is_not_intact_or_a_wrong_key_is_refused_with_the_cause() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let machine = one_node(&home);
    let cli = machine.client();
    let [path, other, key_file] =
        ["a.backup", "b.backup", "key"].map(|name| home.path().join(name));
    assert_eq!(create(&cli, &path, &[]).json()["has_authority_key"], true);
    let printed = cli.run(&["backup", "key"]);
    let text = printed.json()["recovery_key"].as_str().unwrap().to_owned();
    let key = RecoveryKey::find(text.as_bytes()).unwrap();
    let good = fs::read(&path).unwrap();

    // The certificate of the authority is only in the encrypted part.
    let backup = open(&path, Some(&key), None).unwrap();
    assert_eq!(backup.state.projection.authorities().count(), 0);
    let ca = fs::read_to_string(home.path().join("attic/data/pki/ca.pem")).unwrap();
    assert_eq!(backup.authority.unwrap().ca_pem(), ca);
    let small = open(&path, None, Some(1)).unwrap_err();
    assert!(matches!(small.fault, BackupFault::Memory(_)), "{small:?}");

    for at in 0..good.len() {
        let mut flipped = good.clone();
        flipped[at] ^= 1 << (at % 8);
        assert!(check(&mut Cursor::new(flipped)).is_err(), "{at}");
        assert!(check(&mut Cursor::new(&good[..at])).is_err(), "{at}");
    }
    let (snapshot, trailer) = parts(&good);
    let flipped = |bytes: &[u8]| {
        let mut bytes = bytes.to_vec();
        bytes[60] ^= 4;
        bytes
    };
    let more_hosts = Trailer {
        hosts: 2,
        ..trailer.clone()
    };
    let export = cli.run(&["host", "export", "--to", "json"]).stdout;
    for (bytes, cause) in [
        (Vec::new(), "its end is missing"),
        (good[..good.len() - 100].to_vec(), "its end is missing"),
        ([&good[..], b"\n"].concat(), "damaged or incomplete"),
        (flipped(&good), "its checksum does not match"),
        (
            joined(&flipped(&snapshot), &trailer),
            "its content was altered",
        ),
        (joined(&snapshot, &more_hosts), "does not match its content"),
        (export.into_bytes(), "it is not a backup"),
        (
            [b"RHBACKUP2\n", &good[10..]].concat(),
            "file format 2 of a newer version",
        ),
        (
            joined(&with_format(&snapshot, 100), &trailer),
            "record format 100 of a newer version",
        ),
    ] {
        fs::write(&other, bytes).unwrap();
        let refused = verify(&other, None).refused(2, "INVALID_BACKUP");
        assert!(refused.message.contains(cause), "{cause}: {refused:?}");
        assert!(refused.message.contains("b.backup"), "{refused:?}");
    }
    verify(home.path(), None).refused(2, "INVALID_BACKUP");
    let imported = cli.run(&["import", path.to_str().unwrap()]);
    let hint = imported.refused(2, "INVALID_ARGUMENT").hint;
    assert!(hint.contains("router-hosts init --restore"), "{hint}");

    let (start, end) = text.split_at(20);
    let utf16 = format!("\u{feff}{text}\r\n");
    for bytes in [
        printed.stdout.clone().into_bytes(),
        format!(
            "\u{feff}My key begins with rhk1-:\r\n\r\n {} \r\nof attic",
            text.to_uppercase()
        )
        .into_bytes(),
        format!("{start} \n{end}").into_bytes(),
        utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        utf16.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ] {
        fs::write(&key_file, bytes).unwrap();
        assert_eq!(verify(&path, Some(&key_file)).json()["key_matches"], true);
    }
    let mut command = binary(["backup", "verify", "-f", "json"]);
    command.arg(&path).env("ROUTER_HOSTS_RECOVERY_KEY", &text);
    let verified = CommandOutput::of(output_within(&mut command, LIMIT));
    assert_eq!(verified.json()["key_matches"], true);
    let typed = verify(&path, Some(text.as_ref()));
    assert!(!typed.refused(2, "INVALID_ARGUMENT").message.contains(end));

    // Another trust table with all checksums, and the encrypted authority of the first backup.
    cli.run(&["cluster", "invite", "--role", "admin", "eve"])
        .json();
    assert_eq!(cli.run(&["backup", "key"]).stdout, printed.stdout);
    fs::remove_file(&other).unwrap();
    create(&cli, &other, &[]).json();
    let (edited, summary) = parts(&fs::read(&other).unwrap());
    let summary = Trailer {
        authority: trailer.authority,
        ..summary
    };
    fs::write(&other, joined(&edited, &summary)).unwrap();
    verify(&other, None).json();
    let forged = verify(&other, Some(&key_file));
    assert!(
        forged
            .refused(2, "RECOVERY_KEY")
            .message
            .contains("altered")
    );
    assert_eq!(
        serde_json::from_str::<Value>(&forged.stdout).unwrap()["key_matches"],
        false
    );
    let forged = open(&other, Some(&key), None).unwrap_err();
    assert!(matches!(forged.fault, BackupFault::WrongKey), "{forged:?}");

    // The key changes with the authority, and the old one still fits the old backup.
    cli.run(&["cluster", "rotate-ca", "--yes"]).json();
    create(&cli, &other, &[]).json();
    verify(&other, Some(&key_file)).refused(2, "RECOVERY_KEY");
    assert_eq!(verify(&path, Some(&key_file)).json()["key_matches"], true);
    fs::write(&key_file, cli.run(&["backup", "key"]).stdout).unwrap();
    assert_eq!(verify(&other, Some(&key_file)).json()["key_matches"], true);

    let foreign = Authority::new(ClusterId::from_u128(1), Timestamp::from_millis(1 << 40));
    let wrong = if end.starts_with('2') { '3' } else { '2' };
    for (text, cause) in [
        (
            RecoveryKey::of(&foreign.unwrap()).to_string(),
            "another cluster",
        ),
        (
            format!("{start}{wrong}{}", &end[1..]),
            "wrong or missing character",
        ),
        (start.to_owned(), "wrong or missing character"),
        (String::new(), "no recovery key"),
    ] {
        fs::write(&key_file, text).unwrap();
        let refused = verify(&path, Some(&key_file)).refused(2, "RECOVERY_KEY");
        assert!(refused.message.contains(cause), "{cause}: {refused:?}");
    }
}

#[test]
fn a_command_that_is_typed_in_another_way_names_the_right_one() {
    let home = directory();
    let [older, newer] = [9, 10]
        .map(|revision| FileName::new(1, revision, Timestamp::from_millis(1 << 40)).to_string());
    for name in [&older, &newer] {
        fs::write(home.path().join(name), "").unwrap();
    }
    let restore = "cluster init --dir node --address 127.0.0.1 --no-service --restore";
    for (typed, answer) in [
        ("backup restore a".to_owned(), "router-hosts init --restore"),
        ("restore a.backup".to_owned(), "router-hosts init --restore"),
        ("restore first".to_owned(), "snapshot rollback"),
        ("backup list".to_owned(), "backup --help"),
        ("backup verfy".to_owned(), "'verify'"),
        ("backup verify a --key k".to_owned(), "--recovery-key-file"),
        (format!("{restore} a --key k"), "--recovery-key-file"),
        ("backup verify .".to_owned(), newer.as_str()),
        (format!("{restore} ."), newer.as_str()),
    ] {
        let mut command = binary(typed.split(' '));
        let ended = CommandOutput::of(output_within(command.current_dir(home.path()), LIMIT));
        assert!(
            ended.status == 2 && ended.stderr.contains(answer),
            "{typed}: {ended:?}"
        );
    }
}

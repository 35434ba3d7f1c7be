//! Neither our backup nor that of OpenWrt has a secret.

use std::fs;
use std::path::PathBuf;

use hosts::trust::Proof;
use identity::recovery_key::RecoveryKey;

use super::openwrt_entries::install;
use super::{INIT, OPENWRT};
use crate::support::namespaces::Machine;

/// Gives the node each kind of secret. The machine has no network: its alarm and its router are not reached.
const PLANT: &str = r#"
cd /etc/router-hosts
(umask 077; echo admin:script planted-token-of-the-file-0123456789 >tokens; echo admin:planted-password >adguard-shed.login)
sed -i 's/^\[web\]$/&\ntoken_file = "tokens"/' node.toml
/etc/init.d/router-hosts restart
until router-hosts host add nas.lan 192.168.1.8 --wait; do sleep 0.2; done
router-hosts alarm add http://127.0.0.1:9/planted-topic || router-hosts alarm list | grep 127.0.0.1
router-hosts token create ci --role editor
code=$(router-hosts user add ada --role admin -f json | grep -o '#password=[^&]*' | cut -d= -f2)
curl -ksf https://127.0.0.1:8053/api/v1/login --json "{\"link\":\"$code\",\"password\":\"planted password of ada\"}"
router-hosts router add 192.168.1.1 --kind openwrt --print >/dev/null
router-hosts router add 192.168.1.1 --kind openwrt --no-wait \
    --host-key 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHd3d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3d3'
openssl genpkey -algorithm ed25519 -out page.key
printf 'RHBACKUP1\nplanted-in-an-old-backup' >old.backup"#;

const BACK_UP: &str = "
mkdir /run/out
router-hosts backup create /run/out/ours.backup
router-hosts backup key >/run/key
: >/run/kept
CONF_BACKUP=1 sh -c '. /run/hook; router_hosts_conffiles /run/kept'
tar -cPf /run/out/openwrt.tar -T /run/kept";

#[test]
fn no_planted_secret_is_in_either_backup() {
    let machine = Machine::boot();
    machine.needs(&["curl", "openssl", "ssh"]);
    machine.run(OPENWRT);
    let hook = include_str!("../../../deploy/openwrt/sysupgrade.sh");
    machine.run(&install(&machine, hook, "/run/hook"));
    machine.run(&format!("{INIT} --no-connect\n{PLANT}"));
    machine.until("test -s /etc/router-hosts/data/ssh/*/key");
    machine.run(BACK_UP);
    machine.run("for file in node.toml data/MEMBER names/hosts names/cluster.backup; do grep -x /etc/router-hosts/$file /run/kept; done");

    // At least those of the CA, the node, root, the router, and the user's own for the web UI.
    let keys = machine.run(
        "cd /etc/router-hosts; for file in $(grep -rl 'PRIVATE KEY' .); do grep -A1 'BEGIN.*PRIVATE KEY' $file | sed -n 2p; done",
    );
    assert!(keys.lines().count() >= 5, "{keys}");
    let mut secrets = Vec::from_iter(keys.lines().map(|line| line.as_bytes().to_vec()));
    secrets.push(
        machine
            .run("head -c 64 /etc/router-hosts/data/WEB_KEY")
            .into_bytes(),
    );
    secrets.extend([b"planted".to_vec(), b"PRIVATE KEY".to_vec()]);

    // The recovery key opens the others, so a restore has them.
    let path = |file: &str| PathBuf::from(format!("/proc/{}/root/run/{file}", machine.process()));
    let key = RecoveryKey::find(&fs::read(path("key")).unwrap()).unwrap();
    let backup =
        membership::recovery::backup::open(&path("out/ours.backup"), Some(&key), None).unwrap();
    let state = &backup.state.projection;
    let url = &state.destinations().next().unwrap().url;
    assert_eq!(url.0, "http://127.0.0.1:9/planted-topic");
    let Proof::Token { secret, .. } = &state.login("ci").unwrap().proof else {
        panic!("ci is a token");
    };
    for secret in [
        &secret.unwrap().as_bytes()[..],
        &state.login("ada").unwrap().password().unwrap().0,
        &state.routers()[0].login.as_ref().unwrap().key.0[..32],
        backup.authority.as_ref().unwrap().key_der(),
    ] {
        assert!(secret.iter().any(|byte| *byte != 0));
        secrets.extend([secret.to_vec(), hosts::hex(secret).into_bytes()]);
    }

    for file in ["out/ours.backup", "out/openwrt.tar"] {
        let bytes = fs::read(path(file)).unwrap();
        for secret in &secrets {
            let is_found = bytes.windows(secret.len()).any(|window| window == secret);
            assert!(!is_found, "{file} has {}", String::from_utf8_lossy(secret));
        }
    }
}

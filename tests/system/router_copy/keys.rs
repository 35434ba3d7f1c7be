//! A new CA comes with new keys for the routers.

use serde_json::json;

use super::{HOME, Router, first_node, machine, until, until_answers, until_fault};
use crate::support::Switch;
use crate::support::namespaces::Machine;

#[test]
fn a_router_refuses_the_key_of_a_stolen_node() {
    let switch = Switch::boot();
    let attic = first_node(&switch);
    let cellar = machine(&switch, 12);
    let invited = attic.json("router-hosts cluster invite -f json");
    let token = invited["token"].as_str().unwrap();
    cellar.run(&format!(
        "router-hosts cluster join {token} --name cellar --address 192.168.1.12"
    ));
    let router = Router::boot(&switch, 2);
    router.run("echo 'ssh-ed25519 AAAA of the owner' >/etc/dropbear/authorized_keys");
    router.add(&attic);
    keep_key(&attic);
    // This session has logged in before the theft is known.
    attic.run(&format!(
        "mkfifo /run/requests; ({OLD_LOGIN} <>/run/requests; touch /run/ended) >/run/replies 2>&1 &"
    ));
    attic.until("grep -x ok /run/replies");

    let removed =
        attic.json("router-hosts cluster remove cellar --stolen --yes -f json 2>/dev/null");
    assert_eq!(
        removed["renewed_routers"],
        json!(["192.168.1.2"]),
        "{removed}"
    );
    attic.fails(&format!("{OLD_LOGIN} </dev/null"), &["Permission denied"]);
    attic.run("echo remove >/run/requests");
    attic.until("test -e /run/ended");
    attic.run("router-hosts host add tv.lan 192.168.1.9");
    until_answers(&attic, 2, "tv.lan", "192.168.1.9");

    // No request puts anything but a key into the file.
    let keys = router.run("cat /etc/dropbear/authorized_keys");
    assert!(
        keys.lines().count() == 2 && keys.ends_with("of the owner\n"),
        "{keys}"
    );
    let key = "A".repeat(68);
    let replies = router.run(&format!(
        r#"printf '%s\n' key 'key ssh-rsa {key}' 'key ssh-ed25519 A{key}' 'key ssh-ed25519 \n{}' | {HOME}/receiver"#,
        &key[2..]
    ));
    assert_eq!(replies.matches("failed key").count(), 4, "{replies}");
    assert_eq!(router.run("cat /etc/dropbear/authorized_keys"), keys);
}

#[test]
fn a_router_that_is_off_or_has_an_old_receiver_gets_its_key_later() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    router.add(&node);
    keep_key(&node);
    let rotate = || {
        let rotated =
            node.json("router-hosts cluster rotate-ca --yes --timeout 8s -f json 2>/dev/null");
        assert_eq!(
            rotated["pending_routers"],
            json!(["192.168.1.2"]),
            "{rotated}"
        );
    };
    let until_installed = |count: usize| {
        node.until(&format!(
            "test $(router-hosts log -f csv | grep -c 'install key') = {count}"
        ));
        node.fails(&format!("{OLD_LOGIN} </dev/null"), &["Permission denied"]);
    };

    router.power_off();
    rotate();
    rotate();
    // Dropbear's client offers several keys, too.
    node.run("ln -s /usr/bin/dbclient /run/tools/ssh; systemctl restart router-hosts");
    router.power_on();
    until_installed(1);
    node.run("rm /run/tools/ssh; systemctl restart router-hosts");

    keep_key(&node);
    router.run(&format!(
        "touch {HOME}/allow-edits; sed -i '/^    key) /d' {HOME}/receiver"
    ));
    rotate();
    until_fault(&node, "RECEIVER");
    node.run("router-hosts host add tv.lan 192.168.1.9");
    until_answers(&node, 2, "tv.lan", "192.168.1.9");
    node.until(
        "router-hosts status -f json | grep 'still accepts the SSH key.*router add 192.168.1.2'",
    );
    router.add(&node);
    until_installed(2);
    until(|| router.try_run(&format!("test -e {HOME}/allow-edits")));
}

/// Copies the files with which `node` logs in now.
fn keep_key(node: &Machine) {
    node.until(
        "rm -rf /run/old; cp -a /var/lib/router-hosts/ssh/*/ /run/old; test -s /run/old/key",
    );
}

/// Logs in with the files of [`keep_key`].
const OLD_LOGIN: &str = "/usr/bin/ssh -F /dev/null -oBatchMode=yes -oIdentitiesOnly=yes \
    -oUserKnownHostsFile=/run/old/.ssh/known_hosts -i /run/old/key -T root@192.168.1.2";

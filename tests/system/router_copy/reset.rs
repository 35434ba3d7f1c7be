//! After a reset, a router has another host key, and has lost its permission to edit.

use super::{HOME, Router, first_node, until_fault};
use crate::support::Switch;
use crate::support::namespaces::Machine;

#[test]
fn with_ssh_a_terminal_forgets_the_old_host_key_and_asks_about_following_again() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    node.run("printf '%s\n' 'StrictHostKeyChecking accept-new' 'HashKnownHosts yes' >/etc/ssh/ssh_config");
    repair(&switch, &node, "");
}

#[test]
fn with_dbclient_a_terminal_forgets_the_old_host_key_and_asks_about_following_again() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    node.run("ln -s /usr/bin/dbclient /run/tools/ssh");
    repair(&switch, &node, "y\n");
}

/// `trust` is the answer to the client's own question about an unknown key.
fn repair(switch: &Switch, node: &Machine, trust: &str) {
    let mut router = Router::boot(switch, 2);
    let add = router.add_command();
    let (shown, succeeded) = node.type_keys(&add, trust);
    assert!(succeeded, "{shown}");
    router.run(&format!("test -e {HOME}/allow-edits"));
    node.run("echo '192.168.1.20 ssh-ed25519 AAAA' >>/root/.ssh/known_hosts");
    let known = node.run("cat /root/.ssh/known_hosts");

    router.reset();
    until_fault(node, "HOST_KEY_CHANGED");
    node.fails(&add, &["does not trust the host key", "in a terminal"]);
    let (shown, succeeded) = node.type_in(&add);
    assert!(
        !succeeded && shown.contains("Forget the old key?"),
        "{shown}"
    );
    assert_eq!(node.run("cat /root/.ssh/known_hosts"), known);

    let (shown, succeeded) = node.type_keys(&add, &format!("y\n{trust}\n"));
    assert!(
        succeeded && shown.contains("Follow its entries?"),
        "{shown}"
    );
    router.run(&format!("test -e {HOME}/allow-edits"));
    node.run("grep 192.168.1.20 /root/.ssh/known_hosts");

    let (shown, succeeded) = node.type_in(&add);
    assert!(succeeded && !shown.contains('?'), "{shown}");
}
